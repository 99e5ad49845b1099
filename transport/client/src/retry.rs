//! The rule that decides whether a failed request goes to the next node. The [`Client`](crate::Client) and the commands of
//! `seedbed` both follow it.
//!
//! | failure | may take effect | goes to the next node |
//! |:--|:--|:--|
//! | the node has not got the whole request | no | yes |
//! | the node answers 421 or 503 | no | yes |
//! | the node answers 504, or its response is lost | yes | if the request is idempotent |
//! | the node answers with another error | see the route | no |
//! | another server, such as a proxy, answers 5xx | yes | if the request is idempotent |
//! | another server answers 3xx or 4xx | no | yes |

const MISDIRECTED: u16 = 421;
const FIRST_SERVER_ERROR: u16 = 500;
const UNAVAILABLE: u16 = 503;
pub(crate) const OUTCOME_UNKNOWN: u16 = 504;

/// What a client knows about one failed attempt.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Failure {
    /// The status of the node's response. None if no node has responded.
    pub status: Option<u16>,
    /// Whether the outcome is unknown: the node may have carried out the request, or may still do so.
    pub may_take_effect: bool,
}

/// Whether a request may be carried out twice.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum Delivery {
    /// A second effect is impossible or harmless: a read, or a write with an `Idempotency-Key` or a condition.
    Idempotent,
    /// Any other write. That includes a plain PUT or DELETE, which could undo what another client has written meanwhile.
    AtMostOnce,
}

impl Failure {
    /// The node has not got the whole request.
    pub const UNSENT: Self = Self::new(None, false);
    /// The request was sent, and the response is missing or unreadable.
    pub const UNANSWERED: Self = Self::new(None, true);

    /// A failure with these fields.
    pub const fn new(status: Option<u16>, may_take_effect: bool) -> Self {
        Self { status, may_take_effect }
    }

    /// Classifies an error response. `detail` is that of its problem details, which every error of a node has.
    pub fn of_response(status: u16, detail: Option<&str>) -> Self {
        if detail.is_none() {
            // A proxy may answer 502, 503 or 504 after it has passed the request on.
            return Self::new(None, status >= FIRST_SERVER_ERROR);
        }
        Self::new(Some(status), status == OUTCOME_UNKNOWN)
    }

    /// Whether the request goes to the next node.
    pub fn fails_over(self, delivery: Delivery) -> bool {
        let is_safe = !self.may_take_effect || delivery == Delivery::Idempotent;
        is_safe && self.is_specific_to_node()
    }

    /// Whether an idempotent request may succeed after a pause, even at the same node.
    pub fn is_transient(self) -> bool {
        self.status.is_none_or(|status| status >= FIRST_SERVER_ERROR)
    }

    /// Whether another node may do better.
    pub(crate) fn is_specific_to_node(self) -> bool {
        matches!(self.status, None | Some(MISDIRECTED | UNAVAILABLE | OUTCOME_UNKNOWN))
    }
}

#[cfg(test)]
mod tests {
    use super::Delivery::{AtMostOnce, Idempotent};
    use super::*;

    fn node(status: u16) -> Failure {
        Failure::of_response(status, Some("a reason"))
    }

    fn proxy(status: u16) -> Failure {
        Failure::of_response(status, None)
    }

    #[test]
    fn a_request_goes_to_the_next_node_if_that_is_safe_and_may_help() {
        const ALL: &[Delivery] = &[Idempotent, AtMostOnce];
        let table: &[(&str, Failure, &[Delivery])] = &[
            ("unsent", Failure::UNSENT, ALL),
            ("421", node(421), ALL),
            ("503", node(503), ALL),
            ("301 of a proxy", proxy(301), ALL),
            ("404 of a proxy", proxy(404), ALL),
            ("unanswered", Failure::UNANSWERED, &[Idempotent]),
            ("504", node(504), &[Idempotent]),
            ("500 of a proxy", proxy(500), &[Idempotent]),
            ("502 of a proxy", proxy(502), &[Idempotent]),
            ("503 of a proxy", proxy(503), &[Idempotent]),
            ("504 of a proxy", proxy(504), &[Idempotent]),
            ("400", node(400), &[]),
            ("401", node(401), &[]),
            ("404", node(404), &[]),
            ("412", node(412), &[]),
            ("429", node(429), &[]),
            ("500", node(500), &[]),
            ("507", node(507), &[]),
        ];
        for (name, failure, expected) in table {
            for delivery in ALL {
                assert_eq!(
                    failure.fails_over(*delivery),
                    expected.contains(delivery),
                    "{name}, {delivery:?}"
                );
            }
        }
    }

    #[test]
    fn waiting_helps_unless_a_node_blames_the_request() {
        for failure in [Failure::UNSENT, Failure::UNANSWERED, proxy(404), node(500), node(503), node(504)] {
            assert!(failure.is_transient(), "{failure:?}");
        }
        for failure in [node(401), node(410), node(421)] {
            assert!(!failure.is_transient(), "{failure:?}");
        }
    }
}
