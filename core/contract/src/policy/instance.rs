//! A policy in the state of a node, and its calls.

use std::any::Any;
use std::fmt::{self, Debug, Display};
use std::panic::{AssertUnwindSafe, RefUnwindSafe, UnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;

use serde::{Serialize, Serializer};

use super::{Context, Identity, Meter, Object};
use crate::{Dice, Time};

/// The maximum number of characters of an input that a violation shows.
const INPUT_SHOWN_MAX: usize = 4_000;

/// A policy of the kind `K` with its state. It is serialised and compared as the bytes of [`save`](Self::save).
pub struct Instance<K: ?Sized + 'static> {
    pub(super) identity: Arc<Identity>,
    pub(super) object: Box<dyn Object<K>>,
    pub(super) meter: Meter,
}

/// Describes one call of a policy.
#[derive(Clone, Copy, Debug)]
pub struct Call<'a> {
    method: &'static str,
    now: Time,
    input: &'a dyn Debug,
    is_decision: bool,
}

impl<'a> Call<'a> {
    /// A call of a method that decides. The input is formatted only if the call fails.
    #[must_use]
    pub const fn new(method: &'static str, now: Time, input: &'a dyn Debug) -> Self {
        Self { method, now, input, is_decision: true }
    }

    /// A call that only tells the policy of an event. A run warns of a policy that gets no other calls.
    #[must_use]
    pub const fn of_hook(method: &'static str, now: Time, input: &'a dyn Debug) -> Self {
        Self { method, now, input, is_decision: false }
    }
}

impl<K: ?Sized> Instance<K> {
    /// Calls a method of the policy. Its draws advance `dice`.
    ///
    /// # Panics
    /// With a [`Failure`], if the policy panics.
    pub fn call<T>(
        &mut self,
        call: Call<'_>,
        dice: &mut Dice<'_>,
        method: impl FnOnce(&mut K, &mut Context<'_>) -> T,
    ) -> T {
        self.meter.has_decided |= call.is_decision;
        let mut cx = Context { now: call.now, dice: dice.clone(), meter: &mut self.meter };
        let answer = catch_unwind(AssertUnwindSafe(|| method(self.object.policy_mut(), &mut cx)));
        dice.drawn = cx.dice.drawn;
        answer.unwrap_or_else(|payload| self.fail(call, Failure::message_of(&*payload), None))
    }

    /// Calls the end hook, which belongs to no kind.
    pub(super) fn end(&mut self, call: Call<'_>, dice: Dice<'_>) {
        let mut cx = Context { now: call.now, dice, meter: &mut self.meter };
        if let Err(payload) = catch_unwind(AssertUnwindSafe(|| self.object.on_end(&mut cx))) {
            self.fail(call, Failure::message_of(&*payload), None);
        }
    }

    /// Like [`call`](Self::call), for a question that may be asked any number of times. Its measurements do not count.
    ///
    /// # Panics
    /// With a [`Failure`], if the policy panics.
    pub fn ask<T>(
        &self,
        call: Call<'_>,
        dice: &mut Dice<'_>,
        method: impl FnOnce(&K, &mut Context<'_>) -> T,
    ) -> T {
        let mut meter = self.meter.continuing_after(0);
        let mut cx = Context { now: call.now, dice: dice.clone(), meter: &mut meter };
        let answer = catch_unwind(AssertUnwindSafe(|| method(self.object.policy(), &mut cx)));
        dice.drawn = cx.dice.drawn;
        answer.unwrap_or_else(|payload| self.fail(call, Failure::message_of(&*payload), None))
    }

    /// Ends the run, because the answer to this call breaks a rule. `why` is a clause such as "worker 7 is not a candidate".
    ///
    /// # Panics
    /// Always, with a [`Failure`].
    pub fn illegal(&self, call: Call<'_>, why: impl Display) -> ! {
        let place = self.object.place(call.method);
        self.fail(call, format!("illegal answer: {why}, at {place}"), Some(place))
    }

    #[cold]
    fn fail(&self, call: Call<'_>, cause: String, place: Option<String>) -> ! {
        let mut input = format!("{:?}", call.input);
        if let Some((end, _)) = input.char_indices().nth(INPUT_SHOWN_MAX) {
            input.replace_range(end.., "...");
        }
        let Identity { kind, name, .. } = &*self.identity;
        let call = format!("in `{}` of the {kind} policy `{name}`, with the input {input}", call.method);
        resume_unwind(Box::new(Failure { cause, place, call }))
    }

    /// The policy's name, version and parameters.
    #[must_use]
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// The policy's measurements, for [`Subject::visit_meters`](crate::Subject::visit_meters).
    #[must_use]
    pub const fn meter(&self) -> &Meter {
        &self.meter
    }

    /// Encodes the state for a snapshot. It is empty if the policy has no state and has measured nothing.
    #[must_use]
    pub fn save(&self) -> Vec<u8> {
        let mut bytes = self.object.save();
        if !bytes.is_empty() || self.meter.count() > 0 {
            bytes.extend(self.meter.count().to_le_bytes());
        }
        bytes
    }

    /// Replaces the state by one that [`save`](Self::save) has encoded.
    ///
    /// # Errors
    /// Why the bytes are not such a state.
    pub fn load(&mut self, bytes: &[u8]) -> Result<(), String> {
        let (state, count) = match bytes.split_last_chunk() {
            Some((state, count)) => (state, u64::from_le_bytes(*count)),
            None if bytes.is_empty() => (bytes, 0),
            None => return Err("the state is truncated".into()),
        };
        self.object.load(state)?;
        self.meter = self.meter.continuing_after(count);
        Ok(())
    }
}

impl<K: ?Sized> Clone for Instance<K> {
    fn clone(&self) -> Self {
        Self { identity: self.identity.clone(), object: self.object.copy(), meter: self.meter.clone() }
    }
}

impl<K: ?Sized> Debug for Instance<K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Instance({})", self.identity)
    }
}

