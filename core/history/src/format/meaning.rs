//! What a value of a file means. All spellings of one value get the same text, and different values get different texts.
//!
//! | equal | different |
//! | :-- | :-- |
//! | `5`, `5.0`, `0.5e1`, `5N`, `10/2`; `0`, `-0.0` | `1`, `"1"`, `:1`; `:a`, `"a"` |
//! | `{:a 1 :b 2}`, `{:b 2 :a 1}`; `#{1 2}`, `#{2 1}` | `[1 2]`, `[2 1]`, `#{1 2}` |
//! | `[1 2]`, `(1 2)`; `"ä"`, `"\u00e4"` | `["a b"]`, `["a" "b"]` |

use std::borrow::Cow;

use super::data::{Item, Kind};
use crate::value::{Id, Texts};

/// A value in eight bytes. No value is `nil`.
pub(super) fn id(texts: &mut Texts, item: Option<Item<'_>>) -> Result<Id, String> {
    let Some(item) = item else { return Ok(Id::ABSENT) };
    let is_plain = item.tag().is_none();
    Ok(match item.kind() {
        Kind::Nil => Id::ABSENT,
        Kind::Text | Kind::Escaped if is_plain => texts.text(&text(item)?),
        Kind::Number if is_plain => match whole(item).and_then(Id::number) {
            Some(id) => id,
            None => texts.verbatim(&canonical(item)?),
        },
        _ => texts.verbatim(&canonical(item)?),
    })
}

/// A field that holds a whole number, if it is there.
pub(super) fn count(field: &str, item: Option<Item<'_>>) -> Result<Option<u64>, String> {
    let Some(item) = item else { return Ok(None) };
    let count = whole(item).and_then(|number| u64::try_from(number).ok());
    count.map(Some).ok_or_else(|| format!("`{field}` is not a whole number: {}", item.written()))
}

/// A whole number of 64 bits, however it is written.
pub(super) fn whole(item: Item<'_>) -> Option<i64> {
    integer(item).or_else(|| number(str::from_utf8(item.bytes()).ok()?)?.parse().ok())
}

/// A number of 64 bits that is written as digits, with or without a minus.
pub(super) fn integer(item: Item<'_>) -> Option<i64> {
    let written = item.bytes();
    let digits = written.strip_prefix(b"-").unwrap_or(written);
    let mut number = 0_i64;
    for digit in digits {
        let digit = digit.is_ascii_digit().then(|| digit - b'0')?;
        number = number.checked_mul(10)?.checked_add(digit.into())?;
    }
    (!digits.is_empty()).then_some(if written.starts_with(b"-") { -number } else { number })
}

/// The one spelling of a value.
fn canonical(item: Item<'_>) -> Result<String, String> {
    let tag = item.tag().map(utf8).transpose()?;
    // `#:a{:b 1}` is short for `{:a/b 1}`.
    let namespace = tag.and_then(|tag| tag.strip_prefix("#:"));
    let plain = match item.kind() {
        Kind::Nil => "nil".into(),
        Kind::Word => utf8(item.bytes())?.into(),
        Kind::Number => {
            number(utf8(item.bytes())?).ok_or_else(|| format!("{} is not a number", item.written()))?
        }
        Kind::Text | Kind::Escaped if tag == Some("#uuid") => format!("{:?}", text(item)?.to_lowercase()),
        Kind::Text | Kind::Escaped => format!("{:?}", text(item)?),
        Kind::List => format!("[{}]", members(item)?.join(" ")),
        Kind::Set => {
            let mut members = members(item)?;
            members.sort_unstable();
            members.dedup();
            format!("#{{{}}}", members.join(" "))
        }
        Kind::Map => map(item, namespace)?,
    };
    Ok(match tag {
        Some(tag) if namespace.is_none() => format!("{tag} {plain}"),
        _ => plain,
    })
}

fn members(item: Item<'_>) -> Result<Vec<String>, String> {
    item.inner().map(canonical).collect()
}

