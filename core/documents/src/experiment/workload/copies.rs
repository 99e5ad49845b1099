//! The key `write_copies`: a number, or the rule of a cluster.

use seedbed_contract::choice;
use seedbed_contract::settings::{Limits, Node, Problem, Problems, Setting, Shape, Value};

const COPIES_MAX: u32 = 10_000;

/// The replicas that a write waits for.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum WriteCopies {
    /// This number. With fewer, the write fails.
    Named(u32),
    /// A majority, while one can be reached.
    Majority,
}

choice! {
    /// A rule for the number of copies.
    enum Rule {
        /// A majority, while one can be reached. Otherwise, the replica takes the write alone.
        Majority,
    }
}

impl Setting for WriteCopies {
    fn shape() -> Shape {
        Shape::Either(vec![u32::limited(&(1..=COPIES_MAX)), Rule::shape()])
    }

    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        let problem = match node.value {
            Value::Text(_) => return Rule::read(node, problems).map(|Rule::Majority| Self::Majority),
            Value::Integer(copies) => match u32::try_from(copies) {
                Ok(copies @ 1..=COPIES_MAX) => return Some(Self::Named(copies)),
                _ => Problem::new(node.span, format!("{copies} is out of range"))
                    .expected(Self::shape().to_string()),
            },
            _ => Problem::wrong_type(node, &Self::shape()),
        };
        problems.push(problem);
        None
    }

    fn write(&self) -> Option<Value> {
        match self {
            Self::Named(copies) => copies.write(),
            Self::Majority => Rule::Majority.write(),
        }
    }
}
