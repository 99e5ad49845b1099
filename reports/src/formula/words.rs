//! A formula in words, for labels and captions.

/// `name_of` puts a metric, key or parameter into words.
pub(super) fn words(formula: &str, name_of: &dyn Fn(&str) -> String) -> String {
    let is_in_name = |letter: char| letter.is_alphanumeric() || "_.".contains(letter);
    let (mut words, mut rest) = (Vec::<String>::new(), formula.trim_start());
    while let Some(first) = rest.chars().next() {
        let end_of = |closing: char| rest[1..].find(closing).map_or(rest.len(), |at| at + 2);
        let length = match first {
            '`' => end_of('`'),
            '[' => end_of(']'),
            _ if is_in_name(first) => rest.find(|letter| !is_in_name(letter)).unwrap_or(rest.len()),
            _ => first.len_utf8(),
        };
        let (token, behind) = rest.split_at(length);
        rest = behind.trim_start();
        let word = match first {
            '+' => "plus".into(),
            '-' => "minus".into(),
            '*' => "times".into(),
            '/' => DIVIDED.into(),
            '^' => "to the power of".into(),
            '[' => format!("at {}", token.trim_matches(['[', ']']).replace(['`', '"'], "").replace('_', " ")),
            _ if first == '`' || first.is_alphabetic() => name_of(token.trim_matches('`')),
            _ => token.into(),
        };
        // Bytes divided by writes are bytes per write.
        let is_count = token.len() > 3
            && !token.contains('_')
            && !token.ends_with("ss")
            && !rest.starts_with(['[', '(']);
        match (words.last_mut().filter(|last| *last == DIVIDED), word.strip_suffix('s')) {
            (Some(last), Some(one)) if is_count => *last = format!("per {one}"),
            _ => words.push(word),
        }
    }
    words.join(" ").replace("( ", "(").replace(" )", ")").replace(" ,", ",")
}

const DIVIDED: &str = "divided by";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn signs_become_words() {
        for (formula, expected) in [
            ("traffic_bytes / writes", "traffic bytes per write"),
            ("sent/sent[pre_vote = false]", "sent divided by sent at pre vote = false"),
            ("(a+b) * 1.5 - `my loss`", "(a plus b) times 1.5 minus my loss"),
            ("failed / loss", "failed divided by loss"),
        ] {
            assert_eq!(words(formula, &|name| name.replace('_', " ")), expected);
        }
    }
}
