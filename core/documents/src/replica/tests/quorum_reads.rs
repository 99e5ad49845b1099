//! Reads that merge the states of several replicas.

use super::*;
use crate::Schema;

const READ: CommandId = CommandId(u64::MAX);
const C: usize = 2;
const TICK_NANOS: u64 = 250_000_000;

fn get(id: u64) -> Command {
    Command::GetDocument { collection: name(), id: DocumentId::numbered(id) }
}

fn begin(net: &mut Net, command: Command, copies: u32) {
    net.step(
        A,
        Input::Command { id: READ, command: Command::WriteCopies { command: Box::new(command), copies } },
    );
}

/// Lets time pass until A answers.
fn read(net: &mut Net, command: Command, copies: u32, tamper: Tamper<'_>) -> Reply {
    begin(net, command, copies);
    for _ in 0..100 {
        net.deliver(tamper);
        if let Some(reply) = net.replies.pop() {
            assert!(net.nodes[A].reads.is_empty() && net.replies.is_empty());
            return reply;
        }
        net.pass(TICK_NANOS);
        for timer in std::mem::take(&mut net.timers[A]) {
            net.step(A, Input::Timer { timer: Timer::Answer(timer) });
        }
    }
    panic!("the read has no answer");
}

fn delivers(_: usize, message: Message) -> Option<Message> {
    Some(message)
}

fn fields(reply: &Reply) -> Vec<String> {
    let Reply::Document(DocumentView { document: Some(document), .. }) = reply else { panic!("{reply:?}") };
    crate::text::members(document.as_str())
        .map(|(name, _)| name.to_string())
        .filter(|name| name != "_id")
        .collect()
}

fn patch(net: &mut Net, node: usize, text: &str) {
    let (id, patch) = (DocumentId::numbered(1), Json::parse(text).unwrap());
    let reply = net.ask(node, Command::UpdateDocument { collection: name(), id, patch, expected: None });
    assert!(matches!(reply, Reply::Written { .. }));
}

/// Three replicas that have document 1, and push nothing.
fn three() -> Net {
    let mut net = Net::new(3, &parameters(Method::Auto));
    net.put(A, 1, "{}");
    net.sync(A, B);
    net.sync(A, C);
    net
}

