//! Translates between Maelstrom's messages and the commands and replies of a protocol.
//!
//! `{"type": "read_ok", "value": 3}` stands for itself, and for the variant `ReadOk { value: 3 }` of an enum in Rust.

use seedbed_contract::Subject;
use serde::Deserialize;
use serde_json::{Map, Value, json};

/// The fields of a request or a reply.
pub(super) type Body = Map<String, Value>;

/// The protocol's command for a request.
pub(super) fn command<P: Subject>(request: &Value) -> Result<P::Command, String> {
    let as_variant = || P::Command::deserialize(&variant(request)).map_err(|error| error.to_string());
    P::Command::deserialize(request).or_else(|_| as_variant())
}

fn variant(request: &Value) -> Value {
    let mut fields = request.as_object().cloned().unwrap_or_default();
    let kind = fields.remove("type").unwrap_or_default();
    let capitalised = |word: &str| word[..1].to_uppercase() + &word[1..];
    let name: String = kind
        .as_str()
        .unwrap_or_default()
        .split('_')
        .filter(|word| !word.is_empty())
        .map(capitalised)
        .collect();
    if fields.is_empty() { name.into() } else { json!({ name: fields }) }
}

/// The body for a command or a reply that serde has written. Anything but an object or a variant becomes the field `?`.
pub(super) fn body(written: Value) -> Body {
    let is_variant = |name: &str| {
        name.starts_with(|first: char| first.is_ascii_uppercase()) && name.chars().all(char::is_alphanumeric)
    };
    let (kind, mut fields) = match written {
        Value::Null => return Body::new(),
        Value::String(name) if is_variant(&name) => (name, Body::new()),
        Value::Object(fields) if fields.len() == 1 && fields.keys().all(|name| is_variant(name)) => {
            let (name, inner) = fields.into_iter().next().expect("it has one field");
            (name, if let Value::Object(fields) = inner { fields } else { Body::new() })
        }
        Value::Object(mut fields) => match fields.remove("$class") {
            Some(Value::String(class)) => (class, fields),
            _ => return fields,
        },
        other => return Body::from_iter([("?".into(), other)]),
    };
    fields.insert("type".into(), snake_case(&kind).into());
    fields
}

fn snake_case(name: &str) -> String {
    let mut words = String::new();
    for letter in name.chars() {
        if letter.is_uppercase() && !words.is_empty() {
            words.push('_');
        }
        words.extend(letter.to_lowercase());
    }
    words
}
