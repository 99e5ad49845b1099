//! Graphs as GML text. They are translated into GraphML, so that both formats follow the same rules.
//!
//! GML is a list of keys with values. A value is a number, a text in quotes, or another such list in brackets.

use std::fmt::Write;

use seedbed_contract::ordered::OrderedSet;

use super::{TopologyError, excerpt, malformed};

/// Whether a text has the form of GML: `graph [`, perhaps after keys such as `Creator` and `Version`.
pub(crate) fn is_gml(text: &str) -> bool {
    const KEYS_BEFORE_MAX: usize = 8;
    let mut tokens = Tokens::new(text);
    for _ in 0..=KEYS_BEFORE_MAX {
        match (tokens.next(), tokens.next()) {
            (Ok(Some(Token::Word(key))), Ok(Some(Token::Open))) => return key == "graph",
            // A graph in DOT can have `graph [` after its first brace.
            (Ok(Some(Token::Word(word))), _) | (_, Ok(Some(Token::Word(word)))) if word.contains('{') => {
                break;
            }
            (Ok(Some(Token::Word(_))), Ok(Some(Token::Word(_) | Token::Quoted(_)))) => {}
            _ => break,
        }
    }
    false
}

/// Lets `read` read the first graph of a text as GraphML. Each node, edge and attribute stays in its line, so errors name the right
/// one.
pub(crate) fn read_as_graphml<T>(
    text: &str,
    read: impl FnOnce(&str) -> Result<T, TopologyError>,
) -> Result<T, TopologyError> {
    read(&translate(text)?).map_err(|error| match error {
        TopologyError::Malformed { line, problem, .. } => malformed(line, 1, problem),
        other => other,
    })
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Token<'a> {
    Word(&'a str),
    Quoted(&'a str),
    Open,
    Close,
}

struct Tokens<'a> {
    rest: &'a str,
    line: u32,
}

/// A key with its value. The value is `None` for a list, whose own keys come next.
struct Pair<'a> {
    line: u32,
    key: &'a str,
    value: Option<&'a str>,
}

impl<'a> Tokens<'a> {
    fn new(text: &'a str) -> Self {
        Self { rest: text.trim_start_matches('\u{feff}'), line: 1 }
    }

    fn take(&mut self, length: usize) -> &'a str {
        let (taken, rest) = self.rest.split_at(length);
        self.line += taken.matches('\n').count() as u32;
        self.rest = rest;
        taken
    }

    fn next(&mut self) -> Result<Option<Token<'a>>, TopologyError> {
        loop {
            self.take(self.rest.len() - self.rest.trim_start().len());
            if !self.rest.starts_with('#') {
                break;
            }
            self.take(self.rest.find('\n').unwrap_or(self.rest.len()));
        }
        let Some(first) = self.rest.chars().next() else { return Ok(None) };
        Ok(Some(match first {
            '[' | ']' => {
                self.take(1);
                if first == '[' { Token::Open } else { Token::Close }
            }
            '"' => {
                let length =
                    self.rest[1..].find('"').ok_or_else(|| self.wrong("a text in quotes does not end"))?;
                Token::Quoted(&self.take(length + 2)[1..=length])
            }
            _ => {
                let is_end = |letter: char| letter.is_whitespace() || "[]\"".contains(letter);
                Token::Word(self.take(self.rest.find(is_end).unwrap_or(self.rest.len())))
            }
        }))
    }

    /// The next pair of the list that is open, or `None` at its end.
    fn pair(&mut self) -> Result<Option<Pair<'a>>, TopologyError> {
        let is_key = |word: &str| word.starts_with(|first: char| first.is_alphabetic() || first == '_');
        let key = match self.next()? {
            Some(Token::Close) => return Ok(None),
            Some(Token::Word(key)) if is_key(key) => key,
            Some(Token::Word(text) | Token::Quoted(text)) => {
                return Err(self.wrong(format!("expected a key or `]`, found {:?}", excerpt(text))));
            }
            Some(Token::Open) => return Err(self.wrong("expected a key before `[`")),
            None => return Err(self.wrong("the text ends, expected `]`")),
        };
        let line = self.line;
        match self.next()? {
            Some(Token::Word(value) | Token::Quoted(value)) => {
                Ok(Some(Pair { line, key, value: Some(value) }))
            }
            Some(Token::Open) => Ok(Some(Pair { line, key, value: None })),
            Some(Token::Close) | None => Err(self.wrong(format!("the key {:?} has no value", excerpt(key)))),
        }
    }

    /// Reads the list that is open to its end. Returns its pairs, without inner lists such as `graphics`.
    fn plain_pairs(&mut self) -> Result<Vec<Pair<'a>>, TopologyError> {
        let (mut pairs, mut depth) = (Vec::new(), 0_usize);
        loop {
            match self.pair()? {
                None if depth == 0 => return Ok(pairs),
                None => depth -= 1,
                Some(Pair { value: None, .. }) => depth += 1,
                Some(pair) if depth == 0 => pairs.push(pair),
                Some(_) => {}
            }
        }
    }

    fn wrong(&self, problem: impl Into<String>) -> TopologyError {
        malformed(self.line, 1, problem)
    }
}

