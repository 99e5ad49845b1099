//! The decisions that a protocol leaves to policies, and its built-in policies for them.

use std::fmt;

use super::{Definition, Kind};
use crate::settings::{Setting, Shape};

/// Declares a key of `[policy]`: see [`Subject::decisions`](crate::Subject::decisions).
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Decision {
    /// The key.
    pub kind: &'static str,
    /// What is decided, such as "which worker gets a task".
    pub about: &'static str,
    /// The policies that the protocol has itself.
    pub built_in: Vec<BuiltIn>,
    /// The older key that takes the names of the built-in policies, if there is one.
    pub key: Option<Key>,
    /// The other keys that only built-in policies follow.
    pub tuned_by: Vec<Key>,
    /// Further policies that come with the protocol, and that it gets like custom ones.
    pub ready_made: Vec<Definition>,
    /// See [`local`](Self::local).
    pub is_local: bool,
    /// Whether an experiment on the real engine takes a policy in Python for this decision.
    #[doc(hidden)]
    pub takes_real_guests: bool,
    /// See [`closed`](Self::closed).
    pub is_closed: bool,
    /// See [`simulated_only`](Self::simulated_only).
    pub only_simulated: Option<&'static str>,
}

/// A policy that a protocol has itself.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct BuiltIn {
    /// The name in `[policy]`.
    pub name: String,
    /// One line about the policy.
    pub about: String,
}

/// A key among the settings of a protocol. Dots lead into tables.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum Key {
    /// In `[params]`.
    Param(&'static str),
    /// In each `[workload.command]`.
    Command(&'static str),
}

impl Decision {
    /// The decision that policies of the kind `K` make.
    #[must_use]
    pub const fn new<K: Kind + ?Sized>(about: &'static str) -> Self {
        Self {
            kind: K::NAME,
            about,
            built_in: Vec::new(),
            key: None,
            tuned_by: Vec::new(),
            ready_made: Vec::new(),
            is_local: false,
            takes_real_guests: false,
            is_closed: false,
            only_simulated: None,
        }
    }

    /// Makes the names of `T` the built-in policies. Choosing one of them writes its name to `key`.
    ///
    /// `T` is declared with [`choice!`](crate::choice!), or with [`variants!`](crate::variants!) if `key` is its tag.
    #[must_use]
    pub fn chosen_by<T: Setting>(self, key: Key) -> Self {
        Self { key: Some(key), ..self.with_names_of(&T::shape()) }
    }

    fn with_names_of(self, shape: &Shape) -> Self {
        match shape {
            Shape::Choice(choices) => {
                choices.iter().fold(self, |all, it| all.with_built_in(&it.name, &it.about))
            }
            Shape::Table(fields) => {
                let variants = fields.tagged.iter().flat_map(|tagged| &tagged.variants);
                variants.fold(self, |all, it| all.with_built_in(&it.name, &it.about))
            }
            Shape::Either(shapes) => shapes.iter().fold(self, Self::with_names_of),
            _ => self,
        }
    }

    /// Adds one more built-in policy. A decision without a key has only one, so choosing it changes nothing.
    #[must_use]
    pub fn with_built_in(mut self, name: &str, about: &str) -> Self {
        if !self.is_built_in(name) {
            self.built_in.push(BuiltIn { name: name.into(), about: about.into() });
        }
        self
    }

    /// Adds a key that only built-in policies follow. Setting it is reported if none of them runs.
    #[must_use]
    pub fn tuned_by(mut self, key: Key) -> Self {
        self.tuned_by.push(key);
        self
    }

    /// Adds a policy that comes with the protocol, and is written like a custom one.
    #[must_use]
    pub fn with_ready_made(mut self, definition: Definition) -> Self {
        self.ready_made.push(definition);
        self
    }

    /// Marks a decision that each node makes for itself, and on which no stored data depends. Deployed nodes may then
    /// have different policies, and change them at a restart.
    #[must_use]
    pub fn local(self) -> Self {
        Self { is_local: true, ..self }
    }

    /// Marks a decision that has only the policies that come with the protocol. Seedbed offers users no way to write one.
    #[must_use]
    pub fn closed(self) -> Self {
        Self { is_closed: true, ..self }
    }

    /// Marks a decision whose ready-made and custom policies work only in the simulator. The real engine and deployed
    /// nodes refuse them with this reason, which is a clause.
    #[must_use]
    pub fn simulated_only(self, reason: &'static str) -> Self {
        Self { only_simulated: Some(reason), ..self }
    }

    /// Returns true if a built-in policy has this name.
    #[must_use]
    pub fn is_built_in(&self, name: &str) -> bool {
        self.built_in.iter().any(|built_in| built_in.name == name)
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Param(path) => write!(f, "params.{path}"),
            Self::Command(path) => write!(f, "workload.command.{path}"),
        }
    }
}
