//! Scheduling of tasks on workers, and validation of their results.
//!
//! The submodules are pure: `dag` has task graphs and the policies that schedule them, `import` reads
//! published graphs and job logs from text, and `trust` has the policies that choose an answer and update the
//! trust in workers. `hub` is a state machine that combines them, and `cluster` is the protocol around it.
//! `call` describes the computation of a task. `policy` has the traits for custom policies.
//!
//! # Read first
//!
//! 1. `hub/mod.rs`: the state machine that makes all decisions.
//! 2. `hub/builtin/queue.rs`: which task is next.
//! 3. `hub/builtin/node.rs`: which worker gets it.
//!
//! `experiment/` has the probe, the raw tables and the workloads. `subject.rs` connects them with the protocol.
//!
//! # Example
//!
//! HEFT plans a fork-join workflow on two processors. The two middle tasks run side by side, so 12 s of work take 7 s.
//!
//! ```
//! use seedbed_contract::Duration;
//! use seedbed_contract::settings::Bytes;
//! use seedbed_core_tasks::dag::{Costs, Edge, Instance, Policy, Task, TaskGraph};
//!
//! let task = |name: &str, seconds| Task { name: name.into(), work: Duration::from_secs(seconds) };
//! let edge = |from, to| Edge { from, to, data: Bytes(0) };
//! let graph = TaskGraph::new(
//!     vec![task("split", 1), task("left", 5), task("right", 5), task("join", 1)],
//!     vec![edge(0, 1), edge(0, 2), edge(1, 3), edge(2, 3)],
//! )?;
//!
//! let costs = Costs::identical(2);
//! let schedule = Policy::Heft.schedule(&Instance::new(&graph, &costs)?)?;
//! assert_eq!(schedule.makespan(), Duration::from_secs(7));
//! assert_ne!(schedule.places[1].processor, schedule.places[2].processor);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! The manual has experiments with whole clusters, in `docs/cores/scheduling.md`.

pub mod call;
pub mod cluster;
pub mod dag;
mod experiment;
pub mod hub;
pub mod import;
pub mod policy;
#[doc(hidden)]
pub mod program;
mod subject;
pub mod trust;
