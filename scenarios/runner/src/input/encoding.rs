//! Encodings: UTF-8 with and without a byte-order mark, UTF-16, and what is certain of older code pages.

use std::io::{self, Cursor, Read};

use super::Bytes;

/// The bytes of a file that begins so as UTF-8, without a byte-order mark.
pub(super) fn utf8(start: &[u8], file: Bytes) -> Bytes {
    let (mark, is_big) = match start {
        [0xEF, 0xBB, 0xBF, ..] => (3, None),
        [0xFF, 0xFE, ..] => (2, Some(false)),
        [0xFE, 0xFF, ..] => (2, Some(true)),
        // Latin letters in UTF-16 have a zero in every second byte.
        [1..=255, 0, 1..=255, 0, ..] => (0, Some(false)),
        [0, 1..=255, 0, 1..=255, ..] => (0, Some(true)),
        _ => return file,
    };
    let file = Box::new(Skip { bytes: mark, file });
    match is_big {
        None => file,
        Some(is_big) => Box::new(Utf16 { file, is_big, half: Vec::new(), ready: Cursor::default() }),
    }
}

/// A stream without its first bytes.
struct Skip {
    bytes: usize,
    file: Bytes,
}

impl Read for Skip {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let mark = std::mem::take(&mut self.bytes);
        self.file.read_exact(&mut [0; 4][..mark])?;
        self.file.read(into)
    }
}

/// UTF-16, as UTF-8.
struct Utf16 {
    file: Bytes,
    is_big: bool,
    /// Bytes of a character whose rest has not been read.
    half: Vec<u8>,
    ready: Cursor<Vec<u8>>,
}

impl Read for Utf16 {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        loop {
            let read = self.ready.read(into)?;
            if read > 0 || into.is_empty() || !self.convert()? {
                return Ok(read);
            }
        }
    }
}

impl Utf16 {
    /// Converts the next piece. False at the end of the file.
    fn convert(&mut self) -> io::Result<bool> {
        let wrong = || io::Error::new(io::ErrorKind::InvalidData, "it begins as UTF-16, and is not");
        let mut bytes = std::mem::take(&mut self.half);
        let read = self.file.by_ref().take(1 << 14).read_to_end(&mut bytes)?;
        if read == 0 {
            return if bytes.is_empty() { Ok(false) } else { Err(wrong()) };
        }
        let unit = |pair: &[u8]| match self.is_big {
            true => u16::from_be_bytes([pair[0], pair[1]]),
            false => u16::from_le_bytes([pair[0], pair[1]]),
        };
        let mut whole = bytes.len() & !1;
        if whole > 0 && (0xD800..0xDC00).contains(&unit(&bytes[whole - 2..])) {
            // The other half of the character follows.
            whole -= 2;
        }
        let letters = char::decode_utf16(bytes[..whole].chunks_exact(2).map(unit));
        let text = letters.collect::<Result<String, _>>().map_err(|_| wrong())?;
        self.half = bytes.split_off(whole);
        self.ready = Cursor::new(text.into_bytes());
        Ok(true)
    }
}

/// The text of a file's bytes.
pub(super) fn text(bytes: Vec<u8>) -> Result<String, String> {
    let error = match String::from_utf8(bytes) {
        Ok(text) => return Ok(text),
        Err(error) => error,
    };
    let (valid, bytes) = (error.utf8_error().valid_up_to(), error.into_bytes());
    if bytes.contains(&0) {
        return Err("is not text".into());
    }
    // These stand for the same signs in all Western code pages of Windows: a space, a degree, plus-minus, and micro.
    let is_plain = |byte: &u8| byte.is_ascii() || matches!(byte, 0xA0 | 0xB0 | 0xB1 | 0xB5);
    if declares_latin(&bytes) || bytes.iter().all(is_plain) {
        return Ok(bytes.into_iter().map(windows_1252).collect());
    }
    let line = bytes[..valid].iter().filter(|byte| **byte == b'\n').count() + 1;
    let start = bytes[..valid].iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
    let shown = bytes[start.max(valid.saturating_sub(20))..].split(|byte| b"\r\n".contains(byte)).next();
    let shown: String = String::from_utf8_lossy(shown.unwrap_or_default()).chars().take(40).collect();
    Err(format!("is not UTF-8 in line {line} (`{shown}`): save it as UTF-8, in Excel as \"CSV UTF-8\""))
}

/// Whether an XML text says that it is in Latin-1, or in what Windows takes for it.
fn declares_latin(bytes: &[u8]) -> bool {
    let end = bytes.iter().take(200).position(|byte| *byte == b'>').unwrap_or(0);
    let declaration = String::from_utf8_lossy(&bytes[..end]).to_ascii_lowercase();
    let names = ["iso-8859-1", "latin1", "latin-1", "windows-1252", "cp1252"];
    declaration.starts_with("<?xml")
        && names.iter().any(|name| {
            declaration.contains(&format!("\"{name}\"")) || declaration.contains(&format!("'{name}'"))
        })
}

/// A byte of the code page 1252 of Windows. Those without a meaning are control characters, as in Latin-1.
fn windows_1252(byte: u8) -> char {
    const FROM_80: [char; 32] = [
        '€', '\u{81}', '‚', 'ƒ', '„', '…', '†', '‡', 'ˆ', '‰', 'Š', '‹', 'Œ', '\u{8d}', 'Ž', '\u{8f}',
        '\u{90}', '‘', '’', '“', '”', '•', '–', '—', '˜', '™', 'š', '›', 'œ', '\u{9d}', 'ž', 'Ÿ',
    ];
    match byte {
        0x80..=0x9F => FROM_80[usize::from(byte) - 0x80],
        _ => char::from(byte),
    }
}
