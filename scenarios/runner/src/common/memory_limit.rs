//! The memory that this process may use, as Linux tells it. On other systems, no limit is known.

use std::fs;
use std::path::Path;

/// A limit, and what sets it.
pub(crate) struct MemoryLimit {
    pub(crate) bytes: u64,
    pub(crate) source: &'static str,
}

impl MemoryLimit {
    /// The lowest of all limits. Swap counts, because a run that needs it is slow but ends.
    pub(crate) fn lowest() -> Option<Self> {
        let of_machine = |name| number_after("/proc/meminfo", name).map(|kibibytes| kibibytes << 10);
        let with_swap = |bytes: u64| bytes.saturating_add(of_machine("SwapTotal:").unwrap_or(0));
        let limits = [
            ("this machine", of_machine("MemTotal:").map(with_swap)),
            ("the control group", memory_of_control_group().map(with_swap)),
            ("`ulimit -v`", number_after("/proc/self/limits", "Max address space")),
            ("`ulimit -d`", number_after("/proc/self/limits", "Max data size")),
        ];
        let known = limits.into_iter().filter_map(|(source, bytes)| Some(Self { bytes: bytes?, source }));
        known.min_by_key(|limit| limit.bytes)
    }
}

fn number_after(file: &str, name: &str) -> Option<u64> {
    let text = fs::read_to_string(file).ok()?;
    text.lines().find_map(|line| line.strip_prefix(name))?.split_whitespace().next()?.parse().ok()
}

/// The bytes that the control group of this process allows.
#[must_use]
pub fn memory_of_control_group() -> Option<u64> {
    let groups = fs::read_to_string("/proc/self/cgroup").ok()?;
    groups.lines().filter_map(|line| limit_of(Path::new("/sys/fs/cgroup"), line)).min()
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
