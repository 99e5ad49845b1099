//! Typed documents, their feed, and their merges.

use seedbed_embed::{Collection, Document, Error, Node, Query, Refusal, Schema, System};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::task::JoinSet;

use crate::{assert_fails, pair, run};

#[derive(Debug, Deserialize, PartialEq, Serialize)]
#[serde(deny_unknown_fields)]
struct Person {
    age: u32,
}

#[test]
fn documents_keep_their_type_and_queries_cross_pages() {
    run("typed", |folder| async move {
        let node = Node::create(&folder, System::Documents).await?;
        let people = node.collection::<Person>("people").await?;
        let id = people.add(&Person { age: 1 }).await?;
        people.patch(&id, &json!({ "age": 2 })).await?;
        assert_eq!(people.get(&id).await?, Some(Person { age: 2 }));
        people.delete(&id).await?;
        assert_eq!(people.get(&id).await?, None);
        assert_fails!(people.delete(&id).await, Error::Refused(Refusal::NoSuchDocument));
        assert_fails!(people.get("").await, Error::Refused(Refusal::BadId));
        assert_fails!(people.patch(&id, &7).await, Error::Refused(Refusal::NotAnObject));
        assert_fails!(
            people.with_copies(2).add(&Person { age: 1 }).await,
            Error::Refused(Refusal::TooManyCopies { .. })
        );
        assert_fails!(
            node.collection_with::<Person>("people", &Schema::new().counter("/age")).await,
            Error::SchemaMismatch(_)
        );

        let mut writes = JoinSet::new();
        for age in 0..1010 {
            let people = people.clone();
            writes.spawn(async move { people.put(&format!("p{age}"), &Person { age }).await.unwrap() });
        }
        writes.join_all().await;
        let ids =
            |found: Vec<Document<Person>>| found.into_iter().map(|document| document.id).collect::<Vec<_>>();
        assert_eq!(people.find(&Query::all()).await?.len(), 1010);
        assert_eq!(people.find(&Query::all().limit(1005)).await?.len(), 1005);
        assert_eq!(people.find(&Query::all().limit(0)).await?, []);
        assert_eq!(ids(people.find(&Query::all().equals("/age", 7)).await?), ["p7"]);
        let query = Query::all().starts_with("/_id", "p2").range("/age", ..22).sort_by("/age").descending();
        assert_eq!(ids(people.find(&query).await?), ["p21", "p20", "p2"]);
        assert_fails!(people.find(&Query::all().equals("age", 7)).await, Error::InvalidArgument(_));
        Ok(())
    });
}

#[derive(Debug, Deserialize, PartialEq, Serialize)]
struct Samples {
    values: Vec<Option<f64>>,
}

#[test]
fn a_float_that_json_cannot_hold_is_refused_and_does_not_become_null() {
    run("floats", |folder| async move {
        let node = Node::create(&folder, System::Documents).await?;
        let series = node.collection::<Samples>("series").await?;
        let samples = Samples { values: vec![Some(0.1), None, Some(2.0), Some(f64::MAX)] };
        series.put("a", &samples).await?;
        for float in [f64::NAN, f64::INFINITY, f64::NEG_INFINITY] {
            let wrong = Samples { values: vec![Some(float)] };
            assert_fails!(series.put("a", &wrong).await, Error::InvalidArgument(_));
            assert_fails!(series.add(&wrong).await, Error::InvalidArgument(_));
            let patch = std::collections::BTreeMap::from([("values", float)]);
            assert_fails!(series.patch("a", &patch).await, Error::InvalidArgument(_));
            assert_fails!(series.find(&Query::all().equals("/x", float)).await, Error::InvalidArgument(_));
            assert_fails!(
                series.find(&Query::all().range("/x", 0.0..float)).await,
                Error::InvalidArgument(_)
            );
        }
        assert_eq!(series.get("a").await?, Some(samples));
        Ok(())
    });
}

#[test]
fn a_feed_resumes_exactly_after_a_restart_and_continues_after_a_foreign_document() {
    run("feed", |folder| async move {
        let node = Node::create(&folder, System::Documents).await?;
        let people = node.collection::<Person>("people").await?;
        for id in ["a", "b", "c"] {
            people.put(id, &Person { age: 1 }).await?;
        }
        let first = people.changes(None).next().await?;
        assert_eq!(first.id, "a");
        people.patch("c", &json!({ "age": "old" })).await?;
        people.delete("a").await?;
        node.stop().await?;

        let node = Node::open(&folder).await?;
        let people = node.collection::<Person>("people").await?;
        let mut changes = people.changes(Some(&first.cursor));
        assert_eq!(changes.next().await?.id, "b");
        assert_fails!(changes.next().await, Error::Decode { .. });
        let deletion = changes.next().await?;
        assert_eq!((deletion.id.as_str(), deletion.value), ("a", None));
        assert_fails!(people.changes(Some("nonsense")).next().await, Error::Refused(Refusal::BadToken));
        Ok(())
    });
}

async fn pages(node: &Node) -> Result<Collection<Value>, Error> {
    node.collection_with("pages", &Schema::new().counter("/n").set("/tags").multi_value("/title")).await
}

