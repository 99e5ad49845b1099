//! Equal descriptions give equal figures: a general key, a class, a list by node, and the core's own key.

use super::{CORES, figures, for_each_draw, list};
use crate::probes::findings;

/// A limited link also delays the few bytes of control messages, which a worker's `rate` does not.
const CONTROL_MESSAGES: f64 = 1e-3;

/// Compares the named figures, or else all.
#[track_caller]
fn assert_alike(common: &str, descriptions: &[String], named: &[&str], tolerance: f64) {
    let figures_of = |description: &String| figures(&findings(&format!("{common}\n{description}"), &[]));
    let first = figures_of(&descriptions[0]);
    let names = if named.is_empty() { first.keys().copied().collect() } else { named.to_vec() };
    for description in &descriptions[1..] {
        let other = figures_of(description);
        for name in &names {
            assert!(
                (first[name] - other[name]).abs() <= tolerance * first[name].abs(),
                "{common}\n{name} is {} with\n{}\nand {} with\n{description}",
                first[name],
                descriptions[0],
                other[name]
            );
        }
    }
}

const TASKS: &str =
    "protocol = 'tasks'\nrun = { duration = '1d', end_when = 'all-done' }\npolicy.trust = 'none'";

#[test]
fn of_cores_and_speeds() {
    for_each_draw(|draw| {
        let workers = draw.number(1..=4) as usize;
        let kinds = draw.one_of(&[1, workers]);
        let mut cpu =
            || format!("cores = {}, speed = {:?}", draw.number(1..=3), draw.one_of(&[0.5, 1.0, 4.0]));
        let cpus: Vec<String> = (0..kinds).map(|_| cpu()).collect();
        let policy = draw.one_of(&[
            "batch = 'min-min'",
            "batch = 'sufferage'",
            "batch = 'conservative'",
            "workflow = 'heft'",
            "workflow = 'dynamic-list'",
            "node = 'locality'",
            "queue = 'easy'",
        ]);
        let discipline = draw.one_of(&["first-come", "processor-sharing"]);
        let common = format!(
            "{TASKS}\ncluster.nodes = {}\npolicy.{policy}\ncpu.discipline = '{discipline}'
workload = {{ kind = 'constant', every = '3s', count = 3, command = {{ work = {{ distribution = 'exponential', mean = '5s' }}, \
workflow = {{ shape = 'fork-join', width = {} }} }} }}",
            workers + 1,
            draw.number(2..=9)
        );
        // The hub comes first, and computes nothing.
        let by_node = || cpus.iter().take(1).chain(cpus.iter().cycle().take(workers));
        let table = |cpu: &String| format!("{{ {cpu} }}");
        let classes = |keys: fn(&String) -> String| {
            let class = |(node, cpu)| format!("{{ name = 'c{node}', count = 1, {} }}", keys(cpu));
            format!("class = {}", list(by_node().enumerate().map(class)))
        };
        let mut descriptions = vec![
            format!("params.worker = {}", list(cpus.iter().map(table))),
            format!("cpu.node = {}", list(by_node().map(table))),
            classes(String::clone),
            classes(|cpu| format!("params.worker = [{{ {cpu} }}]")),
        ];
        if let [cpu] = &cpus[..] {
            descriptions.push(format!("cpu.{}", cpu.replace(", ", "\ncpu.")));
        }
        assert_alike(&common, &descriptions, &[], 0.0);
    });
}

#[test]
fn of_the_rate_of_workers() {
    for_each_draw(|draw| {
        let rate = format!("'{}Mbit/s'", draw.one_of(&[10, 80, 500, 4000]));
        let common = format!(
            "{TASKS}\ncluster.nodes = {}\nworkload = {{ kind = 'constant', every = '1s', count = 1, command = {{ tasks = {}, input = '{}MB' }} }}",
            draw.number(2..=4),
            draw.number(1..=6),
            draw.number(10..=100)
        );
        let descriptions = [
            format!("params.worker = [{{ rate = {rate} }}]"),
            format!("network.bandwidth = {rate}"),
            format!("network.downlink = {rate}"),
            format!("network.link = [{{ from = '0', to = 'all', bandwidth = {rate} }}]"),
            format!("class = [{{ name = 'first', count = 1 }}, {{ name = 'rest', downlink = {rate} }}]"),
        ];
        assert_alike(&common, &descriptions, &["makespan_s", "response_s"], CONTROL_MESSAGES);
    });
}

#[test]
fn of_zones_and_weights() {
    for_each_draw(|draw| {
        let mut by_node = Vec::new();
        let mut classes = Vec::new();
        for zone in ["a", "b"] {
            let count = draw.number(3..=4) as usize;
            let entries = draw.number(1..=3);
            let entries: Vec<String> = (0..entries)
                .map(|_| format!("{{ zone = '{zone}', weight = {} }}", draw.number(1..=3)))
                .collect();
            by_node.extend(entries.iter().cycle().take(count).cloned());
            classes.push(format!("{{ name = '{zone}', count = {count}, params.node = {} }}", list(entries)));
        }
        let common = format!(
            "protocol = 'files'\nrun.duration = '4s'\ncluster.nodes = {}\nparams.copies = 2
workload = {{ kind = 'constant', every = '20ms', start = '2s', count = 20, to = '0', command.sizes = ['1MiB'] }}
fault = [{{ kind = 'crash', disk = 'everything', at = '3s', target = '4+5' }}]",
            by_node.len()
        );
        let descriptions = [format!("params.node = {}", list(by_node)), format!("class = {}", list(classes))];
        assert_alike(&common, &descriptions, &[], 0.0);
    });
}

#[test]
fn of_links_and_steps() {
    for_each_draw(|draw| {
        let size = draw.number(1..=20);
        let of_class = |table: &str, key: String| {
            [
                format!("{table}.{key}"),
                format!("class = [{{ name = 'a', count = 2, {key} }}, {{ name = 'b', {key} }}]"),
            ]
        };
        let of_links = |key: String| {
            [format!("network.{key}"), format!("network.link = [{{ from = 'all', to = 'all', {key} }}]")]
        };
        let pairs = [
            of_class("network", format!("uplink = '{size}Mbit/s'")),
            of_class("network", format!("downlink = '{size}Mbit/s'")),
            of_class("cpu", format!("step = '{size}00us'")),
            of_links(format!("bandwidth = '{size}Mbit/s'")),
            of_links(format!("latency = '{size}ms'")),
            of_links(format!("loss = 0.{size:02}")),
        ];
        assert_alike(draw.one_of(&CORES), draw.one_of(&pairs.each_ref()).as_slice(), &[], 0.0);
    });
}
