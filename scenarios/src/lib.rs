//! The built-in scenarios and clusters. They are part of the program, which needs no checkout to run them.

use seedbed_runner::library::{Builtin, Library};

macro_rules! texts {
    ($($folder:literal as $prefix:literal: [$($name:literal)*])*) => {
        &[$($(Builtin { name: concat!($prefix, $name), text: include_str!(concat!($folder, $name, ".toml")) },)*)*]
    };
}

/// Every built-in scenario in the order of their names, and then the recipes of the manual.
pub const SCENARIOS: &[Builtin] = texts![
    "../" as "": [
    "batch-heuristics"
    "cache-faults"
    "cache-policies"
    "cache-scale"
    "chunks-faithful"
    "chunks-silent-loss"
    "dag-churn-trust"
    "dag-workflows"
    "distri-db"
    "distri-flaws"
    "distri-load"
    "districloud-distribution"
    "districloud-flaws"
    "districloud-trust"
    "edges-flaws"
    "election-partitions"
    "election-raft-figure-16"
    "election-raft-timeouts"
    "election-split-votes"
    "files-chunk-lengths"
    "files-chunk-size"
    "files-codes"
    "files-durability"
    "files-faults"
    "files-multipart"
    "files-published"
    "files-repair"
    "files-year"
    "hub-failover"
    "kv-faults"
    "kv-figure-16"
    "kv-flaws"
    "kv-old-copies"
    "quickstart"
    "scheduler-scale"
    "services-faults"
    "shares-faults"
    "swim-lifeguard"
    "sync-bytes"
    "sync-conflicts"
    "sync-flaws"
    "sync-forged"
    "sync-old-copies"
    "sync-overlays"
    "sync-partition"
    "sync-quorums"
    "sync-skew"
    "sync-staleness"
    "sync-tombstones"
    "template"
    "trust-saboteurs"
    "trust-whitewash"
    ]
    "../recipes/" as "recipe-": [
    "chunk-size"
    "commit-by-size"
    "election-loss"
    "election-partition"
    "election-timeouts"
    "failover-by-size"
    "file-availability"
    "hedged-reads"
    "hot-file"
    "large-blocks"
    "lazy-repair"
    "leader-availability"
    "load-balancing"
    "master-bottleneck"
    "offloading"
    "placement"
    "priority-classes"
    "queue-order"
    "quorum-latency"
    "repair-time"
    "scalability"
    "stale-reads"
    "sync-loss"
    "sync-traffic"
    "topology"
    "unequal-machines"
    "upload-latency"
    "worker-crashes"
    ]
];

/// Every built-in cluster, in the order of their names.
pub const CLUSTERS: &[Builtin] =
    texts!["../clusters/" as "": ["cloud" "compute" "documents" "elections" "files" "kv"]];

/// All of it, for a registry.
pub const LIBRARY: Library =
    Library { scenarios: SCENARIOS, clusters: CLUSTERS, larger_program: WITH_REAL_ENGINE };

const WITH_REAL_ENGINE: &str = "build `seedbed` with its feature `real`";

#[cfg(test)]
mod tests {
    use std::path::{Path, PathBuf};

    use seedbed_runner::library::find;

    use super::*;

    /// The names of the files in a folder of this crate that end in `.toml`, but for its manifest.
    fn there(folder: &str) -> Vec<String> {
        let entries = std::fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join(folder));
        let paths =
            entries.expect("the folder is there").map(|entry| entry.expect("it can be listed").path());
        let is_meant = |path: &PathBuf| {
            path.extension().is_some_and(|end| end == "toml") && !path.ends_with("Cargo.toml")
        };
        let names = paths.filter(is_meant).filter_map(|path| Some(path.file_stem()?.to_str()?.to_owned()));
        let mut names: Vec<String> = names.collect();
        names.sort();
        names
    }

    fn names(texts: &[Builtin]) -> Vec<&str> {
        texts.iter().map(|text| text.name).collect()
    }

    #[test]
    fn the_program_holds_every_scenario_and_cluster_of_the_folder() {
        let recipes = there("recipes").into_iter().map(|name| format!("recipe-{name}"));
        assert_eq!(names(SCENARIOS), there(".").into_iter().chain(recipes).collect::<Vec<_>>());
        assert_eq!(names(CLUSTERS), there("clusters"));
    }

    #[test]
    fn the_built_in_map_is_a_copy_of_that_in_the_folder() {
        let quickstart = find(SCENARIOS, "quickstart").expect("it is built in");
        let maps: Vec<&str> = quickstart.data().map(|map| map.text).collect();
        assert_eq!(maps, [include_str!("../data/aws-one-way-ms.csv")]);
    }
}
