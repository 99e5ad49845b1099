//! The raw tables of the store, which `docs/metrics/files.md` describes.

mod answers;
mod disks;
mod listing;
mod rebuilds;

use seedbed_contract::raw::{RawTable, RawWriter, Rows};
use seedbed_contract::{BlobId, NodeId, Observation, RunEvent, View};

use self::answers::Answers;
use self::disks::Disks;
use self::listing::Listing;
use self::rebuilds::Rebuilds;
use crate::{Config, Files, Notice};

const FETCHES: RawTable = RawTable::new("fetches", &["at_ns", "node", "bytes"]);
const VOTERS: RawTable = RawTable::new("voters", &["node", "has_log"]);

type World<'a> = &'a dyn View<Files>;

/// Follows the catalogue, the disks and the clients.
pub(crate) struct FilesWriter {
    listing: Listing,
    disks: Disks,
    answers: Answers,
    rebuilds: Rebuilds,
}

impl FilesWriter {
    pub(crate) fn new(config: &Config, nodes: u32) -> Self {
        Self {
            listing: Listing::new(config, nodes),
            disks: Disks::default(),
            answers: Answers::default(),
            rebuilds: Rebuilds::default(),
        }
    }
}

impl RawWriter<Files> for FilesWriter {
    fn tables(&self) -> Vec<RawTable> {
        [listing::TABLES.as_slice(), &[disks::COPIES, FETCHES, VOTERS], &answers::TABLES, &rebuilds::TABLES]
            .concat()
    }

    fn observe(&mut self, what: &Observation<'_, Files>, view: World<'_>, rows: &mut dyn Rows) {
        match *what {
            Observation::Notice { node, notice } => match *notice {
                Notice::Stored(id) => {
                    self.listing.expect(id);
                    self.disks.on_stored(id, node, view, rows);
                    self.rebuilds.on_stored(id, node, view, rows);
                }
                Notice::Deleted(id, _) => {
                    self.listing.stop_expecting(id);
                    self.disks.end(id, node, "deleted", view.now(), rows);
                }
                Notice::Damaged(id) => self.disks.end(id, node, "damaged", view.now(), rows),
                Notice::Copied(bytes) => {
                    rows.write(&FETCHES, &[view.now().into(), node.into(), bytes.into()])
                }
                _ => {}
            },
            Observation::Command { id, command, .. } => self.answers.on_command(id, command, view.now()),
            Observation::Reply { id, reply, .. } => {
                if let Some(name) = self.answers.on_reply(id, reply, &self.listing, view, rows) {
                    self.listing.on_acknowledged(name);
                }
            }
            Observation::Up { node, life } => {
                if view.lost_data(node) {
                    self.listing.on_disk_replaced(node, view, rows);
                }
                if life.0 > 0 {
                    self.disks.on_restart(node);
                    self.disks.look_at_disk(node, self.listing.catalogue(), view, rows);
                    self.disks.look_at_copies(view, rows);
                }
            }
            Observation::Down { node } => {
                self.disks.look_at_disk(node, self.listing.catalogue(), view, rows);
                self.disks.look_at_copies(view, rows);
            }
            Observation::End => {
                // A node may have left while it was down.
                for node in nodes(view).filter(|node| view.lost_data(*node)) {
                    self.disks.look_at_disk(node, self.listing.catalogue(), view, rows);
                }
                self.disks.look_at_copies(view, rows);
                self.disks.finish(rows);
                self.listing.finish(view.now(), rows);
                for &node in self.listing.config.log.voters.iter() {
                    let on_disk = !view.lost_data(node) || view.has_old_copy(node);
                    let has_log = view.state(node).map_or(on_disk, |state| state.log.has_entries());
                    rows.write(&VOTERS, &[node.into(), has_log.into()]);
                }
            }
            Observation::Sent { from, to, message } => self.rebuilds.on_sent(from, to, message, view, rows),
            _ => {}
        }
    }

    fn on_event(&mut self, event: RunEvent<'_, Files>, view: World<'_>, rows: &mut dyn Rows) {
        match event {
            RunEvent::Stepped { node } => {
                self.listing.follow(node, view, rows);
                self.disks.on_step(node, view, rows);
            }
            RunEvent::DiskReplaced { node } => {
                self.disks.look_at_disk(node, self.listing.catalogue(), view, rows)
            }
            RunEvent::RequestEnded { request, command, reply } => {
                answers::write_transfer(request, command, reply, rows)
            }
            _ => {}
        }
    }
}

fn nodes(view: World<'_>) -> impl Iterator<Item = NodeId> + use<> {
    (0..view.nodes()).map(NodeId)
}

/// The start of a chunk's hash. The letter keeps readers of CSV from taking it for a number.
fn name_of(id: BlobId) -> String {
    format!("c{:016x}", u64::from_be_bytes(id.0.as_chunks().0[0]))
}
