//! The scenarios and clusters that are built in can be loaded, with the files that they name.

use std::path::Path;

use seedbed_real::deploy::{ClusterPlan, Home, NodePlan};
use seedbed_runner::experiment::{Experiment, Request};
use seedbed_runner::library::find;
use seedbed_scenarios::{CLUSTERS, SCENARIOS};

#[test]
fn every_scenario_loads_by_its_name_with_the_files_that_it_names() {
    for scenario in SCENARIOS {
        let loaded = Experiment::load(
            Path::new(scenario.name),
            &seedbed_full::protocols::built_in(),
            Request::default(),
        );
        let experiment = loaded.unwrap_or_else(|report| panic!("{report}"));
        assert_eq!(experiment.name(), scenario.name);
    }
    let quickstart = find(SCENARIOS, "quickstart").expect("it is there");
    assert_eq!(quickstart.data().map(|file| file.name).collect::<Vec<_>>(), ["data/aws-one-way-ms.csv"]);
}

#[test]
fn a_scenario_of_ones_own_can_name_a_built_in_map() {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join("own-map.toml");
    let own = find(SCENARIOS, "quickstart").expect("it is there").text;
    for (map, is_found) in [("data/aws-one-way-ms.csv", true), ("data/none.csv", false)] {
        std::fs::write(&path, own.replace("data/aws-one-way-ms.csv", map)).unwrap();
        let loaded = Experiment::load(&path, &seedbed_full::protocols::built_in(), Request::default());
        assert_eq!(loaded.is_ok(), is_found, "{map}: {:?}", loaded.err().map(|report| report.to_string()));
    }
}

#[test]
fn every_cluster_loads_by_its_name() {
    assert!(CLUSTERS.len() >= 3);
    for cluster in CLUSTERS {
        let plan = ClusterPlan::load(Path::new(cluster.name), &[], &seedbed_full::protocols::built_in());
        assert!(plan.is_ok(), "{}: {}", cluster.name, plan.unwrap_err());
    }
}

#[test]
fn members_share_a_secret_that_is_drawn_once() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("secret");
    let _ = std::fs::remove_dir_all(&folder);
    let (home, registry) = (Home::at(&folder), seedbed_full::protocols::built_in());
    let _lock = home.lock().unwrap();
    let path = folder.join("pair.toml");
    let secrets = |text: &str| -> Vec<String> {
        std::fs::write(&path, format!("protocol = \"documents\"\nnodes = 2\n{text}")).unwrap();
        let plan = ClusterPlan::load(&path, &[], &registry).unwrap();
        home.settle(&plan, &registry).unwrap();
        let nodes = home.nodes(&registry).unwrap().into_iter();
        let table = |node: NodePlan| node.file.params.and_then(|params| params.table().cloned()).unwrap();
        nodes.map(|node| table(node).find("secret").unwrap().value.to_string()).collect()
    };
    let drawn = secrets("");
    assert!(drawn[0].len() > 60 && drawn[0] == drawn[1], "{drawn:?}");
    assert_eq!(secrets("params.every = \"3s\""), drawn);
    assert_eq!(secrets("params.secret = \"ours\""), ["\"ours\"", "\"ours\""]);
}
