//! What a report, a comparison and an incident say first, and what a document gets from them.

use crate::fixture::Fixture;

/// The hub answers before its disk has the task, and crashes.
const LOST: &str = r#"
protocol = "tasks"
params.flaw = "answer-early"
cluster.nodes = 3
disk.sync = "20ms"
run = { duration = "8s", heal = "5s", seeds = 2 }
workload = { kind = "constant", every = "100ms", to = "hub", command.work = "1s" }
fault = [{ kind = "crash", target = "hub", at = "4010ms", lasts = "1s" }]
chart = [{ name = "makespan", kind = "cdf", y = "makespan_s" }]
"#;

const TWO_AXES: &str = r#"
protocol = "raft"
run = { duration = "2s", seeds = 8 }
chart = [{ name = "first", kind = "bars", x = "nodes", y = "sent", group = "timeout" }]
comparison = [{ axis = "timeout", candidate = "mine", metric = "first_leader_ms" }]
numbers.mine-of-three = "sent[timeout = mine, nodes = 3]"

[[sweep]]
name = "timeout"
cases = [{ label = "mine", set.params.timeout_max = "300ms" }, { label = "theirs", set.params.timeout_max = "1500ms" }]

[[sweep]]
name = "nodes"
cases = [{ label = "3", set.cluster.nodes = 3 }, { label = "late", set.cluster.start = "3s" }]
"#;

fn place_of(text: &str, words: &str) -> usize {
    text.find(words).unwrap_or_else(|| panic!("`{words}` is not in {text}"))
}

#[test]
fn a_report_and_a_comparison_open_with_what_is_violated_and_then_with_what_is_unfinished() {
    let fixture = Fixture::new("first-violated");
    assert_eq!(fixture.write("lost.toml", LOST).seedbed(["run", "lost.toml", "--out", "lost"]).code, 1);
    let check = fixture.table("lost/violations.csv")[0].get("check").to_owned();
    let link = format!("<a href=\"#violations\"><code>{check}</code></a> in 2 of 2 runs");
    let page = fixture.read("lost/report.html");
    let places =
        [&link, "of the tasks did not finish", "2 of 2 values of <code>makespan_s</code>", "<p>Makespan"];
    assert!(places.map(|words| place_of(&page, words)).is_sorted(), "{page}");
    place_of(
        &fixture.read("lost/report.md"),
        &format!("**Violated:** [{check}](violations.csv) in 2 of 2 runs"),
    );

    fixture.run("lost.toml", "sound", &["--set", "params.flaw=none"]);
    assert!(!fixture.read("sound/report.html").contains("Violated"));
    let told = fixture.seedbed(["diff", "sound", "lost", "--out", "both"]);
    place_of(&told.out, &format!("Violated in B: {check} in 2 of 2 runs"));
    let page = fixture.read("both/diff.html");
    assert!([&link, "In B, ", "<section id=\"violations\">"].map(|words| place_of(&page, words)).is_sorted());
    place_of(&fixture.read("both/pieces/table-results.tex"), "Violated in B");
}

#[test]
fn failed_tasks_have_their_cause_beside_the_answer_and_mark_their_numbers() {
    let scenario = r#"
        protocol = "tasks"
        cluster.nodes = 2
        run = { duration = "1h", seeds = 2, end_when = "all-done" }
        policy.trust = "none"
        workload = { kind = "constant", every = "1s", count = 1, command.work = "200s" }
        fault = [{ kind = "crash", target = "1", every = "30s", lasts = "5s", until = "200s" }]
        numbers.makespan = "makespan_s"
    "#;
    let fixture = Fixture::new("first-cause");
    fixture.write("a.toml", scenario).run("a.toml", "out", &[]);
    let report = fixture.read("out/report.md");
    place_of(&report, "100 % of the tasks did not finish (2 failed)");
    place_of(&report, "lost more often than `retries` allows");
    place_of(&fixture.read("out/pieces/number-makespan.md"), "100 % of the tasks did not finish");
}

