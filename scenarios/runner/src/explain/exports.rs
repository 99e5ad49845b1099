//! A trace as a page, and in the formats of other tools.

use std::fmt::Write;

use seedbed_contract::Time;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use serde_json::json;

use super::event::{Event, Sort};
use super::trace::Trace;
use crate::common::text::cut;

/// Mermaid refuses more than 50,000 characters.
const MERMAID_LINES: usize = 100;

fn one_line(text: &str) -> String {
    text.replace(char::is_control, " ")
}

impl Trace {
    /// One page that makes no requests. `command` repeats the run.
    #[must_use]
    pub fn html(&self, command: &str) -> String {
        let Self { nodes, violation, first, events, focus, story, .. } = self;
        let data = json!({ "nodes": nodes, "violation": violation, "headline": self.headline(), "first": first, "events": events, "command": command, "summary": self.summary(), "focus": focus, "story": story, "healing": self.healing, "has_programs": self.has_programs });
        let data = data.to_string().replace('<', "\\u003c");
        format!(
            "{}<script id=\"data\" type=\"application/json\">{data}</script>\n<script type=\"module\">{}</script>\n",
            include_str!("incident.html"),
            include_str!("incident.js")
        )
    }

    /// A sequence diagram of the last events up to the violation, without the routine ones.
    #[must_use]
    pub fn mermaid(&self) -> String {
        let plain = |text: &str| -> String {
            let letter =
                |c: char| if "#;<>&%$`\\".contains(c) { format!("#{};", u32::from(c)) } else { c.into() };
            cut(one_line(text), 80).chars().map(letter).collect()
        };
        let mut text = String::from("sequenceDiagram\n");
        for (node, name) in self.nodes.iter().enumerate() {
            let _ = writeln!(text, "    participant n{node} as {name}");
        }
        let all = format!("    Note over n0,n{}:", self.nodes.len() - 1);
        let end = self.events.iter().rposition(|it| it.is_cause).map_or(usize::MAX, |last| last + 1);
        let shown: Vec<_> =
            self.events.iter().take(end).filter(|it| !it.is_routine && it.sort != Sort::OtherInput).collect();
        let (earlier, shown) = shown.split_at(shown.len().saturating_sub(MERMAID_LINES));
        if !earlier.is_empty() {
            let _ = writeln!(text, "{all} of earlier events, only the last faults are shown");
        }
        let faults: Vec<_> = earlier.iter().filter(|it| it.sort == Sort::Fault).rev().take(10).collect();
        for Event { at, node, from, sort, text: said, .. } in faults.into_iter().rev().chain(shown) {
            let _ = match from {
                Some(from) => writeln!(text, "    n{from}->>n{node}: {}", plain(said)),
                None => writeln!(text, "    Note over n{node}: {} {sort} {}", Time(*at), plain(said)),
            };
        }
        text + &self
            .violation
            .as_ref()
            .map_or_else(String::new, |it| format!("{all} violates {}\n", plain(it)))
    }

    /// A log with vector clocks. Its first line is the pattern that reads it.
    #[must_use]
    pub fn shiviz(&self) -> String {
        let mut text = String::from("(?<host>\\S*) (?<clock>{.*})\\n(?<event>.*)\n\n");
        let (mut latest, mut clocks) =
            (vec![OrderedMap::<&str, u64>::new(); self.nodes.len()], Vec::<OrderedMap<_, _>>::new());
        for event in &self.events {
            let (clock, name) = (&mut latest[event.node], &self.nodes[event.node]);
            for (node, count) in event.origin.iter().flat_map(|origin| &clocks[*origin]) {
                let known = clock.entry(*node).or_default();
                *known = u64::max(*known, *count);
            }
            *clock.entry(name).or_default() += 1;
            let _ = writeln!(text, "{name} {}\n{}", json!(clock), one_line(&event.to_string()));
            clocks.push(clock.clone());
        }
        text
    }

    /// Perfetto's protobuf: a track for each node, an instant for each event, a flow for each message.
    #[must_use]
    pub fn perfetto(&self) -> Vec<u8> {
        // Postcard's integers are protobuf's varints.
        let number = |field: u64, value: u64| postcard::to_vec(&(field << 3, value)).unwrap_or_default();
        let bytes = |field: u64, value: &[u8]| postcard::to_vec(&(field << 3 | 2, value)).unwrap_or_default();
        let flow =
            |id: usize| postcard::to_vec(&(47_u64 << 3 | 1, (id as u64).to_le_bytes())).unwrap_or_default();
        let received = self
            .events
            .iter()
            .enumerate()
            .filter_map(|(index, event)| Some([(event.origin?, index), (index, index)]));
        let (flows, mut file) = (received.flatten().collect::<OrderedSet<_>>(), Vec::new());
        for (name, track) in self.nodes.iter().zip(1..) {
            // TracePacket.track_descriptor { uuid, name }
            file.extend(bytes(1, &bytes(60, &[number(1, track), bytes(2, name.as_bytes())].concat())));
        }
        for (index, event) in self.events.iter().enumerate() {
            // TrackEvent { type: INSTANT, track_uuid, name, flow_ids }
            let mut inner =
                [number(9, 3), number(11, event.node as u64 + 1), bytes(23, event.text.as_bytes())].concat();
            inner.extend(flows.range((index, 0)..(index + 1, 0)).flat_map(|(_, id)| flow(*id)));
            // TracePacket { timestamp, trusted_packet_sequence_id, track_event }
            file.extend(bytes(1, &[number(8, event.at), number(10, 1), bytes(11, &inner)].concat()));
        }
        file
    }

    /// Each message that arrives as a UDP packet with its text. Node 0 is 10.0.0.1.
    #[must_use]
    pub fn pcapng(&self) -> Vec<u8> {
        let block = |kind: u32, words: &[u32], data: &[u8]| {
            let length = (12 + 4 * words.len() + data.len().next_multiple_of(4)) as u32;
            let mut block: Vec<u8> = [kind, length]
                .iter()
                .chain(words)
                .flat_map(|word| word.to_le_bytes())
                .chain(data.iter().copied())
                .collect();
            block.resize(length as usize - 4, 0);
            block.extend(length.to_le_bytes());
            block
        };
        // The section header, and an interface for raw IPv4.
        let mut file =
            [block(0x0a0d_0d0a, &[0x1a2b_3c4d, 1, u32::MAX, u32::MAX], &[]), block(1, &[228, 0], &[])]
                .concat();
        for (event, from) in self.events.iter().filter_map(|event| Some((event, event.from?))) {
            let (length, micros) = (28 + event.text.len() as u16, event.at / 1000);
            let mut head = [
                0x4500,
                length,
                0,
                0,
                0x4011,
                0,
                0x0a00,
                from as u16 + 1,
                0x0a00,
                event.node as u16 + 1,
                49_999,
                49_999,
                length - 20,
                0,
            ];
            // The bounds on nodes and text keep the sum within 16 bits.
            head[5] = !head[..10].iter().sum::<u16>();
            let packet: Vec<u8> =
                head.into_iter().flat_map(u16::to_be_bytes).chain(event.text.bytes()).collect();
            file.extend(block(
                6,
                &[0, (micros >> 32) as u32, micros as u32, length.into(), length.into()],
                &packet,
            ));
        }
        file
    }
}
