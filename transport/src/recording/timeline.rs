//! The recordings of a cluster in one order, in which each message is sent before it arrives.
//!
//! A life's time is its wall clock at the start, continued by its steady clock. The clocks of machines differ, so each life is
//! shifted until no message arrives before it was sent.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::path::PathBuf;

use seedbed_contract::{Duration, EffectOf, Input, InputOf, Life, NodeId, Protocol, Time};

use super::bound::{has_removed_lives, is_cut_short};
use super::cluster::Recordings;
use super::effects::digest;
use super::entry::{About, Entry};
use super::matching::{Messages, sent};
use super::reader::{Next, Reader, RecordingError, lives};
use crate::host::SEND_INDEX_BITS;

/// Maximum number of steps of all nodes together: each takes up to 40 bytes while the clocks are compared.
const STEPS_MAX: usize = 50_000_000;

type LifeId = (NodeId, Life);

/// What a recording says of its node.
#[expect(missing_debug_implementations, reason = "the key is a secret")]
pub enum Recorded<P: Protocol> {
    /// A life begins, with this run key.
    Began(Life, Box<About>, [u8; 32]),
    /// The node takes a step.
    Step(Step, InputOf<P>),
    /// All steps up to this one are durable.
    Durable(u64),
    /// The recording of the life ends. If true, so does the life at this very time.
    Ended(bool),
}

/// The circumstances of a step.
#[derive(Clone, Copy, Debug)]
pub struct Step {
    /// The life of its node.
    pub life: Life,
    /// Its number in that life.
    pub number: u64,
    /// The node's steady clock and its wall clock.
    pub clocks: (Time, Time),
    /// The version of the protocol that all members read.
    pub version: u16,
    /// That of the program that has recorded it.
    #[doc(hidden)]
    pub program_version: u16,
    /// For a message, the life of its sender and its ordinal there.
    pub origin: Option<(Life, u64)>,
    effects: u64,
}

/// Reads one life.
struct Cursor {
    reader: Reader,
    steps: u64,
    version: u16,
    /// The time of the last entry.
    time: u64,
    /// The wall clock minus the steady one, at the start.
    origin: u64,
    /// Whether the entries have the true time of a simulation.
    is_timed: bool,
}

impl Cursor {
    fn open<P: Protocol>(folder: &std::path::Path, (node, life): LifeId) -> Result<Self, RecordingError> {
        let reader = Reader::open(folder, node, life)?;
        let (then, now) = (reader.life.version, P::VERSION);
        if !(P::EARLIEST..=now).contains(&then) {
            return Err(reader.unusable(format!(
                "recorded with version {then} of the protocol, but this program has version {now}"
            )));
        }
        Ok(Self { reader, steps: 0, version: then, time: 0, origin: 0, is_timed: false })
    }

    fn next<P: Protocol>(&mut self) -> Recorded<P> {
        let (number, clocks, origin, input) = loop {
            let Next::Entry(entry) = self.reader.next::<InputOf<P>>() else { return Recorded::Ended(false) };
            match entry {
                Entry::At { time } => (self.time, self.is_timed) = (time.0, true),
                Entry::Speaks { version } => self.version = version,
                Entry::Durable { seq } => return Recorded::Durable(seq),
                Entry::Step { seq, now, wall, input } => break (seq, (now, wall), None, input),
                Entry::Received { seq, now, wall, life, ordinal, input } => {
                    break (seq, (now, wall), Some((life, ordinal)), input);
                }
                Entry::Down => return Recorded::Ended(self.is_timed),
                Entry::Life(_) | Entry::Effects { .. } | Entry::Full => return Recorded::Ended(false),
            }
        };
        let effects = match self.reader.next::<InputOf<P>>() {
            Next::Entry(Entry::Effects { seq, digest }) if seq == number && seq == self.steps => digest,
            _ => return Recorded::Ended(false),
        };
        if number == 0 {
            self.origin = clocks.1.0.wrapping_sub(clocks.0.0);
        }
        if !self.is_timed {
            self.time = self.time.max(self.origin.wrapping_add(clocks.0.0));
        }
        self.steps += 1;
        Recorded::Step(
            Step {
                life: self.reader.life.life,
                number,
                clocks,
                version: self.version,
                program_version: self.reader.life.version,
                origin,
                effects,
            },
            input,
        )
    }
}

