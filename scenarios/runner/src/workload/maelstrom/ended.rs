//! The operations of Maelstrom's clients as the requests of any workload.

use seedbed_contract::{Request, RequestOutcome, Time};

use super::backlog::Unsent;
use super::operation::{Operation, Outcome};
use super::request_id::RequestId;
use crate::scenario::MaelstromWorkload as Workload;
use crate::workload::ended::Ended;

/// The types of requests that the workloads send. A `[[command]]` may have any other.
const KINDS: [&str; 12] = [
    "add",
    "broadcast",
    "cas",
    "commit_offsets",
    "echo",
    "generate",
    "list_committed_offsets",
    "poll",
    "read",
    "send",
    "txn",
    "write",
];

impl Operation {
    /// For a run that is measured from `measured_from` until `end`. The latency counts from `began`.
    pub(super) fn as_request(
        &self,
        workload: Workload,
        began: Time,
        measured_from: Time,
        end: Time,
    ) -> Ended {
        let mut request = Request::new(self.id.command(), began);
        request.client = self.id.client.into();
        request.node = Some(self.node);
        request.is_measured = began >= measured_from;
        let outcome = match self.outcome {
            _ if self.end.is_none() => RequestOutcome::Open,
            _ if self.is_served(workload) => RequestOutcome::Succeeded,
            _ if self.has_found_node_down => RequestOutcome::NodeDown,
            Outcome::Unanswered => RequestOutcome::TimedOut,
            _ if self.remarks.has_timed_out => RequestOutcome::TimedOut,
            _ => RequestOutcome::Failed,
        };
        let reason = match self.outcome {
            _ if self.remarks.error.is_some() => self.remarks.error.clone().map(Into::into),
            Outcome::Failed { code } => Some(format!("error {code}").into()),
            Outcome::Unknown => Some("an indefinite error".into()),
            Outcome::Unanswered | Outcome::Ok(_) => None,
        };
        let kind = KINDS.into_iter().find(|kind| *kind == self.kind()).unwrap_or("other");
        Ended { request, kind, reason }.conclude(outcome, self.end.map_or(end, |end| end.time))
    }
}

impl Unsent {
    /// `number` counts these requests.
    pub(super) fn as_request(&self, number: u32, outcome: RequestOutcome, measured_from: Time) -> Ended {
        let mut request = Request::new(RequestId::new(RequestId::NO_CLIENT, number).command(), self.due);
        request.client = RequestId::NO_CLIENT.into();
        request.is_measured = self.due >= measured_from;
        request.outcome = outcome;
        request.ended = self.given_up;
        Ended { request, kind: self.kind, reason: Some("not sent, because all clients were waiting".into()) }
    }
}
