//! Logs of messages with offsets. Offsets may have gaps, so only an offset that some answer has shown can be skipped.

use seedbed_sort::ColdSort;
use seedbed_sort::ordered::{OrderedMap, OrderedSet};

use super::{Act, LogStep, Message, Operations, Row};
use crate::record::Fate;
use crate::value::Id;
use crate::verdict::Verdict;

/// What the answers tell of one log.
#[derive(Default)]
struct Log<'a> {
    entries: OrderedMap<i64, Entry<'a>>,
    values: OrderedMap<Id, Sends<'a>>,
    /// The poll that has returned the greatest offset, with that offset.
    furthest: Option<(i64, &'a Row)>,
}

struct Entry<'a> {
    value: Id,
    /// The first operation that has shown it.
    shown_by: &'a Row,
    is_polled: bool,
}

/// The sends of one value to one log.
struct Sends<'a> {
    first: &'a Row,
    /// How many of them have not failed, and have no known offset yet.
    left: usize,
    /// The operation that has shown the last of their offsets.
    shown_by: Option<&'a Row>,
}

/// One poll of one log.
struct Poll<'a> {
    row: &'a Row,
    key: Id,
    from: Option<i64>,
    /// The poll of the same client that this one continues.
    earlier: Option<&'a Row>,
    messages: &'a [Message],
}

pub(super) fn check(all: &Operations) -> Result<(), Verdict> {
    let mut logs: OrderedMap<Id, Log<'_>> = OrderedMap::new();
    let steps = || all.rows.iter().flat_map(|row| steps_of(row).iter().map(move |step| (row, step)));
    for (row, step) in steps() {
        if let LogStep::Send { key, value, .. } = *step {
            let sends = logs.entry(key).or_default().values.entry(value);
            sends.or_insert(Sends { first: row, left: 0, shown_by: None }).left +=
                usize::from(row.fate != Fate::Failed);
        }
    }
    for (row, step) in steps() {
        if let LogStep::Send { key, value, offset: Some(offset) } = *step {
            logs.entry(key).or_default().learn(all, key, Message { offset, value }, row)?;
        }
    }
    let polls = polls(all);
    for poll in &polls {
        let log = logs.entry(poll.key).or_default();
        for message in poll.messages {
            log.learn(all, poll.key, *message, poll.row)?.is_polled = true;
            if log.furthest.is_none_or(|(offset, _)| offset < message.offset) {
                log.furthest = Some((message.offset, poll.row));
            }
        }
    }
    logs.iter().try_for_each(|(key, log)| log.refuse_lost_writes(all, *key))?;
    polls.iter().try_for_each(|poll| logs[&poll.key].check_poll(all, poll))?;
    polls.iter().try_for_each(|poll| logs[&poll.key].check_final_poll(all, poll))?;
    check_sends(all)?;
    for (key, poll) in last_final_polls(all) {
        logs.get(&key).map_or(Ok(()), |log| log.refuse_unseen(all, key, i64::MIN, poll))?;
    }
    if logs.values().all(|log| log.furthest.is_none()) {
        let why = "no poll has returned a message, so nobody knows what the logs hold".into();
        return Err(Verdict::Undecided { why });
    }
    Ok(())
}

pub(super) fn count_unpolled(all: &Operations) -> usize {
    let mut sent = OrderedSet::new();
    let mut polled = OrderedSet::new();
    for step in all.rows.iter().flat_map(steps_of) {
        match step {
            LogStep::Send { key, offset, .. } => sent.extend(offset.map(|offset| (*key, offset))),
            LogStep::Poll { key, messages, .. } => polled.extend(messages.iter().map(|it| (*key, it.offset))),
        }
    }
    sent.difference(&polled).count()
}

fn in_order_of_calls(all: &Operations) -> Vec<&Row> {
    let mut rows: Vec<&Row> = all.rows.iter().collect();
    rows.cold_sort_by_key(|row| row.call);
    rows
}

/// The acknowledged sends of one client to one log must get rising offsets.
fn check_sends(all: &Operations) -> Result<(), Verdict> {
    let mut last_sends = OrderedMap::new();
    for row in in_order_of_calls(all) {
        for step in steps_of(row) {
            let LogStep::Send { key, offset: Some(offset), .. } = *step else { continue };
            let Some((before, earlier)) = last_sends.insert((row.client, key), (offset, row)) else {
                continue;
            };
            // Whole operations of one client may overlap, and then have no order.
            if offset < before && (earlier.end < row.call || std::ptr::eq(earlier, row)) {
                let key = all.texts.show(key);
                let why = format!(
                    "nonmonotonic-send: the sends of a client to log {key} go back from offset {before} to {offset}"
                );
                return Err(all.wrong(why, &[earlier, row]));
            }
        }
    }
    Ok(())
}

/// For each log, the last final poll of a client to which it is assigned. Jepsen does not mark its final polls: they follow an
/// `assign` that seeks to the beginning.
fn last_final_polls(all: &Operations) -> OrderedMap<Id, &Row> {
    let mut assignments: OrderedMap<Id, &Act> = OrderedMap::new();
    let mut last = OrderedMap::new();
    for row in in_order_of_calls(all).into_iter().filter(|row| row.fate == Fate::Done) {
        if matches!(row.act, Act::Assign { .. } | Act::Subscribe) {
            assignments.insert(row.client, &row.act);
        } else if let Some(Act::Assign { keys, seeks_to_beginning }) = assignments.get(&row.client)
            && row.has_poll
            && (*seeks_to_beginning || row.is_final)
        {
            last.extend(keys.iter().map(|key| (*key, row)));
        }
    }
    last
}

