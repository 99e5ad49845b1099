//! The sizes of simulated objects. The simulated origin answers the path `/bytes/SIZE/KEY` with `SIZE` bytes.

use seedbed_contract::settings::Bytes;

/// The largest size that a load may give to an object.
pub(crate) const SIZE_MAX: Bytes = Bytes(1 << 40);
/// The size of the objects with other paths.
const USUAL_SIZE: u64 = 4096;
const SIZED: &str = "/bytes/";

pub(crate) fn path_of(key: u64, size: Option<u64>) -> String {
    match size {
        Some(size) => format!("{SIZED}{size}/{key}"),
        None => format!("/{key}"),
    }
}

pub(crate) fn size_of_path(path: &str) -> u64 {
    stated_size(path).unwrap_or(USUAL_SIZE)
}

pub(crate) fn stated_size(path: &str) -> Option<u64> {
    let (size, _) = path.strip_prefix(SIZED)?.split_once('/')?;
    size.parse().ok().filter(|size| *size <= SIZE_MAX.0)
}
