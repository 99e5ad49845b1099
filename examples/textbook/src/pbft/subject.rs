//! What Seedbed needs to measure PBFT: the requests of clients, the metrics, and the claims for the built-in checks.

use seedbed::contract::ready::Claim;
use seedbed::contract::*;

use super::messages::Message;
use super::protocol::{Config, Notice, Parameters, Pbft};
use super::service::Request;

impl Subject for Pbft {
    type Settings = Parameters;
    type Load = ();
    type Probe = Costs;
    const ABOUT: &'static str =
        "PBFT: 3f + 1 replicas agree on the order of requests, although f of them lie";

    fn config(parameters: &Parameters, replicas: u32) -> Result<Config, String> {
        Ok(Config { parameters: parameters.clone(), replicas })
    }

    fn metrics() -> Vec<Metric> {
        vec![
            Metric::number(
                "messages_per_request",
                "",
                "the messages of the three phases, for each sequence number",
            ),
            Metric::number("view", "", "the highest view that a correct replica has entered"),
        ]
    }

    fn checks() -> Vec<Check> {
        vec![ready::SAME_ENTRIES]
    }

    fn conditions() -> Vec<Check> {
        vec![ready::PROGRESS]
    }

    fn claim(notice: &Notice) -> Option<Claim> {
        let Notice::Committed(assignment) = notice else { return None };
        Some(Claim::Entry { position: assignment.sequence, value: ready::fingerprint(&assignment.request) })
    }

    /// Crashes are missing. They do no harm to safety, but each one leaves a faulty replica.
    fn bears(_: &Config) -> Vec<FaultKind> {
        use FaultKind::{Cut, Lossy, Message, Partition, Pause, Slow};
        vec![Partition, Cut, Lossy, Slow, Message, Pause]
    }

    fn roles() -> &'static [&'static str] {
        &["primary", "backup"]
    }

    fn caveats() -> &'static [&'static str] {
        &[
            "Clients must send to all replicas, and wait for f + 1 replies: set `to = \"all\"` and `quorum` in `[workload]`.",
            "A replica that restarts stays silent, and counts as one of the f faulty ones.",
            "Signatures take neither time nor space.",
        ]
    }

    fn command(_: &(), turn: Turn, _: &mut Dice<'_>) -> Option<Request> {
        Some(Request { client: turn.client, timestamp: turn.number })
    }
}

/// Counts the messages and the views of the correct replicas.
#[derive(Clone, Default)]
pub struct Costs {
    messages: u64,
    /// The highest sequence number that has committed.
    sequence: u64,
    view: u64,
}

impl Probe<Pbft> for Costs {
    fn new(_: &Config, _: u32) -> Self {
        Self::default()
    }

    fn observe(&mut self, what: Observation<'_, Pbft>, _: &dyn View<Pbft>, findings: &mut Findings) {
        match what {
            Observation::Sent {
                message: Message::PrePrepare(_) | Message::Prepare(_) | Message::Commit(_),
                ..
            } => {
                self.messages += 1;
            }
            Observation::Notice { notice: Notice::Committed(assignment), .. } => {
                self.sequence = self.sequence.max(assignment.sequence);
            }
            Observation::Notice { notice: Notice::EnteredView(view), .. } => self.view = self.view.max(*view),
            Observation::End => {
                findings.ratio("messages_per_request", self.messages as f64, self.sequence as f64);
                findings.number("view", self.view as f64);
            }
            _ => {}
        }
    }
}
