//! From bytes to new objects of Python.

use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::{PyBool, PyBytes, PyDict, PyFloat, PyFrozenSet, PyInt, PyList, PySet, PyTuple};
use pyo3::{IntoPyObjectExt, intern};

use super::texts::text;
use super::{DEPTH_MAX, Reader, Tag, classes};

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
        Tag::Text => text(py, valid(reader.slice())?)?.into_any(),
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
        Tag::Object => {
            let (class, fields) = (valid(reader.text())?, PyDict::new(py));
            for _ in 0..valid(reader.count())? {
                fields.set_item(valid(reader.text())?, value(py, reader, depth + 1)?)?;
            }
            classes(py)?.call_method1(intern!(py, "build"), (class, fields))?
        }
        Tag::Member => classes(py)?
            .call_method1(intern!(py, "member"), (valid(reader.text())?, valid(reader.text())?))?,
        Tag::Label | Tag::Call | Tag::Answer => valid(None)?,
    })
}
