//! The folder `pieces`: each figure, table and number in a file of its own, for LaTeX and for Markdown.
//!
//! A piece leaves its report behind, so it carries the warnings of its experiment, and the mark of a preview.

use std::path::{Path, PathBuf};

use seedbed_sort::ordered::{OrderedMap, OrderedSet};

use crate::chart::Figure;
use crate::grid::{Grid, markdown_text};
use crate::latex::Latex;
use crate::preview::Preview;
use crate::rows::Chart;
use crate::stats::scrambled;
use crate::{Error, Experiment, Result, markdown};

const FOLDER: &str = "pieces";
const KINDS: [&str; 3] = ["figure-", "table-", "number-"];
/// File systems allow 255 bytes.
const NAME_BYTES_MAX: usize = 200;
const SIGNS: [(&str, &str); 7] = [
    (" - ", " minus "),
    ("= -", " minus "),
    ("+", " plus "),
    ("*", " times "),
    ("/", " per "),
    ("<", " below "),
    (">", " above "),
];
const HAS_FAILED: &str = "a check of this experiment did not come out as expected: see its report";

/// What a reader of any piece must know.
pub(crate) struct Cautions {
    pub(crate) warnings: Vec<String>,
    pub(crate) is_preview: bool,
}

impl Cautions {
    pub(crate) fn of(experiment: &Experiment) -> Self {
        let warnings = experiment.warnings().chain(experiment.has_failed().then_some(HAS_FAILED));
        Self { warnings: warnings.map(String::from).collect(), is_preview: Preview::of(experiment).is_some() }
    }

    /// The paragraphs that precede a table or a figure.
    pub(crate) fn markdown(&self) -> String {
        let preview =
            self.is_preview.then(|| "**Preview:** these are the shortened runs of `--quick`.\n\n".to_owned());
        let warnings =
            self.warnings.iter().map(|text| format!("**Warning:** {}.\n\n", markdown::prose(text)));
        preview.into_iter().chain(warnings).collect()
    }
}

/// A figure for the text of a document, with its interval and its unit.
pub(crate) struct Number {
    /// What it shows, as an answer would write it.
    pub(crate) formula: String,
    pub(crate) text: String,
    /// What its mark means, if it has one.
    pub(crate) warnings: Vec<String>,
}

/// A table with the names of its label.
pub(crate) struct NamedGrid<'g> {
    pub(crate) grid: &'g Grid,
    pub(crate) name: &'g str,
    /// Empty unless the scenario chooses it.
    pub(crate) label: &'g str,
}

/// The pieces that a result folder has.
#[must_use]
pub fn pieces_in(dir: &Path) -> Vec<PathBuf> {
    let is_piece = |name: &str| {
        KINDS.iter().any(|kind| name.starts_with(kind)) && (name.ends_with(".tex") || name.ends_with(".md"))
    };
    let entries = std::fs::read_dir(dir.join(FOLDER)).into_iter().flatten().flatten();
    entries
        .filter(|entry| entry.file_name().to_str().is_some_and(is_piece))
        .map(|entry| entry.path())
        .collect()
}

/// Writes the pieces of a folder.
pub(crate) struct Pieces<'l> {
    folder: PathBuf,
    latex: &'l Latex,
    /// In lower case, because some file systems ignore the case.
    taken: OrderedSet<String>,
    pub(crate) files: Vec<PathBuf>,
}

impl<'l> Pieces<'l> {
    /// Removes the earlier pieces. A document must not go on showing a number that the experiment no longer has.
    pub(crate) fn begin(dir: &Path, latex: &'l Latex) -> Result<Self> {
        pieces_in(dir).iter().try_for_each(|path| crate::folder::remove(path))?;
        let folder = dir.join(FOLDER);
        std::fs::create_dir_all(&folder).map_err(Error::io(&folder))?;
        Ok(Self { folder, latex, taken: OrderedSet::new(), files: Vec::new() })
    }

