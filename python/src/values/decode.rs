//! From bytes to new objects of Python.

use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::{PyBool, PyBytes, PyDict, PyFloat, PyFrozenSet, PyInt, PyList, PySet, PyString, PyTuple};
use pyo3::{IntoPyObjectExt, intern};

use super::layouts::{Layouts, MemberName, ReadField};
use super::texts::recent_text;
use super::{DEPTH_MAX, Reader, Tag, classes};
use crate::sync_protocol::UpdateIds;

#[inline]
pub(crate) fn decode<'py>(py: Python<'py>, bytes: &[u8]) -> PyResult<Bound<'py, PyAny>> {
    let mut reader = Reader(bytes);
    let value = value(py, &mut reader, 0)?;
    valid(reader.0.is_empty().then_some(value))
}

#[inline]
fn valid<T>(read: Option<T>) -> PyResult<T> {
    read.ok_or_else(|| PyValueError::new_err("these bytes are not a Python value"))
}

fn value<'py>(py: Python<'py>, reader: &mut Reader<'_>, depth: usize) -> PyResult<Bound<'py, PyAny>> {
    let items = |reader: &mut Reader<'_>| -> PyResult<Vec<Bound<'py, PyAny>>> {
        (0..valid(reader.count())?).map(|_| value(py, reader, depth + 1)).collect()
    };
    Ok(match valid(reader.tag().filter(|_| depth <= DEPTH_MAX))? {
        Tag::None => py.None().into_bound(py),
        Tag::True => PyBool::new(py, true).to_owned().into_any(),
        Tag::False => PyBool::new(py, false).to_owned().into_any(),
        Tag::Integer => valid(reader.integer())?.into_bound_py_any(py)?,
        Tag::LargeInteger => py.get_type::<PyInt>().call1((valid(reader.text())?, 16))?,
        Tag::Float => PyFloat::new(py, valid(reader.float())?).into_any(),
        Tag::Text => recent_text(py, valid(reader.slice())?)?.into_any(),
        Tag::Bytes => PyBytes::new(py, valid(reader.slice())?).into_any(),
        Tag::List => PyList::new(py, items(reader)?)?.into_any(),
        Tag::Tuple => PyTuple::new(py, items(reader)?)?.into_any(),
        Tag::Set => PySet::new(py, items(reader)?)?.into_any(),
        Tag::FrozenSet => PyFrozenSet::new(py, items(reader)?)?.into_any(),
        Tag::Dict => {
            let dict = PyDict::new(py);
            for _ in 0..valid(reader.count())? {
                dict.set_item(value(py, reader, depth + 1)?, value(py, reader, depth + 1)?)?;
            }
            dict.into_any()
        }
        Tag::Object => object(py, reader, depth)?,
        Tag::Member => {
            member(py, &MemberName { class: valid(reader.text())?, member: valid(reader.text())? })?
        }
        Tag::UpdateIds => {
            UpdateIds(valid(reader.slice().and_then(seedbed_core_crdt::custom::UpdateIds::from_bytes))?)
                .into_bound_py_any(py)?
        }
        Tag::Label | Tag::Call | Tag::Answer => valid(None)?,
    })
}

fn object<'py>(py: Python<'py>, reader: &mut Reader<'_>, depth: usize) -> PyResult<Bound<'py, PyAny>> {
    let class = valid(reader.slice())?;
    let mut fields = Vec::new();
    for _ in 0..valid(reader.count())? {
        fields.push(ReadField { name: valid(reader.slice())?, value: value(py, reader, depth + 1)? });
    }
    let classes = classes(py)?;
    let layouts = Layouts::of(&classes)?;
    if let Some(record) = layouts.get().record_named(class)
        && record.matches(&fields)
    {
        return record.build(py, &fields);
    }
    let by_name = PyDict::new(py);
    for field in fields {
        by_name.set_item(PyString::from_bytes(py, field.name)?, field.value)?;
    }
    classes.call_method1(intern!(py, "build"), (PyString::from_bytes(py, class)?, by_name))
}

fn member<'py>(py: Python<'py>, name: &MemberName<'_>) -> PyResult<Bound<'py, PyAny>> {
    let classes = classes(py)?;
    let layouts = Layouts::of(&classes)?;
    match layouts.get().member_named(name) {
        Some(member) => Ok(member.bind(py).clone()),
        None => classes.call_method1(intern!(py, "member"), (name.class, name.member)),
    }
}
