//! The policies that files can name, and how a protocol gets them.

use std::path::Path;
use std::sync::{Mutex, MutexGuard, PoisonError};

use seedbed_contract::MetricKind;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::policy::{Decision, Definition, Key, KindOf, Policies, Policy};
use seedbed_contract::settings::{Node, Problem, Problems, Setting, Spanned, Table, Value};
use seedbed_sim::distribution::Files;

use super::Registry;
use super::entry::Entry;
use super::guests::{GuestName, load_problem};
use super::scenario_files::Beside;
use crate::format;
use crate::scenario::{PolicyChoice, PolicySpec};

/// The policies of a registry.
#[derive(Default)]
pub(super) struct Known {
    registered: Vec<Definition>,
    /// The guests that files have named so far, by these names.
    guests: Mutex<OrderedMap<String, Vec<Definition>>>,
}

impl Known {
    fn guests(&self) -> MutexGuard<'_, OrderedMap<String, Vec<Definition>>> {
        self.guests.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A protocol with the custom policies that a file has chosen for it.
pub struct BoundEntry<'a> {
    registered: &'a dyn Entry,
    with_policies: Option<Box<dyn Entry>>,
}

impl<'a> BoundEntry<'a> {
    /// The protocol. Its configurations have the policies, and its metrics include theirs.
    #[must_use]
    pub fn entry(&self) -> &dyn Entry {
        self.with_policies.as_deref().unwrap_or(self.registered)
    }

    /// The same for as long as the registry lives. The memory is never freed.
    #[must_use]
    pub fn leak(self) -> &'a dyn Entry {
        match self.with_policies {
            Some(entry) => Box::leak(entry),
            None => self.registered,
        }
    }
}

impl std::fmt::Debug for BoundEntry<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("BoundEntry").field(&self.entry().policies()).finish()
    }
}

impl Registry {
    /// Adds the policy `P` of the kind `K`, which is a trait object. A name given before means this one from now on.
    #[must_use]
    #[track_caller]
    pub fn with_policy<K: KindOf<P> + ?Sized, P: Policy>(self) -> Self {
        self.with_policy_definition(Definition::of::<K, P>())
    }

    /// The same for a policy whose type is erased.
    #[must_use]
    pub fn with_policy_definition(mut self, definition: Definition) -> Self {
        let registered = &mut self.policies.registered;
        registered.retain(|known| known.kind != definition.kind || known.name != definition.name);
        registered.push(definition);
        self
    }

