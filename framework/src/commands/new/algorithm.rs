//! `seedbed new --election`, `--consensus`, `--crdt` and `--sync`: an algorithm, a scenario with its rivals, a property test and a cluster file.

use anyhow::{bail, ensure};
use seedbed_runner::registry::Registry;

use super::own_crate::{self, CrateFile, Example, Package, Source};
use super::{Language, python};
use crate::commands::Done;

/// The tests of `seedbed-scenarios` and of the Python package run these files.
pub(super) struct AlgorithmTemplate {
    cores: &'static [Package],
    /// The protocol that runs the algorithm.
    wrapper: &'static str,
    rivals: &'static [Rival],
    scenario: &'static str,
    rust: &'static str,
    python: &'static str,
}

struct Rival {
    name: &'static str,
    protocol: &'static str,
}

pub(super) static ELECTION: AlgorithmTemplate = AlgorithmTemplate {
    cores: &[Package { mark: "ELECTIONS", name: "seedbed-core-elections", folder: "core/elections" }],
    wrapper: "seedbed_core_elections::custom::Node",
    rivals: &[
        Rival { name: "raft", protocol: "seedbed_core_elections::raft::Raft" },
        Rival { name: "bully", protocol: "seedbed_core_elections::bully::Bully" },
        Rival { name: "ring", protocol: "seedbed_core_elections::ring::Ring" },
    ],
    scenario: include_str!("../../../template/election/scenario.toml"),
    rust: include_str!("../../../template/election/algorithm.rs"),
    python: include_str!("../../../template/election/my_algorithm.py"),
};

pub(super) static CONSENSUS: AlgorithmTemplate = AlgorithmTemplate {
    cores: &[Package { mark: "KV", name: "seedbed-core-kv", folder: "core/kv" }],
    wrapper: "seedbed_core_kv::custom::Node",
    rivals: &[Rival { name: "kv", protocol: "seedbed_core_kv::Kv" }],
    scenario: include_str!("../../../template/consensus/scenario.toml"),
    rust: include_str!("../../../template/consensus/algorithm.rs"),
    python: include_str!("../../../template/consensus/my_algorithm.py"),
};

pub(super) static CRDT: AlgorithmTemplate = AlgorithmTemplate {
    cores: &[
        Package { mark: "CRDT", name: "seedbed-core-crdt", folder: "core/crdt" },
        Package { mark: "DOCUMENTS", name: "seedbed-core-documents", folder: "core/documents" },
    ],
    wrapper: "seedbed_core_crdt::Replica",
    rivals: &[Rival { name: "documents", protocol: "seedbed_core_documents::replica::Replica" }],
    scenario: include_str!("../../../template/crdt/scenario.toml"),
    rust: include_str!("../../../template/crdt/algorithm.rs"),
    python: include_str!("../../../template/crdt/my_algorithm.py"),
};

static DELTA: AlgorithmTemplate = AlgorithmTemplate {
    wrapper: "seedbed_core_crdt::custom::Node",
    scenario: include_str!("../../../template/sync/delta/scenario.toml"),
    rust: include_str!("../../../template/sync/delta/algorithm.rs"),
    python: include_str!("../../../template/sync/delta/my_algorithm.py"),
    ..CRDT
};

static RUMOUR: AlgorithmTemplate = AlgorithmTemplate {
    scenario: include_str!("../../../template/sync/rumour/scenario.toml"),
    rust: include_str!("../../../template/sync/rumour/algorithm.rs"),
    python: include_str!("../../../template/sync/rumour/my_algorithm.py"),
    ..DELTA
};

/// The template of `--sync` with this name.
pub(super) fn of_sync(kind: &str) -> anyhow::Result<&'static AlgorithmTemplate> {
    match kind {
        "delta" => Ok(&DELTA),
        "rumour" => Ok(&RUMOUR),
        _ => bail!("there is no example `{kind}`: choose `delta` or `rumour`"),
    }
}

