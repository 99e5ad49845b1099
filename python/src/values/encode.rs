//! From Python's objects to bytes.

use std::collections::HashMap;

use pyo3::exceptions::PyTypeError;
use pyo3::intern;
use pyo3::prelude::*;
use pyo3::types::{PyBool, PyBytes, PyDict, PyFloat, PyFrozenSet, PyInt, PyList, PySet, PyString, PyTuple};

use super::layouts::{Layouts, RecordLayout};
use super::{
    DEPTH_MAX, Tag, classes, write_float, write_integer, write_number, write_slice, write_tagged,
    write_varint,
};
use crate::sync_protocol::UpdateIds;

/// Of a larger state, the rest counts as hidden.
const STATE_BYTES_MAX: usize = 16 << 20;

/// The bytes of a value that is to be copied. `what` names it in an error.
pub(crate) fn encode(value: &Bound<'_, PyAny>, what: &str) -> PyResult<Vec<u8>> {
    encode_into(value, what, Vec::new())
}

/// The same, after these bytes.
#[inline]
pub(crate) fn encode_into(value: &Bound<'_, PyAny>, what: &str, bytes: Vec<u8>) -> PyResult<Vec<u8>> {
    let mut encoder = Encoder { bytes, ..Encoder::default() };
    encoder.value(value).map_err(|refusal| refusal.into_error(value.py(), what))?;
    Ok(encoder.bytes)
}

/// Bytes for which the order in which a dict has got its keys does not count.
pub(crate) fn encode_for_comparison(value: &Bound<'_, PyAny>) -> PyResult<Vec<u8>> {
    let mut encoder = Encoder { sorts_dicts: true, ..Encoder::default() };
    encoder.value(value).map_err(|refusal| refusal.into_error(value.py(), "value"))?;
    Ok(encoder.bytes)
}

/// The bytes of a state, which may hold any object.
pub(crate) struct EncodedState {
    pub(crate) bytes: Vec<u8>,
    /// False if the bytes leave something out that may change.
    pub(crate) is_whole: bool,
}

pub(crate) fn encode_state(value: &Bound<'_, PyAny>) -> PyResult<EncodedState> {
    let mut encoder = Encoder { state: Some(Box::default()), ..Encoder::default() };
    encoder.value(value).map_err(|refusal| refusal.into_error(value.py(), "state"))?;
    Ok(EncodedState { bytes: encoder.bytes, is_whole: encoder.state.is_some_and(|state| !state.has_hidden) })
}

#[derive(Default)]
struct Encoder<'py> {
    bytes: Vec<u8>,
    depth: usize,
    sorts_dicts: bool,
    /// `None` for a value that is to be copied.
    state: Option<Box<StateWalk<'py>>>,
}

#[derive(Default)]
struct StateWalk<'py> {
    /// The addresses of the containers around the present value.
    open: Vec<usize>,
    /// The objects so far, by their addresses, with their numbers. Holding them keeps their addresses from being used again.
    objects: HashMap<usize, (usize, Bound<'py, PyAny>)>,
    /// The addresses of the same objects, in the order of their numbers.
    numbered: Vec<usize>,
    /// How many of the open containers are sets.
    open_sets: usize,
    has_hidden: bool,
}

impl StateWalk<'_> {
    /// Forgets all objects but the first ones.
    fn keep_objects(&mut self, count: usize) {
        for address in self.numbered.drain(count..) {
            self.objects.remove(&address);
        }
    }
}

/// Why a value cannot be encoded.
struct Refusal {
    cause: PyErr,
    /// The way to the value, from the inside out.
    path: Vec<String>,
}

type Encoded = Result<(), Box<Refusal>>;

impl From<PyErr> for Box<Refusal> {
    fn from(cause: PyErr) -> Self {
        Self::new(Refusal { cause, path: Vec::new() })
    }
}

impl Refusal {
    #[cold]
    fn within(mut self: Box<Self>, step: String) -> Box<Self> {
        self.path.push(step);
        self
    }

    #[cold]
    fn into_error(self, py: Python<'_>, what: &str) -> PyErr {
        const STEPS_SHOWN: usize = 10;
        // Anything else is not a verdict on the value, such as the exception with which the watchdog ends a step.
        if !self.cause.is_instance_of::<PyTypeError>(py) {
            return self.cause;
        }
        let path: String = self.path.iter().rev().take(STEPS_SHOWN).map(String::as_str).collect();
        PyTypeError::new_err(format!("`{what}{path}` {}", self.cause.value(py)))
    }
}

