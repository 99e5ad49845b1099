//! Tables, figures and numbers for LaTeX: `tables.tex`, `figures.tex` and the pieces.

mod text;

use crate::Experiment;
use crate::chart::{Figure, key_in_words};
use crate::grid::{Cell, Grid, length};
use crate::pieces::{Cautions, NamedGrid, Number};
use crate::rows::{About, Chart, Section};
use std::path::Path;
use text::{Alphabet, log_text, text};

/// Characters on a line of an article in \footnotesize, and those that the gap between columns takes.
const LINE: usize = 82;
const COLUMN_GAP: usize = 3;
/// Rows that fit on a sheet of paper.
const ROWS_MAX: usize = 45;
/// A column of words wraps at this many characters, which are about half an em each.
const WORDS_MAX: usize = 44;
pub(crate) const LABEL_PREFIX: &str = "label prefix";

/// LaTeX itself notices a clash only in its next pass, and does not know the remedy. Beamer reads a frame once for each of its slides.
const CLASHES: &str = r"\providecommand\seedbedonce[1]{\ifcsname beamer@slideinframe\endcsname\else\ifcsname seedbed@\detokenize{#1}\endcsname
  \PackageWarningNoLine{seedbed}{The label \detokenize{#1} is used twice. Give each folder its own with --label-prefix}\fi\fi
  \expandafter\gdef\csname seedbed@\detokenize{#1}\endcsname{}}%
";

/// Takes the name of this file, the way from it to the result folder, and the picture. All folders have the same names for their
/// pictures, so a search along `\graphicspath` may find that of another one.
const OWN_PICTURE: &str = r"\providecommand\seedbedpicture[3]{\edef\seedbedfile{\detokenize{#1}}\def\seedbedpath{./?}%
  \ifx\seedbedfile\CurrentFile\edef\seedbedpath{\ifx\CurrentFilePath\empty.\else\CurrentFilePath\fi/#2#3}\fi
  \IfFileExists{\seedbedpath}{}{\def\seedbedpath{#3}%
    \PackageWarningNoLine{seedbed}{\seedbedfile\space may show the picture of another folder. Input it by its path, in braces}}%
  \includegraphics{\seedbedpath}}%
";

/// The row of `about.csv` with the beginning of all labels, if the scenario has chosen it.
#[must_use]
pub fn label_prefix_row(prefix: &str) -> Option<About> {
    (!prefix.is_empty()).then(|| About {
        section: Section::Setup,
        key: LABEL_PREFIX.into(),
        value: prefix.into(),
    })
}

/// Writes the files of one experiment.
pub(crate) struct Latex {
    /// The beginning of its labels, with a hyphen. It tells them from those of other experiments.
    stem: String,
    /// Whether the scenario has chosen that beginning, which then goes into its own labels, too.
    has_prefix: bool,
    pub(crate) cautions: Cautions,
}

impl Latex {
    pub(crate) fn new(experiment: &Experiment) -> Self {
        let value = |key: &str| {
            let row = experiment.about.iter().find(|row| row.section != Section::Note && row.key == key)?;
            Some(row.value.as_str())
        };
        let prefix = value(LABEL_PREFIX).map(key);
        let file = value("scenario").and_then(|path| Path::new(path).file_stem());
        let name = prefix.clone().or_else(|| Some(plain(&file?.to_string_lossy())));
        let stem =
            name.filter(|name| name.chars().any(|c| c != '-')).map_or_else(String::new, |name| name + "-");
        Self { stem, has_prefix: prefix.is_some(), cautions: Cautions::of(experiment) }
    }

    /// For `seedbed diff`. `prefix` may be empty.
    pub(crate) fn of_comparison(prefix: &str, cautions: Cautions) -> Self {
        let name = if prefix.is_empty() { "diff".into() } else { key(prefix) };
        Self { stem: name + "-", has_prefix: !prefix.is_empty(), cautions }
    }

    /// `tables.tex`.
    pub(crate) fn all_tables(&self, tables: &[NamedGrid<'_>]) -> String {
        let floats: String = tables.iter().map(|table| self.table_floats(table)).collect();
        self.file("tables.tex", "booktabs", "", &floats)
    }

    /// A file with one table.
    pub(crate) fn table(&self, file: &str, table: &NamedGrid<'_>) -> String {
        self.file(file, "booktabs", "", &self.table_floats(table))
    }

    /// Each chart as a float, with the text that its PDF leaves out. `way` leads from the file to the result folder.
    pub(crate) fn figures<'f>(
        &self,
        file: &str,
        way: &str,
        figures: impl IntoIterator<Item = (&'f Chart, &'f Figure)>,
    ) -> String {
        let mut floats = String::new();
        for (chart, figure) in figures {
            let words = &figure.words;
            let title = words.title.trim_end_matches('.');
            let sentences = [format!("{title}."), words.caption.clone(), words.notes.clone()];
            let caption: Vec<String> =
                sentences.iter().filter(|text| !text.is_empty()).map(|it| text(it)).collect();
            // A page's width needs a float over both columns.
            let is_wide = chart.width_mm.is_some_and(|width| width > 100);
            let kind = if is_wide { "figure*" } else { "figure" };
            floats += &format!("\n\\begin{{{kind}}}[htbp]\n  \\centering\n");
            floats += &format!("  \\seedbedpicture{{{file}}}{{{way}}}{{charts/{}.pdf}}\n", figure.name);
            floats +=
                &format!("  \\caption[{{{}}}]{{{}{}}}", text(title), self.preview_mark(), caption.join(" "));
            floats += &format!("{}\n\\end{{{kind}}}\n", self.label("fig", &figure.name, &chart.label, ""));
        }
        self.file(file, "graphicx", OWN_PICTURE, &floats)
    }

    /// A number for the middle of a sentence, so no line of it ends in a space.
    pub(crate) fn number(&self, file: &str, number: &Number) -> String {
        let preview = if self.cautions.is_preview { " (preview)" } else { "" };
        // A figure is not torn from its interval and its unit.
        let shown = text(&number.text).replace(" \\(\\pm\\) ", "~\\(\\pm\\)~");
        let shown = match shown.rsplit_once(' ') {
            Some((figure, unit)) => format!("{figure}~{unit}"),
            None => shown,
        };
        // The piece may stand within a formula.
        let shown = shown.replace("\\(", "\\ensuremath{").replace("\\)", "}");
        format!("{}{shown}{preview}%\n", self.warnings(file, &number.warnings))
    }

    fn file(&self, name: &str, package: &str, macros: &str, floats: &str) -> String {
        let head = head(&format!("\\usepackage{{{package}}}"), floats);
        format!("{head}{macros}{CLASHES}{}{floats}", self.warnings(name, &[]))
    }

    /// The commands that print the experiment's warnings, and these, when a document is compiled.
    fn warnings(&self, file: &str, own: &[String]) -> String {
        let preview =
            self.cautions.is_preview.then_some("this is a preview, with the shortened runs of --quick");
        let all = self.cautions.warnings.iter().chain(own).map(String::as_str).chain(preview);
        let place = format!("{} ({file})", self.stem.trim_end_matches('-'));
        let command = |warning: &str| {
            let text = log_text(&format!("{}: {}", place.trim(), warning.trim_end_matches('.')));
            format!("\\PackageWarningNoLine{{seedbed}}{{\\detokenize{{{text}}}}}%\n")
        };
        all.map(command).collect()
    }

    fn preview_mark(&self) -> &'static str {
        if self.cautions.is_preview { "\\textbf{Preview.} " } else { "" }
    }

    /// `own` is the label that the scenario gives it, if any. `suffix` tells the parts of a wide table apart.
    fn label(&self, kind: &str, name: &str, own: &str, suffix: &str) -> String {
        let own = key(own);
        let label = match own.split_once(':') {
            _ if own.is_empty() => format!("{kind}:{}{}", self.stem, plain(name)),
            _ if !self.has_prefix => own,
            Some((kind, name)) => format!("{kind}:{}{name}", self.stem),
            None => format!("{}{own}", self.stem),
        };
        format!("\\label{{{label}{suffix}}}\\seedbedonce{{{label}{suffix}}}")
    }

    fn table_floats(&self, NamedGrid { grid, name, label }: &NamedGrid<'_>) -> String {
        let mut grid = (*grid).clone().limited(ROWS_MAX, "the CSV files");
        grid.header.iter_mut().take(grid.keys).for_each(|key| *key = key_in_words(key));
        let parts = parts(&grid);
        let count = parts.len();
        let mut floats = String::new();
        for (part, number) in parts.iter().zip(1..) {
            let title = match count {
                1 => grid.title.clone(),
                _ => format!("{} ({number} of {count})", grid.title),
            };
            let suffix = format!("-{number}");
            let labels = self.label("tab", name, label, if number == 1 { "" } else { &suffix });
            floats +=
                &format!("\n{}", float(part, &format!("{}{}", self.preview_mark(), text(&title)), &labels));
        }
        floats
    }
}

/// What the preamble needs for the letters that occur.
fn head(packages: &str, floats: &str) -> String {
    let mut head = format!("% \\input this file. The preamble needs {packages}\n");
    let (alphabet, beyond) = Alphabet::of(floats);
    head += match alphabet {
        Alphabet::Ascii => "",
        Alphabet::Latin => "% and, with pdfLaTeX, \\usepackage[T1]{fontenc}\n",
        Alphabet::Any => {
            "% and a font with all letters, which pdfLaTeX lacks. With LuaLaTeX or XeLaTeX, for example:\n\
             % \\usepackage{fontspec} \\setmainfont{DejaVu Serif}\n"
        }
    };
    if !beyond.is_empty() {
        head += &format!("% Letters that pdfLaTeX lacks: {beyond}\n");
    }
    head
}

fn plain(name: &str) -> String {
    name.replace(|c: char| !c.is_ascii_alphanumeric(), "-")
}

/// A label as its author wrote it, without what would end it.
fn key(label: &str) -> String {
    label.replace(|c: char| c.is_control() || "{}\\%#~^$&,".contains(c), "-")
}

fn pick(grid: &Grid, columns: &[usize]) -> Grid {
    Grid {
        header: columns.iter().map(|at| grid.header[*at].clone()).collect(),
        rows: grid.rows.iter().map(|row| columns.iter().map(|at| row[*at].clone()).collect()).collect(),
        ..grid.clone()
    }
}

fn longest_cell(grid: &Grid, column: usize) -> usize {
    let cells = grid.rows.iter().filter_map(|row| row.get(column)).map(|cell| length(&cell.text));
    cells.chain([length(&grid.header[column])]).max().unwrap_or(0)
}

fn wraps(grid: &Grid, column: usize) -> bool {
    !grid.is_numeric(column) && longest_cell(grid, column) > WORDS_MAX
}

/// The columns in as many tables as a page's width needs, each with the columns that name its rows.
fn parts(grid: &Grid) -> Vec<Grid> {
    let widest = |at: usize| COLUMN_GAP + if wraps(grid, at) { WORDS_MAX } else { longest_cell(grid, at) };
    let named: usize = (0..grid.keys).map(widest).sum();
    let mut parts: Vec<Vec<usize>> = vec![(0..grid.keys).collect()];
    let mut used = named;
    for at in grid.keys..grid.header.len() {
        let last = parts.len() - 1;
        if used + widest(at) > LINE && parts[last].len() > grid.keys {
            parts.push((0..grid.keys).collect());
            used = named;
        }
        used += widest(at);
        parts.last_mut().into_iter().for_each(|part| part.push(at));
    }
    parts.iter().map(|part| pick(grid, part)).collect()
}

fn float(grid: &Grid, caption: &str, labels: &str) -> String {
    let align = |at: usize| match grid.is_numeric(at) {
        true => "r".into(),
        false if wraps(grid, at) => format!("p{{{}em}}", WORDS_MAX / 2),
        false => "l".to_owned(),
    };
    let alignment: String = (0..grid.header.len()).map(align).collect();
    let line = |cells: Vec<String>| format!("    {} \\\\\n", cells.join(" & "));
    let mut float = format!(
        "\\begin{{table}}[htbp]\n  \\centering\\footnotesize\n  \\caption{{{caption}}}{labels}\\smallskip\n"
    );
    float += &format!("  \\begin{{tabular}}{{@{{}}{alignment}@{{}}}}\n    \\toprule\n");
    float += &line(grid.header.iter().map(|cell| text(cell)).collect());
    float += "    \\midrule\n";
    for row in &grid.rows {
        let mark = |cell: &Cell| match cell.is_right {
            None => "",
            Some(true) => "~\\(\\surd\\)",
            Some(false) => "~\\(\\times\\)",
        };
        float += &line(row.iter().map(|cell| text(&cell.text) + mark(cell)).collect());
    }
    float += "    \\bottomrule\n  \\end{tabular}\n";
    if !grid.note.is_empty() {
        float += &format!("  \\par\\smallskip\\footnotesize {}\n", text(&grid.note));
    }
    float + "\\end{table}\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    fn grid(columns: &[(&str, [&str; 2])]) -> Grid {
        let cell = |text: &str| Cell::from(text.to_owned());
        let row = |at: usize| columns.iter().map(|(_, cells)| cell(cells[at])).collect();
        let header = columns.iter().map(|(name, _)| (*name).to_owned()).collect();
        Grid { title: "50% of a|b".into(), header, rows: vec![row(0), row(1)], note: String::new(), keys: 1 }
    }

    fn experiment(scenario: &str) -> Experiment {
        let row = About { section: Section::Setup, key: "scenario".into(), value: scenario.into() };
        Experiment { about: vec![row], ..Experiment::default() }
    }

    #[test]
    fn labels_name_the_experiment() {
        let grid = grid(&[("who_is", ["raft", "ring & co"]), ("value", ["12 ± 3", "4"])]);
        let mut experiment = experiment("some/raft fig16.toml");
        let tables =
            [("results", ""), ("x", "tab:mine")].map(|(name, label)| NamedGrid { grid: &grid, name, label });
        let latex = Latex::new(&experiment).all_tables(&tables);
        assert!(latex.contains("\\caption{50\\% of a\\(|\\)b}\\label{tab:raft-fig16-results}"), "{latex}");
        assert!(latex.contains("ring \\& co & 4 \\\\"), "{latex}");
        assert!(latex.contains("\\label{tab:mine}"), "{latex}");
        experiment.about.extend(label_prefix_row("wan"));
        let latex = Latex::new(&experiment).all_tables(&tables);
        assert!(
            latex.contains("\\label{tab:wan-results}") && latex.contains("\\label{tab:wan-mine}"),
            "{latex}"
        );
    }
}