fn steps_of(row: &Row) -> &[LogStep] {
    if let Act::Log(steps) = &row.act { steps } else { &[] }
}

/// All polls that have succeeded. One that names no offset continues after the last poll of its client.
fn polls(all: &Operations) -> Vec<Poll<'_>> {
    let mut positions: OrderedMap<Id, OrderedMap<Id, (i64, &Row)>> = OrderedMap::new();
    let (mut polls, mut subscribers) = (Vec::new(), OrderedSet::new());
    for row in in_order_of_calls(all) {
        let own = positions.entry(row.client).or_default();
        match &row.act {
            Act::Subscribe => _ = subscribers.insert(row.client),
            Act::Assign { keys, seeks_to_beginning } => {
                let was_subscriber = subscribers.remove(&row.client);
                own.retain(|key, _| keys.contains(key) && !seeks_to_beginning && !was_subscriber);
            }
            _ => {}
        }
        // Nobody knows how far an operation without success has moved its client.
        if row.fate != Fate::Done || subscribers.contains(&row.client) {
            own.clear();
        }
        for step in steps_of(row).iter().filter(|_| row.fate == Fate::Done) {
            let LogStep::Poll { key, from, ref messages } = *step else { continue };
            let position = own.get(&key).copied().filter(|_| from.is_none());
            let from = from.or(position.map(|(last, _)| last.saturating_add(1)));
            polls.push(Poll { row, key, from, earlier: position.map(|(_, row)| row), messages });
            own.extend(messages.last().map(|last| (key, (last.offset, row))));
        }
    }
    polls
}

impl<'a> Log<'a> {
    /// Notes that an answer shows a value at an offset.
    fn learn(
        &mut self,
        all: &Operations,
        key: Id,
        message: Message,
        row: &'a Row,
    ) -> Result<&mut Entry<'a>, Verdict> {
        let Message { offset, value } = message;
        let show = |id| all.texts.show(id);
        let has = || format!("log {} has the message {}", show(key), show(value));
        if let Some(known) = self.entries.get(&offset) {
            if known.value != value {
                let why = format!(
                    "inconsistent-offsets: {} at offset {offset}, and also {}",
                    has(),
                    show(known.value)
                );
                return Err(all.wrong(why, &[known.shown_by, row]));
            }
        } else {
            let Some(sends) = self.values.get_mut(&value) else {
                return Err(all.wrong(format!("unexpected: {}, which nobody has sent", has()), &[row]));
            };
            match (sends.left, sends.shown_by.replace(row)) {
                (0, None) => {
                    return Err(
                        all.wrong(format!("G1a: {}, whose send has failed", has()), &[sends.first, row])
                    );
                }
                (0, Some(other)) => {
                    let why = format!("duplicate: {} at offset {offset}, and at another one", has());
                    return Err(all.wrong(why, &[sends.first, other, row]));
                }
                _ => sends.left -= 1,
            }
        }
        Ok(self.entries.entry(offset).or_insert(Entry { value, shown_by: row, is_polled: false }))
    }

    fn refuse_lost_writes(&self, all: &Operations, key: Id) -> Result<(), Verdict> {
        let Some((furthest, poll)) = self.furthest else { return Ok(()) };
        let Some((offset, entry)) = self.entries.range(..furthest).find(|(_, entry)| !entry.is_polled) else {
            return Ok(());
        };
        let why = format!(
            "lost-write: no poll of log {} has returned offset {offset}, but a later one",
            all.texts.show(key)
        );
        Err(all.wrong(why, &[entry.shown_by, poll]))
    }

    fn check_poll(&self, all: &Operations, poll: &Poll<'a>) -> Result<(), Verdict> {
        let wrong = |why, other: Option<&Row>| {
            let rows: Vec<&Row> = [poll.earlier, other, Some(poll.row)].into_iter().flatten().collect();
            Err(all.wrong(why, &rows))
        };
        let (key, mut next) = (|| all.texts.show(poll.key), poll.from);
        for &Message { offset, .. } in poll.messages {
            let expected = next.replace(offset.saturating_add(1)).unwrap_or(offset);
            if offset < expected {
                return wrong(
                    format!("nonmonotonic-poll: a poll of log {} goes back to offset {offset}", key()),
                    None,
                );
            }
            if let Some((skipped, entry)) = self.entries.range(expected..offset).next() {
                return wrong(
                    format!("poll-skip: a poll of log {} skips offset {skipped}", key()),
                    Some(entry.shown_by),
                );
            }
        }
        Ok(())
    }

    /// A final poll without messages says that the log ends there. Some poll must have seen what was acknowledged before it.
    fn check_final_poll(&self, all: &Operations, poll: &Poll<'a>) -> Result<(), Verdict> {
        let Some(end) = poll.from.filter(|_| poll.row.is_final && poll.messages.is_empty()) else {
            return Ok(());
        };
        self.refuse_unseen(all, poll.key, end, poll.row)
    }

    /// From this offset on, some poll must have returned each message that was acknowledged before a final poll.
    fn refuse_unseen(&self, all: &Operations, key: Id, from: i64, poll: &Row) -> Result<(), Verdict> {
        let mut behind = self.entries.range(from..);
        let Some((offset, entry)) =
            behind.find(|(_, entry)| !entry.is_polled && entry.shown_by.end < poll.call)
        else {
            return Ok(());
        };
        let why =
            format!("unseen: the final polls of log {} end before offset {offset}", all.texts.show(key));
        Err(all.wrong(why, &[entry.shown_by, poll]))
    }
}
