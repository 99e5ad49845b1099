//! Two stacks, joined by a wire that loses, doubles and reorders.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, Shutdown, SocketAddrV4};

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use super::*;

const MILLISECOND: u64 = SECOND / 1000;
const SERVER: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(127, 1, 0, 2), 80);

#[derive(Clone, Copy, Debug, Default)]
struct Weather {
    loss_percent: u64,
    doubles_percent: u64,
    jitter_ms: u64,
    /// The time that each byte keeps the link of its sender busy.
    nanos_per_byte: u64,
}

struct Pair {
    stacks: [Stack; 2],
    weather: Weather,
    dice: ChaCha8Rng,
    now: u64,
    alarm: Option<u64>,
    /// By the time of arrival, and a serial number.
    wire: BTreeMap<(u64, u64), Outgoing>,
    serial: u64,
    busy_until: [u64; 2],
    sent_bytes: usize,
    /// A line for each packet so far.
    log: Vec<String>,
}

impl Pair {
    fn new(weather: Weather, seed: u64) -> Self {
        let host = |last| Host::new(format!("n{last}"), Vec::new(), Ipv4Addr::new(127, 1, 0, last));
        let network = Network::new(vec![host(1), host(2)]);
        let stacks = [0, 1].map(|me| Stack::new(network.clone(), me));
        let dice = ChaCha8Rng::seed_from_u64(seed);
        Self {
            stacks,
            weather,
            dice,
            now: 0,
            alarm: None,
            wire: BTreeMap::new(),
            serial: 0,
            busy_until: [0; 2],
            sent_bytes: 0,
            log: Vec::new(),
        }
    }

    /// A connection from stack 0 to stack 1, made before the weather begins.
    fn connected(weather: Weather, seed: u64) -> (Self, [SocketId; 2]) {
        let mut pair = Self::new(Weather::default(), seed);
        let listener = pair.listen();
        let client = pair.dial();
        pair.run();
        let server = pair.stacks[1].accept(listener).unwrap();
        pair.weather = weather;
        (pair, [client, server])
    }

    fn listen(&mut self) -> SocketId {
        let listener = self.stacks[1].open(Protocol::Tcp);
        self.stacks[1].bind(listener, SERVER).unwrap();
        self.stacks[1].listen(listener, 1).unwrap();
        listener
    }

    fn dial(&mut self) -> SocketId {
        let client = self.stacks[0].open(Protocol::Tcp);
        assert_eq!(self.stacks[0].connect(client, SERVER), Err(Errno(libc::EINPROGRESS)));
        client
    }

    fn below(&mut self, bound: u64) -> u64 {
        self.dice.next_u64() % bound
    }

    /// Handles the next event. Returns false if there is none.
    fn step(&mut self) -> bool {
        for side in 0..2 {
            for Outgoing { to, packet } in self.stacks[side].take_packets() {
                let bytes = packet.encode();
                self.sent_bytes += bytes.len();
                self.busy_until[side] =
                    self.busy_until[side].max(self.now) + bytes.len() as u64 * self.weather.nanos_per_byte;
                let is_lost = self.below(100) < self.weather.loss_percent;
                self.log.push(log_line(self.now, side, &packet, is_lost));
                let copies =
                    if is_lost { 0 } else { 1 + u64::from(self.below(100) < self.weather.doubles_percent) };
                for _ in 0..copies {
                    self.serial += 1;
                    let at =
                        self.busy_until[side] + MILLISECOND * (1 + self.below(self.weather.jitter_ms + 1));
                    self.wire
                        .insert((at, self.serial), Outgoing { to, packet: Packet::decode(&bytes).unwrap() });
                }
            }
        }
        let arrival = self.wire.keys().next().map(|(at, _)| *at);
        let Some(next) =
            self.stacks.iter().filter_map(Stack::deadline).chain(arrival).chain(self.alarm).min()
        else {
            return false;
        };
        self.now = next;
        self.alarm.take_if(|at| *at == next);
        self.stacks.iter_mut().for_each(|stack| stack.advance(next));
        if arrival == Some(next) {
            let (_, Outgoing { to, packet }) = self.wire.pop_first().unwrap();
            self.stacks[to as usize].receive(1 - to, packet);
        }
        true
    }

    fn run(&mut self) {
        while self.step() {}
    }

    fn write(&mut self, side: usize, id: SocketId, bytes: &[u8]) -> usize {
        let length = self.stacks[side].room(id).unwrap_or(0).min(bytes.len());
        if length > 0 {
            self.stacks[side].write(id, &bytes[..length], false);
        }
        length
    }

