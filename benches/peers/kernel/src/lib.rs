//! What both peers share: the arguments, the choice of a receiver, and the measurement.
//!
//! Like `kernel_harness`, each takes `pingpong|phold NODES MESSAGES`, and prints its CPU seconds last. Set-up is not timed.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

/// The seed of both simulators.
pub const SEED: u64 = 42;
/// The content of each message.
pub const PAYLOAD: [u8; 16] = [0; 16];
/// The port of each node.
pub const PORT: u16 = 9;
/// How long a node waits before it sends, so that all others listen.
pub const WARM_UP: Duration = Duration::from_millis(50);
/// The latency of `pingpong`.
pub const FIXED_LATENCY: Duration = Duration::from_millis(1);
/// The mean latency of `phold`.
pub const MEAN_LATENCY: Duration = Duration::from_millis(10);

const FIRST_ADDRESS: Ipv4Addr = Ipv4Addr::new(192, 168, 0, 1);

static DELIVERED: AtomicU64 = AtomicU64::new(0);
static STARTED_NS: AtomicU64 = AtomicU64::new(0);

/// The arguments of a run.
#[derive(Clone, Copy)]
pub struct Workload {
    /// Whether only node 0 has a message at first. In `phold`, each node has one.
    pub is_pingpong: bool,
    /// The number of nodes.
    pub nodes: u32,
    messages: u64,
}

impl Workload {
    /// Ends the process if the arguments are wrong.
    pub fn from_arguments() -> Self {
        Self::parse(&std::env::args().collect::<Vec<_>>()).unwrap_or_else(|| {
            eprintln!("expected: pingpong|phold NODES MESSAGES, with at least 2 nodes");
            std::process::exit(2)
        })
    }

    fn parse(arguments: &[String]) -> Option<Self> {
        let [_, name, nodes, messages] = arguments else { return None };
        let workload = Self {
            is_pingpong: name == "pingpong",
            nodes: nodes.parse().ok()?,
            messages: messages.parse().ok()?,
        };
        ((workload.is_pingpong || name == "phold") && workload.nodes >= 2).then_some(workload)
    }

    /// Whether this node has a message at first.
    pub fn begins(self, node: u32) -> bool {
        node == 0 || !self.is_pingpong
    }

    /// Returns a function that draws one of the other nodes. It is a linear congruential generator, which costs next to nothing.
    pub fn receivers(self, node: u32) -> impl FnMut() -> SocketAddr {
        const MULTIPLIER: u64 = 6_364_136_223_846_793_005;
        let mut state = SEED + u64::from(node);
        move || {
            state = state.wrapping_mul(MULTIPLIER).wrapping_add(1);
            let offset = 1 + (state >> u32::BITS) as u32 % (self.nodes - 1);
            address((node + offset) % self.nodes)
        }
    }

    /// Counts a delivery. The first starts the clock, and the last ends the process, which spares it the teardown of all nodes.
    pub fn count_delivery(self) {
        // There is one thread, and `fetch_add` would charge the peers for a locked instruction.
        let before = DELIVERED.load(Relaxed);
        DELIVERED.store(before + 1, Relaxed);
        if before == 0 {
            STARTED_NS.store(cpu_ns(), Relaxed);
        }
        if before == self.messages {
            println!("{}", Duration::from_nanos(cpu_ns() - STARTED_NS.load(Relaxed)).as_secs_f64());
            std::process::exit(0);
        }
    }
}

/// The address of a node in the simulated network.
pub fn address(node: u32) -> SocketAddr {
    (Ipv4Addr::from_bits(FIRST_ADDRESS.to_bits() + node), PORT).into()
}

/// madsim replaces the clocks of the C library, so this asks the kernel's scheduler.
fn cpu_ns() -> u64 {
    let text = std::fs::read_to_string("/proc/thread-self/schedstat").expect("this is Linux");
    text.split_whitespace()
        .next()
        .and_then(|nanos| nanos.parse().ok())
        .expect("the file begins with a number")
}
