//! The files by which a program learns of its machine. Those of the real one would differ from run to run.

use std::fs;
use std::io;
use std::path::Path;

use super::Disk;
use crate::clock::NANOS_PER_SECOND;
use crate::net::Host;

/// The user of each program, so that a run is the same with and without root.
pub(crate) const USER: u32 = 1000;
pub(crate) const MEMORY_BYTES: u64 = 4 << 30;
pub(crate) const FREE_MEMORY_BYTES: u64 = 3 << 30;
pub(crate) const KERNEL_RELEASE: &str = "6.1.0";

/// More than Linux allows, because it must lie above the virtual IDs of processes and threads.
const PID_MAX: u32 = 1 << 26;

/// The folder of the modules that Seedbed gives to programs.
const MODULES: &str = "/seedbed";
const IN_ETC: [&str; 7] =
    ["hosts", "hostname", "nsswitch.conf", "resolv.conf", "passwd", "group", "machine-id"];

/// Whether the real file is hidden. Most of `/proc` and `/sys` has no stand-in, and seems not to exist.
pub(super) fn replaces(seen: &Path) -> bool {
    ["/proc", "/sys", MODULES].iter().any(|folder| seen.starts_with(folder))
        || seen.strip_prefix("/etc").is_ok_and(|name| IN_ETC.iter().any(|known| name == Path::new(known)))
}

/// The paths and the texts of the stand-ins. Each boot renews the boot ID and the uptime.
pub(super) fn of_machine(hosts: &[Host], me: usize) -> Vec<(&'static str, String)> {
    let name = &hosts[me].names[0];
    let line =
        |host: &Host| format!("{} {}\n", host.address, host.public_names().collect::<Vec<_>>().join(" "));
    let lines: String = hosts.iter().map(line).collect();
    let [total, free] = [MEMORY_BYTES >> 10, FREE_MEMORY_BYTES >> 10];
    let memory = format!(
        "MemTotal: {total} kB\nMemFree: {free} kB\nMemAvailable: {free} kB\nBuffers: 0 kB\nCached: 0 kB\nSwapTotal: 0 kB\n\
         SwapFree: 0 kB\nActive: 0 kB\nInactive: 0 kB\nShmem: 0 kB\n"
    );
    let users = format!(
        "root:x:0:0::/root:/bin/sh\nnode:x:{USER}:{USER}::/node:/bin/sh\nnobody:x:65534:65534::/:/bin/false\n"
    );
    let no_ticks = "0 0 0 0 0 0 0 0 0 0";
    vec![
        ("/etc/hosts", format!("127.0.0.1 localhost\n{lines}")),
        ("/etc/hostname", format!("{name}\n")),
        (
            "/etc/nsswitch.conf",
            "passwd: files\ngroup: files\nhosts: files\nprotocols: files\nservices: files\n".into(),
        ),
        ("/etc/resolv.conf", "nameserver 127.0.0.1\n".into()),
        ("/etc/passwd", users),
        ("/etc/group", format!("root:x:0:\nnode:x:{USER}:\nnogroup:x:65534:\n")),
        ("/etc/machine-id", format!("{:032x}\n", me + 1)),
        (
            "/proc/cpuinfo",
            "processor\t: 0\nmodel name\t: simulated\ncpu MHz\t\t: 1000.000\ncpu cores\t: 1\n\n".into(),
        ),
        ("/proc/loadavg", "0.00 0.00 0.00 1/1 1\n".into()),
        ("/proc/meminfo", memory),
        ("/proc/mounts", MOUNTS.into()),
        (
            "/proc/stat",
            format!(
                "cpu  {no_ticks}\ncpu0 {no_ticks}\nintr 0\nctxt 0\nbtime 0\nprocesses 1\nprocs_running 1\n"
            ),
        ),
        (UPTIME, String::new()),
        ("/proc/version", format!("Linux version {KERNEL_RELEASE}\n")),
        ("/proc/sys/fs/file-max", "1000000\n".into()),
        ("/proc/sys/kernel/hostname", format!("{name}\n")),
        ("/proc/sys/kernel/osrelease", format!("{KERNEL_RELEASE}\n")),
        ("/proc/sys/kernel/pid_max", format!("{PID_MAX}\n")),
        (BOOT_ID, format!("00000000-0000-4000-8000-{:012x}\n", me + 1)),
        ("/proc/sys/net/core/somaxconn", "4096\n".into()),
        ("/proc/sys/vm/max_map_count", "262144\n".into()),
        ("/proc/sys/vm/overcommit_memory", "1\n".into()),
        ("/sys/devices/system/cpu/online", "0\n".into()),
        ("/sys/devices/system/cpu/possible", "0\n".into()),
        ("/sys/devices/system/cpu/present", "0\n".into()),
    ]
}

const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";
const UPTIME: &str = "/proc/uptime";

impl Disk {
    pub(crate) fn note_boot(&self, bits: u64) -> io::Result<()> {
        let [high, low] = [bits >> u32::BITS, bits & u64::from(u32::MAX)];
        fs::write(self.view.real(BOOT_ID.as_ref()), format!("{high:08x}-0000-4000-8000-{low:012x}\n"))?;
        self.renew_stand_in(UPTIME.as_ref())
    }

    /// Call this before a program opens a stand-in, which may tell the time.
    pub(crate) fn renew_stand_in(&self, seen: &Path) -> io::Result<()> {
        if seen != Path::new(UPTIME) {
            return Ok(());
        }
        let seconds = self.clocks.steady as f64 / NANOS_PER_SECOND as f64;
        fs::write(self.view.real(seen), format!("{seconds:.2} {seconds:.2}\n"))
    }
}

const MOUNTS: &str = "/dev/sda1 / ext4 rw 0 0\n";

/// The entries of `/proc/self` that are the real ones.
pub(crate) const REAL_OF_PROCESS: [&str; 11] =
    ["auxv", "cmdline", "comm", "cwd", "environ", "exe", "fd", "fdinfo", "limits", "maps", "task"];

/// The text of another entry of `/proc/self`, for a process with this number, this parent and `threads` threads.
pub(crate) fn of_process(entry: &str, process: i32, parent: i32, threads: usize) -> Option<String> {
    /// The number of pages that each process seems to have.
    const PAGES: u64 = 4096;
    /// The fields of `stat` after the number of resident pages. See `proc_pid_stat(5)`.
    const LATER_FIELDS: usize = 28;
    let kilobytes = PAGES * 4;
    Some(match entry {
        "stat" => format!(
            "{process} (program) R {parent} {process} {process} 0 -1 0 0 0 0 0 0 0 0 0 20 0 {threads} 0 0 {} {PAGES}{}\n",
            kilobytes << 10,
            " 0".repeat(LATER_FIELDS)
        ),
        "statm" => format!("{PAGES} {PAGES} 0 0 0 {PAGES} 0\n"),
        "status" => format!(
            "Name:\tprogram\nState:\tR (running)\nTgid:\t{process}\nPid:\t{process}\nPPid:\t{parent}\n\
             Uid:\t{USER}\t{USER}\t{USER}\t{USER}\nGid:\t{USER}\t{USER}\t{USER}\t{USER}\n\
             VmSize:\t{kilobytes} kB\nVmRSS:\t{kilobytes} kB\nThreads:\t{threads}\n"
        ),
        "mounts" => MOUNTS.into(),
        "mountinfo" => "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n".into(),
        _ => return None,
    })
}
