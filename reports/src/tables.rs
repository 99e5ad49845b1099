//! The tables of a report: results by point, and matrices of outcomes compared with what was expected.

use seedbed_sort::ordered::OrderedMap;

use crate::baseline;
use crate::censored::{self, Censored, MARK};
use crate::chart::{Measure, named, title_of, with_unit};
use crate::data::Data;
use crate::figures::{measured, never_seen, plain, ranged};
use crate::grid::{Cell, Grid};
use crate::headlines::{Headline, Medium, headlines};
use crate::quantity::natural_order;
use crate::ranking::listed;
use crate::rows::{Role, Run, Statistic, Table, Value};
use crate::scale::{is_named_in, split_unit};
use crate::stats::Pool;
use crate::summary::{Summary, describe};
use crate::terms::Terms;
use crate::{Error, Result};

pub(crate) const MATRIX_SIDE_MAX: usize = 100;
const CAPTION_FIGURES_MAX: usize = 3;

/// One row per point: its keys, runs, and headline metrics with their intervals.
pub(crate) fn results(data: &Data<'_>, summary: &[Summary], medium: Medium) -> Grid {
    let terms = Terms::new(data);
    let charted = crate::charted::own_columns(data, &terms, medium);
    let mut headlines = headlines(data, summary, medium);
    if let Some(chart) = data.first_chart.as_ref().filter(|chart| chart.statistic == Statistic::P95) {
        headlines
            .iter_mut()
            .for_each(|headline| headline.has_p95 &= headline.column.name != split_unit(&chart.y).0);
    }
    let names = || headlines.iter().map(|headline| headline.column.name.as_str());
    let mut header: Vec<String> =
        data.experiment.columns_of(&[Role::Key]).map(|key| key.name.clone()).collect();
    header.push("runs".into());
    header.extend(charted.iter().map(|measure| measure.label("")));
    for Headline { column, scale, has_p95 } in &headlines {
        header.push(scale.heading(&column.name));
        if *has_p95 {
            let stem = column.name.strip_suffix(&format!("_{}", column.unit)).unwrap_or(&column.name);
            header.push(with_unit(&format!("{stem} p95"), scale.to.name()));
        }
    }
    let mut rows = Vec::new();
    let medians: Vec<&str> = names().filter(|name| data.takes_median(name)).collect();
    let by_point = summary.chunk_by(|a, b| a.point == b.point);
    for (runs, summary) in data.points().into_values().zip(by_point) {
        let mut row: Vec<Cell> = runs[0].keys.iter().cloned().map(Cell::from).collect();
        row.push(runs.len().to_string().into());
        row.extend(charted.iter().map(|measure| as_charted(measure, data, &terms, &runs).into()));
        for Headline { column, scale, has_p95 } in &headlines {
            if column.role == Role::Text {
                row.push(commonest(data, &column.name, &runs).map_or(String::new(), |(_, text)| text).into());
                continue;
            }
            let found = summary.iter().find(|row| row.metric == column.name).map(|row| scale.summary(row));
            let (_, censored) = data.censored(&column.name, &runs);
            let pool = || data.pool(&column.name, &runs).converted(|value| scale.value(value));
            let bound = |statistic| lower_bound(&pool(), statistic);
            let center = found.as_ref().map(|found| match medians.contains(&column.name.as_str()) {
                true => median(&pool(), censored),
                false if found.mean.is_none() => censored.marked(bound(Statistic::Mean)),
                false => mean(found, runs.len(), censored),
            });
            row.push(center.unwrap_or_else(|| "–".into()).into());
            if *has_p95 {
                let p95 = found
                    .and_then(|row| Some(ranged(row.quantiles[2]?, row.quantile_intervals.map(|i| i[1]))));
                row.push(censored.marked(p95.unwrap_or_else(|| bound(Statistic::P95))).into());
            }
        }
        rows.push(row);
    }
    let is_sampled = headlines.iter().any(|headline| headline.has_p95);
    let has_quantiles =
        !medians.is_empty() || charted.iter().any(|measure| measure.statistic != Statistic::Mean);
    let mut note =
        intervals(data.points().values().map(Vec::len).max().unwrap_or(0), is_sampled, has_quantiles, medium);
    let all: Vec<&Run> = data.experiment.runs.iter().collect();
    let points = data.points();
    let zeros = summary.iter().filter(|row| row.mean == Some(0.0) && names().any(|name| name == row.metric));
    let zeros = zeros.map(|row| data.pool(&row.metric, &points[&row.point]));
    let own = charted.iter().flat_map(|measure| points.values().map(|runs| measure.pool(data, &terms, runs)));
    if let Some(unseen) = zeros.chain(own).find_map(|pool| never_seen(&pool)) {
        note += &format!(" {unseen}");
    }
    let mut censored: Vec<_> = names().map(|name| data.censored(name, &all)).collect();
    censored.extend(charted.iter().flat_map(|measure| measure.censored_by_metric(data, &terms, &all)));
    let is_work_censored =
        censored.iter().any(|(name, values)| values.is_any() && crate::failures::may_concern_requests(name));
    if let Some(censored) = censored::note(censored) {
        note += &format!(" {MARK} {censored}");
    }
    if !medians.is_empty() {
        note += " Medians allow for them (Kaplan-Meier).";
    }
    if is_work_censored && let Some(advice) = crate::model_notes::of_open_work(data.experiment) {
        note += &format!(" {advice}");
    }
    let keys = data.experiment.columns_of(&[Role::Key]).count();
    Grid { title: "Results".into(), header, rows, note, keys }
}

