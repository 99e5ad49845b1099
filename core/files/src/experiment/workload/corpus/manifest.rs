//! The names, lengths and hashes of a user's files, as a text. Results keep it in the place of the files.
//!
//! ```text
//! seedbed chunks 1
//! file docs/a.txt
//! 32798 9d1c0e6f5b7a4c3e8f2a6b1d0c9e7f45
//! ```
//!
//! In a name, `\n`, `\r` and `\\` stand for a line feed, a carriage return and a backslash.

use std::fmt::Write;
use std::sync::Arc;

use seedbed_contract::distribution::{Files, Streams};

use super::{Piece, Pieces};
use crate::CHUNK;
use crate::chunking::Chunking;

const FIRST_LINE: &str = "seedbed chunks 1";
/// The hexadecimal digits of the chunker's hash in the name of a manifest.
const NAME_DIGITS: usize = 16;

/// One file, or all files below one folder.
#[derive(Debug, Default, Eq, PartialEq)]
pub(crate) struct Manifest {
    /// In the order of their names.
    pub(super) files: Vec<(String, Pieces)>,
}

impl Manifest {
    /// Streams the files at `path` through the chunker, unless another point of the sweep has done so with the same one.
    pub(crate) fn read(
        path: &str,
        chunking: Option<&Chunking>,
        files: &dyn Files,
    ) -> Result<Arc<Self>, String> {
        let chunker = chunking.and_then(Chunking::chunker).map(ToString::to_string).unwrap_or_default();
        let name = format!("chunks:{}:{path}", &blake3::hash(chunker.as_bytes()).to_hex()[..NAME_DIGITS]);
        files.shared(&name, || {
            let text =
                files.summary(&name, &mut |streams| Ok(Self::cut(path, chunking, streams)?.to_text()))?;
            Self::parse(&text)
                .map(Arc::new)
                .ok_or_else(|| format!("the list of the chunks of {path} is damaged"))
        })
    }

    pub(super) fn cut(
        path: &str,
        chunking: Option<&Chunking>,
        streams: &dyn Streams,
    ) -> Result<Self, String> {
        let mut files = Vec::new();
        streams.walk(path, &mut |name, content| {
            files.push((name.to_owned(), Pieces::cut(chunking, content)?));
            Ok(())
        })?;
        Ok(Self { files })
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.files.is_empty()
    }

    pub(super) fn to_text(&self) -> String {
        let mut text = format!("{FIRST_LINE}\n");
        for (name, pieces) in &self.files {
            let name = name.replace('\\', r"\\").replace('\n', r"\n").replace('\r', r"\r");
            // Writing to a string cannot fail.
            let _ = writeln!(text, "file {name}");
            for (piece, index) in pieces.iter().zip(0..) {
                let _ = writeln!(
                    text,
                    "{} {:032x}",
                    piece.end - pieces.offset(index),
                    u128::from_be_bytes(piece.hash)
                );
            }
        }
        text
    }

    pub(super) fn parse(text: &str) -> Option<Self> {
        let mut lines = text.lines().peekable();
        lines.next().filter(|line| *line == FIRST_LINE)?;
        let mut files = Vec::new();
        while let Some(line) = lines.next() {
            let name = unescape(line.strip_prefix("file ")?)?;
            let mut pieces: Vec<Piece> = Vec::new();
            while let Some(line) = lines.next_if(|line| !line.starts_with("file ")) {
                let (length, hash) = line.split_once(' ')?;
                let length = length.parse::<u64>().ok().filter(|length| *length <= CHUNK as u64)?;
                let end = pieces.last().map_or(0, |last| last.end) + length;
                pieces.push(Piece { hash: u128::from_str_radix(hash, 16).ok()?.to_be_bytes(), end });
            }
            pieces.first()?;
            files.push((name, Pieces::new(pieces)));
        }
        Some(Self { files })
    }
}

fn unescape(escaped: &str) -> Option<String> {
    let mut name = String::new();
    let mut letters = escaped.chars();
    while let Some(letter) = letters.next() {
        name.push(match letter {
            '\\' => match letters.next()? {
                'n' => '\n',
                'r' => '\r',
                '\\' => '\\',
                _ => return None,
            },
            letter => letter,
        });
    }
    Some(name)
}
