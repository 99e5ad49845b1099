//! A queue that is stored in blocks. A single array would copy a million entries in the step in which it grows.

use std::collections::VecDeque;
use std::ops::{Index, IndexMut};

const BLOCK_LEN: usize = 4096;

/// A queue of items in blocks. All blocks but the first and the last are full, and a block is empty only if it is the only one.
#[derive(Clone, Debug)]
pub(super) struct BlockQueue<T> {
    blocks: VecDeque<VecDeque<T>>,
    len: usize,
}

struct BlockOffset {
    block: usize,
    offset: usize,
}

impl<T> BlockQueue<T> {
    pub(super) const fn new() -> Self {
        Self { blocks: VecDeque::new(), len: 0 }
    }

    pub(super) const fn len(&self) -> usize {
        self.len
    }

    pub(super) fn back(&self) -> Option<&T> {
        self.blocks.back()?.back()
    }

    pub(super) fn push_back(&mut self, item: T) {
        match self.blocks.back_mut().filter(|last| last.len() < BLOCK_LEN) {
            Some(last) => last.push_back(item),
            None => self.blocks.push_back(VecDeque::from([item])),
        }
        self.len += 1;
    }

    pub(super) fn pop_front_if(&mut self, predicate: impl FnOnce(&mut T) -> bool) -> Option<T> {
        let item = self.blocks.front_mut()?.pop_front_if(predicate)?;
        self.len -= 1;
        self.blocks.pop_front_if(|first| first.is_empty() && self.len > 0);
        Some(item)
    }

    pub(super) fn truncate(&mut self, len: usize) {
        while self.len > len
            && let Some(last) = self.blocks.back_mut()
        {
            let removed = last.len().min(self.len - len);
            last.truncate(last.len() - removed);
            self.len -= removed;
            self.blocks.pop_back_if(|last| last.is_empty());
        }
    }

    pub(super) fn iter_from(&self, index: usize) -> impl Iterator<Item = &T> {
        let BlockOffset { block, offset } = self.locate(index.min(self.len));
        let first = self.blocks.get(block).map(|items| items.range(offset..));
        first.into_iter().flatten().chain(self.blocks.iter().skip(block + 1).flatten())
    }

    #[inline]
    fn locate(&self, index: usize) -> BlockOffset {
        match index.checked_sub(self.blocks.front().map_or(0, VecDeque::len)) {
            None => BlockOffset { block: 0, offset: index },
            Some(rest) => BlockOffset { block: 1 + rest / BLOCK_LEN, offset: rest % BLOCK_LEN },
        }
    }
}

impl<T> Index<usize> for BlockQueue<T> {
    type Output = T;

    #[inline]
    fn index(&self, index: usize) -> &T {
        let BlockOffset { block, offset } = self.locate(index);
        &self.blocks[block][offset]
    }
}

impl<T> IndexMut<usize> for BlockQueue<T> {
    fn index_mut(&mut self, index: usize) -> &mut T {
        let BlockOffset { block, offset } = self.locate(index);
        &mut self.blocks[block][offset]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_is_the_queue_of_the_standard_library() {
        let (mut blocks, mut model, mut items) = (BlockQueue::new(), VecDeque::new(), 0..);
        let counts = [0, 1, BLOCK_LEN - 1, BLOCK_LEN, 2 * BLOCK_LEN + 1];
        for round in 0..counts.len().pow(3) {
            let [pushed, popped, cut] =
                [0, 1, 2].map(|nth| counts[round / counts.len().pow(nth) % counts.len()]);
            for item in items.by_ref().take(pushed) {
                blocks.push_back(item);
                model.push_back(item);
            }
            (0..popped).for_each(|_| assert_eq!(blocks.pop_front_if(|_| true), model.pop_front()));
            model.truncate(model.len().saturating_sub(cut));
            blocks.truncate(model.len());
            assert!(blocks.iter_from(0).eq(&model) && blocks.back() == model.back(), "round {round}");
            for index in counts {
                assert_eq!(blocks.iter_from(index).next(), model.get(index), "round {round}");
            }
        }
    }
}
