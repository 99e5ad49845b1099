//! Packed files: gzip, xz and Zstandard are unpacked as they are read; others are named.

use std::io::{self, BufRead, BufReader, Read};

use flate2::bufread::GzDecoder;
use lzma_rust2::XzReader;
use ruzstd::decoding::errors::{FrameDecoderError, ReadFrameHeaderError};
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};

use super::Bytes;

/// The number of bytes at the start of a file that tell what it is: a tar archive says it last.
pub(super) const START: usize = 512;
/// The longest mark at the very beginning of a file.
pub(super) const MAGIC_MAX: usize = 8;
/// Maximum memory that unpacking may take, in KiB: what `xz -9` and `zstd --ultra` ask for.
const MEMORY_MAX: u32 = 256 << 10;

/// A file as it is, or what was packed in it.
pub(super) enum Content {
    Plain(Bytes),
    Packed(Bytes),
}

/// Unpacks a file that begins so, if it is packed.
pub(super) fn unpacked(start: &[u8], file: Bytes) -> io::Result<Content> {
    let (format, file): (_, Bytes) = match start {
        [0x1F, 0x8B, ..] => ("gzip", Box::new(Gzip(Some(GzDecoder::new(BufReader::new(file)))))),
        [0xFD, b'7', b'z', b'X', b'Z', 0, ..] => {
            ("xz", Box::new(XzReader::new_mem_limit(file, true, MEMORY_MAX)))
        }
        // A file of `pzstd` begins with a skippable frame (RFC 8878, section 3.1.2).
        [0x28, 0xB5, 0x2F, 0xFD, ..] | [0x50..=0x5F, 0x2A, 0x4D, 0x18, ..] => {
            ("zstd", Box::new(Zstandard::new(file)))
        }
        _ => return Ok(Content::Plain(file)),
    };
    Ok(Content::Packed(Box::new(Unpacking { format, file })))
}

/// What is wrong with a file that begins so: a format that is not text, of those that people take for it.
pub(super) fn other_format(start: &[u8]) -> Option<&'static str> {
    const SPREADSHEET: &str = "this is a workbook or another zip archive: save the table as CSV";
    Some(match start {
        [b'P', b'K', 3 | 5, 4 | 6, ..] => SPREADSHEET,
        [0xD0, 0xCF, 0x11, 0xE0, ..] => "this is a workbook of an old Excel: save the table as CSV",
        [b'B', b'Z', b'h', b'1'..=b'9', 0x31, 0x41, ..] => {
            "this is packed by bzip2: unpack it, or pack it by gzip"
        }
        [b'7', b'z', 0xBC, 0xAF, ..] => "this is a 7-Zip archive: unpack it",
        [b'%', b'P', b'D', b'F', ..] => "this is a PDF, not a table",
        [b'P', b'A', b'R', b'1', ..] => "this is a Parquet file: save the table as CSV",
        [b'S', b'Q', b'L', b'i', b't', b'e', ..] => "this is a SQLite database: save the table as CSV",
        _ if start.get(257..262) == Some(b"ustar") => {
            "this is a tar archive: unpack it, and name one of its files"
        }
        _ => return None,
    })
}

/// A file that is unpacked while it is read. Errors name its format.
struct Unpacking {
    format: &'static str,
    file: Bytes,
}

impl Read for Unpacking {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let named = |error: io::Error| io::Error::new(error.kind(), format!("{}: {error}", self.format));
        self.file.read(into).map_err(named)
    }
}

/// The members of a gzip file, one after the other. Zeros may follow a member, as tapes and `dd` add them to fill a block.
struct Gzip(Option<GzDecoder<BufReader<Bytes>>>);

impl Read for Gzip {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        while let Some(member) = &mut self.0 {
            let read = member.read(into)?;
            if read > 0 || into.is_empty() {
                return Ok(read);
            }
            let has_more = skip_zeros(member.get_mut())?;
            self.0 = self.0.take().filter(|_| has_more).map(|ended| GzDecoder::new(ended.into_inner()));
        }
        Ok(0)
    }
}

/// Passes zeros, and tells whether anything else follows.
fn skip_zeros(file: &mut impl BufRead) -> io::Result<bool> {
    loop {
        let bytes = file.fill_buf()?;
        let zeros = bytes.iter().take_while(|byte| **byte == 0).count();
        if zeros == 0 {
            return Ok(!bytes.is_empty());
        }
        file.consume(zeros);
    }
}

/// The frames of a Zstandard file, one after the other.
struct Zstandard {
    file: Bytes,
    decoder: FrameDecoder,
    is_open: bool,
}

impl Zstandard {
    fn new(file: Bytes) -> Self {
        let mut decoder = FrameDecoder::new();
        decoder.set_max_window_size(u64::from(MEMORY_MAX) << 10);
        Self { file, decoder, is_open: false }
    }

    /// Begins the next frame, if there is one.
    fn next_frame(&mut self) -> io::Result<bool> {
        let mut first = [0];
        while self.file.read(&mut first)? == 1 {
            match self.decoder.reset(first.as_slice().chain(&mut self.file)) {
                Ok(()) => {
                    self.is_open = true;
                    return Ok(true);
                }
                Err(FrameDecoderError::ReadFrameHeaderError(ReadFrameHeaderError::SkipFrame {
                    length,
                    ..
                })) => {
                    let skipped = io::copy(&mut self.file.by_ref().take(length.into()), &mut io::sink())?;
                    if skipped < u64::from(length) {
                        return Err(io::Error::new(
                            io::ErrorKind::UnexpectedEof,
                            "the file ends within a frame",
                        ));
                    }
                }
                Err(error) => return Err(io::Error::new(io::ErrorKind::InvalidData, error.to_string())),
            }
        }
        Ok(false)
    }
}

impl Read for Zstandard {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let damaged = |why: String| io::Error::new(io::ErrorKind::InvalidData, why);
        loop {
            if !self.is_open && !self.next_frame()? {
                return Ok(0);
            }
            while self.decoder.can_collect() == 0 && !self.decoder.is_finished() {
                let step = BlockDecodingStrategy::UptoBlocks(1);
                self.decoder
                    .decode_blocks(&mut self.file, step)
                    .map_err(|error| damaged(error.to_string()))?;
            }
            let read = self.decoder.read(into)?;
            if read > 0 || into.is_empty() {
                return Ok(read);
            }
            let (said, computed) =
                (self.decoder.get_checksum_from_data(), self.decoder.get_calculated_checksum());
            if said.is_some() && said != computed {
                return Err(damaged("the checksum is wrong".into()));
            }
            self.is_open = false;
        }
    }
}
