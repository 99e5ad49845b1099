//! Signals that ask `lock` to stop, and that it passes on to the command.

use std::io;
use std::sync::Arc;

use seedbed_runner::signals::nohup::is_under_nohup;
use serde::{Deserialize, Serialize};
use signal_hook::consts::{SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGTSTP};
use signal_hook::iterator::SignalsInfo;
use signal_hook::iterator::exfiltrator::WithRawSiginfo;
use tokio::sync::broadcast;

/// On Linux, the `si_code` of a signal that a key of the terminal has caused.
const SI_KERNEL: i32 = 0x80;
/// Maximum number of signals that wait to be passed on.
const QUEUE: usize = 16;

#[derive(Clone, Copy, Deserialize, Serialize)]
pub(super) enum Stop {
    /// SIGINT from the terminal, which sends it to the whole process group.
    CtrlC,
    /// SIGINT from a process.
    Interrupt,
    /// SIGTERM or SIGHUP.
    Terminate,
}

/// Sends the signals to the channel's subscribers. While it has none, they end this process as usual.
pub(super) fn listen() -> io::Result<broadcast::Sender<Stop>> {
    let mut signals = SignalsInfo::<WithRawSiginfo>::new(stop_signals())?;
    let channel = broadcast::Sender::new(QUEUE);
    let sender = channel.clone();
    std::thread::Builder::new().name("signals".into()).spawn(move || {
        for signal in signals.forever() {
            let stop = match signal.si_signo {
                SIGINT if signal.si_code == SI_KERNEL => Stop::CtrlC,
                SIGINT => Stop::Interrupt,
                _ => Stop::Terminate,
            };
            if sender.send(stop).is_err() {
                // The first process of a container cannot be ended by raising the signal again.
                if rustix::process::getpid().is_init() {
                    std::process::exit(128 + signal.si_signo);
                }
                let _ = signal_hook::low_level::emulate_default_handler(signal.si_signo);
            }
        }
    })?;
    Ok(channel)
}

/// Makes this process survive the signals, and continue after Ctrl-Z. It uses handlers, because its children would inherit `SIG_IGN`.
pub(super) fn disregard() -> io::Result<()> {
    stop_signals()
        .chain([SIGQUIT, SIGTSTP])
        .try_for_each(|signal| signal_hook::flag::register(signal, Arc::default()).map(drop))
}

fn stop_signals() -> impl Iterator<Item = i32> {
    [SIGINT, SIGTERM].into_iter().chain((!is_under_nohup()).then_some(SIGHUP))
}
