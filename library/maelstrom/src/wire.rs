//! The lines that programs read and write: `{"src": "n1", "dest": "n2", "body": {...}}`.

use std::borrow::Cow;

use seedbed_contract::NodeId;
use seedbed_library::library::Data;
use seedbed_runner::workload::maelstrom::SERVICES;
use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

/// Begins the text that stands for a whole number of more than 64 bits.
const BIG: &str = "<integer>";

/// Who sends or gets a message.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Party {
    Node(NodeId),
    Client(u32),
    Service(&'static str),
}

impl Party {
    pub(crate) fn named(name: &str, nodes: u32) -> Option<Self> {
        let number = |prefix| {
            name.strip_prefix(prefix)?.parse::<u32>().ok().filter(|number| name[1..] == number.to_string())
        };
        let node = number('n').filter(|node| *node < nodes).map(|node| Self::Node(NodeId(node)));
        let service = SERVICES.into_iter().find(|service| *service == name).map(Self::Service);
        node.or(service).or_else(|| number('c').map(Self::Client))
    }
}

impl std::fmt::Display for Party {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Node(node) => write!(f, "n{}", node.0),
            Self::Client(client) => write!(f, "c{client}"),
            Self::Service(name) => f.write_str(name),
        }
    }
}

/// A line that a program has written.
#[derive(Debug)]
pub(crate) struct Envelope<'a> {
    /// It may be another than the writer: a node can forward the request of a client as it is.
    pub(crate) src: Party,
    pub(crate) dest: Party,
    /// An object, exactly as it was written.
    pub(crate) body: &'a str,
}

#[derive(Deserialize)]
struct Written<'a> {
    #[serde(borrow)]
    src: Cow<'a, str>,
    #[serde(borrow)]
    dest: Cow<'a, str>,
    #[serde(borrow)]
    body: &'a RawValue,
}

impl<'a> Envelope<'a> {
    /// # Errors
    /// What the program has done wrong, as the rest of a sentence.
    pub(crate) fn read(line: &'a [u8], nodes: u32) -> Result<Self, String> {
        let is_object = line.trim_ascii_start().starts_with(b"{");
        let Written { src, dest, body } = match serde_json::from_slice(line) {
            Ok(written) if is_object => written,
            Err(error) if is_object && error.is_data() => {
                return Err(format!("has printed JSON that is not a message ({error})"));
            }
            _ => {
                return Err(
                    "has printed something else than one JSON object. Logs belong on standard error".into()
                );
            }
        };
        let party = |field, name: &str| {
            Party::named(name, nodes).ok_or_else(|| {
                let known =
                    format!("n0 to n{}, the clients, and the services {}", nodes - 1, SERVICES.join(", "));
                format!("has named an unknown node as `{field}`. There are {known}")
            })
        };
        if !body.get().starts_with('{') {
            return Err("has printed a message whose `body` is not an object".into());
        }
        Ok(Self { src: party("src", &src)?, dest: party("dest", &dest)?, body: body.get() })
    }

    /// The bytes for the network: the body, and before it the sender, unless that is the writer.
    pub(crate) fn for_network(&self, writer: NodeId) -> Vec<u8> {
        if self.src == Party::Node(writer) { self.body.into() } else { in_the_name_of(&self.src, self.body) }
    }
}

/// The bytes for the network of a message that a node passes on.
pub(crate) fn in_the_name_of(src: &dyn std::fmt::Display, body: &str) -> Vec<u8> {
    format!("{src} {body}").into()
}

/// The sender that a message of the network names, and its body.
pub(crate) fn of_network(bytes: &[u8]) -> (Option<&str>, &str) {
    let text = str::from_utf8(bytes).unwrap_or_default();
    match text.split_once(' ').filter(|_| !text.starts_with('{')) {
        Some((src, body)) => (Some(src), body),
        None => (None, text),
    }
}

/// A message of the network in words, with its type first.
pub(crate) fn describe(bytes: &[u8]) -> String {
    let (src, body) = of_network(bytes);
    let body =
        read_body(body).map_or_else(|_| body.into(), |body| write_exactly(&format!("{:?}", Data::of(&body))));
    src.map_or_else(|| body.clone(), |src| format!("{body} in the name of {src}"))
}

