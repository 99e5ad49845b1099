//! Laws that bound the scheduler's figures from above, and the rules for the places of data. `tests/oracles/compare_data.py`
//! compares whole runs with a second simulator.

use super::for_each_draw;
use super::scheduling::{Case, LINES, duration, latency, limit, once, work};

impl Case {
    fn mean(&self, metric: &str) -> f64 {
        self.values(metric).iter().sum::<f64>() / self.values(metric).len() as f64
    }

    #[track_caller]
    fn assert_near(&self, what: &str, value: f64, right: f64, share: f64) {
        assert!(
            (value - right).abs() <= share * right,
            "{what} is {value}, and not {right}, in\n{}",
            self.text
        );
    }
}

/// Before the mend, each reader of a lost result computed it again: 448 times for 7 tasks.
#[test]
fn a_lost_worker_adds_no_more_work_than_it_had_done() {
    for_each_draw(|draw| {
        let (workers, width, layers) = (draw.number(2..=8), draw.number(2..=24), draw.number(2..=4));
        // One core each, and tasks of 10 s from 30 s on.
        let done = draw.number(0..=layers * width.div_ceil(workers));
        let disk = draw.one_of(&["", ", lasts = '1s', disk = 'everything'"]);
        let shape = format!(
            "shape = 'layers', layers = {layers}, width = {width}, needs = {}, data = '1kB'",
            draw.number(1..=width)
        );
        let keys = format!(
            "params.silence = '3s'\nparams.heartbeat = '1s'\n{}\nfault = [{{ kind = 'crash', target = '1', at = '{}s'{disk} }}]\n{}",
            draw.one_of(&["", LINES[0], LINES[1], LINES[2]]),
            35 + 10 * done,
            once("", &format!("work = '10s', workflow = {{ {shape} }}")),
        );
        let case = Case::run(workers + 1, &keys);
        let tasks = f64::from(layers * width);
        assert_eq!(case.number("validated"), tasks, "{}", case.text);
        assert!(case.number("recomputed_tasks") <= done.into(), "{}", case.text);
        // Each other worker may also hold a core for the lost data until the hub notices the loss.
        let wasted_max = f64::from(10 * done + 5 + 3 * workers);
        assert!(case.number("wasted") <= wasted_max / (wasted_max + 10.0 * tasks), "{}", case.text);
    });
}

#[test]
fn the_makespan_of_a_lone_submission_is_at_most_its_response() {
    for_each_draw(|draw| {
        let (limit, _) = limit(draw);
        let command = format!(
            "work = {}, offload = true, wait = true, input = '2MB', output = '3MB', workflow = {{ shape = 'fork-join', width = {}, data = '1MB' }}",
            duration(work(draw).min(30.0)),
            draw.number(1..=5),
        );
        let origin = format!("to = '{}', access = '5ms',", draw.number(0..=1));
        let keys =
            format!("network.latency = {}\n{limit}\n{}", duration(latency(draw)), once(&origin, &command));
        // The client may have its answer before the hub knows of the end.
        let case = Case::run(4, &keys);
        let response = case.mean("job_response_s");
        for figure in
            [case.number("makespan_s"), case.mean("workflow_makespan_s"), case.mean("latency_ms") / 1e3]
        {
            case.assert_near("a figure of the submission", figure, response, 1e-3);
        }
    });
}

/// With ties for the lowest number, `shortest-queue` answered in 1.7 s with the slow class first, and in 0.5 s otherwise.
#[test]
fn the_order_of_two_classes_does_not_decide_the_response() {
    // Above 64 workers, the hub searches in another way.
    for (policy, each) in [
        ("shortest-queue", 5),
        ("least-loaded", 5),
        ("power-of-d", 5),
        ("shortest-queue", 40),
        ("power-of-d", 40),
    ] {
        let response = |[first, second]: [f64; 2], ties: &str| {
            let keys = format!(
                "policy.node = '{policy}'\nparams = {{ binding = 'push', ties = '{ties}' }}\n\
                 class = [{{ name = 'hub', count = 1 }}, {{ name = 'a', count = {each}, speed = {first:?} }}, {{ name = 'b', speed = {second:?} }}]\n\
                 workload = {{ kind = 'poisson', every = '{}ms', start = '1s', count = 2000, command.work = '1s' }}",
                2_000 / each
            );
            Case::run(2 * each + 1, &keys).mean("response_s")
        };
        let ratio = |ties| response([0.5, 2.0], ties) / response([2.0, 0.5], ties);
        assert!((ratio("random") - 1.0).abs() < 0.1, "{policy}, {each}: {}", ratio("random"));
        assert!(ratio("lowest") > 1.2, "{policy}, {each}: {}", ratio("lowest"));
    }
}

