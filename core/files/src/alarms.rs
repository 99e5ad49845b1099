//! The ticks of a node and the delays of its hedged reads.
//!
//! They share [`Timer::Heartbeat`], because recordings and digests hold each timer that a step sets: a second one would change them.

use std::collections::VecDeque;

use seedbed_contract::{BlobId, Duration, Time};

use crate::{Cx, Timer};

#[derive(Clone, Debug, Default)]
pub(crate) struct Alarms {
    next_tick: Time,
    /// The earliest first, because all have the same delay.
    hedges: VecDeque<Hedge>,
}

#[derive(Clone, Copy, Debug)]
struct Hedge {
    at: Time,
    id: BlobId,
    began: Time,
}

pub(crate) enum Alarm {
    Tick,
    /// For the read of this chunk that has begun at this time. It may have ended.
    Hedge(BlobId, Time),
}

impl Alarms {
    pub(crate) fn set_tick(&mut self, after: Duration, cx: &mut Cx<'_>) {
        self.next_tick = cx.now + after;
        self.set_timer(cx);
    }

    pub(crate) fn set_hedge(&mut self, id: BlobId, after: Duration, cx: &mut Cx<'_>) {
        self.hedges.push_back(Hedge { at: cx.now + after, id, began: cx.now });
        if self.hedges.len() == 1 {
            self.set_timer(cx);
        }
    }

    /// The timer has fired. After a tick, the caller must set the next one.
    pub(crate) fn take(&mut self, cx: &mut Cx<'_>) -> Alarm {
        let Some(hedge) = self.hedges.pop_front_if(|hedge| hedge.at < self.next_tick) else {
            return Alarm::Tick;
        };
        self.set_timer(cx);
        Alarm::Hedge(hedge.id, hedge.began)
    }

    fn set_timer(&self, cx: &mut Cx<'_>) {
        let next = self.hedges.front().map_or(self.next_tick, |hedge| hedge.at.min(self.next_tick));
        cx.set(Timer::Heartbeat, next.since(cx.now));
    }
}
