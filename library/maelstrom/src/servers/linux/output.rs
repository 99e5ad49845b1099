//! The two streams of a program as lines of text.

use seedbed_contract::Time;

use crate::node::Lines;
use crate::process::Fault;

/// A line that grows byte by byte is looked at in each step.
const UNFINISHED_BYTES_MAX: usize = 4096;
const ESCAPE: char = '\u{1b}';
const BELL: char = '\u{7}';
const SHIFTS: [char; 2] = ['\u{e}', '\u{f}'];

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

/// Removes the sequences that control a terminal, by the grammar of ECMA-48.
fn without_colours(line: &str) -> String {
    let mut pieces = line.split(ESCAPE);
    let mut plain = pieces.next().unwrap_or_default().to_owned();
    pieces.for_each(|piece| plain += after_sequence(piece));
    // The reset of some terminals shifts the character set.
    plain.retain(|letter| !SHIFTS.contains(&letter));
    plain
}

/// The text that follows a sequence. `piece` begins after an escape character, and ends before the next one.
fn after_sequence(piece: &str) -> &str {
    let mut letters = piece.chars();
    match letters.next() {
        // A control sequence, such as `ESC [ 1 ; 31 m`, has parameters and then a final letter.
        Some('[') => {
            let rest = letters.as_str().trim_start_matches(|letter| (' '..='?').contains(&letter));
            rest.strip_prefix(|letter| ('@'..='~').contains(&letter)).unwrap_or(rest)
        }
        // A string, such as a title or a link, ends with a bell, or with `ESC \` in the next piece.
        Some(']' | 'P' | 'X' | '^' | '_') => piece.split_once(BELL).map_or("", |(_, rest)| rest),
        // All others, such as `ESC ( B`, have intermediate characters and then a final one.
        _ => {
            let rest = piece.trim_start_matches(|letter| (' '..='/').contains(&letter));
            rest.strip_prefix(|letter| ('0'..='~').contains(&letter)).unwrap_or(rest)
        }
    }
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

    #[test]
    fn all_kinds_of_sequences_are_removed() {
        for coloured in [
            "\x1b[31mERROR\x1b(B\x1b[m: lost",
            "\x1b[38:5:1mERROR\x1b[m\x0f: lost",
            "\x1b]0;title\x07ERROR\x1b[?25l: lost",
            "\x1b]8;;file:a\x1b\\ERROR\x1b]8;;\x1b\\: lost",
            "\x1b7ERROR\x1b8: lost\x1b[",
        ] {
            assert_eq!(without_colours(coloured), "ERROR: lost", "{coloured:?}");
        }
    }
}
