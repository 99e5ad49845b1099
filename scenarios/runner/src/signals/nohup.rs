//! Whether this process is to outlive its terminal.

/// Whether SIGHUP is ignored, as `nohup` and `trap '' HUP` arrange it.
#[must_use]
#[expect(unsafe_code, reason = "there is no safe and portable way to read the action of a signal")]
pub fn is_under_nohup() -> bool {
    // SAFETY: zeros are a valid `sigaction`. Without a new action, the call only writes the present one to it.
    unsafe {
        let mut action: libc::sigaction = std::mem::zeroed();
        libc::sigaction(libc::SIGHUP, std::ptr::null(), &raw mut action) == 0
            && action.sa_sigaction == libc::SIG_IGN
    }
}
