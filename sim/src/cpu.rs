//! Simulated CPUs, on which the jobs of a protocol run. A CPU has cores, a speed, and a rule that decides
//! which jobs run.
//!
//! Times are rounded up to whole nanoseconds: the time that a job takes on a core of its own, and the time at
//! which it ends. A job that shares cores keeps its share until that nanosecond is over. With processor
//! sharing, virtual time is rounded up to 2^-64 ns at every event of the CPU, and starts again after an idle
//! time.
//!
//! So no job ends late, and jobs that should end together do. Two jobs can change their order, or one can end
//! a nanosecond early, only if the exact times differ by less than 2^-64 ns for each event in between.

use std::cmp::{Ordering, Reverse};
use std::collections::BinaryHeap;

use seedbed_contract::Duration;
use seedbed_contract::Speed;
use seedbed_contract::choice;

/// The CPU of a node. By default, it has one core of speed 1, and runs jobs in the order in which they came.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct CpuModel {
    /// The number of cores, which is the number of jobs that can run at full speed at the same time. With 0
    /// cores, no job ever ends.
    pub cores: u32,
    /// The speed of each core. A job with a cost of 1 s takes 0.5 s on a core of speed 2.
    pub speed: Speed,
    /// The rule that decides which jobs run when there are more jobs than cores.
    pub discipline: Discipline,
}

choice! {
    /// The rule that decides which jobs run when there are more jobs than cores.
    pub enum Discipline {
        /// Each job has a core of its own until it ends. The others wait in the order in which they came.
        FirstCome,
        /// All jobs run, with equal shares of the cores. No job gets more cores than it needs.
        ProcessorSharing,
    }
}

impl Default for CpuModel {
    fn default() -> Self {
        Self { cores: 1, speed: Speed::ONE, discipline: Discipline::FirstCome }
    }
}

impl CpuModel {
    /// The time that a job of this cost takes on a core of its own, in nanoseconds, rounded up. [`NEVER`] if
    /// it never ends.
    pub(crate) fn span(&self, cost: Duration) -> u64 {
        let time = if self.cores == 0 { None } else { self.speed.time(cost) };
        time.map_or(NEVER, Duration::as_nanos)
    }
}

/// The end of time, later than every event.
const NEVER: u64 = u64::MAX;

/// The jobs of a CPU in one life of its node.
#[derive(Clone, Debug)]
pub(crate) enum Cpu<J> {
    FirstCome(Cores),
    Sharing(Sharing<J>),
}

impl<J> Cpu<J> {
    pub(crate) fn new(model: CpuModel) -> Self {
        match model.discipline {
            Discipline::FirstCome => Self::FirstCome(Cores::new(model.cores)),
            Discipline::ProcessorSharing => Self::Sharing(Sharing::new(model.cores)),
        }
    }
}

/// Cores that take jobs in the order in which they come. So the end of a job is known as soon as it comes.
#[derive(Clone, Debug)]
pub(crate) struct Cores {
    cores: usize,
    /// The time until which each core is busy. Free cores may be missing.
    busy: BinaryHeap<Reverse<u64>>,
}

impl Cores {
    fn new(cores: u32) -> Self {
        Self { cores: cores as usize, busy: BinaryHeap::new() }
    }

    /// Adds a job that needs `width` cores at once, and returns the time at which it ends. On fewer cores, it takes longer.
    pub(crate) fn add(&mut self, now: u64, span: u64, width: u32) -> u64 {
        let taken = self.cores.min(width as usize).max(1);
        let mut start = now;
        while let Some(&Reverse(free_at)) = self.busy.peek()
            && (free_at <= now || self.busy.len() + taken > self.cores)
        {
            self.busy.pop();
            start = start.max(free_at);
        }
        let stretched = (u128::from(span) * u128::from(width)).div_ceil(taken as u128);
        let done = start.saturating_add(u64::try_from(stretched).unwrap_or(NEVER));
        self.busy.extend(std::iter::repeat_n(Reverse(done), taken));
        done
    }
}

/// Cores that all jobs share (Kleinrock, "Time-shared Systems: A Theoretical Treatment", J. ACM 14(2), 1967).
///
/// Virtual time is the CPU time that a job would have got if it had been there from the beginning. The end of
/// a job in virtual time is known as soon as the job comes, and does not change when others come and go
/// (Parekh and Gallager, "A Generalized Processor Sharing Approach to Flow Control", IEEE/ACM Trans.
/// Networking 1(3), 1993). So these events need no change of the other jobs.
#[derive(Clone, Debug)]
pub(crate) struct Sharing<J> {
    cores: u64,
    jobs: BinaryHeap<Share<J>>,
    /// The sum of their widths. A job of N cores counts as N jobs that end together.
    demand: u64,
    /// How many jobs ever came.
    came: u64,
    /// Virtual time in 2^-64 ns. It never runs faster than the world's.
    virtual_time: u128,
    /// When it was that, by the clock of the CPU.
    since: u64,
    /// When the earliest queue entry comes up; [`NEVER`] without one.
    entry: u64,
}

