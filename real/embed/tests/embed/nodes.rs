//! Starts, stops and restarts.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;

use seedbed_embed::{Error, Node, System};
use serde_json::{Value, json};

use crate::{HOUR, assert_fails, pair, run};

fn edit(node: &Path, old: &str, new: &str) {
    let file = node.join("NODE.toml");
    let text = std::fs::read_to_string(&file).unwrap();
    assert!(text.contains(old), "{text}");
    std::fs::write(file, text.replace(old, new)).unwrap();
}

fn refuses_anonymous_reads(node: &Node) -> bool {
    let mut stream = TcpStream::connect(node.api_address().unwrap()).unwrap();
    stream.write_all(b"GET /api/v1/collections HTTP/1.0\r\n\r\n").unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    answer.split(' ').nth(1) == Some("401")
}

#[test]
fn reads_are_private_unless_the_file_opens_them_and_the_application_agrees() {
    run("private", |folder| async move {
        let private = || Node::builder().private_reads();
        let created = Node::create(folder.join("open"), System::Documents).await?;
        assert!(refuses_anonymous_reads(&created));
        assert!(refuses_anonymous_reads(
            &Node::join(folder.join("early"), &created.invite(HOUR).await?).await?
        ));
        created.stop().await?;
        edit(&folder.join("open"), "\nnode = 0", "\nnode = 0\nprivate_reads = false");
        let open = Node::open(folder.join("open")).await?;
        assert!(!refuses_anonymous_reads(&open));
        private().join(folder.join("careful"), &open.invite(HOUR).await?).await?.stop().await?;
        assert!(refuses_anonymous_reads(&Node::open(folder.join("careful")).await?));
        open.stop().await?;
        assert!(refuses_anonymous_reads(&private().open(folder.join("open")).await?));
        Ok(())
    });
}

#[test]
fn a_node_reopens_at_once_although_its_old_handles_live() {
    run("reopen", |folder| async move {
        let (mut node, _peer) = pair(&folder, System::Documents).await;
        for round in 0..4 {
            let notes = node.collection::<Value>("notes").await?;
            notes.with_copies(2).put("a", &json!({ "round": round })).await?;
            let mut changes = notes.changes(None);
            changes.next().await?;
            let waiting = tokio::spawn(async move { changes.next().await });
            assert_fails!(Node::open(folder.join("a")).await, Error::InUse(_));
            if round % 2 == 0 {
                node.stop().await?;
            } else {
                drop(node);
            }
            node = Node::open(folder.join("a/NODE.toml")).await?;
            assert_fails!(notes.get("a").await, Error::Stopped);
            assert_fails!(waiting.await.unwrap(), Error::Stopped);
            assert_eq!(node.collection("notes").await?.get("a").await?, Some(json!({ "round": round })));
        }
        Ok(())
    });
}

#[test]
fn each_wrong_start_has_its_error_and_can_be_corrected() {
    run("wrong", |folder| async move {
        let a = folder.join("a");
        assert_fails!(Node::open(&a).await, Error::NoSuchNode(_));
        assert_fails!(Node::join(&a, "nonsense").await, Error::InvalidArgument(_));
        assert_fails!(
            Node::builder().listen("no port").create(&a, System::Kv).await,
            Error::InvalidArgument(_)
        );
        let node = Node::create(&a, System::Kv).await?;
        assert_fails!(Node::create(&a, System::Kv).await, Error::NodeExists(_));
        assert_fails!(node.collection::<Value>("notes").await, Error::NeedsSystem(System::Documents));
        assert_fails!(node.invite(HOUR * 1000).await, Error::InvalidArgument(_));

        let api = node.api_address().unwrap();
        let invitation = node.invite(HOUR).await?;
        let on_used_port = Node::builder().listen(api.to_string());
        assert_fails!(on_used_port.clone().join(folder.join("b"), &invitation).await, Error::Listen { .. });
        Node::join(folder.join("b"), &invitation).await?.stop().await?;
        assert_fails!(Node::join(folder.join("c"), &invitation).await, Error::JoinDenied(_));
        node.stop().await?;
        assert_fails!(Node::join(folder.join("c"), &invitation).await, Error::Unavailable(_));
        assert_fails!(on_used_port.open(&a).await, Error::InvalidArgument(_));

        let occupant = TcpListener::bind(api).unwrap();
        assert_fails!(Node::open(&a).await, Error::Listen { .. });
        drop(occupant);
        Node::open(&a).await?.stop().await?;

        edit(&a, "protocol = \"kv\"", "service.keys.protocol = \"kv\"");
        assert_fails!(Node::open(&a).await, Error::Unsupported(_));
        edit(&a, "epoch", "epohc");
        assert_fails!(Node::open(&a).await, Error::InvalidFile(_));

        std::fs::remove_file(folder.join("b/NODE.toml")).unwrap();
        assert_fails!(Node::create(folder.join("b"), System::Kv).await, Error::InvalidArgument(_));
        Ok(())
    });
}

#[test]
fn handles_survive_a_new_configuration() {
    run("reconfigured", |folder| async move {
        let (a, b) = pair(&folder, System::Documents).await;
        let notes = b.collection::<Value>("notes").await?;
        let mut changes = notes.changes(None);
        let waiting = tokio::spawn(async move { changes.next().await });
        a.stop().await?;
        // Nodes of different epochs do not talk, so the note arrives only after a restart of `b`.
        edit(&folder.join("a"), "epoch = 1", "epoch = 2");
        let (log, lines) = std::sync::mpsc::channel();
        let a = Node::builder()
            .log(move |_, line| drop(log.send(line.to_owned())))
            .open(folder.join("a"))
            .await?;
        assert!(lines.try_iter().any(|line| line.contains("epoch 2")));
        a.collection("notes").await?.put("new", &json!({})).await?;
        assert_eq!(waiting.await.unwrap()?.id, "new");
        notes.with_copies(2).delete("new").await
    });
}
