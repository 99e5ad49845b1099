//! Cuts files with the crate `fastcdc`, and hashes each chunk with BLAKE3: the minimum work of reading `versions`.
//!
//! The arguments are the size in bytes, and then files or folders. It prints the bytes of the distinct chunks.

use std::collections::BTreeMap;
use std::error::Error;
use std::path::Path;

/// The ratio of the longest chunk to the size, and of the size to the shortest chunk.
const SPREAD: usize = 4;

/// The lengths of chunks, by their hashes.
type Chunks = BTreeMap<[u8; 32], usize>;

fn main() -> Result<(), Box<dyn Error>> {
    let mut arguments = std::env::args().skip(1);
    let size = arguments.next().ok_or("expected a size in bytes, and then files or folders")?.parse()?;
    let mut chunks = Chunks::new();
    for path in arguments {
        cut(Path::new(&path), size, &mut chunks)?;
    }
    println!("{}", chunks.values().sum::<usize>());
    Ok(())
}

fn cut(path: &Path, size: usize, chunks: &mut Chunks) -> Result<(), Box<dyn Error>> {
    if path.is_dir() {
        return path.read_dir()?.try_for_each(|entry| cut(&entry?.path(), size, chunks));
    }
    let bytes = std::fs::read(path)?;
    for chunk in fastcdc::v2020::FastCDC::new(&bytes, size / SPREAD, size, size * SPREAD) {
        chunks.insert(blake3::hash(&bytes[chunk.offset..][..chunk.length]).into(), chunk.length);
    }
    Ok(())
}
