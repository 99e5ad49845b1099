//! The names that a protocol offers to scenarios.

use seedbed_contract::split::Splittable;
use seedbed_contract::{Check, Metric};

/// What a plan must know of its protocol. Each field is the result of the method of that name in [`Entry`](crate::registry::entry::Entry).
pub(crate) struct Declarations {
    pub(crate) metrics: Vec<Metric>,
    pub(crate) metrics_of_role: Vec<Metric>,
    pub(crate) splittable: Vec<Splittable>,
    pub(crate) checks: Vec<Check>,
    pub(crate) conditions: Vec<Check>,
    pub(crate) invariants: Vec<Check>,
    pub(crate) roles: &'static [&'static str],
    pub(crate) lies: &'static [&'static str],
    pub(crate) message_kinds: Vec<&'static str>,
}
