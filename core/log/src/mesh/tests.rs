//! Tests of the mesh: each test carries the packets between two nodes by hand, and loses or repeats some.

use std::sync::Arc;

use seedbed_contract::testing::Bench;
use seedbed_contract::{BlobId, CommandId, Effect, EffectOf, Input, InputOf, Never, Wire};

use super::*;

/// The owner of a mesh, which only writes down what the mesh tells it. A header is a number.
#[derive(Clone, Debug, Serialize)]
struct Owner {
    mesh: Mesh<(), usize>,
    events: Vec<Event>,
}

#[derive(Clone, Debug, Eq, PartialEq, Serialize)]
enum Event {
    Arrived(usize),
    Refused(usize),
    Restart,
    Lost,
}

impl Wire for Packet<(), usize> {}

impl Protocol for Owner {
    const VERSION: u16 = 1;
    type Config = ();
    type Message = Packet<(), usize>;
    type Timer = ();
    /// The header and the blob to send to the other node.
    type Command = (usize, Blob);
    type Reply = Never;
    type Record = Never;
    type Notice = Never;
    type Job = Never;
    type Outcome = Never;

    fn boot(_: &Arc<()>, _: NodeId) -> Self {
        Self { mesh: Mesh::new(2), events: Vec::new() }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Start { .. } => self.mesh.start(cx),
            Input::Timer { .. } => self.events.extend(self.mesh.beat(&(), cx).iter().map(|_| Event::Lost)),
            Input::Command { command: (header, blob), .. } => {
                let is_queued = self.mesh.send(NodeId(1 - cx.me.0), header, blob, cx);
                if !is_queued {
                    self.events.push(Event::Refused(header));
                }
            }
            Input::Message { from, message, blob } => match self.mesh.receive(from, message, blob, cx) {
                Some(Arrival::Blob(header, _)) => self.events.push(Event::Arrived(header)),
                Some(Arrival::Restart) => self.events.push(Event::Restart),
                None => {}
            },
            _ => {}
        }
    }
}

type Sent = Vec<EffectOf<Owner>>;

/// Two nodes that have heard each other: the sender, then the receiver.
fn pair() -> (Bench<Owner>, Bench<Owner>) {
    let mut sender = Bench::new((), 0);
    let mut receiver = Bench::new((), 1);
    sender.start(Vec::new());
    receiver.start(Vec::new());
    greet(&mut sender, &mut receiver);
    (sender, receiver)
}

/// Each node gets a heartbeat of the other. Whatever else they send is lost.
fn greet(one: &mut Bench<Owner>, other: &mut Bench<Owner>) {
    deliver(&heartbeats(one.timer(())), other);
    deliver(&heartbeats(other.timer(())), one);
}

fn heartbeats(mut sent: Sent) -> Sent {
    sent.retain(|effect| matches!(effect, Effect::Send { message: Packet::Heartbeat(..), .. }));
    sent
}

fn restart(bench: &mut Bench<Owner>) {
    bench.node = Owner::boot(&Arc::new(()), NodeId(0));
    bench.start(Vec::new());
}

fn send(bench: &mut Bench<Owner>, header: usize, length: u64) -> Sent {
    bench.step(Input::Command {
        id: CommandId(0),
        command: (header, Blob::synthetic(BlobId([0; 32]), length)),
    })
}

/// Returns what the node sends back.
fn deliver(sent: &[EffectOf<Owner>], bench: &mut Bench<Owner>) -> Sent {
    let mut answers = Vec::new();
    for effect in sent {
        if let Effect::Send { to, message, blob, .. } = effect {
            let from = NodeId(1 - to.0);
            answers.extend(bench.step(Input::Message { from, message: message.clone(), blob: blob.clone() }));
        }
    }
    answers
}

fn beat_after(bench: &mut Bench<Owner>, time: Duration) -> Sent {
    bench.pass(time);
    bench.timer(())
}

/// The headers of the blobs that are sent.
fn headers(sent: &[EffectOf<Owner>]) -> Vec<usize> {
    let header = |effect: &EffectOf<Owner>| match effect {
        Effect::Send { message: Packet::Data { header, .. }, blob: Some(_), .. } => Some(*header),
        _ => None,
    };
    sent.iter().filter_map(header).collect()
}

#[test]
fn a_lost_blob_is_sent_again_until_it_is_acknowledged() {
    let (mut sender, mut receiver) = pair();
    assert_eq!(headers(&send(&mut sender, 7, 1)), [7]);
    assert!(headers(&beat_after(&mut sender, Duration::from_millis(499))).is_empty());
    let again = beat_after(&mut sender, Duration::from_millis(1));
    deliver(&deliver(&again, &mut receiver), &mut sender);
    assert_eq!(receiver.node.events, [Event::Arrived(7)]);
    assert!(headers(&beat_after(&mut sender, HEARTBEAT)).is_empty());
}

#[test]
fn a_large_blob_leaves_again_only_if_it_was_lost() {
    for is_lost in [false, true] {
        let (mut sender, mut receiver) = pair();
        let blob = send(&mut sender, 7, 1 << 20);
        let probes: Sent = (0..3).flat_map(|_| beat_after(&mut sender, HEARTBEAT)).collect();
        assert!(headers(&probes).is_empty());
        if !is_lost {
            deliver(&deliver(&blob, &mut receiver), &mut sender);
        }
        let again = deliver(&deliver(&probes, &mut receiver), &mut sender);
        assert_eq!(headers(&again).len(), usize::from(is_lost));
        deliver(&again, &mut receiver);
        assert_eq!(receiver.node.events, [Event::Arrived(7)]);
    }
}

