//! The rules of a Python class for single steps and for votes.

use pyo3::prelude::*;
use pyo3::types::PyDict;
use seedbed_contract::NodeId;
use seedbed_contract::ready::Vote;
use seedbed_library::library::Event;
use seedbed_library::opaque::{Call, Occurrence, Request};

use crate::node::command_in_python;
use crate::scope::with_step;
use crate::timers::text_of;
use crate::values::{Envelope, decode};

fn message<'py>(py: Python<'py>, bytes: &[u8]) -> PyResult<Bound<'py, PyAny>> {
    decode(py, Envelope::open(bytes).1)
}

/// The arguments of a `seedbed.Step` that describe the input and the effects of the present step.
pub(crate) fn describe_step<'py>(py: Python<'py>, input: &Call) -> PyResult<Bound<'py, PyDict>> {
    let fields = PyDict::new(py);
    let receives = |from: &NodeId, bytes| {
        fields.set_item("sender", from.0).and(fields.set_item("message", message(py, bytes)?))
    };
    match input {
        Call::Step(Event::Message { from, bytes }) => receives(from, bytes)?,
        Call::Other(other) if let Occurrence::MessageWithBlob { from, bytes, .. } = &**other => {
            receives(from, bytes)?
        }
        Call::Step(Event::Timer { name, .. }) => fields.set_item("timer", text_of(name))?,
        Call::Step(Event::Command { command, .. }) => {
            fields.set_item("command", command_in_python(py, command)?)?
        }
        Call::Start(_) => fields.set_item("is_start", true)?,
        Call::Step(Event::Link { .. }) | Call::Other(_) => {}
    }
    // Decoding may run the user's code, which must not happen while the step is borrowed.
    let mut sent = Vec::new();
    let mut persisted = Vec::new();
    let mut timers = Vec::new();
    with_step(|step| {
        for request in step.io.requests() {
            match request {
                Request::Send { to, bytes, .. } => sent.push((to.0, bytes.clone())),
                Request::SendParcel(parcel) => sent.push((parcel.to.0, parcel.bytes.clone())),
                Request::Persist(record) | Request::PersistIn(_, record) | Request::Write(record) => {
                    persisted.push(record.clone())
                }
                Request::Checkpoint(records) | Request::CheckpointIn(_, records) => {
                    persisted.extend_from_slice(records)
                }
                Request::Set(timer, _) | Request::SetAfterSync(timer) => {
                    timers.push(text_of((*timer).as_str()))
                }
                _ => {}
            }
        }
    })?;
    fields.set_item(
        "sent",
        sent.iter().map(|(to, bytes)| Ok((to, message(py, bytes)?))).collect::<PyResult<Vec<_>>>()?,
    )?;
    fields.set_item(
        "persisted",
        persisted.iter().map(|record| decode(py, record)).collect::<PyResult<Vec<_>>>()?,
    )?;
    fields.set_item("timers", timers)?;
    Ok(fields)
}

/// Asks the class which vote a message gives.
pub(crate) fn vote_in(source: &Bound<'_, PyAny>, bytes: &[u8]) -> PyResult<Option<Vote>> {
    let vote: Option<(bool, u64)> =
        source.call_method1("vote_in", (message(source.py(), bytes)?,))?.extract()?;
    Ok(vote.map(
        |(is_for_sender, term)| {
            if is_for_sender { Vote::ForSender { term } } else { Vote::ForReceiver { term } }
        },
    ))
}