impl<K: ?Sized> PartialEq for Instance<K> {
    fn eq(&self, other: &Self) -> bool {
        self.identity == other.identity && self.save() == other.save()
    }
}

impl<K: ?Sized> Eq for Instance<K> {}

impl<K: ?Sized> Serialize for Instance<K> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.save())
    }
}

// A policy is a plain value, and its panic ends its node. So the types that hold one keep these traits.
impl<K: ?Sized> UnwindSafe for Instance<K> {}
impl<K: ?Sized> RefUnwindSafe for Instance<K> {}

/// The payload of the panic with which a policy's illegal answer, or its own panic, ends a step.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Failure {
    /// What went wrong.
    pub cause: String,
    /// The place of an illegal answer. `None` if the policy has panicked, because only the panic hook learns that place.
    pub place: Option<String>,
    /// The policy, its method and the input.
    pub call: String,
}

/// Calls other code of the user, such as the `merge` of a CRDT. Its panic gets the words of `call`, like that of a policy.
pub fn call_user<T>(call: impl FnOnce() -> String, act: impl FnOnce() -> T) -> T {
    catch_unwind(AssertUnwindSafe(act)).unwrap_or_else(|payload| {
        resume_unwind(Box::new(Failure { cause: Failure::message_of(&*payload), place: None, call: call() }))
    })
}

impl Failure {
    /// The message of a panic's payload, which may be a `Failure`.
    #[must_use]
    pub fn message_of(payload: &(dyn Any + Send)) -> String {
        if let Some(failure) = payload.downcast_ref::<Self>() {
            return failure.to_string();
        }
        let owned = payload.downcast_ref::<String>().map(String::as_str);
        owned
            .or_else(|| payload.downcast_ref::<&str>().copied())
            .unwrap_or("a panic without a message")
            .into()
    }
}

impl Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}; {}", self.cause, self.call)
    }
}
