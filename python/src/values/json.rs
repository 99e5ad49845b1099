//! Commands and replies as JSON, which scenario files and HTTP clients can write and read.
//!
//! What JSON lacks is an object with a key that begins with `$`, such as `{"$tuple": [1, 2]}`. So each value comes back as it
//! was, except that the keys of a dict are sorted if all of them are texts.

use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use seedbed_library::library::Data;
use serde_json::{Map, Value as Json, json};

use super::plain::Plain;
use super::{
    Tag, decode, encode, write_float, write_integer, write_number, write_slice, write_tagged, write_varint,
};

const CLASS: &str = "$class";
const COLLECTIONS: [(&str, Tag); 3] =
    [("$tuple", Tag::Tuple), ("$set", Tag::Set), ("$frozenset", Tag::FrozenSet)];
/// serde_json reads 128 levels, and a level of a dict with other keys than texts takes three.
const DEPTH_MAX: usize = 40;

/// `what` names the value in an error.
pub(crate) fn encode_data(value: &Bound<'_, PyAny>, what: &str) -> PyResult<Data> {
    let bytes = encode(value, what)?;
    let json = Plain::parse(&bytes).and_then(|plain| to_json(&plain, 0));
    let too_deep = || PyValueError::new_err(format!("`{what}` nests deeper than {DEPTH_MAX} levels"));
    Ok(Data::of(&json.ok_or_else(too_deep)?))
}

pub(crate) fn decode_data<'py>(py: Python<'py>, json: &Json) -> PyResult<Bound<'py, PyAny>> {
    let mut bytes = Vec::new();
    write(json, &mut bytes)
        .ok_or_else(|| PyValueError::new_err("a key with `$` has a value of the wrong form"))?;
    decode(py, &bytes)
}

fn to_json(plain: &Plain<'_>, depth: usize) -> Option<Json> {
    let inner = |plain: &Plain<'_>| to_json(plain, depth + 1);
    Some(match plain {
        _ if depth > DEPTH_MAX => return None,
        Plain::None => Json::Null,
        Plain::Bool(truth) => json!(truth),
        Plain::Integer(number) => json!(number),
        Plain::LargeInteger(digits) => json!({ "$hex": digits }),
        Plain::Float(number) if number.is_finite() => json!(number),
        Plain::Float(number) => json!({ "$float": number.to_string() }),
        Plain::Text(text) | Plain::Label(text) => json!(text),
        Plain::Bytes(bytes) => json!({ "$bytes": bytes }),
        Plain::Member { class, name } => json!({ "$enum": [class, name] }),
        Plain::Items(tag, items) => {
            let items = Json::Array(items.iter().map(inner).collect::<Option<_>>()?);
            match COLLECTIONS.iter().find(|(_, known)| known == tag) {
                Some((key, _)) => json!({ *key: items }),
                None => items,
            }
        }
        Plain::Dict(entries) => {
            let field = |(key, value): &(Plain<'_>, Plain<'_>)| match key {
                Plain::Text(key) if !key.starts_with('$') => Some(((*key).to_owned(), inner(value)?)),
                _ => None,
            };
            if entries.iter().all(|(key, _)| matches!(key, Plain::Text(key) if !key.starts_with('$'))) {
                return entries.iter().map(field).collect::<Option<Map<_, _>>>().map(Json::Object);
            }
            let pairs = entries.iter().map(|(key, value)| Some(json!([inner(key)?, inner(value)?])));
            json!({ "$dict": pairs.collect::<Option<Vec<_>>>()? })
        }
        Plain::Object { class, fields } => {
            let fields = fields.iter().map(|(name, value)| Some(((*name).to_owned(), inner(value)?)));
            Json::Object(fields.chain([Some((CLASS.into(), json!(class)))]).collect::<Option<_>>()?)
        }
    })
}

fn write(json: &Json, bytes: &mut Vec<u8>) -> Option<()> {
    match json {
        Json::Null => bytes.push(Tag::None as u8),
        Json::Bool(truth) => bytes.push(if *truth { Tag::True } else { Tag::False } as u8),
        Json::Number(number) => match (number.as_i64(), number.as_u64()) {
            (Some(integer), _) => write_integer(bytes, integer),
            (_, Some(large)) => write_tagged(bytes, Tag::LargeInteger, format!("{large:x}").as_bytes()),
            _ => write_float(bytes, number.as_f64()?),
        },
        Json::String(text) => write_tagged(bytes, Tag::Text, text.as_bytes()),
        Json::Array(items) => write_items(Tag::List, items, bytes)?,
        Json::Object(fields) => write_object(fields, bytes)?,
    }
    Some(())
}

fn write_items(tag: Tag, items: &[Json], bytes: &mut Vec<u8>) -> Option<()> {
    write_number(bytes, tag, items.len() as u64);
    items.iter().try_for_each(|item| write(item, bytes))
}

fn write_object(fields: &Map<String, Json>, bytes: &mut Vec<u8>) -> Option<()> {
    if let Some(class) = fields.get(CLASS) {
        write_tagged(bytes, Tag::Object, class.as_str()?.as_bytes());
        write_varint(bytes, fields.len() as u64 - 1);
        return fields.iter().filter(|(name, _)| *name != CLASS).try_for_each(|(name, value)| {
            write_slice(bytes, name.as_bytes());
            write(value, bytes)
        });
    }
    let only = fields.iter().next().filter(|_| fields.len() == 1).map(|(key, value)| (key.as_str(), value));
    if let Some((key, items)) = only
        && let Some((_, tag)) = COLLECTIONS.iter().find(|(known, _)| *known == key)
    {
        return write_items(*tag, items.as_array()?, bytes);
    }
    match only {
        Some(("$hex", digits)) => write_tagged(bytes, Tag::LargeInteger, digits.as_str()?.as_bytes()),
        Some(("$float", number)) => write_float(bytes, number.as_str()?.parse().ok()?),
        Some(("$bytes", content)) => {
            write_tagged(bytes, Tag::Bytes, &serde_json::from_value::<Vec<u8>>(content.clone()).ok()?);
        }
        Some(("$enum", names)) => {
            write_tagged(bytes, Tag::Member, names.get(0)?.as_str()?.as_bytes());
            write_slice(bytes, names.get(1)?.as_str()?.as_bytes());
        }
        Some(("$dict", pairs)) => {
            write_number(bytes, Tag::Dict, pairs.as_array()?.len() as u64);
            for pair in pairs.as_array()? {
                write(pair.get(0)?, bytes)?;
                write(pair.get(1)?, bytes)?;
            }
        }
        _ => {
            write_number(bytes, Tag::Dict, fields.len() as u64);
            for (key, value) in fields {
                write_tagged(bytes, Tag::Text, key.as_bytes());
                write(value, bytes)?;
            }
        }
    }
    Some(())
}
