//! `[[fault]]`: what goes wrong, when, for how long, and to whom.

use std::sync::Arc;

use seedbed_contract::choice;
use seedbed_contract::settings;
use seedbed_contract::settings::{Node, Probability, Problem, Problems, Setting, Shape, Spanned, Value};
use seedbed_contract::variants;
use seedbed_contract::{Duration, NodeId, Time};
use seedbed_sim::Loss;
use seedbed_sim::distribution::{DistributionSpec, Files, RowsUsed};
use seedbed_sim::fault::{Fit, Generator, Kind, Profile, Selector, Trace, When};
use seedbed_sim::network::Disturbance;

use super::{ConductSpec, distribution};

settings! {
    /// A fault that occurs once or repeatedly.
    pub struct Fault {
        /// The name for sweeps and `--set`, as in `fault.NAME.every`.
        pub name: Option<Spanned<String>> = None, in 1..=100;
        /// The fault kind.
        pub what: What, flat;
        /// The time or times at which the fault occurs.
        pub at: Option<Spanned<Times>> = None;
        /// The time between two occurrences: constant, or any distribution. Exponential makes a Poisson
        /// process.
        pub every: Option<Spanned<DistributionSpec>> = None;
        /// With `every`, churn or a trace: the time at which the fault begins to occur. Default: the beginning of the run.
        pub start: Option<Duration> = None;
        /// With `every`: the time of the first occurrence. Default: one interval after the start.
        pub first: Option<Duration> = None;
        /// With `every`: the time after which the fault no longer occurs.
        pub until: Option<Duration> = None;
        /// With `every`: the maximum number of occurrences.
        pub count: u64 = u64::MAX >> 1, in 1..=u64::MAX >> 1;
        /// Gives every node of the target its own, independent process.
        pub each: bool = false;
        /// How long the fault lasts. Default: until healing.
        pub lasts: Option<Spanned<DistributionSpec>> = None;
    }
    verify = Fault::consistent;
}

