//! First come, first served, EASY backfilling and jobs on several workers, against hand-made schedules and against the
//! textbook's algorithms on a machine of equal processors.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use proptest::prelude::*;

use super::*;

/// A job: when it comes, its processors, its run time, and the run time that its user expects; all in seconds.
type Case = (u64, u32, u64, u64);

/// When each job starts, on workers with these cores.
fn starts(queue: QueuePolicy, workers: &[u32], jobs: &[Case]) -> Vec<u64> {
    let mut bench = Bench::new(&Parameters { queue, ..Parameters::default() }, Validation::None);
    for (nth, cores) in workers.iter().enumerate() {
        bench.join(nth as u64 + 1, *cores);
    }
    let mut starts = vec![u64::MAX; jobs.len()];
    let mut ends = BinaryHeap::new();
    let mut coming = jobs.iter().enumerate().peekable();
    loop {
        let arrival = coming.peek().map(|(_, job)| job.0);
        match ends.peek() {
            Some(Reverse((end, copy))) if arrival.is_none_or(|arrival| *end <= arrival) => {
                bench.at = Time::ZERO + SECOND * *end;
                let copy = *copy;
                ends.pop();
                bench.outcome(copy, answered("a"));
            }
            _ => {
                let Some((nth, (at, cores, run, estimate))) = coming.next() else { return starts };
                bench.at = Time::ZERO + SECOND * *at;
                let needs = Needs { cores: *cores, ram: Bytes(0), tags: Vec::new() };
                let tasks = vec![Spec { needs, work: SECOND * *run, ..spec(nth) }];
                let profile =
                    Profile { estimate: Some(SECOND * *estimate), spans: true, ..Profile::default() };
                let (command, user, profiles) = (CommandId(1), UserId(0), vec![profile]);
                bench.apply(Event::SubmitProfiled {
                    command,
                    keeps_job: false,
                    user,
                    tasks,
                    edges: vec![],
                    profiles,
                    inputs: None,
                });
            }
        }
        let now = bench.at.since(Time::ZERO).as_nanos() / SECOND.as_nanos();
        for (copy, job) in &bench.jobs {
            let start = &mut starts[job.task.0 as usize];
            if *start == u64::MAX {
                *start = now;
                ends.push(Reverse((now + jobs[job.task.0 as usize].2, *copy)));
            }
        }
    }
}

/// On four processors: the second job needs all of them, and the third ends before there is room for it. The fourth would
/// not.
#[test]
fn who_may_overtake_whom() {
    let jobs = [(0, 2, 10, 10), (0, 4, 5, 5), (0, 2, 8, 8), (0, 2, 12, 12)];
    for (queue, expected) in [
        (QueuePolicy::Fifo, [0, 10, 15, 15]),
        (QueuePolicy::Easy, [0, 10, 0, 15]),
        (QueuePolicy::FirstFit, [0, 20, 0, 8]),
    ] {
        for workers in [&[4][..], &[2, 2], &[1, 1, 1, 1], &[3, 1]] {
            assert_eq!(starts(queue, workers, &jobs), expected, "{queue} on {workers:?}");
        }
    }
}

/// On four processors: beside the second job, one processor is left, so the third may take it for as long as it wants.
#[test]
fn a_long_job_may_use_what_the_first_in_line_leaves() {
    let jobs = [(0, 3, 10, 10), (0, 3, 5, 5), (0, 1, 99, 99), (0, 1, 99, 99)];
    assert_eq!(starts(QueuePolicy::Easy, &[4], &jobs), [0, 10, 0, 15]);
    // The user expected less: the first job in line pays for it.
    let jobs = [(0, 2, 10, 10), (0, 4, 5, 5), (0, 2, 13, 9)];
    assert_eq!(starts(QueuePolicy::Easy, &[2, 2], &jobs), [0, 13, 0]);
}

/// The textbook's scheduler of `processors` equal processors, called after each event.
struct Textbook<'a> {
    jobs: &'a [Case],
    easy: bool,
    free: u32,
    queue: Vec<usize>,
    /// The running jobs: when they end, when they should end, and which they are.
    running: Vec<(u64, u64, usize)>,
    starts: Vec<u64>,
    /// When each job should start at the latest, as told when it first was the first in line.
    promises: Vec<Option<u64>>,
}

impl Textbook<'_> {
    fn start(&mut self, job: usize, now: u64) {
        let (_, cores, run, estimate) = self.jobs[job];
        self.free -= cores;
        self.running.push((now + run, now + estimate, job));
        self.queue.retain(|other| *other != job);
        self.starts[job] = now;
    }

    fn schedule(&mut self, now: u64) {
        while let Some(first) = self.queue.first().copied().filter(|job| self.jobs[*job].1 <= self.free) {
            self.start(first, now);
        }
        let Some(first) = self.queue.first().copied() else { return };
        let needed = self.jobs[first].1;
        let mut ends: Vec<(u64, u32)> =
            self.running.iter().map(|(_, end, job)| ((*end).max(now), self.jobs[*job].1)).collect();
        ends.sort_unstable();
        let room =
            |at: u64| self.free + ends.iter().filter(|(end, _)| *end <= at).map(|end| end.1).sum::<u32>();
        let shadow = ends.iter().map(|(end, _)| *end).find(|end| room(*end) >= needed).expect("it fits");
        let mut extra = room(shadow) - needed;
        self.promises[first].get_or_insert(shadow);
        if !self.easy {
            return;
        }
        for job in self.queue.clone().into_iter().skip(1) {
            let (_, cores, _, estimate) = self.jobs[job];
            let is_short = now + estimate <= shadow;
            if cores <= self.free && (is_short || cores <= extra) {
                self.start(job, now);
                extra -= if is_short { 0 } else { cores };
            }
        }
    }
}

