use std::io::{Cursor, Write};

use super::*;

const TEXT: &str = "from,to,µs\ntokyo,são paulo,128.5\n\u{1F30D},b,1\n";

fn read(bytes: impl Into<Vec<u8>>) -> Result<String, String> {
    text(Cursor::new(bytes.into()), 1 << 20)
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut packer = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
    packer.write_all(bytes).unwrap();
    packer.finish().unwrap()
}

fn zstd(bytes: &[u8]) -> Vec<u8> {
    ruzstd::encoding::compress_to_vec(bytes, ruzstd::encoding::CompressionLevel::Fastest)
}

fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(bytes).collect()
}

#[test]
fn every_encoding_that_is_marked_gives_the_same_text() {
    let marked = format!("\u{feff}{TEXT}");
    for bytes in [
        TEXT.as_bytes().to_vec(),
        marked.as_bytes().to_vec(),
        utf16(&marked, u16::to_le_bytes),
        utf16(&marked, u16::to_be_bytes),
        utf16(TEXT, u16::to_le_bytes),
        utf16(TEXT, u16::to_be_bytes),
    ] {
        assert_eq!(read(bytes.clone()).as_deref(), Ok(TEXT), "{:?}", &bytes[..8]);
        assert_eq!(read(gzip(&bytes)).as_deref(), Ok(TEXT), "packed: {:?}", &bytes[..8]);
    }
    // Characters of two units on every border between pieces.
    let long = "ab\u{1F30D}".repeat(20_000);
    for text in [long.clone(), format!("x{long}")] {
        assert_eq!(read(utf16(&format!("\u{feff}{text}"), u16::to_le_bytes)), Ok(text));
    }
    assert_eq!(read("a\rb\r").as_deref(), Ok("a\nb\n"));
    assert_eq!(read("a\r\nb\r").as_deref(), Ok("a\r\nb\r"));
    assert_eq!(read("").as_deref(), Ok(""));
}

#[test]
fn packed_files_of_several_parts_are_read_to_their_end() {
    let (one, two) = TEXT.split_at(21);
    for pack in [gzip as fn(&[u8]) -> Vec<u8>, zstd] {
        let parts = [pack(one.as_bytes()), pack(two.as_bytes())].concat();
        assert_eq!(read(parts.clone()).as_deref(), Ok(TEXT));
        assert!(read(&parts[..parts.len() - 6]).unwrap_err().starts_with("cannot be read: "));
    }
    // A frame to skip: its mark, its length, its bytes.
    let skipped = [b"\x50\x2a\x4d\x18\x02\0\0\0xy".to_vec(), zstd(b"1\n")].concat();
    assert_eq!(read(skipped.clone()).as_deref(), Ok("1\n"));
    assert!(read(&skipped[..9]).is_err());
    assert_eq!(read([zstd(b"0\n"), skipped].concat()).as_deref(), Ok("0\n1\n"));
    let padded = [gzip(b"0\n"), vec![0; 20_000], gzip(b"1\n"), vec![0; 3]].concat();
    assert_eq!(read(padded.clone()).as_deref(), Ok("0\n1\n"));
    assert!(read([padded, b"rest".to_vec()].concat()).is_err());
    // `printf '1\n2\n' | xz -9`
    let xz = unhex(
        "fd377a585a000004e6d6b446020021011c00000010cf58cc010003310a320a0066967033c5bab0e300011c046f2c9cc11fb6f37d01000000\
         0004595a",
    );
    assert_eq!(read([xz.as_slice(), &xz].concat()).as_deref(), Ok("1\n2\n1\n2\n"));
    assert!(read(&xz[..40]).unwrap_err().starts_with("cannot be read: xz: "));
}

fn unhex(text: &str) -> Vec<u8> {
    (0..text.len()).step_by(2).map(|at| u8::from_str_radix(&text[at..at + 2], 16).unwrap()).collect()
}

#[test]
fn no_more_is_unpacked_than_the_limit_allows() {
    let zeros = gzip(&vec![b'0'; 3 << 20]);
    assert!(zeros.len() < 10_000);
    assert_eq!(text(Cursor::new(zeros.clone()), 1 << 20), Err("has more than 1 MiB of text".into()));
    assert_eq!(text(Cursor::new(zeros), 3 << 20).map(|text| text.len()), Ok(3 << 20));
}