variants! {
    /// The fault kind.
    pub enum What by "kind" {
        /// Nodes stop and lose their memory. They start again when the fault ends.
        Crash {
            /// The nodes that the fault affects.
            target: Spanned<Selector>;
            /// The data that the crash destroys on the disk.
            disk: DiskLoss = DiskLoss::Unsynced;
        }
        /// Nodes come and go, each on its own: it is up for a while, crashes, is down for a while, and so on.
        /// All are up in the beginning.
        Churn {
            /// The nodes that come and go.
            target: Spanned<Selector> = Selector::All.into();
            /// The real system whose measured availability the nodes follow.
            profile: Option<Spanned<Profile>> = None;
            /// With `profile`: the distribution that was fitted to the measured times. Default: gamma.
            distribution: Option<Fit> = None;
            /// With `profile`: how long an hour of the profile lasts in the simulation. Default: an hour.
            scale: Option<Duration> = None, in HOURS;
            /// Without `profile`: how long a node is up.
            up: Option<Spanned<DistributionSpec>> = None;
            /// Without `profile`: how long a node is down.
            down: Option<Spanned<DistributionSpec>> = None;
            /// The data that the crash destroys on the disk.
            disk: DiskLoss = DiskLoss::Unsynced;
        }
        /// Nodes come and go as recorded in a file.
        ChurnTrace {
            /// The nodes that come and go. The first stands for node 0 of the trace, and so on.
            target: Spanned<Selector> = Selector::All.into();
            /// The trace: a file with `node,down_s,up_s`, or the failure data of Los Alamos.
            file: Spanned<String>;
            /// One system of the Los Alamos data. Default: all systems, one after the other.
            system: Option<u64> = None;
            /// The part at the beginning of the trace that is skipped.
            from: Duration = Duration::ZERO;
            /// How long an hour of the trace lasts in the simulation.
            scale: Duration = HOUR, in HOURS;
            /// The data that the crash destroys on the disk.
            disk: DiskLoss = DiskLoss::Unsynced;
        }
        /// Nodes stop for a while, and keep their memory. Their inputs and their jobs wait.
        Pause {
            /// The nodes that the fault affects.
            target: Spanned<Selector>;
        }
        /// No message passes between the sides.
        Partition {
            /// The sides. Nodes that are on no side form one more.
            sides: Vec<Spanned<Selector>>, in 1..=64;
        }
        /// No message passes from some nodes to others.
        Cut {
            /// The senders.
            from: Spanned<Selector>;
            /// The receivers.
            to: Spanned<Selector>;
            /// Whether the fault also affects the opposite direction.
            both: bool = true;
        }
        /// More messages from some nodes to others are lost.
        Lossy {
            /// The senders.
            from: Spanned<Selector> = Selector::All.into();
            /// The receivers.
            to: Spanned<Selector> = Selector::All.into();
            /// Whether the fault also affects the opposite direction.
            both: bool = true;
            /// The probability that a message is lost, in addition to the loss of the link.
            loss: Probability;
        }
        /// Messages from some nodes to others take longer.
        Slow {
            /// The senders.
            from: Spanned<Selector> = Selector::All.into();
            /// The receivers.
            to: Spanned<Selector> = Selector::All.into();
            /// Whether the fault also affects the opposite direction.
            both: bool = true;
            /// The additional time of a message.
            by: Duration;
        }
        /// Disks complete no operation while the fault lasts.
        DiskStall {
            /// The nodes that the fault affects.
            target: Spanned<Selector>;
        }
        /// Disks are full.
        DiskFull {
            /// The nodes that the fault affects.
            target: Spanned<Selector>;
        }
        /// The next sync fails, which stops the node.
        DiskError {
            /// The nodes that the fault affects.
            target: Spanned<Selector>;
        }
        /// A record in the middle of the log and a blob are damaged on disk.
        DiskRot {
            /// The nodes that the fault affects.
            target: Spanned<Selector>;
        }
        /// A backup of the disk is restored: it is made when the fault begins. When the fault ends, the node stops,
        /// and starts again with the backup. As after `seedbed restore`, a protocol can learn of that.
        Restore {
            /// The nodes that the fault affects.
            target: Spanned<Selector>;
        }
        /// Wall clocks jump.
        ClockJump {
            /// The nodes that the fault affects.
            target: Spanned<Selector>;
            /// How far the clock jumps.
            by: Duration;
            /// Whether the clock jumps back.
            back: bool = false;
        }
        /// Clocks run faster or slower.
        ClockDrift {
            /// The nodes that the fault affects.
            target: Spanned<Selector>;
            /// The deviation from the true rate in parts per million. Negative values make the clock slower.
            ppm: i64, in -100_000..=100_000;
        }
        /// Like `restore`, but the copy is put back by hand, so the node cannot tell it from its own disk.
        OldCopy {
            /// The nodes that the fault affects.
            target: Spanned<Selector>;
        }
        /// Newcomers start for the first time, in the order of their numbers: one at a time with `every`, or in equal groups
        /// at the times of `at`. With `lasts`, each of them leaves gracefully after that time.
        Join {
            /// The newcomers. They are absent until they join.
            target: Spanned<Selector>;
        }
        /// Nodes leave gracefully, and never come back. Their disks are lost.
        Leave {
            /// The nodes that leave.
            target: Spanned<Selector>;
            /// How long a node still runs after it has been asked to leave.
            grace: Duration = Duration::ZERO;
        }
        /// Nodes are Byzantine for the rest of the run, and checks judge only the others. Without `at` and `every`, that
        /// begins before they start. Without `lasts`, their behaviour continues after healing.
        Byzantine {
            /// The nodes that the fault affects.
            target: Spanned<Selector>;
            /// What they do.
            conduct: ConductSpec, flat;
        }
    }
}

const HOUR: Duration = Duration::from_secs(3_600);
/// What an hour of a profile or trace may be made to last.
const HOURS: std::ops::RangeInclusive<Duration> =
    Duration::from_micros(1)..=Duration::from_secs(365 * 86_400);

choice! {
    /// The data that a crash destroys on a disk.
    pub enum DiskLoss {
        /// Unsynced data is lost, as after a power failure.
        Unsynced,
        /// A random part of the unsynced data survives, and the record after it is torn.
        Torn,
        /// No data is lost, as after a killed process.
        Nothing,
        /// All data is lost, as after a replaced disk.
        Everything,
    }
}

/// One time or several.
#[derive(Clone, Debug, PartialEq)]
pub struct Times(Vec<Duration>);

impl Times {
    pub(crate) fn as_slice(&self) -> &[Duration] {
        &self.0
    }
}

