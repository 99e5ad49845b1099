//! Replaces `{index}`, `{8001+index}` and the like. Other braces stay, as in JSON or in `${NAME}`.

use seedbed_contract::settings::nearest;

const NAMES: [&str; 6] = ["index", "member", "nodes", "name", "address", "folder"];

/// The values for one node.
#[derive(Clone, Debug, Default)]
pub(super) struct Placeholders {
    pub(super) index: u32,
    pub(super) member: usize,
    pub(super) nodes: u32,
    pub(super) name: String,
    pub(super) address: String,
    pub(super) folder: String,
}

impl Placeholders {
    pub(super) fn fill(&self, text: &str) -> String {
        let mut pieces = text.split('{');
        let mut filled = pieces.next().unwrap_or_default().to_owned();
        for piece in pieces {
            let replaced = piece.split_once('}').and_then(|(inner, rest)| Some(self.value(inner)? + rest));
            match replaced.filter(|_| !filled.ends_with('$')) {
                Some(replaced) => filled += &replaced,
                None => filled.extend(["{", piece]),
            }
        }
        filled
    }

    fn value(&self, inner: &str) -> Option<String> {
        match inner {
            "name" => Some(self.name.clone()),
            "address" => Some(self.address.clone()),
            "folder" => Some(self.folder.clone()),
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

/// Says what is wrong if a filled text still has what looks like a misspelt placeholder.
pub(super) fn misspelt(filled: &str) -> Option<String> {
    let in_braces = filled.match_indices('{').filter(|(at, _)| !filled[..*at].ends_with('$'));
    let inners = in_braces.filter_map(|(at, _)| Some(filled[at + 1..].split_once('}')?.0));
    let mut arithmetic =
        inners.filter(|inner| inner.chars().all(|it| it.is_alphanumeric() || "+-*/% ".contains(it)));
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
