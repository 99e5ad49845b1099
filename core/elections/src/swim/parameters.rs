//! The parameters of SWIM, and the limits that follow from them and from the number of members.

use std::sync::Arc;

use seedbed_contract::settings;
use seedbed_contract::{Duration, NodeId};

settings! {
    /// Parameters of SWIM. The default times and factors are those that memberlist uses in a local network, except
    /// for `confirmations`.
    pub struct Parameters {
        /// Time between two probes of a node: the protocol period.
        pub interval: Duration = Duration::from_secs(1), in Duration::from_millis(1)..=Duration::from_secs(86_400);
        /// Time after which a node asks others to probe a member that has not answered. Should be at least a
        /// round trip.
        pub timeout: Duration = Duration::from_millis(500), in Duration::from_millis(1)..=Duration::from_secs(86_400);
        /// Number of nodes that then probe the member. Their answers take two round trips, and count until the end
        /// of the period.
        pub helpers: u32 = 3, in 0..=100;
        /// Time between two messages with news alone, as long as a node has any.
        pub gossip: Duration = Duration::from_millis(200), in Duration::from_millis(1)..=Duration::from_secs(86_400);
        /// Number of nodes that get such a message. With 0, news travel only with probes, as in the paper.
        pub fanout: u32 = 3, in 0..=100;
        /// Maximum number of updates in a message.
        pub piggyback: u32 = 10, in 1..=1_000;
        /// Each node sends each piece of news this number of times, multiplied by log10(N + 1), rounded up.
        pub retransmit: u32 = 4, in 1..=100;
        /// Number of intervals in which a suspected member can refute the suspicion, multiplied by log10(N), or by
        /// 1 for up to ten members. With 0, no member is suspected: it is dead after the first failed probe.
        pub suspicion: u32 = 4, in 0..=1_000;
        /// Lifeguard's first switch (local health): if true, a node whose probes fail waits longer, because the
        /// fault may be its own.
        pub awareness: bool = false;
        /// With `awareness`: how many times as long a node waits at most.
        pub awareness_max: u32 = 8, in 1..=100;
        /// Lifeguard's second switch (dogpile): if true, a suspected member has `suspicion_max` times as long to
        /// refute, and less with each further node that suspects it.
        pub dogpile: bool = false;
        /// With `dogpile`: the factor for a member that only one node suspects.
        pub suspicion_max: u32 = 6, in 1..=100;
        /// With `dogpile`: the number of further nodes whose suspicion reduces the factor to 1. Lifeguard's paper
        /// has 3, and memberlist 2.
        pub confirmations: u32 = 3, in 1..=100;
        /// Lifeguard's third switch (buddy system): if true, every message to a suspected member tells it about
        /// the suspicion.
        pub buddy: bool = false;
    }
    verify = Parameters::consistent;
}

impl Parameters {
    fn consistent(&self) -> Result<(), (&'static str, String)> {
        if self.timeout >= self.interval {
            return Err(("timeout", format!("must be shorter than interval = {}", self.interval)));
        }
        Ok(())
    }
}

/// The configuration that all nodes of a system share.
#[derive(Clone, Debug)]
pub struct Config {
    /// The parameters from the scenario.
    pub parameters: Parameters,
    /// The initial members, in ascending order.
    pub members: Arc<[NodeId]>,
    /// The limits for this number of members.
    pub(super) limits: Arc<Limits>,
}

impl Config {
    /// The configuration of a system of `nodes` nodes.
    ///
    /// # Errors
    /// The parameter that is wrong, and the reason.
    pub fn new(parameters: &Parameters, nodes: u32) -> Result<Self, String> {
        parameters.consistent().map_err(|(key, problem)| format!("{key} {problem}"))?;
        let limits = Arc::new(Limits::new(parameters, nodes as usize));
        Ok(Self { parameters: parameters.clone(), members: (0..nodes).map(NodeId).collect(), limits })
    }

