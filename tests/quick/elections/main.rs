//! Elections in simulated worlds: what they cost, how they end under partial partitions, what they promise whatever
//! happens, and the bugs that the simulator must find.
//!
//! proptest draws networks, disks, clocks and faults from a fixed seed, and shrinks a failing case. `PROPTEST_CASES=10000` draws
//! more. These tests, and those of the log, judge a run in three ways. The paths are below `tests/quick`.
//!
//! - The outcome (`elections/properties`, `log/properties`): a term has one leader, and leases never overlap. After the faults,
//!   all nodes agree on a leader and keep it. The log is linearizable.
//! - Each step of each node (`referee`, `elections/rules`, `log/rules`): no candidate whose log is behind gets a vote, a vote
//!   waits for the sync, and a leader counts replicas only for entries of its term.
//! - The cases themselves (`situations.rs`): a lagging candidate, a late heartbeat of an old term and a restart after a vote each
//!   occur in at least 1 % of the cases. `-- --nocapture` shows how many cases reach each situation.
//!
//! Outcomes alone miss classic mistakes, because a broken rule loses a write only if several more faults strike at the right
//! moments. The referee sees the broken rule itself, and names the node, the rule, the input and the effects. Its rules keep
//! their own memory of what a node has heard.
//!
//! Bully and ring keep their rules on any network, but must have a single leader only on a synchronous one. `tests/README.md`
//! shows how to measure the tests with mutants.

mod bench;
mod catalogue;
mod counts;
mod failover;
#[path = "../ground.rs"]
mod ground;
mod planted;
mod properties;
#[path = "../referee/mod.rs"]
mod referee;
mod rules;
#[path = "../situations.rs"]
mod situations;
mod split;
mod split_votes;
mod storms;
mod swim;
#[path = "../troubles.rs"]
mod troubles;