impl<'py> Encoder<'py> {
    #[inline]
    fn value(&mut self, value: &Bound<'py, PyAny>) -> Encoded {
        if let Ok(text) = value.cast_exact::<PyString>() {
            write_tagged(&mut self.bytes, Tag::Text, text.to_str()?.as_bytes());
        } else if let Ok(integer) = value.cast_exact::<PyInt>() {
            match integer.extract::<i64>() {
                Ok(small) => write_integer(&mut self.bytes, small),
                Err(_) => self.large_integer(integer)?,
            }
        } else if let Ok(float) = value.cast_exact::<PyFloat>() {
            write_float(&mut self.bytes, float.value());
        } else if value.is_none() {
            self.bytes.push(Tag::None as u8);
        } else if let Ok(truth) = value.cast_exact::<PyBool>() {
            self.bytes.push(if truth.is_true() { Tag::True } else { Tag::False } as u8);
        } else if let Ok(bytes) = value.cast_exact::<PyBytes>() {
            write_tagged(&mut self.bytes, Tag::Bytes, bytes.as_bytes());
        } else {
            return self.nested(value);
        }
        Ok(())
    }

    #[cold]
    fn large_integer(&mut self, integer: &Bound<'py, PyInt>) -> PyResult<()> {
        let digits: String = integer.call_method1("__format__", ("x",))?.extract()?;
        write_tagged(&mut self.bytes, Tag::LargeInteger, digits.as_bytes());
        Ok(())
    }

    /// A value that may contain others.
    fn nested(&mut self, value: &Bound<'py, PyAny>) -> Encoded {
        let address = value.as_ptr() as usize;
        match &mut self.state {
            None if self.depth >= DEPTH_MAX => {
                let why = format!("contains itself, or nests deeper than {DEPTH_MAX} levels");
                return Err(PyTypeError::new_err(why).into());
            }
            None => {}
            Some(state) if self.depth >= DEPTH_MAX || self.bytes.len() > STATE_BYTES_MAX => {
                state.has_hidden = true;
                return self.label("...");
            }
            Some(state) => match state.open.iter().rev().position(|open| *open == address) {
                Some(levels) => return self.label(&format!("(the value {} levels up)", levels + 1)),
                None => state.open.push(address),
            },
        }
        self.depth += 1;
        self.container(value)?;
        self.depth -= 1;
        self.state.iter_mut().for_each(|state| _ = state.open.pop());
        Ok(())
    }

    fn container(&mut self, value: &Bound<'py, PyAny>) -> Encoded {
        if let Ok(dict) = value.cast_exact::<PyDict>() {
            if self.sorts_dicts {
                return self.set(Tag::Dict, dict.items().iter().collect());
            }
            write_number(&mut self.bytes, Tag::Dict, dict.len() as u64);
            for (key, item) in dict {
                self.value(&key).map_err(|refusal| refusal.within(" (a key)".into()))?;
                self.value(&item).map_err(|refusal| refusal.within(format!("[{key:?}]")))?;
            }
            Ok(())
        } else if let Ok(list) = value.cast_exact::<PyList>() {
            self.sequence(Tag::List, list.iter())
        } else if let Ok(tuple) = value.cast_exact::<PyTuple>() {
            self.sequence(Tag::Tuple, tuple.iter())
        } else if let Ok(set) = value.cast_exact::<PySet>() {
            self.set(Tag::Set, set.iter().collect())
        } else if let Ok(set) = value.cast_exact::<PyFrozenSet>() {
            self.set(Tag::FrozenSet, set.iter().collect())
        } else if let Ok(ids) = value.cast_exact::<UpdateIds>() {
            write_tagged(&mut self.bytes, Tag::UpdateIds, &ids.get().0.to_bytes());
            Ok(())
        } else if self.state.is_none() {
            self.by_layout(value)
        } else {
            self.other(value)
        }
    }

    fn sequence(&mut self, tag: Tag, items: impl ExactSizeIterator<Item = Bound<'py, PyAny>>) -> Encoded {
        write_number(&mut self.bytes, tag, items.len() as u64);
        for (index, item) in items.enumerate() {
            self.value(&item).map_err(|refusal| refusal.within(format!("[{index}]")))?;
        }
        Ok(())
    }

