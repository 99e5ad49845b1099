//! The simulator's event loop for chunked storage. It has a crate of its own, so that only it needs full optimisation.

#[doc(hidden)]
pub mod __private {
    use seedbed_core_files::Files;
    use seedbed_runner::__private::EventLoop;

    pub static FILES: EventLoop<Files> = EventLoop::COMPILED_HERE;
}
