//! Draws everything that a run folder's CSV files say, and nothing else: the same again from a copied folder.

use crate::answer::{self, AnswerText};
use crate::chart::{Drawing, Figure};
use crate::data::Data;
use crate::grid::Grid;
use crate::headlines::{self, Medium};
use crate::latex::Latex;
use crate::opening::{self, Opening};
use crate::pieces::{NamedGrid, Pieces};
use crate::rows::{Chart, Row};
use crate::summary::{self, Summary};
use crate::thinning::Thinned;
use crate::{Error, Experiment, Result, Verdicts, chart, markdown, overlay, page, tables, terminal};
use crate::{charted, paired, samples, setup};
use seedbed_sort::ColdSort;
use std::path::{Path, PathBuf};

/// Rows of the results table that a page still wants to see.
const RESULT_ROWS_MAX: usize = 200;

/// What was drawn, and from what.
#[derive(Debug)]
pub struct Rendered {
    /// The experiment, as read from the folder.
    pub experiment: Experiment,
    /// Every metric at every point.
    pub summary: Vec<Summary>,
    /// The page to open.
    pub page: PathBuf,
    /// Every file that was written.
    pub files: Vec<PathBuf>,
    /// What its checks came to.
    pub verdicts: Verdicts,
    pub(crate) results: Grid,
    /// What is said of failed commands.
    pub(crate) failures: Option<String>,
    pub(crate) matrices: Vec<Grid>,
    pub(crate) answer: AnswerText,
    pub(crate) chart_warning: Option<String>,
}

/// All that a page or a text is made of.
pub(crate) struct Report<'d, 'e> {
    pub(crate) data: &'d Data<'e>,
    pub(crate) summary: &'d [Summary],
    pub(crate) verdicts: &'d Verdicts,
    pub(crate) opening: Opening,
    /// The results, and then the tables and the comparisons of the scenario.
    pub(crate) grids: Vec<Grid>,
    pub(crate) figures: Vec<Figure>,
    /// The figures of the overlay, and its charts.
    pub(crate) overlay: Option<Grid>,
    pub(crate) graphs: Vec<Figure>,
    /// What the PNG and PDF files cannot show.
    pub(crate) chart_warning: Option<String>,
}

impl Report<'_, '_> {
    pub(crate) fn main_chart(&self) -> Option<&Figure> {
        self.figures.get(self.opening.main?)
    }

    pub(crate) fn other_charts(&self) -> impl Iterator<Item = &Figure> {
        self.figures
            .iter()
            .enumerate()
            .filter(|(at, _)| Some(*at) != self.opening.main)
            .map(|(_, figure)| figure)
    }
}

impl Rendered {
    /// The results as text for a terminal of `width` columns: tables, each check with a tick or a cross, and the scenario's answer.
    pub fn terminal(&self, width: usize) -> String {
        terminal::print(self, width)
    }
}

/// Draws a run folder: `summary.csv`, `charts/NAME.svg`, `.png` and `.pdf`, `tables.tex`, `figures.tex`, `tables.md`,
/// `pieces/`, `report.html` and `report.md`.
///
/// Fails if a table is damaged, a chart refers to what is not there, or a file cannot be written.
pub fn render(dir: &Path) -> Result<Rendered> {
    render_only(Extent::All, dir)
}

/// Writes only the CSV files of [`render`], such as `summary.csv`. The page of the result is not written.
///
/// Fails if a table is damaged, or a file cannot be written.
pub fn render_csv(dir: &Path) -> Result<Rendered> {
    render_only(Extent::Csv, dir)
}

#[derive(Clone, Copy, Eq, PartialEq)]
enum Extent {
    Csv,
    All,
}