#[test]
fn the_queue_length_follows_littles_law() {
    for_each_draw(|draw| {
        let keys = format!(
            "network.latency = {}\n{}\nworkload = {{ kind = 'poisson', every = '400ms', start = '1s', count = 200, command = {{ {} }} }}",
            duration(latency(draw).min(0.3)),
            draw.one_of(&["", LINES[0], LINES[1]]),
            draw.one_of(&["ram = '2GiB'", "ram = '2GiB', offload = true, input = '30MB'"]),
        );
        let case = Case::run(4, &keys);
        let seconds = case.findings.series["utilisation_now"].last().unwrap().0.0 as f64 / 1e9;
        let waits: f64 = case.values("wait_s").iter().sum();
        // The run ends a little after the last task has left its core.
        case.assert_near("queue_length", case.number("queue_length"), waits / seconds, 0.05);
        // A task takes one core of one, and 2 GiB of 8.
        case.assert_near(
            "memory_utilisation",
            case.number("memory_utilisation"),
            case.number("utilisation") / 4.0,
            1e-9,
        );
    });
}

/// Of a thousand tasks for one core, the hub sends only some ahead.
#[test]
fn the_longest_line_has_all_tasks_but_the_running_one() {
    let case = Case::run(2, &format!("{}\n{}", LINES[0], once("", "tasks = 1000, work = '10s'")));
    assert_eq!(case.number("longest_line"), 999.0);
    let mut waiting = case.findings.series["queue_length_now"].iter().filter(|(at, _)| at.0 < 55_000_000_000);
    assert_eq!(waiting.next_back().unwrap().1, 997.0);
}

/// Each input is on three of the workers 1 to 4, and only worker 1 computes: 40 s of work, and at most 0.8 s for each input.
#[test]
fn a_reader_takes_any_holder_that_it_can_reach() {
    for fault in [
        "kind = 'cut', from = '1', to = '2'",
        "kind = 'crash', target = '2'",
        "kind = 'pause', target = '2', lasts = '1h'",
    ] {
        let keys = format!(
            "params.worker = [{{ tags = ['reader'] }}, {{}}, {{}}, {{}}]\nnetwork.uplink = '100Mbit/s'\nfault = [{{ {fault}, at = '29s' }}]\n{}",
            once("", "tasks = 40, input = '10MB', holders = 3, tags = ['reader']")
        );
        let case = Case::run(5, &keys);
        let fetched = 40.0 * (1.0 - case.number("local_share"));
        case.assert_near("makespan_s", case.number("makespan_s"), 41.0 + 0.8 * fetched, 0.01);
        case.assert_near("the bytes", case.number("traffic_bytes_data"), 1e7 * fetched, 1e-6);
    }
}

#[test]
fn data_outlast_a_restart_but_not_an_erased_disk() {
    let run = |disk: &str, command: &str| {
        let fault = format!(
            "fault = [{{ kind = 'crash', target = '1', at = '380s', lasts = '5s', disk = '{disk}' }}]"
        );
        Case::run(2, &format!("{fault}\n{}", once("", &format!("work = '100s', {command}"))))
    };
    let chain = "workflow = { shape = 'chain', length = 4, data = '10MB' }";
    for (disk, recomputed, makespan) in [("unsynced", 0.0, 456.0), ("everything", 3.0, 755.0)] {
        let case = run(disk, chain);
        assert_eq!(case.number("recomputed_tasks"), recomputed);
        case.assert_near("makespan_s", case.number("makespan_s"), makespan, 0.003);
    }
    // A later restart loses nothing, and a second erasure all again.
    for (second, recomputed) in [("unsynced", 3.0), ("everything", 5.0)] {
        let crash = |at, disk| {
            format!("{{ kind = 'crash', target = '1', at = '{at}s', lasts = '5s', disk = '{disk}' }}")
        };
        let faults = format!("fault = [{}, {}]", crash(380, "everything"), crash(600, second));
        let case = Case::run(2, &format!("{faults}\n{}", once("", &format!("work = '100s', {chain}"))));
        assert_eq!(case.number("recomputed_tasks"), recomputed);
    }
    let held = "tasks = 5, input = '1MB', holders = 1";
    assert_eq!(["unsynced", "everything"].map(|disk| run(disk, held).number("failed_tasks")), [0.0, 2.0]);
}

#[test]
fn inputs_lie_only_on_members() {
    let faults = "fault = [{ kind = 'join', target = '4..6', at = '1h' }, { kind = 'leave', target = '1', at = '10s' }]";
    let case = Case::run(7, &format!("{faults}\n{}", once("", "tasks = 50, input = '1kB', holders = 1")));
    case.assert_near("makespan_s", case.number("makespan_s"), 25.0, 0.02);
}

#[test]
fn a_worker_that_leaves_hands_its_tasks_back_at_once() {
    for (binding, grace) in [("", "30s"), ("", "0s"), (LINES[0], "30s")] {
        let fault = format!("fault = [{{ kind = 'leave', target = '1', at = '35s', grace = '{grace}' }}]");
        let case = Case::run(3, &format!("{binding}\n{fault}\n{}", once("", "tasks = 4, work = '10s'")));
        case.assert_near("makespan_s", case.number("makespan_s"), 40.0, 0.01);
    }
}

