//! The scheduler lives in the simulated world: its data cross the network, and no worker idles beside a task that it could run.

use seedbed_contract::Findings;

use super::{Draw, for_each_draw};
use crate::probes::findings;

/// Messages take some bandwidth, too.
const TOLERANCE: f64 = 0.005;

/// A scenario, and what it has given.
pub(super) struct Case {
    pub(super) text: String,
    pub(super) findings: Findings,
}

impl Case {
    /// It has honest workers, and ends when all is done.
    pub(super) fn run(nodes: u32, keys: &str) -> Self {
        // The formulas of the laws have no time for the hub's syncs.
        let disk = if keys.contains("disk.sync") { "" } else { "disk.sync = '0s'\n" };
        let text = format!(
            "protocol = 'tasks'\ncluster.nodes = {nodes}\nrun = {{ duration = '300d', end_when = 'all-done' }}\n\
             policy.trust = 'none'\n{disk}{keys}"
        );
        let findings = findings(&text, &[]);
        assert!(findings.violations.is_empty(), "{:?} in\n{text}", findings.violations);
        Self { text, findings }
    }

    pub(super) fn number(&self, metric: &str) -> f64 {
        self.findings.numbers[metric]
    }

    pub(super) fn values(&self, metric: &str) -> &[f64] {
        self.findings.samples.get(metric).map_or(&[], Vec::as_slice)
    }

    #[track_caller]
    pub(super) fn assert_values(&self, metric: &str, expected: &[f64]) {
        let values = self.values(metric);
        let is_close = |(value, right): (&f64, &f64)| (value - right).abs() <= TOLERANCE * right + 2e-5;
        assert!(
            values.len() == expected.len() && values.iter().zip(expected).all(is_close),
            "{metric} is {values:?}, and not {expected:?}, in\n{}",
            self.text
        );
    }

    /// No lease has expired, and no worker has fallen silent.
    #[track_caller]
    pub(super) fn assert_undisturbed(&self) {
        let lost = self.findings.numbers.get("workers_lost").copied().unwrap_or_default();
        assert_eq!((self.number("jobs_per_task"), lost), (1.0, 0.0), "{}", self.text);
    }
}

/// One submission at 30 s, when all workers have registered.
pub(super) fn once(keys: &str, command: &str) -> String {
    format!(
        "workload = {{ kind = 'constant', every = '1s', start = '29s', count = 1, timeout = '1d', {keys} command = {{ {command} }} }}"
    )
}

/// From a millisecond to three hours, in seconds.
pub(super) fn work(draw: &mut Draw<'_>) -> f64 {
    f64::from(draw.number(1..=9)) * draw.one_of(&[0.001, 0.01, 0.1, 1.0, 30.0, 1_200.0])
}

pub(super) fn latency(draw: &mut Draw<'_>) -> f64 {
    draw.one_of(&[0.000_01, 0.001, 0.02, 0.3, 2.0])
}

pub(super) fn duration(seconds: f64) -> String {
    format!("'{}ns'", (seconds * 1e9).round())
}

/// The seconds that megabytes take at megabits per second.
fn seconds(megabytes: u32, megabits: u32) -> f64 {
    8.0 * f64::from(megabytes) / f64::from(megabits)
}

/// Keys that give a lone transfer a drawn rate, and that rate in Mbit/s.
pub(super) fn limit(draw: &mut Draw<'_>) -> (String, u32) {
    let rate = draw.number(2..=200);
    let keys = match draw.number(0..=5) {
        0 => return (String::new(), 1_000),
        1 => format!("network.bandwidth = '{rate}Mbit/s'"),
        2 => format!("network.uplink = '{rate}Mbit/s'\nnetwork.bandwidth = '300Mbit/s'"),
        3 => format!("network.downlink = '{rate}Mbit/s'\nnetwork.uplink = '400Mbit/s'"),
        4 => format!("network.uplink = '250Mbit/s'\nnetwork.bandwidth = '{rate}Mbit/s'"),
        _ => format!("params.worker = [{{ rate = '{rate}Mbit/s' }}]"),
    };
    let sharing =
        if keys.contains("link") { draw.one_of(&["fair", "in-order"]) } else { return (keys, rate) };
    (format!("{keys}\nnetwork.sharing = '{sharing}'"), rate)
}

/// The keys under which tasks wait at their workers. By default, `min-min` would first collect arrivals for a second.
pub(super) const LINES: [&str; 3] = [
    "params.binding = 'push'",
    "policy.batch = 'min-min'\npolicy.params.batch.interval = '0s'",
    "policy.workflow = 'heft'",
];

