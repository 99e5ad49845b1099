//! Read-only records as Python classes. Each wraps the record of Rust, and converts a field only when a policy reads it.

use pyo3::basic::CompareOp;
use pyo3::exceptions::PyTypeError;
use pyo3::prelude::*;
use pyo3::types::{PyDict, PyTuple};

/// Declares the class `$class` for the record `$record`. A test builds it from keywords, and other fields are as in `$default`.
///
/// The doc comments are what `help()` shows. `tests/test_help.py` compares them with those of the stub.
macro_rules! record {
    (
        $(#[doc = $class_doc:tt])+
        $class:ident($record:ty) = $default:expr;
        fields: $(#[doc = $field_doc:tt] $field:ident),*;
        times: $(#[doc = $time_doc:tt] $time:ident / $nanos:ident),*;
        $($methods:tt)*
    ) => {
        $(#[doc = $class_doc])+
        #[pyclass(frozen, module = "seedbed.policy")]
        pub(crate) struct $class(pub(in crate::policy) $record);

        const _: () = {
            use pyo3::basic::CompareOp;
            use pyo3::types::{PyDict, PyTuple};
            use $crate::policy::field::{self, FromPython, ToPython};
            use $crate::policy::record;

            const SHOWN: &[&str] = &[$(stringify!($field),)* $(stringify!($time),)*];
            const EXACT: &[&str] = &[$(stringify!($field),)* $(stringify!($nanos),)*];

            #[pymethods]
            impl $class {
                #[new]
                #[pyo3(signature = (**fields))]
                fn new(fields: Option<&Bound<'_, PyDict>>) -> PyResult<Self> {
                    let mut built: $record = $default;
                    for (name, value) in fields.into_iter().flatten() {
                        match name.extract::<String>()?.as_str() {
                            $(stringify!($field) => built.$field = field::FromPython::from_python(&value)?,)*
                            $(stringify!($time) => built.$time = FromPython::from_python(&value)?,)*
                            $(stringify!($nanos) => built.$time = field::Nanos::of_exact(FromPython::from_python(&value)?),)*
                            unknown => return Err(record::no_field(stringify!($class), unknown, SHOWN)),
                        }
                    }
                    Ok(Self(built))
                }

                $(
                    #[doc = $field_doc]
                    #[getter]
                    fn $field<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
                        self.0.$field.to_python(py)
                    }
                )*

                $(
                    #[doc = $time_doc]
                    #[getter]
                    fn $time<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
                        self.0.$time.to_python(py)
                    }

                    #[doc = concat!("`", stringify!($time), "` in nanoseconds.")]
                    #[getter]
                    fn $nanos<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
                        field::Nanos::exact(self.0.$time).to_python(py)
                    }
                )*

                $($methods)*

                fn __repr__(slf: &Bound<'_, Self>) -> PyResult<String> {
                    record::text(slf.as_any(), SHOWN)
                }

                fn __richcmp__(slf: &Bound<'_, Self>, other: &Bound<'_, Self>, how: CompareOp) -> PyResult<bool> {
                    record::compare(slf.as_any(), other.as_any(), how, EXACT)
                }

                fn __hash__(&self) -> PyResult<isize> {
                    Err(record::no_key(stringify!($class), SHOWN))
                }

                fn __getnewargs_ex__<'py>(slf: &Bound<'py, Self>) -> PyResult<Bound<'py, PyTuple>> {
                    record::arguments_of_copy(slf.as_any(), EXACT)
                }
            }

            impl ToPython for $record {
                fn to_python<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
                    Ok(Bound::new(py, $class(Clone::clone(self)))?.into_any())
                }
            }

            impl FromPython for $record {
                fn from_python(value: &Bound<'_, PyAny>) -> PyResult<Self> {
                    Ok(Clone::clone(&value.cast::<$class>()?.get().0))
                }
            }
        };
    };
}
pub(super) use record;

pub(super) fn no_field(class: &str, name: &str, fields: &[&str]) -> PyErr {
    PyTypeError::new_err(format!("a `{class}` has no field `{name}`: it has {}", fields.join(", ")))
}

/// As a key, a worker would be another one whenever its load changes, and a policy would learn nothing.
pub(super) fn no_key(class: &str, fields: &[&str]) -> PyErr {
    PyTypeError::new_err(format!(
        "a `{class}` shows one moment, so it cannot be a key: use a field such as `.{}`",
        fields[0]
    ))
}

pub(super) fn text(record: &Bound<'_, PyAny>, fields: &[&str]) -> PyResult<String> {
    let mut shown = Vec::new();
    for name in fields {
        shown.push(format!("{name}={}", record.getattr(*name)?.repr()?));
    }
    Ok(format!("{}({})", record.get_type().name()?, shown.join(", ")))
}

/// Records compare like tuples of their fields, so `min((score, worker) for ...)` breaks a tie by the first field.
pub(super) fn compare(
    left: &Bound<'_, PyAny>,
    right: &Bound<'_, PyAny>,
    how: CompareOp,
    fields: &[&str],
) -> PyResult<bool> {
    for name in fields {
        let of_left = left.getattr(*name)?;
        let of_right = right.getattr(*name)?;
        if of_left.ne(&of_right)? {
            return of_left.rich_compare(of_right, how)?.is_truthy();
        }
    }
    Ok(how.matches(std::cmp::Ordering::Equal))
}

/// The positional arguments and the keywords that build an equal record.
pub(super) fn arguments_of_copy<'py>(
    record: &Bound<'py, PyAny>,
    fields: &[&str],
) -> PyResult<Bound<'py, PyTuple>> {
    let py = record.py();
    let keywords = PyDict::new(py);
    for name in fields {
        keywords.set_item(*name, record.getattr(*name)?)?;
    }
    PyTuple::new(py, [PyTuple::empty(py).into_any(), keywords.into_any()])
}
