//! How threads use the machine, as `/proc` tells it.

use std::fs;
use std::path::Path;
use std::time::Duration;

use crate::system::Id;

/// The unit of CPU times in `/proc`.
const TICK: Duration = Duration::from_millis(10);
/// The fields of `stat` between the state and the four CPU times. See `proc_pid_stat(5)`.
const FIELDS_BEFORE_TIMES: usize = 10;

/// That of a program together with its tracer, which does the work of many system calls.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Usage {
    pub(crate) cpu: Duration,
    /// Whether any thread runs, or waits for a core or a disk.
    pub(crate) is_runnable: bool,
}

impl Usage {
    pub(crate) fn of(tracer: Id, processes: &[Id]) -> Self {
        let tracer = Stat::read(format!("/proc/self/task/{tracer}")).unwrap_or_default();
        let mut usage = Self { cpu: tracer.own, is_runnable: tracer.is_runnable };
        for process in processes {
            let whole = Stat::read(format!("/proc/{process}")).unwrap_or_default();
            usage.cpu += whole.own + whole.of_ended_children;
            let threads = fs::read_dir(format!("/proc/{process}/task")).into_iter().flatten().flatten();
            usage.is_runnable = usage.is_runnable
                || threads.filter_map(|thread| Stat::read(thread.path())).any(|stat| stat.is_runnable);
        }
        usage
    }
}

/// The CPU time outside the kernel of a process, with that of the children for which it has waited.
pub(crate) fn user_time(process: Id) -> Duration {
    Stat::read(format!("/proc/{process}")).unwrap_or_default().in_user_mode
}

#[derive(Default)]
struct Stat {
    is_runnable: bool,
    own: Duration,
    of_ended_children: Duration,
    /// The part of both that was spent outside the kernel.
    in_user_mode: Duration,
}

impl Stat {
    /// `None` if the thread or the process of this folder has ended.
    fn read(folder: impl AsRef<Path>) -> Option<Self> {
        let bytes = fs::read(folder.as_ref().join("stat")).ok()?;
        let text = String::from_utf8_lossy(&bytes);
        // The name comes before, and may have any characters.
        let mut fields = text.rsplit_once(')')?.1.split_whitespace();
        let is_runnable = matches!(fields.next()?, "R" | "D");
        let mut times =
            fields.skip(FIELDS_BEFORE_TIMES).map_while(|ticks| Some(TICK * ticks.parse::<u32>().ok()?));
        let [user, system, children_user, children_system] =
            [times.next()?, times.next()?, times.next()?, times.next()?];
        Some(Self {
            is_runnable,
            own: user + system,
            of_ended_children: children_user + children_system,
            in_user_mode: user + children_user,
        })
    }
}
