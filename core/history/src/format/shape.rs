//! The shape of a history: what its operations are about, and where their keys stand.
//!
//! One event seldom tells both. A read may be one of anything, and `[1 2]` may be a key with its value, or a value. So the
//! reader holds events back until a [`Survey`] of them leaves one shape.

use super::data::{Item, Kind};
use super::event::{Event, Stage, Step, Verb};
use super::{Hints, Model, Pairs};

/// How the events of a history are read.
#[derive(Clone, Copy, Debug)]
pub(super) struct Shape {
    pub(super) has_lists: bool,
    pub(super) keys: Keys,
}

/// Where the keys of operations stand. The steps of transactions name their own.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Keys {
    /// Nowhere: there is only one.
    One,
    /// In the field `key`.
    Field,
    /// In the value, as `[key value]`.
    Pairs,
}

impl Keys {
    /// The key and the value of an event that is not a transaction. There is no key if the event names none.
    pub(super) fn step<'a>(self, event: &Event<'a>, verb: Verb) -> Result<Step<'a>, String> {
        let key = event.key.and_then(Item::some);
        if self == Self::Pairs
            && verb == Verb::Swap
            && key.is_none()
            && let Some([key, expected, new]) = event.value.and_then(|value| value.triple())
        {
            return Ok(Step { verb, key: Some(key), value: Some(new), expected: Some(expected) });
        }
        match (self, key, event.value.and_then(|value| value.pair())) {
            (Self::One, Some(_), _) => {
                Err("this event has a `key`, and operations before it have none".into())
            }
            (Self::Pairs, None, Some((key, value))) => {
                Ok(Step { verb, key: Some(key), value: Some(value), expected: None })
            }
            _ => Ok(Step { verb, key, value: event.value, expected: None }),
        }
    }

    /// Refuses an operation without a key among others that have one.
    pub(super) fn require(self, step: &Step<'_>) -> Result<(), String> {
        match (self, step.key) {
            (Self::Field, None) => Err("this operation has no `key`, and others have one".into()),
            (Self::Pairs, None) => {
                Err("this operation names no key, and others do: expected [key value]".into())
            }
            _ => Ok(()),
        }
    }

    /// The steps of a transaction.
    pub(super) fn steps<'a>(self, event: &Event<'a>) -> Result<Vec<Step<'a>>, String> {
        let steps = event.steps()?;
        if self == Self::One {
            return Err("this transaction names keys, and operations before it do not".into());
        }
        Ok(steps)
    }
}

/// What the events so far say about the shape.
#[derive(Clone, Debug, Default)]
pub(super) struct Survey {
    /// Whether the operations are about lists, once that is certain.
    has_lists: Option<bool>,
    /// Where the keys stand, once that is certain.
    keys: Option<Keys>,
    has_appends: bool,
    has_appended_text: bool,
    has_several_steps: bool,
    /// What reads have returned, if their values are whole; and if they are `[key value]`.
    results: Results,
    results_in_pairs: Results,
    /// Whether some cas has the form `[key [expected new]]`.
    has_keyed_swap: bool,
    /// Whether some cas has the form `[[a b] [c d]]`. Its first pair is a key only if a read is invoked with such a key.
    has_swap_of_pairs: bool,
    /// Whether some read was invoked without a value, and so without a key in it.
    has_bare_read: bool,
    /// The first line whose value may be `[key value]`.
    first_pair: Option<u64>,
}

/// The kinds of values that reads have returned.
#[derive(Clone, Copy, Debug, Default)]
struct Results {
    has_list: bool,
    has_other: bool,
}

impl Results {
    fn add(&mut self, value: Option<Item<'_>>) {
        match value.map(|value| value.kind()) {
            None | Some(Kind::Nil) => {}
            Some(Kind::List) => self.has_list = true,
            Some(_) => self.has_other = true,
        }
    }
}

impl Survey {
    pub(super) fn new(hints: &Hints) -> Self {
        let has_lists = hints.model.map(|model| model == Model::ListAppend);
        let keys = (hints.pairs == Some(Pairs::Keys)).then_some(Keys::Pairs);
        Self { has_lists, keys, ..Self::default() }
    }

    /// Looks at another event of a client.
    pub(super) fn add(&mut self, event: &Event<'_>, line: u64) -> Result<(), String> {
        let (stage, verb) = (event.stage()?, event.verb()?);
        // An answer without a success may have a message in the place of its value.
        let has_value = matches!(stage, Stage::Call | Stage::Done) || event.call.is_some();
        match verb.filter(|_| has_value) {
            Some(Verb::Transaction) => {
                let steps = event.steps().unwrap_or_default();
                self.keys.get_or_insert(Keys::Pairs);
                self.has_several_steps |= steps.len() > 1;
                for step in steps {
                    self.note(step, stage, true);
                }
            }
            Some(verb) => {
                self.note(Step { verb, key: event.key, value: event.value, expected: None }, stage, false);
                self.locate_key(event, verb, stage, line);
            }
            // An answer need not repeat that it is one to a read.
            None if stage == Stage::Done => {
                self.note(
                    Step { verb: Verb::Read, key: event.key, value: event.value, expected: None },
                    stage,
                    false,
                );
            }
            None => {}
        }
        Ok(())
    }

