//! Lives a recorded life again.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;

use seedbed_contract::policy::{Failure, Policies};
use seedbed_contract::{
    Context, Dice, EffectOf, Input, InputOf, Keys, Life as LifeNumber, NodeId, Protocol, Time,
};

use super::effects::digest;
use super::entry::{About, Entry};
use super::matching::{Messages, sent};
use super::reader::{Next, Reader, RecordingError, lives};

/// What a recorded life came to, lived again.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct ReplayReport {
    /// Which life.
    pub life: LifeNumber,
    /// Steps recorded with their effects, those included that can be read after a damaged place.
    pub steps: u64,
    /// How many of them did the same again, up to the first difference.
    pub same: u64,
    /// What is to be said of it.
    pub verdict: Verdict,
    /// After the steps that are the same comes an entry that cannot be read: the last one of a writer that
    /// was killed, or a damaged one.
    pub is_torn: bool,
    /// The version of the program that recorded it.
    pub program: String,
}

/// Whether a life did the same again.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Verdict {
    /// Every effect is the same.
    Identical,
    /// A step did something else.
    Differs(Difference),
    /// A step panicked; with an input whose effects were never recorded, that is what happened then, too.
    Panicked {
        /// Which step.
        step: u64,
        /// Its input.
        input: String,
        /// What it said.
        message: String,
        /// Whether it had effects when it was recorded.
        is_new: bool,
    },
    /// It was not lived again, because it was recorded with this other version of the protocol.
    OtherVersion(u16),
}

/// The first step that did something else.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Difference {
    /// Which step.
    pub step: u64,
    /// Its input.
    pub input: String,
    /// The fingerprint of its effects as recorded.
    pub recorded: u64,
    /// The fingerprint of its effects now.
    pub replayed: u64,
    /// Its effects now.
    pub effects: String,
}

impl ReplayReport {
    /// Whether everything that was lived again happened as it is recorded.
    #[must_use]
    pub fn is_identical(&self) -> bool {
        !self.is_damaged()
            && matches!(
                self.verdict,
                Verdict::Identical | Verdict::Panicked { is_new: false, .. } | Verdict::OtherVersion(_)
            )
    }

    /// Whether more is recorded after an entry that cannot be read: no writer that was killed leaves that.
    #[must_use]
    pub fn is_damaged(&self) -> bool {
        self.is_torn && self.same < self.steps
    }
}

/// Lives all recorded lives of a node again, each to its end or to the first difference. `configure` makes
/// the configuration from what a recording is about. `messages` notes what the node has sent and received.
///
/// # Errors
/// If there is no recording of the node, or one cannot be used, or all are of other versions of the protocol.
pub fn replay<P: Protocol>(
    dir: &Path,
    node: NodeId,
    configure: impl Fn(&About) -> Result<P::Config, String>,
    policies: &Policies,
    mut messages: Option<&mut Messages>,
) -> Result<Vec<ReplayReport>, RecordingError> {
    let lives = lives(dir, node)?;
    // One after the other: there may be more files than a process can open.
    let mut replayable = Vec::new();
    for life in &lives {
        if is_replayable::<P>(Reader::open(dir, node, *life)?, &configure, policies) {
            replayable.push(*life);
        }
    }
    let run = |life| {
        let reader = Reader::open(dir, node, life)?;
        if replayable.is_empty() {
            let (then, now) = (reader.life.version, P::VERSION);
            return Err(reader.unusable(format!(
                "recorded with version {then} of the protocol, but this program has version {now}"
            )));
        }
        if !replayable.contains(&life) {
            return Ok(ReplayReport {
                life: reader.life.life,
                steps: 0,
                same: 0,
                verdict: Verdict::OtherVersion(reader.life.version),
                is_torn: false,
                program: reader.life.program.clone(),
            });
        }
        let config = configure(&reader.life.about).map_err(|what| reader.unusable(what))?;
        Replayer::<P>::new(reader, &Arc::new(config), policies).run(messages.as_deref_mut())
    };
    lives.into_iter().map(run).collect()
}

/// A life of an earlier version counts only if this program repeats it. A difference would show a correction, and not a fault.
fn is_replayable<P: Protocol>(
    reader: Reader,
    configure: &impl Fn(&About) -> Result<P::Config, String>,
    policies: &Policies,
) -> bool {
    let version = reader.life.version;
    if !(P::EARLIEST..P::VERSION).contains(&version) {
        return version == P::VERSION;
    }
    let Ok(config) = configure(&reader.life.about) else { return false };
    Replayer::<P>::new(reader, &Arc::new(config), policies)
        .run(None)
        .is_ok_and(|report| report.is_identical())
}

