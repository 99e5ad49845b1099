//! The simulator's event loop for chunked storage. It has a crate of its own, so that only it needs full optimisation.

use seedbed_core_files::Files;
use seedbed_runner::execution::event_loop::EventLoop;

/// Nothing reads it. It makes the compiler build the loop in this crate.
pub static FILES: EventLoop<Files> = EventLoop::COMPILED_HERE;