/// The cases of "Two replicas that create the same name" in `docs/cores/merging.md`.
#[test]
fn patches_of_one_creation_merge_but_two_creations_do_not() {
    run("merge", |folder| async move {
        let (a, b) = pair(&folder, System::Documents).await;
        let at_a = pages(&a).await?;
        pages(&b).await?;
        at_a.with_copies(2).put("once", &json!({ "n": 0 })).await?;
        at_a.with_copies(2).put("other", &json!({})).await?;
        pages(&b).await?.patch("once", &json!({ "n": 0, "seen": true })).await?;
        assert_eq!(at_a.with_copies(2).get("once").await?, Some(json!({ "n": 0, "seen": true })));
        at_a.with_copies(2).patch("once", &json!({ "seen": null })).await?;
        assert_fails!(at_a.with_copies(2).find(&Query::all()).await, Error::InvalidArgument(_));
        b.stop().await?;
        at_a.put("twice", &json!({ "a": 1, "n": 10 })).await?;
        let alone = at_a.clone();
        alone.patch("once", &json!({ "a": 1, "n": { "$add": 10 } })).await?;
        alone.with_copies(1).patch("once", &json!({ "a": 1 })).await?;
        assert_eq!(alone.unconfirmed_writes(), 1);
        let patch = json!({ "title": "A", "tags": { "$add": ["a"] } });
        let at_both = at_a.with_copies(2);
        let (write, read) = tokio::join!(at_both.patch("other", &patch), at_both.get("other"));
        assert_fails!(write, Error::FewerCopies { confirmed: 1, wanted: 2, .. });
        assert_fails!(read, Error::NoQuorum { answered: 1, wanted: 2, .. });
        a.stop().await?;

        let b = Node::open(folder.join("b")).await?;
        let at_b = pages(&b).await?;
        at_b.put("twice", &json!({ "b": 1, "n": 1 })).await?;
        at_b.patch("once", &json!({ "b": 1, "n": { "$add": 1 } })).await?;
        at_b.patch("other", &json!({ "title": "B", "tags": { "$add": ["b"] } })).await?;

        let a = Node::open(folder.join("a")).await?;
        let at_a = pages(&a).await?;
        while at_a.find(&Query::all()).await? != at_b.find(&Query::all()).await? {
            tokio::time::sleep(std::time::Duration::from_millis(50)).await;
        }
        assert_eq!(at_a.get("twice").await?, Some(json!({ "b": 1, "n": 1 })));
        assert_eq!(at_a.get("once").await?, Some(json!({ "a": 1, "b": 1, "n": 11 })));
        assert_eq!(at_a.get("other").await?.unwrap()["tags"], json!(["a", "b"]));
        assert_eq!(at_a.siblings::<String>("other", "/title").await?, ["B", "A"]);
        Ok(())
    });
}

#[derive(Debug, Deserialize, PartialEq, Serialize)]
enum State {
    Idle,
    Running { token: u32 },
    Done(Option<u32>),
}

#[derive(Debug, Deserialize, PartialEq, Serialize)]
struct Job {
    state: Option<State>,
}

#[test]
fn an_atomic_enum_survives_patches_and_merges() {
    run("enums", |folder| async move {
        let running = |token| Job { state: Some(State::Running { token }) };
        let done = || Job { state: Some(State::Done(None)) };
        let (a, b) = pair(&folder, System::Documents).await;
        let jobs = a.collection::<Job>("jobs").await?;
        jobs.put("mixed", &running(1)).await?;
        jobs.put("sound", &running(1)).await?;
        jobs.patch("mixed", &Job { state: Some(State::Done(Some(0))) }).await?;
        assert_fails!(jobs.find(&Query::all()).await, Error::Decode { .. });
        let found = jobs.find_each(&Query::all().sort_by("/_id")).await?;
        assert!(matches!(&found[..], [Err(Error::Decode { id, .. }), Ok(_)] if id == "mixed"), "{found:?}");

        let schema = Schema::new().atomic("/state");
        let jobs = a.collection_with::<Job>("jobs", &schema).await?;
        b.collection_with::<Job>("jobs", &schema).await?;
        for job in [
            done(),
            running(2),
            running(3),
            Job { state: Some(State::Idle) },
            done(),
            Job { state: None },
            running(4),
        ] {
            jobs.with_copies(2).patch("mixed", &job).await?;
            assert_eq!(jobs.get("mixed").await?, Some(job));
        }
        assert_eq!(jobs.find(&Query::all().equals("/state/Running/token", 4)).await?.len(), 1);

        b.stop().await?;
        jobs.put("mixed", &done()).await?;
        a.stop().await?;
        let b = Node::open(folder.join("b")).await?;
        let jobs = b.collection_with::<Job>("jobs", &schema).await?;
        jobs.patch("mixed", &running(5)).await?;
        let a = Node::open(folder.join("a")).await?;
        a.ready().await?;
        assert_eq!(jobs.with_copies(2).get("mixed").await?, Some(running(5)));
        Ok(())
    });
}