impl Setting for Times {
    fn shape() -> Shape {
        Shape::Either(vec![Duration::shape(), Vec::<Duration>::shape()])
    }
    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        match node.value {
            Value::List(_) => Vec::read(node, problems).map(Self),
            _ => Duration::read(node, problems).map(|time| Self(vec![time])),
        }
    }
    fn write(&self) -> Option<Value> {
        if let [only] = self.0[..] { only.write() } else { self.0.write() }
    }
}

impl Fault {
    /// A fault that occurs once.
    pub(crate) fn once(what: What, at: Duration, lasts: Option<Duration>) -> Self {
        let (at, lasts) =
            (Some(Times(vec![at]).into()), lasts.map(|lasts| DistributionSpec::constant(lasts).into()));
        Self { at, lasts, ..Self::without_times(what) }
    }

    pub(super) const fn without_times(what: What) -> Self {
        Self {
            name: None,
            what,
            at: None,
            every: None,
            start: None,
            first: None,
            until: None,
            count: u64::MAX >> 1,
            each: false,
            lasts: None,
        }
    }

    fn consistent(&self) -> Result<(), (&'static str, String)> {
        if let What::Churn { .. } | What::ChurnTrace { .. } = self.what {
            return self.has_times_of_its_own();
        }
        let needs_period = self.first.is_some() || self.until.is_some();
        match (&self.at, &self.every, &self.what) {
            (.., What::Byzantine { conduct, .. }) if self.lasts.is_some() && !conduct.changes_messages() => {
                Err(("lasts", "works only with the behaviours `silent`, `delay`, `replay` and `lie`".into()))
            }
            (None, None, What::Byzantine { .. }) if !needs_period && self.start.is_none() => Ok(()),
            (None, None, _) => Err(("kind", "needs a time: write `at` or `every`".into())),
            (Some(_), Some(_), _) => Err(("every", "cannot be combined with `at`".into())),
            (Some(at), ..) if at.0.is_empty() => {
                Err(("at", "is empty, so the fault would never occur".into()))
            }
            (Some(_), ..) if needs_period => {
                Err(("at", "cannot be combined with `first` and `until`".into()))
            }
            (Some(_), ..) if self.start.is_some() => Err(("start", "cannot be combined with `at`".into())),
            _ if self.start.is_some() && self.first.is_some() => {
                Err(("start", "cannot be combined with `first`".into()))
            }
            _ if self.each && self.target().is_none() => {
                Err(("each", "works only with fault kinds that have a `target`".into()))
            }
            (.., What::DiskStall { .. }) if self.lasts.is_none() => {
                Err(("kind", "needs `lasts`: for a disk that never works again, use a crash".into()))
            }
            (.., What::Restore { .. } | What::OldCopy { .. }) if self.lasts.is_none() => {
                Err(("kind", "needs `lasts`: the age of the copy that is put back".into()))
            }
            (
                ..,
                What::DiskError { .. } | What::DiskRot { .. } | What::ClockJump { .. } | What::Leave { .. },
            ) if self.lasts.is_some() => Err((
                "lasts",
                format!("cannot be combined with `{}`, which has no duration", self.what.name()),
            )),
            _ => Ok(()),
        }
    }

    /// Churn says itself when and for how long.
    fn has_times_of_its_own(&self) -> Result<(), (&'static str, String)> {
        for (key, is_said) in [
            ("at", self.at.is_some()),
            ("every", self.every.is_some()),
            ("first", self.first.is_some()),
            ("until", self.until.is_some()),
            ("count", self.count != u64::MAX >> 1),
            ("each", self.each),
            ("lasts", self.lasts.is_some()),
        ] {
            if is_said {
                return Err((
                    key,
                    format!("cannot be combined with `{}`, which has its own times", self.what.name()),
                ));
            }
        }
        let What::Churn { profile, distribution, scale, up, down, .. } = &self.what else { return Ok(()) };
        match (profile, up, down) {
            (None, None, None) => Err(("kind", "needs times: write `profile`, or `up` and `down`".into())),
            (Some(_), Some(_), _) => Err(("up", "cannot be combined with `profile`".into())),
            (Some(_), _, Some(_)) => Err(("down", "cannot be combined with `profile`".into())),
            (None, Some(_), None) => Err(("up", "needs `down` beside it".into())),
            (None, None, Some(_)) => Err(("down", "needs `up` beside it".into())),
            (None, ..) if distribution.is_some() => Err(("distribution", "works only with `profile`".into())),
            (None, ..) if scale.is_some() => Err(("scale", "works only with `profile`".into())),
            _ => Ok(()),
        }
    }