    /// The ready-made and the registered policies for a decision.
    pub fn policies_for<'a>(
        &'a self,
        decision: &'a Decision,
    ) -> impl Iterator<Item = &'a Definition> + Clone {
        let registered = if decision.is_closed { &[] } else { self.policies.registered.as_slice() };
        decision.ready_made.iter().chain(registered).filter(|it| it.kind == decision.kind)
    }

    /// Loads a guest in `folder` as a policy of the first kind that it fits.
    #[must_use]
    pub fn load_any_policy(&self, guest: GuestName<'_>, folder: &Path) -> Option<Definition> {
        let loader = self.loader()?;
        let files = Beside::new(folder, false);
        let mut decisions =
            self.entries().flat_map(|(_, entry)| entry.decisions()).filter(|it| !it.is_closed);
        decisions.find_map(|decision| loader.load_policy(decision.kind, guest, folder, &files).ok())
    }

    /// Loads a guest whose file is in `folder`. From now on, `name` means it.
    pub(crate) fn load_policy(
        &self,
        kind: &'static str,
        name: &Spanned<String>,
        guest: GuestName<'_>,
        folder: &Path,
        files: &dyn Files,
    ) -> Result<(), Problem> {
        let loaded = self.loader_for(name)?.load_policy(kind, guest, folder, files);
        let definition = loaded.map_err(|text| load_problem(name, &text))?;
        let mut guests = self.policies.guests();
        // One class may be a policy of several kinds.
        let of_name = guests.entry(name.value.clone()).or_default();
        of_name.retain(|known| known.kind != kind);
        of_name.push(definition);
        Ok(())
    }

    /// The policy that a name means, or `None` for a built-in one.
    pub(crate) fn find_policy(
        &self,
        decision: &Decision,
        name: &Spanned<String>,
    ) -> Result<Option<Definition>, Problem> {
        let kind = decision.kind;
        let guests = self.policies.guests();
        let loaded = guests.get(name.as_str()).into_iter().flatten().filter(|it| it.kind == kind);
        let found: Vec<&Definition> =
            self.policies_for(decision).filter(|it| it.name == name.value).chain(loaded).collect();
        match (decision.is_built_in(name), found.as_slice()) {
            (true, []) => Ok(None),
            (false, [only]) => Ok(Some((*only).clone())),
            (false, []) => {
                let built_in = decision.built_in.iter().map(|it| it.name.as_str());
                let names = built_in.chain(self.policies_for(decision).map(|it| it.name.as_str()));
                let unknown = Problem::unknown(name.span, &format!("{kind} policy"), name, names);
                Err(match decision.is_closed {
                    true if GuestName::parse(name).is_some() => {
                        unknown.help(format!("`policy.{kind}` takes no policy of your own"))
                    }
                    true => unknown,
                    false => unknown.help(
                        "a policy in Rust needs the program that registers it; name one in Python as `mine.py:Mine`",
                    ),
                })
            }
            _ => {
                let message =
                    format!("`{}` is both a built-in {kind} policy and one of this program", name.value);
                Err(Problem::new(name.span, message).help("give your policy another `NAME`"))
            }
        }
    }

    /// Gives a protocol the custom policies of a table. For the built-in ones, see [`PolicySpec::set_built_in`].
    ///
    /// # Errors
    /// A kind, a name or a parameter is wrong.
    pub fn bind<'a>(&self, registered: &'a dyn Entry, spec: &PolicySpec) -> Result<BoundEntry<'a>, Problems> {
        let mut policies = Policies::default();
        for PolicyChoice { kind, name } in &spec.choices {
            let Some(definition) = self.find_policy(&decision_of(registered, kind)?, name)? else { continue };
            if let Some(word) = definition.metrics.iter().find(|metric| metric.yields == MetricKind::Word) {
                let message = format!("the policy's metric `{}` is a word", word.name);
                return Err(Problem::new(name.span, message).expected("numbers, samples or series").into());
            }
            let none = Node { span: name.span, value: Value::Table(Table::default()) };
            policies.choose(&definition, spec.params.find(kind).unwrap_or(&none))?;
        }
        let is_custom = |kind: &str| policies.identities().any(|identity| identity.kind == kind);
        if let Some(unused) = spec.params.entries().iter().find(|entry| !is_custom(&entry.key)) {
            let message = format!("`policy.{}` names no policy that takes these parameters", unused.key);
            let decision = registered.decisions().into_iter().find(|decision| decision.kind == unused.key);
            let help = decision.as_ref().map_or_else(|| BUILT_IN_PARAMS.into(), help_on_unused_params);
            return Err(Problem::new(unused.span, message).help(help).into());
        }
        if policies.is_empty() {
            return Ok(BoundEntry { registered, with_policies: None });
        }
        let loader = if spec.guest().is_some() { self.loader().cloned() } else { None };
        let entry =
            registered.with_policies(policies, loader).expect("a protocol with decisions takes policies");
        Ok(BoundEntry { registered, with_policies: Some(entry) })
    }
}

const BUILT_IN_PARAMS: &str = "built-in policies have their parameters in `[params]`; your own policy must declare them in its `Params`";

/// The advice if no chosen policy of this decision takes parameters.
pub(crate) fn help_on_unused_params(decision: &Decision) -> String {
    if !decision.is_closed && !decision.built_in.is_empty() {
        return BUILT_IN_PARAMS.into();
    }
    let with_params = decision.ready_made.iter().filter(|it| it.params != <()>::shape());
    let names: Vec<String> = with_params.map(|it| format!("`{}`", it.name)).collect();
    match (names.is_empty(), decision.is_closed) {
        (true, true) => format!("no {} policy has parameters: remove them", decision.kind),
        (true, false) => BUILT_IN_PARAMS.into(),
        (false, _) => {
            format!("set `policy.{}` to a policy with parameters: {}", decision.kind, names.join(" or "))
        }
    }
}

