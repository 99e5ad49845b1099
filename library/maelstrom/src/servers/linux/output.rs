//! The two streams of a program as lines of text.

use seedbed_contract::Time;

use crate::node::Lines;
use crate::process::Fault;

/// A line that grows byte by byte is looked at in each step.
const UNFINISHED_BYTES_MAX: usize = 4096;
const ESCAPE: char = '\u{1b}';

/// One stream of one start of a program.
#[derive(Debug, Default)]
pub(super) struct Stream(Lines);

impl Stream {
    /// Adds output, and returns the lines that are whole now. After the end of the program, its last line is whole, too.
    pub(super) fn take(&mut self, output: &[u8], now: Time, has_ended: bool) -> Result<Vec<String>, Fault> {
        // A progress bar ends its lines with a carriage return alone.
        let output: Vec<u8> = output.iter().map(|byte| if *byte == b'\r' { b'\n' } else { *byte }).collect();
        let mut whole = self.0.take(&output, now)?;
        if has_ended {
            whole.extend_from_slice(self.0.unfinished());
            self.0 = Lines::default();
        }
        let text = String::from_utf8_lossy(&whole);
        text.lines()
            .filter(|line| !line.is_empty())
            .map(|line| self.0.count().map(|()| without_colours(line)))
            .collect()
    }

    /// The end of the line that is not whole yet.
    pub(super) fn unfinished(&self) -> String {
        let begun = self.0.unfinished();
        without_colours(&String::from_utf8_lossy(&begun[begun.len().saturating_sub(UNFINISHED_BYTES_MAX)..]))
    }
}

/// Removes the sequences that control a terminal, such as `ESC [ 1 m`.
fn without_colours(line: &str) -> String {
    let mut pieces = line.split(ESCAPE);
    let mut plain = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let text = piece
            .strip_prefix('[')
            .and_then(|sequence| sequence.split_once(|letter| ('@'..='~').contains(&letter)));
        plain += text.map_or(piece, |(_, rest)| rest);
    }
    plain
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_lose_their_colours_and_wait_for_their_end() {
        let mut stream = Stream::default();
        let lines = stream.take(b"\x1b[1;32mINFO\x1b[0m leader\r\nhalf", Time::ZERO, false).unwrap();
        assert_eq!(lines, ["INFO leader"]);
        assert_eq!(stream.take(b" a line", Time::ZERO, true).unwrap(), ["half a line"]);
    }
}