/// A life that is lived again.
struct Replayer<P: Protocol> {
    reader: Reader,
    keys: Keys,
    state: P,
    effects: VecDeque<EffectOf<P>>,
    steps: u64,
    /// The version of the protocol that all members read.
    version: u16,
}

impl<P: Protocol> Replayer<P> {
    fn new(reader: Reader, config: &Arc<P::Config>, policies: &Policies) -> Self {
        let keys = Keys::new(reader.life.key);
        let state = policies.boot(config, reader.life.node);
        let version = reader.life.version;
        Self { reader, keys, state, effects: VecDeque::new(), steps: 0, version }
    }

    fn run(mut self, mut messages: Option<&mut Messages>) -> Result<ReplayReport, RecordingError> {
        let mut same = 0;
        let (mut verdict, mut is_torn) = (Verdict::Identical, false);
        loop {
            let (node, life) = (self.reader.life.node, self.reader.life.life);
            let next = self.reader.next::<InputOf<P>>();
            let origin = match next {
                Next::Entry(Entry::Received { life, ordinal, .. }) => Some((life, ordinal)),
                _ => None,
            };
            match next {
                Next::End => break,
                Next::Torn => {
                    is_torn = true;
                    break;
                }
                Next::Entry(Entry::Durable { .. } | Entry::Down | Entry::Full | Entry::At { .. }) => {}
                Next::Entry(Entry::Speaks { version }) => self.version = version,
                Next::Entry(
                    Entry::Step { seq, now, wall, input } | Entry::Received { seq, now, wall, input, .. },
                ) if seq == self.steps => {
                    let recorded = self.recorded(seq, &mut is_torn)?;
                    if let (Some(messages), Input::Message { from, message, .. }) = (&mut messages, &input) {
                        messages.received((*from, node), origin, message);
                    }
                    if let Some(found) = self.step(seq, (now, wall), input, recorded) {
                        verdict = found;
                        break;
                    }
                    if let Some(messages) = &mut messages {
                        messages.stepped((node, life, seq), sent::<P>(&self.effects));
                    }
                    same += u64::from(recorded.is_some());
                    if is_torn {
                        break;
                    }
                }
                Next::Entry(_) => {
                    let at = self.steps;
                    return Err(self.reader.unusable(format!("the steps are out of order after step {at}")));
                }
            }
        }
        let (life, program) = (self.reader.life.life, self.reader.life.program.clone());
        // Those after a difference count, too: "identical 17/20".
        let mut steps = same + u64::from(matches!(verdict, Verdict::Differs(_)));
        if is_torn {
            self.reader.resume::<InputOf<P>>();
        }
        while let Next::Entry(entry) = self.reader.next::<InputOf<P>>() {
            steps += u64::from(matches!(entry, Entry::Effects { .. }));
        }
        Ok(ReplayReport { life, steps, same, verdict, is_torn, program })
    }

    /// The fingerprint that was recorded of this step; none if the recording ends before it.
    fn recorded(&mut self, seq: u64, is_torn: &mut bool) -> Result<Option<u64>, RecordingError> {
        match self.reader.next::<InputOf<P>>() {
            Next::Entry(Entry::Effects { seq: of, digest }) if of == seq => Ok(Some(digest)),
            Next::End | Next::Entry(Entry::Down | Entry::Full) => Ok(None),
            Next::Torn => {
                *is_torn = true;
                Ok(None)
            }
            Next::Entry(_) => Err(self.reader.unusable(format!("step {seq} has no effects"))),
        }
    }

    /// Takes one step again; tells what is wrong with it, if anything is.
    fn step(
        &mut self,
        seq: u64,
        (now, wall): (Time, Time),
        input: InputOf<P>,
        recorded: Option<u64>,
    ) -> Option<Verdict> {
        self.steps += 1;
        self.effects.clear();
        let (node, life) = (self.reader.life.node, self.reader.life.life);
        let shown = input.clone();
        let dice = Dice::new(&self.keys, node, life, seq);
        let mut cx = Context::new(now, wall, node, dice, &mut self.effects).speaking(self.version);
        cx.program_version = self.reader.life.version;
        let stepped = catch_unwind(AssertUnwindSafe(|| self.state.step(input, &mut cx)));
        if let Err(panic) = stepped {
            let message = Failure::message_of(&*panic);
            let is_new = recorded.is_some();
            return Some(Verdict::Panicked { step: seq, input: format!("{shown:?}"), message, is_new });
        }
        let recorded = recorded?;
        let replayed = digest::<P>(&self.effects, &mut Vec::new());
        (replayed != recorded).then(|| {
            Verdict::Differs(Difference {
                step: seq,
                input: format!("{shown:?}"),
                recorded,
                replayed,
                effects: format!("{:?}", self.effects),
            })
        })
    }
}
