//! `seedbed new --policy KIND NAME`: a policy with its tests, and a scenario that compares it with the built-in ones.

use anyhow::{Result, bail, ensure};
use seedbed_contract::settings::nearest;
use seedbed_runner::registry::Registry;

use super::own_crate::{self, CrateFile, Example, Package, Source};
use super::{Language, python};
use crate::commands::Done;

/// The example of one kind of policy. The tests of `seedbed-scenarios` and of the Python package run these files.
pub(super) struct PolicyTemplate {
    kind: &'static str,
    /// The system that makes the decision, its state machine, and its registration for the real engine.
    system: &'static str,
    core: Package,
    service: Package,
    /// The calls that add the system to a registry, for the simulator alone.
    simulated: &'static str,
    /// Whether the system adds commands for its clients.
    has_commands: bool,
    scenario: &'static str,
    rust: &'static str,
    python: &'static str,
    python_test: &'static str,
}

macro_rules! template {
    ($kind:literal, $system:literal, $simulated:expr) => {
        PolicyTemplate {
            kind: $kind,
            system: $system,
            core: Package {
                mark: "CORE",
                name: concat!("seedbed-core-", $system),
                folder: concat!("core/", $system),
            },
            service: Package {
                mark: "SERVICE",
                name: concat!("seedbed-system-", $system),
                folder: concat!("systems/", $system),
            },
            simulated: $simulated,
            has_commands: true,
            scenario: include_str!(concat!("../../../template/policy/", $kind, "/scenario.toml")),
            rust: include_str!(concat!("../../../template/policy/", $kind, "/policy.rs")),
            python: include_str!(concat!("../../../template/policy/", $kind, "/my_policy.py")),
            python_test: include_str!(concat!("../../../template/policy/", $kind, "/test.py")),
        }
    };
}

const HUB: &str =
    r#"with::<seedbed_core_tasks::cluster::Cluster>("scheduler").with_alias("scheduler", "tasks")"#;
const REPLICA: &str = r#"with::<seedbed_core_documents::replica::Replica>("documents")"#;
const STORE: &str = r#"with::<seedbed_core_files::Files>("files")"#;

