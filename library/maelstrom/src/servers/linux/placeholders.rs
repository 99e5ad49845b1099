//! Replaces `{index}`, `{8001+index}` and the like. Other braces stay, as in JSON or in `${NAME}`.

use std::collections::BTreeMap;

use seedbed_contract::settings::nearest;

const NAMES: [&str; 6] = ["index", "member", "nodes", "name", "address", "folder"];
/// Patterns have these placeholders.
const OF_PATTERNS: [&str; 2] = ["term", "value"];

/// The values for one node.
#[derive(Clone, Debug, Default)]
pub(super) struct Placeholders {
    pub(super) index: u32,
    pub(super) member: usize,
    pub(super) nodes: u32,
    pub(super) name: String,
    pub(super) address: String,
    pub(super) folder: String,
    pub(super) lists: BTreeMap<String, String>,
}

impl Placeholders {
    pub(super) fn fill(&self, text: &str) -> String {
        replace(text, |inner| self.value(inner))
    }

    /// A command gets its lists before it is split, so that a list with spaces becomes several arguments.
    pub(super) fn fill_lists(&self, text: &str) -> String {
        replace(text, |inner| self.lists.get(inner).cloned())
    }

    fn value(&self, inner: &str) -> Option<String> {
        match inner {
            "name" => Some(self.name.clone()),
            "address" => Some(self.address.clone()),
            "folder" => Some(self.folder.clone()),
            _ if self.lists.contains_key(inner) => self.lists.get(inner).cloned(),
            // `{3}` is a part of many other languages.
            _ if !inner.contains(char::is_alphabetic) => None,
            _ => self.sum(inner).map(|sum| sum.to_string()),
        }
    }

    /// Such as `7000+10*index-1`.
    fn sum(&self, text: &str) -> Option<i64> {
        text.split('+').try_fold(0_i64, |sum, term| {
            let mut products = term.split('-').map(|product| self.product(product));
            let first = products.next()??;
            sum.checked_add(products.try_fold(first, |rest, product| rest.checked_sub(product?))?)
        })
    }

    fn product(&self, text: &str) -> Option<i64> {
        text.split('*').try_fold(1_i64, |product, factor| {
            product.checked_mul(match factor.trim() {
                "index" => self.index.into(),
                "member" => self.member.try_into().ok()?,
                "nodes" => self.nodes.into(),
                number => number.parse().ok()?,
            })
        })
    }
}

fn replace(text: &str, value: impl Fn(&str) -> Option<String>) -> String {
    let mut pieces = text.split('{');
    let mut filled = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let replaced = piece.split_once('}').and_then(|(inner, rest)| Some(value(inner)? + rest));
        match replaced.filter(|_| !filled.ends_with('$')) {
            Some(replaced) => filled += &replaced,
            None => filled.extend(["{", piece]),
        }
    }
    filled
}

/// Whether a list can have this name.
pub(super) fn is_free_name(name: &str) -> bool {
    name.starts_with(|letter: char| letter.is_ascii_alphabetic())
        && name.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_')
        && !NAMES.contains(&name)
        && !OF_PATTERNS.contains(&name)
}

/// What stands between braces in a filled text, and has the form of a placeholder.
fn leftovers(filled: &str) -> impl Iterator<Item = &str> {
    // `${HOME}` belongs to a shell, and `%{id}` to tools such as curl.
    let in_braces = filled.match_indices('{').filter(|(at, _)| !filled[..*at].ends_with(['$', '%']));
    let inners = in_braces.filter_map(|(at, _)| Some(filled[at + 1..].split_once('}')?.0));
    inners.filter(|inner| {
        inner.contains(char::is_alphabetic)
            && inner.chars().all(|it| it.is_alphanumeric() || "_+-*/% ".contains(it))
    })
}

/// Says what is wrong if a filled text may have been meant to hold a placeholder. Scripts have braces of their own, so only a
/// similar name counts there. They are told from single values by their spaces.
pub(super) fn doubt(filled: &str, values: &Placeholders) -> Option<String> {
    /// What people write for the placeholders of other tools.
    const USUAL: [&str; 8] = ["id", "idx", "node_id", "host", "hostname", "ip", "addr", "port"];
    let names = || NAMES.into_iter().chain(values.lists.keys().map(String::as_str));
    let is_script = filled.contains(char::is_whitespace);
    let is_similar = |inner: &str| {
        let mut words = inner.split(|letter: char| !letter.is_alphabetic() && letter != '_');
        words.any(|word| USUAL.contains(&word) || nearest(word, names()).is_some())
    };
    let inner = leftovers(filled).find(|inner| !is_script || is_similar(inner))?;
    let known: Vec<String> = names().map(|name| format!("`{{{name}}}`")).collect();
    Some(format!(
        "`{{{inner}}}` is not a placeholder, and stays as it is. There are {}, and the axes of the sweep that have no `key`",
        known.join(", ")
    ))
}

/// Says what is wrong if a filled text still has what looks like a misspelt placeholder.
pub(super) fn misspelt(filled: &str) -> Option<String> {
    let mut arithmetic = leftovers(filled).filter(|inner| !inner.contains('_'));
    arithmetic.find_map(|inner| {
        let mut names = inner.split(|letter: char| !letter.is_alphabetic()).filter(|name| !name.is_empty());
        let meant = names.find_map(|name| nearest(name, NAMES))?;
        Some(format!(
            "`{{{inner}}}` is not a placeholder. There is `{{{meant}}}`, and numbers take `+`, `-` and `*`"
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_placeholders_are_replaced() {
        let values =
            Placeholders { index: 2, member: 1, nodes: 5, name: "b".into(), ..Placeholders::default() };
        assert_eq!(values.fill("{name}:{8001+index} {7000 + 10*member - 1}/{nodes}"), "b:8003 7009/5");
        assert_eq!(
            values.fill(r#"{"id": {index}, "x": {}} ${name} {3} {term} {"#),
            r#"{"id": 2, "x": {}} ${name} {3} {term} {"#
        );
    }

    #[test]
    fn a_misspelt_placeholder_is_noticed() {
        assert!(misspelt("--id {indx}").is_some());
        assert!(misspelt("--peer {index%3}").is_some());
        assert_eq!(misspelt(r#"sh -c 'echo ${name} {"name": 1}'"#), None);
    }
}
