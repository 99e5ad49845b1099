//! Typed values inside [`Findings`], which is frozen. Where a public signature passes nothing else, such a value travels as a word
//! that is not a column of the results. Worker processes send these words, so their encodings must stay.

use seedbed_contract::Findings;
use seedbed_reports::__private::RequestTables;

use super::remarks::Remarks;

const REMARKS: &str = "remarks of the run";
const REQUESTS: &str = "requests of the run";

pub(super) fn remarks(findings: &Findings) -> Remarks {
    let read = |json: &String| serde_json::from_str(json).expect("`set_remarks` has written this word");
    findings.words.get(REMARKS).map(read).unwrap_or_default()
}

pub(super) fn set_remarks(findings: &mut Findings, remarks: &Remarks) {
    findings.words.insert(REMARKS, serde_json::to_string(remarks).expect("texts can be written as JSON"));
}

pub(crate) fn requests(findings: &Findings) -> RequestTables {
    let Some(word) = findings.words.get(REQUESTS) else { return RequestTables::default() };
    let bytes: Vec<u8> = word.chars().map(|letter| letter as u8).collect();
    postcard::from_bytes(&bytes).expect("`set_requests` has written this word")
}

pub(crate) fn set_requests(findings: &mut Findings, tables: &RequestTables) {
    // One character for each byte. Unlike JSON, this format is quick, and keeps each float as it is.
    let bytes = postcard::to_allocvec(tables).expect("rows can be encoded");
    findings.words.insert(REQUESTS, bytes.into_iter().map(char::from).collect());
}
