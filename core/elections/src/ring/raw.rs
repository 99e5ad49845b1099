//! The raw tables of the ring: those of all elections, and the hops of its tokens.

use seedbed_contract::raw::{RawTable, RawWriter, Rows};
use seedbed_contract::{Observation, RunEvent, View};

use super::{Leg, Message, Ring};
use crate::raw::ElectionWriter;

const TOKENS: RawTable = RawTable::new("tokens", &["at_ns", "from", "to", "leg", "owner"]);

pub(super) struct RingWriter(pub(super) ElectionWriter);

impl RawWriter<Ring> for RingWriter {
    fn tables(&self) -> Vec<RawTable> {
        [RawWriter::<Ring>::tables(&self.0), vec![TOKENS]].concat()
    }

    fn observe(&mut self, what: &Observation<'_, Ring>, view: &dyn View<Ring>, rows: &mut dyn Rows) {
        if let Observation::Sent { from, to, message: Message::Pass(token) } = *what {
            let leg = if token.leg == Leg::Election { "election" } else { "elected" };
            rows.write(&TOKENS, &[view.now().into(), from.into(), to.into(), leg.into(), token.owner.into()]);
        }
        self.0.observe(what, view, rows);
    }

    fn on_event(&mut self, event: RunEvent<'_, Ring>, view: &dyn View<Ring>, rows: &mut dyn Rows) {
        self.0.on_event(event, view, rows);
    }
}
