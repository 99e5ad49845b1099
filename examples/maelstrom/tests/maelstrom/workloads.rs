//! Each workload passes a right node, and fails a wrong one.

use crate::Folder;

const SHORT: &str = "--time-limit 8 --rate 30 --latency 10 --nemesis partition --no-repeat";

#[test]
fn each_workload_tells_a_right_node_from_a_wrong_one() {
    let folder = Folder::new("workloads");
    for (workload, right, wrong, check) in [
        ("echo", "echo", "echo-shouts", "echo"),
        ("unique-ids --nemesis kill --nemesis-interval 1", "ids-in-a-file", "ids-in-memory", "unique-ids"),
        ("broadcast", "broadcast", "broadcast-once", "nothing-lost"),
        ("g-set", "set", "set-alone", "nothing-lost"),
        ("g-counter", "counter", "counter-without-swaps", "right-sum"),
        ("pn-counter", "counter", "counter-without-swaps", "right-sum"),
        ("lin-kv", "kv", "kv-stale", "linearizable"),
        ("kafka", "logs", "logs-stale", "logs-agree"),
        ("txn-list-append", "transactions", "transactions-step-by-step", "isolation"),
        (
            "txn-rw-register --consistency-models read-committed",
            "transactions",
            "transactions-step-by-step",
            "isolation",
        ),
    ] {
        folder
            .test(&format!("{right} -w {workload} {SHORT}"))
            .expect(0, &[&format!("\u{2713} {check}\n"), "\nvalid\n"]);
        folder
            .test(&format!("{wrong} -w {workload} {SHORT}"))
            .expect(1, &[&format!("\u{2717} {check}\n"), "\ninvalid\n"]);
    }
}

#[test]
fn another_node_may_answer_a_forwarded_request_and_a_partition_costs_availability() {
    let folder = Folder::new("forwarding");
    folder.test("kv-at-n0 --time-limit 5 --rate 30 --availability total").expect(0, &["\u{2713} available"]);
    folder
        .test("kv-at-n0 --nemesis partition --availability total")
        .expect(1, &["\u{2713} linearizable", "\u{2717} available"]);
    folder.test("echo -w echo --nemesis kill,pause --availability total").expect(0, &["\u{2713} available"]);
}

#[test]
fn a_reply_without_its_field_is_malformed_and_a_test_without_requests_shows_nothing() {
    let folder = Folder::new("malformed");
    folder
        .test("ids -w g-set --time-limit 3")
        .expect(1, &["\u{2717} well-formed", "it needs the field `value`"]);
    folder.test("set -w g-counter --time-limit 3").expect(1, &["\u{2717} well-formed"]);
    folder
        .test("echo -w echo --time-limit 1 --rate 0.0001")
        .expect(1, &["\u{2717} served", "no client has sent a request"]);
}

/// From Maelstrom's `doc/03-broadcast/02-performance.md`: forwarding without acknowledgements, 25 nodes, 100 operations a second.
#[test]
fn latencies_and_messages_are_those_that_maelstrom_publishes() {
    let folder = Folder::new("published");
    for (network, published) in [
        ("line --latency 10", [86.0, 170.0, 224.0, 12.0]),
        ("grid --latency 100", [452.0, 656.0, 791.0, 27.8]),
        ("tree4 --latency 100", [386.0, 489.0, 505.0, 12.0]),
    ] {
        let mut ran = folder.test(&format!(
            "broadcast-once -w broadcast --node-count 25 --rate 100 --time-limit 6 --no-repeat --topology {network}"
        ));
        let messages: f64 = ran.expect(0, &[]).word_after("messages per operation").parse().unwrap();
        assert!((messages / published[3] - 1.0).abs() < 0.1, "{}", ran.text);
        ran.text = ran.text.split_once("stable latency").unwrap().1.into();
        for (quantile, published) in ["median", "p95", "maximum"].into_iter().zip(published) {
            assert!(
                (ran.word_after(quantile).parse::<f64>().unwrap() / published - 1.0).abs() < 0.15,
                "{network}: {}",
                ran.text
            );
        }
    }
}

#[test]
fn a_protocol_in_rust_takes_the_same_workload() {
    let folder = Folder::new("rust");
    folder.write("set.toml", include_str!("../../growing-set.toml"));
    folder.run("replay set.toml --seed 1").expect(0, &["\u{2713} nothing-lost", "stable_latency_ms"]);
    folder
        .run(
            "replay set.toml --seed 1 --set maelstrom.nemesis=[\"kill\"] --set maelstrom.nemesis_interval=1s",
        )
        .expect(1, &["\u{2717} nothing-lost"]);
    folder
        .run("check set.toml --set maelstrom.workload=kafka")
        .expect(2, &["has no command for the request"]);
    folder.run("run set.toml --engine real").expect(2, &["the real engine has no clients for `[maelstrom]`"]);
    folder.run("check set.toml --set run.heal=1s").expect(2, &["set `run.heal` to at least \"15s\""]);
}

