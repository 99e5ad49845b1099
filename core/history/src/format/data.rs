//! Reads EDN and JSON: both are lists, maps, texts, numbers and words, and here commas are blanks in either.

use std::borrow::Cow;

/// One value, followed by all values in it.
#[derive(Clone, Copy, Debug)]
struct Node {
    kind: Kind,
    /// Where it stands among the bytes.
    start: u32,
    end: u32,
    /// The number of nodes that belong to it, itself included.
    size: u32,
    /// Where its tag begins, such as `#inst`; or [`NO_TAG`].
    tag: u32,
}

const NO_TAG: u32 = u32::MAX;

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Kind {
    Nil,
    /// A symbol, a keyword, `true`.
    Word,
    Number,
    Text,
    /// A text with backslashes.
    Escaped,
    /// A list or a vector.
    List,
    Set,
    Map,
}

/// Why no value was read.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Fault {
    /// The bytes end before it does.
    Short,
    /// It is wrong, at this place.
    Wrong(usize, &'static str),
}

/// Reads one value after the other, without new memory for each.
#[derive(Clone, Debug, Default)]
pub(super) struct Form {
    nodes: Vec<Node>,
    /// Whether a colon follows each key of a map. The first map tells.
    is_json: Option<bool>,
}

/// The deepest nesting.
const DEPTH_MAX: usize = 64;

impl Form {
    /// Reads the value that begins here, and tells where it ends.
    pub(super) fn read(&mut self, bytes: &[u8], at: usize) -> Result<usize, Fault> {
        self.nodes.clear();
        self.value(bytes, at, 0)
    }

    /// The value that was read last. There is none if `#_` stood before it.
    pub(super) fn item<'a>(&'a self, bytes: &'a [u8]) -> Option<Item<'a>> {
        (!self.nodes.is_empty()).then_some(Item { bytes, nodes: &self.nodes })
    }

    pub(super) fn is_json(&self) -> bool {
        self.is_json == Some(true)
    }

    fn value(&mut self, bytes: &[u8], at: usize, depth: usize) -> Result<usize, Fault> {
        if depth > DEPTH_MAX {
            return Err(Fault::Wrong(at, "the values are nested too deeply"));
        }
        let start = skip_blanks(bytes, at);
        let first = *bytes.get(start).ok_or(Fault::Short)?;
        match first {
            b'{' => self.nested(bytes, start, Kind::Map, depth),
            b'[' | b'(' => self.nested(bytes, start, Kind::List, depth),
            b'"' => self.text(bytes, start),
            b'#' => self.tagged(bytes, start, depth),
            b'}' | b']' | b')' => Err(Fault::Wrong(start, "this closing bracket has no opening bracket")),
            _ => self.atom(bytes, start),
        }
    }

    fn nested(&mut self, bytes: &[u8], start: usize, kind: Kind, depth: usize) -> Result<usize, Fault> {
        let node = self.nodes.len();
        self.nodes.push(Node { kind, start: start as u32, end: 0, size: 0, tag: NO_TAG });
        let (mut at, mut is_key) = (start + 1, kind == Kind::Map);
        loop {
            at = skip_blanks(bytes, at);
            match bytes.get(at) {
                None => return Err(Fault::Short),
                Some(b'}' | b']' | b')') => break,
                Some(_) => {
                    let before = self.nodes.len();
                    at = self.value(bytes, at, depth + 1)?;
                    // What follows `#_` is left out.
                    if self.nodes.len() == before {
                        continue;
                    }
                    if is_key {
                        at = self.colon(bytes, at, self.nodes[before].kind)?;
                    }
                    is_key ^= kind == Kind::Map;
                }
            }
        }
        if !matches!([bytes[start], bytes[at]], [b'{', b'}'] | [b'[', b']'] | [b'(', b')']) {
            return Err(Fault::Wrong(at, "this closing bracket has no opening bracket"));
        }
        if kind == Kind::Map && !is_key {
            return Err(Fault::Wrong(at, "a key has no value"));
        }
        (self.nodes[node].end, self.nodes[node].size) = (at as u32 + 1, (self.nodes.len() - node) as u32);
        Ok(at + 1)
    }

