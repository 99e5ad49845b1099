//! What the readers of published workloads share: words with their places, and errors that name the place.
//!
//! Job logs are read here, because any protocol can take the arrivals of its commands from one.

pub mod dot;
mod fields;
mod swf;
pub mod text;

use thiserror::Error;

pub use fields::json_fields;
pub use swf::{ARRIVALS_MAX, Arrival, swf, swf_with_reading};

/// A mistake in a text.
#[derive(Clone, Debug, Eq, Error, PartialEq)]
pub enum ImportError {
    /// A mistake at one place of the text.
    #[error("line {line}, column {column}: {problem}")]
    Text {
        /// The number of the line, from 1.
        line: usize,
        /// The column, from 1; in characters, but for JSON in bytes.
        column: usize,
        /// The problem, as a sentence without a full stop.
        problem: String,
    },
    /// A mistake in a JSON document with correct syntax.
    #[error("{path}: {problem}")]
    Json {
        /// The path of the value, such as `workflow.specification.tasks[3].parents[0]`.
        path: String,
        /// The problem, as a sentence without a full stop.
        problem: String,
    },
}

impl ImportError {
    /// A mistake at this line and column.
    pub fn text(line: usize, column: usize, problem: impl Into<String>) -> Self {
        Self::Text { line, column, problem: problem.into() }
    }

    /// A mistake in the value with this path.
    pub fn json(path: impl Into<String>, problem: impl Into<String>) -> Self {
        Self::Json { path: path.into(), problem: problem.into() }
    }
}

/// A word of the text, quoted for a message.
#[must_use]
pub fn excerpt(word: &str) -> String {
    format!("`{}`", shortened(word))
}

/// The text, escaped and shortened for a message.
#[must_use]
pub fn shortened(text: &str) -> String {
    const SHOWN: usize = 80;
    match text.char_indices().nth(SHOWN) {
        None => text.escape_debug().to_string(),
        Some((end, _)) => format!("{}...", text[..end].escape_debug()),
    }
}