fn render_only(extent: Extent, dir: &Path) -> Result<Rendered> {
    let mut experiment = Experiment::read(dir)?;
    let mut verdicts = Verdicts::read(dir)?;
    verdicts.omitted = crate::checks::omitted(&experiment, &verdicts);
    let samples = samples::of_experiment(&experiment);
    experiment.about.extend(samples::remarks(&samples));
    if !dir.join(Thinned::FILE).exists() && experiment.charts.iter().any(|chart| chart.x == "t_s") {
        experiment.about.extend(samples::of_old_series(&experiment));
    }
    let mut data = Data::of(&experiment, samples);
    let summary = summary::of_data(&data);
    data.scales = headlines::scales(&data, &summary);
    let differences = paired::differences(&data, &verdicts, dir)?;
    data.compared = differences.iter().filter_map(paired::Differences::metric).collect();
    let mut rows = opening::charts(&data);
    data.first_chart = chart::of_single_metrics(&rows).into_iter().find(charted::has_figures);
    let results = tables::results(&data, &summary, Medium::Terminal);
    let failures = crate::unfinished::sentences(&data);
    let mut matrices: Vec<Grid> = experiment
        .tables
        .iter()
        .enumerate()
        .map(|(at, table)| tables::matrix(at, table, &data))
        .collect::<Result<_>>()?;
    let mut with_formulas = [summary.clone(), charted::summaries(&data)].concat();
    with_formulas.cold_sort_by_key(|row| row.point);
    summary::write(&experiment, &with_formulas, dir)?;
    let mut files = vec![dir.join("summary.csv")];
    files.extend(paired::write(&differences, &data, dir)?);
    matrices.extend(differences.iter().map(|table| table.grid(&data)));
    let answer = answer::fill_answer(&data)?;
    if extent == Extent::Csv {
        drop(data);
        return Ok(Rendered {
            experiment,
            summary,
            page: dir.join("report.html"),
            files,
            verdicts,
            results,
            failures,
            matrices,
            answer,
            chart_warning: None,
        });
    }
    let charts = dir.join("charts");
    std::fs::create_dir_all(&charts).map_err(Error::io(&charts))?;
    let mut keep = |(drawing, figure): (Drawing, Figure)| {
        files.extend(drawing.write(&charts, &figure.name)?);
        Ok::<Figure, Error>(figure)
    };
    let unasked = chart::requests::unasked(&data);
    let figures = std::thread::scope(|scope| {
        // Nobody has asked for this chart, so nobody should wait for it.
        let beside = unasked.as_ref().map(|row| scope.spawn(|| chart::draw(rows.len(), row, &data)));
        let asked = rows.iter().enumerate().map(|(at, row)| chart::draw(at, row, &data));
        let beside = beside
            .into_iter()
            .map(|thread| thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
        asked.chain(beside).map(|drawn| keep(drawn?)).collect::<Result<Vec<Figure>>>()
    })?;
    rows.extend(unasked);
    let graphs = overlay::charts(&data)?.into_iter().map(keep).collect::<Result<Vec<Figure>>>()?;
    let mut write = |name: &str, text: String| {
        let path = dir.join(name);
        std::fs::write(&path, text).map_err(Error::io(&path))?;
        files.push(path);
        Ok::<(), Error>(())
    };
    let shown = tables::results(&data, &summary, Medium::Report).limited(RESULT_ROWS_MAX, "summary.csv");
    let matrix = |grid: &Grid| grid.clone().limited(tables::MATRIX_SIDE_MAX, "runs.csv");
    let grids: Vec<Grid> = [shown].into_iter().chain(matrices.iter().map(matrix)).collect();
    let latex = Latex::new(&experiment);
    let (captioned, compared) = (tables::captioned(&grids[0]), paired::labels(&differences));
    let own = experiment.tables.iter().map(|table| (table.name.as_str(), table.label.as_str()));
    let names =
        [("results", "")].into_iter().chain(own).chain(compared.iter().map(|name| (name.as_str(), "")));
    let named = [&captioned].into_iter().chain(&grids[1..]).zip(names);
    let mut named: Vec<NamedGrid<'_>> =
        named.map(|(grid, (name, label))| NamedGrid { grid, name, label }).collect();
    write("tables.tex", latex.all_tables(&named))?;
    write("figures.tex", latex.figures("figures.tex", "", rows.iter().zip(&figures)))?;
    write(
        "tables.md",
        latex.cautions.markdown() + &grids.iter().map(Grid::markdown).collect::<Vec<_>>().join("\n"),
    )?;
    let mut pieces = Pieces::begin(dir, &latex)?;
    rows.iter().zip(&figures).try_for_each(|(chart, figure)| pieces.figure(chart, figure))?;
    graphs.iter().try_for_each(|graph| pieces.figure(&Chart::default(), graph))?;
    let setup = setup::table(&data);
    named.push(NamedGrid { grid: &setup, name: setup::NAME, label: "" });
    pieces.tables(&named)?;
    // These come first, so that no other number takes their names.
    pieces.numbers(&answer::named_numbers(&data))?;
    pieces.numbers(&answer::numbers(&data))?;
    let winners = differences.iter().filter_map(|table| table.answer(&data)).collect();
    let opening = Opening::new(&data, &verdicts, &figures, answer.clone(), winners);
    let overlay = overlay::table(&data).map(|grid| grid.limited(RESULT_ROWS_MAX, "summary.csv"));
    let undrawable = figures.iter().chain(&graphs).filter(|figure| !figure.has_drawable_texts);
    let chart_warning = chart::warning(undrawable.map(|figure| figure.name.as_str()));
    let report = Report {
        chart_warning: chart_warning.clone(),
        data: &data,
        summary: &summary,
        verdicts: &verdicts,
        opening,
        grids,
        figures,
        overlay,
        graphs,
    };
    write("report.md", markdown::report(&report))?;
    write("report.html", page::page(&report))?;
    files.extend(pieces.files);
    drop(data);
    Ok(Rendered {
        experiment,
        summary,
        page: dir.join("report.html"),
        files,
        verdicts,
        results,
        failures,
        matrices,
        answer,
        chart_warning,
    })
}

/// Draws one chart of an experiment that need not be in a folder.
///
/// Fails if the tables contradict each other, or the chart refers to what is not there.
pub fn draw(experiment: &Experiment, chart: &Chart) -> Result<Drawing> {
    experiment.check()?;
    Ok(chart::draw(0, chart, &Data::new(experiment))?.0)
}
