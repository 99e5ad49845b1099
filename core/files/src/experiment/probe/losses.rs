//! The two ways in which files are lost: with their catalogue, and with their chunks.

use seedbed_contract::{Findings, Metric, NodeId};

use super::ledger::Ledger;
use super::{World, intact, live, suffice};
use crate::Config;

pub(super) const METRIC: Metric = Metric::number(
    "files_with_lost_chunks",
    "ratio",
    "share of files at the end that have lost all copies of a chunk or too many of its shards, whatever became of their catalogue",
);

/// Whether no disk has a catalogue. The ledger still knows the last one, since the erased voters need not have started again.
pub(super) fn is_catalogue_erased(config: &Config, view: World<'_>) -> bool {
    let may_have_it =
        |voter: &NodeId| !view.is_up(*voter) && (!view.lost_data(*voter) || view.has_old_copy(*voter));
    !config.log.voters.iter().any(may_have_it) && live(view).all(|(_, state)| !state.log.has_entries())
}

/// Sets [`METRIC`]. Returns the number of files that all catalogues have had.
pub(super) fn report_chunks(ledger: &Ledger, view: World<'_>, findings: &mut Findings) -> usize {
    let present = ledger.catalogue(1, view);
    let mut files = 0;
    let mut lost = 0;
    for catalogue in ledger.forgotten(present).chain(present) {
        for (_, file) in catalogue.files.iter() {
            let is_whole = catalogue.lists_all_chunks(file)
                && catalogue
                    .chunks_of(file.object)
                    .all(|(_, chunk)| suffice(intact(view, chunk.id), catalogue));
            files += 1;
            lost += usize::from(!is_whole);
        }
    }
    if files > 0 {
        findings.number(METRIC.name, lost as f64 / files as f64);
    }
    files
}
