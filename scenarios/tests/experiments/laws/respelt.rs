//! Two descriptions of one world give equal figures, in any drawn scenario. `respelt.toml` has the pairs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use seedbed_contract::settings::{Setting, Shape};
use seedbed_runner::scenario::Scenario;
use serde::Deserialize;

use super::drawn::Drawn;
use super::ran::{Ran, is_close};
use super::relations::{Judged, Verdict};
use super::{Draw, seeds, with_draw};

const SECTIONS: [&str; 9] =
    ["run", "cluster", "class", "cpu", "disk", "clocks", "network", "workload", "fault"];

static PAIRS: LazyLock<Pairs> = LazyLock::new(|| toml::from_str(include_str!("respelt.toml")).unwrap());

#[derive(Deserialize)]
struct Pairs {
    pair: Vec<Pair>,
    /// For each reason, the keys that have no second description.
    none: BTreeMap<String, Vec<String>>,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Pair {
    keys: Vec<String>,
    one: String,
    other: String,
    both: String,
    without: Vec<String>,
    protocols: Vec<String>,
    but: Vec<String>,
}

pub(super) fn of_a_fault(scenario: &Drawn, _: &Ran, draw: &mut Draw<'_>) -> Judged {
    of_any(Pair::is_of_fault, scenario, draw)
}

pub(super) fn of_a_general_key(scenario: &Drawn, _: &Ran, draw: &mut Draw<'_>) -> Judged {
    of_any(|pair| !pair.is_of_fault(), scenario, draw)
}

fn of_any(is_wanted: fn(&Pair) -> bool, scenario: &Drawn, draw: &mut Draw<'_>) -> Judged {
    let pairs: Vec<&Pair> =
        PAIRS.pair.iter().filter(|pair| is_wanted(pair) && pair.suits(scenario)).collect();
    draw.one_of(&pairs).judge(scenario, draw)
}

impl Pair {
    fn is_of_fault(&self) -> bool {
        self.keys[0].starts_with("fault.")
    }

    fn suits(&self, scenario: &Drawn) -> bool {
        self.protocols.is_empty() || self.protocols.iter().any(|protocol| protocol == scenario.protocol)
    }

    fn judge(&self, scenario: &Drawn, draw: &mut Draw<'_>) -> Judged {
        let [a, b] = scenario.two_nodes(draw);
        let at = draw.number(0..=5).saturating_sub(1);
        let drawn = [
            ("$A", a.to_string()),
            ("$B", b.to_string()),
            ("$LAST", (scenario.nodes - 1).to_string()),
            ("$T", at.to_string()),
            ("$FAULT", scenario.lasting_fault(draw)),
            ("$OUTAGE", scenario.outage(at, at + 2)),
            ("$MAP", concat!(env!("CARGO_MANIFEST_DIR"), "/tests/experiments/laws/two-regions.csv").into()),
        ];
        let filled =
            |text: &str| drawn.iter().fold(text.to_owned(), |text, (name, it)| text.replace(name, it));
        let mut common = scenario.clone();
        self.without.iter().for_each(|path| common.remove(path));
        common.add(&filled(&self.both));
        let scenarios = [&self.one, &self.other].map(|text| common.with(&filled(text)));
        let [one, other] = scenarios.each_ref().map(Ran::of);
        if let Some(failure) = one.outcome.failure.as_ref().or(other.outcome.failure.as_ref()) {
            return Err(format!("{failure:?} with\n{}or with\n{}", scenarios[0], scenarios[1]));
        }
        let names: BTreeSet<&String> = one.figures.keys().chain(other.figures.keys()).collect();
        let differences: Vec<String> = names
            .into_iter()
            .filter(|name| !self.but.iter().any(|start| name.starts_with(start)))
            .filter(|name| !is_close(one.figure(name), other.figure(name)))
            .map(|name| format!("{name} is {} and {}", one.figure(name), other.figure(name)))
            .collect();
        if differences.is_empty() {
            Ok(Verdict::Holds)
        } else if common_actions(&one, &other) != common_actions(&other, &one) {
            // Simultaneous beginnings, and simultaneous ends, come in the order of their planning. A description may change that.
            Ok(Verdict::DoesNotApply)
        } else {
            let shown = differences[..differences.len().min(5)].join("; ");
            Err(format!("{:?}: {shown}, with\n{}and with\n{}", self.keys, scenarios[0], scenarios[1]))
        }
    }
}

/// The actions that both runs have, in the order of the first.
fn common_actions(ran: &Ran, other: &Ran) -> Vec<String> {
    let actions = |ran: &Ran| -> Vec<String> {
        let faults = ran.outcome.faults.iter();
        faults.map(|it| format!("{:?} {} {:?}", it.at, it.action.kind(), it.action.node())).collect()
    };
    let others = actions(other);
    let mut common = actions(ran);
    common.retain(|action| others.contains(action));
    common.dedup();
    common
}

#[test]
fn each_pair_gives_equal_figures() {
    let first = seeds(1).start;
    let mut scenarios = (first..).map(|seed| (seed, with_draw(seed, 0, Drawn::new)));
    let mut broken = Vec::new();
    for pair in &PAIRS.pair {
        let suitable = scenarios.by_ref().filter(|(_, scenario)| pair.suits(scenario)).take(20);
        let mut verdicts =
            suitable.map(|(seed, scenario)| with_draw(seed, 1, |draw| pair.judge(&scenario, draw)));
        let verdict = verdicts.find(|verdict| *verdict != Ok(Verdict::DoesNotApply));
        broken.extend(verdict.unwrap_or_else(|| Err(format!("{:?} never applies", pair.keys))).err());
    }
    assert!(broken.is_empty(), "{}", broken.join("\n"));
}

#[test]
fn each_key_and_kind_has_a_pair_or_a_reason() {
    fn add_keys(path: &str, shape: &Shape, keys: &mut BTreeSet<String>) {
        match shape {
            Shape::Table(fields) => {
                keys.extend(fields.plain.iter().map(|field| format!("{path}.{}", field.name)));
                let kinds = fields.tagged.iter().flat_map(|tagged| &tagged.variants);
                keys.extend(kinds.map(|kind| format!("{path}.{}", kind.name)));
            }
            Shape::List { of, .. } => add_keys(path, of, keys),
            Shape::Either(shapes) => shapes.iter().for_each(|shape| add_keys(path, shape, keys)),
            _ => panic!("{path} is not a section"),
        }
    }
    let Shape::Table(root) = Scenario::shape() else { panic!("a scenario is a table") };
    let mut keys = BTreeSet::new();
    for section in root.plain.iter().filter(|field| SECTIONS.contains(&field.name.as_str())) {
        add_keys(&section.name, &section.shape, &mut keys);
    }
    let listed =
        PAIRS.pair.iter().map(|pair| &pair.keys).chain(PAIRS.none.values()).flatten().cloned().collect();
    assert_eq!(Vec::from_iter(keys.symmetric_difference(&listed)), [""; 0]);
}
