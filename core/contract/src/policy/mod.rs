//! Policies: the decisions of a protocol that users can replace, such as which worker gets a task.
//!
//! | to | use |
//! | :-- | :-- |
//! | write a policy | [`Policy`] and the trait of its kind, with a [`Context`] |
//! | test it | [`Bench`] |
//! | offer a kind of policy in a protocol | [`policy_kind!`](crate::policy_kind), [`Decision`], [`Policies`] and [`Instance`] |
//! | run policies of another language | [`Definition::new`] and [`Object`] |
//!
//! A program registers a [`Definition`]. With the parameters of a scenario, that becomes a [`Factory`] in the protocol's
//! configuration, which makes an [`Instance`] for the state of each node. This module knows no kind of policy.
//!
//! To offer a decision in your own protocol:
//!
//! 1. Declare a trait whose methods take a `policy::Context`, and name its key with `policy_kind!`.
//! 2. List a `Decision` in `Subject::decisions`, and keep its `Factory` in `Subject::set_policies`. The options `local()`,
//!    `closed()` and `simulated_only(reason)` say where it applies.
//! 3. Make an `Instance` in `boot`, and ask it through `Instance::call`. Reject wrong answers with `Instance::illegal`. For a
//!    method that decides nothing, use `Call::of_hook`.
//! 4. Show its meter in `Subject::visit_meters`, and pass it to its end hook in `Subject::end_policies`.
//!
//! Policies of such a kind are written in Rust. `real/tests/own_code/policies.rs` has a complete example.

mod context;
mod decision;
mod definition;
#[doc(hidden)]
pub mod end;
pub(crate) mod factory;
#[doc(hidden)]
pub mod instance;
mod meter;
mod object;

use serde::Serialize;
use serde::de::DeserializeOwned;

pub use context::{Bench, Context};
pub use decision::{BuiltIn, Decision, Key};
pub use definition::{Configured, Definition};
pub use end::EndHooks;
pub use factory::{Factory, Identity, Policies};
pub use instance::{Call, Failure, Instance};
pub use meter::{MEASUREMENTS_MAX, Measure, Meter, MeterReader, Scope};
pub use object::Object;

use crate::settings::Setting;
use crate::{Directions, Metric};

/// What all policies have in common. A policy also implements the trait of its kind.
///
/// The type itself is the policy's state. It is cloned with simulated worlds, and encoded for snapshots and digests. So it must
/// hold no `HashMap`, and its methods must depend on nothing but the state and their arguments.
pub trait Policy: Clone + Serialize + DeserializeOwned + Send + Sync + 'static {
    /// The name in `[policy]`, such as `two-choices`.
    const NAME: &'static str;
    /// One line about the policy, for `seedbed list`.
    const ABOUT: &'static str = "";
    /// The version of the policy. Raise it when the decisions or the state change. Deployed nodes refuse data of another version.
    const VERSION: u16 = 1;
    /// The parameters in `[policy.params.KIND]`. Declare them with [`settings!`](crate::settings!), or use `()`.
    type Params: Setting + Send + Sync + 'static;

    /// The state before the first decision.
    fn new(params: &Self::Params) -> Self;

    /// Declares the metrics that the policy fills in through its [`Context`].
    fn metrics() -> Vec<Metric> {
        Vec::new()
    }

    /// Declares which values of these metrics win a comparison.
    fn directions() -> Directions {
        Directions::new()
    }

    /// Called when the run has reached its end. The policy may set metrics, and save what it has learned to a file.
    ///
    /// A replicated policy gets one call in each run, on a copy from the replica that is furthest ahead. If each node has a policy of its
    /// own, that of each node that is up gets one. Hunts, deployed nodes and the repetitions of a run make no such call.
    fn on_end(&mut self, cx: &mut Context<'_>) {
        let _ = cx;
    }
}

/// A kind of policy. [`policy_kind!`](crate::policy_kind) implements it for the kind's trait object.
pub trait Kind: 'static {
    /// The key in `[policy]`, such as `node`.
    const NAME: &'static str;
}

/// A kind whose trait `P` implements.
#[diagnostic::on_unimplemented(message = "`{P}` does not implement the trait of `{Self}`")]
pub trait KindOf<P>: Kind {
    /// The policy as a trait object.
    fn erase(policy: &P) -> &Self;
    /// The policy as a mutable trait object.
    fn erase_mut(policy: &mut P) -> &mut Self;
}

/// Makes a trait a [kind of policy](crate::policy::Kind) with this key in `[policy]`.
///
/// ```
/// pub trait Backoff {
///     fn pause_ms(&mut self, attempt: u32, cx: &mut seedbed_contract::policy::Context<'_>) -> u64;
/// }
/// seedbed_contract::policy_kind!(Backoff, "backoff");
/// ```
#[macro_export]
macro_rules! policy_kind {
    ($kind:ident, $name:literal) => {
        impl $crate::policy::Kind for dyn $kind {
            const NAME: &'static str = $name;
        }

        impl<P: $kind + 'static> $crate::policy::KindOf<P> for dyn $kind {
            fn erase(policy: &P) -> &Self {
                policy
            }
            fn erase_mut(policy: &mut P) -> &mut Self {
                policy
            }
        }
    };
}