/// The nodes and edges of a graph in GraphML.
#[derive(Default)]
struct Translation<'a> {
    xml: String,
    line_breaks: u32,
    keys: OrderedSet<&'a str>,
}

impl<'a> Translation<'a> {
    fn go_to(&mut self, line: u32) {
        while self.line_breaks + 1 < line {
            self.xml.push('\n');
            self.line_breaks += 1;
        }
    }

    fn element(&mut self, head: &Pair<'a>, pairs: &[Pair<'a>]) {
        let identifying: &[&str] = if head.key == "node" { &["id"] } else { &["source", "target"] };
        self.go_to(head.line);
        let _ = write!(self.xml, "<{}", head.key);
        for key in identifying {
            if let Some(value) = pairs.iter().find(|pair| pair.key == *key).and_then(|pair| pair.value) {
                let _ = write!(self.xml, " {key}=\"{}\"", escaped(value));
            }
        }
        self.xml.push('>');
        for pair in pairs.iter().filter(|pair| !identifying.contains(&pair.key)) {
            self.go_to(pair.line);
            self.keys.insert(pair.key);
            let (key, value) = (escaped(pair.key), escaped(pair.value.unwrap_or_default()));
            let _ = write!(self.xml, "<data key=\"{key}\">{value}</data>");
        }
        let _ = write!(self.xml, "</{}>", head.key);
    }
}

fn translate(text: &str) -> Result<String, TopologyError> {
    let mut tokens = Tokens::new(text);
    // `is_gml` has seen that the first list is the graph.
    while tokens.pair()?.is_some_and(|pair| pair.value.is_some()) {}
    let (mut translation, mut edges) = (Translation::default(), "undirected");
    while let Some(pair) = tokens.pair()? {
        match (pair.key, pair.value) {
            ("directed", Some("1")) => edges = "directed",
            ("node" | "edge", None) => translation.element(&pair, &tokens.plain_pairs()?),
            (_, None) => _ = tokens.plain_pairs()?,
            (_, Some(_)) => {}
        }
    }
    let keys: String = translation.keys.iter().map(|key| format!("<key id=\"{}\"/>", escaped(key))).collect();
    Ok(format!("<graphml>{keys}<graph edgedefault=\"{edges}\">{}</graph></graphml>", translation.xml))
}

