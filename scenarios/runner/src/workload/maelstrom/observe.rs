//! Shows the events of a run to its workload, in JSON.

use seedbed_contract::ready::Claim;
use seedbed_contract::{CommandId, Findings, Observation, Subject, Time};

use super::json;
use super::maelstrom_run::{MaelstromRun, Outgoing};
use super::outages::{Change, Fault};
use super::request_id::Purpose;
use crate::workload::agenda::FIRST_ID;
use crate::workload::client_target::ClientTarget;

fn body(value: &impl serde::Serialize) -> json::Body {
    json::body(serde_json::to_value(value).unwrap_or_else(|error| format!("no JSON: {error}").into()))
}

impl MaelstromRun {
    #[inline(never)]
    pub(crate) fn observe<P: Subject>(&mut self, what: &Observation<'_, P>, now: Time) {
        match *what {
            Observation::Sent { .. } => self.count_message(),
            Observation::Notice { node, notice } => match P::claim(notice) {
                Some(Claim::AsksService(request)) => self.ask_service(node, &request, now),
                Some(Claim::Initialised) => self.opening.initialised(node),
                _ => {}
            },
            Observation::Command { node, id, command } if id.0 >= FIRST_ID => {
                self.written(id, node, body(command), now)
            }
            Observation::Up { node, .. } => {
                self.up(node, now);
                self.note_change(Change::Ends(Fault::Down(node)), now);
            }
            Observation::Down { node } => {
                self.opening.down(node);
                self.set_paused(node, false);
                self.note_change(Change::Begins(Fault::Down(node)), now);
                self.note_change(Change::Ends(Fault::Paused(node)), now);
            }
            Observation::Healed => {
                self.note_change(Change::Heals, now);
                self.stop_clients(now);
            }
            Observation::End => self.close(now),
            Observation::Reply { node, id, .. } => self.note_reply(node, id, now),
            _ => {}
        }
    }

    #[inline(never)]
    pub(crate) fn hear_reply<P: Subject>(
        &mut self,
        id: CommandId,
        reply: &P::Reply,
        now: Time,
        findings: &mut Findings,
    ) {
        if self.waits_for(id) {
            self.replied(id, &body(reply), now, findings);
        }
    }

    /// Does one thing that is due by now.
    ///
    /// # Panics
    /// If the protocol has no command for a request.
    #[inline(never)]
    pub(crate) fn act_on<P: Subject>(&mut self, system: &mut dyn ClientTarget<P>, findings: &mut Findings) {
        let now = system.now();
        let Some(Outgoing { node, id, body }) = self.act(now, system.keys(), findings) else { return };
        match json::command::<P>(&body) {
            Ok(command) => system.command(now, node, id.command(), command),
            // A protocol may do without a topology.
            Err(_) if id.purpose == Purpose::Setup => self.refused(id.command(), now, findings),
            Err(why) => panic!("the protocol has no command for the request {body}: {why}"),
        }
    }
}