/// A line for a program. `id` counts its lines.
pub(crate) fn line(id: u64, src: &dyn std::fmt::Display, dest: NodeId, body: &str) -> String {
    format!("{{\"id\":{id},\"src\":\"{src}\",\"dest\":\"{}\",\"body\":{body}}}\n", Party::Node(dest))
}

/// Reads a body. A whole number of more than 64 bits becomes a text, because it would lose its last digits as a number, and two
/// different ids would seem equal.
pub(crate) fn read_body(body: &str) -> serde_json::Result<Value> {
    let is_of_number = |letter: char| letter.is_ascii_digit() || "-+.eE".contains(letter);
    let (mut exact, mut rest) = (String::with_capacity(body.len()), body);
    while let Some(start) =
        rest.find(|letter: char| letter == '"' || letter == '-' || letter.is_ascii_digit())
    {
        let (before, token) = rest.split_at(start);
        let length = match token.starts_with('"') {
            true => length_of_text(token),
            false => token.find(|letter| !is_of_number(letter)).unwrap_or(token.len()),
        };
        let (token, behind) = token.split_at(length);
        let is_whole = token.trim_start_matches('-').bytes().all(|byte| byte.is_ascii_digit());
        exact += before;
        match is_whole && token.parse::<i64>().is_err() && token.parse::<u64>().is_err() {
            true => exact += &format!("\"{BIG}{token}\""),
            false => exact += token,
        }
        rest = behind;
    }
    serde_json::from_str(&(exact + rest))
}

/// The bytes of the text that begins here, with both quotes.
fn length_of_text(json: &str) -> usize {
    let mut is_escaped = false;
    let is_end = |byte: u8| {
        let is_end = byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        is_end
    };
    json.bytes().skip(1).position(is_end).map_or(json.len(), |last| last + 2)
}

/// Turns the texts that [`read_body`] has made back into numbers.
pub(crate) fn write_exactly(json: &str) -> String {
    let mark = format!("\"{BIG}");
    let mut pieces = json.split(&mark);
    let first = pieces.next().unwrap_or_default().to_owned();
    pieces.fold(first, |json, piece| match piece.split_once('"') {
        Some((digits, rest)) if digits.trim_start_matches('-').bytes().all(|byte| byte.is_ascii_digit()) => {
            json + digits + rest
        }
        _ => json + &mark + piece,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn big_numbers_keep_their_digits() {
        let body = r#"{"a":"say \"123456789012345678901234\"","b":[-340282366920938463463374607431768211455,1.5,true],"c":7}"#;
        let read = read_body(body).unwrap();
        assert_ne!(read, read_body(&body.replace("455", "454")).unwrap());
        assert_eq!(write_exactly(&read.to_string()), body);
    }

    #[test]
    fn a_line_names_known_parties_and_has_an_object_as_its_body() {
        let read = |line: &str| Envelope::read(line.as_bytes(), 3).map(|it| (it.src, it.dest));
        assert_eq!(
            read(r#"{"src":"c4","dest":"n2","body":{}}"#),
            Ok((Party::Client(4), Party::Node(NodeId(2))))
        );
        for (line, why) in [
            ("hello", "something else than one JSON object"),
            (r#"["n0","n1",{}]"#, "something else than one JSON object"),
            (r#"{"src":"n0","dest":"n1","body":{}}{}"#, "something else than one JSON object"),
            (r#"{"src":"n0","body":{}}"#, "missing field `dest`"),
            (r#"{"src":"n0","dest":"n3","body":{}}"#, "unknown node as `dest`"),
            (r#"{"src":"n00","dest":"n1","body":{}}"#, "unknown node as `src`"),
            (r#"{"src":"n0","dest":"n1","body":5}"#, "is not an object"),
        ] {
            assert!(read(line).is_err_and(|told| told.contains(why)), "{line}");
        }
    }

    #[test]
    fn a_forwarded_request_keeps_its_client() {
        let envelope = Envelope::read(br#"{"src":"c4","dest":"n2","body":{"type": "read"}}"#, 3).unwrap();
        assert_eq!(describe(&envelope.for_network(NodeId(0))), "read in the name of c4");
    }
}
