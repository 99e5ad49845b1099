//! Files that hold documents otherwise than one per line: JSON arrays, objects over several lines, and what CouchDB
//! and PouchDB write.
//!
//! A thread of its own reads them piece by piece, and hands on one document per line.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, BufWriter, Cursor, PipeWriter, Read, Write};
use std::thread::{self, JoinHandle};

use seedbed_runner::input;
use serde::de::{DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;
use serde_json::{Map, Value};

/// The beginning of a file, from which its form follows.
const START: usize = 1 << 16;

/// One document per line, and the thread that makes them so, if the file has another form.
pub(super) type Lines = (Box<dyn BufRead>, Option<JoinHandle<serde_json::Result<()>>>);

/// Opens a file of documents, which may be packed or in UTF-16.
pub(super) fn open(file: impl Read + Send + 'static) -> io::Result<Lines> {
    let mut file = input::open(file)?;
    // What comes through a pipe comes in pieces. The first line tells enough, and nobody waits for more.
    let mut start = Vec::new();
    let mut piece = vec![0; START];
    while start.len() < START && !start.trim_ascii_start().contains(&b'\n') {
        match file.read(&mut piece)? {
            0 => break,
            read => start.extend_from_slice(&piece[..read]),
        }
    }
    let is_dump = is_dump(&start);
    let file = BufReader::with_capacity(START, Cursor::new(start).chain(file));
    if !is_dump {
        return Ok((Box::new(file), None));
    }
    let (reader, writer) = io::pipe()?;
    let convert = thread::spawn(move || {
        let mut writer = BufWriter::new(writer);
        let mut texts = serde_json::Deserializer::from_reader(file);
        // Some dumps are several texts one after another.
        while texts.end().is_err() {
            (Container { out: &mut writer }).deserialize(&mut texts)?;
        }
        writer.flush().map_err(serde_json::Error::io)
    });
    Ok((Box::new(BufReader::with_capacity(1 << 16, reader)), Some(convert)))
}

/// Whether the beginning of a file is that of something else than one document per line.
fn is_dump(start: &[u8]) -> bool {
    let start = start.trim_ascii_start();
    let line = start.split(|byte| *byte == b'\n').next().unwrap_or_default();
    match serde_json::from_slice::<Map<String, Value>>(line) {
        _ if start.starts_with(b"[") => true,
        Ok(first) => {
            let keys: Vec<&str> = first.keys().map(String::as_str).collect();
            let is_list = |key: &&str| LISTS.contains(key) && first[*key].is_array();
            is_header(&keys)
                || keys.iter().any(is_list)
                    && keys.iter().all(|key| LISTS.contains(key) || BESIDE_LISTS.contains(key))
        }
        // A document, or a list of them, that takes several lines.
        Err(error) if start.contains(&b'\n') => error.is_eof() && line.starts_with(b"{"),
        // A line that is longer than the buffer: a document, unless it begins as a list does.
        Err(_) => {
            let key = line.strip_prefix(b"{").unwrap_or(line).trim_ascii_start();
            LISTS.iter().chain(&BESIDE_LISTS).any(|list| key.starts_with(format!("\"{list}\"").as_bytes()))
        }
    }
}

/// Whether an object with these keys is not a document, but tells of the database in a dump of PouchDB.
fn is_header(keys: &[&str]) -> bool {
    *keys == ["seq"] || ["db_type", "db_info"].iter().all(|key| keys.contains(key))
}

/// The keys of lists of documents.
const LISTS: [&str; 2] = ["rows", "docs"];
/// What CouchDB writes beside them.
const BESIDE_LISTS: [&str; 4] = ["total_rows", "offset", "update_seq", "new_edits"];

/// A JSON text that is a document, or holds documents in an array or in its field `rows` or `docs`.
struct Container<'w> {
    out: &'w mut BufWriter<PipeWriter>,
}

