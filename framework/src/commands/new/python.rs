//! `seedbed new --python`: a folder with a protocol in Python, its scenario and its test.

use std::path::Path;

use anyhow::{Result, ensure};
use seedbed_runner::registry::Registry;
use seedbed_runner::registry::guests::NEEDS_WHEEL;

use super::algorithm::CLUSTER_FILE;
use crate::commands::{Done, Verdict, print, program};

/// In the templates, these stand for the names of the module and of the class.
const MODULE: &str = "MODULE";
const CLASS: &str = "CLASS";

/// A module of such a name would hide one that the templates or their tools import. A class cannot have the name of a constant.
const TAKEN: [&str; 10] =
    ["false", "none", "numpy", "pandas", "pathlib", "pytest", "random", "seedbed", "time", "true"];

/// A test may import the new module. That fails for these likely names, which are keywords or modules that pytest has loaded.
const NOT_IMPORTABLE: [&str; 21] = [
    "abc",
    "async",
    "bisect",
    "class",
    "code",
    "collections",
    "copy",
    "global",
    "heapq",
    "lambda",
    "math",
    "pass",
    "queue",
    "re",
    "select",
    "signal",
    "token",
    "try",
    "types",
    "typing",
    "yield",
];

/// What Python calls the code in a new folder.
pub(super) struct Names {
    pub(super) module: String,
    pub(super) class: String,
}

/// The files of a new folder.
pub(super) struct Texts {
    pub(super) code: String,
    pub(super) scenario: String,
    pub(super) test: String,
    pub(super) cluster: Option<String>,
}

pub(super) fn write(name: &str, registry: &Registry) -> Done {
    let names = Names::of(name)?;
    let Names { module, class } = &names;
    // The name of the module has no capitals, so it cannot bring in the other placeholder.
    let filled = |text: &str| text.replace(MODULE, module).replace(CLASS, class);
    let texts = Texts {
        code: filled(include_str!("../../../template/python/protocol.py")),
        scenario: filled(include_str!("../../../template/python/scenario.toml")),
        test: filled(include_str!("../../../template/python/test.py")),
        cluster: None,
    };
    let next = [format!("run {module}.toml"), format!("hunt {module}.toml --runs 300")];
    write_folder(name, &names, texts, &next, registry)
}

/// Writes the files, and suggests the `next` commands.
pub(super) fn write_folder(
    folder: &str,
    names: &Names,
    texts: Texts,
    next: &[String],
    registry: &Registry,
) -> Done {
    let module = &names.module;
    let mut files = vec![(format!("{module}.py"), texts.code), (format!("{module}.toml"), texts.scenario)];
    files.extend(texts.cluster.map(|text| (CLUSTER_FILE.into(), text)));
    let listed = files.iter().map(|(file, _)| file.as_str()).collect::<Vec<_>>().join(", ");
    files.push((format!("test_{module}.py"), texts.test));
    super::write_project(
        folder,
        &files.into_iter().map(|(file, text)| (Path::new(folder).join(file), text)).collect::<Vec<_>>(),
    )?;
    let program = registry.loader().map_or_else(|| "seedbed".into(), |_| program());
    let next: Vec<String> = next.iter().map(|command| format!("  {program} {command}\n")).collect();
    print(&format!(
        "wrote {listed} and test_{module}.py in {folder}. Next:\n  cd {folder}\n{}  pytest\n",
        next.concat()
    ))?;
    if registry.loader().is_none() {
        eprintln!("note: {NEEDS_WHEEL}");
    }
    Ok(Verdict::Holds)
}

impl Names {
    /// The names for a module that its test imports.
    pub(super) fn importable(name: &str) -> Result<Self> {
        let names = Self::of(name)?;
        ensure!(
            !NOT_IMPORTABLE.contains(&names.module.as_str()),
            "Python needs the name `{name}` itself: choose another name"
        );
        Ok(names)
    }

    pub(super) fn of(name: &str) -> Result<Self> {
        let is_name = name.starts_with(|first: char| first.is_ascii_alphabetic())
            && name.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_".contains(letter));
        ensure!(
            is_name,
            "`{name}` is not a valid name: begin with a letter, and use letters, digits, `-` and `_`"
        );
        let module = name.to_ascii_lowercase().replace('-', "_");
        ensure!(
            !TAKEN.contains(&module.as_str()),
            "Python needs the name `{name}` itself: choose another name"
        );
        let capitalised = |word: &str| word[..1].to_ascii_uppercase() + &word[1..];
        let class: String = name.split(['-', '_']).filter(|word| !word.is_empty()).map(capitalised).collect();
        Ok(Self { module, class })
    }
}