    /// The items are sorted by their bytes. Those of a dict are its keys with their values.
    fn set(&mut self, tag: Tag, items: Vec<Bound<'py, PyAny>>) -> Encoded {
        write_number(&mut self.bytes, tag, items.len() as u64);
        let (start, mut encoded) = (self.bytes.len(), Vec::with_capacity(items.len()));
        let objects_before = self.state.as_mut().map_or(0, |state| {
            state.open_sets += 1;
            state.numbered.len()
        });
        for item in items {
            let done = match item.cast_exact::<PyTuple>() {
                Ok(entry) if tag == Tag::Dict => entry.iter().try_for_each(|part| self.value(&part)),
                _ => self.value(&item),
            };
            done.map_err(|refusal| refusal.within(" (an item)".into()))?;
            encoded.push(self.bytes.split_off(start));
            // The order of objects in a set follows their addresses, so no item may depend on those before it.
            self.state.iter_mut().for_each(|state| state.keep_objects(objects_before));
        }
        self.state.iter_mut().for_each(|state| state.open_sets -= 1);
        encoded.sort_unstable();
        self.bytes.extend(encoded.into_iter().flatten());
        Ok(())
    }

    /// Writes the same bytes as [`other`](Self::other), but calls no Python code for the usual objects of the user's classes.
    fn by_layout(&mut self, value: &Bound<'py, PyAny>) -> Encoded {
        let layouts = Layouts::of(&classes(value.py())?)?;
        if let Some(record) = layouts.get().record_of(value)
            && record.covers(value)?
        {
            return self.record(record, value);
        }
        match layouts.get().name_of_member(value) {
            Some(name) => self.member(name.class, name.member),
            None => self.other(value),
        }
    }

    fn record(&mut self, layout: &RecordLayout, value: &Bound<'py, PyAny>) -> Encoded {
        write_tagged(&mut self.bytes, Tag::Object, layout.name.as_bytes());
        write_varint(&mut self.bytes, layout.fields.len() as u64);
        for field in &layout.fields {
            write_slice(&mut self.bytes, field.name.as_bytes());
            let content = value.getattr(field.attribute.bind(value.py()))?;
            self.value(&content).map_err(|refusal| refusal.within(format!(".{}", field.name)))?;
        }
        Ok(())
    }

    fn member(&mut self, class: &str, member: &str) -> Encoded {
        write_tagged(&mut self.bytes, Tag::Member, class.as_bytes());
        write_slice(&mut self.bytes, member.as_bytes());
        Ok(())
    }

    /// `Classes.take_apart` knows all other types.
    fn other(&mut self, value: &Bound<'py, PyAny>) -> Encoded {
        let (py, address) = (value.py(), value.as_ptr() as usize);
        if let Some((number, _)) = self.state.as_ref().and_then(|state| state.objects.get(&address)) {
            return self.label(&format!("(object {number} again)"));
        }
        let parts = classes(py)?.call_method1(intern!(py, "take_apart"), (value, self.state.is_some()))?;
        let (form, name, content): (Bound<'py, PyString>, Bound<'py, PyString>, Bound<'py, PyAny>) =
            parts.extract()?;
        let (form, name) = (form.to_str()?, name.to_str()?);
        if let Some(state) = &mut self.state {
            state.has_hidden |= form == "hidden";
            if form == "object" {
                // An object in a set loses its number, so the bytes do not tell who else refers to it.
                state.has_hidden |= state.open_sets > 0;
                // Objects that hold sets of each other would be visited once for each path between them.
                if state.open_sets > 1 {
                    return self.label(&format!("({name})"));
                }
                state.objects.insert(address, (state.numbered.len(), value.clone()));
                state.numbered.push(address);
            }
        }
        match form {
            "plain" => self.value(&content),
            "record" | "object" => self.fields(name, content.cast().map_err(PyErr::from)?),
            "member" => self.member(name, &content.extract::<String>()?),
            _ => self.label(name),
        }
    }

    fn fields(&mut self, class: &str, fields: &Bound<'py, PyDict>) -> Encoded {
        write_tagged(&mut self.bytes, Tag::Object, class.as_bytes());
        write_varint(&mut self.bytes, fields.len() as u64);
        for (name, value) in fields {
            write_slice(&mut self.bytes, name.str()?.to_str()?.as_bytes());
            self.value(&value).map_err(|refusal| refusal.within(format!(".{name}")))?;
        }
        Ok(())
    }

    fn label(&mut self, text: &str) -> Encoded {
        write_tagged(&mut self.bytes, Tag::Label, text.as_bytes());
        Ok(())
    }
}