    pub(crate) fn figure(&mut self, chart: &Chart, figure: &Figure) -> Result<()> {
        let name = self.free(format!("figure-{}", figure.name));
        let latex = self.latex.figures(&format!("{name}.tex"), "../", [(chart, figure)]);
        self.write(
            &name,
            &latex,
            &format!("{}{}\n", self.latex.cautions.markdown(), markdown::figure("../", figure)),
        )
    }

    pub(crate) fn tables(&mut self, tables: &[NamedGrid<'_>]) -> Result<()> {
        for (table, name) in tables.iter().zip(file_names(tables.iter().map(|table| table.name))) {
            let name = self.free(format!("table-{name}"));
            let latex = self.latex.table(&format!("{name}.tex"), table);
            self.write(
                &name,
                &latex,
                &(self.latex.cautions.markdown() + &table.grid.markdown_with_caption()),
            )?;
        }
        Ok(())
    }

    pub(crate) fn numbers(&mut self, numbers: &[Number]) -> Result<()> {
        let cautions = &self.latex.cautions;
        for (number, name) in
            numbers.iter().zip(file_names(numbers.iter().map(|number| number.formula.as_str())))
        {
            let name = self.free(format!("number-{name}"));
            let mut markdown =
                markdown_text(&number.text) + if cautions.is_preview { " (preview)" } else { "" };
            for warning in cautions.warnings.iter().chain(&number.warnings) {
                markdown += &format!(" (**warning:** {})", markdown::prose(warning.trim_end_matches('.')));
            }
            // No line end, because it stands within a sentence.
            self.write(&name, &self.latex.number(&format!("{name}.tex"), number), &markdown)?;
        }
        Ok(())
    }

    fn free(&mut self, name: String) -> String {
        let mut names = (1..).map(|nth| if nth == 1 { name.clone() } else { format!("{name}--{nth}") });
        names.find(|name| self.taken.insert(name.to_lowercase())).expect("numbers do not run out")
    }

    fn write(&mut self, name: &str, latex: &str, markdown: &str) -> Result<()> {
        for (ending, text) in [("tex", latex), ("md", markdown)] {
            let path = self.folder.join(format!("{name}.{ending}"));
            std::fs::write(&path, text).map_err(Error::io(&path))?;
            self.files.push(path);
        }
        Ok(())
    }
}

/// Different texts with one name all get a hash. If one of them kept that name, another order would give it to another number.
fn file_names<'t>(texts: impl Iterator<Item = &'t str> + Clone) -> Vec<String> {
    let mut owners: OrderedMap<String, OrderedSet<&str>> = OrderedMap::new();
    texts.clone().for_each(|text| _ = owners.entry(file_name(text).to_lowercase()).or_default().insert(text));
    let distinct = |text: &str| match file_name(text) {
        name if owners[&name.to_lowercase()].len() == 1 => name,
        name => format!(
            "{name}--{:08x}",
            text.bytes().fold(0, |hash, byte| scrambled(hash ^ u64::from(byte))) as u32
        ),
    };
    texts.map(distinct).collect()
}

/// The words of a name or a formula, joined by hyphens. LaTeX would take a dot for the start of an ending.
fn file_name(text: &str) -> String {
    let mut text = text.replace('.', "_");
    for (sign, word) in SIGNS {
        text = text.replace(sign, word);
    }
    let words =
        text.split(|letter: char| !letter.is_alphanumeric() && letter != '_').filter(|word| !word.is_empty());
    let mut name = words.collect::<Vec<_>>().join("-");
    while name.len() > NAME_BYTES_MAX {
        name.pop();
    }
    name
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_keeps_what_tells_formulas_apart() {
        assert_eq!(file_name("p95: wait_s[queue = sjf, load = 0.5]"), "p95-wait_s-queue-sjf-load-0_5");
        assert_eq!(file_name("sent/commands - 1"), "sent-per-commands-minus-1");
        assert_eq!(file_name("../\\x{}%"), "__-per-x");
        let [one, other] = ["a / (b + c)", "a / b + c"];
        let names = file_names([one, other, "a"].into_iter());
        assert_eq!(
            file_names(["a", other, one].into_iter()),
            [&names[2], &names[1], &names[0]].map(String::as_str)
        );
        assert!(names[0] != names[1] && names[2] == "a", "{names:?}");
    }
}
