//! Stores the data of workloads before their clients start.
//!
//! It uses the protocol's own commands, so policies, checks and both engines see these data like any others. The commands are no
//! requests: no metric counts them, and each is repeated until it succeeds.

use std::collections::{BTreeMap, VecDeque};

use seedbed_contract::{Answer, CommandId, Dice, Duration, Life, Purpose, Subject, Time};
use seedbed_sim::fault::{Selector, identities};

use super::client_target::ClientTarget;
use super::clients::CLIENTS;
use super::generators::Generators;
use super::recorder::Recorder;
use crate::plan::client_plan::ClientPlan;
use crate::plan::preload_plan::{PreloadPlan, WINDOW};

/// Its commands have the IDs from here on, which no workload reaches.
const FIRST_ID: u64 = 1 << 45;
const BACKOFF: Duration = Duration::from_millis(50);
/// A node that crashes does not answer.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The number of answers of the system that a node needs to join it.
const ANSWERS_TO_JOIN: u64 = 2;

#[derive(Clone, Debug)]
pub(super) struct Preload {
    /// Asked one by one: the first answer shows that the system serves, and the second how long an answer takes.
    questions: Vec<Item>,
    items: VecDeque<Item>,
    settling: Duration,
    /// By the IDs of their commands, which is the order of their times.
    awaited: BTreeMap<u64, Sent>,
    next_id: u64,
    not_before: Time,
}

#[derive(Clone, Copy, Debug)]
struct Item {
    workload: usize,
    /// `None` for a question.
    number: Option<u64>,
    /// The time until the next one may follow.
    pause: Duration,
}

#[derive(Clone, Copy, Debug)]
struct Sent {
    item: Item,
    at: Time,
}

impl Preload {
    /// `None` if no workload needs it.
    pub(super) fn of(plans: &[ClientPlan]) -> Option<Self> {
        let mut all = VecDeque::new();
        let mut longest = Duration::ZERO;
        for (workload, plan) in plans.iter().enumerate() {
            let Some(PreloadPlan { items, settling, burst, interval }) = plan.preloading else { continue };
            let pause =
                |number: u64| if number >= burst && number + 1 < items { interval } else { Duration::ZERO };
            all.extend((0..items).map(|number| Item {
                workload,
                number: Some(number),
                pause: pause(number),
            }));
            longest = longest.max(settling);
        }
        let question = Item { number: None, pause: Duration::ZERO, ..*all.front()? };
        Some(Self {
            questions: vec![question; 2],
            items: all,
            settling: longest,
            awaited: BTreeMap::new(),
            next_id: FIRST_ID,
            not_before: Time::ZERO,
        })
    }

    /// Starts after a recorded past, with IDs that this has not used.
    pub(super) const fn resume(&mut self, at: Time) {
        self.not_before = at;
        self.next_id += FIRST_ID / 2;
    }

    pub(super) const fn has_sent(id: CommandId) -> bool {
        id.0 / FIRST_ID == 1
    }

    pub(super) fn is_done(&self) -> bool {
        self.items.is_empty() && self.awaited.is_empty()
    }

    /// When it sends something, gives something up, or ends.
    pub(super) fn next(&self) -> Time {
        let deadline = self.awaited.values().next().map_or(Time::MAX, |oldest| oldest.at + TIMEOUT);
        if self.has_room() || self.is_done() { deadline.min(self.not_before) } else { deadline }
    }

    fn has_room(&self) -> bool {
        let awaits_answer = self.awaited.values().next().is_some_and(|sent| sent.item.number.is_none());
        !awaits_answer && !self.items.is_empty() && self.awaited.len() < WINDOW
    }

    pub(super) fn act<P: Subject>(
        &mut self,
        generators: &Generators<P>,
        system: &mut dyn ClientTarget<P>,
        recorder: &mut Option<Recorder<P>>,
    ) {
        let now = system.now();
        let keys = system.keys().of_clients();
        while let Some((&id, oldest)) = self.awaited.first_key_value()
            && oldest.at + TIMEOUT <= now
        {
            recorder.iter_mut().for_each(|recorder| recorder.gave_up(CommandId(id)));
            self.ended(CommandId(id), Answer::Failed, now);
        }
        while self.not_before <= now
            && self.has_room()
            && let Some(item) = self.questions.pop().or_else(|| self.items.pop_front())
        {
            let id = CommandId(self.next_id);
            self.next_id += 1;
            self.not_before = now + item.pause;
            self.awaited.insert(id.0, Sent { item, at: now });
            let mut dice = Dice::new(&keys, CLIENTS, Life(0), id.0);
            let command = generators[item.workload]
                .preload_command(item.number, &mut dice)
                .expect("each item has a command");
            let drawn = Selector::Any.resolve(&*system, keys.roll(Purpose::Workload), id.0);
            let Some(&node) = identities(drawn, &*system).first() else {
                self.ended(id, Answer::Failed, now);
                continue;
            };
            if let Some(recorder) = recorder {
                recorder.sent(format!("stored/{}", id.0 - FIRST_ID), id, now, &command);
            }
            system.command(now, node, id, command);
        }
    }

    pub(super) fn ended(&mut self, id: CommandId, answer: Answer, now: Time) {
        let Some(Sent { item, at }) = self.awaited.remove(&id.0) else { return };
        let is_question = item.number.is_none();
        let pause = match answer {
            Answer::Failed if is_question => {
                self.questions.push(item);
                BACKOFF
            }
            Answer::Failed => {
                self.items.push_back(item);
                BACKOFF
            }
            // Data that came sooner would go only to the first nodes, and would have to move.
            Answer::Done if is_question && self.questions.is_empty() => {
                self.settling + now.since(at) * ANSWERS_TO_JOIN
            }
            Answer::Done => Duration::ZERO,
        };
        self.not_before = self.not_before.max(now + pause);
    }
}
