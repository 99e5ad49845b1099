//! What a guest asks its engine in the midst of a step: random draws, and facts about other nodes.
//!
//! The draws are those that a protocol in Rust would get. A copy of a node replays its steps without an engine, so the answers
//! are kept with the inputs.

use seedbed_contract::{Context, Dice, Duration, Random};
use seedbed_runner::common::panics::caught;

use super::Opaque;

/// Each stands for a method of [`Dice`] or [`Context`].
#[derive(Clone, Copy, Debug)]
pub enum Question {
    /// A number below this one.
    Below(u64),
    /// A duration in this range, in nanoseconds.
    Within(Duration, Duration),
    /// 64 uniform bits, as a distribution takes them.
    Bits,
    /// 64 bits that are fit for keys and tokens.
    Secret,
    /// The number of the life.
    Life,
    /// 1 for a newcomer, and otherwise 0.
    IsNewcomer,
    /// The number of founders. Only a simulated run answers.
    Founders,
    /// A node that is up, or [`Question::NO_CONTACT`]. Only a simulated run answers.
    Contact,
}

impl Question {
    /// The answer to [`Contact`](Self::Contact) if no other node is up.
    pub const NO_CONTACT: u64 = u64::MAX;
}

/// Answers questions.
pub trait Oracle {
    /// `None` if nobody knows.
    fn answer(&mut self, question: Question) -> Option<u64>;
}

/// The distribution whose draws are their own bits.
struct Bits;

impl Random for Bits {
    type Value = u64;

    fn at(&self, uniform: u64) -> u64 {
        uniform
    }
}

/// Clients and lies have dice, and nothing else.
impl Oracle for Dice<'_> {
    #[inline]
    fn answer(&mut self, question: Question) -> Option<u64> {
        match question {
            Question::Below(bound) => Some(self.below(bound)),
            Question::Within(from, to) => Some(self.within(from..to).as_nanos()),
            Question::Bits => Some(self.draw(&Bits)),
            Question::Secret => self.secret().first_chunk().copied().map(u64::from_le_bytes),
            Question::Life | Question::IsNewcomer | Question::Founders | Question::Contact => None,
        }
    }
}

/// An instance on another thread has no engine to ask.
impl Oracle for () {
    fn answer(&mut self, _: Question) -> Option<u64> {
        None
    }
}

/// Asks the engine.
pub(super) struct Asking<'a, 'c> {
    pub(super) cx: &'a mut Context<'c, Opaque>,
    /// The answers so far, if the node may be copied.
    pub(super) kept: Option<Vec<Option<u64>>>,
    /// A running hash of the answers.
    pub(super) hash: Option<u64>,
}

impl Oracle for Asking<'_, '_> {
    fn answer(&mut self, question: Question) -> Option<u64> {
        const ODD: u64 = 0x9E37_79B9_7F4A_7C15;
        let cx = &mut *self.cx;
        let answer = match question {
            Question::Life => Some(cx.life().0.into()),
            Question::IsNewcomer => Some(cx.is_newcomer().into()),
            // Outside a simulated run, these two panic. No panic may pass through the frames of a guest.
            Question::Founders => caught(|| cx.founders().into()).ok(),
            Question::Contact => {
                caught(|| cx.contact().map_or(Question::NO_CONTACT, |node| node.0.into())).ok()
            }
            draw => cx.dice.answer(draw),
        };
        let before = self.hash.unwrap_or_default().wrapping_add(1).wrapping_mul(ODD);
        self.hash = Some(before.rotate_left(u32::BITS) ^ answer.unwrap_or_default());
        self.kept.iter_mut().for_each(|kept| kept.push(answer));
        answer
    }
}

/// Gives the answers of an earlier step again.
pub(super) struct Recalling<'a>(pub(super) std::slice::Iter<'a, Option<u64>>);

impl Oracle for Recalling<'_> {
    fn answer(&mut self, _: Question) -> Option<u64> {
        // A node that asks more than it did is not deterministic, which its effects will show.
        self.0.next().copied().unwrap_or(Some(0))
    }
}
