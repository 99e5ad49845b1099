//! Quotes the words of suggested commands, so that a user can paste them into a shell.
//!
//! Windows has two shells, cmd and PowerShell, and a program cannot know which one gets a command. So its forms suit both.

use toml_parser::lexer::TokenKind;

/// An argument as the shells of this system take it.
#[must_use]
pub fn quoted(argument: &str) -> String {
    if cfg!(windows) { windows_argument(argument) } else { posix_word(argument) }
}

/// The path of a program as the first word of a command.
#[must_use]
pub fn quoted_program(path: &str) -> String {
    if cfg!(windows) { windows_program(path) } else { posix_word(path) }
}

/// The argument of `--set`.
pub(crate) fn quoted_assignment(key: &str, value: &str) -> String {
    // PowerShell before 7.3, which comes with Windows, drops double quotes inside an argument.
    let value = if cfg!(windows) { with_literal_strings(value) } else { value.into() };
    quoted(&format!("{key}={value}"))
}

fn is_plain(word: &str, signs: &str) -> bool {
    word.chars().all(|letter| letter.is_ascii_alphanumeric() || signs.contains(letter))
}

fn posix_word(word: &str) -> String {
    if is_plain(word, "-_=./:,+%@") { word.into() } else { format!("'{}'", word.replace('\'', "'\\''")) }
}

fn windows_argument(argument: &str) -> String {
    if is_plain(argument, "-_=./:+%\\") {
        return argument.into();
    }
    // PowerShell expands these even in double quotes, and cmd knows no other quotes. PowerShell is the default shell.
    if argument.contains(['$', '`']) {
        return format!("'{}'", argument.replace('\'', "''"));
    }
    // Both shells read `""` as one quote. Backslashes before a quote would escape it, unless they are doubled.
    let enclosed = |piece: &str| {
        let backslashes = &piece[piece.trim_end_matches('\\').len()..];
        ["\"", piece, backslashes, "\""].concat()
    };
    argument.split('"').map(enclosed).collect()
}

/// PowerShell takes a line that begins with a quote for a string. So only parts of the path get quotes: `C:\"My Files"\a.exe`.
fn windows_program(path: &str) -> String {
    // For cmd, `/` begins an option, and `=` or `+` ends the name of a program.
    let part = |part: &str| {
        if is_plain(part, "-_.:\\") || part.contains(['$', '`']) {
            windows_argument(part)
        } else {
            format!("\"{part}\"")
        }
    };
    let word = path.split(['/', '\\']).map(part).collect::<Vec<_>>().join("\\");
    // PowerShell does not look for a bare name in the working folder.
    if word.starts_with(['"', '\'']) || !word.contains('\\') { format!(".\\{word}") } else { word }
}

/// The same TOML value with `'text'` for `"text"`, wherever both mean the same.
fn with_literal_strings(value: &str) -> String {
    let mut rewritten = value.to_owned();
    // Any other value is a number or a bare text, whose quotes are part of it.
    if value.trim_start().starts_with(['[', '{', '"']) {
        for token in toml_parser::Source::new(value).lex() {
            let place = token.span().start()..token.span().end();
            let text = &value[place.clone()];
            if token.kind() == TokenKind::BasicString && !text.contains(['\\', '\'']) {
                rewritten.replace_range(place, &text.replace('"', "'"));
            }
        }
    }
    rewritten
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_argument_on_windows_has_quotes_only_if_a_shell_needs_them() {
        assert_eq!(windows_argument(r"found\a-b.toml"), r"found\a-b.toml");
        assert_eq!(windows_argument("a=1,2"), r#""a=1,2""#);
        assert_eq!(windows_argument(r"my results\"), r#""my results\\""#);
        assert_eq!(windows_argument(r#"say "hi" & go"#), r#""say ""hi"" & go""#);
        assert_eq!(windows_argument("it's $5"), "'it''s $5'");
    }

    #[test]
    fn a_program_on_windows_never_begins_with_a_quote() {
        assert_eq!(windows_program("target/quick/a.exe"), r"target\quick\a.exe");
        assert_eq!(windows_program(r"C:\My Files\a.exe"), r#"C:\"My Files"\a.exe"#);
        assert_eq!(windows_program(r"My Files\a.exe"), r#".\"My Files"\a.exe"#);
        assert_eq!(windows_program("a.exe"), r".\a.exe");
    }

    #[test]
    fn only_strings_without_escapes_become_literal() {
        assert_eq!(with_literal_strings(r#"["a", "it's", "\n", '"']"#), r#"['a', "it's", "\n", '"']"#);
        assert_eq!(with_literal_strings(r#"say "hi""#), r#"say "hi""#);
    }
}
