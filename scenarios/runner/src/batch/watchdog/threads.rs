//! Reads the state and CPU time of threads from Linux's `/proc`. On other systems, these files do not exist, and no thread is found.

use std::fs;
use std::time::Duration;

use seedbed_contract::ordered::OrderedMap;

/// The unit of CPU times in `/proc`.
const CLOCK_TICK: Duration = Duration::from_millis(10);
/// The number of fields of `stat` between the state and the time in user mode. See `proc_pid_stat(5)`.
const STAT_FIELDS_BEFORE_CPU_TIMES: usize = 10;

/// The operating system's id of a thread, if it is available.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct Thread(pub(super) Option<u32>);

impl Thread {
    /// The thread of the caller.
    #[must_use]
    pub fn current() -> Self {
        let link = fs::read_link("/proc/thread-self").ok();
        Self(link.and_then(|link| link.file_name()?.to_str()?.parse().ok()))
    }
}

/// The CPU time and scheduling state of one or several threads.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Usage {
    /// The total CPU time of the threads so far.
    pub cpu: Duration,
    /// Whether any of the threads runs, or waits for a core or a disk.
    pub is_runnable: bool,
}

impl Usage {
    /// The total usage of the live threads of a process and its descendants. Zero if the system does not report it.
    #[must_use]
    pub fn of_process(process: u32) -> Self {
        let threads = process_tree_threads(process);
        Self {
            cpu: threads.values().map(|usage| usage.cpu).sum(),
            is_runnable: threads.values().any(|usage| usage.is_runnable),
        }
    }

    fn parse(stat: &str) -> Option<Self> {
        // The name of the thread comes before, and may have any characters.
        let mut fields = stat.rsplit_once(')')?.1.split_whitespace();
        let is_runnable = matches!(fields.next()?, "R" | "D");
        let user: u32 = fields.nth(STAT_FIELDS_BEFORE_CPU_TIMES)?.parse().ok()?;
        let system: u32 = fields.next()?.parse().ok()?;
        Some(Self { cpu: CLOCK_TICK * user + CLOCK_TICK * system, is_runnable })
    }
}

/// The threads of a process and of its descendants. Any of them may end meanwhile, and is then left out.
pub(super) fn process_tree_threads(process: u32) -> OrderedMap<Thread, Usage> {
    let mut threads = OrderedMap::new();
    let mut processes = vec![process];
    while let Some(process) = processes.pop() {
        for entry in fs::read_dir(format!("/proc/{process}/task")).into_iter().flatten().flatten() {
            let read = |name: &str| {
                String::from_utf8_lossy(&fs::read(entry.path().join(name)).unwrap_or_default()).into_owned()
            };
            if let Ok(id) = entry.file_name().to_string_lossy().parse()
                && let Some(usage) = Usage::parse(&read("stat"))
            {
                threads.insert(Thread(Some(id)), usage);
            }
            processes
                .extend(read("children").split_whitespace().filter_map(|child| child.parse::<u32>().ok()));
        }
    }
    threads
}
