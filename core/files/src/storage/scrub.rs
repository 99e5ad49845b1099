//! The scrub: a node reads all its chunks now and then, to find damage before the other copies fail too.

use std::ops::Bound;

use seedbed_contract::{BlobId, Duration, Time};
use serde::Serialize;

use crate::{Cx, Files, Flaw, Notice, Parameters};

/// The first scrub of a life begins within this time. It begins at a random chunk, so short lives cover all chunks, too.
const FIRST_WITHIN: Duration = Duration::from_secs(3_600);

#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Scrub {
    next: Time,
    /// How many requests for a scrub this life has seen in the layout.
    requests: Option<u64>,
    pub(crate) pass: Option<Pass>,
    /// The bytes that it may still read before the next heartbeat.
    credit: i64,
}

#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct Pass {
    origin: BlobId,
    last: BlobId,
    has_wrapped: bool,
}

impl Scrub {
    pub(crate) fn schedule(&mut self, parameters: &Parameters, cx: &mut Cx<'_>) {
        self.next = cx.now + cx.dice.within(Duration::ZERO..parameters.scrub_every.min(FIRST_WITHIN));
    }
}

impl Files {
    pub(crate) fn tick_scrub(&mut self, cx: &mut Cx<'_>) {
        let (scrub, parameters) = (&mut self.scrub, &self.config.parameters);
        if !self.inventory.is_complete || self.leader.is_none() || parameters.flaw == Flaw::NoScrub {
            return;
        }
        let is_asked =
            scrub.requests.replace(self.layout.scrubs).is_some_and(|seen| seen < self.layout.scrubs);
        if is_asked || scrub.pass.is_none() && scrub.next <= cx.now {
            let origin = BlobId([cx.dice.below(256) as u8; 32]);
            scrub.pass = Some(Pass { origin, last: origin, has_wrapped: false });
            scrub.next = cx.now + parameters.scrub_every;
        }
        scrub.credit = scrub.credit.min(0) + parameters.per_heartbeat(parameters.scrub_rate);
        self.scrub_next(cx);
    }

    /// Reads the next chunk, once the last one is verified and the bandwidth allows it.
    pub(crate) fn scrub_next(&mut self, cx: &mut Cx<'_>) {
        let Self { scrub, inventory, .. } = self;
        let Some(pass) =
            scrub.pass.as_mut().filter(|pass| scrub.credit > 0 && !inventory.is_loading(pass.last))
        else {
            return;
        };
        let mut next = inventory.chunks.range((Bound::Excluded(pass.last), Bound::Unbounded)).next();
        if next.is_none() && !pass.has_wrapped {
            (next, pass.has_wrapped) = (inventory.chunks.first_key_value(), true);
        }
        match next.filter(|(id, _)| !pass.has_wrapped || **id <= pass.origin) {
            Some((&id, held)) => {
                pass.last = id;
                scrub.credit -= i64::from(held.length);
                inventory.load(None, id, cx);
            }
            None => {
                scrub.pass = None;
                cx.notify(Notice::Scrubbed);
            }
        }
    }
}
