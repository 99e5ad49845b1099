//! Tells the user which changes of names a power failure has undone.

/// Maximum number of undone changes that get a line in the log.
const LOGGED_MAX: usize = 100;
/// Maximum number of undone changes that the message of a failure names.
const HINTED_MAX: usize = 5;

/// For the log and the incident page, where they stand among the output of the next life.
pub(super) fn lines(changes: &[String]) -> impl Iterator<Item = String> {
    let line =
        |change| format!("(Seedbed: the power failure has undone {change}, for lack of a directory sync)");
    latest(changes, LOGGED_MAX).into_iter().map(line)
}

/// For the failure of a program whose machine has lost its power before.
pub(super) fn hint(changes: &[String]) -> String {
    const LOST_WRITES: &str = "An earlier power failure has taken what it had not synced.";
    if changes.is_empty() {
        return LOST_WRITES.into();
    }
    let undone = latest(changes, HINTED_MAX).join("; ");
    format!("{LOST_WRITES}\nIt has undone the changes whose directory was not synced: {undone}.")
}

/// Returns up to `count` of the latest changes, after a count of the others.
fn latest(changes: &[String], count: usize) -> Vec<String> {
    let (earlier, latest) = changes.split_at(changes.len().saturating_sub(count));
    let left_out = (!earlier.is_empty()).then(|| format!("{} earlier changes", earlier.len()));
    left_out.into_iter().chain(latest.iter().map(|change| change.replace(char::is_control, " "))).collect()
}
