//! Documents with names of their own.

use super::*;

fn named(text: &str) -> DocumentId {
    text.parse().unwrap()
}

fn body(store: &Store, text: &str) -> Json {
    store.get(BOOKS, named(text)).unwrap().body()
}

#[test]
fn a_document_keeps_its_name() {
    let mut store = store(0);
    let added = store.add(BOOKS, id(1), &json(r#"{"_id":"../ä%\"","a":1,"z":2}"#), wall(1)).unwrap();
    let name = "../ä%\"";
    assert_eq!(added.id, named(name));
    store.update(BOOKS, added.id, &json(r#"{"z":3}"#), None, wall(2)).unwrap();
    assert_eq!(body(&store, name), json(r#"{"_id":"../ä%\"","a":1,"z":3}"#));
    store.put(BOOKS, added.id, &json(r#"{"_id":"../ä%\""}"#), None, wall(3)).unwrap();
    assert_eq!(body(&store, name), json(r#"{"_id":"../ä%\""}"#));
    let put =
        |store: &mut Store, text| store.put(BOOKS, added.id, &json(text), None, wall(4)).map(|it| it.id);
    assert_eq!(put(&mut store, "{}"), Err(Refusal::BadId));
    assert_eq!(put(&mut store, r#"{"_id":"other"}"#), Err(Refusal::OtherId));
    let found = Filter { path: "/_id".parse().unwrap(), test: Test::StartsWith("../".into()) };
    let query = Query { filters: vec![found], ..Query::default() };
    assert_eq!(store.find(BOOKS, &query).unwrap().documents.len(), 1);
}

#[test]
fn the_feed_tells_the_names_of_deleted_documents() {
    let mut store = store(0);
    for text in [r#"{"_id":"alice"}"#, r#"{"_id":"bob"}"#] {
        store.add(BOOKS, id(1), &json(text), wall(1)).unwrap();
    }
    let start = store.changes(BOOKS, None, 0).unwrap().next;
    store.delete(BOOKS, named("alice"), None, wall(2)).unwrap();
    store.delete(BOOKS, named("bob"), None, wall(2)).unwrap();
    store.collect(BOOKS, &[named("bob")]).unwrap();
    let told = |store: &Store| {
        let changes = store.changes(BOOKS, Some(&start), 0).unwrap().changes;
        changes.into_iter().map(|it| (it.name.unwrap(), it.state)).collect::<Vec<_>>()
    };
    assert_eq!(told(&store), [("alice".into(), None), ("bob".into(), None)]);
    let bytes = postcard::to_vec(&store).unwrap();
    assert_eq!(told(&postcard::from_bytes(&bytes).unwrap()), told(&store));
    store.put(BOOKS, named("alice"), &json(r#"{"_id":"alice","a":1}"#), None, wall(3)).unwrap();
    assert_eq!(body(&store, "alice"), json(r#"{"_id":"alice","a":1}"#));
}

#[test]
fn a_replica_takes_no_document_whose_name_does_not_fit() {
    let (mut one, mut other) = (store(0), store(1));
    let added = one.add(BOOKS, id(1), &json(r#"{"_id":"alice"}"#), wall(1)).unwrap();
    let mut wrong = change(&added.record).clone();
    tell(&one, &mut other);
    assert_eq!(body(&other, "alice"), json(r#"{"_id":"alice"}"#));
    if let Change::Document { id, .. } = &mut wrong {
        *id = named("bob");
    }
    assert_eq!(other.apply(&wrong, wall(1)), Err(Refusal::BadId));
}
