//! The sources of the four cores keep their protocols apart from their experiments, in folders that a reader can take in.

use std::fs;
use std::path::{Path, PathBuf};

const CORES: [&str; 4] = ["documents", "elections", "files", "tasks"];
const ENTRIES_MAX: usize = 20;

/// Documented paths and digests tie these to the keys of workloads, preloaded documents, simulated clients and saboteurs.
const EXCEPTIONS: [&str; 6] = [
    "documents/src/replica/mod.rs",
    "documents/src/replica/parameters.rs",
    "files/src/node.rs",
    "files/src/parameters.rs",
    "tasks/src/cluster/mod.rs",
    "tasks/src/cluster/parameters.rs",
];

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../core")
}

fn below(folder: PathBuf) -> Vec<PathBuf> {
    let mut paths = vec![folder.clone()];
    if folder.is_dir() {
        paths.extend(fs::read_dir(folder).unwrap().flat_map(|entry| below(entry.unwrap().path())));
    }
    paths
}

fn sources() -> impl Iterator<Item = PathBuf> {
    CORES.iter().flat_map(|core| below(root().join(core).join("src")))
}

#[test]
fn only_lib_and_subject_name_the_experiment() {
    let may_name = |path: &Path| {
        path.iter().any(|part| part == "experiment" || part == "lib.rs" || part == "subject.rs")
    };
    let naming =
        sources().filter(|path| path.is_file() && fs::read_to_string(path).unwrap().contains("experiment::"));
    let mut found: Vec<PathBuf> = naming.map(|path| path.strip_prefix(root()).unwrap().into()).collect();
    found.retain(|path| !may_name(path));
    found.sort();
    assert_eq!(found, EXCEPTIONS.map(PathBuf::from));
}

#[test]
fn no_folder_is_crowded() {
    for folder in sources().filter(|path| path.is_dir()) {
        assert!(fs::read_dir(&folder).unwrap().count() <= ENTRIES_MAX, "{}", folder.display());
    }
}

#[test]
fn the_files_to_read_first_exist() {
    for folder in CORES.map(|core| root().join(core).join("src")) {
        let text = fs::read_to_string(folder.join("lib.rs")).unwrap();
        for number in 1..=3 {
            let (_, rest) = text.split_once(&format!("//! {number}. `")).unwrap();
            let file = folder.join(rest.split('`').next().unwrap());
            assert!(file.is_file(), "{}", file.display());
        }
    }
}
