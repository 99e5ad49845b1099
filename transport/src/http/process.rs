//! Metrics of the process and its disk, with the names that all Prometheus clients use.

use std::fs;
use std::path::Path;
use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};

use super::figure::Figure;
use super::health::{Findings, Room};

/// Has an entry for each open file of the process that reads it.
const OPEN_FILES: &str = if cfg!(target_os = "linux") { "/proc/self/fd" } else { "/dev/fd" };

/// The memory, CPU time and open files of this process. What the system does not tell is left out.
pub(super) fn figures() -> Vec<Figure> {
    let mut figures = Vec::new();
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let resident = status.lines().find_map(|line| line.strip_prefix("VmRSS:")?.trim().strip_suffix(" kB"));
    if let Some(kib) = resident.and_then(|kib| kib.parse::<u64>().ok()) {
        let about = "Resident memory of the process.";
        figures.push(Figure::gauge("process_resident_memory_bytes", about, (kib << 10) as f64));
    }
    if let Ok(time) = Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)) {
        let seconds = time.as_secs_f64();
        let about = "CPU time of the process.";
        figures.push(Figure { value: seconds, ..Figure::counter("process_cpu_seconds_total", about, 0) });
    }
    if let Ok(files) = fs::read_dir(OPEN_FILES) {
        figures.push(Figure::gauge("process_open_fds", "Open files.", files.count() as f64));
    }
    figures
}

/// The room on the disk with this folder.
#[must_use]
pub fn room(data: &Path) -> Option<Room> {
    let disk = rustix::fs::statvfs(data).ok()?;
    Some(Room { size: disk.f_blocks * disk.f_frsize, available: disk.f_bavail * disk.f_frsize })
}

/// The room on the disk of the node's data, and the size of its log.
pub(super) fn disk(data: &Path, findings: &Findings) -> Vec<Figure> {
    let mut figures = Vec::new();
    if let Some(Room { size, available }) = findings.room.or_else(|| room(data)) {
        let about = "Free room on the disk that holds the data of the node.";
        figures.push(Figure::gauge("seedbed_disk_available_bytes", about, available as f64));
        let about = "Size of the disk that holds the data of the node.";
        figures.push(Figure::gauge("seedbed_disk_size_bytes", about, size as f64));
    }
    if findings.health.disk_hangs {
        return figures;
    }
    let files = fs::read_dir(data.join("store/log")).into_iter().flatten().flatten();
    let size = files.filter_map(|file| file.metadata().ok()).map(|file| file.len()).sum::<u64>();
    figures.push(Figure::gauge("seedbed_log_bytes", "Size of the node's log on disk.", size as f64));
    figures
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_process_has_its_figures() {
        let has = |name| figures().iter().any(|figure| figure.name == name && figure.value > 0.0);
        assert!(has("process_cpu_seconds_total") && has("process_open_fds"));
        assert_eq!(has("process_resident_memory_bytes"), cfg!(target_os = "linux"));
        assert!(disk(Path::new("/"), &Findings::default()).iter().all(|figure| figure.value >= 0.0));
    }
}
