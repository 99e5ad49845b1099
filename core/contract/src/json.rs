//! JSON values in canonical form, so that equal values have equal bytes.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The largest depth to which arrays and objects may nest. Deeper input is refused before it is parsed.
pub const DEPTH_MAX: usize = 64;

/// A JSON value as canonical text: without spaces, with sorted and unique object keys, and with one form for
/// each number. So equal values have equal bytes. Use it in messages and records, which must not hold floats.
///
/// Each number becomes a signed or unsigned 64-bit integer or the nearest 64-bit float, in its shortest form.
/// Whole numbers up to 2^53 have no fraction, and zero has no sign. A text with a longer integer is refused, so that it
/// loses no digits.
#[derive(Clone, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub struct Json(Arc<str>);

/// The reason why a text is refused as JSON.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum JsonError {
    /// The text is not valid JSON. The value is the parser's message.
    #[error("not JSON: {0}")]
    Syntax(String),
    /// Arrays and objects nest too deeply.
    #[error("JSON nests deeper than {DEPTH_MAX} levels")]
    TooDeep,
    /// An integer has more than 64 bits. The value is its beginning.
    #[error("the integer {0} has more than 64 bits and would lose digits: write it as a string")]
    TooWide(String),
}

impl Json {
    /// Parses a JSON text and brings it into canonical form. If an object has a key twice, the last value
    /// counts.
    ///
    /// # Errors
    /// If the text is not valid JSON, or nests too deeply. The depth is checked before the text is parsed.
    pub fn parse(text: &str) -> Result<Self, JsonError> {
        let Shape { depth, digits } = Shape::of(text);
        if depth > DEPTH_MAX {
            return Err(JsonError::TooDeep);
        }
        let mut value: serde_json::Value =
            serde_json::from_str(text).map_err(|error| JsonError::Syntax(error.to_string()))?;
        if digits >= DIGITS_MAX
            && let Some(integer) = wide_integer(text)
        {
            return Err(JsonError::TooWide(integer.chars().take(40).collect()));
        }
        one_form(&mut value);
        let text = serde_json::to_string(&value).map_err(|error| JsonError::Syntax(error.to_string()))?;
        Ok(Self(text.into()))
    }

    /// Takes a text that is already canonical, because it consists of canonical parts.
    pub fn canonical(text: String) -> Self {
        debug_assert_eq!(Self::parse(&text).as_ref().map(Self::as_str), Ok(text.as_str()));
        Self(text.into())
    }

    /// The depth to which arrays and objects nest. 0 for numbers, texts, booleans and null.
    #[must_use]
    pub fn depth(&self) -> usize {
        Shape::of(&self.0).depth
    }

    /// The canonical text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The value as a [`serde_json::Value`], to read its parts.
    #[must_use]
    pub fn value(&self) -> serde_json::Value {
        serde_json::from_str(&self.0).unwrap_or_default()
    }
}

/// Gives equal numbers the same form: whole floats become integers.
fn one_form(value: &mut serde_json::Value) {
    /// The number (2^53) up to which a 64-bit float can hold every integer.
    const WHOLE_MAX: f64 = 9_007_199_254_740_992.0;
    match value {
        serde_json::Value::Number(number) if number.is_f64() => {
            if let Some(float) =
                number.as_f64().filter(|float| float.trunc() == *float && float.abs() <= WHOLE_MAX)
            {
                *number = (float as i64).into();
            }
        }
        serde_json::Value::Array(items) => items.iter_mut().for_each(one_form),
        serde_json::Value::Object(members) => members.values_mut().for_each(one_form),
        _ => {}
    }
}

/// The number of digits from which on an integer may have more than 64 bits.
const DIGITS_MAX: usize = 19;

/// What can be seen of a text without parsing it.
struct Shape {
    /// The deepest nesting of brackets outside strings.
    depth: usize,
    /// The length of the longest run of digits.
    digits: usize,
}

impl Shape {
    fn of(text: &str) -> Self {
        let (mut depth, mut deepest, mut quoted, mut escaped) = (0usize, 0, false, false);
        let (mut digits, mut most) = (0usize, 0);
        for byte in text.bytes() {
            digits = if byte.is_ascii_digit() { digits + 1 } else { 0 };
            most = most.max(digits);
            match byte {
                _ if escaped => escaped = false,
                b'\\' if quoted => escaped = true,
                b'"' => quoted = !quoted,
                b'[' | b'{' if !quoted => {
                    depth += 1;
                    deepest = deepest.max(depth);
                }
                b']' | b'}' if !quoted => depth = depth.saturating_sub(1),
                _ => {}
            }
        }
        Self { depth: deepest, digits: most }
    }
}

