//! Typed parameters: `class Params` for `[params]`, and `class Load` for `[workload.command]`.
//!
//! They are read by the same code as those of a protocol in Rust, so they have the same units and the same messages.

use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use pyo3::types::{PyDict, PyList};
use seedbed_contract::distribution::Files;
use seedbed_contract::settings::{
    self, Bytes, Choice, Fields, Keys, LIST_MAX, Node, Probability, Problem, Problems, Setting, Shape, Span,
    Table, Value,
};
use seedbed_contract::{Duration, RandomDuration, RandomNumber};
use serde::Deserialize;
use serde_json::Value as Json;

use crate::dice::{Distribution, Drawn, seconds};
use crate::names::interned;

/// The type of a parameter, as `seedbed/_params.py` names it.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Type {
    Bool,
    Int,
    Float,
    Str,
    Duration,
    Probability,
    Size,
    RandomDuration,
    RandomNumber,
    Choice(Vec<String>),
    List(Box<Self>),
    Dict(Box<Self>),
    Any,
}

/// One parameter.
#[derive(Debug, Deserialize)]
pub(crate) struct Field {
    pub(crate) name: String,
    about: String,
    r#type: Type,
    is_required: bool,
    /// As a scenario would write it. Null stands for `None`.
    default: Json,
}

/// The value of a parameter.
#[derive(Clone, Debug)]
enum Param {
    None,
    Bool(bool),
    Integer(i64),
    Number(f64),
    Text(String),
    Distribution(Box<Drawn>),
    List(Vec<Self>),
    Dict(Vec<(String, Self)>),
}

/// The values of all parameters.
#[derive(Clone, Debug)]
pub(crate) struct Params {
    values: Param,
    /// As a scenario would write them, with the defaults.
    pub(crate) written: Table,
}

impl Type {
    fn shape(&self) -> Shape {
        match self {
            Self::Bool => bool::shape(),
            Self::Int => i64::shape(),
            Self::Float => f64::shape(),
            Self::Str => String::shape(),
            Self::Duration => Duration::shape(),
            Self::Probability => Probability::shape(),
            Self::Size => Bytes::shape(),
            Self::RandomDuration => RandomDuration::shape(),
            Self::RandomNumber => RandomNumber::shape(),
            Self::Choice(names) => Shape::Choice(
                names.iter().map(|name| Choice { name: name.clone(), about: String::new() }).collect(),
            ),
            Self::List(item) => Shape::List { of: item.shape().into(), min_len: 0, max_len: LIST_MAX },
            Self::Dict(item) => Shape::Map(item.shape().into()),
            Self::Any => Shape::Any,
        }
    }

    fn read(&self, node: &Node, problems: &mut Problems) -> Option<Param> {
        let distribution = |drawn| Param::Distribution(Box::new(drawn));
        match (self, &node.value) {
            (Self::Bool, _) | (Self::Any, Value::Bool(_)) => bool::read(node, problems).map(Param::Bool),
            (Self::Int, _) | (Self::Any, Value::Integer(_)) => i64::read(node, problems).map(Param::Integer),
            (Self::Float, _) | (Self::Any, Value::Number(_)) => f64::read(node, problems).map(Param::Number),
            (Self::Str, _) | (Self::Any, Value::Text(_)) => String::read(node, problems).map(Param::Text),
            (Self::Duration, _) => {
                Duration::read(node, problems).map(|it| Param::Number(seconds(it.as_nanos())))
            }
            (Self::Probability, _) => {
                Probability::read(node, problems).and_then(|_| f64::read(node, problems)).map(Param::Number)
            }
            (Self::Size, _) => Bytes::read(node, problems).map(|Bytes(size)| Param::Integer(size as i64)),
            (Self::RandomDuration, _) => {
                RandomDuration::read(node, problems).map(Drawn::Duration).map(distribution)
            }
            (Self::RandomNumber, _) => {
                RandomNumber::read(node, problems).map(Drawn::Number).map(distribution)
            }
            (Self::Choice(names), Value::Text(name)) if names.contains(name) => {
                Some(Param::Text(name.clone()))
            }
            (Self::Choice(names), Value::Text(name)) => {
                problems.push(Problem::unknown(node.span, "value", name, names.iter().map(String::as_str)));
                None
            }
            (Self::List(_) | Self::Any, Value::List(nodes)) => {
                let items = nodes.iter().map(|node| self.item().read(node, problems));
                items.collect::<Option<_>>().map(Param::List)
            }
            (Self::Dict(_) | Self::Any, Value::Table(table)) => {
                let entries = table.entries().iter();
                let entries = entries.map(|it| Some((it.key.clone(), self.item().read(&it.node, problems)?)));
                entries.collect::<Option<_>>().map(Param::Dict)
            }
            (Self::Choice(_) | Self::List(_) | Self::Dict(_), _) => {
                problems.push(Problem::wrong_type(node, &self.shape()));
                None
            }
        }
    }