/// The table of results for another document. Its caption must say what it shows.
pub(crate) fn captioned(results: &Grid) -> Grid {
    let (keys, others) = results.header.split_at(results.keys);
    let keys: Vec<&str> = keys.iter().map(String::as_str).collect();
    // The first of the others is the number of runs.
    let figures = &others[1..];
    let subject = if (1..=CAPTION_FIGURES_MAX).contains(&figures.len()) {
        listed(figures, "and")
    } else {
        "results".into()
    };
    Grid { title: title_of(&subject, &keys), ..results.clone() }
}

/// A cell with the statistic of a chart.
fn as_charted<'e>(measure: &Measure<'e>, data: &Data<'e>, terms: &Terms<'_, 'e>, runs: &[&'e Run]) -> String {
    let pool = measure.pool(data, terms, runs);
    let censored = measure.censored(data, terms, runs);
    let Some(share) = measure.statistic.share() else { return mean(&describe(&pool), runs.len(), censored) };
    censored.marked(match pool.quantile(share) {
        Some(quantile) => ranged(quantile, pool.quantile_interval(share)),
        None => lower_bound(&pool, measure.statistic),
    })
}

/// A cell of a metric that has many censored values, here or at another point.
fn median(pool: &Pool, censored: Censored) -> String {
    let figure = match pool.quantile(0.5) {
        Some(median) => ranged(median, pool.quantile_interval(0.5)),
        None if pool.is_empty() => return "–".into(),
        None => lower_bound(pool, Statistic::Median),
    };
    let share = if censored.is_any() { format!(", {} censored", censored.share()) } else { String::new() };
    censored.marked(format!("{figure} median{share}"))
}

/// A cell of any other metric, at a point with this number of runs.
fn mean(row: &Summary, runs: usize, censored: Censored) -> String {
    let Some(mean) = row.mean else { return censored.marked("–".into()) };
    // A metric that is undefined in some runs describes the others.
    let of_some = if row.n < runs { format!(" ({} runs)", row.n) } else { String::new() };
    censored.marked(measured(mean, row.mean_interval) + &of_some)
}

/// What stands for a statistic that does not exist: its lower bound if values are censored, or else a dash.
fn lower_bound(pool: &Pool, statistic: Statistic) -> String {
    pool.lower_bound(statistic.share())
        .map_or_else(|| "–".into(), |bound| censored::at_least(&measured(bound, None)))
}