/// When each job starts, and when it should start at the latest.
fn textbook(easy: bool, processors: u32, jobs: &[Case]) -> (Vec<u64>, Vec<Option<u64>>) {
    let mut it = Textbook {
        jobs,
        easy,
        free: processors,
        queue: Vec::new(),
        running: Vec::new(),
        starts: vec![u64::MAX; jobs.len()],
        promises: vec![None; jobs.len()],
    };
    let mut coming = (0..jobs.len()).peekable();
    loop {
        let arrival = coming.peek().map(|job| jobs[*job].0);
        // Copies have numbers in the order in which they start, so do the running jobs here.
        let next = (0..it.running.len()).min_by_key(|at| (it.running[*at].0, *at));
        let now = match next {
            Some(at) if arrival.is_none_or(|arrival| it.running[at].0 <= arrival) => {
                let (end, _, job) = it.running.remove(at);
                it.free += jobs[job].1;
                end
            }
            _ => {
                let Some(job) = coming.next() else { return (it.starts, it.promises) };
                it.queue.push(job);
                jobs[job].0
            }
        };
        it.schedule(now);
    }
}

/// Up to 25 jobs on 8 processors. Estimates are never too short.
fn cases() -> impl Strategy<Value = Vec<Case>> {
    let job = (0..12_u64, 1..=8_u32, 1..30_u64, 0..20_u64);
    prop::collection::vec(job, 1..25).prop_map(|jobs| {
        let mut now = 0;
        let job = |(gap, cores, run, more): (u64, u32, u64, u64)| {
            now += gap;
            (now, cores, run, run + more)
        };
        jobs.into_iter().map(job).collect()
    })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

    #[test]
    fn jobs_start_when_the_textbook_says(jobs in cases()) {
        for workers in [&[8][..], &[4, 4], &[1, 2, 5]] {
            for (queue, easy) in [(QueuePolicy::Fifo, false), (QueuePolicy::Easy, true)] {
                let (expected, promises) = textbook(easy, 8, &jobs);
                prop_assert_eq!(&starts(queue, workers, &jobs), &expected, "{} on {:?}", queue, workers);
                prop_assert!(easy || expected.is_sorted(), "nobody overtakes");
                let is_late = |(start, promise): (&u64, &Option<u64>)| promise.is_some_and(|by| *start > by);
                prop_assert!(!expected.iter().zip(&promises).any(is_late), "{:?} {:?}", expected, promises);
            }
        }
    }
}

#[test]
fn a_job_on_several_workers_ends_with_any_of_them() {
    let mut bench = Bench::new(&Parameters::default(), Validation::None);
    (1..=3).for_each(|worker| drop(bench.join(worker, 2)));
    let tasks = vec![Spec { needs: Needs { cores: 4, ..spec(0).needs }, ..spec(0) }];
    let profiles = vec![Profile { spans: true, ..Profile::default() }];
    let (command, user) = (CommandId(1), UserId(0));
    bench.apply(Event::SubmitProfiled {
        command,
        keeps_job: false,
        user,
        tasks,
        edges: vec![],
        profiles,
        inputs: None,
    });
    let (copy, lead) = bench.jobs.first_key_value().map(|(copy, job)| (*copy, job.worker)).unwrap();
    let [(other, 2)] = *bench.hub.further_cores(copy) else { panic!("{:?}", bench.hub.further_cores(copy)) };
    // One is left for what needs little.
    bench.submit(vec![spec(1), spec(2), spec(3)], vec![]);
    assert_eq!(bench.jobs.len(), 3);
    let outputs = bench.apply(Event::WorkerLeft { worker: other });
    assert!(outputs.contains(&Output::Revoke { worker: lead, copy }));
    assert_eq!(bench.stage(0), TaskStage::Queued);
    // Its cores are free when it has stopped. The job was there before the last task.
    bench.outcome(copy, CopyOutcome::Stopped);
    assert_eq!(bench.jobs.len(), 2);
    bench.join(other.0, 2);
    assert!(bench.jobs.values().any(|job| job.task == TaskId(0) && job.worker != lead));
}

#[test]
fn a_job_that_no_cluster_could_run_keeps_nobody_for_good() {
    let mut bench = Bench::new(&Parameters::default(), Validation::None);
    bench.join(1, 2);
    let wide = Spec { needs: Needs { cores: 9, ..spec(0).needs }, ..spec(0) };
    bench.submit(vec![wide, spec(1)], vec![]);
    // It is too large for any worker, so it waits for none.
    assert_eq!(bench.running(), [(1, 1)]);
}

/// Before, `fifo` took the first task for which there was room. A log of that time is applied as it was then.
#[test]
fn a_log_of_earlier_decisions_is_applied_as_it_was() {
    let rules = rules(&Parameters::default(), Validation::None);
    let mut bench = Bench::with(rules.clone());
    bench.hub = Hub::new(Arc::new(rules.of_early_logs()));
    bench.apply_unseen(Event::WorkerJoined { worker: Identity(1), capacity: capacity(4) });
    let wide = |name| Spec { needs: Needs { cores: 3, ..spec(0).needs }, ..spec(name) };
    let (command, user, edges) = (CommandId(1), UserId(0), Vec::new());
    bench.apply_unseen(Event::Submit {
        command,
        keeps_job: false,
        user,
        tasks: vec![wide(0), wide(1), spec(2)],
        edges,
    });
    assert_eq!(bench.running(), [(1, 0), (1, 2)]);
}