#[test]
fn later_blobs_do_not_put_off_the_repetition_of_a_lost_one() {
    let (mut sender, mut receiver) = pair();
    send(&mut sender, 1, 1);
    sender.pass(HEARTBEAT);
    let second = send(&mut sender, 2, 1);
    deliver(&deliver(&second, &mut receiver), &mut sender);
    deliver(&sender.timer(()), &mut receiver);
    assert_eq!(receiver.node.events, [Event::Arrived(2), Event::Arrived(1)]);
}

#[test]
fn a_repeated_blob_is_acknowledged_again_but_arrives_once() {
    let (mut sender, mut receiver) = pair();
    let sent = send(&mut sender, 7, 1);
    deliver(&sent, &mut receiver);
    deliver(&deliver(&sent, &mut receiver), &mut sender);
    assert_eq!(receiver.node.events, [Event::Arrived(7)]);
    assert!(headers(&beat_after(&mut sender, HEARTBEAT)).is_empty());
}

#[test]
fn the_floor_replaces_the_numbers_below_it() {
    let (mut sender, mut receiver) = pair();
    let mut copies = Vec::new();
    for header in 0..100 {
        let sent = send(&mut sender, header, 1);
        deliver(&deliver(&sent, &mut receiver), &mut sender);
        copies.extend(sent);
    }
    deliver(&copies, &mut receiver);
    assert_eq!(receiver.node.events, (0..100).map(Event::Arrived).collect::<Vec<_>>());
    assert_eq!(receiver.node.mesh.seen.values().map(|seen| seen.numbers.len()).sum::<usize>(), 1);
}

#[test]
fn a_blob_arrives_once_although_its_sender_was_forgotten_in_between() {
    let (mut sender, mut receiver) = pair();
    let sent = send(&mut sender, 7, 1);
    deliver(&sent, &mut receiver);
    beat_after(&mut receiver, LOST_PEER_RETENTION);
    assert!(receiver.node.mesh.peers.is_empty());
    greet(&mut sender, &mut receiver);
    assert_eq!(deliver(&sent, &mut receiver).len(), 1);
    assert_eq!(receiver.node.events, [Event::Arrived(7), Event::Lost]);
}

#[test]
fn a_blob_for_an_earlier_life_never_reaches_the_next_one() {
    let (mut sender, mut receiver) = pair();
    let sent = send(&mut sender, 7, 1);
    restart(&mut receiver);
    greet(&mut sender, &mut receiver);
    assert_eq!(sender.node.events, [Event::Restart]);
    assert!(deliver(&sent, &mut receiver).is_empty());
    assert!(headers(&beat_after(&mut sender, HEARTBEAT)).is_empty());
    deliver(&send(&mut sender, 8, 1), &mut receiver);
    assert_eq!(receiver.node.events, [Event::Arrived(8)]);
}

#[test]
fn a_blob_from_an_earlier_life_is_ignored() {
    let (mut sender, mut receiver) = pair();
    let sent = send(&mut sender, 7, 1);
    restart(&mut sender);
    greet(&mut sender, &mut receiver);
    deliver(&sent, &mut receiver);
    deliver(&send(&mut sender, 8, 1), &mut receiver);
    assert_eq!(receiver.node.events, [Event::Restart, Event::Arrived(8)]);
}

#[test]
fn a_silent_peer_is_lost_once_and_gets_its_blobs_when_it_returns() {
    let (mut sender, mut receiver) = pair();
    send(&mut sender, 7, 1);
    beat_after(&mut sender, HEARTBEAT * 3);
    assert_eq!(sender.node.mesh.live().count(), 1);
    beat_after(&mut sender, HEARTBEAT);
    assert!(headers(&beat_after(&mut sender, HEARTBEAT)).is_empty());
    assert_eq!(sender.node.mesh.live().count(), 0);
    greet(&mut sender, &mut receiver);
    assert_eq!(headers(&sender.timer(())), [7]);
    assert_eq!(sender.node.events, [Event::Lost]);
}

#[test]
fn a_full_window_holds_blobs_back_until_one_is_acknowledged() {
    for (length, window) in [(1, WINDOW_BLOBS), (WINDOW_BYTES / 4, 4), (WINDOW_BYTES * 2, 1)] {
        let (mut sender, mut receiver) = pair();
        let sent: Sent = (0..window + 2).flat_map(|header| send(&mut sender, header, length)).collect();
        assert_eq!(headers(&sent), (0..window).collect::<Vec<_>>());
        let acknowledgement = deliver(&sent[..1], &mut receiver);
        assert_eq!(headers(&deliver(&acknowledgement, &mut sender)), [window]);
        assert!(deliver(&acknowledgement, &mut sender).is_empty());
    }
}

#[test]
fn a_full_queue_refuses_blobs_until_one_is_acknowledged() {
    for (length, room) in [(1, QUEUED_BLOBS_MAX), (QUEUED_BYTES_MAX / 4, 4)] {
        let (mut sender, mut receiver) = pair();
        let sent: Sent = (0..=room).flat_map(|header| send(&mut sender, header, length)).collect();
        deliver(&deliver(&sent[..1], &mut receiver), &mut sender);
        send(&mut sender, room + 1, length);
        assert_eq!(sender.node.events, [Event::Refused(room)]);
    }
}
