//! The replicas that take part in a request. A write waits for a majority, and a read is local, unless `copies=N` names a number.

use axum::http::{StatusCode, Uri};
use seedbed_core_documents::replica::{Command, Replica, Reply};
use seedbed_transport::http::rest::{self, excerpt};
use seedbed_transport::http::{ApiState, Problem};

/// The replicas that take part in a request.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Copies {
    /// This number. With fewer, the request fails.
    Named(u32),
    /// A majority, while one can be reached.
    Majority,
}

/// The reply to a command.
pub(super) struct Answered {
    pub(super) reply: Reply,
    /// False if the replica has taken a write that no majority has confirmed.
    pub(super) is_confirmed: bool,
}

/// The status of a write that has succeeded.
pub(super) const fn status(usual: StatusCode, is_confirmed: bool) -> StatusCode {
    if is_confirmed { usual } else { StatusCode::ACCEPTED }
}

impl Copies {
    pub(super) fn of_write(uri: &Uri) -> Result<Self, Problem> {
        Ok(Self::named_in(uri)?.unwrap_or(Self::Majority))
    }

    pub(super) fn of_read(uri: &Uri) -> Result<Self, Problem> {
        Ok(Self::named_in(uri)?.unwrap_or(Self::Named(1)))
    }

    /// Reads the query of a request. It ignores the other parameters.
    fn named_in(uri: &Uri) -> Result<Option<Self>, Problem> {
        let Some(value) = rest::value(uri.query(), "copies") else { return Ok(None) };
        match value.parse() {
            Ok(copies @ 1..) => Ok(Some(Self::Named(copies))),
            _ => Err(Problem::bad_request(format!(
                "`copies={}`: expected an integer of at least 1",
                excerpt(&value)
            ))),
        }
    }

    /// Refuses a quorum for a read that only one replica can answer.
    pub(super) fn refuse_quorum(uri: &Uri) -> Result<(), Problem> {
        match Self::of_read(uri)? {
            Self::Named(1) => Ok(()),
            _ => Err(Problem::bad_request(
                "`copies`: only a single document can be read from several replicas",
            )),
        }
    }

    /// Gives the node a command.
    pub(super) async fn ask(self, api: &ApiState<Replica>, command: Command) -> Result<Answered, Problem> {
        let is_read = command.is_read();
        let reply =
            if is_read { self.send_read(api, command).await? } else { self.send(api, command).await? };
        match reply {
            Reply::FewerCopies { have, copies } if is_read => {
                let detail = format!(
                    "the read has no quorum: {have} of the {copies} replicas that it needs have answered"
                );
                Err(Problem::new(StatusCode::GATEWAY_TIMEOUT, detail))
            }
            // Nothing else makes a write fail that names no copies.
            Reply::FewerCopies { .. } if self == Self::Majority => Err(Problem::new(
                StatusCode::INSUFFICIENT_STORAGE,
                "the disk of this replica is full: the write may still take effect",
            )),
            Reply::FewerCopies { have, copies } => {
                let detail = format!(
                    "only {have} replicas have confirmed the write, not {copies}: it is not undone, and may still take effect"
                );
                Err(Problem::new(StatusCode::GATEWAY_TIMEOUT, detail))
            }
            Reply::Unconfirmed(reply) => Ok(Answered { reply: *reply, is_confirmed: false }),
            reply => Ok(Answered { reply, is_confirmed: true }),
        }
    }

    async fn send(self, api: &ApiState<Replica>, command: Command) -> Result<Reply, Problem> {
        match self {
            Self::Named(1) => api.ask(command).await,
            Self::Named(copies) => {
                api.ask_transfer(Command::WriteCopies { command: Box::new(command), copies }).await
            }
            Self::Majority => api.ask_transfer(Command::Majority(Box::new(command))).await,
        }
    }

    /// A read fails if it has waited for a write that the disk refuses. By the second attempt, the replica knows what its disk has.
    async fn send_read(self, api: &ApiState<Replica>, command: Command) -> Result<Reply, Problem> {
        match self.send(api, command.clone()).await {
            Err(problem) if problem.status == StatusCode::INSUFFICIENT_STORAGE => {
                self.send(api, command).await
            }
            outcome => outcome,
        }
    }
}

/// Reads from this replica alone.
pub(super) async fn read_locally(api: &ApiState<Replica>, command: Command) -> Result<Reply, Problem> {
    Copies::Named(1).send_read(api, command).await
}