#[test]
fn a_lone_task_takes_its_latencies_its_transfers_and_its_work() {
    for_each_draw(|draw| {
        let (work, latency, (limit, rate)) = (work(draw), latency(draw), limit(draw));
        let [input, output] = [(); 2].map(|()| draw.number(1..=1_000));
        let speed = draw.one_of(&[0.5, 1.0, 4.0]);
        let access = draw.one_of(&[0.001, 0.3]);
        let transfers = seconds(input + output, rate);
        let (origin, more, expected) = match draw.number(0..=2) {
            0 => (0, "", 2.0 * latency + seconds(input, rate)),
            1 => (0, "offload = true,", 2.0 * latency + transfers + 2.0 * access),
            // The submission and the order for the input each take one more latency.
            _ => (1, "offload = true,", 4.0 * latency + transfers + 2.0 * access),
        };
        let command = format!(
            "{more} work = {}, input = '{input}MB', output = '{output}MB', cores = 2",
            duration(work)
        );
        let keys = format!(
            "{}\n{limit}\nclass = [{{ name = 'small', count = 2 }}, {{ name = 'large', cores = 2, speed = {speed:?} }}]\n{}\n{}",
            match draw.one_of(&[true, false]) {
                true => format!("network.latency = {}", duration(latency)),
                false => format!(
                    "network.latency = {0}\nnetwork.reorder = {{ share = 1.0, by = {0} }}",
                    duration(latency / 2.0)
                ),
            },
            draw.one_of(&["", LINES[0], LINES[1]]),
            once(&format!("to = '{origin}', access = {},", duration(access)), &command),
        );
        let case = Case::run(3, &keys);
        case.assert_values("response_s", &[expected + work / speed]);
        case.assert_values("job_response_s", &[expected + work / speed]);
        case.assert_undisturbed();
    });
}

#[test]
fn equal_transfers_on_one_uplink_end_together_whatever_the_lease() {
    for_each_draw(|draw| {
        let (workers, cores) = (draw.number(1..=12), draw.number(1..=4));
        let (input, rate, work) = (draw.number(1..=300), draw.number(5..=100), work(draw));
        let loss = draw.one_of(&[0.0, 0.0, 0.5]);
        let is_fair = draw.one_of(&[true, true, false]);
        let count = workers * cores;
        // The loss begins once the assignments are through, and only hits the hub's messages.
        let fault = format!(
            "fault = [{{ kind = 'lossy', from = '0', both = false, loss = {loss:?}, at = '30050ms', lasts = '200d' }}]"
        );
        let keys = format!(
            "network = {{ latency = '10us', uplink = '{rate}Mbit/s', sharing = '{}' }}\nparams = {{ lease = '{}', worker = [{{ cores = {cores} }}] }}\n{}\n{}",
            if is_fair { "fair" } else { "in-order" },
            draw.one_of(&["20s", "60s"]),
            if loss > 0.0 { &fault } else { "" },
            once("", &format!("tasks = {count}, work = {}, input = '{input}MB'", duration(work))),
        );
        let case = Case::run(workers + 1, &keys);
        let end_of = |nth: u32| {
            let alone = seconds(if is_fair { count } else { nth } * input, rate);
            alone.min(0.05) + (alone - 0.05).max(0.0) / (1.0 - loss) + work
        };
        case.assert_values("response_s", &(1..=count).map(end_of).collect::<Vec<_>>());
        case.assert_undisturbed();
        let sent = case.number("traffic_bytes_data");
        assert!(sent >= f64::from(count * input) * 1e6 - 100.0, "{sent} bytes in\n{}", case.text);
    });
}

#[test]
fn no_node_moves_more_than_its_links_allow() {
    for_each_draw(|draw| {
        let (nodes, uplink, downlink) = (draw.number(3..=7), draw.number(5..=100), draw.number(5..=100));
        let data = draw.number(1..=100);
        let shape = match draw.number(0..=3) {
            0 => format!("tasks = 12, input = '{data}MB'"),
            1 => format!("tasks = 12, input = '{data}MB', holders = {}", draw.number(1..=2)),
            2 => format!("tasks = 12, input = '{data}MB', output = '{data}MB', offload = true"),
            _ => format!("workflow = {{ shape = 'layers', layers = 3, width = 4, data = '{data}MB' }}"),
        };
        let keys = format!(
            "network = {{ latency = {}, uplink = '{uplink}Mbit/s', downlink = '{downlink}Mbit/s', sharing = '{}' }}\n{}\n{}",
            duration(latency(draw)),
            draw.one_of(&["fair", "in-order"]),
            draw.one_of(&["", LINES[0], LINES[1], LINES[2]]),
            once("", &format!("work = {}, {shape}", duration(work(draw)))),
        );
        let case = Case::run(nodes, &keys);
        assert_eq!(case.number("validated"), 12.0, "{}", case.text);
        case.assert_undisturbed();
        for (metric, rate) in [("node_bytes_out", uplink), ("node_bytes_in", downlink)] {
            let bytes_max = case.number("makespan_s") * f64::from(rate) * 1e6 / 8.0 * (1.0 + TOLERANCE);
            assert!(
                case.values(metric).iter().all(|bytes| *bytes <= bytes_max),
                "{metric} in\n{}",
                case.text
            );
        }
    });
}

