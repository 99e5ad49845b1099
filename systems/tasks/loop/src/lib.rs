//! The simulator's event loop for the scheduler. It has a crate of its own, so that only it needs full optimisation.

#[doc(hidden)]
pub mod __private {
    use seedbed_core_tasks::cluster::Cluster;
    use seedbed_runner::__private::EventLoop;

    pub static CLUSTER: EventLoop<Cluster> = EventLoop::COMPILED_HERE;
}
