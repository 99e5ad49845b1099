//! Texts that must fit a width. One that is cut gets a number, and the chart lists the full texts below its legend.

use super::font::text_width;
use super::scene::{Align, Mark, Scene};

/// How much wider bold DejaVu Sans is than regular, at most.
const BOLD: f64 = 1.13;
/// The room that a cut text keeps for the dots and its number.
const WIDEST_END: &str = "…⁰⁰";
const SUPERSCRIPTS: [char; 10] = ['⁰', '¹', '²', '³', '⁴', '⁵', '⁶', '⁷', '⁸', '⁹'];
/// A longer list would push the picture off its page. The SVG has all full texts as tooltips.
const LISTED_MAX: usize = 16;
/// Nothing near this many characters fits on a sheet, and measuring is not free.
const LETTERS_MAX: usize = 400;

/// A line of text as it is drawn.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Label {
    pub(super) shown: String,
    /// The whole text, if this line cuts it off.
    pub(super) full: Option<String>,
}

impl From<&str> for Label {
    fn from(text: &str) -> Self {
        Self { shown: text.into(), full: None }
    }
}

impl Label {
    /// With the room for its number.
    pub(super) fn width(&self, size: f64) -> f64 {
        let number = if self.full.is_some() { WIDEST_END.trim_start_matches('…') } else { "" };
        text_width(&self.shown, size, false) + text_width(number, size, false)
    }
}

/// Cuts a text that is too wide.
pub(super) fn shorten(text: &str, size: f64, width: f64) -> Label {
    if text_width(text, size, false) <= width {
        return text.into();
    }
    let start = fitting_start(text, size, width - text_width(WIDEST_END, size, false));
    Label { shown: format!("{}…", start.trim_end()), full: Some(text.into()) }
}

/// The longest beginning of a text that is at most this wide.
fn fitting_start(text: &str, size: f64, width: f64) -> &str {
    let ends: Vec<usize> = text.char_indices().map(|(at, it)| at + it.len_utf8()).take(LETTERS_MAX).collect();
    let count = ends.partition_point(|end| text_width(&text[..*end], size, false) <= width);
    &text[..count.checked_sub(1).map_or(0, |last| ends[last])]
}

/// Breaks a text at spaces into at most `lines_max` lines, and cuts those that are still too wide.
pub(super) fn wrap(text: &str, size: f64, width: f64, lines_max: usize) -> Vec<Label> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split_whitespace().take(LETTERS_MAX) {
        let joined = lines.last().map(|line| format!("{line} {word}"));
        match joined {
            Some(joined) if lines.len() == lines_max || text_width(&joined, size, false) <= width => {
                lines.pop();
                lines.push(joined);
            }
            _ => lines.push(word.into()),
        }
    }
    let label = |line: &String| {
        let Label { shown, full } = shorten(line, size, width);
        Label { shown, full: full.map(|_| text.into()) }
    };
    lines.iter().map(label).collect()
}

/// The lines of a text if none must be cut, and there are at most `lines_max`.
pub(super) fn whole_lines(text: &str, size: f64, width: f64, lines_max: usize) -> Option<Vec<Label>> {
    let lines = wrap(text, size, width, usize::MAX);
    (lines.len() <= lines_max && lines.iter().all(|line| line.full.is_none())).then_some(lines)
}

/// A text as it is if it fits, so that the thin spaces of a number stay. Otherwise its lines.
pub(super) fn lines_of(text: &str, size: f64, width: f64, lines_max: usize) -> Vec<Label> {
    if text_width(text, size, false) <= width {
        vec![text.into()]
    } else {
        wrap(text, size, width, lines_max)
    }
}

pub(super) fn shorten_bold(text: &str, size: f64, width: f64) -> Label {
    shorten(text, size, width / BOLD)
}

pub(super) fn wrap_bold(text: &str, size: f64, width: f64, lines_max: usize) -> Vec<Label> {
    wrap(text, size, width / BOLD, lines_max)
}

/// All of a text in lines. A word that is wider than a line, or a script without spaces, breaks anywhere.
pub(super) fn paragraph(text: &str, size: f64, width: f64, lines_max: usize) -> Vec<String> {
    let (mut lines, mut rest) = (Vec::new(), text.trim());
    while !rest.is_empty() && lines.len() + 1 < lines_max {
        let start = fitting_start(rest, size, width);
        let is_word_end = start.len() == rest.len() || rest[start.len()..].starts_with(' ');
        let end = if is_word_end { start.len() } else { start.rfind(' ').unwrap_or(start.len()) };
        let (line, behind) = rest.split_at(rest.ceil_char_boundary(end.max(1)));
        lines.push(line.into());
        rest = behind.trim_start();
    }
    lines.extend((!rest.is_empty()).then(|| shorten(rest, size, width).shown));
    lines
}

/// Numbers the cut texts of a scene, and lists them in full from `top` on. Returns the lower edge.
pub(super) fn list_cut_texts(scene: &mut Scene, top: f64) -> f64 {
    let mut all: Vec<String> = Vec::new();
    for mark in &mut scene.marks {
        if let Mark::Text { text, full: Some(full), .. } = mark {
            let known = all.iter().position(|known| known == full);
            *text += &superscript(known.unwrap_or(all.len()) + 1);
            all.extend(known.is_none().then(|| full.clone()));
        }
    }
    let (sheet, look) = (scene.sheet, scene.sheet.note());
    let mut entries: Vec<String> = all
        .iter()
        .zip(1..=LISTED_MAX)
        .map(|(full, number)| format!("{} {full}", superscript(number)))
        .collect();
    entries.extend((all.len() > LISTED_MAX).then(|| "The CSV files have the other names.".into()));
    let mut y = top;
    for line in entries.iter().flat_map(|it| paragraph(it, look.size, sheet.width - 2.0 * sheet.margin(), 6))
    {
        y += 14.0;
        scene.text((sheet.margin(), y - 3.0), &line, Align::Left, look);
    }
    if all.is_empty() { top } else { y + 5.0 }
}

fn superscript(number: usize) -> String {
    number.to_string().bytes().map(|digit| SUPERSCRIPTS[usize::from(digit - b'0')]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_text_is_wrapped_then_cut() {
        let lines = wrap("one two three four five", 11.0, 60.0, 2);
        assert_eq!(lines.len(), 2);
        assert!(lines[1].shown.ends_with('…'), "{lines:?}");
        assert_eq!(lines[1].full.as_deref(), Some("one two three four five"));
        assert!(lines.iter().all(|line| line.width(11.0) <= 61.0), "{lines:?}");
        assert_eq!(wrap("", 11.0, 60.0, 2), []);
        assert_eq!(whole_lines("one two three", 11.0, 40.0, 3).map(|lines| lines.len()), Some(3));
        assert_eq!(whole_lines("one two three", 11.0, 40.0, 2), None);
        assert_eq!(whole_lines("unpronounceable", 11.0, 40.0, 3), None);
    }

    #[test]
    fn a_paragraph_loses_no_letter() {
        assert_eq!(paragraph("one two three", 11.0, 48.0, 9), ["one two", "three"]);
        assert_eq!(paragraph("東京と大阪の間", 10.0, 30.0, 9), ["東京と", "大阪の", "間"]);
        assert_eq!(paragraph("wide", 10.0, 0.0, 9).concat(), "wide");
    }
}
