//! `ioctl`.

use std::os::unix::fs::FileTypeExt;

use super::{Answer, CallError, FileId, Opened, fail, interfaces};
use crate::bells::{BellId, Owner};
use crate::scheduler::Tracer;
use crate::threads::Call;

const SIOCATMARK: u64 = 0x8905;
/// The sizes of the kernel's three structs for the settings of a terminal. Since glibc 2.42, `isatty` asks for a `termios2`.
const TERMIO_BYTES: usize = 18;
const TERMIOS_BYTES: usize = 36;
const TERMIOS2_BYTES: usize = size_of::<libc::termios2>();
/// Rows, columns, and two sizes in pixels.
const TERMINAL_SIZE: [u16; 4] = [24, 200, 0, 0];

fn request_of(call: &Call) -> u64 {
    let [_, request, ..] = call.arguments();
    u64::from(request as u32)
}

/// All settings of the terminal are off, and stay so. Nothing ever waits in it.
fn control_terminal(call: &Call) -> Result<(), CallError> {
    let [_, _, argument, ..] = call.arguments();
    let memory = call.memory();
    match request_of(call) {
        libc::TCGETA => memory.write(argument, &[0; TERMIO_BYTES]),
        libc::TCGETS => memory.write(argument, &[0; TERMIOS_BYTES]),
        libc::TCGETS2 => memory.write(argument, &[0; TERMIOS2_BYTES]),
        libc::TIOCGWINSZ => memory.write(argument, TERMINAL_SIZE.map(u16::to_le_bytes).as_flattened()),
        libc::TIOCOUTQ | libc::FIONREAD => memory.write(argument, &0_i32.to_le_bytes()),
        libc::TCSETA | libc::TCSETAW | libc::TCSETAF => Ok(()),
        libc::TCSETS | libc::TCSETSW | libc::TCSETSF => Ok(()),
        libc::TCSETS2 | libc::TCSETSW2 | libc::TCSETSF2 => Ok(()),
        libc::TCSBRK | libc::TCSBRKP | libc::TCFLSH | libc::TCXONC | libc::TIOCSWINSZ => Ok(()),
        _ => fail(libc::ENOTTY),
    }
}

impl Tracer {
    /// Whether a file seems a terminal. Runtimes write each line to one at once, and would otherwise keep it in a buffer.
    pub(super) fn is_terminal(&self, file: FileId) -> bool {
        self.kernel.has_disk() && file == self.streams.standard
    }

    pub(super) fn control_file(&mut self, call: &Call, opened: &Opened) -> Result<Answer, CallError> {
        let request = request_of(call);
        if self.is_terminal(FileId::of(&opened.metadata)) {
            return control_terminal(call).map(|()| Answer::DONE);
        }
        let kind = opened.metadata.file_type();
        if kind.is_socket() && interfaces::is_of_network(request) {
            return interfaces::control(call, request, self.kernel.net.host()).map(Answer::value);
        }
        // The requests of file systems, such as the one that clones a file, would change it unseen.
        if self.kernel.has_disk() && (kind.is_file() || kind.is_dir()) && request != libc::FIONREAD {
            return fail(libc::ENOTTY);
        }
        Ok(Answer::PROCEED)
    }

    pub(super) fn control_bell(&mut self, call: &Call, bell: BellId) -> Result<i64, CallError> {
        let [_, _, argument, ..] = call.arguments();
        let net = &self.kernel.net;
        let count = match (request_of(call), &*self.bells.owner(bell)) {
            (request, Owner::Socket(_) | Owner::Netlink(_)) if interfaces::is_of_network(request) => {
                return interfaces::control(call, request, net.host());
            }
            (libc::FIONREAD, Owner::Socket(socket)) => {
                // The program may rely on getting all bytes that this call reports.
                self.variation.cuts_reads = false;
                net.unread_bytes(*socket)?
            }
            (libc::TIOCOUTQ, Owner::Socket(socket)) => net.unacknowledged_bytes(*socket),
            (SIOCATMARK, Owner::Socket(_)) => 0,
            (libc::FIOASYNC, _) => return Ok(0),
            _ => return fail(libc::ENOTTY),
        };
        call.memory().write(argument, &(count as u32).to_le_bytes()).map(|()| 0)
    }
}
