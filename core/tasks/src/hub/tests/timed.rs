//! Workers that take exactly the expected times.

use super::*;

impl Bench {
    /// Runs the copies and the hub's timeouts for `time`. Returns the worker of each task that starts, with its start and end.
    pub(super) fn work_for(&mut self, time: Duration, ran: &mut OrderedMap<TaskId, Ran>) {
        let until = self.at + time;
        loop {
            for (copy, job) in &self.jobs {
                let work = self.hub.work(*copy).unwrap();
                let capacity = self.hub.capacity(job.worker).unwrap();
                let end = self.at + capacity.receives(work.data.0) + capacity.takes(work.time);
                let new = Ran { worker: job.worker.0, start: self.at, end, copy: *copy };
                let known = ran.entry(job.task).or_insert(new);
                if known.copy != *copy && !self.jobs.contains_key(&known.copy) {
                    *known = new;
                }
            }
            let next =
                ran.values().filter(|it| self.jobs.contains_key(&it.copy)).min_by_key(|it| it.end).copied();
            let wakes_at = self.hub.wake_at().unwrap_or(Time::MAX);
            let at = next.map_or(wakes_at, |it| it.end.min(wakes_at));
            self.at = self.at.max(at.min(until));
            match next {
                _ if at > until => return,
                Some(next) if next.end == at => self.outcome(next.copy, answered("a")),
                _ => self.apply(Event::Tick),
            };
        }
    }

    /// A hub that has loaded a snapshot of this one takes its place.
    pub(super) fn reload(&mut self) {
        let mut loader = HubLoader::with_policies_of(self.hub.rules());
        let mut place = bytes::Bytes::new();
        let hub = loop {
            let page = self.hub.page(&place, || self.hub.rest(&()));
            match loader.load(&page.bytes).unwrap() {
                Some((hub, ())) => break hub,
                None => place = page.next.unwrap(),
            }
        };
        assert_eq!(hub.state(), self.hub.state());
        self.hub = hub;
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Ran {
    pub(super) worker: u64,
    pub(super) start: Time,
    pub(super) end: Time,
    copy: CopyId,
}

/// When the last task has ended, in whole seconds.
pub(super) fn makespan(ran: &OrderedMap<TaskId, Ran>) -> u64 {
    ran.values().map(|it| it.end.0 / SECOND.as_nanos()).max().unwrap()
}

pub(super) fn job(name: usize, cores: u32, seconds: u64) -> Spec {
    Spec { needs: Needs { cores, ram: Bytes(0), tags: Vec::new() }, work: SECOND * seconds, ..spec(name) }
}
