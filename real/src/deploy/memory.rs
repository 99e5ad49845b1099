//! The memory that this process may use.

use seedbed_runner::common::memory_limit::memory_of_control_group;

/// The memory of the machine, or of the control group if that is less, in bytes; 0 if the system does not tell.
pub(super) fn available() -> u64 {
    of_machine().into_iter().chain(memory_of_control_group()).min().unwrap_or(0)
}

/// By a system call, because a service may not see `/proc/meminfo`.
#[cfg(target_os = "linux")]
fn of_machine() -> Option<u64> {
    let system = rustix::system::sysinfo();
    let bytes = u128::from(system.totalram) * u128::from(system.mem_unit);
    u64::try_from(bytes).ok()
}

/// As macOS tells it.
#[cfg(not(target_os = "linux"))]
fn of_machine() -> Option<u64> {
    static BYTES: std::sync::OnceLock<Option<u64>> = std::sync::OnceLock::new();
    *BYTES.get_or_init(|| {
        let output =
            std::process::Command::new("/usr/sbin/sysctl").args(["-n", "hw.memsize"]).output().ok()?;
        String::from_utf8_lossy(&output.stdout).trim().parse().ok()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[cfg(any(target_os = "linux", target_os = "macos"))]
    fn the_machine_has_a_plausible_amount_of_memory() {
        assert!((64 << 20..1 << 50).contains(&of_machine().unwrap()));
    }
}
