//! `futex`, on which all locks, condition variables and joins are built. The kernel never sees a waiter.

use std::io;

use super::time::{Unit, read_time};
use super::{Answer, Awaited, CallError, unmodelled};
use crate::scheduler::Tracer;
use crate::system::Id;
use crate::threads::{Call, Resume, State};

/// A futex. One in shared memory may have another address in each process.
#[derive(Clone, Debug, Eq, PartialEq)]
enum Key {
    Private { process: Id, address: u64 },
    Shared { device: String, inode: u64, offset: u64 },
}

impl Key {
    fn of(call: &Call, address: u64) -> io::Result<Self> {
        let [_, operation, ..] = call.arguments();
        let private = Self::Private { process: call.process, address };
        if operation as i32 & libc::FUTEX_PRIVATE_FLAG != 0 {
            return Ok(private);
        }
        let maps = std::fs::read(format!("/proc/{}/maps", call.thread))?;
        let shared = String::from_utf8_lossy(&maps).lines().find_map(|line| Self::in_mapping(line, address));
        Ok(shared.unwrap_or(private))
    }

    /// `None` unless this line of `proc_pid_maps(5)` is a shared mapping with the address. An anonymous one has an inode, too.
    fn in_mapping(line: &str, address: u64) -> Option<Self> {
        let hexadecimal = |text| u64::from_str_radix(text, 16).ok();
        let mut fields = line.split(' ');
        let (start, end) = fields.next()?.split_once('-')?;
        let range = hexadecimal(start)?..hexadecimal(end)?;
        if !range.contains(&address) || !fields.next()?.ends_with('s') {
            return None;
        }
        let offset = hexadecimal(fields.next()?)? + (address - range.start);
        Some(Self::Shared { offset, device: fields.next()?.into(), inode: fields.next()?.parse().ok()? })
    }
}

/// A thread that waits at an address of its process.
pub(crate) struct Waiter {
    key: Key,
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
    pub(super) fn end(&mut self, call: &Call, is_due: bool) -> Result<Option<Resume>, CallError> {
        if std::mem::take(&mut self.must_look_again)
            && self.word != 0
            && call.memory().bytes(self.address)? == [0; 4]
        {
            return Ok(Some(Resume::DONE));
        }
        Ok(is_due.then_some(Resume::error(libc::ETIMEDOUT)))
    }
}

/// The clock of the deadline of a `FUTEX_WAIT_BITSET`.
pub(super) const fn clock_of(operation: i32) -> i32 {
    if operation & libc::FUTEX_CLOCK_REALTIME == 0 { libc::CLOCK_MONOTONIC } else { libc::CLOCK_REALTIME }
}

impl Tracer {
    pub(super) fn futex(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [address, operation, value, fourth, other_address, sixth] = call.arguments();
        let (operation, value, memory) = (operation as i32, value as u32, call.memory());
        let word = || memory.bytes(address).map(u32::from_le_bytes);
        let key = || Key::of(call, address);
        Ok(match operation & libc::FUTEX_CMD_MASK {
            libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET if word()? != value => Answer::error(libc::EAGAIN),
            libc::FUTEX_WAIT => {
                let deadline =
                    read_time(memory, fourth, Unit::Nanos)?.map(|timeout| self.clock.deadline_after(timeout));
                self.wait_at(call, u32::MAX, deadline)?
            }
            libc::FUTEX_WAIT_BITSET => {
                let clock = clock_of(operation);
                let deadline =
                    read_time(memory, fourth, Unit::Nanos)?.map(|time| self.clock.deadline_at(clock, time));
                self.wait_at(call, sixth as u32, deadline)?
            }
            libc::FUTEX_WAKE => Answer::value(self.wake(&key()?, u32::MAX, value)),
            libc::FUTEX_WAKE_BITSET => Answer::value(self.wake(&key()?, sixth as u32, value)),
            libc::FUTEX_CMP_REQUEUE if word()? != sixth as u32 => Answer::error(libc::EAGAIN),
            libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => {
                let woken = self.wake(&key()?, u32::MAX, value);
                let other_key = Key::of(call, other_address)?;
                let moved = self.for_waiters(&key()?, u32::MAX, fourth as u32, |awaited, _| {
                    if let Awaited::Futex(waiter) = awaited {
                        waiter.key = other_key.clone();
                        // The address of a shared futex is the caller's, which the waiter may not have.
                        if matches!(other_key, Key::Private { .. }) {
                            waiter.address = other_address;
                        }
                    }
                });
                Answer::value(woken + moved)
            }
            other => return Err(unmodelled(call, &format!(" with the operation {other}"))),
        })
    }

    fn wait_at(&mut self, call: &Call, bits: u32, deadline: Option<u64>) -> io::Result<Answer> {
        let [address, _, word, ..] = call.arguments();
        let deadline = self.deadline_or_pause(call, deadline);
        self.last_ticket += 1;
        let waiter = Waiter {
            key: Key::of(call, address)?,
            address,
            bits,
            word: word as u32,
            ticket: self.last_ticket,
            must_look_again: false,
        };
        Ok(Answer::Later { awaited: Awaited::Futex(waiter), deadline })
    }

    fn wake(&mut self, key: &Key, bits: u32, count: u32) -> u32 {
        self.for_waiters(key, bits, count, |awaited, deadline| {
            (*awaited, *deadline) = (Awaited::Turn(Resume::DONE), None)
        })
    }

    /// Changes up to `count` of the waiters at a futex, those that have waited longest. Returns how many there were.
    fn for_waiters(
        &mut self,
        key: &Key,
        bits: u32,
        count: u32,
        change: impl Fn(&mut Awaited, &mut Option<u64>),
    ) -> u32 {
        let mut found = Vec::new();
        for thread in &mut self.threads {
            if let State::Waiting(wait) = &mut thread.state
                && let Awaited::Futex(waiter) = &wait.awaited
                && waiter.key == *key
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