/// The times of one life, by its own clocks.
#[derive(Default)]
struct Survey {
    steps: Vec<u64>,
    end: u64,
    /// The life and the step that have sent each message, and when it arrived.
    received: Vec<(LifeId, u64, u64)>,
}

impl Survey {
    fn of<P: Protocol>(mut cursor: Cursor, room: &mut usize) -> Result<Self, RecordingError> {
        let (mut survey, me) = (Self::default(), cursor.reader.life.node);
        loop {
            match cursor.next::<P>() {
                Recorded::Step(step, input) => {
                    let too_long =
                        || cursor.reader.unusable(format!("there are more than {STEPS_MAX} steps"));
                    *room = room.checked_sub(1).ok_or_else(too_long)?;
                    survey.steps.push(cursor.time);
                    if let (Input::Message { from, .. }, Some((life, ordinal))) = (input, step.origin) {
                        survey.received.extend((from != me).then_some((
                            (from, life),
                            ordinal >> SEND_INDEX_BITS,
                            cursor.time,
                        )));
                    }
                }
                Recorded::Ended(_) => break,
                _ => {}
            }
        }
        // A writer that was killed may leave half an entry, but nothing after it.
        cursor.reader.resume::<InputOf<P>>();
        if matches!(cursor.reader.next::<InputOf<P>>(), Next::Entry(_)) {
            return Err(cursor.reader.unusable(format!("it is damaged after step {}", cursor.steps)));
        }
        Ok(Self { end: cursor.time, ..survey })
    }
}

/// Each message with its sender, its receiver, and the time between their steps.
fn delays(lives: &BTreeMap<LifeId, Survey>) -> impl Iterator<Item = (LifeId, LifeId, i128)> {
    lives.iter().flat_map(move |(to, survey)| {
        survey.received.iter().filter_map(move |(from, step, arrived)| {
            let sent = lives.get(from)?.steps.get(usize::try_from(*step).ok()?)?;
            Some((*from, *to, i128::from(*arrived) - i128::from(*sent)))
        })
    })
}

/// What to add to the times of each life, so that none begins before the one before it ends, and no delay is negative.
/// No shift is below the `least` one of its node.
fn shifts(lives: &BTreeMap<LifeId, Survey>, least: &dyn Fn(NodeId) -> i128) -> BTreeMap<LifeId, i128> {
    let restarts = lives.iter().zip(lives.iter().skip(1)).filter(|(old, new)| old.0.0 == new.0.0);
    let pauses =
        restarts.map(|(old, new)| (*old.0, *new.0, i128::from(new.1.steps[0]) - i128::from(old.1.end)));
    let mut shortest = BTreeMap::new();
    for (from, to, delay) in delays(lives).chain(pauses) {
        shortest.entry((from, to)).and_modify(|known| *known = delay.min(*known)).or_insert(delay);
    }
    let mut shifts: BTreeMap<_, _> = lives.keys().map(|life| (*life, least(life.0))).collect();
    // Clocks that drift may leave no solution.
    for _ in 0..lives.len().min(100) {
        for ((from, to), delay) in &shortest {
            shifts.insert(*to, shifts[to].max(shifts[from] - delay));
        }
    }
    shifts
}

/// The lives of one node that are still to come.
struct Track<P: Protocol> {
    folder: PathBuf,
    lives: VecDeque<Life>,
    cursor: Option<Cursor>,
    /// Its next entry, and the life and the number of steps that come before that.
    head: Option<(Time, Recorded<P>)>,
    place: (Life, u64),
}

