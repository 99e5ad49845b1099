//! How a hunt treats the nodes of a case. Unmodified servers are slow and show little of themselves, so they need other choices.

use crate::common::description::Nature;

pub(crate) struct Strategy {
    /// Whether runs are drawn, shrunk and described by the [timelines](super::servers) of programs. Otherwise, the hunt goes by the
    /// steps and effects of nodes.
    pub(super) follows_timelines: bool,
    /// One in N variants of the scenario has other settings.
    pub(super) one_varied_in: u32,
    /// The longest latency or sync that a variant gets.
    pub(super) delay_ms_max: u64,
    /// Whether variants change the switches among the parameters, and not the durations.
    pub(super) varies_switches: bool,
    pub(super) varies_size: bool,
    /// Whether variants must still recover within `run.heal`.
    pub(super) variants_must_recover: bool,
    /// Whether the roles of nodes depend on the scenario.
    pub(super) has_roles_of_scenario: bool,
    /// Whether a crash within a step can strike between messages, and not only between changes of files.
    pub(super) crashes_between_sends: bool,
    /// Whether shrinking runs each smaller world once more without faults.
    pub(super) tries_without_faults: bool,
    /// Whether the kind of an input says what a node does. To servers, each is a segment or a timer.
    pub(crate) has_telling_inputs: bool,
    /// Whether the model may be unable to follow a node in some runs.
    pub(super) may_exceed_model: bool,
    /// Whether a finding names the folder of its programs, and not the path of each.
    pub(super) names_folder: bool,
}

const FOR_PROTOCOLS: Strategy = Strategy {
    follows_timelines: false,
    one_varied_in: 3,
    delay_ms_max: 63,
    varies_switches: false,
    varies_size: true,
    variants_must_recover: false,
    has_roles_of_scenario: false,
    crashes_between_sends: true,
    tries_without_faults: true,
    has_telling_inputs: true,
    may_exceed_model: false,
    names_folder: false,
};

const FOR_SERVERS: Strategy = Strategy {
    follows_timelines: true,
    one_varied_in: 2,
    // Servers have timeouts for a network and a disk that work. With long delays, their runs would show little.
    delay_ms_max: 15,
    varies_switches: true,
    varies_size: false,
    variants_must_recover: true,
    has_roles_of_scenario: true,
    crashes_between_sends: false,
    tries_without_faults: false,
    has_telling_inputs: false,
    may_exceed_model: true,
    names_folder: true,
};

impl Strategy {
    pub(super) fn of(nature: Nature) -> &'static Self {
        if nature == Nature::Servers { &FOR_SERVERS } else { &FOR_PROTOCOLS }
    }
}