/// The first integer in a valid text that has more than 64 bits.
fn wide_integer(text: &str) -> Option<&str> {
    let mut rest = text;
    loop {
        let start = rest.find(|c: char| c == '"' || c == '-' || c.is_ascii_digit())?;
        rest = &rest[start..];
        if let Some(string) = rest.strip_prefix('"') {
            let mut escaped = false;
            let end = string.find(|c| {
                let is_end = c == '"' && !escaped;
                escaped = c == '\\' && !escaped;
                is_end
            })?;
            rest = &string[end + 1..];
            continue;
        }
        let end = rest.find(|c: char| !c.is_ascii_digit() && !"+-.eE".contains(c)).unwrap_or(rest.len());
        let (number, after) = rest.split_at(end);
        let is_integer = !number.contains(['.', 'e', 'E']);
        if is_integer && number.parse::<u64>().is_err() && number.parse::<i64>().is_err() {
            return Some(number);
        }
        rest = after;
    }
}

impl fmt::Display for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Serialize for Json {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.0)
    }
}

/// Parses the text again, because data from outside may not be canonical.
impl<'de> Deserialize<'de> for Json {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        Self::parse(&text).map_err(serde::de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_values_have_equal_bytes() {
        let one = Json::parse(r#"{ "b": [1, 2.50], "a": "x" }"#).unwrap();
        let same = Json::parse(r#"{"a":"x","b":[1,2.5]}"#).unwrap();
        assert_eq!(one, same);
        assert_eq!(one.as_str(), r#"{"a":"x","b":[1,2.5]}"#);
    }

    #[test]
    fn equal_numbers_have_one_form_and_stay_as_they_are() {
        for (text, form) in [
            ("[1.0,-0.0,0,1e2,-3.0e0]", "[1,0,0,100,-3]"),
            ("[0.1,1e-7,2.5,1e300,18446744073709551615]", "[0.1,1e-7,2.5,1e+300,18446744073709551615]"),
            ("[9007199254740993.0,18446744073709551616.0]", "[9007199254740992,1.8446744073709552e+19]"),
            // A reader that rounds carelessly moves this one by a bit each time.
            (
                "[2.2250738585072014e-308,5e-324,123456789.12345679e-30]",
                "[2.2250738585072014e-308,5e-324,1.234567891234568e-22]",
            ),
        ] {
            let json = Json::parse(text).unwrap();
            assert_eq!(json.as_str(), form);
            assert_eq!(Json::parse(json.as_str()).unwrap(), json);
        }
        assert!(Json::parse("1e400").is_err());
        assert_eq!(Json::parse("[{\"a\":[]}]").unwrap().depth(), 3);
    }

    #[test]
    fn an_integer_keeps_its_digits_or_is_refused() {
        for fine in
            ["18446744073709551615", "-9223372036854775808", "1.00000000000000000000000000001", "1e30"]
        {
            assert!(Json::parse(fine).is_ok(), "{fine}");
            let text = format!("{{\"a\\\"123456789012345678901234567890\":[{fine}]}}");
            assert!(Json::parse(&text).is_ok(), "{text}");
        }
        for wide in ["18446744073709551616", "-9223372036854775809", "123456789012345678901234567890"] {
            let text = format!("{{\"a\\\\\":[0.5,{wide}]}}");
            assert_eq!(Json::parse(&text), Err(JsonError::TooWide(wide.into())));
        }
    }

    #[test]
    fn deep_nesting_is_refused_before_it_is_built() {
        let deep = "[".repeat(100_000);
        assert_eq!(Json::parse(&deep), Err(JsonError::TooDeep));
        let brackets_in_a_string = format!("\"{}\\\"{}\"", "[".repeat(500), "{".repeat(500));
        assert!(Json::parse(&brackets_in_a_string).is_ok());
        assert!(matches!(Json::parse("{"), Err(JsonError::Syntax(_))));
    }

    #[test]
    fn the_wire_cannot_bring_what_is_not_canonical() {
        let loose = postcard::to_vec("{ \"a\" : 1 }").unwrap();
        let read: Json = postcard::from_bytes(&loose).unwrap();
        assert_eq!(read.as_str(), "{\"a\":1}");
        let broken = postcard::to_vec("{").unwrap();
        assert!(postcard::from_bytes::<Json>(&broken).is_err());
    }
}