/// Reads the recordings of a cluster in the order of time and causes.
#[expect(missing_debug_implementations, reason = "it holds keys")]
pub struct Timeline<P: Protocol> {
    tracks: BTreeMap<NodeId, Track<P>>,
    /// Of each life: the shift of its times, and its first one.
    lives: BTreeMap<LifeId, (i128, u64)>,
    messages: Messages,
    scratch: Vec<u8>,
    /// See [`complete_span`].
    complete: Range<Time>,
    /// The time of the last entry. That of the first one is zero, unless the run was simulated.
    pub end: Time,
    /// The first and the third quartile of the times from the step that sent a message to the step that took it.
    pub delays: Option<(Duration, Duration)>,
}

/// Opens recordings whose clocks were measured. `offsets` has the wall clock of each node at the time zero, in nanoseconds.
///
/// # Errors
/// As for [`Timeline::open`].
pub fn open_with_offsets<P: Protocol>(
    recordings: &Recordings,
    offsets: &[i128],
) -> Result<Timeline<P>, RecordingError> {
    Timeline::open_with(recordings, Some(offsets))
}

fn time(own: u64, shift: i128) -> Time {
    Time((i128::from(own) + shift).clamp(0, i64::MAX.into()) as u64)
}

impl<P: Protocol> Timeline<P> {
    /// Reads the recordings once, to compare their clocks.
    ///
    /// # Errors
    /// If one cannot be read, or is of another protocol or version.
    pub fn open(recordings: &Recordings) -> Result<Self, RecordingError> {
        Self::open_with(recordings, None)
    }

    fn open_with(recordings: &Recordings, offsets: Option<&[i128]>) -> Result<Self, RecordingError> {
        let (mut surveys, mut tracks, mut room) = (BTreeMap::new(), BTreeMap::new(), STEPS_MAX);
        for (node, folder) in &recordings.folders {
            let mut track = Track {
                folder: folder.clone(),
                lives: VecDeque::new(),
                cursor: None,
                head: None,
                place: (Life(0), 0),
            };
            for life in lives(folder, *node)? {
                let cursor = Cursor::open::<P>(folder, (*node, life))?;
                if cursor.reader.life.about.protocol != recordings.about.protocol {
                    return Err(cursor.reader.unusable("the other recordings are of another protocol"));
                }
                let survey = Survey::of::<P>(cursor, &mut room)?;
                if !survey.steps.is_empty() {
                    track.lives.push_back(life);
                    surveys.insert((*node, life), survey);
                } else if is_cut_short(folder, *node, life) && track.lives.is_empty() {
                    let what = format!("`record_max` had no room for the first step of life {}", life.0);
                    return Err(RecordingError::Unusable { path: folder.clone(), what });
                }
            }
            tracks.insert(*node, track);
        }
        let is_simulated = recordings.about.simulated().is_some();
        let least = |node: NodeId| offsets.map_or(0, |offsets| -offsets[node.0 as usize]);
        let shifts = if is_simulated {
            surveys.keys().map(|life| (*life, 0)).collect()
        } else {
            shifts(&surveys, &least)
        };
        let first = surveys.iter().map(|(life, survey)| i128::from(survey.steps[0]) + shifts[life]).min();
        let first = first.filter(|_| !is_simulated && offsets.is_none()).unwrap_or_default();
        let mut all: Vec<u64> =
            delays(&surveys).map(|(from, to, it)| (it + shifts[&to] - shifts[&from]).max(0) as u64).collect();
        all.sort_unstable();
        let quartile = |nth: usize| all.get(all.len() * nth / 4).copied().map(Duration::from_nanos);
        let mut complete = Time::ZERO..Time::MAX;
        for (id @ (node, life), survey) in &surveys {
            let Track { folder, lives, .. } = &tracks[node];
            if lives.front() == Some(life) && has_removed_lives(folder, *node) {
                complete.start = complete.start.max(time(survey.steps[0], shifts[id] - first));
            }
            let next = Life(life.0 + 1);
            let is_next_unrecorded = !lives.contains(&next) && is_cut_short(folder, *node, next);
            if is_cut_short(folder, *node, *life) || is_next_unrecorded {
                complete.end = complete.end.min(time(survey.end, shifts[id] - first));
            }
        }
        let mut timeline = Self {
            tracks,
            complete,
            messages: Messages::default(),
            scratch: Vec::new(),
            lives: surveys
                .iter()
                .map(|(life, survey)| (*life, (shifts[life] - first, survey.steps[0])))
                .collect(),
            end: surveys
                .iter()
                .map(|(life, survey)| time(survey.end, shifts[life] - first))
                .max()
                .unwrap_or_default(),
            delays: quartile(1).zip(quartile(3)),
        };
        timeline.end = timeline.end.min(timeline.complete.end);
        recordings.folders.keys().try_for_each(|node| timeline.read(*node))?;
        Ok(timeline)
    }

