//! Scenarios and clusters that are part of a program, which needs no checkout to run them.

use std::path::Path;

use seedbed_contract::settings::{Problem, Span, Value};

use crate::format::{Document, Report};

/// The files that a program holds.
#[derive(Clone, Copy, Debug)]
pub struct Library {
    /// Its scenarios, in the order of their names.
    pub scenarios: &'static [Builtin],
    /// Its clusters, in the order of their names. A program without the real engine has none.
    pub clusters: &'static [Builtin],
    /// What a user can do who asks for a protocol, a scenario or an engine that this program lacks.
    pub larger_program: &'static str,
}

impl Default for Library {
    fn default() -> Self {
        Self {
            scenarios: &[],
            clusters: &[],
            larger_program: "in Cargo.toml, the package `seedbed-real` adds the real engine, and the package `seedbed` also adds \
                             all built-in protocols and scenarios",
        }
    }
}

impl Library {
    /// The advice for an unknown name. The full build, which alone has clusters, has none to give.
    #[must_use]
    pub fn elsewhere(&self) -> Option<&'static str> {
        self.clusters.is_empty().then_some(self.larger_program)
    }
}

/// A file that the program holds.
#[derive(Clone, Copy, Debug)]
pub struct Builtin {
    /// Its name: that of a scenario or cluster without its ending, that of data as scenarios write it.
    pub name: &'static str,
    /// All of it.
    pub text: &'static str,
}

/// The files that any scenario can name. A package holds only files of its own folder, so this is a copy of the map in
/// `scenarios/data`, whose README names its source.
const DATA: &[Builtin] =
    &[Builtin { name: "data/aws-one-way-ms.csv", text: include_str!("aws-one-way-ms.csv") }];

/// The problem with an unknown name, and with this advice after its own help.
pub(crate) fn with_advice(problem: Problem, advice: Option<&str>) -> Problem {
    let help = match (&problem.help, advice) {
        (Some(help), Some(advice)) => format!("{help} Otherwise, {advice}"),
        (None, Some(advice)) => advice.to_owned(),
        (_, None) => return problem,
    };
    problem.help(help)
}

/// Of some texts the one of this name.
#[must_use]
pub fn find<'t>(texts: &'t [Builtin], name: &str) -> Option<&'t Builtin> {
    texts.iter().find(|text| text.name == name)
}

/// What `path` names where no such file exists: one of these texts, each `what`.
///
/// # Errors
/// If no text has this name. `elsewhere` tells where the user can find more of them.
pub fn document(
    path: &Path,
    what: &str,
    texts: &[Builtin],
    elsewhere: Option<&str>,
) -> Result<Document, Report> {
    let shown = path.display().to_string();
    if let Some(known) = find(texts, &shown) {
        return Document::parse(&shown, known.text);
    }
    let problem = match path.file_stem().and_then(|stem| find(texts, stem.to_str()?)) {
        // Without folder and ending it can only have been meant as a name.
        None if path.extension().is_none() && path.components().count() == 1 => {
            let names = texts.iter().map(|text| text.name);
            let problem = Problem::unknown(Span::default(), what, &shown, names);
            let message = format!("{}, and no file has this name", problem.message);
            Problem { message, ..with_advice(problem, elsewhere) }
        }
        known => {
            let help = |known: &Builtin| format!("this {what} is built in: use the name `{}`", known.name);
            let problem = Problem::new(Span::default(), "cannot be read: the file does not exist");
            Problem { help: known.map(help), ..problem.expected("an existing file") }
        }
    };
    Err(Document::parse(&shown, "")?.report(problem.into()))
}

/// The file that built-in scenarios know by this name.
pub(crate) fn data(name: &str) -> Option<&'static str> {
    find(DATA, name).map(|file| file.text)
}

impl Builtin {
    /// What it says of itself in a line: the title of a scenario, and what a cluster is about.
    ///
    /// # Errors
    /// If it is not TOML.
    pub fn title(&self) -> Result<String, Report> {
        let document = Document::parse(self.name, self.text)?;
        let said = |key| document.root().table().and_then(|root| root.find(key));
        Ok(match said("title").or_else(|| said("about")).map(|title| &title.value) {
            Some(Value::Text(title)) => title.clone(),
            _ => String::new(),
        })
    }

    /// The files that this scenario names, which must stand beside a copy of it.
    pub fn data(&self) -> impl Iterator<Item = &'static Builtin> {
        let text = self.text;
        DATA.iter().filter(move |file| text.contains(&format!("\"{}\"", file.name)))
    }
}