/// 512 MB cross a link of 2 Mbit/s, and no message may wait for its share of that.
#[test]
fn congestion_fails_no_task() {
    for (link, command) in [("downlink", "offload = true,"), ("uplink", "")] {
        let keys = format!(
            "network.{link} = '2Mbit/s'\nparams.worker = [{{ cores = 512 }}]\n{}",
            once("", &format!("{command} tasks = 512, input = '1MB'"))
        );
        let case = Case::run(2, &keys);
        case.assert_undisturbed();
        case.assert_near("makespan_s", case.number("makespan_s"), 2_049.0, 0.01);
    }
}

/// Uploads of 0.2 s, and one core at the load 0.55. The waits are those of Cobham (1954) for two classes of priority.
#[test]
fn an_upload_takes_no_core_and_the_queue_policy_orders_what_has_arrived() {
    for binding in ["late", "push"] {
        let workload = |name: &str, every: &str, priority: u32| {
            format!(
                "{{ name = '{name}', kind = 'poisson', every = '{every}', start = '5s', stop = '40min', to = 'random(1, phones)', command = {{ \
                 offload = true, input = '500kB', tags = ['edge'], fixed_priority = {priority}, work = '300ms' }} }}"
            )
        };
        let keys = format!(
            "policy.queue = 'priority'\nparams = {{ aging = '100h', binding = '{binding}' }}\n\
             class = [{{ name = 'hub', count = 1 }}, {{ name = 'edge', count = 1, params.worker = [{{ tags = ['edge'] }}] }}, {{ name = 'phones', uplink = '20Mbit/s' }}]\n\
             chart = [{{ name = 'both', kind = 'bars', y = ['urgent_response_s', 'normal_response_s'] }}]\nworkload = [{}, {}]",
            workload("urgent", "2s", 1),
            workload("normal", "750ms", 0),
        );
        let case = Case::run(32, &keys);
        let residual = 0.55 * 0.3 / 2.0;
        case.assert_near("urgent", case.mean("urgent_response_s"), 0.5 + residual / 0.85, 0.05);
        case.assert_near("normal", case.mean("normal_response_s"), 0.5 + residual / 0.85 / 0.45, 0.07);
    }
}

/// Half of the transfer lies in the warm-up.
#[test]
fn traffic_counts_the_bytes_of_the_measured_time() {
    let case = Case::run(2, &format!("network.uplink = '100Mbit/s'\n{}", once("", "input = '1GB'")));
    let measured = crate::probes::findings(&case.text, &[("run.warmup", "70s")]);
    case.assert_near("the bytes", measured.numbers["traffic_bytes_data"], 5e8, 1e-3);
}

/// Uploads of microseconds must not tie tasks to a slow or early worker. The fast worker takes 1 s for a task, the others 10 s.
#[test]
fn under_late_binding_no_core_is_idle_while_an_offloaded_task_waits_elsewhere() {
    let workload = once("", "tasks = 40, work = '10s', input = '1kB', offload = true");
    let unequal = Case::run(3, &format!("params.worker = [{{}}, {{ speed = 10.0 }}]\n{workload}"));
    unequal.assert_near("makespan_s", unequal.number("makespan_s"), 40.0, 0.01);
    let late =
        Case::run(5, &format!("fault = [{{ kind = 'join', target = '2..4', at = '31s' }}]\n{workload}"));
    late.assert_near("makespan_s", late.number("makespan_s"), 101.0, 0.01);
}

/// The first crash comes before the worker has heard from the hub. After the second one, an origin submits before it has registered.
#[test]
fn only_the_inputs_on_a_replaced_disk_are_lost() {
    let keys = "network.latency = '50ms'\nfault = [{ kind = 'crash', target = '1', at = '80ms', lasts = '1s' }]\n\
                workload = { kind = 'constant', every = '1ms', count = 1, command = { tasks = 5, input = '1MB', holders = 1 } }";
    assert_eq!(Case::run(2, keys).number("validated"), 5.0);
    let keys = "network.latency = { distribution = 'uniform', to = '50ms' }\n\
                fault = [{ kind = 'crash', target = '1', at = '1s', lasts = '2s', disk = 'everything' }]\n\
                workload = { kind = 'constant', every = '1ms', start = '3s', count = 30, to = '1', command = { input = '1MB', offload = true } }";
    assert_eq!(Case::run(3, keys).number("validated"), 30.0);
}

/// The uplink is overloaded, and the server idle.
#[test]
fn unfinished_uploads_do_not_count_as_waiting() {
    let keys = "network.uplink = '8Mbit/s'\nparams.worker = [{ cores = 64 }]\n\
                workload = { kind = 'constant', every = '1s', start = '1s', count = 100, command = { input = '3MB', offload = true } }";
    let cut_off = crate::probes::findings(&Case::run(2, keys).text, &[("run.duration", "100s")]);
    assert!(
        cut_off.numbers["open"] > 50.0 && cut_off.numbers["queue_length"] < 0.01,
        "{:?}",
        cut_off.numbers
    );
}
