//! `copies=N` in a query: a write is answered when N replicas have it on disk, and a read merges their states.

use axum::http::{StatusCode, Uri};
use seedbed_core_documents::replica::{Command, Replica, Reply};
use seedbed_transport::http::rest::{self, excerpt};
use seedbed_transport::http::{ApiState, Problem};

/// The number of replicas that must take part in a request.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct Copies(u32);

impl Copies {
    /// Reads the query of a request. It ignores the other parameters.
    pub(super) fn read(uri: &Uri) -> Result<Self, Problem> {
        let Some(value) = rest::value(uri.query(), "copies") else { return Ok(Self(1)) };
        value.parse().ok().filter(|copies| *copies > 0).map(Self).ok_or_else(|| {
            let told = format!("`copies={}`: expected an integer of at least 1", excerpt(&value));
            Problem::bad_request(told)
        })
    }

    /// Refuses a quorum for a read that only one replica can answer.
    pub(super) fn refuse_quorum(uri: &Uri) -> Result<(), Problem> {
        match Self::read(uri)? {
            Self(1) => Ok(()),
            _ => Err(Problem::bad_request(
                "`copies`: only a single document can be read from several replicas",
            )),
        }
    }

    pub(super) const fn are_several(self) -> bool {
        self.0 > 1
    }

    /// Gives the node a command.
    pub(super) async fn ask(self, api: &ApiState<Replica>, command: Command) -> Result<Reply, Problem> {
        if self.0 == 1 {
            return api.ask(command).await;
        }
        let is_read = command.is_read();
        match api.ask_transfer(Command::WriteCopies { command: Box::new(command), copies: self.0 }).await? {
            Reply::FewerCopies { have, copies } if is_read => {
                let detail = format!(
                    "the read has no quorum: {have} of the {copies} replicas that it needs have answered"
                );
                Err(Problem::new(StatusCode::GATEWAY_TIMEOUT, detail))
            }
            Reply::FewerCopies { have, copies } => {
                let detail = format!(
                    "only {have} replicas have confirmed the write, not {copies}: it is not undone, and may still take effect"
                );
                Err(Problem::new(StatusCode::GATEWAY_TIMEOUT, detail))
            }
            reply => Ok(reply),
        }
    }
}
