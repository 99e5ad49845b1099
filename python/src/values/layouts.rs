//! The fields and members of a protocol's classes, so that the usual message is copied without running any Python code.
//!
//! `seedbed._values.Classes` defines what these values become, and handles all unusual cases: further attributes, records of an
//! earlier version of a class, and combined flags.

use pyo3::intern;
use pyo3::prelude::*;
use pyo3::types::{PyDict, PyString, PyTuple, PyType};

/// The layouts of all classes that the messages of one protocol can hold. There are few, so it searches them in order.
#[pyclass(frozen, module = "seedbed._native")]
pub(crate) struct Layouts {
    records: Vec<RecordLayout>,
    enums: Vec<EnumLayout>,
}

/// A dataclass or a named tuple.
pub(super) struct RecordLayout {
    class: Py<PyType>,
    pub(super) name: String,
    pub(super) fields: Vec<Field>,
    /// Whether an object can have other attributes than its fields.
    has_dict: bool,
    /// `object.__new__` or `tuple.__new__`. No constructor of the user runs.
    allocate: Py<PyAny>,
    filling: Filling,
}

pub(super) struct Field {
    pub(super) name: String,
    /// The name, interned.
    pub(super) attribute: Py<PyString>,
}

/// How a new object gets its fields.
enum Filling {
    Tuple,
    Assignment,
    /// Through this `object.__setattr__`, because the class has one of its own, as a frozen dataclass does.
    Setter(Py<PyAny>),
}

struct EnumLayout {
    class: Py<PyType>,
    name: String,
    members: Vec<Member>,
}

struct Member {
    name: String,
    object: Py<PyAny>,
}

/// The names of an enum and of one of its members.
pub(super) struct MemberName<'a> {
    pub(super) class: &'a str,
    pub(super) member: &'a str,
}

/// A field as a message has it.
pub(super) struct ReadField<'a, 'py> {
    pub(super) name: &'a [u8],
    pub(super) value: Bound<'py, PyAny>,
}

#[pymethods]
impl Layouts {
    /// Takes the name of each class, and the fields of those that are not enums.
    #[new]
    fn new(names: &Bound<'_, PyDict>, fields: &Bound<'_, PyDict>) -> PyResult<Self> {
        let mut layouts = Self { records: Vec::new(), enums: Vec::new() };
        for (class, name) in names {
            let class = class.cast_into::<PyType>()?;
            let name = name.extract()?;
            match fields.get_item(&class)? {
                Some(fields) => layouts.records.push(RecordLayout::new(class, name, fields.extract()?)?),
                None => layouts.enums.push(EnumLayout::new(class, name)?),
            }
        }
        Ok(layouts)
    }
}

impl Layouts {
    /// Those of a `seedbed._values.Classes`.
    #[inline]
    pub(super) fn of<'py>(classes: &Bound<'py, PyAny>) -> PyResult<Bound<'py, Self>> {
        Ok(classes.getattr(intern!(classes.py(), "layouts"))?.cast_into::<Self>()?)
    }

    pub(super) fn record_of(&self, value: &Bound<'_, PyAny>) -> Option<&RecordLayout> {
        self.records.iter().find(|record| has_class(value, &record.class))
    }

    /// Of two classes with one name, the later one counts, as in `Classes`.
    pub(super) fn record_named(&self, name: &[u8]) -> Option<&RecordLayout> {
        self.records.iter().rfind(|record| record.name.as_bytes() == name)
    }

    pub(super) fn name_of_member(&self, value: &Bound<'_, PyAny>) -> Option<MemberName<'_>> {
        let layout = self.enums.iter().find(|layout| has_class(value, &layout.class))?;
        let member = layout.members.iter().find(|member| value.is(&member.object))?;
        Some(MemberName { class: &layout.name, member: &member.name })
    }

    pub(super) fn member_named(&self, name: &MemberName<'_>) -> Option<&Py<PyAny>> {
        let layout = self.enums.iter().rfind(|layout| layout.name == name.class)?;
        layout.members.iter().find(|member| member.name == name.member).map(|member| &member.object)
    }
}

fn has_class(value: &Bound<'_, PyAny>, class: &Py<PyType>) -> bool {
    value.get_type_ptr() == class.bind(value.py()).as_type_ptr()
}

impl RecordLayout {
    fn new(class: Bound<'_, PyType>, name: String, fields: Vec<String>) -> PyResult<Self> {
        let py = class.py();
        let is_tuple = class.is_subclass_of::<PyTuple>()?;
        let base = if is_tuple { py.get_type::<PyTuple>() } else { py.get_type::<PyAny>() };
        let setter = base.getattr("__setattr__")?;
        let filling = if is_tuple {
            Filling::Tuple
        } else if class.getattr("__setattr__")?.is(&setter) {
            Filling::Assignment
        } else {
            Filling::Setter(setter.unbind())
        };
        let mut has_dict = false;
        for ancestor in class.mro() {
            has_dict |= ancestor.getattr("__dict__")?.contains("__dict__")?;
        }
        let field = |name: String| Field { attribute: PyString::intern(py, &name).unbind(), name };
        Ok(Self {
            class: class.unbind(),
            name,
            fields: fields.into_iter().map(field).collect(),
            has_dict,
            allocate: base.getattr("__new__")?.unbind(),
            filling,
        })
    }

    /// Whether the fields are certainly all attributes of this object of the class.
    pub(super) fn covers(&self, value: &Bound<'_, PyAny>) -> PyResult<bool> {
        if !self.has_dict {
            return Ok(true);
        }
        let attributes = value.getattr(intern!(value.py(), "__dict__"))?;
        let Ok(attributes) = attributes.cast_exact::<PyDict>() else { return Ok(false) };
        Ok(attributes.iter().all(|(key, _)| self.fields.iter().any(|field| key.is(&field.attribute))))
    }

    /// Whether a message has exactly the fields of the class, in their order.
    pub(super) fn matches(&self, read: &[ReadField<'_, '_>]) -> bool {
        self.fields.iter().map(|field| field.name.as_bytes()).eq(read.iter().map(|field| field.name))
    }

    /// Makes an object from fields that [match](Self::matches).
    pub(super) fn build<'py>(
        &self,
        py: Python<'py>,
        read: &[ReadField<'_, 'py>],
    ) -> PyResult<Bound<'py, PyAny>> {
        let values = read.iter().map(|field| &field.value);
        if matches!(self.filling, Filling::Tuple) {
            return self.allocate.bind(py).call1((&self.class, PyTuple::new(py, values)?));
        }
        let object = self.allocate.bind(py).call1((&self.class,))?;
        for (field, value) in self.fields.iter().zip(values) {
            if let Filling::Setter(setter) = &self.filling {
                setter.bind(py).call1((&object, &field.attribute, value))?;
            } else {
                object.setattr(field.attribute.bind(py), value)?;
            }
        }
        Ok(object)
    }
}

impl EnumLayout {
    fn new(class: Bound<'_, PyType>, name: String) -> PyResult<Self> {
        let mut members = Vec::new();
        for object in class.getattr("__members__")?.call_method0("values")?.try_iter()? {
            let object = object?;
            // An enum may override `name` with anything.
            if let Ok(name) = object.getattr("name").and_then(|name| name.extract::<String>()) {
                members.push(Member { name, object: object.unbind() });
            }
        }
        Ok(Self { class: class.unbind(), name, members })
    }
}
