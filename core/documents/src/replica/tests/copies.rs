//! Writes and deletions that wait for other replicas.

use super::*;

const WRITE: CommandId = CommandId(u64::MAX);
const C: usize = 2;

fn put(id: u64) -> Command {
    let (id, document) = (DocumentId::numbered(id), Json::parse("{}").unwrap());
    Command::PutDocument { collection: name(), id, document, expected: None }
}

fn delete_matching() -> Command {
    Command::DeleteMatching { collection: name(), document: Json::parse("{}").unwrap() }
}

/// Lets time pass until A answers.
fn with_copies(net: &mut Net, command: Command, copies: u32, tamper: Tamper<'_>) -> Reply {
    let command = Command::WriteCopies { command: Box::new(command), copies };
    net.step(A, Input::Command { id: WRITE, command });
    for _ in 0..100 {
        net.deliver(tamper);
        if let Some(reply) = net.replies.pop() {
            return reply;
        }
        net.pass(250_000_000);
        let reads: Vec<SessionId> = net.nodes[A].reads.keys().copied().collect();
        for timer in reads.into_iter().map(Timer::Answer).chain([Timer::Copies(WRITE)]) {
            net.step(A, Input::Timer { timer });
        }
    }
    panic!("the write has no answer");
}

/// Three replicas that have document 1.
fn three() -> Net {
    let mut net = Net::new(3, &parameters(Method::Auto));
    let reply = with_copies(&mut net, put(1), 3, &mut |_, message| Some(message));
    assert!(matches!(reply, Reply::Written { .. }) && net.holds(B, 1) && net.holds(C, 1));
    net
}

fn changes_in(message: &Message) -> usize {
    match message {
        Message::Keep { changes, .. } | Message::Push { changes } => changes.len(),
        _ => 0,
    }
}

#[test]
fn a_client_learns_how_many_replicas_have_its_write() {
    let mut net = three();
    let reply = with_copies(&mut net, put(2), 3, &mut |from, message| (from != C).then_some(message));
    assert_eq!(reply, Reply::FewerCopies { have: 2, copies: 3 });
    let reply = with_copies(&mut net, put(3), 4, &mut |_, message| Some(message));
    assert_eq!(reply, Reply::Refused(Refusal::TooManyCopies { copies: 4, replicas: 3 }));
    assert!(!net.holds(A, 3));
}

#[test]
fn a_write_goes_once_to_each_member_even_if_they_are_silent() {
    for is_heard in [true, false] {
        let mut net = Net::new(3, &Parameters::default());
        let mut sent = 0;
        with_copies(&mut net, put(1), 2, &mut |from, message| {
            sent += changes_in(&message);
            (is_heard || from == A).then_some(message)
        });
        assert_eq!(sent, 2);
    }
}

#[test]
fn a_lost_write_is_retransmitted_with_growing_pauses() {
    for (losses, is_written) in [(4, true), (usize::MAX, false)] {
        let mut net = Net::new(2, &parameters(Method::Auto));
        let mut sent = 0;
        let reply = with_copies(&mut net, put(1), 2, &mut |_, message| {
            sent += changes_in(&message);
            (changes_in(&message) == 0 || sent > losses).then_some(message)
        });
        assert_eq!(matches!(reply, Reply::Written { .. }), is_written, "{reply:?}");
        assert!((5..=8).contains(&sent), "{sent}");
    }
}

#[test]
fn a_confirmation_to_an_earlier_life_counts_for_nothing() {
    let mut net = Net::new(2, &parameters(Method::Auto));
    let mut late = Vec::new();
    with_copies(&mut net, put(1), 2, &mut |from, message| {
        late.extend((from == B).then(|| message.clone()));
        (from == A).then_some(message)
    });
    assert!(!late.is_empty());
    net.restart(A);
    net.queue.extend(late.into_iter().map(|message| (B, A, message)));
    let reply = with_copies(&mut net, put(2), 2, &mut |from, message| (from == B).then_some(message));
    assert_eq!(reply, Reply::FewerCopies { have: 1, copies: 2 });
}

#[test]
fn a_repeated_deletion_waits_for_the_copies_of_the_first() {
    let id = DocumentId::numbered(1);
    let version = Version(three().nodes[A].store().state("documents", id).unwrap().hash());
    for deletion in [
        Command::DeleteDocument { collection: name(), id, expected: None },
        Command::DeleteDocument { collection: name(), id, expected: Some(version) },
        delete_matching(),
        Command::DeleteCollection { collection: name() },
    ] {
        let mut net = three();
        for restarts in [false, false, true] {
            if restarts {
                net.begin_life(A);
                net.deliver(&mut |_, _| None);
                net.step(A, Input::Timer { timer: Timer::Held });
            }
            let reply = with_copies(&mut net, deletion.clone(), 2, &mut |_, _| None);
            assert_eq!(reply, Reply::FewerCopies { have: 1, copies: 2 }, "{deletion:?}");
        }
        assert!(net.holds(B, 1));
        let reply = with_copies(&mut net, deletion.clone(), 2, &mut |_, message| Some(message));
        assert!(matches!(reply, Reply::Refused(_) | Reply::Deleted { .. }), "{reply:?}");
        assert!(!net.holds(B, 1), "{deletion:?}");
    }
}

#[test]
fn a_deletion_by_content_sends_only_tombstones_that_may_lack_copies() {
    let mut net = three();
    let sent_with = |net: &mut Net, copies| {
        let mut sent = 0;
        with_copies(net, delete_matching(), copies, &mut |_, message| {
            sent += changes_in(&message);
            Some(message)
        });
        sent
    };
    assert_eq!([2, 2, 3].map(|copies| sent_with(&mut net, copies)), [2, 0, 2]);
}

#[test]
fn a_write_of_any_size_gets_its_copies() {
    let mut net = three();
    let count = crate::replica::anti_entropy::pushing::PUSHED_MAX as u64 + 1;
    let document = |id| (Some(DocumentId::numbered(id)), Json::parse("{}").unwrap());
    let write =
        Command::WriteDocuments { collection: name(), documents: (1..=count).map(document).collect() };
    let reply = with_copies(&mut net, write, 3, &mut |_, message| Some(message));
    assert!(matches!(reply, Reply::WrittenEach(_)));
    assert!((1..=count).all(|id| net.holds(B, id) && net.holds(C, id)));
}
