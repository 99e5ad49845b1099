//! Splits a command into words, as a shell does.

/// Outside quotes, a shell would give these a meaning.
const OPERATORS: &str = "|&;<>`$()";

/// The words of a command, without their quotes.
///
/// # Errors
/// If a quote is not closed, or if the command needs a shell.
pub(super) fn split(command: &str) -> Result<Vec<String>, String> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut quote: Option<char> = None;
    let mut letters = command.chars().peekable();
    while let Some(letter) = letters.next() {
        match (quote, letter) {
            (Some(open), _) if letter == open => quote = None,
            (Some('"'), '\\') => {
                let escaped = letters.next_if(|next| "\"\\$`".contains(*next));
                word.get_or_insert_default().push(escaped.unwrap_or(letter));
            }
            (Some(_), _) => word.get_or_insert_default().push(letter),
            (None, '"' | '\'') => {
                quote = Some(letter);
                word.get_or_insert_default();
            }
            (None, '\\') => match letters.next() {
                None | Some('\n') => {}
                Some(escaped) => word.get_or_insert_default().push(escaped),
            },
            (None, _) if letter.is_whitespace() => words.extend(word.take()),
            (None, _) if OPERATORS.contains(letter) => {
                return Err(format!(
                    "`{letter}` needs a shell: write `sh -c '...'`, or put the word into quotes"
                ));
            }
            (None, _) => word.get_or_insert_default().push(letter),
        }
    }
    if let Some(open) = quote {
        return Err(format!("the quote {open} is not closed"));
    }
    words.extend(word);
    Ok(words)
}

#[cfg(test)]
mod tests {
    use super::split;

    #[test]
    fn quotes_keep_words_together() {
        let words = split("a  'b $c' \"d \\\"e\\\" \\n\" f\\ g --save '' \\\n h'i'").unwrap();
        assert_eq!(words, ["a", "b $c", "d \"e\" \\n", "f g", "--save", "", "hi"]);
    }

    #[test]
    fn what_needs_a_shell_is_refused() {
        for command in ["a | b", "a > log", "cd x && a", "a $HOME"] {
            assert!(split(command).unwrap_err().contains("needs a shell"), "{command}");
        }
        assert!(split("a 'b").unwrap_err().contains("not closed"));
    }
}
