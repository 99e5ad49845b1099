//! Decides whether the disk of a node hangs.

use std::path::PathBuf;
use std::time::Duration;

use seedbed_transport::store::activity::DiskActivity;

/// A disk hangs if one operation takes this long. A command has timed out by then, with the default limits.
const HUNG_AFTER: Duration = Duration::from_secs(10);

/// Follows all threads of a node that use its disks.
#[derive(Debug, Default)]
pub(super) struct DiskWatch(Vec<Watched>);

#[derive(Debug)]
struct Watched {
    activity: DiskActivity,
    folder: PathBuf,
    /// What was under way at the last look, and for how long that has been seen.
    operation: Option<u64>,
    seen_for: Duration,
}

impl DiskWatch {
    /// Also follows this activity, which concerns the files in this folder.
    pub(super) fn add(&mut self, activity: DiskActivity, folder: PathBuf) {
        self.0.push(Watched { activity, folder, operation: None, seen_for: Duration::ZERO });
    }

    /// Looks again after this time. Returns the reason for not being ready, if the disk hangs.
    pub(super) fn look(&mut self, passed: Duration) -> Option<String> {
        for watched in &mut self.0 {
            let operation = watched.activity.current_operation();
            let is_same = operation.is_some() && operation == watched.operation;
            watched.seen_for = if is_same { watched.seen_for + passed } else { Duration::ZERO };
            watched.operation = operation;
        }
        let longest = self.0.iter().max_by_key(|watched| watched.seen_for)?;
        // The folder comes last, because a summary cuts a long reason.
        (longest.seen_for >= HUNG_AFTER).then(|| {
            let seconds = HUNG_AFTER.as_secs();
            let folder = longest.folder.display();
            format!("the disk hangs: an operation has not returned for over {seconds} s in {folder}")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_one_long_operation_is_a_hang_and_its_end_ends_that() {
        let (activity, mut watch) = (DiskActivity::default(), DiskWatch::default());
        watch.add(DiskActivity::default(), "idle".into());
        watch.add(activity.clone(), "data".into());
        for _ in 0..3 {
            let slow = activity.track(|| [watch.look(HUNG_AFTER), watch.look(HUNG_AFTER * 9 / 10)]);
            assert_eq!(slow, [None, None]);
        }
        let hung = activity.track(|| (0..3).filter_map(|_| watch.look(HUNG_AFTER / 2)).collect::<Vec<_>>());
        assert_eq!(hung, ["the disk hangs: an operation has not returned for over 10 s in data"]);
        assert_eq!(watch.look(HUNG_AFTER), None);
    }
}
