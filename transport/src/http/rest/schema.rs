//! JSON Schemas for the OpenAPI document.

use serde_json::{Map, Value, json};

/// Schemas by name: an operation refers to one with [`Body::Json`](crate::http::Body::Json).
pub type Schemas = Map<String, Value>;

/// Schemas with their names.
pub fn named<'n>(schemas: impl IntoIterator<Item = (&'n str, Value)>) -> Schemas {
    schemas.into_iter().map(|(name, schema)| (name.to_owned(), schema)).collect()
}

/// The schema of this name.
#[must_use]
pub fn reference(name: &str) -> Value {
    json!({ "$ref": format!("#/components/schemas/{name}") })
}

/// A text.
#[must_use]
pub fn text() -> Value {
    json!({ "type": "string" })
}

/// True or false.
#[must_use]
pub fn boolean() -> Value {
    json!({ "type": "boolean" })
}

/// A whole number from 0 on.
#[must_use]
pub fn natural() -> Value {
    json!({ "type": "integer", "minimum": 0 })
}

/// One of these words.
#[must_use]
pub fn one_of(words: &[&str]) -> Value {
    json!({ "enum": words })
}

/// A value of this type of JSON, or null.
#[must_use]
pub fn nullable(kind: &str) -> Value {
    json!({ "type": [kind, "null"] })
}

/// A list of such items.
#[must_use]
pub fn list(items: Value) -> Value {
    json!({ "type": "array", "items": items })
}

/// An object that has such a value under each of its keys.
#[must_use]
pub fn map(values: Value) -> Value {
    json!({ "type": "object", "additionalProperties": values })
}

/// An object with these keys and no others.
pub fn object<'n>(
    required: impl IntoIterator<Item = (&'n str, Value)>,
    optional: impl IntoIterator<Item = (&'n str, Value)>,
) -> Value {
    let required: Vec<_> = required.into_iter().collect();
    let names: Vec<&str> = required.iter().map(|(name, _)| *name).collect();
    let properties = named(required.into_iter().chain(optional));
    json!({ "type": "object", "required": names, "properties": properties, "additionalProperties": false })
}

/// The same schema with a description.
#[must_use]
pub fn described(mut schema: Value, about: &str) -> Value {
    schema["description"] = about.into();
    schema
}