#[test]
fn an_answer_over_two_axes_is_a_table_and_a_named_number_keeps_its_file() {
    let fixture = Fixture::new("first-table");
    fixture.write("a.toml", TWO_AXES).run("a.toml", "out", &[]);
    let report = fixture.read("out/report.md");
    let opening = &report[..place_of(&report, "## Tables")];
    place_of(opening, "| nodes | against theirs |");
    place_of(opening, "| 3 | wins |");
    place_of(opening, "| nodes | mine | theirs |");
    assert!(!report.contains(" of 2 points"), "{report}");

    let number = fixture.read("out/pieces/number-mine-of-three.md");
    place_of(opening, &format!("| 3 | {number} |"));
    let setup = fixture.read("out/pieces/table-setup.md");
    place_of(&setup, "| seeds per point | 8 (0..8) |");
    place_of(&setup, "| sweep of timeout | mine / theirs |");
    for wrong in ["numbers.'a b' = 'sent'", "numbers.a = 'absent_ms'", "numbers.a = '{sent}'"] {
        let told =
            fixture.write("b.toml", format!("protocol = 'raft'\n{wrong}")).seedbed(["check", "b.toml"]);
        assert_eq!(told.code, 2, "{wrong}");
    }
}

#[test]
fn a_comparison_has_pieces_and_says_first_what_it_has_pooled() {
    let fixture = Fixture::new("first-diff");
    let scenario = "protocol = 'raft'\nrun = { duration = '2s', seeds = 6 }\n";
    fixture.write("a.toml", scenario).run("a.toml", "a", &[]);
    let sweep = "sweep = [{ key = 'cluster.nodes', values = [3, 7] }]";
    fixture.write("b.toml", format!("{scenario}{sweep}")).run("b.toml", "b", &[]);
    assert_eq!(fixture.seedbed(["diff", "a", "b", "--out", "d", "--label-prefix", "sizes"]).code, 0);
    let page = fixture.read("d/diff.html");
    assert!(place_of(&page, "all runs of each side are pooled") < place_of(&page, "<nav>"));
    place_of(&fixture.read("d/tables.tex"), "\\label{tab:sizes-results}");
    let table = fixture.table("d/diff.csv");
    let exact: f64 =
        table.iter().find(|row| row.get("metric") == "sent").unwrap().get("difference").parse().unwrap();
    let piece = fixture.read("d/pieces/number-sent-B-minus-A.md");
    let shown: f64 = piece.split(' ').next().unwrap().replace('\u{2212}', "-").parse().unwrap();
    assert!((shown - exact).abs() <= 0.5, "{piece} for {exact}");

    let before = fixture.read("b/tables.md");
    assert_eq!(fixture.seedbed(["diff", "a", "a", "--out", "b"]).code, 2);
    assert_eq!(fixture.read("b/tables.md"), before);
}

#[test]
fn labels_that_are_cut_stay_apart_and_a_script_that_png_lacks_is_named() {
    let start = "WIDE AREA NETWORK BETWEEN FRANKFURT AND SINGAPORE ON TWO SUBMARINE CABLES";
    let labels = [format!("{start}, with retransmission"), format!("{start}, without retransmission")];
    let scenario = |labels: &[String; 2]| {
        let [one, other] = labels;
        format!(
            "protocol = 'raft'\nrun = {{ duration = '1s', seeds = 2 }}\nchart = [{{ name = 'c', kind = 'cdf', y = 'sent', group = 'net' }}]\n\
             sweep = [{{ name = 'net', cases = [{{ label = '{one}', set.cluster.nodes = 3 }}, {{ label = '{other}', set.cluster.nodes = 5 }}] }}]"
        )
    };
    let fixture = Fixture::new("first-labels");
    let told = fixture.write("a.toml", scenario(&labels)).seedbed(["run", "a.toml", "--out", "long"]);
    assert!(!told.out.contains("warning"), "{}", told.out);
    let chart = fixture.read("long/charts/c.svg");
    for words in ["…¹<", "…²<", ">¹ WIDE AREA", &format!("<title>{}</title>", labels[1])] {
        place_of(&chart, words);
    }
    for label in ["東京", "شبكة"] {
        let told = fixture.write("a.toml", scenario(&[label.into(), "b".into()])).seedbed(["run", "a.toml"]);
        place_of(&told.out, "warning: PNG and PDF cannot draw some texts of `c`");
    }
}

#[test]
fn a_chart_says_what_it_does_not_show() {
    let scenario = r#"
        protocol = "raft"
        run = { duration = "2s", seeds = 2 }
        sweep = [{ key = "protocol", values = ["raft", "bully"] }, { name = "loss", key = "network.loss", values = [0.0, 0.1] }]
        chart = [
            { name = "votes", kind = "cdf", y = "split_vote_rate", group = "protocol", only.loss = "0.1" },
            { name = "sent", kind = "line", x = "loss", y = "sent", group = "protocol", log_x = true },
        ]
    "#;
    let fixture = Fixture::new("first-omitted");
    let told = fixture.write("a.toml", scenario).seedbed(["run", "a.toml", "--out", "out"]);
    place_of(&told.out, "`split_vote_rate` is not a metric of `bully`");
    let votes = fixture.read("out/charts/votes.svg");
    assert!(votes.contains(">raft<") && !votes.contains(">bully<"), "{votes}");
    place_of(&fixture.read("out/charts/sent.svg"), "does not show 2 points of zero or below");
}

