//! Splits a text into lines and words, with their positions.

use super::{ImportError, excerpt};

/// A line and its number.
#[derive(Clone, Copy, Debug)]
pub struct Line<'a> {
    /// The number of the line, from 1.
    pub number: usize,
    text: &'a str,
}

/// A word and its position.
#[derive(Clone, Copy, Debug)]
pub struct Word<'a> {
    /// The number of its line, from 1.
    pub line: usize,
    /// The column in characters, from 1.
    pub column: usize,
    /// The word itself.
    pub text: &'a str,
}

/// The lines that are neither empty nor comments.
pub fn lines(text: &str, comment: char) -> impl Iterator<Item = Line<'_>> {
    let lines = text.lines().enumerate().map(|(index, text)| Line { number: index + 1, text });
    lines.filter(move |line| {
        let text = line.text.trim_start();
        !text.is_empty() && !text.starts_with(comment)
    })
}

impl<'a> Line<'a> {
    /// Whether the line has one of these signs.
    pub fn has(self, signs: [char; 3]) -> bool {
        self.text.contains(signs)
    }

    /// The words of the line.
    pub fn words(self) -> Words<'a> {
        Words { line: self.number, column: 1, rest: self.text }
    }
}

/// An iterator over the words of a line.
#[derive(Clone, Debug)]
pub struct Words<'a> {
    line: usize,
    /// The column where the remaining text starts.
    column: usize,
    rest: &'a str,
}

impl<'a> Words<'a> {
    /// The next word. It is an error if there is none.
    pub fn expect(&mut self, expected: &str) -> Result<Word<'a>, ImportError> {
        let missing = |words: &Self| {
            ImportError::text(words.line, words.column, format!("the line ends, expected {expected}"))
        };
        self.next().ok_or_else(|| missing(self))
    }

    /// Checks that no further word follows.
    pub fn end(mut self) -> Result<(), ImportError> {
        match self.next() {
            None => Ok(()),
            Some(word) => Err(word.wrong("the end of the line")),
        }
    }
}

impl<'a> Iterator for Words<'a> {
    type Item = Word<'a>;
    fn next(&mut self) -> Option<Word<'a>> {
        let text = self.rest.trim_start();
        self.column += self.rest[..self.rest.len() - text.len()].chars().count();
        if text.is_empty() {
            self.rest = text;
            return None;
        }
        let end = text.find(char::is_whitespace).unwrap_or(text.len());
        let word = Word { line: self.line, column: self.column, text: &text[..end] };
        self.column += word.text.chars().count();
        self.rest = &text[end..];
        Some(word)
    }
}

impl Word<'_> {
    /// The error that this word is not what was expected.
    pub fn wrong(self, expected: &str) -> ImportError {
        ImportError::text(self.line, self.column, format!("{}, expected {expected}", excerpt(self.text)))
    }

    /// Reads an integer of at least 0.
    pub fn whole(self, expected: &str) -> Result<u64, ImportError> {
        // The standard library would also accept a sign.
        let is_number = self.text.bytes().all(|byte| byte.is_ascii_digit());
        self.text.parse().ok().filter(|_| is_number).ok_or_else(|| self.wrong(expected))
    }
}