    fn read(&mut self, side: usize, id: SocketId, bytes_max: usize) -> Result<Vec<u8>, Errno> {
        let bytes = self.stacks[side].peek(id, bytes_max)?.bytes;
        self.stacks[side].consume(id, bytes.len());
        Ok(bytes)
    }

    /// Lets this time pass.
    fn wait(&mut self, nanos: u64) {
        self.alarm = Some(self.now + nanos);
        while self.alarm.is_some() {
            self.step();
        }
    }

    /// Stack 0 sends its clock at fixed intervals. Returns how long each has taken, rounded up to an interval.
    fn stream(&mut self, [client, server]: [SocketId; 2], count: usize, interval: u64) -> Vec<u64> {
        let mut delays = Vec::new();
        let mut sent = 0;
        while delays.len() < count {
            if sent < count {
                self.write(0, client, &self.now.to_le_bytes());
                sent += 1;
            }
            self.wait(interval);
            let bytes = self.read(1, server, usize::MAX).unwrap_or_default();
            delays.extend(bytes.as_chunks().0.iter().map(|stamp| self.now - u64::from_le_bytes(*stamp)));
        }
        delays
    }

    fn retransmissions(&self) -> usize {
        self.log.iter().filter(|line| line.contains("again")).count()
    }

    /// Each side sends its text in random pieces, and reads at random moments. Returns what each has read.
    fn exchange(&mut self, ids: [SocketId; 2], texts: [&[u8]; 2]) -> [Vec<u8>; 2] {
        let mut unsent = texts;
        let mut read = [Vec::new(), Vec::new()];
        let mut has_end = [false; 2];
        let mut is_quiet = false;
        while has_end != [true; 2] {
            for side in 0..2 {
                let magnitude = 1 << self.below(18);
                let length = unsent[side].len().min(1 + self.below(magnitude) as usize);
                unsent[side] = &unsent[side][self.write(side, ids[side], &unsent[side][..length])..];
                if unsent[side].is_empty() {
                    let _ = self.stacks[side].shutdown(ids[side], Shutdown::Write);
                }
                if is_quiet || self.below(3) == 0 {
                    match self.read(side, ids[side], 100_000) {
                        Ok(bytes) if bytes.is_empty() => has_end[side] = true,
                        Ok(bytes) => read[side].extend(bytes),
                        Err(error) => assert_eq!(error, Errno(libc::EAGAIN)),
                    }
                }
            }
            is_quiet = !self.step();
            assert!(self.now < 10_000 * SECOND, "the transfer is stuck");
        }
        read
    }
}

fn log_line(now: u64, side: usize, packet: &Packet, is_lost: bool) -> String {
    let packet::Body::Segment(segment) = packet.header.body else { return packet.to_string() };
    let blocks: String =
        segment.blocks.iter().flatten().map(|it| format!(" {}..{}", it.start, it.end)).collect();
    format!(
        "{}us n{side} {:?} {}+{} ack {}{blocks}{}{}",
        now / 1000,
        segment.kind,
        segment.offset,
        packet.payload.len(),
        segment.acknowledged,
        if segment.is_resent { " again" } else { "" },
        if is_lost { " LOST" } else { "" },
    )
}

fn text(length: usize, seed: u64) -> Vec<u8> {
    let mut bytes = vec![0; length];
    ChaCha8Rng::seed_from_u64(seed).fill_bytes(&mut bytes);
    bytes
}

