//! The memory that this process may use.

use std::fs;
use std::path::Path;

/// The memory of the machine, or of the control group if that is less, in bytes; 0 if the system does not tell.
pub(super) fn available() -> u64 {
    let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    let limit = groups.lines().filter_map(|line| limit_of(Path::new("/sys/fs/cgroup"), line)).min();
    of_machine().into_iter().chain(limit).min().unwrap_or(0)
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

/// The lowest limit of a control group and those above it: `0::/PATH` in version 2, `N:memory:/PATH` in version 1.
fn limit_of(root: &Path, line: &str) -> Option<u64> {
    let mut parts = line.splitn(3, ':').skip(1);
    let (controllers, path) = (parts.next()?, parts.next()?.trim_start_matches('/'));
    let (root, name) = match controllers {
        "" => (root.to_path_buf(), "memory.max"),
        _ if controllers.split(',').any(|name| name == "memory") => {
            (root.join("memory"), "memory.limit_in_bytes")
        }
        _ => return None,
    };
    let folder = root.join(path);
    let folders = folder.ancestors().take_while(|folder| folder.starts_with(&root));
    let limits = folders.filter_map(|folder| fs::read_to_string(folder.join(name)).ok());
    limits.filter_map(|text| text.trim().parse().ok()).min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[cfg(any(target_os = "linux", target_os = "macos"))]
    fn the_machine_has_a_plausible_amount_of_memory() {
        assert!((64 << 20..1 << 50).contains(&of_machine().unwrap()));
    }

    #[test]
    fn the_lowest_limit_counts() {
        let root = std::env::temp_dir().join(format!("seedbed-cgroup-{}", std::process::id()));
        fs::create_dir_all(root.join("a/b")).unwrap();
        fs::create_dir_all(root.join("memory/c")).unwrap();
        fs::write(root.join("a/memory.max"), "1000\n").unwrap();
        fs::write(root.join("a/b/memory.max"), "max\n").unwrap();
        fs::write(root.join("memory/c/memory.limit_in_bytes"), "2000\n").unwrap();
        assert_eq!(limit_of(&root, "0::/a/b"), Some(1_000));
        assert_eq!(limit_of(&root, "9:memory:/c"), Some(2_000));
        assert_eq!(limit_of(&root, "8:cpu,cpuacct:/c"), None);
        assert_eq!(limit_of(&root, "0::/"), None);
        fs::remove_dir_all(root).unwrap();
    }
}
