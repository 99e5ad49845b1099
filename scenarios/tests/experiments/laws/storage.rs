//! Copies serve reads, repair moves what was lost, and idle nodes cost the same in a cluster of any size.

use seedbed_contract::Findings;
use seedbed_runner::batch::run_all;

use super::{figures, for_each_draw};
use crate::probes::{experiment, findings};

/// Node 0 is the only voter, and stores nothing.
fn scenario(nodes: u32, keys: &str) -> String {
    format!(
        "protocol = 'files'\ncluster.nodes = {nodes}\nparams.voters = 1\nparams.node = [{{ weight = 0 }}]\n{keys}"
    )
}

fn sound(text: &str, sets: &[(&str, &str)]) -> Findings {
    let findings = findings(text, sets);
    assert!(findings.violations.is_empty(), "{:?} in\n{text}", findings.violations);
    findings
}

fn stored(files: u32, size: &str) -> String {
    format!(
        "workload = {{ kind = 'constant', every = '2s', count = 1, to = '0', \
         command = {{ files = {files}, sizes = ['{size}'], stored = true }} }}"
    )
}

/// Before the mend, all gateways asked the same holder, and the latency was the same to the last digit.
#[test]
fn more_copies_speed_up_the_reads_of_a_hot_file() {
    for_each_draw(|draw| {
        let (few, gateways) = (draw.number(1..=3), draw.number(12..=24));
        // The first holders are busy for 70 % of the time.
        let text = format!(
            "protocol = 'files'\ncluster.nodes = {}\nparams.voters = 1\nrun.duration = '8s'\nnetwork.uplink = '100Mbit/s'\n\
             class = [{{ name = 'holders', count = 9 }}, {{ name = 'gateways', params.node = [{{ weight = 0 }}] }}]\n\
             workload = {{ kind = 'poisson', every = '{}us', start = '2s', to = 'random(1, gateways)', \
             command = {{ files = 1, sizes = ['200kB'], stored = true }} }}",
            9 + gateways,
            23_000 / few,
        );
        let latency = |copies: u32| figures(&sound(&text, &[("params.copies", &copies.to_string())]))["download_latency_ms"];
        let (before, after) = (latency(few), latency(few * draw.number(2..=3)));
        assert!(after < 0.95 * before, "{after} against {before} in\n{text}");
    });
}

#[test]
fn a_read_takes_a_copy_in_its_zone_and_nodes_without_a_zone_share_none() {
    let keys = "run.duration = '15s'\nnetwork = { latency = '1ms', link = [{ from = '0+1', to = '2+3', latency = '100ms' }] }\n\
                workload = { kind = 'constant', every = '250ms', start = '5s', to = '0', command = { sizes = ['9kB'], stored = true } }";
    let latency = |zone: &str| {
        let zones = format!(
            "[{{ zone = '{zone}', weight = 0 }}, {{ zone = '{zone}' }}, {{ zone = 'b' }}, {{ zone = 'c' }}]"
        );
        figures(&sound(&scenario(4, keys), &[("params.node", &zones)]))["download_latency_ms"]
    };
    assert!(latency("a") < 2.1);
    assert!(latency("") > 90.0);
}

/// Before the mend, queues at slow disks caused further copies, and migration.
#[test]
fn a_repair_moves_what_was_lost() {
    for_each_draw(|draw| {
        let throughput = draw.one_of(&["100MB/s", "5MB/s", "2MB/s", "1MB/s"]);
        let keys = format!(
            "run.duration = '260s'\nparams.repair_after = '5s'\ndisk.throughput = '{throughput}'\n\
             fault = [{{ kind = 'crash', target = '1', at = '150s' }}]\n{}",
            stored(draw.number(40..=80), "1MiB"),
        );
        let text = scenario(draw.number(6..=9), &keys);
        let after = sound(&text, &[]).numbers;
        // Only the disks of nodes that are up count as stored.
        let before = sound(&text, &[("run.duration", "151s")]).numbers;
        let since = |metric: &str| after[metric] - before[metric];
        let lost = since("stored_bytes");
        // An upload ends with its quorum, so a repair may have made its last copy before the crash (`LAW_SEED=91277198`).
        let moved = since("repair_read_bytes") + after["migration_read_bytes"];
        assert_eq!(since("repaired_bytes"), lost, "{text}");
        assert!(before["repaired_bytes"] <= after["stored_bytes"] / 20.0, "{text}");
        assert!((lost..=1.1 * lost).contains(&moved), "{moved} for {lost} in\n{text}");
    });
}

