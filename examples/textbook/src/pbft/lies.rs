//! The lies that a fault `byzantine` can make a replica tell. Neither of them needs the signature of another node.

use super::messages::{Assignment, Message, ViewChange};

/// In all three phases, the Byzantine replica names the null request to its victims, and the true request to the others.
pub const EQUIVOCATE: &str = "equivocate";
/// In a view change, the Byzantine replica denies that any request has prepared.
pub const DENY_PREPARED: &str = "deny-prepared";

/// Returns what a Byzantine replica sends instead of a message.
pub fn tell(lie: &str, message: Message, is_to_victim: bool) -> Message {
    let null = |assignment| Assignment { request: None, ..assignment };
    match (lie, message) {
        (EQUIVOCATE, Message::PrePrepare(assignment)) if is_to_victim => {
            Message::PrePrepare(null(assignment))
        }
        (EQUIVOCATE, Message::Prepare(assignment)) if is_to_victim => Message::Prepare(null(assignment)),
        (EQUIVOCATE, Message::Commit(assignment)) if is_to_victim => Message::Commit(null(assignment)),
        (DENY_PREPARED, Message::ViewChange(change)) => {
            Message::ViewChange(ViewChange { prepared: Vec::new(), ..change })
        }
        (_, message) => message,
    }
}
