//! From the bytes of a file to clean text, for all that read what users bring: maps, samples, logs, workflows,
//! documents.
//!
//! What a file is follows from its first bytes, never from its name: [`open`] unpacks gzip, xz and Zstandard, takes
//! off a byte-order mark and turns UTF-16 into UTF-8, piece by piece. [`text`] reads a whole file so, up to a limit.

mod encoding;
mod records;
mod unpack;

use std::io::{self, Cursor, Read};

/// A stream that can be read on another thread.
pub type Bytes = Box<dyn Read + Send>;

/// Reads a whole file as text. `limit` is the greatest size in bytes after unpacking; no more is unpacked. A binary cache
/// trace becomes a text with one key on each line.
///
/// # Errors
/// The reason why the file is not text, as the end of a sentence that begins with its name.
pub fn text(file: impl Read + Send + 'static, limit: u64) -> Result<String, String> {
    let unreadable = |error: io::Error| format!("cannot be read: {error}");
    let (_, mut file) = unpacked(Box::new(file)).map_err(unreadable)?;
    let mut start = Vec::new();
    file.by_ref().take(records::START as u64).read_to_end(&mut start).map_err(unreadable)?;
    let file = Box::new(Cursor::new(start.clone()).chain(file));
    if let Some(layout) = records::Layout::of(&start)? {
        return layout.text(file, limit);
    }
    let mut bytes = Vec::new();
    let read = decoded(&start, file).and_then(|clean| clean.take(limit + 1).read_to_end(&mut bytes));
    read.map_err(unreadable)?;
    if bytes.len() as u64 > limit {
        return Err(format!("has more than {} MiB of text", limit >> 20));
    }
    let mut text = encoding::text(bytes)?;
    if text.contains('\r') && !text.contains('\n') {
        // Line ends of the old Mac.
        text = text.replace('\r', "\n");
    }
    Ok(text)
}

/// Opens a file as a stream of UTF-8 without a byte-order mark. Bytes that are neither UTF-16 nor packed pass
/// as they are.
///
/// # Errors
/// If the file cannot be read, or if it is of a known format that is not text, such as a spreadsheet's own.
pub fn open(file: impl Read + Send + 'static) -> io::Result<Bytes> {
    let (start, file) = unpacked(Box::new(file))?;
    decoded(&start, file)
}

/// The first bytes of a file's content, and the whole content.
fn unpacked(file: Bytes) -> io::Result<(Vec<u8>, Bytes)> {
    let (start, file) = peek(file, unpack::START)?;
    match unpack::unpacked(&start, file)? {
        unpack::Content::Plain(file) => Ok((start, file)),
        // Two levels, such as a table that was packed twice, are not unpacked.
        unpack::Content::Packed(file) => peek(file, unpack::START),
    }
}

/// A content that begins so, as UTF-8.
fn decoded(start: &[u8], file: Bytes) -> io::Result<Bytes> {
    match unpack::other_format(start) {
        Some(problem) => Err(io::Error::new(io::ErrorKind::InvalidData, problem)),
        None => Ok(encoding::utf8(start, file)),
    }
}

/// The first bytes of a stream, up to `most`, and the whole stream. The end of a line is enough, so that nobody waits
/// for more of a stream that continues slowly.
fn peek(mut file: Bytes, most: usize) -> io::Result<(Vec<u8>, Bytes)> {
    let (mut start, mut read) = (vec![0; most], 0);
    while read < most && (read < unpack::MAGIC_MAX || !start[..read].contains(&b'\n')) {
        match file.read(&mut start[read..]) {
            Ok(0) => break,
            Ok(more) => read += more,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    start.truncate(read);
    Ok((start.clone(), Box::new(Cursor::new(start).chain(file))))
}

#[cfg(test)]
mod tests;