    /// The type of the items of a list or a dict.
    fn item(&self) -> &Self {
        match self {
            Self::List(item) | Self::Dict(item) => item,
            any => any,
        }
    }
}

/// JSON as the value of a scenario. TOML has no null.
pub(crate) fn node_of(json: &Json) -> Option<Node> {
    Some(Node::unwritten(match json {
        Json::Null => return None,
        Json::Bool(truth) => Value::Bool(*truth),
        Json::Number(number) => number.as_i64().map(Value::Integer).or(number.as_f64().map(Value::Number))?,
        Json::String(text) => Value::Text(text.clone()),
        Json::Array(items) => Value::List(items.iter().filter_map(node_of).collect()),
        Json::Object(fields) => {
            let mut table = Table::default();
            for (key, node) in fields.iter().filter_map(|(key, json)| Some((key, node_of(json)?))) {
                table.insert(key, Span::default(), node);
            }
            Value::Table(table)
        }
    }))
}

impl Field {
    /// Says what is wrong with the default, if anything is.
    pub(crate) fn check_default(&self) -> Result<(), String> {
        let mut problems = Problems::default();
        node_of(&self.default).map(|node| self.r#type.read(&node, &mut problems));
        match problems.list().first() {
            None => Ok(()),
            Some(problem) => Err(format!("the default of the parameter `{}` is wrong: {problem}", self.name)),
        }
    }
}

pub(crate) fn shape<'a>(fields: impl IntoIterator<Item = &'a Field>) -> Shape {
    let described = |field: &Field| settings::Field {
        name: field.name.clone(),
        about: field.about.clone(),
        shape: field.r#type.shape(),
        required: field.is_required,
        default: node_of(&field.default).map(|node| node.value.to_string()),
    };
    Shape::Table(Fields { plain: fields.into_iter().map(described).collect(), tagged: Vec::new() })
}

impl Params {
    pub(crate) fn read(fields: &[Field], node: &Node) -> Result<Self, Problems> {
        let (mut problems, mut values, mut written) = (Problems::default(), Vec::new(), Table::default());
        if let Some(mut keys) = Keys::of(node, &shape(fields), &mut problems) {
            for field in fields {
                let given = keys.node(interned(&field.name)).cloned().or_else(|| node_of(&field.default));
                if given.is_none() && field.is_required {
                    let missing = Problem::new(node.span, format!("missing key `{}`", field.name));
                    keys.problems().push(missing.expected(field.r#type.shape().to_string()));
                }
                let value = given.as_ref().and_then(|given| field.r#type.read(given, keys.problems()));
                values.push((field.name.clone(), value.unwrap_or(Param::None)));
                given.into_iter().for_each(|given| written.insert(&field.name, Span::default(), given));
            }
            keys.finish();
        }
        if problems.is_empty() { Ok(Self { values: Param::Dict(values), written }) } else { Err(problems) }
    }

    /// The same with the samples of empirical distributions.
    pub(crate) fn with_files(&self, files: &dyn Files, problems: &mut Problems) -> Self {
        let mut read = self.clone();
        read.values.read_files(files, problems);
        read
    }

    /// A dict with all of them.
    pub(crate) fn in_python<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        self.values.in_python(py)
    }
}

impl Param {
    fn read_files(&mut self, files: &dyn Files, problems: &mut Problems) {
        match self {
            Self::Distribution(drawn) => match &mut **drawn {
                Drawn::Duration(duration) => duration.read_files(files, problems),
                Drawn::Number(number) => number.read_files(files, problems),
            },
            Self::List(items) => items.iter_mut().for_each(|item| item.read_files(files, problems)),
            Self::Dict(entries) => entries.iter_mut().for_each(|(_, item)| item.read_files(files, problems)),
            Self::None | Self::Bool(_) | Self::Integer(_) | Self::Number(_) | Self::Text(_) => {}
        }
    }

    fn in_python<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        match self {
            Self::None => Ok(py.None().into_bound(py)),
            Self::Bool(truth) => truth.into_bound_py_any(py),
            Self::Integer(number) => number.into_bound_py_any(py),
            Self::Number(number) => number.into_bound_py_any(py),
            Self::Text(text) => text.into_bound_py_any(py),
            Self::Distribution(drawn) => Distribution((**drawn).clone()).into_bound_py_any(py),
            Self::List(items) => {
                let items: Vec<_> = items.iter().map(|item| item.in_python(py)).collect::<PyResult<_>>()?;
                Ok(PyList::new(py, items)?.into_any())
            }
            Self::Dict(entries) => {
                let dict = PyDict::new(py);
                entries.iter().try_for_each(|(key, item)| dict.set_item(key, item.in_python(py)?))?;
                Ok(dict.into_any())
            }
        }
    }
}
