//! Descriptors whose content the tracer keeps: sockets of the network, timers, and signals.
//!
//! The program holds one end of a pair of Unix sockets, the *bell*, which only shows whether the thing is ready. So `epoll`, `dup`,
//! `fork` and `close` remain the work of Linux. A byte makes the program's end readable, and a full buffer makes it not writable. The
//! tracer's end hangs up when the last descriptor is closed.

use std::collections::{BTreeMap, HashMap};
use std::fs::{File, Metadata};
use std::io;
use std::os::unix::fs::{FileTypeExt, MetadataExt};

use libc::{POLLERR, POLLHUP, POLLIN, POLLOUT, POLLRDHUP};

use crate::calls::{Netlink, SignalFile, TimerFile};
use crate::net::SocketId;
use crate::scheduler::Tracer;
use crate::system::{events, sockets};

/// The number of bytes that make a socket unwritable: they take more than a quarter of the smallest buffer.
/// A socket counts as writable while at most a quarter of its buffer is taken.
const PLUG_BYTES: usize = 2048;
/// Maximum number of rings, which are single bytes and fit into the usual buffer. Without this limit, a setting of the host would decide.
const RINGS_MAX: usize = 256;

#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) struct BellId(u64);

/// What a bell stands for.
pub(crate) enum Owner {
    Socket(SocketId),
    Netlink(Netlink),
    Timer(TimerFile),
    Signals(SignalFile),
}

struct Bell {
    owner: Owner,
    ours: File,
    /// That of the program's end.
    inode: u64,
    /// The bytes that wait at the program's end.
    rings: usize,
    is_plugged: bool,
    has_ended: bool,
    /// Those of its owner. A bell could show `POLLERR` and `POLLHUP` only once and for all.
    events: i16,
}

/// Makes the tracer's ends.
struct Belfry {
    listener: File,
    address: Vec<u8>,
    /// Has the tracer's ends of all bells.
    hang_ups: File,
}

impl Belfry {
    fn new() -> io::Result<Self> {
        let listener = sockets::new_stream()?;
        // An address that is only a family asks the kernel for a free abstract name.
        sockets::bind(&listener, &(libc::AF_UNIX as u16).to_le_bytes())?;
        sockets::listen(&listener)?;
        Ok(Self { address: sockets::name(&listener)?, listener, hang_ups: events::new_set()? })
    }

    fn connect(&self, theirs: &File) -> io::Result<File> {
        sockets::shrink_buffer(theirs)?;
        sockets::connect(theirs, &self.address)?;
        loop {
            // Any process of the machine can connect to an abstract name.
            let ours = sockets::accept(&self.listener)?;
            if sockets::option(&ours, libc::SO_PEERCRED)? == std::process::id() as i32 {
                return Ok(ours);
            }
        }
    }
}

#[derive(Default)]
pub(crate) struct Bells {
    belfry: Option<Belfry>,
    all: BTreeMap<BellId, Bell>,
    by_inode: HashMap<u64, BellId>,
    by_socket: BTreeMap<SocketId, BellId>,
    last_id: u64,
}

impl Bells {
    pub(crate) fn count(&self) -> usize {
        self.all.len()
    }

    /// Makes a new Unix socket of the program a bell.
    pub(crate) fn hang(&mut self, theirs: &File, owner: Owner) -> io::Result<BellId> {
        let belfry = match &mut self.belfry {
            Some(belfry) => belfry,
            none => none.insert(Belfry::new()?),
        };
        let ours = belfry.connect(theirs)?;
        self.last_id += 1;
        let id = BellId(self.last_id);
        events::watch_hang_up(&belfry.hang_ups, &ours, id.0)?;
        let inode = theirs.metadata()?.ino();
        self.by_inode.insert(inode, id);
        if let Owner::Socket(socket) = owner {
            self.by_socket.insert(socket, id);
        }
        self.all.insert(
            id,
            Bell { owner, ours, inode, rings: 0, is_plugged: false, has_ended: false, events: 0 },
        );
        Ok(id)
    }

    /// The bell of an open file, if it is one.
    pub(crate) fn find(&self, metadata: &Metadata) -> Option<BellId> {
        self.by_inode.get(&metadata.ino()).copied().filter(|_| metadata.file_type().is_socket())
    }

    fn bell(&mut self, id: BellId) -> &mut Bell {
        self.all.get_mut(&id).expect("the program has the bell open")
    }

    pub(crate) fn owner(&mut self, id: BellId) -> &mut Owner {
        &mut self.bell(id).owner
    }

    pub(crate) fn owners(&self) -> impl Iterator<Item = (BellId, &Owner)> {
        self.all.iter().map(|(id, bell)| (*id, &bell.owner))
    }

    pub(crate) fn owners_mut(&mut self) -> impl Iterator<Item = (BellId, &mut Owner)> {
        self.all.iter_mut().map(|(id, bell)| (*id, &mut bell.owner))
    }

