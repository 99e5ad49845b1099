//! Finds the words of a command that a shell or an interpreter reads as code. It knows the usual ones by name, also behind
//! wrappers such as `env` or `docker run`. That catches mistakes of the list's owner; what a script does with its arguments is unknown.

use std::collections::BTreeSet;
use std::path::Path;

/// Programs whose first operand is code or its file.
struct Language {
    names: &'static [&'static str],
    /// The letters of the options that announce code.
    code_options: &'static str,
    /// Those of the other options that take the next word.
    options_with_word: &'static str,
    /// Whether options may follow the code, and bring more of it.
    takes_more: bool,
}

const SHELLS: &[&str] =
    &["sh", "ash", "bash", "rbash", "dash", "ksh", "mksh", "yash", "zsh", "csh", "tcsh", "fish"];
const LANGUAGES: &[Language] = &[
    Language { names: SHELLS, code_options: "c", options_with_word: "oO", takes_more: false },
    Language { names: &["python", "pypy"], code_options: "c", options_with_word: "WX", takes_more: false },
    Language {
        names: &["perl", "ruby", "node", "php", "Rscript", "sed"],
        code_options: "eE",
        options_with_word: "I",
        takes_more: true,
    },
    Language {
        names: &["awk", "gawk", "mawk"],
        code_options: "e",
        options_with_word: "Fv",
        takes_more: true,
    },
];
/// These join their arguments, and give them to a shell.
const JOINERS: &[&str] = &["ssh", "watch", "parallel", "pwsh"];
/// These start a program that a later word names, or take a command line after one of [`COMMAND_OPTIONS`].
const WRAPPERS: &[&str] = &[
    "env", "nice", "ionice", "nohup", "timeout", "time", "taskset", "setsid", "stdbuf", "sudo", "su",
    "runuser", "flock", "script", "busybox", "xargs", "docker", "podman",
];
const COMMAND_OPTIONS: &[&str] = &["-c", "--command", "-S", "--split-string"];

/// The positions of the words that are code, or that can change which word is.
pub(super) fn code_words(words: &[&str]) -> BTreeSet<usize> {
    let target = words.first().and_then(|executable| Path::new(executable).canonicalize().ok());
    let mut code = BTreeSet::new();
    let mut is_wrapped = false;
    let mut at = 0;
    while let Some(word) = words.get(at) {
        let is_first = at == 0;
        let is_among = |names: &[&str]| {
            has_name(Path::new(word), names)
                || is_first && target.as_ref().is_some_and(|target| has_name(target, names))
        };
        // Otherwise, the word may only look like a program, as in `grep python FILE`.
        let is_program = is_wrapped || word.starts_with('/');
        if let Some(language) = LANGUAGES.iter().find(|language| is_among(language.names)) {
            let script = language.last_script(words, at + 1);
            let is_inline = words[at + 1..script].iter().any(|option| language.announces_code(option));
            if is_inline || is_program {
                code.extend(at + 1..=script);
                is_wrapped = false;
                // The word after a shell's script is its `$0`, which is often `/bin/sh` again.
                at = script + usize::from(is_inline);
            }
        } else if is_program && is_among(JOINERS) {
            code.extend(at + 1..words.len());
        } else if is_program && is_among(WRAPPERS) {
            is_wrapped = true;
            // Its own options come before the program that it starts, and after at most one operand, such as the file of `flock`.
            let operands = usize::from(is_among(&["su", "runuser", "flock"]));
            let end = (at + 1..words.len())
                .filter(|it| !words[*it].starts_with('-'))
                .nth(operands)
                .unwrap_or(words.len() - 1);
            let has_command = |it: &usize| {
                COMMAND_OPTIONS.contains(&words[it - 1])
                    || words[*it].split_once('=').is_some_and(|(name, _)| COMMAND_OPTIONS.contains(&name))
            };
            code.extend((at + 1..=end).filter(has_command));
        }
        at += 1;
    }
    code
}

/// Ignores a version, as in `python3.12`.
pub(super) fn has_name(path: &Path, names: &[&str]) -> bool {
    let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    names.contains(
        &name.trim_end_matches(|letter: char| letter.is_ascii_digit() || letter == '.' || letter == '-'),
    )
}

impl Language {
    fn announces_code(&self, option: &str) -> bool {
        option.starts_with('-')
            && !option.starts_with("--")
            && option.contains(|letter| self.code_options.contains(letter))
    }

    /// The position of the last word from `at` on that is code or its file, or the end.
    fn last_script(&self, words: &[&str], at: usize) -> usize {
        let script = self.first_operand(words, at);
        let is_continued =
            self.takes_more && words.get(script + 1).is_some_and(|option| self.announces_code(option));
        if is_continued { self.last_script(words, script + 1) } else { script }
    }

    fn first_operand(&self, words: &[&str], mut at: usize) -> usize {
        while let Some(option) = words.get(at).filter(|word| word.starts_with(['-', '+'])) {
            let takes_word = match option.strip_prefix("--") {
                Some(long) => ["rcfile", "init-file"].contains(&long),
                // As in `-euo pipefail`.
                None => option.ends_with(|letter| self.options_with_word.contains(letter)),
            };
            at += 1 + usize::from(takes_word);
        }
        at.min(words.len())
    }
}
