//! `futex`, on which all locks, condition variables and joins are built. The kernel never sees a waiter.

use std::io;

use super::time::{Unit, read_time};
use super::{Answer, Awaited, unmodelled};
use crate::Failure;
use crate::scheduler::Tracer;
use crate::system::Id;
use crate::threads::{Call, Resume, State};

/// A thread that waits at an address of its process.
pub(crate) struct Waiter {
    address: u64,
    /// A wake counts if it has one of these bits.
    bits: u32,
    /// The word at the address when it began to wait.
    word: u32,
    /// Waiters are woken in the order of these.
    ticket: u64,
    /// When a thread ends, the kernel clears a word and wakes its waiters, unseen by the tracer.
    must_look_again: bool,
}

impl Waiter {
    pub(super) fn end(&mut self, call: &Call, is_due: bool) -> io::Result<Option<Resume>> {
        if std::mem::take(&mut self.must_look_again)
            && self.word != 0
            && call.memory().bytes(self.address)? == [0; 4]
        {
            return Ok(Some(Resume::DONE));
        }
        Ok(is_due.then_some(Resume::error(libc::ETIMEDOUT)))
    }
}

impl Tracer {
    pub(super) fn futex(&mut self, call: &Call) -> Result<Answer, Failure> {
        let [address, operation, value, fourth, other_address, sixth] = call.arguments();
        let (operation, value, memory) = (operation as i32, value as u32, call.memory());
        let word = || memory.bytes(address).map(u32::from_le_bytes);
        Ok(match operation & libc::FUTEX_CMD_MASK {
            libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET if word()? != value => Answer::error(libc::EAGAIN),
            libc::FUTEX_WAIT => {
                let deadline =
                    read_time(memory, fourth, Unit::Nanos)?.map(|timeout| self.clock.deadline_after(timeout));
                self.wait_at(call, u32::MAX, deadline)
            }
            libc::FUTEX_WAIT_BITSET => {
                let clock = if operation & libc::FUTEX_CLOCK_REALTIME == 0 {
                    libc::CLOCK_MONOTONIC
                } else {
                    libc::CLOCK_REALTIME
                };
                let deadline =
                    read_time(memory, fourth, Unit::Nanos)?.map(|time| self.clock.deadline_at(clock, time));
                self.wait_at(call, sixth as u32, deadline)
            }
            libc::FUTEX_WAKE => Answer::value(self.wake(call.process, address, u32::MAX, value)),
            libc::FUTEX_WAKE_BITSET => Answer::value(self.wake(call.process, address, sixth as u32, value)),
            libc::FUTEX_CMP_REQUEUE if word()? != sixth as u32 => Answer::error(libc::EAGAIN),
            libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => {
                let woken = self.wake(call.process, address, u32::MAX, value);
                let moved = self.for_waiters(call.process, address, u32::MAX, fourth as u32, |awaited, _| {
                    if let Awaited::Futex(waiter) = awaited {
                        waiter.address = other_address;
                    }
                });
                Answer::value(woken + moved)
            }
            other => return Err(unmodelled(call, &format!(" with the operation {other}"))),
        })
    }

    fn wait_at(&mut self, call: &Call, bits: u32, deadline: Option<u64>) -> Answer {
        let [address, _, word, ..] = call.arguments();
        let deadline = self.deadline_or_pause(call, deadline);
        self.last_ticket += 1;
        let waiter =
            Waiter { address, bits, word: word as u32, ticket: self.last_ticket, must_look_again: false };
        Answer::Later { awaited: Awaited::Futex(waiter), deadline }
    }

    fn wake(&mut self, process: Id, address: u64, bits: u32, count: u32) -> u32 {
        self.for_waiters(process, address, bits, count, |awaited, deadline| {
            (*awaited, *deadline) = (Awaited::Turn(Resume::DONE), None)
        })
    }

    /// Changes so many of the waiters at an address, those that have waited longest. Returns how many there were.
    fn for_waiters(
        &mut self,
        process: Id,
        address: u64,
        bits: u32,
        count: u32,
        change: impl Fn(&mut Awaited, &mut Option<u64>),
    ) -> u32 {
        let mut found = Vec::new();
        for thread in self.threads.iter_mut().filter(|thread| thread.process == process) {
            if let State::Waiting(wait) = &mut thread.state
                && let Awaited::Futex(waiter) = &wait.awaited
                && waiter.address == address
                && waiter.bits & bits != 0
            {
                found.push((waiter.ticket, wait));
            }
        }
        found.sort_unstable_by_key(|(ticket, _)| *ticket);
        found.truncate(count as usize);
        found.iter_mut().for_each(|(_, wait)| change(&mut wait.awaited, &mut wait.deadline));
        found.len() as u32
    }

    /// After a thread has ended.
    pub(crate) fn let_joiners_look(&mut self) {
        for thread in &mut self.threads {
            if let State::Waiting(wait) = &mut thread.state
                && let Awaited::Futex(waiter) = &mut wait.awaited
            {
                waiter.must_look_again = true;
            }
        }
    }
}
