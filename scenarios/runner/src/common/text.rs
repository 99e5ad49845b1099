//! Shortens texts for messages and traces.

/// At most `max` bytes of a text. It ends after a whole word or number, unless that would lose more than half of it.
pub(crate) fn cut(mut text: String, max: usize) -> String {
    if text.len() > max {
        let is_of_word = |c: char| c.is_alphanumeric() || c == '_';
        let (head, rest) = text.split_at(text.floor_char_boundary(max));
        let words = if rest.starts_with(is_of_word) { head.trim_end_matches(is_of_word) } else { head };
        let end = if words.len() < max / 2 { head.len() } else { words.trim_end().len() };
        text.truncate(end);
        text.push('\u{2026}');
    }
    text
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_long_text_is_cut_after_a_whole_word() {
        assert_eq!(super::cut("Vote { term: 12345 }".into(), 15), "Vote { term:\u{2026}");
        assert_eq!(super::cut("Vote { term: 12345 }".into(), 18), "Vote { term: 12345\u{2026}");
        assert_eq!(super::cut("0123456789".into(), 4), "0123\u{2026}");
    }
}
