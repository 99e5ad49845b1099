//! Whether a replay comes to the same as the run that it repeats: `seedbed run` has left its digest in a
//! folder of results.

use std::collections::BTreeSet;
use std::fs::File;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use seedbed_runner::experiment::{Experiment, Point};
use seedbed_sort::ColdSort;
use serde_json::Value;

use super::folder::{NOTE, RESULTS};
use crate::embedding::Embedding;

/// The newest folders of a scenario that are searched.
const FOLDERS_MAX: usize = 32;

/// The bytes at the start of a program in which linkers put its build ID.
const HEAD: u64 = 4096;
/// The type and the owner of the ELF note with the build ID, on a little-endian machine.
const BUILD_ID_NOTE: &[u8] = b"\x03\0\0\0GNU\0";

/// The name in `run.json` of what [`inputs`] gives.
pub(super) const INPUTS: &str = "inputs";

/// The name in `run.json` of what [`experiment_name`] gives.
pub(super) const EXPERIMENT: &str = "experiment";

/// Names an experiment with the program that runs it: runs of the same name can stand in one folder.
pub(super) fn experiment_name(experiment: &Experiment) -> String {
    let mut hasher = DefaultHasher::new();
    build().hash(&mut hasher);
    format!("{} {:016x}", experiment.identity(), hasher.finish())
}

/// Names all that decides what the runs of an experiment come to, apart from point and seed: the program, the
/// scenario file and what was set beside it. None where the system does not tell.
pub(super) fn inputs(experiment: &Experiment) -> Option<String> {
    let mut hasher = DefaultHasher::new();
    build()?.hash(&mut hasher);
    experiment.text.hash(&mut hasher);
    let request = &experiment.request;
    (&experiment.plain_sets, request.is_quick, request.engine.name()).hash(&mut hasher);
    Some(format!("{:016x}", hasher.finish()))
}

/// Names all code that the runs of an experiment use, apart from its own files. None where the system does not tell.
pub(super) fn build_name(experiment: &Experiment) -> Option<String> {
    let mut hasher = blake3::Hasher::new();
    hasher.update(build()?.as_bytes());
    if let Some(embedding) =
        Embedding::installed().filter(|_| experiment.points.iter().any(Point::has_guests))
    {
        // The wheel lies beside the other packages, and each of them has a folder that is named after its version.
        let packages = std::fs::read_dir(embedding.library.parent()?.parent()?).ok()?;
        let names: BTreeSet<_> = packages.flatten().map(|entry| entry.file_name()).collect();
        for name in names.iter().map(|name| name.as_encoded_bytes()).filter(|name| name.ends_with(b"-info")) {
            hasher.update(name);
        }
    }
    Some(hasher.finalize().to_string())
}

/// Identifies this build of the program, wherever it is copied. None where the system does not tell.
#[must_use]
pub fn build() -> Option<blake3::Hash> {
    static BUILD: OnceLock<Option<blake3::Hash>> = OnceLock::new();
    *BUILD.get_or_init(|| {
        let Some(Embedding { library, interpreter, .. }) = Embedding::installed() else {
            return std::env::current_exe().and_then(|path| hash_program(&path)).ok();
        };
        let library = hash_program(library).ok()?;
        Some(blake3::Hasher::new().update(library.as_bytes()).update(interpreter.as_bytes()).finalize())
    })
}

/// A hash of the content of a program. A build ID is the linker's hash of all of it, so the bytes after one need no reading.
pub(crate) fn hash_program(path: &Path) -> io::Result<blake3::Hash> {
    let program = File::open(path)?;
    let mut head = Vec::new();
    (&program).take(HEAD).read_to_end(&mut head)?;
    let mut hasher = blake3::Hasher::new();
    hasher.update(&program.metadata()?.len().to_le_bytes()).update(&head);
    // The ID follows on its note, so a note in the second half might have it cut off.
    let has_build_id =
        head[..head.len() / 2].windows(BUILD_ID_NOTE.len()).any(|bytes| bytes == BUILD_ID_NOTE);
    if !has_build_id {
        hasher.update(&std::fs::read(path)?);
    }
    Ok(hasher.finalize())
}

/// The newest folder of results that holds this run, made from the same inputs, and its digest there.
pub(super) fn earlier(experiment: &Experiment, point: &Point, seed: u64) -> Option<(PathBuf, String)> {
    let inputs = inputs(experiment)?;
    let home = Path::new(RESULTS).join(experiment.name());
    let folders = std::fs::read_dir(home).ok()?.filter_map(|entry| Some(entry.ok()?.path()));
    let mut folders: Vec<PathBuf> = folders.filter(|path| path.is_dir() && !path.is_symlink()).collect();
    folders.cold_sort_by(|one, other| other.cmp(one));
    folders.truncate(FOLDERS_MAX);
    let is_same = |folder: &PathBuf| {
        let note = std::fs::read(folder.join(NOTE)).ok();
        let note = note.and_then(|note| serde_json::from_slice::<Value>(&note).ok());
        note.is_some_and(|note| note[INPUTS] == *inputs)
    };
    let folder = folders.into_iter().find(is_same)?;
    let keys = point.labels.iter().map(|(_, label)| label);
    let runs = seedbed_reports::Experiment::read_runs(&folder).ok()?;
    let run = runs.into_iter().find(|run| run.seed == seed && run.keys.iter().eq(keys.clone()))?;
    Some((folder, run.digest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_is_known_by_its_content_and_not_by_its_file() {
        let path = std::env::temp_dir().join(format!("seedbed-program-{}", std::process::id()));
        let hash = |id: &[u8], end: u8| {
            std::fs::write(&path, [id, &[0; 2 * HEAD as usize], &[end]].concat()).unwrap();
            hash_program(&path).unwrap()
        };
        let [one, other] = [b"one", b"two"].map(|id| [BUILD_ID_NOTE, id].concat());
        assert_eq!(hash(b"", 1), hash(b"", 1));
        assert_ne!(hash(b"", 1), hash(b"", 2));
        assert_ne!(hash(&one, 1), hash(&other, 1));
        assert_eq!(hash(&one, 1), hash(&one, 2), "the build ID stands for the rest");
        std::fs::remove_file(&path).unwrap();
    }
}
