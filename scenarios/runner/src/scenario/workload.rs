//! `[workload]`: what clients ask, how often, and of whom.

use seedbed_contract::Duration;
use seedbed_contract::settings;
use seedbed_contract::settings::{Node, Probability, Problem, Problems, Setting, Shape, Spanned, Value};
use seedbed_contract::variants;
use seedbed_sim::distribution::DistributionSpec;
use seedbed_sim::fault::Selector;
use seedbed_sim::table::Columns;

use super::Several;

settings! {
    /// The clients: which commands they send, how often, and to which nodes.
    pub struct Workload {
        /// The name for sweeps and `--set`, as in `workload.NAME.every`.
        pub name: Option<Spanned<String>> = None, in 1..=100;
        /// The times at which clients send commands.
        pub arrivals: Arrivals, flat;
        /// The node that each command goes to. Default: a random one of those that can serve the command.
        pub to: Option<Spanned<Selector>> = None;
        /// How long a command or reply takes between client and node.
        pub access: Option<Spanned<DistributionSpec>> = None;
        /// The probability that a command or reply is lost between client and node.
        pub loss: Probability = Probability::NEVER;
        /// How long a client waits for a reply, with all its attempts.
        pub timeout: Duration = Duration::from_secs(10), in Duration::from_nanos(1)..=Duration::from_secs(86_400);
        /// The maximum number of times that a client sends a command. It tries again after a failure, a redirect, or `patience`.
        pub attempts: u32 = 1, in 1..=10_000;
        /// With `attempts`: how long a client waits for a reply before it tries again.
        pub patience: Duration = Duration::from_secs(1), in Duration::from_nanos(1)..=Duration::from_secs(86_400);
        /// With `attempts`: how long a client waits after a failure before it tries again.
        pub backoff: Duration = Duration::from_millis(50), in Duration::from_nanos(1)..=Duration::from_secs(86_400);
        /// Above 1, a client sends its command to all nodes of `to`, and waits for this many equal replies.
        pub quorum: u32 = 1, in 1..=10_000;
        /// The time at which the clients start.
        pub start: Duration = Duration::ZERO;
        /// The time at which the clients stop. Default: the end of the run.
        pub stop: Option<Duration> = None;
        /// The maximum number of commands in a run.
        pub count: u64 = u64::MAX >> 1, in 1..=ENDLESS;
        /// The commands that the clients send. `seedbed list NAME` shows the protocol's keys.
        pub command: Option<Node> = None;
        /// With `attempts`: whether a client may repeat a write whose outcome is unknown, if the protocol allows that. If not, it sends
        /// no idempotency key, and tries again only after a definite failure.
        pub repeat_writes: bool = true;
    }
    verify = Workload::consistent;
}

/// The default of `count`.
const ENDLESS: u64 = u64::MAX >> 1;
/// The maximum number of workloads of a scenario.
const WORKLOADS_MAX: usize = 16;

/// One workload, or several.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Workloads {
    pub(crate) groups: Vec<Workload>,
}

impl std::ops::Deref for Workloads {
    type Target = [Workload];
    fn deref(&self) -> &[Workload] {
        &self.groups
    }
}

impl Setting for Workloads {
    fn shape() -> Shape {
        Several::<Workload>::shape()
    }
    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        if let Value::List(all) = &node.value
            && all.len() > WORKLOADS_MAX
        {
            let problem = Problem::new(node.span, format!("there are {} workloads", all.len()));
            problems.push(problem.expected(format!("at most {WORKLOADS_MAX}")));
            return None;
        }
        Several::read(node, problems).map(|Several(groups)| Self { groups })
    }
    fn write(&self) -> Option<Value> {
        if self.len() > 1 { self.groups.write() } else { self.first()?.write() }
    }
}

impl Workload {
    /// Whether its clients come to an end by themselves.
    pub(crate) const fn is_finite(&self) -> bool {
        self.stop.is_some() || self.count < ENDLESS || matches!(self.arrivals, Arrivals::Trace { .. })
    }

    /// The selector of `to`, or the one that a protocol may narrow down to its serving nodes.
    pub(crate) fn target(&self) -> Spanned<Selector> {
        self.to.clone().unwrap_or_else(|| Selector::Random(1).into())
    }

    fn consistent(&self) -> Result<(), (&'static str, String)> {
        match self.stop {
            Some(stop) if stop <= self.start => {
                Err(("stop", format!("must be after `start` = {}, or clients send no commands", self.start)))
            }
            _ if self.quorum > self.most_targets() => {
                Err(("quorum", "is more than the nodes that `to` selects: write `to = \"all\"`".into()))
            }
            _ => Ok(()),
        }
    }

    /// The maximum number of nodes that `to` can select in any cluster.
    fn most_targets(&self) -> u32 {
        match self.target().value {
            Selector::Index(_) | Selector::Any => 1,
            Selector::Random(count) | Selector::RandomOf(count, _) => count.max(1),
            _ => u32::MAX,
        }
    }
}

variants! {
    /// The times at which clients send commands.
    pub enum Arrivals by "kind" {
        /// Clients send commands at a fixed rate, and do not wait for replies.
        Constant {
            /// The time between two commands, and from `start` to the first.
            every: Spanned<Duration>, in Duration::from_nanos(1)..=Duration::from_secs(86_400 * 365);
        }
        /// Clients send commands as a Poisson process, and do not wait for replies.
        Poisson {
            /// The mean time between two commands.
            every: Spanned<Duration>, in Duration::from_nanos(1)..=Duration::from_secs(86_400 * 365);
        }
        /// Clients send commands at the times of a file: a table with times in seconds or dates, or a log in the
        /// Standard Workload Format.
        Trace {
            /// The file with the times.
            file: Spanned<String>;
            /// How to read the table.
            columns: Columns, flat;
        }
        /// Each client waits for its reply, thinks, and sends the next command.
        Closed {
            /// The number of clients.
            clients: u32, in 1..=1_000_000;
            /// How long a client thinks.
            think: Spanned<DistributionSpec> = DistributionSpec::constant(Duration::from_secs(1)).into();
        }
    }
}
