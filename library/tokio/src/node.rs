//! A runtime that runs step by step.

use std::cell::OnceCell;
use std::rc::Rc;
use std::task::Poll;

use seedbed_isolate::{Idle, take_idle, wake_when_idle};
use seedbed_library::library::{Description, Event, Io, Library};
use tokio::runtime::{Builder, Runtime};
use tokio::task::LocalSet;

use crate::io::{Packet, SYNCED};
use crate::{AsyncIo, AsyncLibrary};

/// The timer that fires when the next of tokio's own timers does.
const WAKE: &str = "wake";

/// The tasks are dropped before their runtime.
pub(crate) struct OnTokio<L> {
    /// Set when the start has ended.
    library: Rc<OnceCell<Rc<L>>>,
    /// What has come before that.
    early: Vec<Event>,
    io: AsyncIo,
    tasks: LocalSet,
    runtime: Runtime,
}

impl<L: AsyncLibrary> Library for OnTokio<L> {
    type Settings = L::Settings;
    const DESCRIPTION: Description = L::DESCRIPTION;

    fn start(settings: &L::Settings, log: Vec<Vec<u8>>, io: &mut Io) -> Self {
        let mut builder = Builder::new_current_thread();
        #[cfg(tokio_unstable)]
        builder.rng_seed(tokio::runtime::RngSeed::from_bytes(&io.below(u64::MAX).to_le_bytes()));
        // With I/O, an idle runtime waits in `epoll_wait`, which tells when it wants to continue.
        let runtime =
            builder.enable_all().build().expect("the system has files for the runtime of each node");
        let mut node = Self {
            library: Rc::default(),
            early: Vec::new(),
            io: AsyncIo::new(io),
            tasks: LocalSet::new(),
            runtime,
        };
        let (library, start) = (node.library.clone(), L::start(settings.clone(), log, node.io.clone()));
        node.tasks.spawn_local(async move { drop(library.set(Rc::new(start.await))) });
        node.settle(io);
        node
    }

    fn step(&mut self, event: Event, io: &mut Io) {
        self.take(event);
        self.settle(io);
    }

    fn describe_message(bytes: &[u8]) -> String {
        Packet::decode(bytes).map_or_else(|| "Unreadable".into(), |packet| L::describe_message(&packet.bytes))
    }

    fn describe_record(bytes: &[u8]) -> String {
        L::describe_record(bytes)
    }
}

impl<L: AsyncLibrary> OnTokio<L> {
    /// Wakes the task that waits for an event, or makes one for it.
    fn take(&mut self, event: Event) {
        let (library, io) = (self.library.get().cloned(), self.io.clone());
        match (&event, library) {
            (Event::Timer { name: SYNCED, number }, _) => io.wake(*number, Vec::new()),
            (Event::Message { from, bytes }, library) => match (Packet::decode(bytes), library) {
                (Some(Packet { is_response: true, number, bytes }), _) => io.wake(number, bytes),
                (Some(Packet { number, bytes, .. }), Some(library)) => {
                    let from = *from;
                    self.tasks.spawn_local(async move {
                        let bytes = library.on_call(from, bytes).await;
                        io.with(move |io| {
                            io.send_now(from, Packet { is_response: true, number, bytes }.encode())
                        });
                    });
                }
                (Some(_), None) => self.early.push(event),
                (None, _) => {}
            },
            (Event::Command { id, command }, Some(library)) => {
                let (id, command) = (*id, command.clone());
                self.tasks.spawn_local(async move {
                    let reply = library.on_command(command).await;
                    io.with(move |io| io.reply_now(id, reply));
                });
            }
            (Event::Command { .. }, None) => self.early.push(event),
            (Event::Timer { .. } | Event::Link { .. }, _) => {}
        }
    }

    /// Runs the tasks until none can continue, and carries out what they have asked for.
    fn settle(&mut self, io: &mut Io) {
        let mut idle = self.run_until_idle();
        if self.library.get().is_some() && !self.early.is_empty() {
            std::mem::take(&mut self.early).into_iter().for_each(|event| self.take(event));
            idle = self.run_until_idle();
        }
        match idle {
            Idle::For(time) => io.set(WAKE, time),
            Idle::ForEver => io.cancel(WAKE),
        }
        self.io.carry_out(io);
        if let Some(library) = self.library.get() {
            library.on_idle(io);
        }
    }

    fn run_until_idle(&self) -> Idle {
        take_idle();
        let until_idle = std::future::poll_fn(|task| {
            wake_when_idle(task.waker().clone());
            take_idle().map_or(Poll::Pending, Poll::Ready)
        });
        self.tasks.block_on(&self.runtime, until_idle)
    }
}
