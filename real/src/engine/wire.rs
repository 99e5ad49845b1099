//! Latency and bandwidth on the byte streams between two nodes.
//!
//! They act below the link, so they also delay its acknowledgements: a window that is too small lowers the throughput, as it
//! does between distant machines. What differs from message to message acts above the link, in `fault_policy`.

use std::io;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration as Span, Instant};

use seedbed_contract::NodeId;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::progress::MIN_PEER_RATE;
use seedbed_sim::network::{Link, Network};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, DuplexStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

use super::life::table;
use super::timers::Timers;

/// Up to this latency, a link without a bandwidth gets no wire, which would only cost CPU time.
const LAN_LATENCY: Span = Span::from_millis(1);
/// The payload of a TCP segment on Ethernet.
const PACKET_BYTES: usize = 1448;
/// A connection occupies a wire for this long at a time, or for one packet. Shorter turns would need too many timers.
const TURN: Span = Span::from_millis(2);
/// The size of a TLS record, and so of a read.
const READ_BYTES: usize = 16 << 10;
/// The bytes of a connection that may wait for the bandwidth, or for their reader. Beyond them, the sender's socket fills.
const BUFFER_BYTES: usize = 1 << 20;
/// The bytes of a connection that may be in flight.
const IN_FLIGHT_MAX: usize = 64 << 20;

/// The part of a scenario's link that acts on bytes.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(super) struct Shape {
    /// The latency that all messages have in common.
    pub(super) latency: Span,
    /// In bits per second.
    pub(super) bandwidth: Option<u64>,
}

/// The shapes of all links that need a wire, by sender and receiver.
pub(super) type Shapes = OrderedMap<(NodeId, NodeId), Shape>;

impl Shape {
    pub(super) fn of_all(network: &Network, nodes: u32) -> Shapes {
        let pairs = (0..nodes).flat_map(|from| (0..nodes).map(move |to| (NodeId(from), NodeId(to))));
        pairs.filter_map(|(from, to)| Some(((from, to), Self::of(network, from, to)?))).collect()
    }

    /// `None` if the link needs no wire.
    fn of(network: &Network, from: NodeId, to: NodeId) -> Option<Self> {
        let link = network.link(from, to);
        let shortest = table(Some(&link.latency)).into_iter().min().unwrap_or_default();
        let latency = shortest + Span::from(network.map_latency(from, to));
        // A stream cannot drop the messages that overflow `network.queue`, and the transport does not support rates below its
        // minimum. Such links get their bandwidth message by message.
        let has_own_queue = link.queue != Link::new(link.latency.clone()).queue;
        let bandwidth = match link.bandwidth {
            Some(rate) if rate >= 8 * MIN_PEER_RATE && !has_own_queue => Some(rate),
            _ => None,
        };
        (latency > LAN_LATENCY || bandwidth.is_some()).then_some(Self { latency, bandwidth })
    }

    /// The bytes that pass in this time, up to [`IN_FLIGHT_MAX`].
    fn bytes_in(self, time: Span) -> usize {
        let bytes = self.bandwidth.map_or(f64::INFINITY, |rate| rate as f64 / 8.0 * time.as_secs_f64());
        (bytes as usize).min(IN_FLIGHT_MAX)
    }
}

/// One direction between two nodes. Their connections take turns on it, so a heartbeat waits for one turn of a blob at most.
#[derive(Debug)]
pub(super) struct Wire {
    shape: Shape,
    timers: Timers,
    /// The end of the last turn.
    busy_until: Mutex<Instant>,
}

/// The bytes of one read, on their way.
struct InFlight {
    bytes: Vec<u8>,
    /// When they would arrive with unlimited bandwidth.
    earliest: Instant,
    _room: OwnedSemaphorePermit,
}

impl Wire {
    pub(super) fn new(shape: Shape, timers: Timers) -> Self {
        Self { shape, timers, busy_until: Mutex::new(Instant::now()) }
    }

    /// Returns a stream whose incoming bytes have passed this wire. It is at the receiver's end, so that bytes in flight
    /// outlive their sender.
    pub(super) fn attach(
        self: Arc<Self>,
        stream: impl AsyncRead + AsyncWrite + Send + 'static,
    ) -> DuplexStream {
        let (outer, inner) = tokio::io::duplex(BUFFER_BYTES);
        let (from_peer, mut to_peer) = tokio::io::split(stream);
        let (mut from_node, mut to_node) = tokio::io::split(inner);
        let incoming = async move {
            // After an error, too, the node sees the end of the stream.
            let _ = self.carry(from_peer, &mut to_node).await;
            let _ = to_node.shutdown().await;
            std::future::pending().await
        };
        let outgoing = async move {
            // A failed write must not tell the node of its peer's crash before the bytes in flight have arrived.
            if forward(&mut from_node, &mut to_peer).await.is_err() {
                let _ = forward(&mut from_node, &mut tokio::io::sink()).await;
            }
        };
        tokio::spawn(async move {
            tokio::select! {
                () = incoming => {}
                () = outgoing => {}
            }
        });
        outer
    }

    async fn carry(
        &self,
        mut from: impl AsyncRead + Unpin,
        to: &mut (impl AsyncWrite + Unpin),
    ) -> io::Result<()> {
        // The first frame is the link's hello. It passes at once, because simulated nodes need no time to connect.
        let length = from.read_u32_le().await?;
        to.write_u32_le(length).await?;
        tokio::io::copy(&mut (&mut from).take(length.into()), to).await?;

        let (sender, in_flight) = mpsc::unbounded_channel();
        tokio::join!(self.take_in(from, sender), self.deliver(in_flight, to)).1
    }

