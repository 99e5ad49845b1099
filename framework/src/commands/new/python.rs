//! `seedbed new --python`: a folder with a protocol in Python, its scenario and its test.

use std::path::Path;

use anyhow::ensure;
use seedbed_runner::run::Registry;
use seedbed_runner::run::guests::NEEDS_WHEEL;

use crate::commands::{Done, Verdict, print, program};

/// In the templates, these stand for the names of the module and of the class.
const MODULE: &str = "MODULE";
const CLASS: &str = "CLASS";

const TEMPLATES: [(&str, &str); 3] = [
    ("MODULE.py", include_str!("../../../template/python/protocol.py")),
    ("MODULE.toml", include_str!("../../../template/python/scenario.toml")),
    ("test_MODULE.py", include_str!("../../../template/python/test.py")),
];

/// A module of such a name would hide one that the templates or their tools import. A class cannot have the name of a constant.
const TAKEN: [&str; 10] =
    ["false", "none", "numpy", "pandas", "pathlib", "pytest", "random", "seedbed", "time", "true"];

pub(super) fn write(name: &str, registry: &Registry) -> Done {
    let is_name = name.starts_with(|first: char| first.is_ascii_alphabetic())
        && name.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_".contains(letter));
    ensure!(
        is_name,
        "`{name}` is not a valid name: begin with a letter, and use letters, digits, `-` and `_`"
    );
    let module = name.to_ascii_lowercase().replace('-', "_");
    ensure!(!TAKEN.contains(&module.as_str()), "Python needs the name `{name}` itself: choose another name");
    let capitalised = |word: &str| word[..1].to_ascii_uppercase() + &word[1..];
    let class: String = name.split(['-', '_']).filter(|word| !word.is_empty()).map(capitalised).collect();
    // The name of the module has no capitals, so it cannot bring in the other placeholder.
    let filled = |text: &str| text.replace(MODULE, &module).replace(CLASS, &class);
    super::write(&TEMPLATES.map(|(file, text)| (Path::new(name).join(filled(file)), filled(text))))?;
    let program = registry.loader().map_or_else(|| "seedbed".into(), |_| program());
    print(&format!(
        "wrote {module}.py, {module}.toml and test_{module}.py in {name}. Next:\n  cd {name}\n  {program} run {module}.toml\n  \
         {program} hunt {module}.toml --runs 300\n  pytest\n"
    ))?;
    if registry.loader().is_none() {
        eprintln!("note: {NEEDS_WHEEL}");
    }
    Ok(Verdict::Holds)
}