    /// The number of its own periods in which each node finds out by itself that a member has crashed: it probes
    /// every member at least once in 2N periods, and then waits for a refutation. News from before the crash can
    /// refute a suspicion once, so all this can happen twice.
    #[must_use]
    pub fn detection_periods(&self) -> u64 {
        let patience = self.limits.patience[0].as_nanos().div_ceil(self.parameters.interval.as_nanos());
        2 * (2 * self.members.len() as u64 + patience + 2)
    }
}

/// The limits that grow with the number of members.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct Limits {
    /// How often a node sends each piece of news.
    pub(super) transmissions: u32,
    /// The time in which a member can refute a suspicion, by the number of further nodes that suspect it.
    pub(super) patience: Vec<Duration>,
}

impl Limits {
    pub(super) fn new(parameters: &Parameters, members: usize) -> Self {
        // log10(N + 1), rounded up, is the number of decimal digits of N.
        let digits = members.checked_ilog10().unwrap_or_default() + 1;
        let scale = libm::log10(members as f64).max(1.0);
        let shortest = parameters.interval * u64::from(parameters.suspicion);
        let shortest = whole_millis(shortest.as_millis_f64() * scale);
        // A member cannot be suspected by more nodes than there are others.
        let is_confirmed = members.saturating_sub(2) >= parameters.confirmations as usize;
        let patience = if parameters.dogpile && is_confirmed {
            decline(shortest, shortest * u64::from(parameters.suspicion_max), parameters.confirmations)
        } else {
            vec![shortest]
        };
        Self { transmissions: parameters.retransmit * digits, patience }
    }

    /// The number of further suspicions that matter.
    pub(super) fn confirmations(&self) -> usize {
        self.patience.len() - 1
    }
}

/// The time for a refutation after 0 to `confirmations` confirmations: it falls from the longest to the shortest
/// with the logarithm of their number.
fn decline(shortest: Duration, longest: Duration, confirmations: u32) -> Vec<Duration> {
    let (least, most) = (shortest.as_millis_f64(), longest.as_millis_f64());
    let whole = libm::log(f64::from(confirmations) + 1.0);
    let after = |count: u32| most - libm::log(f64::from(count) + 1.0) / whole * (most - least);
    (0..=confirmations).map(|count| whole_millis(after(count)).max(shortest)).collect()
}

fn whole_millis(millis: f64) -> Duration {
    Duration::from_millis(libm::floor(millis) as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The published table of memberlist, with 3 confirmations between 30 s and 2 s: what is left after 0, 2, 3 and
    /// 4 s.
    #[test]
    fn each_confirmation_shortens_the_time_for_a_refutation() {
        let patience = decline(Duration::from_secs(2), Duration::from_secs(30), 3);
        let left = patience.iter().zip([0, 2, 3, 4]);
        let left: Vec<_> = left.map(|(all, gone)| all.as_millis() as i64 - gone * 1000).collect();
        assert_eq!(left, [30_000, 14_000, 4_810, -2_000]);
    }

    #[test]
    fn limits_grow_with_the_logarithm_of_the_members() {
        let plain = Parameters::default();
        let of = |members| {
            let limits = Limits::new(&plain, members);
            (limits.transmissions, limits.patience[0].as_millis())
        };
        assert_eq!(
            [1, 9, 10, 99, 100, 1000].map(of),
            [(4, 4_000), (4, 4_000), (8, 4_000), (8, 7_982), (12, 8_000), (16, 12_000)]
        );
        let dogpile = Parameters { dogpile: true, ..plain };
        assert_eq!(Limits::new(&dogpile, 4).patience.len(), 1, "nobody is left to confirm");
        assert_eq!(Limits::new(&dogpile, 5).patience[0], Duration::from_secs(24));
    }

    #[test]
    fn a_timeout_as_long_as_the_interval_is_refused() {
        let wrong = Parameters { timeout: Duration::from_secs(1), ..Parameters::default() };
        assert!(Config::new(&wrong, 3).unwrap_err().contains("timeout must be shorter"));
    }
}
