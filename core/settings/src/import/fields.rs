//! The lines of logs in JSON.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

/// The texts and numbers of a JSON object by their paths, such as `request.uri`. `None` if the text is not an object.
#[must_use]
pub fn json_fields(text: &str) -> Option<BTreeMap<String, String>> {
    let mut fields = BTreeMap::new();
    add("", serde_json::from_str(text).ok()?, &mut fields);
    Some(fields)
}

/// Fields with longer paths are left out, so that the paths take memory in proportion to the text. This also limits the depth.
const PATH_MAX: usize = 200;

fn add(prefix: &str, object: Map<String, Value>, fields: &mut BTreeMap<String, String>) {
    for (name, value) in object.into_iter().filter(|(name, _)| prefix.len() + name.len() <= PATH_MAX) {
        let path = format!("{prefix}{name}");
        match value {
            Value::Object(inner) => add(&format!("{path}."), inner, fields),
            Value::String(text) => _ = fields.insert(path, text),
            Value::Number(number) => _ = fields.insert(path, number.to_string()),
            Value::Null | Value::Bool(_) | Value::Array(_) => {}
        }
    }
}
