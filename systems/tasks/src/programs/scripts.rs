//! Finds the words of a command that a shell or an interpreter reads as code. It knows the usual ones by name, also behind
//! wrappers such as `env` or `docker run`. That catches mistakes of the list's owner; what a script does with its arguments is unknown.

use std::collections::BTreeSet;
use std::path::Path;

const SHELLS: &[&str] =
    &["sh", "ash", "bash", "rbash", "dash", "ksh", "mksh", "yash", "zsh", "csh", "tcsh", "fish"];
/// These join their arguments, and give them to a shell.
const JOINERS: &[&str] = &["ssh", "watch", "parallel", "pwsh"];
/// These take code after an option anywhere.
const WRAPPERS: &[&str] = &["su", "runuser", "flock", "script"];
/// These take code or its file as their first operand.
const INTERPRETERS: &[&str] = &["python", "perl", "ruby", "node", "php", "Rscript"];

/// The positions of the words that are code, or that can change which word is.
pub(super) fn code_words(words: &[&str]) -> BTreeSet<usize> {
    let target = words.first().and_then(|executable| Path::new(executable).canonicalize().ok());
    let mut code = BTreeSet::new();
    let mut at = 0;
    while let Some(word) = words.get(at) {
        let is_executable = at == 0;
        let is_among = |names: &[&str]| {
            has_name(Path::new(word), names)
                || is_executable && target.as_ref().is_some_and(|target| has_name(target, names))
        };
        let later = at + 1..words.len();
        let is_shell = is_among(SHELLS);
        if is_shell || is_among(INTERPRETERS) {
            let script = first_operand(words, at + 1);
            let is_inline = words[at + 1..script].iter().any(|option| takes_code(option));
            // Otherwise, the word may only look like a program, as in `grep python FILE`.
            if is_inline || is_executable || word.starts_with('/') {
                code.extend(at + 1..=script);
                // The word after a shell's script is its `$0`, which is often `sh` again.
                at = script + usize::from(is_shell && is_inline);
            }
        } else if is_among(JOINERS) {
            code.extend(later);
        } else if is_among(WRAPPERS) {
            code.extend(later.filter(|it| takes_code(words[it - 1]) || words[*it].starts_with("--command=")));
        }
        at += 1;
    }
    code
}

/// Ignores a version, as in `python3.12`.
fn has_name(path: &Path, names: &[&str]) -> bool {
    let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    names.contains(
        &name.trim_end_matches(|letter: char| letter.is_ascii_digit() || letter == '.' || letter == '-'),
    )
}

fn takes_code(option: &str) -> bool {
    match option.strip_prefix("--") {
        Some(long) => long.starts_with("command") || long.starts_with("eval"),
        None => option.starts_with('-') && option.contains(['c', 'e']),
    }
}

/// The position of the first word from `at` on that is no option, or the end.
fn first_operand(words: &[&str], mut at: usize) -> usize {
    while let Some(option) = words.get(at).filter(|word| word.starts_with(['-', '+'])) {
        let arguments = match option.strip_prefix("--") {
            Some(long) => usize::from(["rcfile", "init-file"].contains(&long)),
            // As in `-euo pipefail`.
            None => option.matches(['o', 'O']).count(),
        };
        at += 1 + arguments;
    }
    at.min(words.len())
}
