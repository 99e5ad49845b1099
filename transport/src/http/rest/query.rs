//! Query strings, such as `limit=20&follow=false`.

use std::borrow::Cow;

use seedbed_contract::ordered::OrderedSet;

use super::excerpt;
use crate::http::Problem;

/// A name and a value of a query string.
type Pair<'q> = (Cow<'q, str>, Cow<'q, str>);

/// The pairs of a query string, decoded.
///
/// # Errors
/// If a name is not among `known`: a misspelt filter would find everything. If a name is given twice, because
/// only one of them could count.
pub fn pairs<'q>(query: Option<&'q str>, known: &[&str]) -> Result<Vec<Pair<'q>>, Problem> {
    pairs_with_repeats(query, known, &[])
}

/// The same, where the names in `repeated` are known, too, and may be given more than once.
///
/// # Errors
/// As [`pairs`].
pub fn pairs_with_repeats<'q>(
    query: Option<&'q str>,
    known: &[&str],
    repeated: &[&str],
) -> Result<Vec<Pair<'q>>, Problem> {
    let pairs: Vec<Pair<'q>> = form_urlencoded::parse(query.unwrap_or_default().as_bytes()).collect();
    let mut given = OrderedSet::new();
    for (name, _) in &pairs {
        if repeated.contains(&name.as_ref()) {
            continue;
        }
        if !known.contains(&name.as_ref()) {
            let known = [repeated, known].concat().join("`, `");
            return Err(Problem::bad_request(format!(
                "unknown parameter `{}`: expected one of `{known}`",
                excerpt(name)
            )));
        }
        if !given.insert(name) {
            return Err(Problem::bad_request(format!("the parameter `{name}` appears more than once")));
        }
    }
    Ok(pairs)
}

/// The first value with this name, whatever else the query string holds.
#[must_use]
pub fn value<'q>(query: Option<&'q str>, name: &str) -> Option<Cow<'q, str>> {
    let mut pairs = form_urlencoded::parse(query.unwrap_or_default().as_bytes());
    pairs.find_map(|(found, value)| (found == name).then_some(value))
}

/// A value that is `true` or `false`.
///
/// # Errors
/// If it is neither.
pub fn flag(name: &str, value: &str) -> Result<bool, Problem> {
    value.parse().map_err(|_| Problem::bad_request(format!("`{name}` must be true or false")))
}

/// A number that counts or names something; `what` begins the message of an error.
///
/// # Errors
/// If it is not a number from 0 on.
pub fn natural(what: &str, value: &str) -> Result<u64, Problem> {
    let wrong =
        || Problem::bad_request(format!("{what} `{}`: expected an integer of at least 0", excerpt(value)));
    value.parse().map_err(|_| wrong())
}

/// The value of `limit`: how many items an answer has at most.
///
/// # Errors
/// If it is not a number from 1 on.
pub fn limit(value: &str) -> Result<u32, Problem> {
    let limit = value.parse().ok().filter(|limit| *limit > 0);
    limit.ok_or_else(|| {
        Problem::bad_request(format!("`limit={}`: expected an integer of at least 1", excerpt(value)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_and_repeated_names_are_refused() {
        let read = |query| pairs_with_repeats(Some(query), &["limit"], &["where"]);
        assert_eq!(
            read("where=a%3D1&limit=2&where=b+c").unwrap(),
            [("where", "a=1"), ("limit", "2"), ("where", "b c")]
                .map(|(name, value)| (name.into(), value.into()))
        );
        assert_eq!(pairs(None, &[]).unwrap(), []);
        let detail = |query| read(query).unwrap_err().detail;
        assert_eq!(detail("limits=2"), "unknown parameter `limits`: expected one of `where`, `limit`");
        assert_eq!(detail("limit=2&limit=2"), "the parameter `limit` appears more than once");
    }
}