#[test]
fn a_read_merges_what_each_replica_lacks_and_repairs_only_its_coordinator() {
    let mut net = three();
    patch(&mut net, B, r#"{"b":1}"#);
    patch(&mut net, C, r#"{"c":1}"#);
    assert_eq!(fields(&read(&mut net, get(1), 2, &mut delivers)), ["b"], "the later answer is dropped");
    assert_eq!(fields(&read(&mut net, get(1), 3, &mut delivers)), ["b", "c"]);
    net.restart(A);
    assert_eq!(fields(&net.ask(A, get(1))), ["b", "c"]);
    assert_eq!(fields(&net.ask(B, get(1))), ["b"]);
}

#[test]
fn a_read_learns_of_deletions_and_of_collections() {
    let mut net = three();
    net.delete(B, 1);
    assert_eq!(read(&mut net, get(1), 2, &mut delivers), Reply::Refused(Refusal::NoSuchDocument));
    assert_eq!(net.ask(B, Command::DeleteCollection { collection: name() }), Reply::Done);
    assert_eq!(read(&mut net, get(1), 2, &mut delivers), Reply::Refused(Refusal::NoSuchCollection));
    net.ask(B, Command::CreateCollection { collection: name(), schema: Schema::default() });
    net.put(B, 2, r#"{"new":1}"#);
    assert_eq!(fields(&read(&mut net, get(2), 3, &mut delivers)), ["new"]);
    // C still has it, in the collection that was deleted.
    assert_eq!(read(&mut net, get(1), 3, &mut delivers), Reply::Refused(Refusal::NoSuchDocument));
}

#[test]
fn a_read_never_answers_from_fewer_replicas() {
    let mut net = three();
    let reply = read(&mut net, get(1), 3, &mut |from, message| (from != C).then_some(message));
    assert_eq!(reply, Reply::FewerCopies { have: 2, copies: 3 });
    let reply = read(&mut net, get(1), 4, &mut delivers);
    assert_eq!(reply, Reply::Refused(Refusal::TooManyCopies { copies: 4, replicas: 3 }));
}

#[test]
fn an_answer_counts_once_and_only_for_its_read() {
    let mut net = three();
    let mut answers = Vec::new();
    read(&mut net, get(1), 3, &mut |from, message| {
        answers.extend((from != A).then(|| (from, A, message.clone())));
        Some(message)
    });
    net.restart(A);
    net.queue.extend(answers);
    let reply = read(&mut net, get(1), 2, &mut |from, message| (from != A).then_some(message));
    assert_eq!(reply, Reply::FewerCopies { have: 1, copies: 2 });

    begin(&mut net, get(1), 3);
    net.queue.retain(|(_, to, _)| *to == B);
    net.queue.extend(net.queue.clone());
    net.deliver(&mut delivers);
    assert_eq!(net.replies, []);
}

#[test]
fn a_lost_request_or_answer_is_retransmitted() {
    for loser in [A, B] {
        let mut net = Net::new(2, &parameters(Method::Auto));
        net.put(B, 1, r#"{"b":1}"#);
        let mut sent = 0;
        let reply = read(&mut net, get(1), 2, &mut |from, message| {
            let may_be_lost =
                from == loser && matches!(message, Message::QuorumRead { .. } | Message::QuorumAnswer { .. });
            sent += usize::from(may_be_lost);
            (!may_be_lost || sent > 3).then_some(message)
        });
        assert_eq!((fields(&reply), sent), (vec!["b".to_owned()], 4));
    }
}

#[test]
fn a_state_that_cannot_be_merged_is_no_answer() {
    const HOUR_NANOS: i64 = 3_600_000_000_000;
    let mut net = Net::new(2, &parameters(Method::Auto));
    net.put(B, 1, "{}");
    net.skews[A] = -HOUR_NANOS;
    assert_eq!(read(&mut net, get(1), 2, &mut delivers), Reply::FewerCopies { have: 1, copies: 2 });
}

/// A member takes a malformed request for a malformed session.
#[test]
fn a_member_that_refuses_the_request_is_asked_once_and_does_not_count() {
    let mut net = three();
    let mut asked = 0;
    let reply = read(&mut net, get(1), 2, &mut |_, message| {
        let Message::QuorumRead { .. } = message else { return Some(message) };
        asked += 1;
        let mut bytes = postcard::to_vec(&message).unwrap();
        // The body ends with an optional hash of 32 bytes.
        let tag_of_option = bytes.len() - 33;
        bytes[tag_of_option] = u8::MAX;
        Some(postcard::from_bytes(&bytes).unwrap())
    });
    assert_eq!((reply, asked), (Reply::FewerCopies { have: 1, copies: 2 }, 2));
}

#[test]
fn a_member_sends_no_state_that_the_coordinator_has() {
    let mut net = Net::new(2, &parameters(Method::Auto));
    net.put(B, 1, &format!(r#"{{"text":"{}"}}"#, "x".repeat(100_000)));
    let bytes = [(); 2].map(|()| {
        let mut bytes = 0;
        read(&mut net, get(1), 2, &mut |_, message| {
            bytes += message.size();
            Some(message)
        });
        bytes
    });
    assert!(bytes[0] > 100_000 && bytes[1] < 200, "{bytes:?}");
}

#[test]
fn what_has_no_quorum_is_refused_with_the_reason() {
    let page = Command::ReadCollection { collection: name(), query: store::Query::default() };
    let overwriting = Net::new(2, &parameters(Method::Overwrite));
    for (mut net, command, why) in
        [(three(), page, "a single document"), (overwriting, get(1), "do not merge")]
    {
        let reply = read(&mut net, command, 2, &mut delivers);
        assert!(matches!(&reply, Reply::Refused(refusal) if refusal.to_string().contains(why)), "{reply:?}");
    }
}

#[test]
fn a_disk_that_refuses_a_forgotten_record_ends_the_reads_that_wait() {
    let mut net = three();
    begin(&mut net, get(1), 2);
    net.step(A, Input::Full { record: Record::Version(0) });
    net.deliver(&mut delivers);
    assert_eq!(net.replies, [Reply::Refused(Refusal::NoRoom)]);
}

#[test]
fn a_member_with_a_full_disk_answers_with_what_its_disk_has() {
    let mut net = three();
    patch(&mut net, B, r#"{"kept":1}"#);
    net.refuse(B, |net| patch(net, B, r#"{"refused":1}"#));
    assert_eq!(fields(&read(&mut net, get(1), 3, &mut delivers)), ["kept"]);
}

#[test]
fn a_coordinator_with_a_full_disk_merges_the_answers_only_for_its_reply() {
    let mut net = three();
    patch(&mut net, B, r#"{"b":1}"#);
    patch(&mut net, C, r#"{"c":1}"#);
    begin(&mut net, get(1), 3);
    net.refuse(A, |net| patch(net, A, r#"{"refused":1}"#));
    let records = net.logs[A].len();
    net.deliver(&mut delivers);
    assert_eq!(fields(&net.replies.pop().unwrap()), ["b", "c"]);
    assert_eq!(fields(&read(&mut net, get(1), 3, &mut delivers)), ["b", "c"]);
    assert_eq!((fields(&net.ask(A, get(1))).len(), net.logs[A].len()), (0, records));
}

#[test]
fn a_read_begins_again_if_the_disk_refuses_what_it_has_merged() {
    let mut net = three();
    patch(&mut net, B, r#"{"b":1}"#);
    begin(&mut net, get(1), 3);
    net.refuse(A, |net| net.deliver(&mut delivers));
    // The disk drops this reply.
    net.replies.clear();
    net.deliver(&mut delivers);
    assert_eq!(fields(&net.replies.pop().unwrap()), ["b"]);
}