#[test]
fn an_incident_claims_no_bound_and_calls_nodes_by_their_names() {
    let fixture = Fixture::new("first-incident");
    let bound = "protocol = 'raft'\nrun.duration = '1s'\ncheck = [{ metric = 'sent < 1' }]";
    assert_eq!(fixture.write("a.toml", bound).seedbed(["explain", "a.toml"]).code, 0);
    let page = fixture.read("incident.html");
    assert!(page.contains("Not all checks are judged") && !page.contains("every check holds"));

    let named =
        LOST.replace("cluster.nodes = 3", "cluster = { nodes = 3, names = ['paris', 'tokyo', 'osaka'] }");
    let story = fixture.write("b.toml", named).seedbed(["explain", "b.toml"]).err;
    assert!(story.contains("paris") && !story.contains(" n0"), "{story}");
}

/// At the second point, one of the workers has no watts, so the sum would be too low.
const PARTIAL_ENERGY: &str = r#"
protocol = "tasks"
cluster.nodes = 3
run = { duration = "3s", seeds = 1 }
workload = { kind = "constant", every = "500ms", to = "hub", command.work = "100ms" }
class = [{ name = "hub-node", count = 1 }, { name = "metered", count = 2, busy_watts = 100 }]
check = [{ metric = "energy_j < 1000000" }]
sweep = [{ key = "cluster.nodes", values = [3, 4] }]
"#;

#[test]
fn a_bound_on_a_figure_that_is_left_empty_fails_although_it_holds_in_other_runs() {
    let fixture = Fixture::new("first-withheld");
    let ended = fixture.write("energy.toml", PARTIAL_ENERGY).seedbed(["run", "energy.toml", "--out", "out"]);
    assert_eq!(ended.code, 1);
    let violations = fixture.table("out/violations.csv");
    assert_eq!(violations.iter().map(|it| it.get("point")).collect::<Vec<_>>(), ["1"]);
    assert!(violations[0].get("message").contains("energy_j has no value"));
}

/// Each of the three clients has one command open, as under a healthy load.
const FROZEN: &str = r#"
protocol = "documents"
run = { duration = "3s", seeds = 6 }
workload = { kind = "closed", clients = 3, think = "50ms" }
comparison = [{ axis = "side", candidate = "frozen", metric = "sent", better = "lower" }]

[[sweep]]
name = "side"
cases = [{ label = "healthy", set = {} }, { label = "frozen", set.fault = [{ kind = "pause", target = "all", at = "1ms" }] }]
"#;

#[test]
fn a_side_whose_few_commands_are_stuck_wins_nothing() {
    let fixture = Fixture::new("first-frozen");
    for (name, at) in [("early", "1ms"), ("late", "1s")] {
        fixture.write("frozen.toml", FROZEN.replace("1ms", at)).run("frozen.toml", name, &[]);
        let report = fixture.read(&format!("{name}/report.md"));
        assert!(report.contains("frozen cannot be ranked against healthy"), "{report}");
    }
    let report = fixture.read("early/report.md");
    for words in
        ["100 % of the commands did not finish at side = frozen", "Up to 100 %", "leaves up to 100 %"]
    {
        place_of(&report, words);
    }
}

const DEAD_WORKERS: &str = r#"
protocol = "tasks"
cluster.nodes = 3
policy.trust = "none"
run = { duration = "30s", seeds = 6 }
workload = { kind = "poisson", every = "1s", count = 3, to = "hub", command.work = "2s" }
comparison = [{ axis = "side", candidate = "dead", metric = "makespan_s" }]

[[sweep]]
name = "side"
cases = [{ label = "healthy", set = {} }, { label = "dead", set.fault = [{ kind = "crash", target = "1+2", at = "1ms" }] }]
"#;

#[test]
fn a_makespan_that_has_not_ended_gives_only_a_bound_of_the_difference() {
    let fixture = Fixture::new("first-dead");
    fixture.write("dead.toml", DEAD_WORKERS).run("dead.toml", "out", &[]);
    let report = fixture.read("out/report.md");
    place_of(&report, "100 % of the tasks did not finish at side = dead");
    place_of(&report, "dead loses to healthy");
    let difference = &fixture.table("out/differences.csv")[0];
    assert!(difference.get("difference").is_empty() && !difference.get("p").is_empty());
}