/// A text of GML as one of XML, in one line. Both write special letters as `&#252;` or `&amp;`, but GML also has a bare `&`.
fn escaped(text: &str) -> String {
    const ENTITY_MAX: usize = 10;
    let is_entity = |rest: &str| {
        let length = rest.bytes().take(ENTITY_MAX).position(|byte| byte == b';');
        length.map(|length| &rest[1..length]).is_some_and(|name| match name.strip_prefix('#') {
            Some(number) => number.trim_start_matches('x').bytes().all(|byte| byte.is_ascii_hexdigit()),
            None => ["amp", "quot", "apos", "lt", "gt"].contains(&name),
        })
    };
    let mut xml = String::new();
    for (at, letter) in text.char_indices() {
        match letter {
            '&' if !is_entity(&text[at..]) => xml.push_str("&amp;"),
            '<' => xml.push_str("&lt;"),
            '>' => xml.push_str("&gt;"),
            _ if letter.is_control() => xml.push(' '),
            _ => xml.push(letter),
        }
    }
    xml
}

#[cfg(test)]
mod tests {
    use seedbed_contract::Duration;

    use crate::topology::Matrix;

    fn micros(matrix: &Matrix) -> Vec<Vec<u64>> {
        matrix.one_way.iter().map(|row| row.iter().map(|way| way.as_nanos() / 1_000).collect()).collect()
    }

    #[test]
    fn links_have_latencies_with_units_and_may_be_directed() {
        let text = "# two regions\ngraph [\n directed 1\n node [ id 7 label \"Z&#252;rich\" graphics [ x 1 label \"no\" ] ]\n\
                    node [ id 9 label \"R&D <1>\" ]\n edge [ source 7 target 7 latency \"2 ms\" ] # within\n\
                    edge [ source 7 target 9 latency \"70 ms\" ]\n edge [ source 9 target 7 latency 30.5 ]\n]";
        let matrix = Matrix::parse("", text).unwrap();
        assert_eq!(matrix.regions, ["Zürich", "R&D <1>"]);
        assert_eq!(micros(&matrix), [[2_000, 70_000], [30_500, 0]]);
    }

    #[test]
    fn places_and_lengths_mean_what_they_mean_in_graphml() {
        let with = |node: [&str; 2], edge: &str| {
            let [one, two] = node;
            let text = format!(
                "Creator \"yFiles\"\nVersion 2\ngraph\n[ stats [ nodes 2 ] node [ id 0 {one} ] node [ id 1 {two} ] \
                 edge [ source 0 target 1 {edge} ] ]"
            );
            Matrix::parse("", &text).unwrap().between(1, 0)
        };
        // A quarter of the equator has 10,007.6 km, and light in fibre covers 204.19 km in a millisecond.
        let quarter = with(["Latitude 0 Longitude 0", "Latitude 0 Longitude 90"], "");
        assert_eq!(quarter.as_nanos() / 1_000, 49_011);
        assert_eq!(with(["lat 0 lon 0", "lat 0 lon 90"], ""), quarter);
        assert_eq!(with(["lat 300 lon 500", "lat 20 lon 70"], "dist 2041.9"), Duration::from_millis(10));
    }

    #[test]
    fn errors_name_their_line() {
        for (text, error) in [
            ("graph [\nnode [ id 0 ]\n", "line 3, column 1: the text ends, expected `]`"),
            ("graph [\nnode [ id 0 label \"a ]\n]", "line 2, column 1: a text in quotes does not end"),
            ("graph [\nnode [ id ]\n]", "line 2, column 1: the key \"id\" has no value"),
            ("graph [\nnode [ id 0 1 ]\n]", "line 2, column 1: expected a key or `]`, found \"1\""),
            (
                "graph [\nnode [ id 0 ]\n\nedge [ source 0 target 1 ]]",
                "line 4, column 1: the target \"1\" is not a node",
            ),
            (
                "graph [ node [ id 0\nLatitude 91\nLongitude 0 ] ]",
                "line 2, column 1: expected degrees from -90 to 90, found \"91\"",
            ),
        ] {
            assert_eq!(Matrix::parse("", text).unwrap_err().to_string(), error, "{text}");
        }
    }
}