    /// Notes when bytes were sent. The end of the stream travels like bytes.
    async fn take_in(&self, mut from: impl AsyncRead + Unpin, in_flight: mpsc::UnboundedSender<InFlight>) {
        let room = Arc::new(Semaphore::new(self.shape.bytes_in(self.shape.latency) + BUFFER_BYTES));
        let mut buffer = vec![0; READ_BYTES];
        loop {
            let length = from.read(&mut buffer).await.unwrap_or(0);
            let earliest = Instant::now() + self.shape.latency;
            let Ok(_room) = room.clone().acquire_many_owned(length as u32).await else { return };
            let sent = in_flight.send(InFlight { bytes: buffer[..length].to_vec(), earliest, _room });
            if length == 0 || sent.is_err() {
                return;
            }
        }
    }

    async fn deliver(
        &self,
        mut in_flight: mpsc::UnboundedReceiver<InFlight>,
        to: &mut (impl AsyncWrite + Unpin),
    ) -> io::Result<()> {
        let turn_bytes = self.shape.bytes_in(TURN).max(PACKET_BYTES);
        while let Some(next) = in_flight.recv().await {
            self.timers.sleep_until(next.earliest).await;
            for turn in next.bytes.chunks(turn_bytes) {
                self.timers.sleep_until(self.reserve(next.earliest, turn.len())).await;
                to.write_all(turn).await?;
            }
        }
        Ok(())
    }

    /// Takes the next turn, and returns its end. That does not depend on the clock, so a task that wakes late loses no bandwidth.
    fn reserve(&self, earliest: Instant, bytes: usize) -> Instant {
        let Some(bandwidth) = self.shape.bandwidth else { return earliest };
        let mut busy_until = self.busy_until.lock().unwrap_or_else(PoisonError::into_inner);
        *busy_until = earliest.max(*busy_until) + Span::from_secs_f64(8.0 * bytes as f64 / bandwidth as f64);
        *busy_until
    }
}

/// Copies a stream to its end, and holds nothing back.
async fn forward(from: &mut (impl AsyncRead + Unpin), to: &mut (impl AsyncWrite + Unpin)) -> io::Result<()> {
    let mut buffer = vec![0; READ_BYTES];
    while let length @ 1.. = from.read(&mut buffer).await? {
        to.write_all(&buffer[..length]).await?;
        to.flush().await?;
    }
    to.shutdown().await
}

#[cfg(test)]
mod tests {
    use seedbed_contract::Duration;
    use seedbed_sim::distribution::Distribution;

    use super::*;

    const HELLO: [u8; 5] = [1, 0, 0, 0, 9];

    fn wire(latency: Span, bandwidth: Option<u64>) -> Arc<Wire> {
        Arc::new(Wire::new(Shape { latency, bandwidth }, Timers::start().unwrap()))
    }

    /// The receiver's end of a connection whose sender has written a hello and these bytes, and has then crashed.
    async fn after_sending(wire: &Arc<Wire>, bytes: &[u8]) -> DuplexStream {
        let (mut sender, receiver) = tokio::io::duplex(2 * BUFFER_BYTES);
        sender.write_all(&[&HELLO, bytes].concat()).await.unwrap();
        let mut receiver = wire.clone().attach(receiver);
        let mut hello = [0; HELLO.len()];
        receiver.read_exact(&mut hello).await.unwrap();
        assert_eq!(hello, HELLO);
        receiver
    }

    #[tokio::test]
    async fn connections_share_the_bandwidth_and_bytes_outlive_their_sender() {
        let began = Instant::now();
        let wire = wire(Span::from_millis(30), Some(8_000_000));
        let sent: Vec<u8> = (0..50_000_u32).map(|nth| (nth % 251) as u8).collect();
        for mut receiver in [after_sending(&wire, &sent).await, after_sending(&wire, &sent).await] {
            receiver.write_all(b"an acknowledgement for nobody").await.unwrap();
            let mut received = Vec::new();
            receiver.read_to_end(&mut received).await.unwrap();
            assert!(received == sent);
        }
        assert!(began.elapsed() >= Span::from_millis(30 + 2 * 50));
    }

    #[tokio::test]
    async fn a_heartbeat_does_not_wait_for_a_blob() {
        let wire = wire(Span::ZERO, Some(100_000));
        let mut blob_of_80_s = after_sending(&wire, &vec![0; 1_000_000]).await;
        blob_of_80_s.read_u8().await.unwrap();
        let mut heartbeat = after_sending(&wire, &[7]).await;
        assert_eq!(tokio::time::timeout(Span::from_secs(60), heartbeat.read_u8()).await.unwrap().unwrap(), 7);
    }

    #[test]
    fn a_wire_takes_only_what_a_stream_can_follow() {
        let shape = |link| Shape::of(&Network::uniform(link), NodeId(0), NodeId(1));
        let near = Link::new(Distribution::constant(Duration::from_millis(1)).unwrap());
        let narrow = Link { bandwidth: Some(5_000_000), ..near.clone() };
        assert_eq!(shape(narrow.clone()), Some(Shape { latency: LAN_LATENCY, bandwidth: narrow.bandwidth }));
        assert_eq!(shape(Link { queue: 1_000, ..narrow }), None);
        assert_eq!(shape(Link { bandwidth: Some(9_600), ..near.clone() }), None);
        assert_eq!(shape(near), None);
        let jitter = Distribution::uniform(Duration::from_millis(20), Duration::from_millis(90)).unwrap();
        assert_eq!(shape(Link::new(jitter)).unwrap().latency.as_millis(), 20);
    }
}
