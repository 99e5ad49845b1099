//! `seedbed new --protocol NAME` and `--library NAME`: a crate of one's own, made of an example.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use seedbed_runner::registry::Registry;

use super::algorithm::AlgorithmTemplate;
use super::policy::PolicyTemplate;
use super::textbook::Chapter;
use crate::commands::{Done, Verdict, print};

/// What a new crate is made of.
#[derive(Clone, Copy)]
pub(super) enum Example {
    Template(&'static Template),
    Textbook(Chapter),
    Policy(&'static PolicyTemplate),
    Algorithm(&'static AlgorithmTemplate),
}

/// A file of a new crate.
pub(super) struct CrateFile {
    /// Its path within the crate.
    pub(super) path: String,
    pub(super) text: String,
}

/// An example of which a new crate is made.
pub(super) struct Template {
    /// The name that the example has.
    name: &'static str,
    files: &'static [(&'static str, &'static str)],
    /// Where the example names itself. Elsewhere, the same word means what it says.
    places: &'static [&'static str],
    /// What the crate holds, and a command to begin with.
    holds: &'static str,
    first_command: &'static str,
}

const MANIFEST: (&str, &str) = ("Cargo.toml", include_str!("../../../template/manifest.toml"));

/// A package cannot hold files of another one, so three of these files are copies of those in `examples/rumour`.
pub(super) const PROTOCOL: Template = Template {
    name: "rumour",
    files: &[
        MANIFEST,
        ("README.md", include_str!("../../../template/README.md")),
        ("rumour.toml", include_str!("../../../template/scenario.toml")),
        ("src/main.rs", include_str!("../../../template/main.rs")),
        ("src/protocol.rs", include_str!("../../../template/protocol.rs")),
        ("src/tests.rs", include_str!("../../../template/tests.rs")),
    ],
    places: &["\"rumour\"", "rumour.toml", "list rumour", "# rumour", "`rumour run"],
    holds: "a protocol, a scenario and tests",
    first_command: "run",
};

/// The tests of the package `seedbed-library` compile and run these files.
pub(super) const LIBRARY: Template = Template {
    name: "register",
    files: &[
        ("Cargo.toml", include_str!("../../../template/library/manifest.toml")),
        ("README.md", include_str!("../../../template/library/README.md")),
        ("register.toml", include_str!("../../../template/library/scenario.toml")),
        ("src/main.rs", include_str!("../../../template/library/main.rs")),
        ("src/glue.rs", include_str!("../../../template/library/glue.rs")),
        ("src/replica.rs", include_str!("../../../template/library/replica.rs")),
    ],
    places: &["\"register\"", "register.toml", "list register", "# register", "found/register-"],
    holds: "a small library, its glue and a scenario",
    first_command: "hunt",
};

/// A package of Seedbed on which the new crate can depend.
pub(super) struct Package {
    /// The word that stands for it in the manifest of the template.
    pub(super) mark: &'static str,
    pub(super) name: &'static str,
    /// Its folder in the repository.
    pub(super) folder: &'static str,
}

pub(super) const FRAMEWORK: Package =
    Package { mark: "FRAMEWORK", name: "seedbed-framework", folder: "framework" };
pub(super) const REAL: Package = Package { mark: "REAL", name: "seedbed-real", folder: "real" };
const PACKAGES: [Package; 5] = [
    FRAMEWORK,
    REAL,
    Package { mark: "LIBRARY", name: "seedbed-library", folder: "library" },
    Package { mark: "ISOLATE", name: "seedbed-isolate", folder: "library/isolate" },
    Package { mark: "TOKIO", name: "seedbed-tokio", folder: "library/tokio" },
];

/// Names of crates and folders that cargo or the compiler takes for something else.
const TAKEN: [&str; 12] = [
    "alloc",
    "build",
    "core",
    "deps",
    "examples",
    "incremental",
    "proc_macro",
    "seedbed",
    "serde",
    "std",
    "test",
    "tokio",
];

/// Writes the crate into a new folder of its name. `seedbed` is the folder or the address where this
/// project's source is.
pub(super) fn write(example: Example, name: &str, seedbed: Option<&str>, registry: &Registry) -> Done {
    let is_name = name.starts_with(|first: char| first.is_ascii_lowercase())
        && name.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_".contains(letter));
    if !is_name {
        bail!(
            "`{name}` is not a valid crate name: begin with a lower-case letter, and use letters, digits, `-` and `_`"
        );
    }
    if TAKEN.contains(&name) || registry.names().any(|known| known == name) {
        bail!("`{name}` is a built-in protocol or a reserved name: choose another name");
    }
    let source = match seedbed {
        Some(said) => Source::of(said)?,
        None => Source::of_this_program().context(
            "cannot find the source of this program: name its folder, or the URL of its repository, with --seedbed",
        )?,
    };
    let files = example.files(name, &source)?;
    let mut files: Vec<_> =
        files.into_iter().map(|file| (Path::new(name).join(file.path), file.text)).collect();
    // The crate begins with the versions of dependencies that Seedbed was tested with. Cargo drops those that it does not need.
    if let Source::Folder(folder) = &source
        && let Ok(versions) = std::fs::read_to_string(folder.join("Cargo.lock"))
    {
        files.push((Path::new(name).join("Cargo.lock"), versions));
    }
    super::write_project(name, &files)?;
    let (holds, first_command) = match example {
        Example::Template(template) => (template.holds, template.first_command),
        Example::Textbook(_) => ("a protocol of the textbook, its scenarios and tests", "run"),
        Example::Algorithm(_) => ("an algorithm in Rust, a scenario, a test and a cluster file", "run"),
        Example::Policy(_) => ("a policy in Rust, a scenario and tests", "run"),
    };
    print(&format!(
        "wrote {name}/: {holds}, with seedbed from {source}. Next:
  cd {name}
  cargo run -- {first_command} {name}.toml
  cargo test
The first build takes a few minutes.\n",
    ))?;
    Ok(Verdict::Holds)
}

impl Example {
    fn files(self, name: &str, source: &Source) -> Result<Vec<CrateFile>> {
        match self {
            Self::Template(template) => {
                Ok(template.files.iter().map(|file| template.file(*file, name, source)).collect())
            }
            Self::Algorithm(template) => Ok(template.crate_files(name, source)),
            Self::Policy(template) => Ok(template.crate_files(name, source)),
            Self::Textbook(chapter) => {
                let checkout = source.checkout().context(
                    "the textbook is part of the source of Seedbed, and this machine has no copy of that: \
                     clone the repository, and name its folder with --seedbed",
                )?;
                let mut files = chapter.files(&checkout, name)?;
                files.push(PROTOCOL.file(MANIFEST, name, source));
                Ok(files)
            }
        }
    }
}

impl Template {
    fn file(&self, (path, text): (&str, &str), name: &str, source: &Source) -> CrateFile {
        CrateFile { path: self.named(path, name), text: self.made(text, name, source) }
    }

    /// A text of the example under another name.
    fn named(&self, text: &str, name: &str) -> String {
        self.places
            .iter()
            .fold(text.to_owned(), |text, place| text.replace(place, &place.replace(self.name, name)))
    }

    /// The same as part of a crate that stands alone.
    fn made(&self, text: &str, name: &str, source: &Source) -> String {
        PACKAGES.iter().fold(self.named(text, name), |text, package| source.fill_in(&text, package))
    }
}

/// Where a crate finds this one.
#[derive(Debug, PartialEq)]
pub(super) enum Source {
    Folder(PathBuf),
    Repository { url: String, commit: Option<String> },
}

impl Source {
    /// A folder or an address, as a person says it.
    fn of(said: &str) -> Result<Self> {
        if said.contains("://") || said.starts_with("git@") {
            return Ok(Self::Repository { url: said.into(), commit: None });
        }
        let folder = dunce::canonicalize(said).with_context(|| format!("--seedbed {said}"))?;
        if !is_ours(&folder) {
            bail!(
                "--seedbed {said}: this folder does not hold the crate `seedbed`; name the folder of its Cargo.toml"
            );
        }
        Ok(Self::Folder(folder))
    }

    /// The checkout that this program lies in or is called in, the source that `cargo install` has noted, or the checkout
    /// that the program was built from.
    fn of_this_program() -> Option<Self> {
        let program = std::env::current_exe().unwrap_or_default();
        let here = std::env::current_dir().unwrap_or_default();
        let checkout = |folder: &Path| is_ours(folder).then(|| Self::Folder(folder.into()));
        let installed = || {
            Self::installed(&std::fs::read_to_string(program.parent()?.parent()?.join(".crates.toml")).ok()?)
        };
        let built_from = || built_from().map(Self::Folder);
        program.ancestors().chain(here.ancestors()).find_map(checkout).or_else(installed).or_else(built_from)
    }

    /// A folder with the source. For a repository, the checkout that this program was built from stands in.
    fn checkout(&self) -> Option<PathBuf> {
        match self {
            Self::Folder(folder) => Some(folder.clone()),
            Self::Repository { .. } => built_from(),
        }
    }

    /// Reads the record of `cargo install`: a line `"NAME VERSION (SOURCE)" = [PROGRAMS]` for each package.
    fn installed(record: &str) -> Option<Self> {
        let line_of = |start: &str| record.lines().find(|line| line.starts_with(start));
        let line = line_of("\"seedbed ").or_else(|| line_of("\"seedbed-cores "))?;
        let source = line.split_once('(')?.1.split_once(')')?.0;
        if let Some(folder) = source.strip_prefix("path+file://") {
            return Some(PathBuf::from(folder)).filter(|folder| is_ours(folder)).map(Self::Folder);
        }
        let address = source.strip_prefix("git+")?;
        let (url, commit) = address.split_once('#').unzip();
        let url = url.unwrap_or(address);
        let url = url.split_once('?').map_or(url, |(url, _)| url);
        Some(Self::Repository { url: url.into(), commit: commit.map(Into::into) })
    }

    /// Replaces the mark of a package in a manifest.
    pub(super) fn fill_in(&self, text: &str, package: &Package) -> String {
        text.replace(&format!(" {} }}", package.mark), &format!(" {} }}", self.dependency(package)))
    }

    /// What the manifest says of it.
    fn dependency(&self, package: &Package) -> String {
        // A text in JSON is one in TOML, too.
        let text = |text: &str| serde_json::Value::from(text).to_string();
        let place = match self {
            Self::Folder(folder) => {
                format!("path = {}", text(&folder.join(package.folder).to_string_lossy()))
            }
            Self::Repository { url, commit: None } => format!("git = {}", text(url)),
            Self::Repository { url, commit: Some(commit) } => {
                format!("git = {}, rev = {}", text(url), text(commit))
            }
        };
        format!("package = {}, {place}", text(package.name))
    }
}

impl std::fmt::Display for Source {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Folder(folder) => write!(f, "{}", folder.display()),
            Self::Repository { url, .. } => f.write_str(url),
        }
    }
}