#[test]
fn a_typographic_dash_does_not_cost_the_test_its_partitions() {
    let folder = Folder::new("dash");
    folder
        .test("broadcast-once -w broadcast --time-limit 5 \u{2013}-nemesis partition")
        .expect(1, &["nothing-lost"]);
    folder.test("echo -w echo \u{2013}-rate 5").expect(2, &["write `--rate`"]);
}

/// A node in a shell script. It answers `init`, and `cases` has a branch of `case` for each other line that it handles.
fn scripted(cases: &str) -> String {
    let reply = r#"reply() { echo "$line" | sed -E 's/.*"src":"([^"]*)".*"msg_id":([0-9]+).*/{"src":"n0","dest":"\1","body":{"in_reply_to":\2,'"$1"'}}/'; }"#;
    format!(
        r#"{reply}; while read -r line; do case $line in *'"init"'*) reply '"type":"init_ok"';; {cases} esac; done"#
    )
}

#[test]
fn a_run_in_which_nothing_succeeds_is_not_valid() {
    Folder::new("down")
        .test("echo -w echo --node-count 1 --time-limit 5 --nemesis kill --nemesis-interval 1000")
        .expect(1, &["\u{2717} served", "no request has succeeded"]);
}

#[test]
fn the_final_polls_reach_the_end_of_each_log_or_say_why_not() {
    let folder = Folder::new("polls");
    // One poll of all these logs would take longer than a client waits.
    folder
        .test("logs -w kafka --node-count 1 --latency 100 --time-limit 20 --rate 5 --max-writes-per-key 1 --concurrency 20")
        .expect(0, &[]);
    folder.run("replay store/latest/kafka.toml --seed 0 --set run.heal=15s").expect(1, &["Raise `run.heal`"]);
    let test = "maelstrom test -w kafka --node-count 1 --time-limit 3 --bin sh -- -c";
    let wrong_offsets = r#"*list_committed*) reply '"type":"list_committed_offsets_ok","offsets":"none"';;"#;
    folder.run_with(test, &[&scripted(wrong_offsets)]).expect(1, &["`offsets` must be an object"]);
}

#[test]
fn a_service_answers_the_client_whose_request_a_node_has_forwarded() {
    let forward = r#"*) echo "$line" | sed 's/"dest":"n0"/"dest":"lin-kv"/';;"#;
    Folder::new("proxy")
        .run_with("maelstrom test --node-count 1 --time-limit 5 --bin sh -- -c", &[&scripted(forward)])
        .expect(0, &["\u{2713} served"]);
}

#[test]
fn a_pause_does_not_count_as_time_to_answer_init() {
    let folder = Folder::new("paused");
    folder.write(
        "paused.toml",
        r#"protocol = "program"
        params = { bin = "sh", args = ["-c", "sleep 1; sleep 1; exec $NODE echo"], env = ["NODE=HERE/node"] }
        run.duration = "15s"
        cluster.nodes = 1
        maelstrom.workload = "echo"
        fault = [{ kind = "pause", target = "n0", at = "1ms", lasts = "10.5s" }]"#
            .replace("HERE", &folder.0.display().to_string())
            .as_str(),
    );
    folder.run("replay paused.toml --seed 0").expect(0, &[]);
}

#[test]
fn no_client_begins_before_the_last_node_has_answered_init() {
    let folder = Folder::new("slow");
    // Only the node that makes the folder is slow. A request would time out while it waits.
    let script = format!("mkdir {0}/first && sleep 7; exec {0}/node echo", folder.0.display());
    let test = "maelstrom test -w echo --node-count 2 --time-limit 10 --availability total --bin sh -- -c";
    folder.run_with(test, &[&script]).expect(0, &["\u{2713} available"]);
}

#[test]
fn messages_wait_until_a_node_has_its_topology() {
    let folder = Folder::new("late");
    let scenario = format!(
        r#"protocol = "program"
        params = {{ bin = "sh", args = ["-c", "sleep 0.01; exec {}/node broadcast-once"] }}
        run = {{ duration = "5s", heal = "15s" }}
        maelstrom = {{ workload = "broadcast", topology = "line" }}
        fault = [{{ kind = "pause", target = "n2", at = "1ns", lasts = "4s" }}]"#,
        folder.0.display()
    );
    folder.write("late.toml", &scenario);
    folder.run("replay late.toml --seed 0").expect(0, &["\u{2713} nothing-lost"]);
}
