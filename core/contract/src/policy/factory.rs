//! Policies with their parameters, as the configuration of a protocol holds them.

use std::any::Any;
use std::fmt;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Definition, Instance, Kind, Meter, Object};
use crate::settings::{Node, Problems, StoredValue, Value};
use crate::{Better, Directions, Metric, NodeId, Protocol};

/// What a log records of its policy. Policies with equal identities make the same decisions.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Identity {
    /// The key in `[policy]`.
    pub kind: String,
    /// The policy's name.
    pub name: String,
    /// The policy's version.
    pub version: u16,
    /// All parameters, including those that have their default.
    pub params: StoredValue,
}

impl fmt::Display for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} policy `{}`, version {}", self.kind, self.name, self.version)?;
        match Value::from(&self.params) {
            Value::Table(table) if table.is_empty() => Ok(()),
            params => write!(f, ", with {params}"),
        }
    }
}

pub(super) type Make<K> = Arc<dyn Fn() -> Box<dyn Object<K>> + Send + Sync>;

/// Makes instances of one policy of the kind `K`. Factories are compared by their [`Identity`].
pub struct Factory<K: ?Sized + 'static> {
    identity: Arc<Identity>,
    metrics: Arc<[Metric]>,
    make: Make<K>,
}

impl<K: Kind + ?Sized> Factory<K> {
    /// The policy before its first decision.
    #[must_use]
    pub fn instance(&self) -> Instance<K> {
        Instance {
            identity: self.identity.clone(),
            object: (self.make)(),
            meter: Meter::new(K::NAME, self.metrics.clone()),
        }
    }

    /// The policy's name, version and parameters.
    #[must_use]
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// The metrics that the policy declares.
    #[must_use]
    pub fn metrics(&self) -> &[Metric] {
        &self.metrics
    }
}

impl<K: ?Sized> Clone for Factory<K> {
    fn clone(&self) -> Self {
        Self { identity: self.identity.clone(), metrics: self.metrics.clone(), make: self.make.clone() }
    }
}

impl<K: ?Sized> fmt::Debug for Factory<K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Factory({})", self.identity)
    }
}

impl<K: ?Sized> PartialEq for Factory<K> {
    fn eq(&self, other: &Self) -> bool {
        self.identity == other.identity
    }
}

impl<K: ?Sized> Eq for Factory<K> {}

// Neither type changes while policies run, so a panic cannot leave it half changed.
impl<K: ?Sized> UnwindSafe for Factory<K> {}
impl<K: ?Sized> RefUnwindSafe for Factory<K> {}
impl UnwindSafe for Policies {}
impl RefUnwindSafe for Policies {}

/// The custom policies that a scenario or cluster has chosen: at most one of each kind. Built-in ones are not among them.
#[derive(Clone, Debug, Default)]
pub struct Policies {
    /// The policies, in the alphabetical order of their kinds.
    chosen: Vec<Chosen>,
    are_deployed: bool,
}

#[derive(Clone, Debug)]
struct Chosen {
    identity: Arc<Identity>,
    metrics: Arc<[Metric]>,
    directions: Directions,
    /// A [`Make`] of the policy's kind.
    make: Arc<dyn Any + Send + Sync>,
}

impl Policies {
    /// Chooses a policy with this table of parameters, in place of any other of its kind.
    ///
    /// # Errors
    /// All that is wrong with the parameters.
    pub fn choose(&mut self, definition: &Definition, params: &Node) -> Result<(), Problems> {
        let configured = (definition.configure)(params)?;
        let identity = Identity {
            kind: definition.kind.into(),
            name: definition.name.clone(),
            version: definition.version,
            params: configured.params,
        };
        let chosen = Chosen {
            identity: Arc::new(identity),
            metrics: definition.metrics.as_slice().into(),
            directions: definition.directions.clone(),
            make: configured.make,
        };
        match self.chosen.binary_search_by(|other| other.identity.kind.as_str().cmp(definition.kind)) {
            Ok(position) => self.chosen[position] = chosen,
            Err(position) => self.chosen.insert(position, chosen),
        }
        Ok(())
    }

    /// The policy of the kind `K`, or `None` if a built-in one decides.
    ///
    /// # Panics
    /// If the policy implements another trait whose kind has the same name.
    #[must_use]
    pub fn factory<K: Kind + ?Sized>(&self) -> Option<Factory<K>> {
        let chosen = self.chosen.iter().find(|chosen| chosen.identity.kind == K::NAME)?;
        let Some(make) = chosen.make.downcast_ref::<Make<K>>() else {
            panic!("the {} does not implement `{}`", chosen.identity, std::any::type_name::<K>());
        };
        Some(Factory {
            identity: chosen.identity.clone(),
            metrics: chosen.metrics.clone(),
            make: make.clone(),
        })
    }

    /// The state in which a node with these policies starts. Engines call this in place of [`Protocol::boot`].
    pub fn boot<P: Protocol>(&self, config: &Arc<P::Config>, me: NodeId) -> P {
        let mut state = P::boot(config, me);
        if !self.is_empty() {
            state.equip(self);
        }
        state
    }

    /// Marks the policies as those of a deployed node.
    #[must_use]
    pub fn deployed(self) -> Self {
        Self { are_deployed: true, ..self }
    }

    /// Whether the node's data outlive its program, so that a log must record its policies. In an experiment, these bytes would
    /// be a cost that the built-in policies do not have.
    #[must_use]
    pub const fn are_deployed(&self) -> bool {
        self.are_deployed
    }

    /// Returns true if built-in policies make all decisions.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.chosen.is_empty()
    }

    /// The policies, in the alphabetical order of their kinds.
    pub fn identities(&self) -> impl Iterator<Item = &Identity> {
        self.chosen.iter().map(|chosen| &*chosen.identity)
    }

    /// The metrics that the policies declare.
    pub fn metrics(&self) -> impl Iterator<Item = Metric> {
        self.chosen.iter().flat_map(|chosen| chosen.metrics.iter().copied())
    }

    /// Which values of a metric win, if it belongs to one of these policies.
    #[must_use]
    #[doc(hidden)]
    pub fn direction_of(&self, metric: &str) -> Option<Better> {
        let owner = self.chosen.iter().find(|chosen| chosen.metrics.iter().any(|own| own.name == metric))?;
        Some(owner.directions.of(metric).unwrap_or(Better::Neither))
    }
}

impl PartialEq for Policies {
    fn eq(&self, other: &Self) -> bool {
        self.are_deployed == other.are_deployed && self.identities().eq(other.identities())
    }
}

impl Eq for Policies {}