#[test]
fn data_wait_for_the_end_of_a_partition_or_of_total_loss() {
    for_each_draw(|draw| {
        let (latency, (limit, rate), data) = (latency(draw), limit(draw), draw.number(1..=500));
        let (work, transfer) = (work(draw), seconds(data, rate));
        // The hub hears of the first task's end, and then orders its data.
        let ordered = 30.0 + 3.0 * latency + work;
        let passed = draw.one_of(&[0.25, 0.75]) * transfer;
        let outage = draw.one_of(&[1.0, 100.0, 5_000.0]);
        let keys = format!(
            "network.latency = {}\n{limit}\npolicy.node = 'round-robin'\nfault = [{{ kind = {}, at = {}, lasts = {} }}]\n{}",
            duration(latency),
            draw.one_of(&["'cut', from = '1', to = '2'", "'lossy', from = '1', to = '2', loss = 1.0"]),
            duration(ordered + passed),
            duration(outage),
            once(
                "",
                &format!(
                    "work = {}, workflow = {{ shape = 'chain', length = 2, data = '{data}MB' }}",
                    duration(work)
                )
            ),
        );
        let case = Case::run(3, &keys);
        case.assert_values("workflow_makespan_s", &[5.0 * latency + 2.0 * work + transfer + outage]);
        case.assert_undisturbed();
    });
}

#[test]
fn a_worker_runs_its_line_without_a_pause() {
    for_each_draw(|draw| {
        let line = draw.one_of(&[LINES[0], LINES[1], "policy.workflow = 'heft'\nparams.plan_times = 1000"]);
        // Plans know no latency. A task leaves its plan, with a warning, if round trips make it seconds late.
        let (work, latency) = (work(draw), latency(draw).min(if line.contains("heft") { 0.3 } else { 2.0 }));
        let (cores, rounds) = (draw.number(1..=4), draw.number(2..=40));
        let input = draw.number(0..=1);
        let command = format!(
            "work = {}, input = '{input}B', workflow = {{ shape = 'layers', layers = 1, width = {} }}",
            duration(work),
            cores * rounds
        );
        let keys = format!(
            "network.latency = {}\nparams.worker = [{{ cores = {cores} }}]\n{line}\n{}",
            duration(latency),
            once("", &command),
        );
        let case = Case::run(2, &keys);
        let ends = (0..cores * rounds).map(|nth| 2.0 * latency + f64::from(nth / cores + 1) * work);
        if input == 0 {
            case.assert_values("response_s", &ends.collect::<Vec<_>>());
        } else {
            // The first request for the data of the line costs one more round trip.
            let (makespan, least) = (case.number("makespan_s"), ends.fold(0.0, f64::max));
            assert!(makespan <= (least + 2.0 * latency) * (1.0 + TOLERANCE), "{makespan} in\n{}", case.text);
        }
        case.assert_undisturbed();
    });
}

/// From `LAW_SEED=559229293`: while the second task waited for its data, a timer fired every 112 ns.
#[test]
fn a_worker_that_waits_for_data_takes_few_steps() {
    let command = "work = '40ms', input = '1B', workflow = { shape = 'layers', layers = 1, width = 25 }";
    let keys = "network.latency = '300ms'\npolicy.workflow = 'heft'\nparams.plan_times = 1000";
    let text = Case::run(2, &format!("{keys}\n{}", once("", command))).text;
    // A run that exceeds the limit fails.
    assert_eq!(findings(&text, &[("run.events_max", "2000")]).numbers["validated"], 25.0);
}

#[test]
fn under_push_binding_a_latency_adds_one_round_trip_to_each_task() {
    for_each_draw(|draw| {
        let (mean, latency) = (work(draw).min(30.0), latency(draw));
        let work = match draw.one_of(&[true, false]) {
            true => duration(mean),
            false => format!("{{ distribution = 'exponential', mean = {} }}", duration(mean)),
        };
        let run = |latency: f64| {
            let keys = format!(
                "network.latency = {}\nparams.binding = 'push'\n\
                 workload = {{ kind = 'poisson', every = {}, start = '30s', count = 200, command.work = {work} }}",
                duration(latency),
                duration(mean / 0.8),
            );
            Case::run(2, &keys)
        };
        let (near, far) = (run(1e-9), run(latency));
        far.assert_values(
            "response_s",
            &near.values("response_s").iter().map(|it| it + 2.0 * latency).collect::<Vec<_>>(),
        );
        let [near_wait, far_wait] = [&near, &far].map(|case| case.values("wait_s").iter().sum::<f64>());
        assert!(
            (near_wait - far_wait).abs() <= TOLERANCE * near_wait,
            "{far_wait} for {near_wait} in\n{}",
            far.text
        );
        far.assert_undisturbed();
    });
}

