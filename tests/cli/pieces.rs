//! What a document includes from a result folder, and what its receiver can do with it. The step `thesis` of the CI runs LaTeX.

use crate::fixture::{Fixture, SMALL};

const QUORUMS: &str = r#"protocol = "documents"
run = { duration = "4s", seeds = 3 }
network.latency = "10ms"
workload = { kind = "poisson", every = "100ms", stop = "3s", command = { field = 'register', puts = 0.0, updates = 0.5, write_copies = 2 } }
sweep = [{ name = "every", key = "workload.every", values = ["50ms", "200ms"] }]
answer = "Writes take {p95: write_latency_ms[every = 50ms] in s}."
chart = [
    { name = "both", kind = "line", x = "1 / every", y = ["read_latency_ms", "write_latency_ms"] },
    { name = "cost", kind = "bars", x = "every", y = "sent / commands" },
]
table = [{ name = "50% & more", rows = "every", cell = "sent" }]
"#;

#[test]
fn each_figure_table_and_number_is_a_file_with_a_caption_in_words() {
    let fixture = Fixture::new("pieces");
    fixture.write("quorums.toml", QUORUMS).run("quorums.toml", "out", &[]);
    let piece = |name: &str| fixture.read(&format!("out/pieces/{name}"));
    let both = piece("figure-both.tex");
    assert!(
        both.contains("\\caption[{Latency (ms) by rate}]") && both.contains("\\label{fig:quorums-both}"),
        "{both}"
    );
    assert_eq!(both.matches("\\begin{figure}").count(), 1);
    assert!(!both.contains("quorums (figure-both.tex):"), "a healthy run gives no warning: {both}");
    let chart = fixture.read("out/charts/both.svg");
    assert!(
        [">read latency<", ">write latency<", ">rate (1/s)<"].iter().all(|it| chart.contains(it)),
        "{chart}"
    );
    assert_eq!(piece("figure-cost.md"), "![Sent per command by every](../charts/cost.svg)\n");
    assert!(piece("table-50-more.md").starts_with("Table: Sent by every\n"));
    let header = "| every | runs | sent per command | read latency (ms) | write latency (ms) |";
    assert!(piece("table-results.md").contains(header), "{}", piece("table-results.md"));

    // A write waits for one round trip and two syncs.
    let mean = piece("number-write_latency_ms-every-200ms.md");
    assert!(mean.starts_with("2") && mean.ends_with(" ms"), "{mean}");
    assert!(piece("number-write_latency_ms-every-200ms.tex").ends_with("~ms%\n"));
    assert!(piece("number-p95-write_latency_ms-every-50ms.md").starts_with("0.02"));

    fixture.write("quorums.toml", QUORUMS.replace("\"200ms\"", "\"300ms\"").replace("\"cost\"", "\"price\""));
    fixture.run("quorums.toml", "out", &["--reuse", "out", "--label-prefix", "wan"]);
    assert!(piece("figure-price.tex").contains("\\label{fig:wan-price}"));
    assert!(
        !fixture.has("out/pieces/figure-cost.tex")
            && !fixture.has("out/pieces/number-write_latency_ms-every-200ms.md")
    );
}

#[test]
fn metrics_of_different_kinds_share_no_chart() {
    let fixture = Fixture::new("pieces-units");
    fixture.write("quorums.toml", QUORUMS.replace("\"read_latency_ms\"", "\"sent\""));
    let told = fixture.seedbed(["check", "quorums.toml"]);
    assert!(told.code == 2 && told.err.contains("`write_latency_ms` does not fit: it is a time"), "{told:?}");
}

#[test]
fn warnings_and_the_mark_of_a_preview_travel_with_each_piece() {
    let fixture = Fixture::new("pieces-warn");
    fixture.write("small.toml", SMALL.replace("at = \"5s\"", "at = \"50s\""));
    let told = fixture.run("small.toml", "out", &["--quick"]);
    let warning = told.out.lines().find_map(|line| line.strip_prefix("warning: ")).expect(&told.out);
    let word = warning
        .split(' ')
        .max_by_key(|word| word.len() * usize::from(word.chars().all(char::is_alphabetic)))
        .unwrap();
    let files = fixture.files("out");
    let is_included =
        |name: &str| name.starts_with("pieces/") || name.ends_with(".tex") || name == "tables.md";
    let included = Vec::from_iter(files.iter().filter(|(name, _)| is_included(name)));
    assert!(included.len() > 12);
    for (name, bytes) in included {
        let text = String::from_utf8_lossy(bytes).to_lowercase();
        let marks = if name.ends_with(".tex") {
            ["\\packagewarningnoline", "preview"]
        } else {
            ["**warning:**", "preview"]
        };
        assert!(marks.iter().all(|mark| text.contains(mark)) && text.contains(word), "{name}: {text}");
    }
}

#[test]
fn whoever_has_only_the_folder_can_repeat_it() {
    let fixture = Fixture::new("handing-over");
    fixture.write("small.toml", SMALL).run(
        "small.toml",
        "given",
        &["--seeds", "2", "--set", "cluster.nodes=5"],
    );
    std::fs::remove_file(fixture.path("small.toml")).unwrap();
    let report = fixture.read("given/report.md");
    let shown =
        report.split("## Reproduce").nth(1).unwrap().lines().filter_map(|line| line.strip_prefix("    "));
    let about = fixture.table("given/about.csv");
    let of_author =
        about.iter().find(|row| row.get("key") == "one run, event by event").unwrap().get("value");
    let commands = Vec::from_iter(shown.chain([of_author]));
    assert_eq!(commands.len(), 3);
    for command in commands {
        let output =
            fixture.command(command.split(' ').skip(1)).current_dir(fixture.path("given")).output().unwrap();
        assert!(output.status.success(), "{command}: {output:?}");
    }
    let again = "given/results/small/latest";
    for file in ["figures.tex", "tables.tex", "runs.csv"] {
        assert_eq!(
            fixture.read(&format!("given/{file}")),
            fixture.read(&format!("{again}/{file}")),
            "{file}"
        );
    }
    let told = fixture.seedbed(["diff", "given", again]);
    assert!(told.out.lines().count() == 1 && told.out.contains("are identical"), "{told:?}");
}

#[test]
fn a_summary_omits_the_checks_that_cannot_apply() {
    let fixture = Fixture::new("inapplicable");
    let scenario = "protocol = 'tasks'\nrun = { duration = '5s', seeds = 1 }\nworkload = { kind = 'constant', every = '1s', count = 1 }\n\
        check = [{ metric = 'sent > 0' }]";
    fixture.write("tasks.toml", scenario);
    let out = |dir, hubs| fixture.run("tasks.toml", dir, &["--no-report", "--set", hubs]).out;
    let one = out("one", "params.replicas=1");
    assert!(
        !one.contains("log-matching") && !one.contains("election-safety") && !one.contains("dependencies"),
        "{one}"
    );
    assert!(fixture.read("one/verdicts.csv").contains("log-matching"));
    assert!(out("three", "params.replicas=3").contains("log-matching"));
}

#[test]
fn a_timeout_names_its_key() {
    let fixture = Fixture::new("timeout");
    let scenario = "protocol = 'documents'\nrun = { duration = '5s', seeds = 1 }\ndisk.sync = '1s'\n\
        workload = { kind = 'constant', every = '1s', timeout = '100ms', command = { field = 'register', puts = 0.0, updates = 1.0 } }";
    let told = fixture.write("slow.toml", scenario).run("slow.toml", "out", &["--no-report"]);
    assert!(told.out.replace('\n', " ").contains("Clients give up after `workload.timeout`"), "{}", told.out);
}
