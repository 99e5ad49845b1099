//! Objects that are one value.

use super::*;
use crate::{Deletes, FieldKind, Schema};

fn schema(atomic: &[&str]) -> Result<Schema, Refusal> {
    Schema::default().with_atomic(atomic.iter().map(|path| path.parse().unwrap()))
}

fn declare(net: &mut Net, atomic: &[&str]) -> Reply {
    net.ask(A, Command::CreateCollection { collection: name(), schema: schema(atomic).unwrap() })
}

#[test]
fn a_collection_gains_atomic_fields_after_the_upgrade_and_loses_none() {
    let mut net = Net::new(2, &parameters(Method::Auto));
    net.put(A, 1, r#"{"s":{"Run":{"n":1}}}"#);
    net.sync(A, B);
    net.version = Replica::EARLIEST;
    assert!(matches!(declare(&mut net, &["/s"]), Reply::Refused(Refusal::BadJson(_))));
    net.version = Replica::VERSION;
    assert_eq!(declare(&mut net, &["/s"]), Reply::Done);
    for other in [&[][..], &["/s"], &["/t", "/u"]] {
        assert_eq!(declare(&mut net, other), Reply::Refused(Refusal::CollectionExists));
    }
    net.patch(A, 1, r#"{"s":{"Done":null}}"#);
    assert_eq!(net.value(A, 1, "/s").unwrap(), r#"{"Done":null}"#);
    // This replica has not heard of the new schema yet.
    net.patch(B, 1, r#"{"s":{"Run":{"n":2}}}"#);
    net.sync(B, A);
    assert_eq!(net.value(A, 1, "/s").unwrap(), r#"{"Run":{"n":2}}"#);
    assert_eq!(net.value(A, 1, "/s/Done"), None);
    net.patch(B, 1, r#"{"s":{"Done":3}}"#);
    assert_eq!(net.value(B, 1, "/s").unwrap(), r#"{"Done":3}"#);
}

#[test]
fn a_star_stands_for_each_key_and_queries_look_inside() {
    let mut net = Net::new(1, &parameters(Method::Auto));
    declare(&mut net, &["/m/*"]);
    net.put(A, 1, r#"{"m":{"a":{"X":1},"b":{"X":["n"]}}}"#);
    net.patch(A, 1, r#"{"m":{"a":{"Y":{"n":2}}}}"#);
    assert_eq!(net.value(A, 1, "/m").unwrap(), r#"{"a":{"Y":{"n":2}},"b":{"X":["n"]}}"#);
    assert_eq!(net.value(A, 1, "/m/a/Y/n").unwrap(), "2");
    for absent in ["/m/a/X", "/m/b/X/n", "/m/c/X", "/m/a/Y/n/n"] {
        assert_eq!(net.value(A, 1, absent), None, "{absent}");
    }
}

#[test]
fn schemas_keep_their_bytes_and_refuse_overlaps() {
    let kinds = [("/a", FieldKind::MultiValue), ("/b", FieldKind::Set), ("/c/n", FieldKind::Counter)];
    let released = (Deletes::Win, kinds.map(|(path, kind)| (path.parse().unwrap(), kind)).to_vec());
    let plain = Schema::try_from(released.clone()).unwrap();
    assert_eq!(postcard::to_vec(&plain), postcard::to_vec(&released));
    assert_eq!(serde_json::to_string(&plain).unwrap(), serde_json::to_string(&released).unwrap());
    for wrong in ["", "/_id", "/a", "/a/x", "/c", "/c/*"] {
        assert!(plain.clone().with_atomic([wrong.parse().unwrap()]).is_err(), "{wrong}");
    }
    assert!(schema(&["/m/*/s", "/m/a"]).is_err());
    let atomic = plain.with_atomic(["/c/s".parse().unwrap()]).unwrap();
    assert_eq!(postcard::from_bytes(&postcard::to_vec(&atomic).unwrap()), Ok(atomic));
}
