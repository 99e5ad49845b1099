//! Classes, newcomers and leavers. All messages take 1 ms.

use crate::voting::{assert_refused, lines, run, setting};

#[test]
fn a_class_has_its_own_parameters_bandwidth_and_steps() {
    let outcome = run("cluster.nodes = 6
        class = [
            { name = 'hub', count = 1 },
            { name = 'fast', count = 1, params.greets_after = '1s' },
            { name = 'thin', count = 1, params.greets_after = '2s', uplink = '8Mbit/s' },
            { name = 'slow', count = 1, params.greets_after = '3s', step = '20ms' },
        ]");
    // A greeting has 100 kB. The slow node needs one step to set its timer, and one to greet.
    let expected =
        ["1001ms n0 gets Hello from n1", "2101ms n0 gets Hello from n2", "3041ms n0 gets Hello from n3"];
    assert_eq!(lines(&outcome, "Hello"), expected);
}

#[test]
fn only_the_nodes_of_a_class_have_its_churn_and_its_faults() {
    let outcome = run("cluster.nodes = 6\nrun.duration = '5s'
        class = [{ name = 'phones', share = 0.34, churn = { up = '3s', down = '1s' } }, { name = 'rest' }]
        fault = [{ kind = 'crash', target = 'except(phones + 2..4)', at = '1s' }]");
    assert_eq!(lines(&outcome, "down"), ["1000ms n5 is down", "3000ms n0 is down", "3000ms n1 is down"]);
}

#[test]
fn newcomers_join_in_order_and_get_a_contact_that_is_up() {
    let outcome = run("cluster.nodes = 200\nrun.heal = '1s'
        fault = [
            { kind = 'crash', target = '0..98', at = '0s' },
            { kind = 'join', target = '100..199', every = '1s', count = 50 },
        ]");
    assert_eq!(outcome.findings.numbers["joins"], 50.0);
    let greetings = lines(&outcome, "Hello");
    assert_eq!((greetings.len(), greetings[0]), (50, "1001ms n99 gets Hello from n100"));
    assert!(
        greetings[49].ends_with("from n149") && lines(&outcome, "n150").is_empty(),
        "healing starts no newcomer"
    );
}

#[test]
fn newcomers_join_in_groups_and_leave_after_their_sessions() {
    let outcome = run("fault = [{ kind = 'join', target = '1..4', at = ['1s', '2s'], lasts = '5s' }]");
    let times = |text| lines(&outcome, text).iter().map(|line| line[..9].to_owned()).collect::<Vec<_>>();
    assert_eq!(times("Started")[1..], ["1000ms n1", "1000ms n2", "2000ms n3", "2000ms n4"]);
    assert_eq!(times("down"), ["6000ms n1", "6000ms n2", "7000ms n3", "7000ms n4"]);
    assert_eq!((outcome.findings.numbers["leaves"], outcome.findings.numbers["crashes"]), (4.0, 0.0));
}

#[test]
fn a_farewell_passes_a_slow_disk_cpu_and_uplink_and_the_node_never_returns() {
    for machine in ["", "disk.sync = '30ms'", "cpu.step = '30ms'", "network.uplink = '1kbit/s'"] {
        let outcome = run(&format!(
            "run.heal = '1s'\n{machine}\nfault = [{{ kind = 'leave', target = 2, at = '1s' }}]"
        ));
        assert_eq!(lines(&outcome, "n4 gets Goodbye from n2").len(), 1, "{machine}");
        assert_eq!(
            (lines(&outcome, "n2 is down").len(), lines(&outcome, "n2 Started").len()),
            (1, 1),
            "{machine}"
        );
    }
    let outcome = run("fault = [{ kind = 'leave', target = 2, at = '1s', grace = '2s' }]");
    assert_eq!(lines(&outcome, "down"), ["3000ms n2 is down"]);
}

#[test]
fn conditions_hold_without_the_absent_nodes() {
    let outcome = run(
        "run.heal = '1s'\ncheck = [{ eventually = 'all-voted' }]\ncommand = [{ at = '2s', to = 0, what = 7 }]
        fault = [{ kind = 'leave', target = 2, at = '1s' }, { kind = 'join', target = 4, at = '1h' }]",
    );
    assert!(outcome.broken.is_empty());
}

#[test]
fn a_hunt_keeps_the_newcomers_of_a_run_that_it_shrinks() {
    let scenario = "cluster.nodes = 4\nrun.duration = '3s'\ncommand = [{ at = '2s', to = 0, what = 7 }]
        class = [{ name = 'founders', count = 3 }, { name = 'late', params.panics = true }]
        fault = [{ kind = 'join', target = 'late', at = '1s' }]\nhunt.faults = ['pause']";
    let setting = setting(scenario).unwrap();
    let finding = setting.hunt(20).unwrap();
    let shrunk = seedbed_runner::hunt::shrink(
        &setting.target(),
        &finding.case,
        &finding.failure,
        &Default::default(),
        &|_| (),
    );
    let again = crate::voting::setting(&shrunk.text.replace("protocol = \"it\"", "")).unwrap();
    assert_eq!(
        again.target().seed(0).failure().map(|it| it.check).as_deref(),
        Some("no-panic"),
        "{}",
        shrunk.text
    );
}

#[test]
fn wrong_classes_and_joins_are_refused() {
    let class = "class = [{ name = 'phones', count = 2 }]\n";
    let crash = |target| format!("fault = [{{ kind = 'crash', target = '{target}', at = '1s' }}]");
    assert_refused(&format!("{class}{}", crash("class(phone)")), "did you mean `phones`?");
    assert_refused(&format!("{class}{}", crash("role(phones)")), "is a class, and no role");
    assert_refused(&crash("1..5"), "a range includes both of its ends");
    assert_refused("class = [{ name = 'a', region = 'tokyo' }]", "they need a `network.map`");
    assert_refused("class = [{ name = 'a', params.panic = true }]", "did you mean `panics`?");
    assert_refused("fault = [{ kind = 'join', target = 'random(2)', at = '1s' }]", "can change during a run");
    assert_refused("params.greets_after = { distribution = 'empirical', file = 'none.txt' }", "none.txt");
}

#[test]
fn each_time_of_a_join_has_a_group_and_each_newcomer_a_session_of_its_own() {
    let outcome = run("cluster.nodes = 10
        fault = [{ kind = 'join', target = '1..9', at = ['1s', '2s', '3s', '4s'], lasts = { distribution = 'uniform', to = '50s' } }]");
    assert_eq!(
        [1, 2, 3, 4].map(|s| lines(&outcome, "Started")
            .iter()
            .filter(|it| it.starts_with(&format!("{s}000ms")))
            .count()),
        [3, 2, 2, 2]
    );
    let mut ends: Vec<&str> =
        lines(&outcome, "down").iter().filter_map(|line| line.split(' ').next()).collect();
    ends.dedup();
    assert_eq!(ends.len(), 9);
}