static TEMPLATES: [PolicyTemplate; 11] = [
    template!("node", "tasks", HUB),
    template!("queue", "tasks", HUB),
    template!("workflow", "tasks", HUB),
    template!("batch", "tasks", HUB),
    template!("trust", "tasks", HUB),
    template!("eviction", "cache", r#"with::<seedbed_core_cache::Cache>("cache")"#),
    template!("placement", "files", STORE),
    template!("chunker", "files", STORE),
    template!("peer", "documents", REPLICA),
    template!("reconcile", "documents", REPLICA),
    PolicyTemplate {
        has_commands: false,
        ..template!("timeout", "elections", r#"with::<seedbed_core_elections::raft::Raft>("raft")"#)
    },
];

/// What the templates call the policy in scenarios, its module in Python, and its class.
const NAME: &str = "my-policy";
const MODULE: &str = "my_policy";
const CLASS: &str = "MyPolicy";

/// Writes a folder of this name. `seedbed` is the folder or the address of this project's source.
pub(super) fn write(
    kind: &str,
    name: &str,
    language: Option<Language>,
    seedbed: Option<&str>,
    registry: &Registry,
) -> Done {
    let mut decisions = registry.entries().flat_map(|(_, entry)| entry.decisions());
    if let Some(closed) = decisions.find(|decision| decision.kind == kind && decision.is_closed) {
        let built_in = closed.built_in.iter().map(|it| it.name.as_str());
        let names: Vec<&str> = built_in.chain(closed.ready_made.iter().map(|it| it.name.as_str())).collect();
        bail!("`policy.{kind}` takes no policy of your own: choose one of {}", names.join(", "));
    }
    let template = PolicyTemplate::of(kind)?;
    match Language::chosen(language, seedbed, registry)? {
        Language::Python => template.write_python(name, registry),
        Language::Rust => {
            ensure!(!template.has_baseline(name), "`{name}` is a built-in policy: choose another name");
            own_crate::write(Example::Policy(template), name, seedbed, registry)
        }
    }
}

impl PolicyTemplate {
    fn of(kind: &str) -> Result<&'static Self> {
        if let Some(template) = TEMPLATES.iter().find(|template| template.kind == kind) {
            return Ok(template);
        }
        let kinds: Vec<&str> = TEMPLATES.iter().map(|template| template.kind).collect();
        let hint = nearest(kind, kinds.iter().copied())
            .map_or_else(String::new, |near| format!("; did you mean `{near}`?"));
        bail!("unknown kind of policy `{kind}`: expected one of {}{hint}", kinds.join(", "))
    }

    /// This program may lack the system, so only the scenario's sweep knows the built-in policies.
    fn has_baseline(&self, name: &str) -> bool {
        let baselines = self.scenario.split_once(NAME).and_then(|(_, rest)| rest.split_once(']'));
        baselines.is_some_and(|(list, _)| list.split('"').any(|baseline| baseline == name))
    }

    fn write_python(&self, name: &str, registry: &Registry) -> Done {
        let names = python::Names::importable(name)?;
        let python::Names { module, class } = &names;
        let filled = |text: &str| text.replace(MODULE, module).replace(CLASS, class);
        let texts = python::Texts {
            code: filled(self.python),
            scenario: self.scenario.replace(NAME, &format!("{module}.py:{class}")),
            test: filled(self.python_test),
            cluster: None,
        };
        python::write_folder(name, &names, texts, &[format!("run {module}.toml")], registry)
    }

    pub(super) fn crate_files(&self, name: &str, source: &Source) -> Vec<CrateFile> {
        let file = |path: &str, text: &str| CrateFile {
            path: path.replace(NAME, name),
            text: text.replace(NAME, name),
        };
        let manifest = include_str!("../../../template/policy/manifest.toml").replace("SYSTEM", self.system);
        let mut manifest = file("Cargo.toml", &manifest);
        // The paths come last, because they may contain anything.
        for package in [&own_crate::FRAMEWORK, &own_crate::REAL, &self.core, &self.service] {
            manifest.text = source.fill_in(&manifest.text, package);
        }
        let main = include_str!("../../../template/policy/main.rs")
            .replace(
                ".COMMANDS",
                if self.has_commands { ".commands::<seedbed_system_SYSTEM::Command>()" } else { "" },
            )
            .replace("SYSTEM", self.system)
            .replace("SIMULATED", self.simulated);
        vec![
            manifest,
            file("my-policy.toml", self.scenario),
            file("src/main.rs", &main),
            file("src/policy.rs", self.rust),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_crate_has_its_own_name_and_depends_on_one_system() {
        let source = Source::Repository { url: "https://example.org/seedbed".into(), commit: None };
        for template in &TEMPLATES {
            let files = template.crate_files("thesis", &source);
            assert!(files.iter().all(|file| !file.path.contains(NAME) && !file.text.contains(NAME)));
            let lines = files[0].text.lines().filter(|line| !line.contains("optional = true"));
            let packages = lines.filter_map(|line| line.split_once("package = \"")?.1.split('"').next());
            assert_eq!(packages.collect::<Vec<_>>(), ["seedbed-framework", template.core.name]);
            assert!(template.rust.contains(&template.core.name.replace('-', "_")), "{}", template.kind);
        }
    }

    #[test]
    fn a_wrong_kind_and_the_name_of_a_baseline_are_refused() {
        let refusal =
            |kind, name| write(kind, name, None, None, &Registry::default()).err().unwrap().to_string();
        assert!(refusal("nodes", "mine").contains("did you mean `node`?"));
        assert!(refusal("workflow", "heft").contains("is a built-in policy"));
    }
}
