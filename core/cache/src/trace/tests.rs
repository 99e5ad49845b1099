//! Tests of the forms of traces that the reader knows, and of what it refuses to guess.

use super::*;

/// The objects of ten requests.
const OBJECTS: [u64; 10] = [7, 9, 7, 30, 9, 7, 30, 7, 9, 7];

/// A line for each request, in which `T` is its time and `K` its object.
fn trace(line: &str) -> String {
    let line = |(time, key): (usize, &u64)| {
        line.replace("{T}", &(1_700_000_000 + time).to_string()).replace("{K}", &key.to_string()) + "\n"
    };
    OBJECTS.iter().enumerate().map(line).collect()
}

/// For each request, the first one with its key.
fn firsts(keys: &[u64]) -> Vec<Option<usize>> {
    keys.iter().map(|key| keys.iter().position(|other| other == key)).collect()
}

#[track_caller]
fn assert_read(text: &str, keys: &TraceKeys) {
    assert_eq!(read(text, keys).map(|keys| firsts(&keys)), Ok(firsts(&OBJECTS)), "{text}");
}

fn column(position: u32) -> TraceKeys {
    TraceKeys { column: Some(ColumnName::Position(position)), ..TraceKeys::default() }
}

#[test]
fn a_key_may_have_the_signs_of_tables() {
    for line in [
        "{K}",
        "/img/{K}.png",
        "https://example.org/w_200,h_100/{K}.png",
        "/photos/my holiday {K}.jpg",
        "GET /img/{K}.png",
        "SELECT a, b FROM t WHERE id = {K};",
        "user:{K}:cart",
        "user|{K}",
        "\"a,b {K}\"",
    ] {
        assert_read(&trace(line), &TraceKeys::default());
    }
    let titles = "Heat\nThe Third Man\nNorth by Northwest\nRear Window\nThe Third Man\nParis, Texas\n";
    assert_eq!(read(titles, &TraceKeys::default()).map(|keys| keys.len()), Ok(6));
}

#[test]
fn a_table_needs_its_column() {
    for (line, position) in [
        ("{T} {K} 10{K} 1", 2),
        ("{T} {K} 0 0", 2),
        ("{T} {K} 512", 2),
        ("{K} 512", 1),
        ("{T}|{K}|512", 2),
        ("| {T} | {K} |", 2),
        ("{T}\tmy file {K}\t512", 2),
        ("{T};{K};1,5", 2),
        ("{T}:{K}:512", 2),
        ("{K}::{T}", 1),
        ("/img/{K}.png,{T}", 1),
        ("{T},\"a,{K}\",get", 2),
        ("{T} /w_200,h_100/{K}.png", 2),
        ("client-{T},/img/{K}.png", 2),
        ("10.0.0.1 - - [{T} +0000] \"GET /{K} HTTP/1.1\" 200 512 \"A (b; c, d)\"", 6),
    ] {
        let text = trace(line);
        let error = read(&text, &TraceKeys::default()).expect_err(&text);
        assert!(error.starts_with("line 1 has several columns") && error.contains("`column = 2`"), "{error}");
        assert_read(&text, &column(position));
    }
    // Whole lines come again, but no column tells them apart.
    assert!(read("get a\nset a\nget b\nget a\nset a\n", &TraceKeys::default()).is_err());
}

#[test]
fn titles_are_no_requests() {
    let by_title = TraceKeys { column: Some(ColumnName::Title("Thing".into())), ..TraceKeys::default() };
    assert_read(&format!("when,thing\n{}", trace("{T},/{K}")), &by_title);
    assert_read(&format!("when,thing\n{}", trace("{T},/{K}")), &column(2));
    assert_read(&format!("time,key,size\n{}", trace("{T},/{K},512")), &TraceKeys::default());
    assert_read(&format!("url,size\n{}", trace("/{K},512")), &TraceKeys::default());
    assert_read(&format!("url\n{}", trace("/{K}")), &TraceKeys::default());
    assert_read(&format!("number\n{}", trace("{K}")), &TraceKeys::default());
    assert_read(
        &format!("thing\n{}", trace("/{K}")),
        &TraceKeys { header: Some(true), ..TraceKeys::default() },
    );
}

#[test]
fn keys_settle_what_a_line_is() {
    let lines = TraceKeys { format: Some(TraceFormat::Lines), ..TraceKeys::default() };
    assert_read(&trace("{K},512"), &lines);
    assert_read(&trace("{T}=>{K}"), &TraceKeys { separator: Some("=>".into()), ..column(2) });
    let arc = TraceKeys { format: Some(TraceFormat::Arc), ..TraceKeys::default() };
    assert_eq!(read("5 2 9 4\n1 1 3 2\n", &arc), Ok(vec![5, 6, 1]));
}

#[test]
fn the_traces_of_arc_and_lirs_are_known() {
    for text in ["5 2 0 0\n1 1 0 1\n", "5 2 0 0\n1 1 0 0\n", "# blocks\n5\n*\n6\n\n1\n*\n"] {
        assert_eq!(read(text, &TraceKeys::default()), Ok(vec![5, 6, 1]), "{text}");
    }
}

#[test]
fn what_is_wrong_is_said_with_its_line() {
    for (text, keys, expected) in [
        ("# nothing\n", TraceKeys::default(), "the trace has no requests"),
        ("1\n2\n3 512\n", TraceKeys::default(), "line 3 has several columns, and most lines are one number"),
        ("1,a\n2,b\n3\n", column(2), "line 3 has no key in column 2"),
        ("1 10000001 0 0\n", TraceKeys::default(), "the trace has more than 10000000 requests"),
    ] {
        let error = read(text, &keys).expect_err(text);
        assert!(error.starts_with(expected), "{error}");
    }
}
