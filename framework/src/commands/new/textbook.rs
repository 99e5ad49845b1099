//! `seedbed new --protocol NAME --from chord`: the files of one protocol of `examples/textbook`, under another name.
//!
//! The textbook has a folder in `src/` for each protocol. Its scenarios are `chord.toml` and `chord-*.toml`. The command reads
//! these files when it runs, so the program holds no second copy of them.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, bail};
use seedbed_contract::settings::nearest;
use seedbed_sort::ColdSort;

use super::own_crate::CrateFile;

/// A protocol of the textbook.
#[derive(Clone, Copy, Debug)]
pub(super) struct Chapter {
    name: &'static str,
    /// The type that implements it.
    type_name: &'static str,
}

const CHAPTERS: [Chapter; 4] = [
    Chapter { name: "chord", type_name: "Chord" },
    Chapter { name: "plumtree", type_name: "Plumtree" },
    Chapter { name: "pbft", type_name: "Pbft" },
    Chapter { name: "nakamoto", type_name: "Nakamoto" },
];

const FOLDER: &str = "examples/textbook";
const README: &str = include_str!("../../../template/textbook.md");

impl Chapter {
    pub(super) fn named(name: &str) -> Result<Self> {
        if let Some(chapter) = CHAPTERS.into_iter().find(|chapter| chapter.name == name) {
            return Ok(chapter);
        }
        let names = CHAPTERS.map(|chapter| chapter.name);
        let hint = nearest(name, names).map_or_else(String::new, |near| format!("; did you mean `{near}`?"));
        bail!("unknown protocol of the textbook `{name}`: expected one of {}{hint}", names.join(", "))
    }

    /// The sources, the scenarios and the README of a crate with this name.
    pub(super) fn files(self, checkout: &Path, name: &str) -> Result<Vec<CrateFile>> {
        let textbook = checkout.join(FOLDER);
        let is_scenario = |file: &str| {
            let rest = file.strip_prefix(self.name);
            rest.is_some_and(|rest| rest == ".toml" || (rest.starts_with('-') && rest.ends_with(".toml")))
        };
        let sources = read(&textbook.join("src").join(self.name), |file| file.ends_with(".rs"))?;
        let scenarios = read(&textbook, is_scenario)?;
        let renamed = |text: &str| self.renamed(text, name, &scenarios);

        let mut files = Vec::new();
        for CrateFile { path, text } in &sources {
            files.push(match path.as_str() {
                "mod.rs" => CrateFile { path: "src/main.rs".into(), text: self.program(text, name) },
                _ => CrateFile { path: format!("src/{path}"), text: renamed(text) },
            });
        }
        files.extend(
            scenarios.iter().map(|file| CrateFile { path: renamed(&file.path), text: renamed(&file.text) }),
        );
        let rows: String =
            files.iter().map(|file| format!("| `{}` | {} |\n", file.path, summary(&file.text))).collect();
        let readme =
            README.replace("FILES", rows.trim_end()).replace("CHAPTER", self.name).replace("NAME", name);
        files.push(CrateFile { path: "README.md".into(), text: readme });
        Ok(files)
    }

    /// Changes the name where it names a scenario's protocol or file. Elsewhere, the word still means the published protocol.
    fn renamed(self, text: &str, name: &str, scenarios: &[CrateFile]) -> String {
        let key = |name: &str| format!("protocol = \"{name}\"");
        // The files are sorted, so `chord.toml` comes last. Its new name could otherwise be taken for one of the others.
        scenarios.iter().fold(text.replace(&key(self.name), &key(name)), |text, scenario| {
            text.replace(&scenario.path, &scenario.path.replacen(self.name, name, 1))
        })
    }

    /// Turns the root of the protocol's module into that of a program.
    fn program(self, module: &str, name: &str) -> String {
        let type_name = self.type_name;
        let main = format!(
            "use std::process::ExitCode;

fn main() -> ExitCode {{
    seedbed::cli().protocol::<protocol::{type_name}>(\"{name}\").run()
}}"
        );
        module.replace(&format!("pub use protocol::{type_name};"), &main)
    }
}

/// Reads the wanted files of a folder, in the order of their names.
fn read(folder: &Path, is_wanted: impl Fn(&str) -> bool) -> Result<Vec<CrateFile>> {
    let cannot = |path: &Path| {
        format!(
            "cannot read {} of the textbook: name a whole clone of Seedbed with --seedbed",
            path.display()
        )
    };
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).with_context(|| cannot(folder))? {
        let entry = entry.with_context(|| cannot(folder))?;
        if let Some(name) = entry.file_name().to_str().filter(|name| is_wanted(name)) {
            let text = fs::read_to_string(entry.path()).with_context(|| cannot(&entry.path()))?;
            files.push(CrateFile { path: name.into(), text: text.replace("\r\n", "\n") });
        }
    }
    files.cold_sort_by(|one, other| one.path.cmp(&other.path));
    Ok(files)
}

/// The first line of a file, which is the beginning of a module's comment or the title of a scenario.
fn summary(text: &str) -> &str {
    let line = text.lines().next().unwrap_or_default();
    line.trim_start_matches("//! ").trim_start_matches("title = ").trim_matches('"')
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::new::own_crate::built_from;

    #[test]
    fn each_protocol_becomes_a_crate_that_has_all_files_that_it_names() {
        let checkout = built_from().expect("tests run in a checkout");
        for chapter in CHAPTERS {
            let files = chapter.files(&checkout, "mine").expect("the textbook is there");
            let text =
                |path: &str| files.iter().find(|file| file.path == path).map(|file| file.text.as_str());
            let program = text("src/main.rs").expect("a program");
            assert!(program.contains(&format!("<protocol::{}>(\"mine\")", chapter.type_name)), "{program}");
            for module in program.lines().filter_map(|line| line.strip_prefix("mod ")?.strip_suffix(';')) {
                assert!(text(&format!("src/{module}.rs")).is_some(), "{module}");
            }
            let quoted = text("src/tests.rs").expect("tests").split('"');
            for scenario in quoted.filter(|word| word.ends_with(".toml")).chain(["mine.toml"]) {
                assert!(
                    text(scenario).is_some_and(|text| text.contains("protocol = \"mine\"")),
                    "{scenario}"
                );
            }
            assert!(text("README.md").is_some_and(|text| text.contains("| `mine.toml` | ")));
            assert!(
                files.iter().all(|file| !file.text.contains("crate::")),
                "{chapter:?} uses another folder"
            );
        }
    }

    #[test]
    fn a_new_name_may_contain_the_old_one() {
        let checkout = built_from().expect("tests run in a checkout");
        let files = CHAPTERS[0].files(&checkout, "chord-churn").expect("the textbook is there");
        for path in ["chord-churn.toml", "chord-churn-churn.toml"] {
            assert_eq!(files.iter().filter(|file| file.path == path).count(), 1, "{path}");
        }
    }

    #[test]
    fn a_wrong_name_and_a_missing_textbook_are_told() {
        let said = Chapter::named("cord").expect_err("no such protocol").to_string();
        assert!(said.ends_with("did you mean `chord`?"), "{said}");
        let said =
            CHAPTERS[0].files(Path::new("/nowhere"), "mine").err().expect("no such folder").to_string();
        assert!(said.contains("--seedbed"), "{said}");
    }
}