/// Checks that the real engine and deployed nodes can run these policies of a protocol.
///
/// # Errors
/// One of them is in Python, or its decision is only simulated.
pub fn refuse_outside_simulator(
    registry: &Registry,
    entry: &dyn Entry,
    spec: &PolicySpec,
) -> Result<(), Problem> {
    for decision in entry.decisions() {
        let Some(PolicyChoice { name, .. }) = spec.choice(decision.kind) else { continue };
        if decision.is_closed {
            // An unknown name must not get the advice to write the policy in Rust.
            registry.find_policy(&decision, name)?;
        }
        if let Some(reason) = decision.only_simulated.filter(|_| !decision.is_built_in(name)) {
            let message =
                format!("the {} policy `{}` runs only in the simulator: {reason}", decision.kind, name.value);
            let help = format!("remove `policy.{}` and its parameters", decision.kind);
            return Err(Problem::new(name.span, message).help(help));
        }
    }
    spec.refuse_guests()
}

/// The decision that a key of `[policy]` names.
pub(crate) fn decision_of(entry: &dyn Entry, kind: &Spanned<String>) -> Result<Decision, Problem> {
    let mut decisions = entry.decisions();
    match decisions.iter().position(|decision| decision.kind == kind.value) {
        Some(position) => Ok(decisions.swap_remove(position)),
        None if decisions.is_empty() => {
            Err(Problem::new(kind.span, "this protocol takes no policies")
                .help("see docs/policies/README.md"))
        }
        None => Err(Problem::unknown(kind.span, "kind of policy", kind, decisions.iter().map(|it| it.kind))),
    }
}

impl PolicySpec {
    /// The first of its names that is a guest's.
    pub(crate) fn guest(&self) -> Option<&Spanned<String>> {
        self.names().find(|name| GuestName::parse(name).is_some())
    }

    /// Whether the real engine takes any policy of the chosen kinds, even one that no deployed node would take.
    pub(crate) fn suits_real_experiment(&self, entry: &dyn Entry) -> bool {
        self.choices
            .iter()
            .all(|choice| decision_of(entry, &choice.kind).is_ok_and(|decision| decision.takes_real_guests))
    }

    /// Checks that its policies can run outside the simulator.
    ///
    /// # Errors
    /// One of them is in Python.
    pub fn refuse_guests(&self) -> Result<(), Problem> {
        let Some(name) = self.guest() else { return Ok(()) };
        let message = "a policy in Python runs only in the simulator: real nodes must repeat its decisions, and nothing \
                       ensures that they have the same code, interpreter and libraries";
        Err(Problem::new(name.span, message).help("write the policy in Rust: see docs/policies/deploying.md"))
    }

    /// Writes the names of its built-in policies to the parameters of a deployed node.
    ///
    /// # Errors
    /// The parameters say something that the policies would ignore, or a built-in policy is not a parameter.
    pub fn set_built_in(&self, entry: &dyn Entry, params: &mut Node) -> Result<(), Problem> {
        for PolicyChoice { kind, name } in &self.choices {
            let decision = decision_of(entry, kind)?;
            let is_built_in = decision.is_built_in(name);
            let tuned_by = if is_built_in { &[] } else { decision.tuned_by.as_slice() };
            for key in decision.key.iter().chain(tuned_by) {
                if let Key::Param(path) = key
                    && let Some(written) = format::find_path(params, path)
                    && written.text() != Some(name.as_str())
                {
                    let message = format!("`{key}` has no effect: `policy.{}` replaces it", kind.value);
                    return Err(Problem::new(written.span, message).help("remove one of them"));
                }
            }
            match decision.key {
                Some(Key::Param(path)) if is_built_in => format::set_path(params, path, name)?,
                Some(_) if is_built_in => {
                    let message = format!("each request names its own built-in {} policy", kind.value);
                    return Err(Problem::new(name.span, message).help("remove this key"));
                }
                _ => {}
            }
        }
        Ok(())
    }
}
