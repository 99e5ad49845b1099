//! The simulator's event loop for database sync. It has a crate of its own, so that only it needs full optimisation.

use seedbed_core_documents::replica::Replica;
use seedbed_runner::execution::event_loop::EventLoop;

/// Nothing reads it. It makes the compiler build the loop in this crate.
pub static REPLICA: EventLoop<Replica> = EventLoop::COMPILED_HERE;