/// A repair used to ask a second holder while the first one worked through its queue, and read 15 % more.
#[test]
fn a_repair_from_slow_disks_reads_each_chunk_once() {
    let keys = format!(
        "run.duration = '260s'\nparams.repair_after = '5s'\ndisk.throughput = '1MB/s'\n\
         fault = [{{ kind = 'crash', target = '1', at = '150s' }}]\n{}",
        stored(65, "1MiB"),
    );
    let numbers = sound(&scenario(6, &keys), &[]).numbers;
    assert_eq!(numbers["repair_read_bytes"], numbers["repaired_bytes"]);
}

#[test]
fn the_idle_traffic_of_a_node_does_not_grow_with_the_cluster() {
    for_each_draw(|draw| {
        let keys = format!(
            "run = {{ duration = '9s', warmup = '6s' }}\nnetwork = {{ traffic = true, latency = '{}ms' }}",
            draw.one_of(&[1, 30, 200])
        );
        let median = |nodes| {
            let mut bytes = sound(&scenario(nodes, &keys), &[]).samples["node_bytes_in"].clone();
            bytes.sort_by(f64::total_cmp);
            bytes[bytes.len() / 2]
        };
        let (small, large) = (draw.number(4..=10), draw.number(40..=70));
        assert!(median(large) <= 1.1 * median(small), "{small} and {large} nodes with\n{keys}");
    });
}

/// A round trip takes longer than the two heartbeats after which a node looks for another leader.
#[test]
fn late_answers_cause_no_storm_of_heartbeats() {
    let keys = "run = { duration = '8s', warmup = '4s' }\nnetwork.traffic = true\n\
                fault = [{ kind = 'slow', from = '0', to = 'all', both = false, by = '3s', at = '4s' }]";
    let heartbeats = sound(&scenario(60, keys), &[]).numbers["traffic_messages_heartbeat"];
    assert!(heartbeats <= 60.0 * 16.0 * 9.0, "{heartbeats}");
}

#[test]
fn the_unneeded_answer_of_a_hedged_read_crosses_the_link() {
    for (code, shards) in
        [("", 1.0), ("policy = { code = 'reed-solomon', params.code = { data = 2, parity = 2 } }", 2.0)]
    {
        let keys = format!(
            "run.duration = '9s'\nnetwork = {{ traffic = true, latency = '5ms' }}\n{code}\n\
             workload = {{ kind = 'constant', every = '100ms', start = '3s', count = 30, to = '0', \
             command = {{ sizes = ['90kB'], stored = true }} }}"
        );
        let answers = |delay| sound(&scenario(6, &keys), &[("params.hedge_after", delay)]).numbers["traffic_messages_fetched"];
        assert_eq!((answers("11ms"), answers("9ms")), (30.0 * shards, 60.0 * shards));
    }
}

/// All 14 nodes with a weight have a shard of each stripe.
#[test]
fn a_stripe_is_decoded_once_when_it_reaches_the_threshold() {
    for_each_draw(|draw| {
        let (threshold, lost) = (draw.number(1..=4), draw.number(1..=4));
        let keys = format!(
            "run = {{ duration = '90s', heal = '1s' }}\nnetwork.uplink = '{}'\nparams.repair_threshold = {threshold}\ncheck = [{{ eventually = 'repaired' }}]\n\
             policy = {{ code = 'reed-solomon', params.code = {{ data = 10, parity = 4 }} }}\n\
             fault = [{{ kind = 'crash', target = '1..{lost}', disk = 'everything', at = '50s', lasts = '1s' }}]\n{}",
            draw.one_of(&["1Gbit/s", "2Mbit/s"]),
            stored(6, "1MB")
        );
        let text = scenario(15, &keys);
        let found = sound(&text, &[]);
        let shard = found.numbers["unique_bytes"] / 10.0;
        let (made, moved) = if lost >= threshold { (lost, 9 + lost) } else { (0, 0) };
        let shards = |metric| (found.numbers[metric] / shard).round() as u32;
        assert_eq!((shards("repaired_bytes"), shards("repair_read_bytes")), (made, moved), "{text}");
        assert_eq!(found.samples.get("repair_ms").map_or(0, Vec::len), usize::from(made > 0), "{text}");
    });
}