fn weather() -> impl Strategy<Value = Weather> {
    (0..25_u64, 0..30_u64, 0..300_u64).prop_map(|(loss_percent, doubles_percent, jitter_ms)| Weather {
        loss_percent,
        doubles_percent,
        jitter_ms,
        nanos_per_byte: 0,
    })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, rng_seed: RngSeed::Fixed(0), failure_persistence: None, ..Default::default() })]

    #[test]
    fn both_streams_arrive_whole_and_in_order_and_leave_no_state(
        weather in weather(), seed: u64, lengths in [0..700_000_usize, 0..3000_usize],
    ) {
        let (mut pair, ids) = Pair::connected(weather, seed);
        let texts = lengths.map(|length| text(length, seed));
        let read = pair.exchange(ids, [&texts[0], &texts[1]]);
        prop_assert!(read[1] == texts[0] && read[0] == texts[1]);
        pair.stacks.iter_mut().for_each(Stack::close_all);
        pair.run();
        prop_assert!(pair.stacks.iter().all(|stack| stack.sockets.is_empty() && stack.ends.is_empty()));
    }

    #[test]
    fn one_connect_makes_one_connection(weather in weather(), seed: u64) {
        let mut pair = Pair::new(Weather { loss_percent: weather.loss_percent / 2, ..weather }, seed);
        let listener = pair.listen();
        let client = pair.dial();
        pair.run();
        prop_assert_eq!(pair.stacks[0].connect(client, SERVER), Ok(()));
        prop_assert!(pair.stacks[1].accept(listener).is_ok());
        prop_assert_eq!(pair.stacks[1].accept(listener), Err(Errno(libc::EAGAIN)));
    }

    #[test]
    fn what_a_closed_socket_has_written_still_arrives(weather in weather(), seed: u64, length in 0..200_000_usize) {
        let (mut pair, [client, server]) = Pair::connected(weather, seed);
        let sent = text(length, seed);
        prop_assert_eq!(pair.write(0, client, &sent), length);
        pair.stacks[0].close(client);
        pair.run();
        prop_assert!(pair.read(1, server, length + 1) == Ok(sent));
        prop_assert_eq!(pair.read(1, server, 1), Ok(Vec::new()));
    }

    #[test]
    fn a_reader_gets_a_prefix_and_no_end_from_a_machine_that_has_lost_its_power(
        weather in weather(), seed: u64, steps in 0..8_usize,
    ) {
        let (mut pair, [client, server]) = Pair::connected(weather, seed);
        let sent = text(250_000, seed);
        pair.write(0, client, &sent);
        (0..steps).for_each(|_| _ = pair.step());
        pair.stacks[0].lose_power();
        pair.write(1, server, b"anybody there?");
        pair.run();
        let read = pair.read(1, server, sent.len());
        let last = match read {
            Ok(bytes) => {
                prop_assert!(!bytes.is_empty() && sent.starts_with(&bytes));
                pair.read(1, server, 1)
            }
            error => error,
        };
        prop_assert_eq!(last, Err(Errno(libc::ECONNRESET)));
    }
}

#[test]
fn a_slow_link_is_not_flooded_with_repetitions() {
    const ONE_MEGABIT_PER_SECOND: u64 = 8000;
    let (mut pair, ids) =
        Pair::connected(Weather { nanos_per_byte: ONE_MEGABIT_PER_SECOND, ..Weather::default() }, 0);
    let sent = text(4 << 20, 0);
    assert!(pair.exchange(ids, [&sent, &[]])[1] == sent);
    assert!(pair.sent_bytes < sent.len() * 11 / 10, "{} bytes", pair.sent_bytes);
}

/// With timeouts alone, each loss would hold back the hundred messages of the next 200 ms.
#[test]
fn a_loss_that_later_segments_show_is_repaired_within_a_few_round_trips() {
    let (mut pair, ids) = Pair::connected(Weather { loss_percent: 2, ..Weather::default() }, 0);
    let delays = pair.stream(ids, 2000, 2 * MILLISECOND);
    let late = delays.iter().filter(|delay| **delay > 20 * MILLISECOND).count();
    let lost = pair.log.iter().filter(|line| line.contains("Data") && line.contains("LOST")).count();
    assert!(lost > 20 && late < 20, "{late} are late after {lost} losses");
    assert!(pair.retransmissions() <= lost + 2, "{} for {lost} losses", pair.retransmissions());
}

#[test]
fn reordering_alone_causes_few_retransmissions() {
    for jitter_ms in [2, 20, 200] {
        let (mut pair, ids) = Pair::connected(Weather { jitter_ms, ..Weather::default() }, 0);
        pair.stream(ids, 2000, MILLISECOND / 2);
        // The jitter begins after the handshake, so the first flight may be taken for lost. It has four segments for each ms.
        let at_first = pair.retransmissions();
        assert!(at_first as u64 <= 4 * jitter_ms, "{at_first} with a jitter of {jitter_ms} ms");
        pair.stream(ids, 2000, MILLISECOND / 2);
        let later = pair.retransmissions() - at_first;
        assert!(later < 20, "{later} more with a jitter of {jitter_ms} ms");
    }
}

#[test]
fn the_loss_of_several_last_segments_needs_no_timeout() {
    let (mut pair, [client, server]) = Pair::connected(Weather::default(), 0);
    pair.write(0, client, b"head");
    pair.write(0, client, b"body");
    assert_eq!(pair.stacks[0].take_packets().len(), 2);
    pair.wait(100 * MILLISECOND);
    assert_eq!(pair.read(1, server, 100), Ok(b"headbody".into()));
}