    /// Passes the colon after a key, in JSON.
    fn colon(&mut self, bytes: &[u8], at: usize, key: Kind) -> Result<usize, Fault> {
        if !*self.is_json.get_or_insert(matches!(key, Kind::Text | Kind::Escaped)) {
            return Ok(at);
        }
        let at = skip_blanks(bytes, at);
        match bytes.get(at) {
            None => Err(Fault::Short),
            Some(b':') => Ok(at + 1),
            Some(_) => Err(Fault::Wrong(at, "expected a colon after the key")),
        }
    }

    fn text(&mut self, bytes: &[u8], start: usize) -> Result<usize, Fault> {
        let (mut at, mut kind) = (start + 1, Kind::Text);
        loop {
            match bytes.get(at) {
                None => return Err(Fault::Short),
                Some(b'"') => break,
                Some(b'\\') => (at, kind) = (at + 2, Kind::Escaped),
                Some(_) => at += 1,
            }
        }
        self.nodes.push(Node { kind, start: start as u32 + 1, end: at as u32, size: 1, tag: NO_TAG });
        Ok(at + 1)
    }

    /// `#{...}` is a set, `#_` leaves out what follows, and any other tag says what the value after it is.
    fn tagged(&mut self, bytes: &[u8], start: usize, depth: usize) -> Result<usize, Fault> {
        match bytes.get(start + 1) {
            None => Err(Fault::Short),
            Some(b'{') => self.nested(bytes, start + 1, Kind::Set, depth),
            // `##Inf`
            Some(b'#') => self.atom(bytes, start),
            Some(b'_') => {
                let before = self.nodes.len();
                let end = self.value(bytes, start + 2, depth + 1)?;
                self.nodes.truncate(before);
                Ok(end)
            }
            Some(_) => {
                let node = self.nodes.len();
                let end = self.value(bytes, word_end(bytes, start)?, depth + 1)?;
                let tagged = self.nodes.get_mut(node).ok_or(Fault::Wrong(start, "a tag has no value"))?;
                tagged.tag = start as u32;
                Ok(end)
            }
        }
    }

    fn atom(&mut self, bytes: &[u8], start: usize) -> Result<usize, Fault> {
        // A character of EDN can be one that ends other words: `\(`.
        let is_character = bytes[start] == b'\\';
        let end = word_end(bytes, if is_character { bytes.len().min(start + 2) } else { start })?;
        let kind = match &bytes[start..end] {
            [] => return Err(Fault::Wrong(start, "this is neither EDN nor JSON")),
            [b':', ..] => Kind::Word,
            [b'0'..=b'9', ..] | [b'-' | b'+', b'0'..=b'9', ..] => Kind::Number,
            b"nil" | b"null" => Kind::Nil,
            b"true" | b"false" | b"NaN" | b"Infinity" | b"-Infinity" => Kind::Word,
            _ if self.is_json() => return Err(Fault::Wrong(start, "this word is not a JSON value")),
            _ => Kind::Word,
        };
        self.nodes.push(Node { kind, start: start as u32, end: end as u32, size: 1, tag: NO_TAG });
        Ok(end)
    }
}

/// Whether each byte ends a word.
const ENDS: [bool; 256] = {
    let (mut ends, mut byte) = ([false; 256], 0);
    while byte < 256 {
        ends[byte] =
            matches!(byte as u8, 0..=b' ' | b',' | b';' | b'"' | b'{' | b'}' | b'[' | b']' | b'(' | b')');
        byte += 1;
    }
    ends
};

fn word_end(bytes: &[u8], start: usize) -> Result<usize, Fault> {
    let length = bytes[start..].iter().position(|byte| ENDS[usize::from(*byte)]);
    length.map(|length| start + length).ok_or(Fault::Short)
}

/// Passes blanks, commas and comments.
pub(super) fn skip_blanks(bytes: &[u8], mut at: usize) -> usize {
    while let Some(byte) = bytes.get(at) {
        match byte {
            0..=b' ' | b',' => at += 1,
            b';' => at += bytes[at..].iter().take_while(|byte| !matches!(byte, b'\n' | b'\r')).count(),
            _ => break,
        }
    }
    at
}

