//! Tests of the forms of traces that the reader knows, and of what it refuses to guess.

use super::*;

/// The objects of ten requests.
const OBJECTS: [u64; 10] = [7, 9, 7, 30, 9, 7, 30, 7, 9, 7];

fn read(text: &str, keys: &TraceKeys) -> Result<Vec<u64>, String> {
    super::read(text, keys).map(|trace| trace.keys)
}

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
        ("{T} 512 {K}", 3),
        ("{K} 512", 1),
        ("{T}|{K}|{T}", 2),
        ("| {T} | {K} |", 2),
        ("{T}\tmy file {K}\t{T}", 2),
        ("{T};{K};1,5", 2),
        ("{T}:{K}:{T}", 2),
        ("{K}::{T}", 1),
        ("/img/{K}.png,{T}", 1),
        ("{T},\"a,{K}\",get", 2),
        ("{T} /w_200,h_100/{K}.png", 2),
        ("client-{T},/img/{K}.png", 2),
        ("{T} 10.0.0.{K} 200", 2),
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
fn three_columns_are_time_key_and_size_if_objects_keep_their_sizes() {
    for line in ["{T} {K} 512", "{T} {K} 10{K}", "{T}.5,/img/{K}.png,512", "{T}\tmy file {K}\t512"] {
        assert_read(&trace(line), &TraceKeys::default());
    }
    // Two objects have one size, so the sizes would give other requests than the keys.
    let size_first = "1 512 7\n2 100 9\n3 512 30\n4 100 9\n5 512 7\n";
    assert!(read(size_first, &TraceKeys::default()).is_err_and(|error| error.contains("`column = 2`")));
}

#[test]
fn the_key_of_a_web_servers_log_is_the_target() {
    for line in [
        r#"10.0.0.{T} - - [17/May/2015:10:05:03 +0000] "GET /{K} HTTP/1.1" 200 {T}"#,
        r#"::1 - ada l [{T} +0000] "GET /a?b={K} HTTP/2.0" 304 - "http://a.example/{T}" "A (b; c, \"d\" 1)""#,
        r#"a.example - - [{T} -0400] "GET /my "file" {K}" 200 512"#,
        r#"s{K}.example:443 10.0.0.1 - - [{T} +0000] "GET / HTTP/1.1" 200 512 "-" "cut off"#,
    ] {
        assert_read(&trace(line), &TraceKeys::default());
    }
    let entry = |request: &str| format!("10.0.0.1 - - [1 +0000] \"{request}\" 200 512\n");
    let log =
        ["GET /a HTTP/1.1", "-", "POST /b HTTP/1.1", "\\x16\\x03", "GET /a HTTP/1.0"].map(entry).concat();
    assert_eq!(read(&log, &TraceKeys::default()), Ok(["/a", "/b", "/a"].map(key).into()));
    let gets = TraceKeys { operations: vec!["get".into()], ..TraceKeys::default() };
    assert_eq!(read(&log, &gets), Ok(["/a", "/a"].map(key).into()));
    assert_eq!(read(&log, &column(6)).map(|keys| keys.len()), Ok(5), "a log is also a table");
    let error =
        read(&format!("{log}10.0.0.1 - - [1 +00\n"), &TraceKeys::default()).expect_err("it is cut off");
    assert!(error.starts_with("line 6: expected `HOST IDENT USER"), "{error}");
}

#[test]
fn the_traces_of_twitter_and_libcachesim_are_known() {
    for text in [
        trace("{T},q:q:1:8WTf{K},17,213,4,get,0"),
        trace("{T},a,b:{K},17,0,4,set,3600"),
        format!("time,key,key size,value size,client,op,ttl\n{}", trace("{T},k{K},17,213,4,gets,0")),
        format!("version,time,op,size,lbn\n{}", trace("1,{T},2a,512,{K}")),
        format!("# time, object, size, next_access_vtime\n{}", trace("{T}, {K}, 512, {T}")),
    ] {
        assert_read(&text, &TraceKeys::default());
    }
    let by_title = TraceKeys { column: Some(ColumnName::Title("thing".into())), ..TraceKeys::default() };
    assert_read(&format!("#when,thing\n{}", trace("{T},/{K}")), &by_title);
    let reads = TraceKeys { operations: vec!["get".into()], ..TraceKeys::default() };
    assert_eq!(read("0,1,1,9,4,set,60\n0,2,1,9,4,get,0\n", &reads), Ok(vec![2]));
    assert!(read("1\n2\n", &reads).is_err_and(|error| error.starts_with("`operations` is for")));
}

