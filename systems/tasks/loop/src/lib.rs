//! The simulator's event loop for the scheduler. It has a crate of its own, so that only it needs full optimisation.

use seedbed_core_tasks::cluster::Cluster;
use seedbed_runner::execution::event_loop::EventLoop;

/// The compiled loop. A crate that names this one uses it in place of a copy of its own.
pub static CLUSTER: EventLoop<Cluster> = EventLoop::COMPILED_HERE;