/// A value that was read.
#[derive(Clone, Copy, Debug)]
pub(super) struct Item<'a> {
    bytes: &'a [u8],
    nodes: &'a [Node],
}

impl<'a> Item<'a> {
    pub(super) fn kind(&self) -> Kind {
        self.nodes[0].kind
    }

    /// Where it begins.
    pub(super) fn start(&self) -> usize {
        self.nodes[0].start as usize
    }

    /// Where it ends.
    pub(super) fn end(&self) -> usize {
        self.nodes[0].end as usize
    }

    pub(super) fn is_text(&self) -> bool {
        matches!(self.kind(), Kind::Text | Kind::Escaped)
    }

    /// Its bytes; of a text those between its quotes.
    pub(super) fn bytes(&self) -> &'a [u8] {
        &self.bytes[self.start()..self.end()]
    }

    /// Its bytes without the colon of a keyword.
    pub(super) fn name(&self) -> &'a [u8] {
        let bytes = self.bytes();
        bytes.strip_prefix(b":").unwrap_or(bytes)
    }

    /// The values of a list; the keys and values of a map in turn; none of others.
    pub(super) fn inner(&self) -> impl Iterator<Item = Self> + Clone + use<'a> {
        let (bytes, mut nodes) = (self.bytes, &self.nodes[1..self.nodes[0].size as usize]);
        std::iter::from_fn(move || {
            let (item, rest) = nodes.split_at_checked(nodes.first()?.size as usize)?;
            nodes = rest;
            Some(Self { bytes, nodes: item })
        })
    }

    /// The values of a list of two.
    pub(super) fn pair(&self) -> Option<(Self, Self)> {
        let mut inner = self.inner();
        match (self.kind(), inner.next(), inner.next(), inner.next()) {
            (Kind::List, Some(first), Some(second), None) => Some((first, second)),
            _ => None,
        }
    }

    /// The values of a list of three.
    pub(super) fn triple(&self) -> Option<[Self; 3]> {
        let mut inner = self.inner();
        let values = [inner.next()?, inner.next()?, inner.next()?];
        (self.kind() == Kind::List && inner.next().is_none()).then_some(values)
    }

    /// Its tag, such as `#inst`.
    pub(super) fn tag(&self) -> Option<&'a [u8]> {
        let start = Some(self.nodes[0].tag).filter(|tag| *tag != NO_TAG)? as usize;
        Some(&self.bytes[start..word_end(self.bytes, start).ok()?])
    }

    /// The keys of a map, each with its value.
    pub(super) fn fields(&self) -> impl Iterator<Item = (Self, Self)> + use<'a> {
        let mut inner = self.inner();
        std::iter::from_fn(move || Some((inner.next()?, inner.next()?)))
    }

    /// The value, unless it is `nil`.
    pub(super) fn some(self) -> Option<Self> {
        Some(self).filter(|item| item.kind() != Kind::Nil)
    }

    /// Its beginning as it is written, for a message.
    pub(super) fn written(&self) -> Cow<'a, str> {
        const SHOWN_MAX: usize = 60;
        let bytes = self.bytes();
        String::from_utf8_lossy(&bytes[..bytes.len().min(SHOWN_MAX)])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<usize, Fault> {
        Form::default().read(text.as_bytes(), 0)
    }

    #[test]
    fn what_is_cut_off_is_told_apart_from_what_is_wrong() {
        let whole = "{:a [1 \"x\"] :b #{2}}";
        for end in 0..whole.len() {
            assert_eq!(read(&whole[..end]), Err(Fault::Short), "{}", &whole[..end]);
        }
        for (wrong, at) in [("]", 0), ("{:a}", 3), (r#"{"a" 1}"#, 5), ("[1}", 2), (r#"{"a": None}"#, 6)] {
            assert!(matches!(read(wrong), Err(Fault::Wrong(place, _)) if place == at), "{wrong}");
        }
        assert!(matches!(read(&"[".repeat(1000)), Err(Fault::Wrong(..))));
    }
}
