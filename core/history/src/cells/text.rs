//! The states of a key to which texts are appended.
//!
//! A text matters only as long as it is the beginning of one that somebody reads: what cannot become such a text is one
//! state, whatever it is. All others are told apart by the first read text that begins so, and by their length.

use std::cmp::Ordering;

use crate::value::{Id, Texts};

/// The texts that were read, in their order.
#[derive(Clone, Debug)]
pub(super) struct ReadTexts<'a> {
    texts: &'a Texts,
    sorted: Vec<Id>,
    /// Those that are not the beginning of another one, unless they are too long to be searched.
    whole: Vec<Id>,
}

/// The maximum number of bytes that are searched for all appended texts of a key.
const SEARCHED_MAX: usize = 20_000_000;

/// A text that nobody reads, nor any that begins with it.
pub(super) const UNREAD: u64 = 0;

impl<'a> ReadTexts<'a> {
    /// `appends` is the number of texts that will be looked for.
    pub(super) fn new(texts: &'a Texts, mut read: Vec<Id>, appends: usize) -> Self {
        read.sort_unstable();
        read.dedup();
        read.sort_by(|a, b| texts.content(*a).cmp(&texts.content(*b)));
        let goes_on = |pair: &&[Id]| !texts.content(pair[1]).starts_with(texts.content(pair[0]).as_ref());
        let mut whole: Vec<Id> = read.windows(2).filter(goes_on).map(|pair| pair[0]).collect();
        whole.extend(read.last());
        let length: usize = whole.iter().map(|text| texts.content(*text).len()).sum();
        if length * appends > SEARCHED_MAX {
            whole.clear();
        }
        Self { texts, sorted: read, whole }
    }

    /// Whether some text that was read has this one in it. If there is too much to look at, it may have.
    pub(super) fn may_have(&self, text: Id) -> bool {
        let text = self.texts.content(text);
        self.whole.is_empty()
            || self.whole.iter().any(|whole| self.texts.content(*whole).contains(text.as_ref()))
    }

    /// The state after this text was written.
    pub(super) fn written(&self, text: Id) -> u64 {
        self.state(b"", self.texts.content(text).as_bytes())
    }

    /// The state after this text was appended.
    pub(super) fn appended(&self, state: u64, text: Id) -> u64 {
        let Some(first) = (state >> 32).checked_sub(1).and_then(|at| self.sorted.get(at as usize)) else {
            return UNREAD;
        };
        let begun = self.texts.content(*first);
        let length = (state & u64::from(u32::MAX)) as usize;
        self.state(&begun.as_bytes()[..length.min(begun.len())], self.texts.content(text).as_bytes())
    }

    /// The state of the text that consists of these two parts.
    fn state(&self, begun: &[u8], more: &[u8]) -> u64 {
        let whole = |text: &Id| {
            let text = self.texts.content(*text);
            let (start, rest) = text.as_bytes().split_at(begun.len().min(text.len()));
            (start.cmp(begun).then_with(|| rest.cmp(more)), rest.starts_with(more) && start == begun)
        };
        let first = self.sorted.partition_point(|text| whole(text).0 == Ordering::Less);
        match self.sorted.get(first) {
            Some(text) if whole(text).1 => (first as u64 + 1) << 32 | (begun.len() + more.len()) as u64,
            _ => UNREAD,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_texts_are_one_state_however_they_came_about() {
        let mut texts = Texts::default();
        let [a, b, ab, abc, x, empty] = ["a", "b", "ab", "abc", "x", ""].map(|text| texts.text(text));
        let read = ReadTexts::new(&texts, vec![abc, ab, b], 1);
        let by_parts = read.appended(read.appended(read.written(empty), a), b);
        assert_eq!(by_parts, read.written(ab));
        assert_ne!(by_parts, read.written(abc));
        assert_ne!(read.written(a), UNREAD);
        assert_eq!(read.appended(by_parts, x), UNREAD);
        assert_eq!(read.appended(UNREAD, a), UNREAD);
        assert_eq!(read.written(x), UNREAD);
        assert!(read.may_have(texts.known("c").unwrap_or(b)) && !read.may_have(x));
    }
}