    /// Whether each node of its target has a process of its own; then the target must stay the same.
    #[must_use]
    pub(crate) const fn is_by_node(&self) -> bool {
        self.each || matches!(self.what, What::Churn { .. } | What::ChurnTrace { .. } | What::Join { .. })
    }

    /// What reports call it.
    #[must_use]
    pub fn label(&self) -> &str {
        self.name.as_ref().map_or(self.what.name(), |name| name)
    }

    /// The selectors in it, to be checked against the cluster.
    #[must_use]
    pub(crate) fn selectors(&self) -> Vec<&Spanned<Selector>> {
        match &self.what {
            What::Partition { sides } => sides.iter().collect(),
            What::Cut { from, to, .. } | What::Lossy { from, to, .. } | What::Slow { from, to, .. } => {
                vec![from, to]
            }
            What::Byzantine { target, conduct } => std::iter::once(target).chain(&conduct.to).collect(),
            _ => self.target().into_iter().collect(),
        }
    }

    /// The nodes it strikes, if it strikes nodes.
    #[must_use]
    pub fn target(&self) -> Option<&Spanned<Selector>> {
        match &self.what {
            What::Partition { .. } | What::Cut { .. } | What::Lossy { .. } | What::Slow { .. } => None,
            What::Crash { target, .. }
            | What::Churn { target, .. }
            | What::ChurnTrace { target, .. }
            | What::Pause { target }
            | What::DiskStall { target }
            | What::DiskFull { target }
            | What::DiskError { target }
            | What::DiskRot { target }
            | What::Restore { target }
            | What::OldCopy { target }
            | What::Join { target }
            | What::Leave { target, .. }
            | What::Byzantine { target, .. }
            | What::ClockJump { target, .. }
            | What::ClockDrift { target, .. } => Some(target),
        }
    }

    /// When the fault begins to occur, if `when` is as it would be from the beginning of the run.
    #[must_use]
    pub(crate) fn delayed(&self, when: When) -> When {
        match self.start {
            Some(start) => When::From(Time::ZERO + start, Box::new(when)),
            None => when,
        }
    }

    /// The generator that the simulator runs; `nodes` are those of its target if that has to stay the same.
    ///
    /// # Errors
    /// If a file of samples or a trace cannot be read.
    pub(crate) fn generator(&self, nodes: &[NodeId], files: &dyn Files) -> Result<Generator, Problem> {
        self.generator_with_names(nodes, &[], files)
    }

    /// The same in a cluster whose first nodes have names, which the hosts of a trace may have, too. `nodes` must be
    /// in ascending order.
    pub(crate) fn generator_with_names(
        &self,
        nodes: &[NodeId],
        names: &[String],
        files: &dyn Files,
    ) -> Result<Generator, Problem> {
        let built = |spec: &Spanned<DistributionSpec>| distribution(spec, files);
        let moment = |after: Duration| Time::ZERO + after;
        let mut lasts = self.lasts.as_ref().map(built).transpose()?;
        let when = match (&self.what, &self.at, &self.every) {
            (What::Churn { profile: Some(profile), distribution, scale, .. }, ..) => {
                let fitted =
                    profile.value.distributions(distribution.unwrap_or(Fit::Gamma), scale.unwrap_or(HOUR));
                let [up, down] = fitted.map_err(|error| Problem::new(profile.span, error.to_string()))?;
                lasts = Some(down);
                When::Alternating { nodes: nodes.to_vec(), up }
            }
            (What::Churn { up: Some(up), down: Some(down), .. }, ..) => {
                lasts = Some(built(down)?);
                When::Alternating { nodes: nodes.to_vec(), up: built(up)? }
            }
            (What::ChurnTrace { file, system, from, scale, .. }, ..) => {
                let source = format!("{:?} {system:?}", file.value);
                let trace = files.shared(&source, || outages(file, *system, files).map(Arc::new))?;
                let namesakes = trace.namesakes(names).map_err(|host| {
                    let message =
                        format!("{}: `cluster.names` has some of its hosts, but not {host:?}", file.value);
                    Problem::new(file.span, message)
                })?;
                let key = format!("{source} {from:?} {scale:?} {nodes:?} {namesakes:?} {:?}", self.start);
                When::Recorded(files.shared_reading(file, &key, || {
                    let mut outages = trace.outages(namesakes.as_deref().unwrap_or(nodes), *from, *scale);
                    if namesakes.is_some() {
                        outages.retain(|outage| nodes.binary_search(&outage.node).is_ok());
                    }
                    let times = outages.iter().map(|outage| outage.from + self.start.unwrap_or_default());
                    let reading = trace.reading().with_use(RowsUsed::Faults(times.collect()));
                    Ok::<_, Problem>((outages.into(), reading))
                })?)
            }
            (_, Some(at), _) => When::At(at.0.iter().copied().map(moment).collect()),
            (_, None, Some(every)) => When::Repeatedly {
                first: self.first.map(moment),
                gap: built(every)?,
                until: self.until.map_or(Time::MAX, moment),
                count: self.count,
            },
            (What::Byzantine { .. }, None, None) => When::At(vec![Time::ZERO]),
            (_, None, None) => When::At(Vec::new()),
        };
        let groups = self.at.as_ref().map_or(nodes.len(), |at| at.0.len());
        Ok(Generator { kind: self.what.kind(nodes, groups), when, lasts })
    }
}

