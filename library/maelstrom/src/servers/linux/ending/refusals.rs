//! Which refusals say nothing, and which of them are the same in different lives.
//!
//! Files that runtimes look for at each start, such as those of cgroups, excuse no failure. Nor does a refusal that an earlier
//! life has survived. For that, writes count as the same by their directory, addresses by their IP, and `/proc/PID` as
//! `/proc/self`.

use std::net::SocketAddrV4;
use std::path::{Path, PathBuf};

use seedbed_tracer::Refusal;
use seedbed_tracer::machine::is_virtual_id;

/// Loaders, allocators and runtimes look at or below these paths at each start, and do without what they seek. Such a refusal is in
/// the step of each early failure, and explains none. Files with a stand-in are never refused, and need no entry.
const PROBED_BY_RUNTIMES: &[&str] = &[
    // Limits of containers: Go, the JVM, Node.js and Rust.
    "/proc/cgroups",
    "/proc/self/cgroup",
    "/sys/fs/cgroup",
    // glibc, and libselinux in the core utilities.
    "/proc/filesystems",
    "/proc/sys/kernel/ngroups_max",
    "/run/nscd",
    "/sys/fs/selinux",
    "/var/run/nscd",
    // Huge pages and NUMA: Go, the JVM, jemalloc, Redis, and the allocator of Python.
    "/sys/devices/system/node",
    "/sys/kernel/mm/hugepages",
    "/sys/kernel/mm/transparent_hugepage",
    // The core: the JVM, Node.js and numerical libraries.
    "/sys/devices/system/cpu/cpu0/cache",
    "/sys/devices/system/cpu/cpu0/cpufreq",
    "/sys/devices/system/cpu/cpu0/topology",
    "/sys/devices/system/cpu/cpu0/tsc_freq_khz",
    "/sys/devices/system/cpu/kernel_max",
    // The JVM.
    "/proc/net/if_inet6",
    "/proc/net/ipv6_route",
    "/proc/self/coredump_filter",
    "/proc/sys/kernel/core_pattern",
    "/proc/sys/kernel/threads-max",
    "/proc/sys/net/ipv4/ip_local_port_range",
    "/sys/hypervisor",
    // Listeners of Go.
    "/proc/sys/net/mptcp/enabled",
    // Node.js.
    "/proc/version_signature",
    // OpenSSL and libgcrypt.
    "/proc/sys/crypto/fips_enabled",
    // The libraries of systemd, and libcap.
    "/proc/sys/kernel/cap_last_cap",
    "/run/systemd",
    // Redis.
    "/sys/devices/system/clocksource",
];

pub(super) fn is_probe(refusal: &Refusal) -> bool {
    let (Refusal::Hidden(path) | Refusal::ForeignSocket(path)) = lasting_part(refusal) else { return false };
    PROBED_BY_RUNTIMES.iter().any(|probed| path.starts_with(probed))
}

/// Leaves out what may differ from life to life: process IDs, temporary names and ports.
pub(super) fn lasting_part(refusal: &Refusal) -> Refusal {
    match refusal {
        Refusal::Hidden(path) => Refusal::Hidden(without_process_id(path)),
        Refusal::Write(path) => Refusal::Write(without_process_id(path.parent().unwrap_or(path))),
        Refusal::Address(address) => Refusal::Address(SocketAddrV4::new(*address.ip(), 0)),
        _ => refusal.clone(),
    }
}

/// Each process of the program counts as `self`.
fn without_process_id(path: &Path) -> PathBuf {
    let Ok(below) = path.strip_prefix("/proc") else { return path.into() };
    let mut parts = below.iter();
    let id = parts.next().and_then(|part| part.to_str()?.parse().ok());
    if id.is_some_and(is_virtual_id) { Path::new("/proc/self").join(parts) } else { path.into() }
}
