//! Tables and figures for LaTeX: `tables.tex` and `figures.tex`.

mod text;

use crate::Experiment;
use crate::chart::Figure;
use crate::grid::{Cell, Grid, length};
use crate::rows::{Chart, Section};
use std::path::Path;
use text::{Alphabet, text};

/// Characters on a line of an article in \footnotesize, and those that the gap between columns takes.
const LINE: usize = 82;
const COLUMN_GAP: usize = 3;
/// Rows that fit on a sheet of paper.
const ROWS_MAX: usize = 45;

/// The results and the tables of an experiment as floats; the results first. `compared` names the grids of comparisons, which
/// come last.
pub(crate) fn tables(experiment: &Experiment, grids: &[Grid], compared: &[String]) -> String {
    let stem = stem(experiment);
    let own = experiment.tables.iter().map(|table| (table.name.as_str(), table.label.as_str()));
    let own = own.chain(compared.iter().map(|name| (name.as_str(), "")));
    let mut floats = String::new();
    for (grid, (name, label)) in grids.iter().zip([("results", "")].into_iter().chain(own)) {
        let grid = grid.clone().limited(ROWS_MAX, "the CSV files");
        let parts = parts(&grid);
        let count = parts.len();
        for (part, number) in parts.iter().zip(1..) {
            let title = match count {
                1 => grid.title.clone(),
                _ => format!("{} ({number} of {count})", grid.title),
            };
            let suffix = if number == 1 { String::new() } else { format!("-{number}") };
            let old = format!(
                "tab:{}{}",
                plain(name),
                if count == 1 { String::new() } else { format!("-{number}") }
            );
            let labels = match label {
                "" => format!("\\label{{tab:{stem}{}{suffix}}}\\seedbedlabel{{{old}}}", plain(name)),
                own => format!("\\label{{{}{suffix}}}", key(own)),
            };
            floats += &format!("\n{}", float(part, &title, &labels));
        }
    }
    format!("{}{floats}", head("\\usepackage{booktabs}", &floats, OLD_LABELS))
}

/// Labels of earlier versions did not name the experiment. The first file in a document that has one defines it.
const OLD_LABELS: &str = "\\providecommand\\seedbedlabel[1]{\\ifcsname seedbed:#1\\endcsname\\else
  \\expandafter\\gdef\\csname seedbed:#1\\endcsname{}\\label{#1}\\fi}
";

/// Each chart as a float, with the text that its PDF leaves out.
pub(crate) fn figures(experiment: &Experiment, charts: &[Chart], figures: &[Figure]) -> String {
    let stem = stem(experiment);
    let mut floats = String::new();
    for (figure, chart) in figures.iter().zip(charts) {
        let words = &figure.words;
        let title = words.title.trim_end_matches('.');
        let sentences = [format!("{title}."), words.caption.clone(), words.notes.clone()];
        let caption: Vec<String> =
            sentences.iter().filter(|text| !text.is_empty()).map(|it| text(it)).collect();
        let label = match chart.label.as_str() {
            "" => format!("fig:{stem}{}", plain(&chart.name)),
            own => key(own),
        };
        // A page's width needs a float over both columns.
        let is_wide = chart.width_mm.is_some_and(|width| width > 100);
        let kind = if is_wide { "figure*" } else { "figure" };
        floats += &format!(
            "\n\\begin{{{kind}}}[htbp]\n  \\centering\n  \\includegraphics{{charts/{}.pdf}}\n  \\caption[{{{}}}]{{{}}}\\label{{{label}}}\n\\end{{{kind}}}\n",
            chart.name,
            text(title),
            caption.join(" ")
        );
    }
    let how = "% Say before it where this folder is: \\graphicspath{{FOLDER/}}\n";
    format!("{}{floats}", head("\\usepackage{graphicx}", &floats, how))
}

/// What the preamble needs for the letters that occur.
fn head(packages: &str, floats: &str, rest: &str) -> String {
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
    head + rest
}

/// The name of the experiment's file and a hyphen, so that labels of several experiments differ.
fn stem(experiment: &Experiment) -> String {
    let row = experiment.about.iter().find(|row| row.section != Section::Note && row.key == "scenario");
    let name =
        row.and_then(|row| Path::new(&row.value).file_stem()).map(|stem| plain(&stem.to_string_lossy()));
    name.filter(|name| name.chars().any(|c| c != '-')).map_or_else(String::new, |name| format!("{name}-"))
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

/// The columns in as many tables as a page's width needs, each with the columns that name its rows.
fn parts(grid: &Grid) -> Vec<Grid> {
    let widest = |at: usize| {
        let cells = grid.rows.iter().filter_map(|row| row.get(at)).map(|cell| length(&cell.text));
        cells.chain([length(&grid.header[at])]).max().unwrap_or(0) + COLUMN_GAP
    };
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

fn float(grid: &Grid, title: &str, labels: &str) -> String {
    let alignment: String =
        (0..grid.header.len()).map(|at| if grid.is_numeric(at) { 'r' } else { 'l' }).collect();
    let line = |cells: Vec<String>| format!("    {} \\\\\n", cells.join(" & "));
    let mut float = format!(
        "\\begin{{table}}[htbp]\n  \\centering\\footnotesize\n  \\caption{{{}}}{labels}\n",
        text(title)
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
    use crate::rows::{About, Table};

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
        let latex = tables(&experiment, std::slice::from_ref(&grid), &[]);
        assert!(latex.contains(
            "\\caption{50\\% of a\\(|\\)b}\\label{tab:raft-fig16-results}\\seedbedlabel{tab:results}"
        ));
        assert!(latex.contains("ring \\& co & 4 \\\\"), "{latex}");
        experiment.tables = vec![Table { name: "x".into(), label: "tab:mine".into(), ..Table::default() }];
        let latex = tables(&experiment, &[grid.clone(), grid], &[]);
        assert!(latex.contains("\\label{tab:mine}\n"), "{latex}");
    }
}