/// Repair is so slow that the leader fails while chunks are back above the threshold. Its successor may load a checkpoint.
#[test]
fn a_new_leader_finishes_a_lazy_repair() {
    for_each_draw(|draw| {
        let text = format!(
            "protocol = 'files'\ncluster.nodes = 7\nrun = {{ duration = '60s', heal = '1s' }}\ncheck = [{{ eventually = 'repaired' }}]\n\
             params = {{ copies = 4, repair_threshold = 3, repair_rate = '200kB/s', log.checkpoint = '1KiB', \
             node = [{{ weight = 0 }}, {{ weight = 0 }}, {{ weight = 0 }}] }}\n\
             fault = [{{ kind = 'crash', target = '3..5', disk = 'everything', at = '8s', lasts = '1s' }}, \
             {{ kind = 'crash', target = '{}', at = '{}ms', lasts = '2s' }}]\n{}",
            draw.one_of(&["leader", "0..2"]),
            draw.number(10_000..=20_000),
            stored(10, "100kB")
        );
        let found = sound(&text, &[]).numbers;
        assert_eq!((found["stored_bytes"] / found["unique_bytes"] * 10.0).round(), 40.0, "{text}");
    });
}

#[test]
fn a_disk_that_needs_more_than_the_timeout_for_a_chunk_gets_a_warning() {
    let warns = |size| {
        let text =
            scenario(4, &format!("run.duration = '20s'\ndisk.throughput = '400kB/s'\n{}", stored(1, size)));
        run_all(&experiment(&text, &[]), &|_| ())
            .tables
            .warnings()
            .any(|warning| warning.contains("params.timeout"))
    };
    assert_eq!((warns("1MB"), warns("100kB")), (true, false));
}

/// With more than 32 nodes, the leader does not repeat the whole layout at each heartbeat.
#[test]
fn a_node_of_a_large_cluster_has_the_layout_soon_after_a_cut() {
    let keys = "run.duration = '24s'\nfault = [{ kind = 'crash', target = '29', at = '4s', lasts = '1s' }, \
                { kind = 'cut', from = '0', to = '29', both = false, at = '4s', lasts = '13s' }]\n\
                workload = { kind = 'constant', every = '1s', start = '18s', count = 3, timeout = '1s', to = '29', \
                command.sizes = ['9kB'] }";
    assert_eq!(sound(&scenario(40, keys), &[]).numbers["uploads"], 3.0);
}

/// The only voter forgets five seconds of uploads, and its new history passes the old one. The last upload makes nodes report.
#[test]
fn changes_of_the_layout_do_not_hide_that_the_catalogue_is_behind() {
    let uploads = |keys, size| {
        format!(
            "{{ kind = 'constant', {keys}, command = {{ sizes = ['{size}'], uploads = 1.0, files = 10000 }} }}"
        )
    };
    let keys = format!(
        "run.duration = '90s'\nnetwork.latency = '1ms'\nworkload = [{}, {}, {}]\n\
         fault = [{{ kind = 'old-copy', target = '0', at = '10s', lasts = '10s' }}, \
         {{ kind = 'slow', from = '1', to = '0', both = false, by = '400ms', at = '49s' }}]",
        uploads("every = '500ms', start = '2s', stop = '15s', to = '0'", "100kB"),
        uploads("every = '100ms', start = '23s', stop = '45s', to = '0'", "100B"),
        uploads("every = '20s', start = '52s', count = 1, to = '1'", "100kB"),
    );
    let found = findings(&scenario(5, &keys), &[("params.node", "[{ weight = 0 }, { weight = 0 }]")]);
    assert!(found.numbers["orphans"] >= 27.0, "{:?}", found.numbers);
}