fn map(item: Item<'_>, namespace: Option<&str>) -> Result<String, String> {
    let mut fields = Vec::new();
    for (key, value) in item.fields() {
        let mut key = canonical(key)?;
        if let (Some(namespace), Some(name)) = (namespace, key.strip_prefix(':'))
            && !name.contains('/')
        {
            key = format!(":{namespace}/{name}");
        }
        fields.push((key, canonical(value)?));
    }
    fields.sort_unstable();
    if let Some(twice) = fields.windows(2).find(|pair| pair[0].0 == pair[1].0) {
        return Err(format!("a value has the key {} twice", twice[0].0));
    }
    let fields: Vec<String> = fields.iter().map(|(key, value)| format!("{key} {value}")).collect();
    Ok(format!("{{{}}}", fields.join(", ")))
}

/// A decimal number, exactly: its digits times ten to the power of its exponent.
#[derive(Debug)]
pub(super) struct Decimal {
    pub(super) is_negative: bool,
    /// They neither begin nor end with 0, so zero has none.
    pub(super) digits: String,
    pub(super) exponent: i64,
}

impl Decimal {
    pub(super) fn read(text: &str) -> Option<Self> {
        let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
        let (number, exponent) = match unsigned.split_once(['e', 'E']) {
            Some((number, exponent)) => (number, exponent.parse::<i32>().ok()?),
            None => (unsigned, 0),
        };
        let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
        let all = [whole, fraction].concat();
        if all.is_empty() || !all.bytes().all(|digit| digit.is_ascii_digit()) {
            return None;
        }
        let last_zeros = all.len() - all.trim_end_matches('0').len();
        Some(Self {
            is_negative: text.starts_with('-'),
            digits: all.trim_matches('0').into(),
            exponent: i64::from(exponent) + last_zeros as i64 - fraction.len() as i64,
        })
    }

    fn canonical(&self) -> String {
        /// The maximum number of zeros that are written out.
        const ZEROS_MAX: i64 = 30;
        let Self { is_negative, digits, exponent } = self;
        let sign = if *is_negative { "-" } else { "" };
        let before_point = digits.len() as i64 + exponent;
        if digits.is_empty() {
            "0".into()
        } else if *exponent > ZEROS_MAX || before_point < -ZEROS_MAX {
            format!("{sign}{digits}e{exponent}")
        } else if *exponent >= 0 {
            format!("{sign}{digits}{}", "0".repeat(*exponent as usize))
        } else if before_point > 0 {
            let (whole, fraction) = digits.split_at(before_point as usize);
            format!("{sign}{whole}.{fraction}")
        } else {
            format!("{sign}0.{}{digits}", "0".repeat(before_point.unsigned_abs() as usize))
        }
    }
}

/// The one spelling of a number. Clojure ends big numbers with `N` or `M`, and has ratios and hexadecimal numbers.
fn number(text: &str) -> Option<String> {
    let text = text.strip_suffix(['N', 'M']).unwrap_or(text);
    if let Some((above, below)) = text.split_once('/') {
        return ratio(above.parse().ok()?, below.parse().ok()?);
    }
    if let Some(digits) = text.strip_prefix("0x") {
        return Some(u128::from_str_radix(digits, 16).ok()?.to_string());
    }
    Some(Decimal::read(text)?.canonical())
}

/// A ratio as a decimal number if it is one, and else in its lowest terms.
fn ratio(above: i128, below: u128) -> Option<String> {
    let sign = if above < 0 { "-" } else { "" };
    let (mut divisor, mut rest) = (Some(below).filter(|below| *below > 0)?, above.unsigned_abs());
    while rest > 0 {
        (divisor, rest) = (rest, divisor % rest);
    }
    let (above, below) = (above.unsigned_abs() / divisor, below / divisor);
    let mut powers = (0..).map_while(|zeros| Some((zeros, 10_u128.checked_pow(zeros)?)));
    match powers.find(|(_, power)| power.is_multiple_of(below)) {
        Some((zeros, power)) => number(&format!("{sign}{}e-{zeros}", above.checked_mul(power / below)?)),
        None => Some(format!("{sign}{above}/{below}")),
    }
}

fn utf8(bytes: &[u8]) -> Result<&str, String> {
    str::from_utf8(bytes).map_err(|_| "this text is not UTF-8: save the file as UTF-8".into())
}

