//! The machines of the run on this thread. They outlive the crashes of their nodes.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;

use seedbed_contract::{Duration, NodeId, SystemInput, SystemOutput, Time};
use seedbed_tracer::{Clocks, Machine, Network, Packet, Pinned};

use super::clocks;
use super::cluster::Cluster;
use super::ending::{Outlived, cannot_follow};
use super::server::Server;
use crate::{folders, process};

/// A clock that drifts may show a nanosecond less than a timer has asked for.
const CLOCK_ROUNDING: Duration = Duration::from_nanos(2);

thread_local! {
    static OF_RUN: RefCell<Option<Run>> = const { RefCell::new(None) };
}

struct Run {
    network: Network,
    hosts: BTreeMap<NodeId, Host>,
    /// The tracer and its programs take turns, which is fastest on one core.
    _core: Option<Pinned>,
}

/// Does a run, then kills its programs and removes their files.
pub(super) fn around_run(run: &mut dyn FnMut()) {
    struct Cleanup;
    impl Drop for Cleanup {
        fn drop(&mut self) {
            drop(OF_RUN.take());
        }
    }
    folders::around_run(&mut || {
        let _cleanup = Cleanup;
        run();
    });
}

/// Works with the machine of a node, which is made when it is first needed.
pub(super) fn with<T>(cluster: &Cluster, node: NodeId, work: impl FnOnce(&mut Host) -> io::Result<T>) -> T {
    let server = cluster.server(node);
    let done = OF_RUN.with_borrow_mut(|run| {
        let Run { network, hosts, .. } = run.get_or_insert_with(|| {
            process::raise_open_files_limit();
            Run {
                network: Network::new(cluster.hosts.clone()),
                hosts: BTreeMap::new(),
                _core: Pinned::here(),
            }
        });
        let host = match hosts.entry(node) {
            std::collections::btree_map::Entry::Occupied(known) => known.into_mut(),
            std::collections::btree_map::Entry::Vacant(place) => {
                let root = folders::of_node(node, false)?.join("disk");
                place
                    .insert(Host::new(Machine::new(network, node.0, &root, &server.layout)?, network.clone()))
            }
        };
        work(host)
    });
    done.unwrap_or_else(|error| {
        cannot_follow(&format!(
            "the files of {} cannot be kept: {error}. Is there room in TMPDIR?",
            server.name
        ))
    })
}

/// The lines of [`Machine::sockets`], if the node has a machine.
pub(super) fn sockets(node: NodeId) -> Vec<String> {
    OF_RUN.with_borrow(|run| Some(run.as_ref()?.hosts.get(&node)?.machine.sockets())).unwrap_or_default()
}

/// The network of the run, once it has a machine.
pub(super) fn network() -> Option<Network> {
    OF_RUN.with_borrow(|run| Some(run.as_ref()?.network.clone()))
}

/// A machine with its clocks.
pub(super) struct Host {
    pub(super) machine: Machine,
    pub(super) network: Network,
    /// The steady clock of a node begins anew with each life. That of its machine does so only after a power failure.
    pub(super) clocks: Clocks,
    /// The node's steady clock at the last step. `None` before the first life.
    node_clock: Option<Time>,
    has_power: bool,
    /// The earliest timer that is set while the node is down.
    wakes_at: Option<u64>,
    /// Whether a power failure has struck it in this run.
    pub(super) has_lost_power: bool,
    /// The changes of names that a power failure has undone last.
    pub(super) undone_names: Vec<String>,
    pub(super) outlived: Outlived,
}

impl Host {
    const fn new(machine: Machine, network: Network) -> Self {
        Self {
            machine,
            network,
            clocks: Clocks { steady: 0, wall: 0 },
            node_clock: None,
            has_power: false,
            wakes_at: None,
            has_lost_power: false,
            undone_names: Vec::new(),
            outlived: Outlived::NONE,
        }
    }

    /// A life begins. Returns whether it is the first.
    pub(super) fn boot(&mut self, now: Time, wall: Time, seed: u64) -> io::Result<bool> {
        assert!(!self.machine.is_running(), "the end of each life has reached the machine");
        let is_first = self.node_clock.replace(now).is_none();
        if std::mem::replace(&mut self.has_power, true) {
            self.clocks.steady += wall.0.saturating_sub(self.clocks.wall);
        } else {
            self.clocks = Clocks { steady: clocks::uptime(seed, is_first), wall: wall.0 };
            self.machine.boot(self.clocks, seed)?;
        }
        self.wakes_at = None;
        Ok(is_first)
    }

    /// Moves the clocks. While the node is down, its wall clock is not known, and goes on as the steady one does.
    pub(super) fn advance(&mut self, now: Time, wall: Option<Time>) -> io::Result<()> {
        let passed =
            self.node_clock.as_mut().map_or(0, |last| now.0.saturating_sub(std::mem::replace(last, now).0));
        self.clocks.steady += passed;
        self.clocks.wall = wall.map_or(self.clocks.wall + passed, |wall| wall.0);
        self.machine.advance(self.clocks)
    }

    pub(super) fn receive(&mut self, from: NodeId, message: &[u8]) {
        self.machine.receive(from.0, Packet::decode(message).expect("only machines send messages"));
    }

    pub(super) fn take_messages(&mut self) -> Vec<(NodeId, Vec<u8>)> {
        self.machine.take_packets().into_iter().map(|it| (NodeId(it.to), it.packet.encode())).collect()
    }

    /// Returns what the machine sends. With power, it closes the connections of its program, and refuses new ones.
    pub(super) fn step_while_down(
        &mut self,
        server: &Server,
        input: SystemInput<&[u8]>,
        now: Time,
    ) -> io::Result<SystemOutput<Vec<u8>>> {
        if self.has_power {
            self.advance(now, None)?;
        }
        match input {
            SystemInput::ProcessCrash => self.machine.kill(),
            SystemInput::Message { from, message } if self.has_power => self.receive(from, message),
            SystemInput::Message { .. } => {}
            SystemInput::Timer => {
                self.wakes_at.take_if(|at| *at <= self.clocks.steady);
            }
            SystemInput::LostDisk => {
                self.has_power = false;
                self.machine.lose_disk(&server.layout)?;
            }
            _ => {
                self.has_power = false;
                self.has_lost_power = true;
                self.machine.lose_power(if let SystemInput::TornWrite { draw } = input {
                    Some(draw)
                } else {
                    None
                })?;
            }
        }
        let messages = self.take_messages();
        // A timer that is set for an earlier time will ask again.
        let deadline =
            self.machine.deadline().filter(|at| self.has_power && self.wakes_at.is_none_or(|set| *at < set));
        self.wakes_at = deadline.or(self.wakes_at);
        Ok(SystemOutput::new(messages, deadline.map(|at| self.time_until(at) + CLOCK_ROUNDING)))
    }

    /// The time until a deadline of the machine. It is never zero, or time would stand still.
    pub(super) fn time_until(&self, deadline: u64) -> Duration {
        Duration::from_nanos(deadline.saturating_sub(self.clocks.steady).max(1))
    }
}