impl What {
    /// `newcomers` join in this many `groups`.
    fn kind(&self, newcomers: &[NodeId], groups: usize) -> Kind {
        match self {
            Self::Join { .. } => Kind::Join { nodes: newcomers.into(), groups },
            Self::Leave { target, grace } => Kind::Leave(target.value.clone(), *grace),
            Self::Byzantine { target, conduct } => Kind::Byzantine(target.value.clone(), conduct.conduct()),
            Self::Crash { target, disk } => Kind::Crash(target.value.clone(), disk.loss()),
            Self::Churn { target, disk, .. } | Self::ChurnTrace { target, disk, .. } => {
                Kind::Crash(target.value.clone(), disk.loss())
            }
            Self::Pause { target } => Kind::Pause(target.value.clone()),
            Self::Partition { sides } => {
                Kind::Partition(sides.iter().map(|side| side.value.clone()).collect())
            }
            Self::Cut { from, to, both } => links(from, to, *both, Disturbance::Cut),
            Self::Lossy { from, to, both, loss } => links(from, to, *both, Disturbance::Loss(loss.parts())),
            Self::Slow { from, to, both, by } => links(from, to, *both, Disturbance::Delay(*by)),
            Self::DiskStall { target } => Kind::DiskStall(target.value.clone()),
            Self::DiskFull { target } => Kind::DiskFull(target.value.clone()),
            Self::DiskError { target } => Kind::DiskError(target.value.clone()),
            Self::DiskRot { target } => Kind::DiskRot(target.value.clone()),
            Self::Restore { target } => Kind::Restore(target.value.clone()),
            Self::OldCopy { target } => Kind::OldCopy(target.value.clone()),
            Self::ClockJump { target, by, back } => {
                let by = i64::try_from(by.as_nanos()).unwrap_or(i64::MAX);
                Kind::ClockJump(target.value.clone(), if *back { -by } else { by })
            }
            Self::ClockDrift { target, ppm } => Kind::ClockDrift(target.value.clone(), ppm * 1000),
        }
    }
}

/// The trace in a file.
fn outages(file: &Spanned<String>, system: Option<u64>, files: &dyn Files) -> Result<Trace, Problem> {
    let unreadable =
        |error| Problem::new(file.span, error).expected("a file, relative to the scenario's folder");
    let text = files.read(file).map_err(unreadable)?;
    Trace::parse(&text, system).map_err(|error| Problem::new(file.span, format!("{}: {error}", file.value)))
}

fn links(from: &Spanned<Selector>, to: &Spanned<Selector>, both: bool, how: Disturbance) -> Kind {
    Kind::Links(from.value.clone(), to.value.clone(), both, how)
}

impl DiskLoss {
    pub(crate) const fn loss(self) -> Loss {
        match self {
            Self::Unsynced => Loss::Unsynced,
            Self::Torn => Loss::Torn,
            Self::Nothing => Loss::Nothing,
            Self::Everything => Loss::Everything,
        }
    }
}