/// What a text stands for.
fn text(item: Item<'_>) -> Result<Cow<'_, str>, String> {
    let written = utf8(item.bytes())?;
    if item.kind() == Kind::Text {
        return Ok(Cow::Borrowed(written));
    }
    let plain =
        unescape(written).ok_or_else(|| format!("\"{}\" has an invalid escape sequence", item.written()))?;
    Ok(Cow::Owned(plain))
}

/// What the backslashes of a text stand for. `\u` counts in units of UTF-16, of which a letter can have two.
fn unescape(text: &str) -> Option<String> {
    let mut units: Vec<u16> = Vec::with_capacity(text.len());
    let mut letters = text.chars();
    while let Some(letter) = letters.next() {
        if letter != '\\' {
            units.extend_from_slice(letter.encode_utf16(&mut [0; 2]));
            continue;
        }
        units.push(match letters.next()? {
            'u' => {
                let (digits, rest) = letters.as_str().split_at_checked(4)?;
                letters = rest.chars();
                u16::from_str_radix(digits, 16).ok()?
            }
            'n' => b'\n'.into(),
            't' => b'\t'.into(),
            'r' => b'\r'.into(),
            'b' => 0x08,
            'f' => 0x0C,
            same @ ('"' | '\'' | '\\' | '/') => same as u16,
            _ => return None,
        });
    }
    String::from_utf16(&units).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::data::Form;

    fn read(texts: &mut Texts, text: &str) -> Result<Id, String> {
        let (mut form, text) = (Form::default(), format!("{text} "));
        form.read(text.as_bytes(), 0).unwrap();
        id(texts, form.item(text.as_bytes()))
    }

    #[test]
    fn spellings_are_equal_exactly_if_their_values_are() {
        let values: &[&[&str]] = &[
            &["nil", "null"],
            &["0", "-0", "0.0", "-0.0", "0e9", "0/3"],
            &["5", "5.0", "+5", "0.5e1", "500E-2", "5N", "5.00M", "10/2", "0x5"],
            &["-5", "-5.0"],
            &["\"5\"", r#""\u0035""#],
            &["0.25", "1/4", "25e-2", "0.250"],
            &["1/3", "2/6"],
            &["9007199254740992", "9.007199254740992e15"],
            &["9007199254740993"],
            &["9223372036854775807", "9223372036854775807.0"],
            &["100000000000000000000", "1e20", "100000000000000000000N"],
            &["100000000000000000001"],
            &["1e400", "10e399"],
            &["1e-400"],
            &[":a"],
            &["a"],
            &["\"a\""],
            &["\":a\""],
            &["true"],
            &["\"true\""],
            &["\"\u{1F30D}/\"", r#""\ud83c\udf0d\/""#],
            &["[1 2]", "(1 2)", "[1.0, 2 #_ 3]"],
            &["[2 1]"],
            &["\"[1 2]\""],
            &["#{1 2}", "#{2 1}"],
            &["[\"a b\"]"],
            &["[\"a\" \"b\"]"],
            &[r#"["a\" \"b"]"#],
            &["[nil]", "[null]"],
            &["[\"nil\"]"],
            &["[\\( \\a]"],
            &[r#"{"a": 1, "b": {"c": [2], "d": 3}}"#, r#"{"b": {"d": 3.0, "c": [2]}, "\u0061": 1}"#],
            &[r#"{"a": "1", "b": {"c": [2], "d": 3}}"#],
            &["{:n/a #{{:x 1 :y 2} 3}}", "#:n{:a #{3 {:y 2 :x 1}}}"],
            &["#uuid \"AB\"", "#uuid \"ab\""],
            &["\"ab\""],
            &["[]", "()"],
            &["{}"],
            &["#{}"],
        ];
        let mut texts = Texts::default();
        let mut known = Vec::new();
        for spellings in values {
            let first = read(&mut texts, spellings[0]).unwrap();
            assert!(!known.contains(&first), "{}", spellings[0]);
            known.push(first);
            for spelling in *spellings {
                assert_eq!(read(&mut texts, spelling), Ok(first), "{spelling}");
            }
        }
    }

    #[test]
    fn what_has_no_meaning_is_refused() {
        for wrong in ["1.2.3", "1/0", "12ab", r#""\x41""#, r#""\ud83c""#, "{:a 1 :a 2}"] {
            assert!(read(&mut Texts::default(), wrong).is_err(), "{wrong}");
        }
    }
}
