//! The workloads of Jepsen's Maelstrom, for any protocol: their clients, services, faults and checks.
//!
//! All of it speaks JSON, so it is compiled once for all protocols, and `json` translates. The names of the messages and the codes
//! of the errors are those of Maelstrom's `doc/workloads.md` and `doc/protocol.md`.

mod backlog;
mod ended;
mod final_polls;
mod final_requests;
mod json;
mod judge;
mod maelstrom_run;
mod observe;
mod opening;
mod operation;
mod outages;
mod request_id;
mod requests;
mod rereads;
mod services;
#[cfg(test)]
mod tests;
mod topology;

use seedbed_contract::Subject;
use seedbed_contract::settings::Problem;

use crate::plan::maelstrom::MaelstromPlan;

pub(crate) use self::maelstrom_run::MaelstromRun;
pub use self::operation::is_definite;
pub(crate) use self::outages::RECOVERY;
pub use self::request_id::{Purpose, RequestId};
pub use self::services::{SENDER_FIELD, SERVICE_FIELD, SERVICES};
pub use crate::common::run_context::with_history;

impl MaelstromPlan {
    /// Whether the protocol has a command for each request of the workload.
    pub(crate) fn fits<P: Subject>(&self) -> Result<(), Problem> {
        requests::examples(self.spec.workload.value).iter().try_for_each(|request| {
            json::command::<P>(request).map(drop).map_err(|why| {
                let message = format!("the protocol has no command for the request {request}: {why}");
                Problem::new(self.spec.workload.span, message)
                    .help("docs/simulate/maelstrom-workloads.md shows the commands")
            })
        })
    }
}
