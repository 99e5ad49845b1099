//! The simulator's event loop for the elections and SWIM. It has a crate of its own, so that only it needs full optimisation.

use seedbed_core_elections::bully::Bully;
use seedbed_core_elections::raft::Raft;
use seedbed_core_elections::ring::Ring;
use seedbed_core_elections::swim::Swim;
use seedbed_runner::execution::event_loop::EventLoop;

#[doc(hidden)]
pub static RAFT: EventLoop<Raft> = EventLoop::COMPILED_HERE;
#[doc(hidden)]
pub static BULLY: EventLoop<Bully> = EventLoop::COMPILED_HERE;
#[doc(hidden)]
pub static RING: EventLoop<Ring> = EventLoop::COMPILED_HERE;
#[doc(hidden)]
pub static SWIM: EventLoop<Swim> = EventLoop::COMPILED_HERE;
