//! Selfish mining: a pool keeps its blocks secret, and publishes them when that maximises the wasted work of the others.
//!
//! After Eyal and Sirer, "Majority is not Enough: Bitcoin Mining is Vulnerable", Financial Cryptography 2014, algorithm 1.
//! The paper counts the blocks of two branches. This code compares heights, which also works if the others fork.

use serde::Serialize;

use super::protocol::BlockId;

#[derive(Clone, Default, Serialize)]
pub struct Pool {
    /// The unpublished blocks of the private chain, oldest first.
    secret: Vec<BlockId>,
    /// The height of the longest chain that the others can know.
    public_height: u32,
    /// Whether a published branch of the pool competes with one of equal length. This is the paper's state 0'.
    is_racing: bool,
}

impl Pool {
    /// The pool has found a block. Returns the blocks to publish.
    pub fn on_own_block(&mut self, block: BlockId) -> Vec<BlockId> {
        self.secret.push(block);
        // The block decides a race. Otherwise, it adds to the lead.
        if std::mem::take(&mut self.is_racing) { self.publish_up_to(block.height) } else { Vec::new() }
    }

    /// The others have found a block, while the private chain has this height. Returns the blocks to publish.
    pub fn on_other_block(&mut self, block: BlockId, private_height: u32) -> Vec<BlockId> {
        if block.height <= self.public_height {
            return Vec::new();
        }
        self.public_height = block.height;
        let lead = private_height.checked_sub(block.height);
        self.is_racing = lead == Some(0);
        match lead {
            // The others have won.
            None => {
                self.secret.clear();
                Vec::new()
            }
            // The pool tries its luck in a race, or wins with its last block of lead.
            Some(0 | 1) => self.publish_up_to(private_height),
            // The pool only matches the public chain, and keeps its lead.
            Some(_) => self.publish_up_to(block.height),
        }
    }

    fn publish_up_to(&mut self, height: u32) -> Vec<BlockId> {
        self.public_height = height;
        self.secret.extract_if(.., |block| block.height <= height).collect()
    }
}