/// What the intervals of a table are with this number of runs per point.
fn intervals(runs: usize, is_sampled: bool, has_quantiles: bool, medium: Medium) -> String {
    let unless = if has_quantiles { " where no other statistic is named" } else { "" };
    let mean =
        format!("Mean ± half the width of its 95 % confidence interval (Student's t over runs){unless}");
    match (runs, is_sampled) {
        (0 | 1, _) => format!("Means{unless}; a single run has no confidence interval."),
        _ if medium == Medium::Terminal => format!("Means{unless}, with 95 % confidence intervals."),
        (_, false) => format!("{mean}."),
        (_, true) => format!("{mean}; p95 with its 95 % interval (∞: too few runs to bound it)."),
    }
}

/// A matrix of one metric over two keys, compared with what was expected.
pub(crate) fn matrix(index: usize, table: &Table, data: &Data<'_>) -> Result<Grid> {
    let wrong = |problem: String| Error::record("tables.csv", index, problem);
    for key in [&table.rows, &table.columns].into_iter().filter(|key| !key.is_empty()) {
        if !data.has_key(key) {
            return Err(wrong(format!("expected a swept key, found `{key}`")));
        }
    }
    let terms = Terms::new(data);
    let is_word = data.column(&table.cell).is_some_and(|column| column.role == Role::Text);
    let measure =
        (!is_word).then(|| Measure::new(&table.cell, false, Statistic::Mean, data, &terms)).transpose();
    let mut measure = measure.map_err(|problem| wrong(format!("cell: {problem}")))?;
    // Differences and expected values are those of means.
    let has_expected = data.experiment.expected.iter().any(|row| row.table == table.name);
    let needs_means = !table.baseline.is_empty() || has_expected;
    if !needs_means && let Some(measure) = &mut measure {
        measure.allow_for_censoring(data);
    }
    let all: Vec<&Run> = data.experiment.runs.iter().collect();
    let mut title = table.title.clone();
    if let Some(measure) = &mut measure
        && !is_named_in(&format!("{title} {}", table.caption), &measure.unit)
    {
        // Expected values are numbers in the metric's own unit.
        if !has_expected {
            let cells = data.by_keys(&[&table.rows, &table.columns], &all);
            let center = |runs: &Vec<_>| measure.center_or_bound(&measure.pool(data, &terms, runs));
            let centers: Vec<f64> = cells.iter().filter_map(center).collect();
            measure.rescale(centers);
        }
        if !title.is_empty() && !table.columns.is_empty() && !["", "ratio"].contains(&measure.unit.name()) {
            title += &format!(" ({})", measure.unit.name());
        }
    }
    if title.is_empty() {
        let subject =
            measure.as_ref().map_or_else(|| table.cell.replace('_', " "), |measure| measure.label(""));
        title = title_of(&subject, &[&table.rows, &table.columns]);
    }
    let columns = data.by_key(&table.columns, &all);
    let sides = data.by_key(&table.rows, &all);
    let mut header = vec![table.rows.clone()];
    header.extend(columns.iter().take(MATRIX_SIDE_MAX).map(|(name, _)| match *name {
        "" => measure.as_ref().map_or_else(|| table.cell.clone(), |measure| measure.label("")),
        name => named(&table.columns, name),
    }));
    let mut rows = Vec::new();
    let mut cells = Vec::new();
    let mut judged = (0, 0);
    for (side, runs) in &sides {
        let mut row = vec![Cell::from((*side).to_owned())];
        let mut of_row = Vec::new();
        for (column, _) in columns.iter().take(MATRIX_SIDE_MAX) {
            let runs: Vec<&Run> =
                runs.iter().copied().filter(|run| data.key(run, &table.columns) == *column).collect();
            let cell = outcome(data, &terms, table, measure.as_ref(), (side, column), &runs);
            judged.0 += usize::from(cell.is_right == Some(true));
            judged.1 += usize::from(cell.is_right.is_some());
            row.push(cell);
            of_row.push(runs);
        }
        rows.push(row);
        cells.push(of_row);
    }
    let mut note = String::new();
    match &measure {
        None => note += "Each cell shows the most common outcome, and how many of all runs had it. ",
        Some(formula) if data.column(split_unit(&table.cell).0).is_none() => {
            note += &format!("Each cell shows the mean over runs of {}. ", formula.label(""));
        }
        Some(_) if needs_means && data.takes_median(&table.cell) => note += "This table shows means. ",
        Some(_) => {}
    }
    if rows.iter().flatten().any(|cell| cell.text.contains('±')) {
        note += "± is half the width of the 95 % confidence interval. ";
    }
    let metrics = measure.iter().flat_map(|measure| measure.censored_by_metric(data, &terms, &all));
    if let Some(censored) = censored::note(metrics) {
        note += &format!("{MARK} {censored} ");
    }
    if columns.len() > MATRIX_SIDE_MAX {
        note += &format!("{MATRIX_SIDE_MAX} of {} columns are shown. ", columns.len());
    }
    if judged.1 > 0 {
        note += &format!("{} of {} cells are as expected.", judged.0, judged.1);
    }
    let mut grid = Grid { title, header, rows, note: note.trim().into(), keys: 1 };
    if let Some(measure) = measure.filter(|_| !table.baseline.is_empty()) {
        baseline::subtract(&mut grid, table, &measure, data, &terms, &cells, [&sides, &columns]);
    }
    grid.note = format!("{} {}", table.caption, grid.note).trim().to_owned();
    Ok(grid)
}

