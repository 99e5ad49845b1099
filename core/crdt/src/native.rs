//! A [`Crdt`] in Rust as a [`DataType`].

use std::fmt::Debug;
use std::marker::PhantomData;
use std::sync::Arc;

use seedbed_contract::encoded::{why_not_decoded, why_not_encoded};
use seedbed_contract::policy::instance::call_user;
use seedbed_contract::{Dice, Metric, Turn};
use serde::de::DeserializeOwned;

use crate::data_type::{DataType, Disagreement, ModelKind, Operations, Source, shortened};
use crate::encoding::{encode, sorted};
use crate::messages::Json;
use crate::models::Event;
use crate::{Crdt, Origin};

struct Native<C>(PhantomData<fn() -> C>);

impl<C: Crdt> Source for C {
    const PROTOCOL_VERSION: u16 = C::VERSION;

    fn data_type() -> Option<Arc<dyn DataType>> {
        Some(Arc::new(Native::<C>(PhantomData)))
    }
}

fn shown(value: &impl Debug) -> String {
    shortened(format!("{value:?}"))
}

impl<C: Crdt> Native<C> {
    fn call<T>(method: &str, input: impl FnOnce() -> String, act: impl FnOnce() -> T) -> T {
        call_user(
            || format!("in `{method}` of the CRDT `{}`, with {}", std::any::type_name::<C>(), input()),
            act,
        )
    }

    fn decode(state: &[u8]) -> C {
        postcard::from_bytes(state).expect("a replica keeps only states that it can read")
    }

    /// What does not survive its encoding would be lost at the next step.
    fn encode_whole(state: &C) -> Vec<u8> {
        let bytes = encode(state).unwrap_or_else(|error| {
            panic!("the state {} cannot be encoded: {}", shown(state), why_not_encoded(&error))
        });
        let back = postcard::from_bytes::<C>(&bytes).map_err(|error| why_not_decoded(&error));
        assert!(
            back.as_ref() == Ok(state),
            "the state {} does not survive its encoding, which gives {}",
            shown(state),
            shown(&back)
        );
        bytes
    }

    fn value(&self, state: &[u8]) -> C::Value {
        Self::call("read", || self.describe(state), || Self::decode(state).read())
    }
}

impl<C: Crdt> Operations for Native<C> {
    fn takes(&self, operation: &Json) -> bool {
        operation.parse::<C::Operation>().is_ok()
    }

    fn draw(&self, turn: Turn, _: u32, dice: &mut Dice<'_>) -> Option<Json> {
        Self::call(
            "draw",
            || shown(&turn),
            || C::draw(turn, dice).map(|operation| Json::of(&sorted(&operation))),
        )
    }

    fn model(&self) -> ModelKind {
        ModelKind::of(C::MODEL.is_some(), C::IS_SEQUENCE)
    }
}

impl<C: Crdt> DataType for Native<C> {
    fn initial(&self) -> Vec<u8> {
        Self::call("default", || "no input".into(), || Self::encode_whole(&C::default()))
    }

    fn update(&self, state: &[u8], json: &Json, origin: Origin) -> Result<Vec<u8>, String> {
        let operation = json.parse()?;
        Ok(Self::call(
            "update",
            || format!("{} and {json:?}", self.describe(state)),
            || {
                let mut updated = Self::decode(state);
                updated.update(operation, origin);
                Self::encode_whole(&updated)
            },
        ))
    }

    fn merge(&self, state: &[u8], other: &[u8]) -> Option<Vec<u8>> {
        let theirs = postcard::from_bytes(other).ok()?;
        Some(Self::call(
            "merge",
            || format!("{} and {}", self.describe(state), self.describe(other)),
            || {
                let mut merged = Self::decode(state);
                merged.merge(theirs);
                Self::encode_whole(&merged)
            },
        ))
    }

    fn can_read(&self, state: &[u8]) -> bool {
        postcard::take_from_bytes::<C>(state).is_ok_and(|(_, rest)| rest.is_empty())
    }

    fn read(&self, state: &[u8]) -> Json {
        let value = self.value(state);
        Self::call("read", || self.describe(state), || Json::of(&sorted(&value)))
    }

    fn are_equal(&self, one: &[u8], other: &[u8]) -> bool {
        one == other || Self::decode(one) == Self::decode(other)
    }

    fn read_alike(&self, one: &[u8], other: &[u8]) -> bool {
        self.value(one) == self.value(other)
    }

    fn has_unordered_reads(&self) -> bool {
        C::UNORDERED_READS
    }

    fn describe(&self, state: &[u8]) -> String {
        shown(&Self::decode(state))
    }

    fn metrics(&self) -> Vec<Metric> {
        C::METRICS.iter().map(|measure| measure.metric).collect()
    }

    fn measure(&self, state: &[u8]) -> Vec<f64> {
        let measure = || C::METRICS.iter().map(|measure| (measure.of)(&Self::decode(state))).collect();
        Self::call("METRICS", || self.describe(state), measure)
    }

    fn compare_with_model(&self, state: &[u8], history: &[&Event<Json>]) -> Option<Disagreement> {
        let model = C::MODEL?;
        let history = typed_history(history).expect("`update` has taken these operations");
        let expected = Self::call("MODEL", || shown(&history), || model(&history));
        disagreement(&self.value(state), &expected)
    }
}

pub(crate) fn disagreement<Value: Debug + PartialEq>(read: &Value, expected: &Value) -> Option<Disagreement> {
    (read != expected).then(|| Disagreement { read: shown(read), expected: shown(expected) })
}

/// The same events for a model.
///
/// # Errors
/// Why an operation does not have that type.
pub fn typed_history<Operation: DeserializeOwned>(
    history: &[&Event<Json>],
) -> Result<Vec<Event<Operation>>, String> {
    let typed = |event: &&Event<Json>| {
        Ok(Event {
            operation: event.operation.parse()?,
            origin: event.origin,
            number: event.number,
            past: event.past.clone(),
        })
    };
    history.iter().map(typed).collect()
}
