//! Slurm's accounting, as `sacct` prints it. The meaning of its fields is that of `sacct(1)` and of `src/sacct/print.c`.

use seedbed_contract::table::{Body, Table};

use super::cells::{BadCell, Row};
use super::keys::{JobColumns, JobFormat};

/// Titles that other programs hardly write.
const OWN_TITLES: [&str; 8] =
    ["JobIDRaw", "ElapsedRaw", "AllocCPUS", "ReqCPUS", "ReqMem", "NNodes", "AllocTRES", "TimelimitRaw"];
/// Titles that count only with Slurm's capitals, and only two together.
const USUAL_TITLES: [&str; 6] = ["JobID", "JobName", "Submit", "Elapsed", "NCPUS", "Timelimit"];
/// The fields that a job has, and its steps lack. Since Slurm 25.05, a step may have a time limit, so the first one in a table decides.
const OF_JOBS_ONLY: [&str; 4] = ["User", "Partition", "Timelimit", "TimelimitRaw"];
/// The fields that users write. They may contain bars, which `sacct` does not quote.
const FREE_TEXTS: [&str; 8] =
    ["JobName", "SubmitLine", "Constraints", "Comment", "AdminComment", "SystemComment", "Extra", "WorkDir"];
/// Without `--parsable2`, this ends a text that is too long for its column.
pub(super) const CUT: char = '+';

/// The columns that only this format reads.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sacct {
    pub(super) id: Option<usize>,
    pub(super) nodes: Option<usize>,
    /// The first column that may contain bars.
    pub(super) free_text: Option<usize>,
    name: Option<usize>,
    of_jobs_only: Option<usize>,
    allocated: Option<usize>,
}

impl Sacct {
    /// `None` if the table has another format.
    pub(super) fn find(table: &Table<'_>, body: &Body, keys: &JobColumns) -> Option<Self> {
        let has = |title: &str| (0..table.width()).any(|column| body.title(column) == title);
        let has_own_title = body.position(&OWN_TITLES).is_some();
        let has_usual_titles = USUAL_TITLES.into_iter().filter(|title| has(title)).count() > 1;
        let has_run_time = body.position(&["Elapsed", "ElapsedRaw", "End"]).is_some();
        let has_titles = has_run_time && (has_own_title || has_usual_titles)
            || ["JobID", "Start", "End"].into_iter().all(has);
        // Pandas may write all IDs as `17.0`.
        let has_jobs = |id: &usize| (body.first..table.rows()).any(|row| !table.text(row, *id).contains('.'));
        keys.format.map_or(has_titles, |format| format == JobFormat::Sacct).then(|| Self {
            id: body.position(&["JobIDRaw", "JobID"]).filter(has_jobs),
            nodes: body.position(&["NNodes", "AllocNodes", "ReqNodes"]),
            free_text: FREE_TEXTS.into_iter().filter_map(|title| body.position(&[title])).min(),
            name: body.position(&["JobName"]),
            of_jobs_only: OF_JOBS_ONLY.into_iter().find_map(|title| body.position(&[title])),
            allocated: body.position(&["AllocNodes"]),
        })
    }

    /// Whether a row is a step, such as `17.batch` or `17_2.0`. It runs on the cores of its job, which has a row of its own.
    pub(super) fn is_step(self, row: Row<'_>) -> bool {
        match self.id.map(|column| row.text(column)) {
            Some(id) if id.contains('.') => true,
            Some(id) if !id.ends_with(CUT) => false,
            _ if let Some(column) = self.of_jobs_only => row.text(column).is_empty(),
            _ => self.name.is_some_and(|column| ["batch", "extern"].contains(&row.text(column))),
        }
    }

    pub(super) fn has_no_nodes(self, row: Row<'_>) -> bool {
        self.allocated.is_some_and(|column| row.text(column) == "0")
    }

    /// The nodes of a job. Slurm writes 2,048 as `2K`.
    pub(super) fn nodes(self, row: Row<'_>) -> Result<Option<u32>, BadCell> {
        let Some(column) = self.nodes.filter(|column| !row.is_missing(*column)) else { return Ok(None) };
        match row.number_and_suffix(column) {
            Some((count, "")) => Ok(Some(count as u32)),
            Some((count, "K")) => Ok(Some((count * 1024.0) as u32)),
            // A job may ask for a range, such as `1-2`.
            _ if row.text(column).contains('-') => Ok(None),
            _ => Err(BadCell { column, expected: "a number of nodes" }),
        }
    }

    /// Whether the row of a job has lost what tells it from a step, or its user from others.
    pub(super) fn is_cut(self, row: Row<'_>, user: Option<usize>) -> bool {
        let id = if self.of_jobs_only.is_none() { self.id } else { None };
        id.into_iter().chain(user).any(|column| row.text(column).ends_with(CUT)) && !self.is_step(row)
    }
}

/// Whether a cell such as `CANCELLED by 1000` or `OUT_OF_ME+` has this state.
pub(super) fn has_state(cell: &str, state: &str) -> bool {
    let state = state.to_ascii_uppercase();
    cell.split(' ').next() == Some(&state)
        || cell.strip_suffix(CUT).is_some_and(|start| state.starts_with(start))
}