/// One cell. Without a measure, it has an outcome in words.
fn outcome<'e>(
    data: &Data<'e>,
    terms: &Terms<'_, 'e>,
    table: &Table,
    measure: Option<&Measure<'e>>,
    at: (&str, &str),
    runs: &[&'e Run],
) -> Cell {
    let expected = data.experiment.expected.iter();
    let mut expected =
        expected.filter(|row| row.table == table.name && (row.row.as_str(), row.column.as_str()) == at);
    let expected = expected.next().map(|row| row.expected.trim());
    let (text, is_right) = match measure {
        None => match commonest(data, &table.cell, runs) {
            Some((value, text)) => (text, expected.map(|expected| expected == value)),
            None => ("–".into(), expected.map(|_| false)),
        },
        Some(measure) if measure.statistic == Statistic::Median => {
            (median(&measure.pool(data, terms, runs), measure.censored(data, terms, runs)), None)
        }
        Some(measure) => {
            let pool = measure.pool(data, terms, runs);
            let (mean, interval) = (pool.mean(), pool.mean_interval());
            let is_near = |expected: f64| match (mean, interval) {
                (Some(_), Some(interval)) => interval.low <= expected && expected <= interval.high,
                (mean, _) => mean == Some(expected),
            };
            let is_right = expected.map(|text| text.parse().is_ok_and(is_near));
            let mut text =
                mean.map_or_else(|| lower_bound(&pool, Statistic::Mean), |mean| measured(mean, interval));
            // A formula has no value where it divides by zero, and a metric has none where it could not be taken.
            if (1..runs.len()).contains(&pool.runs()) {
                text += &format!(" ({} runs)", pool.runs());
            }
            (measure.censored(data, terms, runs).marked(text), is_right)
        }
    };
    match (is_right, expected) {
        (Some(false), Some(expected)) => Cell { text: format!("{text}, expected {expected}"), is_right },
        _ => Cell { text, is_right },
    }
}

/// The commonest outcome of some runs, alone and with its count: `stable 28/30`.
pub(crate) fn commonest<'e>(data: &Data<'e>, metric: &str, runs: &[&'e Run]) -> Option<(String, String)> {
    let mut counts: OrderedMap<String, usize> = OrderedMap::new();
    for run in runs {
        match data.value(run, metric) {
            Value::Text(text) => *counts.entry(text.clone()).or_default() += 1,
            Value::Number(number) => *counts.entry(plain(*number)).or_default() += 1,
            Value::Empty => {}
        }
    }
    let most = counts.into_iter().max_by(|a, b| a.1.cmp(&b.1).then_with(|| natural_order(&b.0, &a.0)));
    most.map(|(value, count)| (value.clone(), format!("{value} {count}/{}", runs.len())))
}