/// What the templates call the algorithm in scenarios, its module in Python, and its class.
const NAME: &str = "my-algorithm";
const MODULE: &str = "my_algorithm";
const CLASS: &str = "MyAlgorithm";
const CLUSTER: &str = include_str!("../../../template/algorithm/cluster.toml");
pub(super) const CLUSTER_FILE: &str = "cluster.toml";

impl AlgorithmTemplate {
    /// Writes a folder of this name. `seedbed` is the folder or the address of this project's source.
    pub(super) fn write(
        &'static self,
        name: &str,
        language: Option<Language>,
        seedbed: Option<&str>,
        registry: &Registry,
    ) -> Done {
        ensure!(
            !name.eq_ignore_ascii_case("cluster"),
            "the folder gets a file {CLUSTER_FILE} anyway: choose another name"
        );
        match Language::chosen(language, seedbed, registry)? {
            Language::Python => self.write_python(name, registry),
            Language::Rust => {
                ensure!(
                    self.rivals.iter().all(|rival| rival.name != name),
                    "`{name}` is a built-in protocol: choose another name"
                );
                own_crate::write(Example::Algorithm(self), name, seedbed, registry)
            }
        }
    }

    fn write_python(&self, name: &str, registry: &Registry) -> Done {
        let mut names = python::Names::importable(name)?;
        // The template may have a type of that name, such as `Vote`.
        let definitions = ["class NAME(", "class NAME:", "\nNAME = "];
        if definitions.iter().any(|form| self.python.contains(&form.replace("NAME", &names.class))) {
            names.class += "Node";
        }
        let python::Names { module, class } = &names;
        let filled = |text: &str| {
            text.replace(MODULE, module).replace(CLASS, class).replace(NAME, &format!("{module}.py:{class}"))
        };
        let texts = python::Texts {
            code: filled(self.python),
            scenario: filled(self.scenario),
            test: filled(include_str!("../../../template/algorithm/test.py")),
            cluster: Some(filled(CLUSTER)),
        };
        python::write_folder(name, &names, texts, &[format!("run {module}.toml")], registry)
    }

    pub(super) fn crate_files(&self, name: &str, source: &Source) -> Vec<CrateFile> {
        let file = |path: &str, text: &str| CrateFile {
            path: path.replace(NAME, name),
            text: text.replace(NAME, name),
        };
        let of_cores = |value: fn(&Package) -> &str| {
            self.cores
                .iter()
                .map(|core| format!("{} = {{ {} }}", core.name, value(core)))
                .collect::<Vec<_>>()
                .join("\n")
        };
        let manifest = |path: &str, text: &str| {
            let text = text
                .replace("CORES", &of_cores(|core| core.mark))
                .replace("OPTIMISED", &of_cores(|_| "opt-level = 1"));
            let mut manifest = file(path, &text);
            // The paths come last, because they may contain anything.
            for package in [&own_crate::FRAMEWORK, &own_crate::REAL].into_iter().chain(self.cores) {
                manifest.text = source.fill_in(&manifest.text, package);
            }
            manifest
        };
        let rivals =
            self.rivals.iter().map(|Rival { name, protocol }| format!(".protocol::<{protocol}>(\"{name}\")"));
        let rivals = include_str!("../../../template/algorithm/rivals/lib.rs")
            .replace("RIVALS", &rivals.collect::<Vec<_>>().join("\n        "));
        let main = include_str!("../../../template/algorithm/main.rs").replace("WRAPPER", self.wrapper);
        vec![
            manifest("Cargo.toml", include_str!("../../../template/algorithm/manifest.toml")),
            manifest("rivals/Cargo.toml", include_str!("../../../template/algorithm/rivals/manifest.toml")),
            file("rivals/src/lib.rs", &rivals),
            file("my-algorithm.toml", self.scenario),
            file(CLUSTER_FILE, CLUSTER),
            file("src/main.rs", &main),
            file("src/algorithm.rs", self.rust),
        ]
    }
}
