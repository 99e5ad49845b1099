//! A policy as a program registers it.

use std::any::Any;
use std::fmt;
use std::panic::{Location, RefUnwindSafe, UnwindSafe};
use std::sync::Arc;

use super::factory::Make;
use super::object::Native;
use super::{Kind, KindOf, Object, Policy};
use crate::settings::{self, Node, Problems, Setting, Shape, StoredValue};
use crate::{Directions, Metric};

type Configure = Arc<dyn Fn(&Node) -> Result<Configured, Problems> + Send + Sync>;

/// A policy of any kind, before its parameters are known.
#[derive(Clone)]
pub struct Definition {
    /// The key in `[policy]`.
    pub kind: &'static str,
    /// The name that logs and messages use. It enters digests, so it must not depend on a folder.
    pub name: String,
    /// See [`Policy::VERSION`].
    pub version: u16,
    /// See [`Policy::ABOUT`].
    pub about: String,
    /// The table of the policy's parameters.
    pub params: Shape,
    /// See [`Policy::metrics`].
    pub metrics: Vec<Metric>,
    /// See [`Policy::directions`].
    pub directions: Directions,
    pub(super) configure: Configure,
}

impl Definition {
    /// The policy `P` of the kind `K`, which is a trait object.
    #[must_use]
    #[track_caller]
    pub fn of<K: KindOf<P> + ?Sized, P: Policy>() -> Self {
        let registered_at = Location::caller();
        let configure = move |written: &Node| {
            let no_files = |_: &str| Err("the parameters of a policy cannot name a file".to_owned());
            let params: P::Params = settings::with_files(settings::read(written)?, &no_files)?;
            let stored = StoredValue::of(&params);
            Ok(Configured::new::<K>(stored, move || {
                Box::new(Native { policy: P::new(&params), registered_at })
            }))
        };
        Self {
            version: P::VERSION,
            about: P::ABOUT.into(),
            params: P::Params::shape(),
            metrics: P::metrics(),
            directions: P::directions(),
            ..Self::new(K::NAME, P::NAME, configure)
        }
    }

    /// A policy in another language. `configure` reads the table of its parameters. Set the other fields afterwards.
    pub fn new(
        kind: &'static str,
        name: impl Into<String>,
        configure: impl Fn(&Node) -> Result<Configured, Problems> + Send + Sync + 'static,
    ) -> Self {
        Self {
            kind,
            name: name.into(),
            version: 1,
            about: String::new(),
            params: <()>::shape(),
            metrics: Vec::new(),
            directions: Directions::new(),
            configure: Arc::new(configure),
        }
    }
}

impl fmt::Debug for Definition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Definition")
            .field("kind", &self.kind)
            .field("name", &self.name)
            .finish_non_exhaustive()
    }
}

// Reading parameters changes nothing, so a panic cannot leave a definition half changed.
impl UnwindSafe for Definition {}
impl RefUnwindSafe for Definition {}

/// A policy that has read its parameters.
#[derive(Debug)]
pub struct Configured {
    pub(super) params: StoredValue,
    pub(super) make: Arc<dyn Any + Send + Sync>,
}

impl Configured {
    /// Makes a configured policy. `params` includes the defaults, and `make` returns the state before the first decision.
    pub fn new<K: Kind + ?Sized>(
        params: StoredValue,
        make: impl Fn() -> Box<dyn Object<K>> + Send + Sync + 'static,
    ) -> Self {
        let make: Make<K> = Arc::new(make);
        Self { params, make: Arc::new(make) }
    }
}
