//! The real world: the nodes that ran in a simulator run on sockets, disks and clocks.
//!
//! A [`Host`](host) owns one node: it takes inputs in turn, steps the protocol, and carries out the effects. What it
//! stands on is pluggable: a [`Link`](link::Link) carries frames between nodes, a [`Store`](store::Store) keeps records and
//! blobs, [`Watch`](host::Watch) looks on. The [`http`] API shows its state and takes commands. Nothing here knows a protocol.

pub mod agreement;
mod background_errors;
pub mod clock;
mod durable;
pub mod durations;
pub mod host;
pub mod http;
pub mod identity;
pub mod limits;
pub mod link;
mod open_files;
pub mod recording;
mod spool;
pub mod store;
pub mod task;

pub use limits::Limits;

/// Plumbing between the crates of Seedbed. It may change in any version.
#[doc(hidden)]
pub mod __private {
    pub use crate::background_errors::{
        jobs_without_thread, note_accept_error, note_background_error, note_socket_option,
        take_background_errors,
    };
    pub use crate::durable::{create_folder, replace_file};
    pub use crate::host::handle::{command_transfer, disk_activities};
    pub use crate::http::admission::{Admission, Admitted};
    pub use crate::http::clocks::Clocks;
    pub use crate::http::events::observer::set_findings;
    pub use crate::http::events::open_spooled_events;
    pub use crate::http::health::{Findings, Room};
    pub use crate::http::hosted_node::{scenario_api, scenario_value, value_of_scenario};
    pub use crate::http::pace::{MIN_CLIENT_RATE, is_too_slow, paced};
    pub use crate::http::process::room;
    pub use crate::http::resources::{ask_transfer, clocks, command_timeout};
    pub use crate::http::tls::has_expired;
    pub use crate::identity::addresses::{address_of_copy, follow_joined_addresses};
    pub use crate::identity::frames::ProgressDeadline;
    pub use crate::identity::member_link::{
        refused_as_duplicate, start_member_link, until_refused_as_duplicate,
    };
    pub use crate::identity::roster_service::open_founder;
    pub use crate::link::benign_failure::{BenignFailure, MemberEvents};
    pub use crate::open_files::{raise_file_limit, require_open_files};
    pub use crate::recording::bound::{bounded_recorder, has_removed_lives, is_cut_short};
    pub use crate::recording::entry::path as recording_path;
    pub use crate::recording::timeline::{complete_span, has_entries_of, open_with_offsets};
    pub use crate::spool::Spool;
    pub use crate::store::activity::DiskActivity;
    pub use crate::store::pack::reader::read_packed_blob;

    /// The peers for which bulk data waits, or whose bulk lane is down, and for how long none has left.
    #[must_use]
    pub fn waiting_peers(peers: &crate::link::Peers) -> Vec<(seedbed_contract::NodeId, std::time::Duration)> {
        peers.bulk_lane_stall_times()
    }
}
