//! Services that share a link do not hold each other up.

use std::time::Duration;

use seedbed_contract::frame::{self, Header, KIND_MESSAGE};
use seedbed_contract::{Lane, Life, NodeId};
use seedbed_transport::link::memory::Net;
use seedbed_transport::link::{Frames, Incoming, Link, Multiplexer, SendError};

use crate::fixture::{Node, PATIENCE, Transport, config, ordinals};

async fn pair() -> (Node, Node) {
    let mut configs = [config(0), config(1)];
    for config in &mut configs {
        config.limits.control_frame_max = config.limits.bulk_frame_max;
    }
    let [a, b] = configs;
    Transport::Memory(Net::default()).pair(a, b).await
}

fn sealed(protocol: u16, ordinal: u64, body: &[u8]) -> Vec<u8> {
    let mut out = Vec::new();
    frame::seal(Header { protocol, life: Life(0), ordinal }, KIND_MESSAGE, body, &mut out).unwrap();
    out
}

fn send(node: &mut Node, lane: Lane, frames: &[u8]) -> Result<(), SendError> {
    let sent = node.link.send(NodeId(1), lane, &mut |out| out.extend_from_slice(frames));
    node.link.flush();
    sent
}

async fn next_frames(link: &mut Box<dyn Link>) -> Frames {
    match tokio::time::timeout(PATIENCE, link.receive()).await {
        Ok(Some(Incoming::Frames(frames))) => frames,
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn short_frames_overtake_the_long_ones_of_other_services_only() {
    let body: Vec<u8> = (0..200_000_u32).map(|nth| (nth % 251) as u8).collect();
    for lane in [Lane::Control, Lane::Bulk] {
        let (mut a, mut b) = pair().await;
        let frames = [
            sealed(1, 0, &body),
            sealed(1, 1, b"after"),
            sealed(2, 2, &body[..50_000]),
            sealed(3, 3, b"short"),
        ];
        send(&mut a, lane, &frames.concat()).unwrap();
        for nth in [3, 2, 0, 1] {
            assert!(b.next_frames().await.bytes == frames[nth], "frame {nth} on {lane:?}");
        }
    }
}

#[tokio::test]
async fn a_service_that_does_not_read_blocks_no_other_and_loses_nothing() {
    const BODY: usize = 32 << 10;
    /// The minimum window, and the outbox of these tests.
    const ROOM: u64 = (4 << 20) + (512 << 10);
    for lane in [Lane::Control, Lane::Bulk] {
        let (mut a, b) = pair().await;
        let (_multiplexer, mut links) = Multiplexer::start(Box::new(b.link), &[1, 2]);
        let mut sent = 0;
        let mut rounds_when_full = 0;
        let deadline = tokio::time::Instant::now() + PATIENCE;
        while rounds_when_full < 20 {
            while send(&mut a, lane, &sealed(1, sent, &[0; BODY])).is_ok() {
                sent += 1;
            }
            assert!(sent <= ROOM / BODY as u64 + 2 && tokio::time::Instant::now() < deadline, "{sent}");
            rounds_when_full += u32::from(sent >= ROOM / BODY as u64 - 2);
            send(&mut a, lane, &sealed(2, sent, &[0; BODY])).unwrap();
            assert_eq!(ordinals(&next_frames(&mut links[1]).await.bytes), [sent]);
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        let mut heard = Vec::new();
        while heard.len() < sent as usize {
            heard.extend(ordinals(&next_frames(&mut links[0]).await.bytes));
        }
        assert_eq!(heard, Vec::from_iter(0..sent));
    }
}
