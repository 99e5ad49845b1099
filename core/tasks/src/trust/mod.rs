//! Validation policies: they decide which answers to accept, and update the trust in workers.
//!
//! The hub assigns a task to some workers, and keeps their answers in [`Votes`], one seat for each worker. A
//! [`Policy`] evaluates the votes and the [`TrustBook`]. It accepts an answer, asks for more copies, or gives
//! up. Once it has accepted an answer, it judges every worker that has answered, including late ones. A
//! [`Comparator`] decides which answers are equal.
//!
//! Votes and book are plain values in fixed point, for a hub that is a state machine.
//! For each task, a hub does the following:
//!
//! ```text
//! loop over Policy::verdict
//!     Ask(n)  -> choose n workers; Policy::draw for each: work, a spot-check instead, or nothing
//!     Accept  -> Policy::settle; again for each later answer, which is judged, too
//!     Fail    -> give up, or start again with Votes::new
//! an answer arrives        -> Votes::record, or Policy::check if it was a spot-check
//! a lease ends             -> Policy::lapse; the worker keeps its seat, so its late answer is compared
//! a worker is blacklisted  -> get the verdicts of all open tasks again, without its votes
//! no worker is left to ask -> spot-checks for voters, if Policy::learns_from_checks; or wait for new ones
//! ```
//!
//! - A verdict depends only on votes, book and comparator; only `draw` uses random draws. So the votes of a
//!   blacklisted worker stop counting in all open tasks, and nothing has to be undone.
//! - Every judgement updates everything in the book that any policy reads. So a hub can combine or change
//!   policies.
//! - An answer that no other worker gave is not evidence for its worker, except under DistriCloud's rule,
//!   which is kept as published.
//! - An accepted answer stays accepted, even if the hub blacklists one of its workers later.
//! - No policy can tell a new worker from a saboteur with a new identity: the bound of `credibility` holds
//!   while at most `prior` of all new workers are saboteurs.
//!
//! [`Saboteur`] models untrusted workers. [`formulas`] has the predictions of the papers, for charts and
//! tests.
//!
//! Sources: the thesis "Components for a Decentralized Cloud" (Dragos) for `districloud`; Sarmenta,
//! "Sabotage-tolerance mechanisms for volunteer computing systems" (2001), for `m-first` and `credibility`;
//! the code of BOINC's scheduler and validator for `boinc-adaptive`; Jøsang and Ismail, "The beta reputation
//! system" (2002), for `beta-reputation`.

mod answer;
mod book;
mod fixed;
pub mod formulas;
mod parameters;
mod policy;
mod saboteur;
#[cfg(test)]
mod tests;
mod votes;

pub use answer::{ANSWER_BYTES_MAX, Comparator, Decimal, Group, NUMBERS_MAX, TaskAnswer, Tolerance};
pub use book::{Identity, Standing, TrustBook};
pub use fixed::Fixed;
pub use parameters::{Comparison, Parameters, Validation};
pub use policy::{Draw, DrawRefusal, Judgement, Policy, Reason, Verdict};
pub use saboteur::{Conduct, Moment, Saboteur};
pub use votes::{AcceptedAnswer, Seat, VoteError, Votes};
