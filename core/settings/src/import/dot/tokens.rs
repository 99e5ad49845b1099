//! Splits a text in DOT, the language of Graphviz, into words and signs.

use crate::import::{ImportError, excerpt};

/// A word or a sign of the text, with its line.
#[derive(Clone, Debug, PartialEq)]
pub struct Token {
    /// The number of its line, from 1.
    pub line: usize,
    /// The sign, or the word without its quotes.
    pub text: String,
    /// Whether it is a sign, not a word.
    pub(super) is_sign: bool,
    /// Whether it is a word in quotes, which is never a keyword.
    pub(super) is_quoted: bool,
}

impl Token {
    /// Whether it is this sign.
    pub(super) fn is(&self, sign: &str) -> bool {
        self.is_sign && self.text == sign
    }

    /// Whether it is this keyword, in any case.
    pub(super) fn is_keyword(&self, keyword: &str) -> bool {
        !self.is_quoted && self.text.eq_ignore_ascii_case(keyword)
    }

    /// The error that this is not what was expected.
    #[must_use]
    pub fn wrong(&self, expected: &str) -> ImportError {
        ImportError::text(self.line, 1, format!("{}, expected {expected}", excerpt(&self.text)))
    }
}

const SIGNS: &str = "{}[]=,;";

/// The words and signs of a text, without its comments. `edge` is the sign between the ends of an edge: `->` or `--`.
///
/// # Errors
/// If a quoted word does not end.
pub(super) fn tokens(text: &str, edge: &str) -> Result<Vec<Token>, ImportError> {
    let (mut tokens, mut rest, mut line) = (Vec::<Token>::new(), text, 1);
    while let Some(first) = rest.chars().next() {
        let word = |text: &str| Token { line, text: text.into(), is_sign: false, is_quoted: false };
        let length = if first.is_whitespace() {
            first.len_utf8()
        } else if first == '#' || rest.starts_with("//") {
            rest.find('\n').unwrap_or(rest.len())
        } else if let Some(comment) = rest.strip_prefix("/*") {
            comment.find("*/").map_or(rest.len(), |end| end + "/**/".len())
        } else if first == '"' || first == '<' {
            let end = if first == '"' { closing_quote(rest) } else { closing_bracket(rest) };
            let end = end.ok_or_else(|| ImportError::text(line, 1, "a quoted name does not end"))?;
            // A backslash continues a line, and `+` joins two quoted words.
            let quoted = rest[1..end].replace("\\\"", "\"").replace("\\\n", "");
            match tokens.as_mut_slice() {
                [
                    ..,
                    Token { is_quoted: true, text: before, .. },
                    Token { is_quoted: false, text: sign, .. },
                ] if sign == "+" => {
                    before.push_str(&quoted);
                    tokens.pop();
                }
                _ => tokens.push(Token { is_quoted: true, ..word(&quoted) }),
            }
            end + 1
        } else if rest.starts_with(edge) || SIGNS.contains(first) {
            let sign = if SIGNS.contains(first) { &rest[..1] } else { edge };
            tokens.push(Token { is_sign: true, ..word(sign) });
            sign.len()
        } else {
            let is_end = |(at, letter): &(usize, char)| {
                letter.is_whitespace()
                    || SIGNS.contains(*letter)
                    || *letter == '"'
                    || rest[*at..].starts_with(edge)
            };
            let end = rest.char_indices().find(is_end).map_or(rest.len(), |(at, _)| at);
            tokens.push(word(&rest[..end]));
            end
        };
        line += rest[..length].matches('\n').count();
        rest = &rest[length..];
    }
    Ok(tokens)
}

/// The place of the quote that closes the one at the beginning.
fn closing_quote(text: &str) -> Option<usize> {
    let mut bytes = text.bytes().enumerate().skip(1);
    loop {
        match bytes.next()? {
            (at, b'"') => return Some(at),
            (_, b'\\') => _ = bytes.next(),
            _ => {}
        }
    }
}

/// The place of the `>` that closes the `<` at the beginning of a label in HTML.
fn closing_bracket(text: &str) -> Option<usize> {
    let mut depth = 0;
    text.bytes().position(|byte| {
        depth += isize::from(byte == b'<') - isize::from(byte == b'>');
        depth == 0
    })
}