    /// Notes what a step says about the model.
    fn note(&mut self, step: Step<'_>, stage: Stage, is_in_transaction: bool) {
        let is_whole = is_in_transaction || step.key.is_some();
        let in_pair = match step.value.and_then(|value| value.pair()) {
            Some((_, value)) if !is_whole => Some(value),
            _ => step.value,
        };
        match step.verb {
            Verb::Read if stage == Stage::Done => {
                self.results.add(step.value);
                self.results_in_pairs.add(in_pair);
            }
            Verb::Read | Verb::Transaction => {}
            Verb::Append if is_in_transaction => _ = self.has_lists.get_or_insert(true),
            Verb::Append => {
                self.has_appends = true;
                self.has_appended_text |= in_pair.is_some_and(|value| value.is_text());
            }
            Verb::Write | Verb::Delete | Verb::Swap => _ = self.has_lists.get_or_insert(false),
        }
    }

    /// Notes what an operation says about the place of the keys.
    fn locate_key(&mut self, event: &Event<'_>, verb: Verb, stage: Stage, line: u64) {
        let is_asked = stage == Stage::Call || event.call.is_some();
        let is_read_call = verb == Verb::Read && stage == Stage::Call;
        let value = event.value.and_then(Item::some);
        let told = match (event.key, value.and_then(|value| value.pair())) {
            (Some(key), _) if key.some().is_some() => Some(Keys::Field),
            // The key of a read may come with its answer.
            (Some(_), _) => (!is_read_call).then_some(Keys::One),
            (None, Some((first, second))) => {
                self.first_pair.get_or_insert(line);
                match verb {
                    Verb::Read if is_read_call && second.some().is_none() => Some(Keys::Pairs),
                    Verb::Append => Some(Keys::Pairs),
                    Verb::Swap if second.pair().is_none() || first.some().is_none() => Some(Keys::One),
                    Verb::Swap => {
                        self.has_keyed_swap |= first.pair().is_none();
                        self.has_swap_of_pairs |= first.pair().is_some();
                        None
                    }
                    _ => None,
                }
            }
            (None, None)
                if verb == Verb::Swap && is_asked && value.is_some_and(|value| value.triple().is_some()) =>
            {
                Some(Keys::Pairs)
            }
            (None, None) => {
                self.has_bare_read |= is_read_call;
                let is_a_value = if verb == Verb::Read { stage == Stage::Done } else { is_asked };
                (is_a_value && value.is_some() && verb != Verb::Delete).then_some(Keys::One)
            }
        };
        self.keys = self.keys.or(told);
    }

    /// The shape, if no later event can tell another one without a contradiction.
    pub(super) fn certain(&self) -> Option<Shape> {
        let keys = self.keys?;
        Some(Shape { has_lists: self.lists(keys)?, keys })
    }

    fn lists(&self, keys: Keys) -> Option<bool> {
        let results = self.results(keys);
        // Lists that are read may also be the values of a register.
        let has_read_lists = (self.has_appends && results.has_list).then_some(true);
        self.has_lists.or(has_read_lists).or(results.has_other.then_some(false))
    }

    fn results(&self, keys: Keys) -> Results {
        if keys == Keys::Pairs { self.results_in_pairs } else { self.results }
    }

    /// The shape that fits best when all events are seen.
    pub(super) fn best(&self) -> Shape {
        let are_pairs_keys = self.has_keyed_swap && !self.has_bare_read;
        self.with(self.keys.unwrap_or(if are_pairs_keys { Keys::Pairs } else { Keys::One }))
    }

    /// The shape if the keys stand there.
    pub(super) fn with(&self, keys: Keys) -> Shape {
        let has_appended_elements = self.has_appends && !self.has_appended_text;
        let has_read_lists = keys != Keys::One && self.results(keys).has_list;
        let likely = has_appended_elements || self.has_several_steps || has_read_lists;
        Shape { has_lists: self.lists(keys).unwrap_or(likely), keys }
    }

    /// The first line with a pair, if nothing has told whether pairs are values.
    pub(super) fn unexplained_pair(&self) -> Option<u64> {
        let is_explained = self.keys.is_some() || (self.has_swap_of_pairs && self.has_bare_read);
        self.first_pair.filter(|_| !is_explained && self.best().keys == Keys::One)
    }

    /// Takes all pairs for values, unless a field holds the keys.
    pub(super) fn take_pairs_for_values(&mut self, event: &Event<'_>) {
        if !matches!(event.verb(), Ok(Some(Verb::Transaction))) {
            let has_key = event.key.and_then(Item::some).is_some();
            self.keys.get_or_insert(if has_key { Keys::Field } else { Keys::One });
        }
    }
}