#[test]
fn no_column_is_guessed_against_its_title_or_from_a_sentence() {
    let scan = read("id,size,ttl\n1,512,60\n2,512,60\n3,512,60\n", &TraceKeys::default());
    assert!(scan.is_err_and(|error| error.contains("`column = 2`")));
    let rows = "1 512 7\n2 100 9\n3 512 30\n4 100 9\n5 512 7\n";
    let keys = |text: &str| read(text, &TraceKeys::default()).ok();
    assert_eq!(keys(&format!("# key is last\n{rows}")), keys(rows));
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

#[test]
fn the_header_of_a_log_collector_is_no_site() {
    for header in [
        "2024-02-10T16:00:00.{T}+00:00 web{T} nginx:",
        "Feb 10 16:00:00 web{T}.example.org nginx[{T}]:",
        "<190>1 2024-02-10T16:00:00.{T}Z web nginx {T} - -",
        "2024-02-10T16:00:00.{T}Z stdout F",
        "web-{T}  |",
        "[pod/web-{T}/nginx]",
    ] {
        for entry in [
            r#"10.0.0.1 - - [1 +0000] "GET /{K}" 200 5"#,
            r#"s{K}.example 10.0.0.1 - - [1 +0000] "GET /" 200 5"#,
        ] {
            assert_read(&trace(&format!("{header} {entry}")), &TraceKeys::default());
        }
    }
}

#[test]
fn sites_have_objects_of_their_own() {
    for client in
        ["s{K}.example 10.0.0.1 - -", "10.0.0.1 s{K}.example -", "s{K}.example 443 10.0.0.1, ::1 - ada"]
    {
        assert_read(&trace(&format!(r#"{client} [1 +0000] "GET / HTTP/1.1" 200 5"#)), &TraceKeys::default());
    }
}

#[test]
fn names_that_may_be_sites_need_a_decision() {
    let sites = |sites| TraceKeys { sites: Some(sites), ..TraceKeys::default() };
    for text in [
        trace(r#"web{K} 10.0.0.1 - - [1 +0000] "GET /" 200 5"#),
        trace(r#"10.0.0.1 - - [1 +0000] "GET /" 200 5 "-" "curl/8" "s{K}.example""#),
        trace(r#"{"host":"s{K}.example","path":"/"}"#),
        format!("host,path\n{}", trace("s{K}.example,/")),
    ] {
        let error = read(&text, &TraceKeys::default()).expect_err(&text);
        assert!(error.contains("`sites = true`"), "{error}");
        assert_read(&text, &sites(true));
        assert_eq!(read(&text, &sites(false)), Ok(vec![key("/"); OBJECTS.len()]));
    }
}

#[test]
fn logs_with_named_fields_are_known() {
    for text in [
        format!("#Version: 1.0\n#Fields: time cs-uri-stem cs-uri-query\n{}", trace("{T} /a id={K}")),
        format!("#Fields: time cs(Host) cs-uri-stem cs(User-Agent)\n{}", trace("{T}\ts{K}.example\t/\tA b")),
        trace(r#"{"ts":{T},"method":"GET","path":"/a,{K}"}"#),
        trace(r#"{"ts":{T}.5,"request":{"host":"s{K}.example","uri":"/"}}"#)
            + r#"{"msg":"saved","path":"/etc"}"#,
        trace(r#"{"path":"/a","queryString":"x={K}"}"#),
        trace(r#"{"bucket":"b{K}","key":"a"}"#),
        trace(r#"{"RequestCount":{T},"RequestHost":"a.example","RequestPath":"/{K}"}"#),
        trace(r#"{"request":"GET /{K} HTTP/1.{T}","path":"/var/log/access.log"}"#),
    ] {
        assert_read(&text, &TraceKeys::default());
    }
    let by_title = TraceKeys { column: Some(ColumnName::Title("a.b".into())), ..TraceKeys::default() };
    assert_read(&trace(r#"{"a":{"b":{K}},"path":"/{T}"}"#), &by_title);
    assert_read(&format!("#Fields: a.b cs-uri-stem\n{}", trace("{K} /{T}")), &by_title);
}

#[test]
fn the_fields_of_an_extended_log_may_change() {
    let log = "#Fields: cs-method cs-uri-stem\nGET /a\nPUT /b\n#Fields: cs-uri-stem cs-method\n/c GET\n";
    let gets = TraceKeys { operations: vec!["GET".into()], ..TraceKeys::default() };
    assert_eq!(read(log, &gets), Ok(["/a", "/c"].map(key).into()));
}

#[test]
fn unknown_logs_are_no_lists_of_keys() {
    for (text, cause) in [
        ("[\n{\"path\":\"/a\"}\n]\n", "one document in JSON"),
        ("{\"a\":1,\"b\":2}\n", "several fields"),
        ("#Fields: time cs-uri-stem\n1 /a b\n", "line 2 has 3 fields"),
        ("at=10:00:01 got /a\nat=10:00:02 got /a again\nat=10:00:03 got /a once more\n", "unknown form"),
    ] {
        let error = read(text, &TraceKeys::default()).expect_err(text);
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn names_with_addresses_of_their_own_are_taken_for_clients() {
    let log = trace(r#"c{K}.example 10.0.0.{K} - - [1 +0000] "GET /" 200 5"#);
    let trace = super::read(&log, &TraceKeys::default()).expect("a log");
    assert_eq!(trace.keys, [key("/"); OBJECTS.len()]);
    assert_eq!(trace.reading.doubts.len(), 1);
}

#[test]
fn the_disk_is_part_of_the_key_of_a_block() {
    assert_read(&format!("device_id,lba\n{}", trace("d{K}x,512")), &TraceKeys::default());
}

#[test]
fn a_column_of_counts_raises_a_doubt() {
    let trace = super::read("url,hits\n/a,500\n/b,30\n", &TraceKeys::default()).expect("a table");
    assert_eq!(trace.reading.doubts.len(), 1);
}

#[test]
fn the_names_of_log_files_may_be_sites() {
    let log = trace(r#"s{K}.example-access.log:10.0.0.1 - - [1 +0000] "GET /" 200 5"#);
    assert!(read(&log, &TraceKeys::default()).expect_err("a question").contains("may be sites"));
}

#[test]
fn the_name_of_a_log_file_hides_no_site() {
    let log = trace(r#"access.log:10.0.0.1 - - [1 +0000] "GET /" 200 5 "s{K}.example""#);
    assert_read(&log, &TraceKeys { sites: Some(true), ..TraceKeys::default() });
}

#[test]
fn what_spreadsheets_add_is_skipped_and_counted() {
    for (above, line, below, remark) in [
        ("Requests of May,,\n,,\ntime,key,size\n", "{T},/{K},512", "", "title rows skipped: 1"),
        ("Trace\nExported: 2024-05-01, by ada\nurl;size\n", "/{K};512", "", "title rows skipped: 2"),
        ("Requests of May\ntime key size\n", "{T} {K} 512", "", "title rows skipped: 1"),
        ("Requests of May\n", "{T},{K},512.0", "", "title rows skipped: 1"),
        ("Requests of May\n", "{K}", "", "title rows skipped: 1"),
        ("Requests of May\nurl\n", "/{K}", "", "below the header \"url\""),
        ("key;size\n===;===\n", "{K};512", ";\n\"\";\"\"\n", "separator lines skipped: 3"),
        ("url,size\n", "/{K},512", "Total,5120\n", "summary rows skipped: 1"),
        ("time,key,size\n", "{T},{K},512", "Sum,,5120\n", "summary rows skipped: 1"),
        ("time,key,size\ns,-,bytes\n", "{T},{K},512", "", "10 requests"),
        ("```\n\"key\"\n", "\"{K}\"", "```\n", "separator lines skipped: 2"),
        ("Requests of May\n,time,key\n", "{T},{T},{K}", "", "title rows skipped: 1"),
        ("", "/{K}", "# the end\n", "10 requests"),
    ] {
        let text = format!("{above}{}{below}", trace(line));
        assert_read(&text, &TraceKeys::default());
        let reading = super::read(&text, &TraceKeys::default()).expect(&text).reading;
        assert!(reading.to_string().contains(remark) && reading.doubts.is_empty(), "{reading:?}");
    }
    assert_eq!(read("in\n,\nall\ntotal\n", &TraceKeys::default()).map(|keys| keys.len()), Ok(4));
    assert_eq!(
        super::read("a\n#b\nc\n", &TraceKeys::default()).map(|trace| trace.reading.doubts.len()),
        Ok(1)
    );
}

#[test]
fn whole_numbers_may_have_decimals() {
    let keys = TraceKeys { size_column: Some(ColumnName::Position(2)), ..TraceKeys::default() };
    let trace = super::read("key;size\n7;1200.0\n7.0;1200,00\n7;1.2E+03\n", &keys).expect("a table");
    assert_eq!((trace.keys, trace.sizes), (vec![7; 3], vec![1200; 3]));
    for size in ["1200.5", "1,000", "-1"] {
        assert!(read(&format!("key;size\n7;{size}\n"), &keys).is_err(), "{size}");
    }
}

#[test]
fn sizes_in_kilobytes_do_not_pass_for_bytes() {
    let keys = TraceKeys { size_column: Some(ColumnName::Position(3)), ..TraceKeys::default() };
    assert!(read("time,key,size\ns,-,bytes\n1,a,12", &keys).is_ok());
    assert_eq!(super::read("time,key,size\ns,-,KB\n1,a,12", &keys).unwrap().sizes, [12_000]);
}

#[test]
fn joined_tables_repeat_their_header_and_may_have_subtotals() {
    let part = "key,size\na,10\nb,20\na,10\n";
    let joined = super::read(&part.repeat(2), &TraceKeys::default()).unwrap();
    assert_eq!((joined.keys.len(), joined.reading.doubts.len()), (6, 0), "{}", joined.reading);
    let summed = super::read(&format!("{part}Total,40\nb,20\n"), &TraceKeys::default()).unwrap();
    assert_eq!(summed.keys.len(), 4);
    let words = format!("{part}total,40\nb,20\nmax,10\ntotal,40\n");
    assert_eq!(read(&words, &TraceKeys::default()).map(|keys| keys.len()), Ok(7));
}

#[test]
fn what_may_be_no_request_gets_a_warning() {
    for (text, doubt) in [
        ("time,key\n1,a\n2,#N/A\n3,a", "\"#N/A\" counts as one key"),
        ("key\n1.23457E+14\n1.23457E+14", "\"1.23457E+14\" counts as one key"),
        ("time;key\n1;1,23457E+14\n2;7", "\"1,23457E+14\" counts as one key"),
        ("Trace of March\n/a\n/b\n/a", "\"Trace of March\" in line 1"),
        ("time,key,size\n1,7,10\n2,8,10\n,2,20", "line 4 has no name"),
    ] {
        let doubts = super::read(text, &TraceKeys::default()).expect(text).reading.doubts;
        assert!(matches!(&doubts[..], [only] if only.contains(doubt)), "{text:?}: {doubts:?}");
    }
}

#[test]
fn keys_may_have_a_decimal_comma_and_the_footer_of_a_database_is_no_key() {
    for text in ["time;key\n1;1200\n2;1200,0", " key\n-----\n 1200\n 1200\n(2 rows)\n"] {
        let trace = super::read(text, &TraceKeys::default()).expect(text);
        assert_eq!((trace.keys, trace.reading.doubts), (vec![1200; 2], Vec::new()), "{text:?}");
    }
}

#[test]
fn a_long_trace_loses_the_same_rows_as_a_short_one() {
    let rows = trace("{K},512").repeat(SAMPLE / OBJECTS.len());
    for (middle, last) in [("", ""), ("key,size\n", ""), ("Total,512000\n", ""), ("", "sum,1024000")] {
        let text = format!("Requests of May\nkey,size\n{rows}{middle}{rows}{last}");
        assert_eq!(
            read(&text, &TraceKeys::default()).map(|keys| keys.len()),
            Ok(2 * SAMPLE),
            "{middle}{last}"
        );
    }
}
