//! The thread of a life. It runs only while the engine waits for it.

use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::JoinHandle;

use seedbed_library::library::Io;
use seedbed_library::opaque::{Call, Instance, Maker, Oracle};
use seedbed_runner::common::panics;

use crate::ambient;

/// As much as the main thread of a program has. Only the pages that are used take memory.
const STACK_SIZE: usize = 8 << 20;

pub(crate) struct Thread {
    /// The thread ends when this is dropped.
    calls: Option<Sender<(Call, Box<Io>)>>,
    /// The end of each step, or its panic.
    results: Receiver<Result<Box<Io>, panics::Panic>>,
    thread: Option<JoinHandle<()>>,
}

impl Thread {
    pub(crate) fn start(maker: Maker) -> Self {
        let ((calls, called), (ended, results)) = (channel::<(Call, Box<Io>)>(), channel());
        let live = move || {
            let mut instance = maker();
            for (call, io) in called {
                ambient::begin_step(&io);
                let mut returned = None;
                // Tokio catches the panics of its tasks, and they must count all the same.
                let result =
                    panics::catch_even_if_handled(|| returned = Some(instance.call(call, io, &mut ())));
                returned.iter_mut().for_each(|io| ambient::end_step(io));
                let _ = ended.send(result.and_then(|()| returned.ok_or_else(|| panics::Panic::new(""))));
            }
            // A real crash runs no destructors, so their panics say nothing.
            let _ = panics::caught(|| drop(instance));
        };
        let thread = std::thread::Builder::new().name("life".into()).stack_size(STACK_SIZE).spawn(live);
        Self {
            calls: Some(calls),
            results,
            thread: Some(thread.expect("the system has a thread for each node")),
        }
    }
}

impl Instance for Thread {
    fn call(&mut self, call: Call, io: Box<Io>, _: &mut dyn Oracle) -> Box<Io> {
        if let Some(calls) = &self.calls {
            let _ = calls.send((call, io));
        }
        self.results
            .recv()
            .expect("the thread of a life outlives its node")
            .unwrap_or_else(|panic| panic.raise())
    }
}

/// Waits for the thread, so that threads that end do not pile up.
impl Drop for Thread {
    fn drop(&mut self) {
        self.calls = None;
        let _ = self.thread.take().map(JoinHandle::join);
    }
}