/// A job that has a share.
#[derive(Clone, Debug)]
struct Share<J> {
    /// In virtual time.
    end: u128,
    /// Which of all jobs it is.
    nth: u64,
    width: u32,
    job: J,
}

impl<J> Sharing<J> {
    fn new(cores: u32) -> Self {
        Self {
            cores: u64::from(cores.max(1)),
            jobs: BinaryHeap::new(),
            demand: 0,
            came: 0,
            virtual_time: 0,
            since: 0,
            entry: NEVER,
        }
    }

    /// A job comes.
    pub(crate) fn add(&mut self, now: u64, span: u64, width: u32, job: J) {
        if self.jobs.is_empty() {
            (self.virtual_time, self.since) = (0, now);
        }
        self.go_on(now);
        let end = self.virtual_time.saturating_add(u128::from(span) << 64);
        self.jobs.push(Share { end, nth: self.came, width, job });
        self.demand += u64::from(width);
        self.came += 1;
    }

    /// Removes the jobs that nobody wants any more.
    pub(crate) fn retain(&mut self, now: u64, is_wanted: impl Fn(&J) -> bool) {
        self.go_on(now);
        self.jobs.retain(|share| is_wanted(&share.job));
        self.demand = self.jobs.iter().map(|share| u64::from(share.width)).sum();
    }

    /// A queue entry has come up. False if another took over.
    pub(crate) fn come_up(&mut self, now: u64) -> bool {
        let is_live = self.entry <= now;
        if is_live {
            self.entry = NEVER;
            self.go_on(now);
        }
        is_live
    }

    /// The next job that is done by the time of the last call, first the one that would have been done first.
    pub(crate) fn pop(&mut self) -> Option<J> {
        let first = self.jobs.peek()?;
        if first.end > self.virtual_time {
            return None;
        }
        self.demand -= u64::from(first.width);
        self.jobs.pop().map(|share| share.job)
    }

    /// When a new queue entry has to come up, if one is needed: when the next job is done. Others may come
    /// until then, and make it later.
    pub(crate) fn next_entry(&mut self) -> Option<u64> {
        let first = self.jobs.peek()?;
        let at = self.since.saturating_add(self.wait(first.end.saturating_sub(self.virtual_time)));
        let is_earlier = at < self.entry;
        self.entry = self.entry.min(at);
        is_earlier.then_some(at)
    }

    /// The same, if the present entry no longer comes up at its time.
    pub(crate) fn renew_entry(&mut self) -> Option<u64> {
        self.entry = NEVER;
        self.next_entry()
    }

    /// Virtual time runs on until `now`: by a core's share, and at most as fast as the world's. Rounded up.
    fn go_on(&mut self, now: u64) {
        let jobs = u128::from(self.demand);
        let given = u128::from(now.saturating_sub(self.since)) * self.used();
        self.since = now;
        if let (Some(whole), Some(rest)) = (given.checked_div(jobs), given.checked_rem(jobs)) {
            self.virtual_time = self.virtual_time.saturating_add((whole << 64) + (rest << 64).div_ceil(jobs));
        }
    }

    /// The minimum number of nanoseconds in which [`go_on`](Self::go_on) passes the virtual time `left`:
    /// `ceil(x * used * 2^64 / jobs) >= left` if and only if `x > (left - 1) * jobs / (used * 2^64)`.
    fn wait(&self, left: u128) -> u64 {
        let Some(left) = left.checked_sub(1) else { return 0 };
        let jobs = u128::from(self.demand);
        let (whole, rest) = (left >> 64, left & u128::from(u64::MAX));
        let due = (whole * jobs).saturating_add((rest * jobs) >> 64) / self.used();
        u64::try_from(due).unwrap_or(NEVER).saturating_add(1)
    }

    /// How many cores have something to do: at least one if there are jobs.
    fn used(&self) -> u128 {
        u128::from(self.cores).min(u128::from(self.demand))
    }
}

/// The greatest is done first.
impl<J> Ord for Share<J> {
    fn cmp(&self, other: &Self) -> Ordering {
        (other.end, other.nth).cmp(&(self.end, self.nth))
    }
}
impl<J> PartialOrd for Share<J> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
impl<J> PartialEq for Share<J> {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}
impl<J> Eq for Share<J> {}
