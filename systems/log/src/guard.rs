//! Refuses to take a vote that a log needs. `members remove` and `cloud demote` share this guard.

use axum::http::StatusCode;
use seedbed_transport::http::Problem;

/// Whether an operator accepts a log that survives no further failure.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Margin {
    /// One more voter must be able to fail.
    Needed,
    /// The operator has passed `--force`.
    Waived,
}

/// The removal of a vote, with the numbers from before it.
#[derive(Clone, Copy, Debug)]
pub struct Removal<'a> {
    /// The name of the voter.
    pub node: &'a str,
    /// Whether that voter works.
    pub works: bool,
    /// What a message calls the log.
    pub log: &'a str,
    /// The number of voters.
    pub voters: usize,
    /// The number of voters that work.
    pub working: usize,
    /// The verb of the command that gives another node a vote.
    pub remedy: &'a str,
}

/// How many more of this many voters may fail, if this many of them work. It is negative without a majority.
#[must_use]
pub const fn spare_voters(working: usize, voters: usize) -> isize {
    working as isize - (voters / 2 + 1) as isize
}

impl Removal<'_> {
    /// Checks that the log would not suffer. To remove a voter that has failed never makes it weaker.
    ///
    /// # Errors
    /// 409 if no majority would work, or if the margin is needed and none would be left.
    pub fn check(self, margin: Margin) -> Result<(), Problem> {
        let Self { node, works, log, remedy, .. } = self;
        let (working, voters) = (self.working - usize::from(works), self.voters - 1);
        let consequence = match spare_voters(working, voters) {
            ..0 => format!("which is not a majority: start or {remedy} another node first"),
            0 if works && margin == Margin::Needed => {
                format!("and the next failure would stop it: {remedy} another node first, or add --force")
            }
            _ => return Ok(()),
        };
        let detail =
            format!("without {node}, {log} would have {working} of {voters} voters that work, {consequence}");
        Err(Problem::new(StatusCode::CONFLICT, detail))
    }
}
