//! `[policy]` in cluster and node files.
//!
//! The files of nodes, the settings for machines that join, and backups hold the table as `params.policy`. So a file has it there
//! once it is read.

use std::path::Path;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::policy::{Decision, Policies};
use seedbed_contract::settings::{self, Node, Problem, Problems, Spanned, Value};
use seedbed_runner::format::{Document, Report};
use seedbed_runner::registry::Registry;
use seedbed_runner::registry::entry::Entry;
use seedbed_runner::registry::policies::{BoundEntry, refuse_outside_simulator};
use seedbed_runner::scenario::PolicySpec;

use super::epoch::Epochs;
use super::format::DataFormat;
use super::service::{self, Run};
use super::{NodeFile, NodePlan};

impl NodePlan {
    /// The custom policies on which the data of a service depend, in a stable form: one line each, with name, version and parameters.
    #[must_use]
    pub fn agreed_policies(&self, service: &str) -> &[String] {
        self.policies.get(service).map_or(&[], |policies| &policies.0)
    }
}

impl NodeFile {
    /// Checks that this program has the file's policies, and that the data of a node were written with them. It changes nothing.
    ///
    /// # Errors
    /// Which policy is missing, or how they differ.
    pub fn check_policies(&self, data: &Path, registry: &Registry) -> Result<(), String> {
        for run in self.protocols() {
            let agreed = AgreedPolicies::of_run(run, registry)
                .map_err(|problems| problems.to_string().trim_end().to_owned())?;
            let folder = run.service.map_or_else(|| data.to_owned(), |name| service::folder(data, name));
            agreed.check(&folder, run.protocol)?;
        }
        Ok(())
    }

    /// Leaves out services whose policies are invalid: reading the file reports those.
    pub(super) fn policies_by_service(&self, registry: &Registry) -> OrderedMap<String, AgreedPolicies> {
        let of_service =
            |run: Run<'_>| Some((run.service?.to_owned(), AgreedPolicies::of_run(run, registry).ok()?));
        self.protocols().filter_map(of_service).collect()
    }
}

/// Moves a top-level `[policy]` among the parameters. `[service.NAME.policy]` gets there like any other key of a service.
pub(super) fn move_into_params(document: &mut Document) -> Result<(), Report> {
    let Some(root) = document.root().table() else { return Ok(()) };
    let Some(policy) = root.find(PolicySpec::KEY).cloned() else { return Ok(()) };
    settings::read::<PolicySpec>(&policy).map_err(|problems| document.report(problems))?;
    if root.find("service").is_some() {
        let problem = Problem::new(policy.span, "a cluster with services has no policies of its own");
        return Err(document.report(problem.help("write them in `[service.NAME.policy]`").into()));
    }
    if let Some(other) = root.find("params").and_then(|params| params.table()?.find(PolicySpec::KEY)) {
        let problem = Problem::new(other.span, "`params.policy` cannot be combined with `[policy]`");
        return Err(document.report(problem.help("remove one of them").into()));
    }
    document.remove(PolicySpec::KEY);
    document.set_node(&Spanned { span: policy.span, value: format!("params.{}", PolicySpec::KEY) }, policy)
}

/// Takes the policies out of a protocol's parameters, and returns the protocol with them.
pub(super) fn bind<'a>(
    entry: &'a dyn Entry,
    params: &mut Node,
    registry: &Registry,
) -> Result<BoundEntry<'a>, Problems> {
    let mut spec = PolicySpec::default();
    // A protocol may have an ordinary parameter of this name.
    if let Value::Table(table) = &mut params.value
        && let Some(written) = table.find(PolicySpec::KEY)
        && written.table().is_some()
        && !entry.decisions().is_empty()
    {
        spec = settings::read(written)?;
        table.remove(PolicySpec::KEY);
    }
    refuse_outside_simulator(registry, entry, &spec)?;
    let bound = registry.bind(entry, &spec)?;
    spec.set_built_in(entry, params)?;
    Ok(bound)
}

/// The custom policies on which all members and their data must agree. Each is one line, with name, version and parameters.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(super) struct AgreedPolicies(pub(super) Vec<String>);

impl AgreedPolicies {
    pub(super) fn of(policies: &Policies, decisions: &[Decision]) -> Self {
        let is_local =
            |kind: &str| decisions.iter().any(|decision| decision.kind == kind && decision.is_local);
        let agreed = policies.identities().filter(|identity| !is_local(&identity.kind));
        // This is a stored format, so it does not use the wording of messages.
        Self(
            agreed
                .map(|it| {
                    format!(
                        "{} = {}, version {}, {}",
                        it.kind,
                        Value::Text(it.name.clone()),
                        it.version,
                        Value::from(&it.params)
                    )
                })
                .collect(),
        )
    }

    pub(super) fn of_run(run: Run<'_>, registry: &Registry) -> Result<Self, Problems> {
        let Some(entry) = registry.find(run.protocol) else { return Ok(Self::default()) };
        let bound = bind(entry, &mut registry.params(run.protocol, run.params), registry)?;
        Ok(Self::of(&bound.entry().policies(), &entry.decisions()))
    }

    /// Checks that the data of `protocol` in this folder, if there are any, were written with these policies.
    pub(super) fn check(&self, folder: &Path, protocol: &str) -> Result<(), String> {
        // The node reports any other trouble with the file when it opens its data.
        let Ok(DataFormat { policies: stored, .. }) = DataFormat::check(folder, protocol, (0, u16::MAX))
        else {
            return Ok(());
        };
        // A folder of the first release has an epoch, but no format.
        let is_new = !DataFormat::is_in(folder) && !Epochs::is_in(folder);
        if is_new || stored == *self {
            return Ok(());
        }
        Err(format!(
            "{} was written with {stored}, but this program and file have {self}. Nothing was changed: use the program and the \
             `[policy]` that wrote the data, or a new folder",
            folder.display()
        ))
    }
}

impl std::fmt::Display for AgreedPolicies {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.0.as_slice() {
            [] => f.write_str("built-in policies"),
            [only] => write!(f, "the policy `{only}`"),
            all => write!(f, "the policies `{}`", all.join("` and `")),
        }
    }
}

/// What a node calls its protocol when it connects, so that nodes with other policies refuse it.
pub(super) fn protocol_in_hello(protocol: &str, AgreedPolicies(lines): &AgreedPolicies) -> String {
    if lines.is_empty() {
        return protocol.into();
    }
    // A hello is short, and parameters may be long.
    format!("{protocol} with custom policies {:08x}", crc32c::crc32c(lines.join("\n").as_bytes()))
}

#[cfg(test)]
mod tests {
    use seedbed_runner::common::scratch::Scratch;

    use super::*;

    #[test]
    fn a_folder_of_the_first_release_has_built_in_policies() {
        let scratch = Scratch::new().unwrap();
        let custom = AgreedPolicies(vec!["node = \"mine\", version 1, {}".into()]);
        assert_eq!(custom.check(scratch.path(), "scheduler"), Ok(()));
        std::fs::write(scratch.path().join("epoch"), "1 0").unwrap();
        assert!(
            custom.check(scratch.path(), "scheduler").unwrap_err().contains("written with built-in policies")
        );
        assert_eq!(AgreedPolicies::default().check(scratch.path(), "scheduler"), Ok(()));
    }
}
