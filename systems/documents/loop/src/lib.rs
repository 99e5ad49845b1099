//! The simulator's event loop for database sync. It has a crate of its own, so that only it needs full optimisation.

#[doc(hidden)]
pub mod __private {
    use seedbed_core_documents::replica::Replica;
    use seedbed_runner::__private::EventLoop;

    pub static REPLICA: EventLoop<Replica> = EventLoop::COMPILED_HERE;
}