impl<'de> DeserializeSeed<'de> for Container<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<(), D::Error> {
        from.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Container<'_> {
    type Value = ();

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("documents")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<(), A::Error> {
        while let Some(item) = list.next_element::<Box<RawValue>>()? {
            let line = line(item.get());
            line.map_or(Ok(()), |line| writeln!(self.out, "{line}")).map_err(serde::de::Error::custom)?;
        }
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        let (mut fields, mut is_list) = (BTreeMap::<String, Box<RawValue>>::new(), false);
        while let Some(key) = map.next_key::<String>()? {
            let is_other = |key: &str| !BESIDE_LISTS.contains(&key);
            if LISTS.contains(&key.as_str()) && !fields.keys().any(|key| is_other(key)) {
                map.next_value_seed(Container { out: self.out })?;
                is_list = true;
            } else if is_list && is_other(&key) {
                let why = format!("`{key}` is next to a list of documents: write one document per line");
                return Err(serde::de::Error::custom(why));
            } else {
                fields.insert(key, map.next_value()?);
            }
        }
        if !is_list && !is_header(&fields.keys().map(String::as_str).collect::<Vec<_>>()) {
            let text = serde_json::to_string(&fields).map_err(serde::de::Error::custom)?;
            writeln!(self.out, "{}", one_line(&text)).map_err(serde::de::Error::custom)?;
        }
        Ok(())
    }
}

/// An item as a line: a row of CouchDB is its document, if it has one.
fn line(item: &str) -> Option<String> {
    let row: BTreeMap<String, Box<RawValue>> = serde_json::from_str(item).unwrap_or_default();
    let is_row = row.contains_key("id") && row.contains_key("key") && row.contains_key("value");
    let text = match row.get("doc") {
        Some(document) if is_row => Some(document.get()).filter(|text| *text != "null"),
        _ => Some(item),
    };
    text.map(one_line)
}

/// JSON without line ends. They can only be white space, because those in strings are escaped.
fn one_line(text: &str) -> String {
    text.replace(['\n', '\r'], " ")
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use super::*;

    fn read(text: &str) -> String {
        let (mut lines, thread) = open(Cursor::new(text.to_owned())).unwrap();
        let mut read = String::new();
        lines.read_to_string(&mut read).unwrap();
        thread.map_or(Ok(()), |thread| thread.join().unwrap()).unwrap();
        read
    }

    #[test]
    fn dumps_become_lines() {
        assert!(!is_dump(format!("{{\"text\":\"{}", "x".repeat(99)).as_bytes()));
        assert!(is_dump(b"{\"total_rows\":2,\"rows\":[{"));
        let own = "{\"docs\":[{}],\"n\":1}\n";
        assert_eq!(read(own), own);
        let lines = "{\"_id\":\"a\"}\n{\"n\":123456789012345678901}\n";
        assert_eq!(read(lines), lines);
        assert_eq!(read(&format!("\u{feff}{lines}")), lines);
        assert_eq!(read("[{\"_id\":\"a\"},{\"n\":123456789012345678901}]"), lines);
        assert_eq!(read("{\n  \"_id\": \"a\"\n}\n{\n  \"n\":\n123456789012345678901\n}\n"), lines);
        assert_eq!(read("[\n  {\n    \"n\": 1\n  }\n]\n"), "{     \"n\": 1   }\n");
        let couch = "{\"total_rows\":2,\"offset\":0,\"rows\":[\r\n{\"id\":\"a\",\"key\":\"a\",\"value\":{\"rev\":\"1-x\"},\
                     \"doc\":{\"_id\":\"a\"}},\r\n{\"id\":\"b\",\"key\":\"b\",\"value\":{},\"doc\":null}\r\n]}\r\n";
        assert_eq!(read(couch), "{\"_id\":\"a\"}\n");
        let pouch = "{\"version\":\"1\",\"db_type\":\"leveldb\",\"db_info\":{}}\n{\"docs\":[{\"_id\":\"a\"},{\"_id\":\"b\"}]}\n{\"seq\":2}\n";
        assert_eq!(read(pouch), "{\"_id\":\"a\"}\n{\"_id\":\"b\"}\n");
    }
}
