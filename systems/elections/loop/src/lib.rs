//! The simulator's event loop for the elections and SWIM. It has a crate of its own, so that only it needs full optimisation.

#[doc(hidden)]
pub mod __private {
    use seedbed_core_elections::bully::Bully;
    use seedbed_core_elections::raft::Raft;
    use seedbed_core_elections::ring::Ring;
    use seedbed_core_elections::swim::Swim;
    use seedbed_runner::__private::EventLoop;

    pub static RAFT: EventLoop<Raft> = EventLoop::COMPILED_HERE;
    pub static BULLY: EventLoop<Bully> = EventLoop::COMPILED_HERE;
    pub static RING: EventLoop<Ring> = EventLoop::COMPILED_HERE;
    pub static SWIM: EventLoop<Swim> = EventLoop::COMPILED_HERE;
}
