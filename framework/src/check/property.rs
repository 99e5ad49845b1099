//! A test that needs no scenario.

use seedbed_contract::__private::ELECTION_CONDITIONS;
use seedbed_contract::ready::{CONVERGED, PROGRESS};
use seedbed_contract::{Dice, Keys, Life, NodeId, Subject, Turn};

use super::{Check, registry_with};

const ONE_LEADER: &str = "one-leader";
/// The first two of these sizes that the protocol accepts.
const SIZES: [u32; 6] = [3, 5, 4, 7, 2, 1];

/// Tests a protocol without a scenario. Short for `Check::of_protocol::<P>(name).hunt(runs)`.
///
/// # Panics
/// If a check is violated. The message has the story of the shrunk run, and the command that replays it.
#[track_caller]
pub fn property_test<P: Subject>(name: &str, runs: u64) {
    Check::of_protocol::<P>(name).hunt(runs);
}

impl Check {
    /// A test with three kinds of clusters: two of fixed sizes, and one whose size, network and parameters a [`hunt`](Self::hunt) draws.
    /// Clients send the protocol's commands for 3 s. All checks must hold, and each condition within 10 s after the faults.
    ///
    /// `name` is what the package's program calls the protocol.
    ///
    /// # Panics
    /// If the protocol's default parameters suit no small cluster.
    #[track_caller]
    pub fn of_protocol<P: Subject>(name: &str) -> Self {
        let config = |nodes| P::config(&P::Settings::default(), nodes);
        let sizes: Vec<u32> = SIZES.into_iter().filter(|nodes| config(*nodes).is_ok()).take(2).collect();
        let config = match config(*sizes.first().unwrap_or(&SIZES[0])) {
            Ok(config) => config,
            Err(why) => panic!("{why}: write a scenario, and call `seedbed::hunt`"),
        };
        let mut load = P::Load::default();
        P::fit(&mut load, &config);
        let keys = Keys::from_seed(0);
        let has_commands = P::workload_keys().is_some()
            || P::client(&load).is_some()
            || P::command(
                &load,
                Turn { number: 0, client: 0, nth: 0 },
                &mut Dice::new(&keys, NodeId(0), Life(0), 0),
            )
            .is_some();
        // The other conditions of elections are about special scenarios.
        let own = P::conditions().into_iter().filter(|condition| !ELECTION_CONDITIONS.contains(condition));
        let mut conditions: Vec<&str> = own.map(|condition| condition.name).collect();
        if conditions.is_empty() && P::roles().contains(&"leader") {
            conditions.push(ONE_LEADER);
        }
        let scenario = property_scenario(name, &sizes, &conditions, has_commands);
        Self { tells_story: true, ..Self::of_text(&scenario, registry_with::<P>) }
    }
}

/// The scenario of [`Check::of_protocol`], and of its counterpart in Python.
///
/// # Panics
/// If there is no size.
#[must_use]
pub fn property_scenario(protocol: &str, sizes: &[u32], conditions: &[&str], has_commands: bool) -> String {
    // A text in JSON is one in TOML, too.
    let quoted = |text: &str| serde_json::Value::from(text).to_string();
    let check = |name: &&str| {
        format!(
            "{{ eventually = {}, stays = {} }}",
            quoted(name),
            [ONE_LEADER, CONVERGED.name].contains(name)
        )
    };
    // Progress needs commands after the healing, and convergence needs a calm time after those.
    let stop = if conditions.contains(&PROGRESS.name) { "6s" } else { "3s" };
    let workload = format!(r#"workload = {{ kind = "poisson", every = "100ms", stop = "{stop}" }}"#);
    let case = |nodes| {
        format!(r#"{{ label = "{nodes} nodes", set = {{ cluster.nodes = {nodes}, hunt.params = false }} }},"#)
    };
    format!(
        r#"protocol = {protocol}
cluster.nodes = {nodes}
run = {{ duration = "3s", heal = "10s" }}
network.latency = {{ distribution = "uniform", from = "1ms", to = "9ms" }}
disk.sync = {{ distribution = "uniform", from = "1ms", to = "9ms" }}
check = [{checks}]
{workload}

[[sweep]]
name = "cluster"
cases = [
    {cases}
    # Nobody has promised progress under settings that the hunt draws.
    {{ label = "drawn", set.check = [] }},
]
"#,
        protocol = quoted(protocol),
        nodes = sizes[0],
        checks = conditions.iter().map(check).collect::<Vec<_>>().join(", "),
        workload = if has_commands { workload.as_str() } else { "" },
        cases = sizes.iter().map(case).collect::<Vec<_>>().join("\n    "),
    )
}
