//! What the authors of protocols and of glue meet: libraries, built-in checks, stateful clients, and what a hunt reports.

// The glue of the template calls Seedbed by this name.
extern crate seedbed_real as seedbed;

mod broadcasts;
mod clients;
mod disks;
mod failures;
mod fixture;
mod gantt;
#[path = "../../../framework/template/library/glue.rs"]
mod glue;
mod hunts;
mod liars;
mod libraries;
mod linearizable;
mod overlays;
mod policies;
mod populations;
#[path = "../../../framework/template/library/replica.rs"]
mod replica;
mod rules;
#[path = "../../../tests/support/slow_motion.rs"]
mod slow_motion;
mod voting;
