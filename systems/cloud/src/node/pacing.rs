//! Paces long responses to other members, such as a backup.
//!
//! They have connections of their own, which the flow control of the link does not see. TCP would fill the queue of a narrow path,
//! and heartbeats would wait there for seconds. So the sender measures round trips beside the response, and slows down when they
//! grow, like LEDBAT (RFC 6817).

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use axum::body::{Body, BodyDataStream};
use axum::http::HeaderMap;
use axum::response::Response;
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use seedbed_contract::NodeId;
use seedbed_contract::progress::MIN_PEER_RATE;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};

use super::CloudNode;

/// The header with the number of the member that asks.
pub(super) const REQUESTER: &str = "seedbed-member";
/// The rate at the start, in bytes per second.
const INITIAL_RATE: u64 = 2 * MIN_PEER_RATE;
/// A round trip that exceeds the shortest one by more has met a queue.
const QUEUE_MAX: Duration = Duration::from_millis(60);
/// After two round trips in a row have met a queue, the rate falls to N per cent.
const DECREASE_PERCENT: u64 = 70;
/// Otherwise it grows so slowly that it can add at most this much to the queue before the next measurement.
const OVERSHOOT: Duration = Duration::from_millis(100);
/// The pause between two measurements while the rate limits the response, and while something else does.
const SHORT_PAUSE: Duration = Duration::from_millis(30);
const LONG_PAUSE: Duration = Duration::from_millis(250);
/// A piece takes a hundredth of a second, but is no shorter than a packet.
const PIECES_PER_SECOND: u64 = 100;
const PIECE_MIN: u64 = 1400;
/// A timer that fires late is made up for, by at most this much.
const SLACK: Duration = Duration::from_millis(100);
/// A round trip needs about N wake-ups. On a busy machine, each may come as late as a timer does.
const WAKE_UPS: u32 = 4;

/// What a response shares with the task that measures its path.
struct Flow {
    /// In bytes per second.
    rate: AtomicU64,
    /// The bytes since the last measurement.
    sent: AtomicU64,
}

impl Flow {
    fn slow_down(&self) {
        self.rate.store((self.rate.load(Relaxed) * DECREASE_PERCENT / 100).max(MIN_PEER_RATE), Relaxed);
    }
}

struct PacedBody {
    frames: BodyDataStream,
    rest: Bytes,
    /// When the next piece may leave.
    due: Instant,
    flow: Arc<Flow>,
    /// The task that measures. It ends with this.
    _measuring: JoinSet<()>,
}

impl CloudNode {
    /// Paces the response to a request with these headers, if that is from another member.
    pub(crate) fn paced(self: &Arc<Self>, request: &HeaderMap, response: Response) -> Response {
        let requester = request.get(REQUESTER).and_then(|number| number.to_str().ok()?.parse().ok());
        let Some(peer) = requester.map(NodeId).filter(|peer| *peer != self.me()) else { return response };
        let flow = Arc::new(Flow { rate: INITIAL_RATE.into(), sent: 0.into() });
        let mut measuring = JoinSet::new();
        measuring.spawn(follow_path(Arc::clone(self), peer, Arc::clone(&flow)));
        response.map(|body| {
            let frames = body.into_data_stream();
            let paced =
                PacedBody { frames, rest: Bytes::new(), due: Instant::now(), flow, _measuring: measuring };
            Body::from_stream(stream::unfold(
                paced,
                |mut paced| async move { Some((paced.next().await?, paced)) },
            ))
        })
    }
}

impl PacedBody {
    async fn next(&mut self) -> Option<Result<Bytes, axum::Error>> {
        while self.rest.is_empty() {
            match self.frames.next().await? {
                Ok(frame) => self.rest = frame,
                Err(error) => return Some(Err(error)),
            }
        }
        if self.due > Instant::now() {
            sleep_until(self.due).await;
        }
        let rate = self.flow.rate.load(Relaxed);
        let length = (rate / PIECES_PER_SECOND).max(PIECE_MIN).min(self.rest.len() as u64);
        let earliest = Instant::now().checked_sub(SLACK).unwrap_or(self.due);
        self.due = self.due.max(earliest) + Duration::from_secs_f64(length as f64 / rate as f64);
        self.flow.sent.fetch_add(length, Relaxed);
        Some(Ok(self.rest.split_to(length as usize)))
    }
}

/// Adapts the rate of a flow to the round trips to its receiver.
async fn follow_path(node: Arc<CloudNode>, peer: NodeId, flow: Arc<Flow>) {
    let mut shortest = Duration::MAX;
    let mut last_measured = Instant::now();
    let mut was_queued = false;
    let mut lateness = Duration::ZERO;
    loop {
        let tolerated = QUEUE_MAX + lateness * WAKE_UPS;
        let mut measurement = pin!(node.round_trip(peer));
        let mut patience = shortest.saturating_add(2 * tolerated);
        // The longer the queue, the later its measurement. So the rate must fall while that is still under way.
        let round_trip = loop {
            if let Ok(round_trip) = timeout(patience, &mut measurement).await {
                break round_trip;
            }
            flow.slow_down();
            patience = tolerated;
        };
        shortest = shortest.min(round_trip.unwrap_or(shortest));
        let interval = std::mem::replace(&mut last_measured, Instant::now()).elapsed();
        let rate = flow.rate.load(Relaxed);
        // A rate that the response does not use is not proven, and must not grow.
        let is_used = 2.0 * flow.sent.swap(0, Relaxed) as f64 >= rate as f64 * interval.as_secs_f64();
        let is_queued = round_trip.is_none_or(|time| time.saturating_sub(shortest) > tolerated);
        // A queue stays, while the delay on a busy machine comes and goes.
        if is_queued && was_queued {
            flow.slow_down();
        } else if is_used && !is_queued {
            let growth = OVERSHOOT.div_duration_f64(interval.max(OVERSHOOT));
            flow.rate.store(rate + (rate as f64 * growth) as u64, Relaxed);
        }
        was_queued = is_queued;
        let due = Instant::now() + if is_used { SHORT_PAUSE } else { LONG_PAUSE };
        sleep_until(due).await;
        lateness = due.elapsed().max(lateness / 2);
    }
}
