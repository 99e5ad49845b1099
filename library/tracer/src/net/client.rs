//! TCP connections of a machine without a program, for a client that is a part of the simulator. No call waits.

use std::io;
use std::net::SocketAddrV4;

use super::{Errno, Protocol, SocketId};
use crate::Machine;

/// A connection of one machine. It is valid until it is closed, or until that machine is killed or loses its power.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct TcpStream(SocketId);

fn io_error(Errno(number): Errno) -> io::Error {
    io::Error::from_raw_os_error(number)
}

impl TcpStream {
    /// Begins a handshake. Later calls report its outcome.
    ///
    /// # Errors
    /// If no machine has the address, or this one has no free port.
    pub fn connect(machine: &mut Machine, to: SocketAddrV4) -> io::Result<Self> {
        assert!(!machine.is_running(), "the sockets of a program belong to its tracer");
        let kernel = machine.kernel();
        let id = kernel.net.open(Protocol::Tcp);
        let outcome = kernel.net.connect(id, to);
        kernel.report_doubts();
        match outcome {
            Ok(()) | Err(Errno(libc::EINPROGRESS)) => Ok(Self(id)),
            Err(error) => {
                kernel.net.close(id);
                Err(io_error(error))
            }
        }
    }

    /// The connections at which something has happened since the last call.
    pub fn take_ready(machine: &mut Machine) -> Vec<Self> {
        let net = &mut machine.kernel().net;
        net.settle();
        net.take_changes().into_iter().map(Self).collect()
    }

    /// Returns how many of the bytes it has taken.
    ///
    /// # Errors
    /// Those of a socket that does not block.
    pub fn write(self, machine: &mut Machine, bytes: &[u8]) -> io::Result<usize> {
        let net = &mut machine.kernel().net;
        let length = net.room(self.0).map_err(io_error)?.min(bytes.len());
        net.write(self.0, &bytes[..length], false);
        Ok(length)
    }

    /// All that has arrived. Empty at the end of the stream.
    ///
    /// # Errors
    /// Those of a socket that does not block.
    pub fn read(self, machine: &mut Machine) -> io::Result<Vec<u8>> {
        let net = &mut machine.kernel().net;
        let bytes = net.peek(self.0, usize::MAX).map_err(io_error)?.bytes;
        net.consume(self.0, bytes.len());
        Ok(bytes)
    }

    /// What it has written still leaves.
    pub fn close(self, machine: &mut Machine) {
        machine.kernel().net.close(self.0);
    }
}
