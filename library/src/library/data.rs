//! The commands and replies of guests. They are JSON, because scenario files and HTTP clients write and read them.

use std::fmt;
use std::sync::Arc;

use seedbed_contract::history::{Action, Operation, Outcome, Value};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use serde_json::Value as Json;

use super::Reply;

/// The keys of an object that may name its kind. A guest uses the second one for the objects of its own classes.
const KIND_KEYS: [&str; 2] = ["type", "$class"];

/// A JSON value with sorted keys. Unlike [`Json`](seedbed_contract::Json), it keeps `1.0` and `1` apart, as Python does.
#[derive(Clone, Eq, Hash, PartialEq)]
pub struct Data(Arc<str>);

impl Data {
    /// Takes a value.
    #[must_use]
    pub fn of(value: &Json) -> Self {
        Self(value.to_string().into())
    }

    /// The value.
    #[must_use]
    pub fn value(&self) -> Json {
        serde_json::from_str(&self.0).unwrap_or_default()
    }

    /// The kind of an object, by one of [`KIND_KEYS`]. Each command is asked, so this skips its other fields.
    pub(super) fn kind(&self) -> Option<&str> {
        #[derive(Deserialize)]
        struct Kinds<'a> {
            r#type: Option<&'a str>,
            #[serde(rename = "$class")]
            class: Option<&'a str>,
        }
        if !self.0.starts_with('{') {
            return None;
        }
        let kinds: Kinds<'_> = serde_json::from_str(&self.0).ok()?;
        kinds.r#type.or(kinds.class)
    }

    /// What the check `linearizable` sees of a command such as `{"type": "write", "key": "a", "value": 1}`.
    ///
    /// # Panics
    /// If the reply does not fit the command. Nobody could say what has happened.
    pub(super) fn operation(&self, reply: Option<&Reply>) -> Option<Operation> {
        let command = self.value();
        let field = |name: &str| command.get(name).map(value_of);
        let kind = KIND_KEYS.iter().find_map(|key| command.get(key)?.as_str())?;
        let action = match kind.to_ascii_lowercase().as_str() {
            "read" => Action::Read,
            "write" => Action::Write(field("value")?),
            "append" => Action::Append(field("value")?),
            "cas" => Action::Swap { expected: field("expected")?, value: field("value")? },
            _ => return None,
        };
        let outcome = match (&action, reply) {
            (_, None | Some(Reply::Unknown)) => Outcome::Unknown,
            (Action::Read, Some(Reply::Data(value))) => Outcome::value(value_of(&value.value())),
            (Action::Swap { .. }, Some(Reply::Data(has_swapped))) => match has_swapped.value() {
                Json::Bool(true) => Outcome::DONE,
                Json::Bool(false) => Outcome::Refused,
                other => panic!("the reply to {self:?} must be true or false, and is {other}"),
            },
            (_, Some(Reply::Data(_))) => Outcome::DONE,
            (_, Some(_)) => Outcome::Failed,
        };
        Some(Operation::new(field("key").unwrap_or_else(|| "register".into()), action).with(outcome))
    }
}

fn value_of(json: &Json) -> Value {
    match json {
        Json::Null => Value::Absent,
        Json::String(text) => text.as_str().into(),
        other => other.as_i64().map_or_else(|| other.to_string().into(), Value::Number),
    }
}

/// The kind comes first, as a piece of its own: `write {"key":"a","value":1}`.
impl fmt::Debug for Data {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Json::Object(mut fields) = self.value() else { return f.write_str(&self.0) };
        let is_word =
            |kind: &str| kind.chars().all(|letter| letter.is_alphanumeric() || "_-".contains(letter));
        let key =
            KIND_KEYS.into_iter().find(|key| fields.get(*key).and_then(Json::as_str).is_some_and(is_word));
        let Some(Json::String(kind)) = key.and_then(|key| fields.remove(key)) else {
            return f.write_str(&self.0);
        };
        f.write_str(&kind)?;
        if fields.is_empty() { Ok(()) } else { write!(f, " {}", Json::Object(fields)) }
    }
}

impl Serialize for Data {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        if to.is_human_readable() { self.value().serialize(to) } else { to.serialize_str(&self.0) }
    }
}

impl<'de> Deserialize<'de> for Data {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let value = match from.is_human_readable() {
            true => Json::deserialize(from)?,
            false => serde_json::from_str(&String::deserialize(from)?).map_err(de::Error::custom)?,
        };
        Ok(Self::of(&value))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_command_is_an_operation_by_its_type() {
        let operation = |command, reply| Data::of(&command).operation(Some(&Reply::Data(Data::of(&reply))));
        let read = operation(json!({"type": "read", "key": "a"}), json!(null));
        assert_eq!(read, Some(Operation::new("a", Action::Read).with(Outcome::value(Value::Absent))));
        let swap = operation(json!({"$class": "Cas", "key": 1, "expected": 2, "value": [3]}), json!(false));
        let action = Action::Swap { expected: 2.into(), value: "[3]".into() };
        assert_eq!(swap, Some(Operation::new(1, action).with(Outcome::Refused)));
        assert_eq!(operation(json!({"type": "write"}), json!(true)), None);
        assert_eq!(operation(json!(5), json!(true)), None);
    }

    #[test]
    fn reports_get_kinds_and_reasons() {
        let kind = |json| crate::library::Command::Data(Data::of(&json)).kind();
        assert_eq!(kind(json!({"key": {"type": "inner"}, "type": "put"})), "put");
        assert_eq!(kind(json!({"$class": "Get"})), "Get");
        assert_eq!(kind(json!(["a", "b"])), "command");
        assert_eq!(Reply::Error(Data::of(&json!("busy"))).failure_reason().as_deref(), Some("busy"));
    }

    #[test]
    fn the_kind_is_printed_first() {
        assert_eq!(format!("{:?}", Data::of(&json!({"type": "put", "key": 1}))), r#"put {"key":1}"#);
        assert_eq!(format!("{:?}", Data::of(&json!({"type": "a\nb"}))), r#"{"type":"a\nb"}"#);
    }
}