#[test]
fn all_tasks_end_although_senders_stop_halfway() {
    for_each_draw(|draw| {
        let (limit, rate) = limit(draw);
        let data = draw.number(50..=200);
        let (shape, lasts) = match draw.number(0..=2) {
            0 => (
                format!("workflow = {{ shape = 'layers', layers = 3, width = 4, data = '{data}MB' }}"),
                draw.one_of(&["3s", "200s", "200d"]),
            ),
            1 => {
                (format!("tasks = 12, input = '{data}MB', holders = 2"), draw.one_of(&["3s", "200s", "200d"]))
            }
            _ => (
                format!("tasks = 12, input = '{data}MB', output = '{data}MB', offload = true"),
                draw.one_of(&["3s", "200s"]),
            ),
        };
        let at = 31.0 + f64::from(draw.number(0..=40)) / 10.0 * seconds(data, rate);
        let keys = format!(
            "network.latency = {}\nnetwork.loss = {:?}\n{limit}\n{}\nfault = [{{ kind = 'crash', target = '{}', at = {}, lasts = '{lasts}' }}]\n{}",
            duration(latency(draw).min(0.3)),
            draw.one_of(&[0.0, 0.1]),
            draw.one_of(&["", LINES[0], LINES[1], LINES[2]]),
            draw.number(u32::from(lasts == "200d")..=2),
            duration(at),
            once("", &format!("work = {}, {shape}", duration(work(draw).min(30.0)))),
        );
        let case = Case::run(5, &keys);
        assert_eq!(case.values("response_s").len(), 12, "{}", case.text);
        assert!(case.number("makespan_s") < 86_400.0, "{}", case.text);
    });
}

/// When transfers end that begin at these times, need these times alone, and share one link equally.
fn fair_ends(transfers: &[(f64, f64)]) -> Vec<f64> {
    let mut left: Vec<f64> = transfers.iter().map(|(_, alone)| *alone).collect();
    let (mut ends, mut now) = (vec![f64::NAN; left.len()], 0.0);
    while ends.iter().any(|end| end.is_nan()) {
        let active: Vec<usize> =
            (0..left.len()).filter(|at| transfers[*at].0 <= now && ends[*at].is_nan()).collect();
        let count = active.len() as f64;
        let begins = transfers.iter().map(|(begin, _)| *begin).filter(|begin| *begin > now);
        let next = begins.chain(active.iter().map(|at| now + left[*at] * count)).fold(f64::MAX, f64::min);
        for at in active {
            left[at] -= (next - now) / count;
            ends[at] = if left[at] < 1e-9 { next } else { f64::NAN };
        }
        now = next;
    }
    ends
}

#[test]
fn offloading_through_one_link_follows_processor_sharing() {
    for_each_draw(|draw| {
        let rate = draw.number(5..=100);
        let (mut workloads, mut transfers) = (Vec::new(), Vec::new());
        // Four devices submit 20 tasks. A scenario has at most 16 workloads.
        for nth in 0..16 {
            let (at, size) = (30.0 + f64::from(draw.number(0..=100)) / 10.0, draw.number(1..=40));
            let tasks = if nth < 4 { 2 } else { 1 };
            let command = format!(
                "tasks = {tasks}, offload = true, input = '{size}MB', work = '1s', tags = ['server']"
            );
            let (start, device) = (duration(at), 1 + nth % 4);
            workloads.push(format!("{{ kind = 'constant', every = '1s', start = {start}, count = 1, to = '{device}', command = {{ {command} }} }}"));
            transfers.extend(vec![(at, seconds(size, rate)); tasks]);
        }
        let keys = format!(
            "network.latency = '100us'\n{}\nclass = [{{ name = 'near', count = 5 }}, \
             {{ name = 'server', cores = 20, downlink = '{rate}Mbit/s', params.worker = [{{ tags = ['server'] }}] }}]\nworkload = {}",
            draw.one_of(&["", LINES[0]]),
            super::list(workloads),
        );
        let mut expected: Vec<f64> =
            fair_ends(&transfers).iter().zip(&transfers).map(|(end, (at, _))| end + 1.0 - at).collect();
        expected.sort_by(f64::total_cmp);
        let mut case = Case::run(6, &keys);
        case.findings.samples.get_mut("response_s").unwrap().sort_by(f64::total_cmp);
        case.assert_values("response_s", &expected);
    });
}
