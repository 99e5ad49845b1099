//! Every short history of one document on three replicas gives the specified result, in each order of the merges.
//!
//! With `PROPTEST_RNG_SEED`, as in `soak`, the histories are one write longer, and the seed chooses a part of them.
//! `HISTORY_EXTRA=1` takes all of those.

mod replicas;
mod spec;
mod stores;

use std::hash::{DefaultHasher, Hash, Hasher};

use seedbed_contract::Json;
use seedbed_core_documents::{Deletes, DocumentId, FieldKind, Schema, Store};

use self::spec::{Fields, Kind, Op, PUT_COUNT};

const COLLECTION: &str = "notes";
const ID: DocumentId = DocumentId([0, 0, 0, 0, 0, 0, 0x70, 0, 0x80, 0, 0, 0, 0, 0, 0, 1]);
const KINDS: [Kind; 3] = [Kind::Plain, Kind::Counting, Kind::Yielding];
const DOCUMENT_OPS: [Op; 5] = [Op::Put, Op::Patch, Op::Null, Op::Add, Op::Delete];
/// A seed chooses one in N of the longer histories.
const SHARE: u64 = 16;

/// The number of writes beyond the usual one.
fn extra_depth() -> usize {
    let asked = std::env::var("HISTORY_EXTRA").ok().map(|extra| extra.parse().unwrap());
    asked.unwrap_or_else(|| std::env::var_os("PROPTEST_RNG_SEED").iter().count())
}

/// Whether the histories that begin like this are left to another seed.
fn is_left_out(steps: &[String], writes_left: usize) -> bool {
    let (Some(seed), None) = (std::env::var_os("PROPTEST_RNG_SEED"), std::env::var_os("HISTORY_EXTRA"))
    else {
        return false;
    };
    let mut hasher = DefaultHasher::new();
    (seed, steps).hash(&mut hasher);
    writes_left == 2 && !hasher.finish().is_multiple_of(SHARE)
}

fn schema(kind: Kind) -> Schema {
    let deletes = if kind == Kind::Yielding { Deletes::YieldToUpdates } else { Deletes::Win };
    Schema::new(deletes, (kind != Kind::Plain).then(|| ("/n".parse().unwrap(), FieldKind::Counter))).unwrap()
}

/// The body of the write with this number.
fn body(op: Op, number: usize) -> Json {
    let text = match op {
        Op::Put => format!(r#"{{"a":{number},"n":{PUT_COUNT}}}"#),
        Op::Patch => format!(r#"{{"b":{number}}}"#),
        Op::Null => r#"{"a":null}"#.into(),
        _ => r#"{"n":{"$add":1}}"#.into(),
    };
    Json::parse(&text).unwrap()
}

/// The schema and the document, even if the collection is deleted.
fn shown(store: &Store) -> (Option<Kind>, Option<Fields>) {
    let kind = store
        .collections()
        .next()
        .and_then(|(_, found)| KINDS.into_iter().find(|kind| schema(*kind) == *found));
    let body = store.state(COLLECTION, ID).and_then(|state| state.body(ID)).map(|body| body.value());
    let fields = |body: serde_json::Value| {
        let members = body.as_object().unwrap().iter().filter(|(name, _)| *name != "_id");
        members.map(|(name, value)| (name.clone(), value.as_i64().unwrap_or(i64::MIN))).collect()
    };
    (kind, body.map(fields))
}