    /// Adds to the events of a set what its bells cannot show.
    pub(crate) fn complete(&self, set: &File, ready: &mut [events::Ready]) -> io::Result<()> {
        if ready.is_empty() || self.all.values().all(|bell| bell.events & (POLLERR | POLLHUP) == 0) {
            return Ok(());
        }
        let members = events::members(set)?;
        for ready in ready {
            // Nothing tells two files apart that have the same token.
            let mut with_token = members.iter().filter(|member| member.token == ready.token);
            if let (Some(only), None) = (with_token.next(), with_token.next())
                && let Some(id) = self.by_inode.get(&only.inode)
            {
                let events = self.all[id].events as u32;
                ready.events |= events & ((POLLERR | POLLHUP) as u32 | only.events & POLLRDHUP as u32);
                // An error has rung the bell, too.
                if events & (POLLIN | POLLERR) as u32 == POLLERR as u32 {
                    ready.events &= !(POLLIN as u32);
                }
            }
        }
        Ok(())
    }

    /// Removes the bells that the program has closed, and returns their sockets in the order of their making.
    fn take_closed(&mut self) -> io::Result<Vec<SocketId>> {
        let mut closed = Vec::new();
        let Some(belfry) = self.belfry.as_ref().filter(|_| !self.all.is_empty()) else { return Ok(closed) };
        loop {
            let ready = events::take(&belfry.hang_ups, i32::MAX)?;
            if ready.is_empty() {
                closed.sort_unstable();
                return Ok(closed);
            }
            for bell in ready.iter().filter_map(|ready| self.all.remove(&BellId(ready.token))) {
                self.by_inode.remove(&bell.inode);
                if let Owner::Socket(socket) = bell.owner {
                    self.by_socket.remove(&socket);
                    closed.push(socket);
                }
            }
        }
    }
}

impl Bell {
    /// Shows the events that need only the tracer's end. `is_new` makes an edge for `EPOLLET`, even if it is readable already.
    fn raise(&mut self, events: i16, is_new: bool) {
        self.events = events;
        let needs_ring = self.rings == 0 || is_new && self.rings < RINGS_MAX;
        // These calls fail only if the program has just closed its end.
        if events & (POLLIN | POLLERR) != 0 && needs_ring && !self.has_ended {
            self.rings += sockets::send(&self.ours, &[0]).unwrap_or(0);
        }
        if events & POLLOUT != 0 && std::mem::take(&mut self.is_plugged) {
            let _ = sockets::discard(&self.ours, PLUG_BYTES);
        }
    }

    /// Shows the end of the stream. That cannot be taken back.
    fn end(&mut self) {
        if !std::mem::replace(&mut self.has_ended, true) {
            let _ = sockets::shut_writing(&self.ours);
        }
    }

    /// Takes back events. Only a call of the program ends one, and the tracer then has a copy of the program's end.
    fn lower(&mut self, theirs: &File, events: i16) -> io::Result<()> {
        let kept = usize::from(events & (POLLIN | POLLERR) != 0);
        if self.rings > kept {
            sockets::discard(theirs, self.rings - kept)?;
            self.rings = kept;
        }
        if events & POLLOUT == 0 && !std::mem::replace(&mut self.is_plugged, true) {
            sockets::send(theirs, &[0; PLUG_BYTES])?;
        }
        Ok(())
    }
}

impl Tracer {
    /// The events of `poll` that the owner of a bell has.
    pub(crate) fn events_of(&self, id: BellId) -> i16 {
        let readable_if = |is_readable| if is_readable { POLLIN } else { 0 };
        match &self.bells.all[&id].owner {
            Owner::Socket(socket) => self.kernel.net.events(*socket),
            Owner::Netlink(netlink) => POLLOUT | readable_if(netlink.has_answer()),
            Owner::Timer(timer) => readable_if(timer.has_fired()),
            Owner::Signals(signals) => readable_if(signals.has_pending()),
        }
    }

    /// Something has arrived for the owner of a bell.
    pub(crate) fn ring(&mut self, id: BellId) {
        let events = self.events_of(id);
        self.raise(id, events, true);
    }

    fn raise(&mut self, id: BellId, events: i16, is_new: bool) {
        // A socket whose handshake has failed can connect again.
        let may_start_anew = matches!(self.bells.all[&id].owner, Owner::Socket(it) if self.kernel.net.has_failed_to_connect(it));
        let bell = self.bells.bell(id);
        bell.raise(events, is_new);
        if events & POLLRDHUP != 0 && !may_start_anew {
            bell.end();
        }
    }

    /// Lets a bell show the state of its owner after a call of the program.
    pub(crate) fn show_state(&mut self, id: BellId, theirs: &File) -> io::Result<()> {
        let events = self.events_of(id);
        self.bells.bell(id).lower(theirs, events)?;
        self.raise(id, events, false);
        Ok(())
    }

    /// Closes the sockets whose descriptors are gone, and rings the bells of those that have something new.
    pub(crate) fn update_bells(&mut self) -> io::Result<()> {
        self.update_signal_files()?;
        for socket in self.bells.take_closed()? {
            self.kernel.net.close(socket);
        }
        self.ring_changed();
        Ok(())
    }

    pub(crate) fn ring_changed(&mut self) {
        self.kernel.net.settle();
        for socket in self.kernel.net.take_changes() {
            if let Some(&id) = self.bells.by_socket.get(&socket) {
                self.ring(id);
            }
        }
    }
}
