//! Text that LaTeX shows as it is, in any script.

use seedbed_sort::ordered::OrderedSet;

/// Greek letters have commands of their own, but only as symbols.
const GREEK: &str = "α alpha β beta γ gamma δ delta ε varepsilon ζ zeta η eta θ theta ι iota κ kappa λ lambda μ mu ν nu \
    ξ xi π pi ρ rho σ sigma τ tau υ upsilon φ varphi χ chi ψ psi ω omega Γ Gamma Δ Delta Θ Theta Λ Lambda Ξ Xi Π Pi \
    Σ Sigma Φ Phi Ψ Psi Ω Omega";

/// Escapes text, so that pdfLaTeX, LuaLaTeX and XeLaTeX show it as it is.
pub(super) fn text(text: &str) -> String {
    let letters: Vec<char> = text.chars().collect();
    let mut escaped = String::new();
    for (at, c) in letters.iter().copied().enumerate() {
        let near = [at.checked_sub(1), Some(at + 1)].into_iter().flatten().filter_map(|at| letters.get(at));
        let is_symbol = !near.clone().any(|near| is_greek(*near));
        match c {
            // Two hyphens would become a dash.
            '-' if letters.get(at + 1) == Some(&'-') => escaped += "-{}",
            _ => match command(c).or_else(|| symbol(c).filter(|_| is_symbol)) {
                Some(command) => escaped += &command,
                None if c.is_control() => escaped.push(' '),
                None => escaped.push(c),
            },
        }
    }
    escaped
}

/// Text for `\detokenize`, without the characters that would end it, or that TeX reads before any command.
pub(super) fn log_text(text: &str) -> String {
    let replaced = text.chars().map(|c| match c {
        '\\' => '/',
        '{' => '(',
        '}' => ')',
        '^' | '#' => ' ',
        c if c.is_control() => ' ',
        c => c,
    });
    replaced.collect::<String>().replace('%', "percent")
}

fn command(c: char) -> Option<String> {
    let math = |name: &str| Some(format!("\\(\\{name}\\)"));
    let text = |text: &str| Some(text.to_owned());
    match c {
        '&' | '%' | '$' | '#' | '_' | '{' | '}' => Some(format!("\\{c}")),
        '\\' => text("\\textbackslash{}"),
        '~' => text("\\textasciitilde{}"),
        '^' => text("\\textasciicircum{}"),
        '`' => text("\\textasciigrave{}"),
        '<' | '>' | '|' => Some(format!("\\({c}\\)")),
        '"' | '”' => text("''"),
        '“' => text("``"),
        '’' => text("'"),
        // After the end of a row, they would belong to its command.
        '[' | ']' | '*' => Some(format!("{{{c}}}")),
        '±' => math("pm"),
        '×' => math("times"),
        '÷' => math("div"),
        '·' => math("cdot"),
        'µ' | 'μ' => math("mu"),
        '≤' => math("le"),
        '≥' => math("ge"),
        '≠' => math("neq"),
        '≈' => math("approx"),
        '∞' => math("infty"),
        '√' | '✓' => math("surd"),
        '✗' => math("times"),
        '→' => math("rightarrow"),
        '←' => math("leftarrow"),
        '↔' => math("leftrightarrow"),
        '\u{2212}' => text("\\(-\\)"),
        '°' => text("\\textdegree{}"),
        '€' => text("\\texteuro{}"),
        '\u{2009}' | '\u{202f}' => text("\\,"),
        '\u{a0}' => text("~"),
        '–' => text("--"),
        '—' => text("---"),
        '…' => text("\\ldots{}"),
        '⁰' | '¹' | '²' | '³' | '⁴'..='⁹' => superscript(c),
        _ => None,
    }
}

fn superscript(c: char) -> Option<String> {
    let digit = "⁰¹²³⁴⁵⁶⁷⁸⁹".chars().position(|digit| digit == c)?;
    Some(format!("\\textsuperscript{{{digit}}}"))
}

fn symbol(c: char) -> Option<String> {
    let mut words = GREEK.split_whitespace();
    while let (Some(letter), Some(name)) = (words.next(), words.next()) {
        if letter.starts_with(c) {
            return Some(format!("\\(\\{name}\\)"));
        }
    }
    None
}

fn is_greek(c: char) -> bool {
    ('\u{370}'..='\u{3ff}').contains(&c) || ('\u{1f00}'..='\u{1fff}').contains(&c)
}

/// Which letters a text needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Alphabet {
    Ascii,
    /// Those of the encoding T1, which covers most languages with Latin letters.
    Latin,
    /// Others: only the font decides.
    Any,
}

impl Alphabet {
    /// The alphabet of escaped text, and what pdfLaTeX lacks of it.
    pub(super) fn of(text: &str) -> (Alphabet, String) {
        let others: OrderedSet<char> = text.chars().filter(|c| !c.is_ascii()).collect();
        let beyond: Vec<String> =
            others.iter().filter(|c| !is_in_t1(**c)).take(40).map(char::to_string).collect();
        let alphabet = match (others.is_empty(), beyond.is_empty()) {
            (true, _) => Alphabet::Ascii,
            (_, true) => Alphabet::Latin,
            _ => Alphabet::Any,
        };
        (alphabet, beyond.join(" "))
    }
}

fn is_in_t1(c: char) -> bool {
    ('¡'..='ſ').contains(&c) && !"¤¦¨¬¯´¸ĦħĸĿŀŉŦŧſ".contains(c)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_letter_is_shown() {
        for (plain, escaped) in [
            ("\\{}$é", "\\textbackslash{}\\{\\}\\$é"),
            ("*star", "{*}star"),
            ("--flag `b`", "-{}-flag \\textasciigrave{}b\\textasciigrave{}"),
            ("5 µs ≤ λ", "5 \\(\\mu\\)s \\(\\le\\) \\(\\lambda\\)"),
            ("Αθήνα", "Αθήνα"),
            ("東京 Москва Łódź", "東京 Москва Łódź"),
            ("10⁹", "10\\textsuperscript{9}"),
        ] {
            assert_eq!(text(plain), escaped);
        }
    }

    #[test]
    fn the_preamble_follows_the_letters() {
        assert_eq!(Alphabet::of("raft"), (Alphabet::Ascii, String::new()));
        assert_eq!(Alphabet::of("Łódź Wałęsa"), (Alphabet::Latin, String::new()));
        assert_eq!(Alphabet::of("東 ħ é"), (Alphabet::Any, "ħ 東".into()));
    }
}