    /// Reads the next entry of a node.
    fn read(&mut self, node: NodeId) -> Result<(), RecordingError> {
        let Some(track) = self.tracks.get_mut(&node) else { return Ok(()) };
        if let Some(cursor) = &mut track.cursor {
            track.place.1 = cursor.steps;
            let entry = cursor.next();
            let at = time(cursor.time, self.lives[&(node, track.place.0)].0);
            track.cursor.take_if(|_| matches!(entry, Recorded::Ended(_)));
            track.head = Some((at, entry));
        } else if let Some(life) = track.lives.pop_front() {
            let cursor = track.cursor.insert(Cursor::open::<P>(&track.folder, (node, life))?);
            let ((shift, first), header) = (self.lives[&(node, life)], &cursor.reader.life);
            track.head =
                Some((time(first, shift), Recorded::Began(life, header.about.clone().into(), header.key)));
            track.place = (life, 0);
        }
        Ok(())
    }

    /// Whether an entry is a message whose sending is still to come.
    fn is_early(&self, node: NodeId, entry: &Recorded<P>) -> bool {
        let Recorded::Step(Step { origin: Some((life, ordinal)), .. }, Input::Message { from, .. }) = entry
        else {
            return false;
        };
        let sender = self.tracks.get(from).filter(|_| *from != node);
        sender.is_some_and(|sender| {
            sender.head.is_some() && sender.place <= (*life, ordinal >> SEND_INDEX_BITS)
        })
    }

    /// Notes the effects that a step has now. Returns whether they are the recorded ones.
    pub fn check(&mut self, node: NodeId, step: &Step, effects: &VecDeque<EffectOf<P>>) -> bool {
        self.messages.stepped((node, step.life, step.number), sent::<P>(effects));
        digest::<P>(effects, &mut self.scratch) == step.effects
    }

    /// How many of the messages so far are not what the checked steps have sent.
    pub fn unexplained(&mut self) -> u64 {
        std::mem::take(&mut self.messages).pair().unexplained
    }

    /// The next entry before `limit`, with its time and its node.
    ///
    /// # Errors
    /// If a file cannot be read any more.
    pub fn next(&mut self, limit: Time) -> Result<Option<(Time, NodeId, Recorded<P>)>, RecordingError> {
        let limit = limit.min(self.complete.end);
        let heads = self.tracks.iter().filter_map(|(node, track)| Some((*node, track.head.as_ref()?)));
        // Only recordings that do not belong together can all wait for each other.
        let next = heads.map(|(node, (at, entry))| (self.is_early(node, entry), *at, node)).min();
        let Some((_, _, node)) = next.filter(|(_, at, _)| *at < limit) else { return Ok(None) };
        let head = self.tracks.get_mut(&node).and_then(|track| track.head.take());
        self.read(node)?;
        if let Some((_, Recorded::Step(step, Input::Message { from, message, .. }))) = &head {
            self.messages.received((*from, node), step.origin, message);
        }
        Ok(head.map(|(at, entry)| (at, node, entry)))
    }

    /// The times for which a bound has taken nothing from the recordings. The timeline has no later entries, because a node whose
    /// recording is full would seem to be down.
    #[must_use]
    pub fn complete_span(&self) -> Range<Time> {
        self.complete.clone()
    }

    /// Whether entries of this life, or of an earlier one, are still to come.
    #[must_use]
    pub fn has_entries_of(&self, node: NodeId, life: Life) -> bool {
        self.tracks.get(&node).is_some_and(|track| track.head.is_some() && track.place.0 <= life)
    }
}