/// This pins the model of TCP. A change of these packets changes the runs of servers, so it needs a new model version.
#[test]
fn the_packets_of_a_lossy_exchange_stay_as_they_are() {
    let weather = Weather { loss_percent: 25, doubles_percent: 5, jitter_ms: 3, nanos_per_byte: 0 };
    let (mut pair, ids) = Pair::connected(weather, 3);
    pair.stream(ids, 8, 2 * MILLISECOND);
    pair.write(1, ids[1], &text(100_000, 0));
    pair.stacks[1].close(ids[1]);
    pair.wait(5 * SECOND);
    assert_eq!(pair.read(0, ids[0], usize::MAX), Ok(text(100_000, 0)));
    pair.stacks[0].close(ids[0]);
    pair.run();
    assert_eq!(pair.log.join("\n"), include_str!("lossy_exchange.txt").trim_end());
}

/// The figures are those of tcp(7).
#[test]
fn a_silent_peer_is_given_up_when_linux_would() {
    let silence = Weather { loss_percent: 100, ..Weather::default() };
    let seconds_until_timeout = |mut pair: Pair, id| {
        let began = pair.now;
        pair.run();
        assert_eq!(pair.stacks[0].take_error(id), Some(Errno(libc::ETIMEDOUT)));
        (pair.now - began + SECOND / 2) / SECOND
    };

    let mut pair = Pair::new(silence, 0);
    let client = pair.dial();
    assert_eq!(seconds_until_timeout(pair, client), 127);

    let (mut pair, [client, _]) = Pair::connected(silence, 0);
    pair.write(0, client, b"x");
    assert_eq!(seconds_until_timeout(pair, client), 924);

    let (mut pair, [client, _]) = Pair::connected(silence, 0);
    pair.stacks[0]
        .options(client)
        .set((libc::IPPROTO_TCP, libc::TCP_USER_TIMEOUT), 5000_i32.to_le_bytes().into());
    pair.write(0, client, b"x");
    assert_eq!(seconds_until_timeout(pair, client), 5);

    let (mut pair, [client, _]) = Pair::connected(silence, 0);
    pair.stacks[0].options(client).set((libc::SOL_SOCKET, libc::SO_KEEPALIVE), 1_i32.to_le_bytes().into());
    assert_eq!(seconds_until_timeout(pair, client), 7200 + 9 * 75);
}

#[test]
fn a_reader_that_takes_an_hour_loses_nothing() {
    let (mut pair, [client, server]) = Pair::connected(Weather::default(), 0);
    let sent = text(1 << 20, 0);
    pair.write(0, client, &sent);
    while pair.now < 3600 * SECOND {
        assert!(pair.step());
    }
    assert!(pair.exchange([client, server], [&[], &[]])[1] == sent);
}

#[test]
fn a_port_of_localhost_leads_to_the_machine_that_has_it() {
    let mut pair = Pair::new(Weather::default(), 0);
    let localhost = SocketAddrV4::new(Ipv4Addr::LOCALHOST, 80);
    let mut listeners = Vec::new();
    // Once stack 0 has the port itself, its connections stay there.
    for side in [1, 0] {
        let listener = pair.stacks[side].open(Protocol::Tcp);
        pair.stacks[side].bind(listener, localhost).unwrap();
        pair.stacks[side].listen(listener, 1).unwrap();
        listeners.push(listener);
        let client = pair.stacks[0].open(Protocol::Tcp);
        let _ = pair.stacks[0].connect(client, localhost);
        pair.run();
        assert!(pair.stacks[side].accept(listener).is_ok());
    }
    assert!(pair.stacks[1].accept(listeners[0]).is_err());
}

#[test]
fn a_packet_shows_its_kind_its_ports_and_its_text() {
    let (mut pair, [client, _]) = Pair::connected(Weather::default(), 0);
    pair.write(0, client, b"SET a\r\n\0\x01b");
    assert_eq!(
        pair.stacks[0].take_packets()[0].packet.to_string(),
        "Data :32768\u{2192}:80 SET a\u{21b5}\u{b7}b"
    );
}

#[test]
fn a_connection_that_a_delayed_syn_opens_after_a_reboot_is_reset() {
    let mut pair = Pair::new(Weather::default(), 0);
    let listener = pair.listen();
    let client = pair.dial();
    let syn = pair.stacks[0].take_packets()[0].packet.encode();
    pair.stacks[1].receive(0, Packet::decode(&syn).unwrap());
    pair.run();
    let server = pair.stacks[1].accept(listener).unwrap();
    pair.write(1, server, b"old");
    pair.run();
    assert_eq!(pair.read(0, client, 9).unwrap(), b"old");

    pair.stacks[1] = Stack::new(pair.stacks[1].network.clone(), 1);
    pair.stacks[1].advance(pair.now);
    let listener = pair.listen();
    pair.stacks[1].receive(0, Packet::decode(&syn).unwrap());
    pair.run();
    assert!(pair.stacks[1].accept(listener).is_err());
    assert_eq!(pair.read(0, client, 9), Err(Errno(libc::ECONNRESET)));
}
