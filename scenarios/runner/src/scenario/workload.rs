//! `[workload]`: what clients ask, how often, and of whom.

use seedbed_contract::Duration;
use seedbed_contract::settings;
use seedbed_contract::settings::{Node, Probability, Problem, Problems, Setting, Shape, Spanned, Value};
use seedbed_contract::variants;
use seedbed_sim::distribution::DistributionSpec;
use seedbed_sim::fault::Selector;
use seedbed_sim::table::Columns;

settings! {
    /// The clients: which commands they send, how often, and to which nodes.
    pub struct Workload {
        /// The name for sweeps and `--set`, as in `workload.NAME.every`.
        pub name: Option<Spanned<String>> = None, in 1..=100;
        /// The times at which clients send commands.
        pub arrivals: Arrivals, flat;
        /// The node that each command goes to. Without this key, only nodes that can serve the command are drawn.
        pub to: Spanned<Selector> = Selector::Random(1).into();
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
        pub count: u64 = u64::MAX >> 1, in 1..=u64::MAX >> 1;
        /// The commands that the clients send. `seedbed list NAME` shows the protocol's keys.
        pub command: Option<Node> = None;
    }
    verify = Workload::consistent;
}

settings! {
    /// The clients: which commands they send, how often, and to which nodes.
    struct WorkloadKeys {
        /// The keys of the frozen type.
        workload: Workload, flat;
        /// With `attempts`: whether a client may repeat a write whose outcome is unknown, if the protocol allows that. If not, it sends
        /// no idempotency key, and tries again only after a definite failure.
        repeat_writes: bool = true;
    }
}

/// The maximum number of workloads of a scenario.
const WORKLOADS_MAX: usize = 16;

/// One workload, or several.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Workloads {
    pub(crate) groups: Vec<Workload>,
    /// For each, whether the scenario writes `to`. The frozen [`Workload`] cannot tell its default from `to = "random(1)"`.
    pub(crate) names_target: Vec<bool>,
    /// For each, its key `repeat_writes`.
    pub(crate) repeats_writes: Vec<bool>,
}

const TARGET_KEY: &str = "to";
const REPEAT_KEY: &str = "repeat_writes";

impl std::ops::Deref for Workloads {
    type Target = [Workload];
    fn deref(&self) -> &[Workload] {
        &self.groups
    }
}

impl Setting for Workloads {
    fn shape() -> Shape {
        Shape::Either(vec![WorkloadKeys::shape(), Vec::<WorkloadKeys>::shape()])
    }
    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        let (all, keys) = match &node.value {
            Value::List(all) if all.len() > WORKLOADS_MAX => {
                let problem = Problem::new(node.span, format!("there are {} workloads", all.len()));
                problems.push(problem.expected(format!("at most {WORKLOADS_MAX}")));
                return None;
            }
            Value::List(all) => (&all[..], Vec::read(node, problems)?),
            _ => (std::slice::from_ref(node), vec![WorkloadKeys::read(node, problems)?]),
        };
        let names_target = |node: &Node| node.table().is_some_and(|table| table.find(TARGET_KEY).is_some());
        Some(Self {
            names_target: all.iter().map(names_target).collect(),
            repeats_writes: keys.iter().map(|keys| keys.repeat_writes).collect(),
            groups: keys.into_iter().map(|keys| keys.workload).collect(),
        })
    }
    fn write(&self) -> Option<Value> {
        let mut written = self.groups.iter().enumerate().filter_map(|(position, workload)| {
            let repeat_writes = self.repeats_writes[position];
            let mut value = WorkloadKeys { workload: workload.clone(), repeat_writes }.write()?;
            if let Value::Table(table) = &mut value {
                if !self.names_target[position] {
                    table.remove(TARGET_KEY);
                }
                if repeat_writes {
                    table.remove(REPEAT_KEY);
                }
            }
            Some(value)
        });
        if self.len() > 1 {
            Some(Value::List(written.map(Node::unwritten).collect()))
        } else {
            written.next()
        }
    }
}

impl Workload {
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
        match self.to.value {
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
            /// The time between two commands.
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

#[cfg(test)]
mod tests {
    use seedbed_contract::settings::StoredValue;

    use crate::format::Document;
    use crate::scenario::Scenario;

    /// Workers and saved findings get a scenario in its written form.
    #[test]
    fn a_written_workload_names_its_target_only_if_the_file_did() {
        let text = "protocol = 'a'\n\
                    workload = [{ kind = 'closed', clients = 1 }, { kind = 'closed', clients = 1, to = 'random(1)' }]";
        let scenario: Scenario = Document::parse("a.toml", text).and_then(|file| file.read()).unwrap();
        let again: Scenario = StoredValue::of(&scenario).read().unwrap();
        assert_eq!(again.workload.names_target, [false, true]);
    }
}