#[test]
fn older_encodings_are_read_where_they_are_certain() {
    assert_eq!(read(b"rtt (\xB5s)\n5\n").as_deref(), Ok("rtt (µs)\n5\n"));
    let xml = b"<?xml version='1.0' encoding='ISO-8859-1'?>\n<a>S\xE3o Paulo \x80</a>";
    assert!(read(xml.to_vec()).unwrap().ends_with("<a>São Paulo €</a>"));
    let problem = read(b"from,to\nS\xE3o Paulo,x\n").unwrap_err();
    assert!(problem.contains("not UTF-8 in line 2") && problem.contains("CSV UTF-8"), "{problem}");
    assert_eq!(read(b"\x7FELF\x02\0\0\0\xFF").unwrap_err(), "is not text");
}

#[test]
fn other_formats_are_named() {
    let mut tar = vec![b'x'; 512];
    tar[257..262].copy_from_slice(b"ustar");
    for (bytes, format) in
        [(b"PK\x03\x04rest".to_vec(), "workbook"), (tar.clone(), "tar archive"), (gzip(&tar), "tar archive")]
    {
        let problem = read(bytes).unwrap_err();
        assert!(problem.contains(format), "{problem}");
    }
}

/// The objects of the requests of a trace, and the text that they become.
const OBJECTS: [u64; 6] = [7, 1 << 40, 7, 30, 1 << 40, 7];
const KEYS: &str = "7\n1099511627776\n7\n30\n1099511627776\n7\n";

/// A record for each request, from its number and its object.
fn records(record: impl Fn(usize, u64) -> Vec<u8>) -> Vec<u8> {
    OBJECTS.into_iter().enumerate().flat_map(|(number, object)| record(number, object)).collect()
}

fn oracle_general(number: usize, object: u64) -> Vec<u8> {
    let next = (number + 1..OBJECTS.len()).find(|later| OBJECTS[*later] == object);
    let next = next.map_or(-1, |next| next as i64 + 1);
    // These four bytes also begin a text in UTF-16.
    let time = 0x0041_0041 + number as u32;
    [&time.to_le_bytes()[..], &object.to_le_bytes(), &512u32.to_le_bytes(), &next.to_le_bytes()].concat()
}

fn lcs(version: u64, record_bytes: usize) -> Vec<u8> {
    let mut header = [0x1234_5678_9abc_def0, version].map(u64::to_le_bytes).concat();
    header.resize(8_192, 0);
    let record = |_, object: u64| [&[9; 4][..], &object.to_le_bytes(), &vec![3; record_bytes - 12]].concat();
    [header, records(record)].concat()
}

#[test]
fn a_binary_trace_gives_its_keys() {
    let vscsi_1 = |_, block: u64| [&[5; 12][..], &[0x28, 0, 0, 1], &block.to_le_bytes(), &[9; 8]].concat();
    let vscsi_2 = |_, block: u64| [&[0x2a, 0, 0, 2][..], &[5; 12], &block.to_le_bytes(), &[9; 16]].concat();
    for (name, bytes) in [
        ("oracleGeneral", records(oracle_general)),
        ("vscsi", records(vscsi_1)),
        ("vscsi", records(vscsi_2)),
        ("lcs", lcs(1, 24)),
        ("lcs", lcs(3, 36)),
    ] {
        for bytes in [zstd(&bytes), gzip(&bytes), bytes] {
            assert_eq!(read(bytes), Ok(format!("# The keys of a binary trace in {name}.\n{KEYS}")));
        }
    }
}

#[test]
fn other_binary_files_are_no_traces() {
    let whole = records(oracle_general);
    let time_and_key = |_, object: u64| [&[0xff; 4][..], &(object % 5 + 1).to_le_bytes()].concat();
    for (bytes, expected) in [
        (whole[..whole.len() - 1].to_vec(), "ends within record 6: cut it to a multiple of 24 bytes"),
        (lcs(9, 24), "version 9 of lcs: expected 1 to 8"),
        (lcs(1, 24)[..100].to_vec(), "ends within its header"),
        (records(time_and_key), "is not text"),
    ] {
        let error = read(bytes).expect_err(expected);
        assert!(error.contains(expected), "{error}");
    }
    let error = text(Cursor::new(whole), 60).expect_err("it is too long");
    assert!(error.contains("take at most its first 24 bytes"), "{error}");
}