/// The checkout that this program was built from, if it is still there.
pub(super) fn built_from() -> Option<PathBuf> {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().filter(|folder| is_ours(folder)).map(Path::to_path_buf)
}

/// Whether the folder holds the source of this crate.
fn is_ours(folder: &Path) -> bool {
    let manifest = std::fs::read_to_string(folder.join("Cargo.toml"));
    manifest.is_ok_and(|text| text.lines().any(|line| line.trim() == "name = \"seedbed\""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_record_of_an_installation_names_the_source() {
        let of = |source: &str| {
            Source::installed(&format!("[v1]\n\"seedbed 0.1.0 ({source})\" = [\"seedbed\"]\n"))
        };
        let here = Path::new(env!("CARGO_MANIFEST_DIR")).parent().and_then(Path::to_str).expect("a checkout");
        assert_eq!(of(&format!("path+file://{here}")), Some(Source::Folder(here.into())));
        assert_eq!(of("path+file:///nowhere"), None);
        let git = of("git+https://example.org/seedbed?branch=main#0123abc").expect("it is there");
        assert_eq!(
            git.dependency(&PACKAGES[1]),
            "package = \"seedbed-real\", git = \"https://example.org/seedbed\", rev = \"0123abc\""
        );
        assert_eq!(of("registry+https://example.org/index"), None);
        assert_eq!(Source::installed("[v1]\n\"other 0.1.0 (registry+https://example.org)\" = []\n"), None);
    }

    #[test]
    fn no_part_of_the_crate_keeps_the_name_of_the_example() {
        let source = Source::Repository { url: "https://example.org/seedbed".into(), commit: None };
        for (template, package) in [(PROTOCOL, "seedbed-framework"), (LIBRARY, "seedbed-library")] {
            let made = |text: &str| template.made(text, "paxos", &source);
            for (path, text) in template.files {
                let whole = made(path) + &made(text);
                assert!(template.places.iter().all(|place| !whole.contains(place)), "{whole}");
            }
            let manifest = made(template.files[0].1);
            let dependency =
                format!("\nseedbed = {{ package = \"{package}\", git = \"https://example.org/seedbed\" }}");
            assert!(manifest.contains(&dependency), "{manifest}");
            assert!(manifest.contains("[workspace]") && manifest.contains("name = \"paxos\""), "{manifest}");
        }
    }

    /// The tests of the workspace compile and run the example.
    #[test]
    fn the_copies_are_those_of_the_example() {
        let example = Path::new(env!("CARGO_MANIFEST_DIR")).join("../examples/rumour");
        let copies = ["rumour.toml", "src/protocol.rs", "src/tests.rs"];
        for (path, text) in PROTOCOL.files.iter().filter(|(path, _)| copies.contains(path)) {
            assert_eq!(
                &std::fs::read_to_string(example.join(path)).expect("the example is there"),
                text,
                "{path}"
            );
        }
    }
}
