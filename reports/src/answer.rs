//! The answer that a scenario gives to its question: prose with figures in braces, which are computed from the results.
//!
//! A figure is `{STATISTIC: FORMULA in UNIT}`, and only the formula is needed. Its runs are those at the place of the first
//! name that has one. A part of the answer whose figures have no runs is left out, so no text outlives its data.

use seedbed_sort::ordered::OrderedSet;

use crate::censored::{self, MARK};
use crate::chart::{Measure, grouped};
use crate::data::Data;
use crate::fairness::unlike;
use crate::figures::{ESTIMATES, estimate, never_seen};
use crate::formula::{Formula, Relation, Unit};
use crate::paired::Direction;
use crate::pieces::Number;
use crate::preview::Preview;
use crate::rows::{Answer, Role, Row, Run, Statistic};
use crate::scale::{Scale, shown_unit, split_unit};
use crate::stats::{Interval, PAIRS_MIN};
use crate::terms::Terms;
use crate::{Error, Result, charted, ranking, tables};

/// The maximum number of figures in a part of an answer.
const FIGURES_MAX: usize = 50;
/// The maximum number of charted figures that get files of their own.
const CHARTED_NUMBERS_MAX: usize = 200;

/// What a figure makes of the values of its runs.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Reduction {
    Statistic(Statistic),
    Min,
    Max,
    /// The runs in which the value is not zero.
    Count,
    /// The name of the point whose mean lies furthest in a direction.
    First(Direction),
}

const REDUCTIONS: [(&str, Reduction); 13] = [
    ("mean", Reduction::Statistic(Statistic::Mean)),
    ("median", Reduction::Statistic(Statistic::Median)),
    ("p5", Reduction::Statistic(Statistic::P5)),
    ("p25", Reduction::Statistic(Statistic::P25)),
    ("p75", Reduction::Statistic(Statistic::P75)),
    ("p90", Reduction::Statistic(Statistic::P90)),
    ("p95", Reduction::Statistic(Statistic::P95)),
    ("p99", Reduction::Statistic(Statistic::P99)),
    ("min", Reduction::Min),
    ("max", Reduction::Max),
    ("count", Reduction::Count),
    ("lowest", Reduction::First(Direction::Lower)),
    ("highest", Reduction::First(Direction::Higher)),
];

/// A figure as it is written.
#[derive(Clone, Debug)]
struct Figure {
    reduction: Reduction,
    /// Whether it names no statistic, and so takes that of the tables and charts.
    is_bare: bool,
    formula: Formula,
    unit: Option<Unit>,
    /// The only point whose runs count, if its formula does not say it.
    point: Option<u32>,
}

/// A piece of a text.
enum Piece<'t> {
    Prose(&'t str),
    Figure(Figure),
}

/// A figure as it came out.
struct Computed {
    /// In its unit. An outcome in words has none, and neither has a lower bound.
    value: Option<f64>,
    unit: Unit,
    text: String,
    notes: Vec<String>,
}

/// The parts of an answer that the results support.
#[derive(Clone, Debug, Default)]
pub(crate) struct AnswerText {
    pub(crate) parts: Vec<String>,
    /// What qualifies them, and what is left out.
    pub(crate) notes: Vec<String>,
}

impl Answer {
    /// Checks the text and its condition. `unit_of` gives the unit of each formula in them, or `None` if it is not known.
    ///
    /// # Errors
    /// What cannot be read, or which units do not fit.
    pub fn check(
        &self,
        unit_of: &mut dyn FnMut(&Formula) -> Option<Unit>,
    ) -> std::result::Result<(), String> {
        let mut unit =
            |figure: &Figure| unit_of(&figure.formula).map(|own| figure.unit_from(&own)).transpose();
        for piece in pieces(&self.text)? {
            if let Piece::Figure(figure) = piece {
                unit(&figure)?;
            }
        }
        let Some((relation, [left, right])) = self.condition()? else { return Ok(()) };
        match (unit(&left)?, unit(&right)?) {
            (Some(left), Some(right)) if !left.is_like(&right) && relation.right.parse::<f64>().is_err() => {
                Err(format!("{} and {} cannot be compared", left.kind(), right.kind()))
            }
            _ => Ok(()),
        }
    }

    fn condition(&self) -> std::result::Result<Option<(Relation<'_>, [Figure; 2])>, String> {
        if self.when.is_empty() {
            return Ok(None);
        }
        let relation = Relation::split(&self.when);
        let relation = relation.ok_or_else(|| format!("`{}` has no comparison such as `<`", self.when))?;
        Ok(Some((relation, [Figure::parse(relation.left)?, Figure::parse(relation.right)?])))
    }
}

/// Fills in the figures of an experiment's answer.
pub(crate) fn fill_answer(data: &Data<'_>) -> Result<AnswerText> {
    let terms = Terms::new(data);
    let mut filled = AnswerText::default();
    let mut notes = Vec::new();
    for (index, answer) in data.experiment.answers.iter().enumerate() {
        let part =
            part(answer, data, &terms).map_err(|problem| Error::record(Answer::FILE, index, problem))?;
        filled.parts.extend(part.parts);
        notes.extend(part.notes);
    }
    for note in (!filled.parts.is_empty()).then(|| ESTIMATES.to_owned()).into_iter().chain(notes) {
        if !filled.notes.contains(&note) {
            filled.notes.push(note);
        }
    }
    Ok(filled)
}

/// One part of an answer, or why it is left out.
fn part<'e>(
    answer: &Answer,
    data: &Data<'e>,
    terms: &Terms<'_, 'e>,
) -> std::result::Result<AnswerText, String> {
    let left_out = |why: &str| {
        Ok(AnswerText {
            parts: Vec::new(),
            notes: vec![format!("A part of the scenario's answer is left out, because {why}.")],
        })
    };
    const NO_VALUE: &str = "these runs have no value for it";
    let pieces = pieces(&answer.text)?;
    let is_bare_claim = pieces.iter().all(|piece| matches!(piece, Piece::Prose(_)));
    // A figure shows how uncertain it is. A condition does not, and may hold by chance in a few short runs.
    if is_bare_claim && Preview::of(data.experiment).is_some() {
        return left_out("a preview cannot support a claim without figures");
    }
    let mut notes = Vec::new();
    let mut caveat = "";
    match answer.condition()? {
        Some((relation, sides)) => match is_true(relation, &sides, data, terms) {
            Some(true) => {
                notes.extend(
                    sides.iter().filter_map(|side| side.compute(data, terms)).flat_map(|it| it.notes),
                );
                let is_order = relation.sign.holds(0.0, 1.0) != relation.sign.holds(1.0, 0.0);
                if is_order {
                    notes.push(
                        "A claim with a condition is true of these runs' figures; no test confirms it."
                            .into(),
                    );
                    let seeds: OrderedSet<u64> = data.experiment.runs.iter().map(|run| run.seed).collect();
                    if is_bare_claim && seeds.len() < PAIRS_MIN {
                        caveat = " (Too few runs to rule out chance.)";
                    }
                }
            }
            Some(false) => {
                return left_out(&format!("`{}` is not true of these runs", answer.when.replace('`', "")));
            }
            None => return left_out(NO_VALUE),
        },
        // Only the checks stand for a claim that has neither figures nor a condition.
        None if is_bare_claim && data.experiment.has_failed() => {
            return left_out("a check did not come out as expected");
        }
        None => {}
    }
    let mut text = String::new();
    for piece in pieces {
        match piece {
            Piece::Prose(prose) => text += prose,
            Piece::Figure(figure) => {
                let Some(computed) = figure.shown(data, terms) else { return left_out(NO_VALUE) };
                text += &computed.text;
                notes.extend(computed.notes);
            }
        }
    }
    Ok(AnswerText { parts: vec![text + caveat], notes })
}

fn is_true<'e>(
    relation: Relation<'_>,
    sides: &[Figure; 2],
    data: &Data<'e>,
    terms: &Terms<'_, 'e>,
) -> Option<bool> {
    let (left, right) = (sides[0].compute(data, terms)?, sides[1].compute(data, terms)?);
    // A bare number is in the unit of the other side.
    let bound =
        relation.right.parse().ok().or_else(|| Some(left.unit.shown(right.unit.in_base(right.value?))));
    Some(relation.sign.holds(left.value?, bound?))
}

/// The figures to which the scenario has given names.
pub(crate) fn named_numbers(data: &Data<'_>) -> Vec<Number> {
    let terms = Terms::new(data);
    let number = |(name, text): (&str, &str)| {
        let figure = Figure::parse(text).ok()?;
        let mut number = figure.number(name.into(), data, &terms)?;
        // A new axis changes what it means, without any change of the document.
        let is_ranking = matches!(figure.reduction, Reduction::First(_));
        number.warnings.extend(pooling_note(data, &figure.runs(data)).filter(|_| !is_ranking));
        Some(number)
    };
    crate::model_notes::named_numbers(data.experiment).filter_map(number).collect()
}

fn pooling_note<'e>(data: &Data<'e>, runs: &[&'e Run]) -> Option<String> {
    let pooled = data.varying(runs);
    (!pooled.is_empty())
        .then(|| format!("A figure pools the runs of all values of {}.", pooled.join(" and ")))
}

/// The figures of the answer, and then those of the charts at each point.
pub(crate) fn numbers(data: &Data<'_>) -> Vec<Number> {
    let mut figures: Vec<(String, Figure)> = Vec::new();
    for piece in data.experiment.answers.iter().flat_map(|answer| pieces(&answer.text)).flatten() {
        if let Piece::Figure(figure) = piece {
            figures.push((figure.text(), figure));
        }
    }
    let keys: Vec<&str> = data.experiment.columns_of(&[Role::Key]).map(|key| key.name.as_str()).collect();
    let charts = if data.charts.is_empty() { data.first_chart.as_slice() } else { &data.charts };
    let charted = charts.iter().filter(|chart| charted::has_figures(chart)).filter_map(|chart| {
        let figure = Figure::parse(&chart.y).ok()?;
        Some(Figure {
            reduction: Reduction::Statistic(chart.statistic),
            is_bare: chart.statistic == Statistic::Mean,
            ..figure
        })
    });
    let points = data.points();
    let at_points = charted.flat_map(|figure| {
        points
            .iter()
            .map(|(point, runs)| {
                (
                    format!("{}[{}]", figure.text(), data.labels(&keys, runs[0])),
                    Figure { point: Some(*point), ..figure.clone() },
                )
            })
            .collect::<Vec<_>>()
    });
    figures.extend(at_points.take(CHARTED_NUMBERS_MAX));
    let (terms, mut seen) = (Terms::new(data), OrderedSet::new());
    figures.retain(|(text, _)| seen.insert(text.replace([' ', '`', '"'], "").replace("[]", "")));
    figures.into_iter().filter_map(|(formula, figure)| figure.number(formula, data, &terms)).collect()
}

/// The formulas of the figures in a part of an answer.
pub(crate) fn formulas(answer: &Answer) -> impl Iterator<Item = Formula> {
    pieces(&answer.text).into_iter().flatten().filter_map(|piece| match piece {
        Piece::Prose(_) => None,
        Piece::Figure(figure) => Some(figure.formula),
    })
}

/// The formulas by which a part of an answer ranks points.
#[must_use]
pub fn ranked_formulas(answer: &Answer) -> Vec<String> {
    let ranked = |piece| match piece {
        Piece::Figure(Figure { reduction: Reduction::First(_), formula, .. }) => {
            Some(formula.text().to_owned())
        }
        _ => None,
    };
    pieces(&answer.text).into_iter().flatten().filter_map(ranked).collect()
}

/// The prose and the figures of a text. Two braces in a row stand for one.
fn pieces(text: &str) -> std::result::Result<Vec<Piece<'_>>, String> {
    let (mut pieces, mut rest, mut figures) = (Vec::new(), text, 0);
    while let Some(at) = rest.find(['{', '}']) {
        let (brace, behind) = (&rest[at..=at], &rest[at + 1..]);
        pieces.push(Piece::Prose(&rest[..at]));
        if let Some(behind) = behind.strip_prefix(brace) {
            pieces.push(Piece::Prose(brace));
            rest = behind;
            continue;
        }
        let figure = behind.split_once('}').filter(|_| brace == "{");
        let (figure, behind) =
            figure.ok_or_else(|| format!("a `{brace}` has no partner: write it twice to show it"))?;
        figures += 1;
        if figures > FIGURES_MAX {
            return Err(format!("expected at most {FIGURES_MAX} figures in one text"));
        }
        pieces.push(Piece::Figure(Figure::parse(figure)?));
        rest = behind;
    }
    pieces.push(Piece::Prose(rest));
    Ok(pieces)
}

impl Figure {
    fn parse(whole: &str) -> std::result::Result<Figure, String> {
        let prefix = whole.split_once(':').filter(|(word, _)| word.trim().chars().all(char::is_alphanumeric));
        let (name, rest) = prefix.unwrap_or(("mean", whole));
        let (_, reduction) =
            REDUCTIONS.into_iter().find(|(known, _)| *known == name.trim()).ok_or_else(|| {
                format!(
                    "unknown statistic `{name}`: expected one of {}",
                    REDUCTIONS.map(|(name, _)| name).join(", ")
                )
            })?;
        let (text, unit) = split_unit(rest);
        let formula =
            Formula::parse(text).map_err(|problem| format!("cannot read the figure `{whole}`: {problem}"))?;
        Ok(Figure { reduction, is_bare: prefix.is_none(), formula, unit, point: None })
    }

    /// As it is written, without its unit.
    fn text(&self) -> String {
        let statistic =
            REDUCTIONS.iter().find(|(_, reduction)| !self.is_bare && *reduction == self.reduction);
        statistic.map_or_else(String::new, |(name, _)| format!("{name}: ")) + self.formula.text()
    }

    /// The unit in which it is shown, if its formula has this one.
    fn unit_from(&self, own: &Unit) -> std::result::Result<Unit, String> {
        match self.reduction {
            Reduction::Count => Ok(Unit::default()),
            _ => shown_unit(self.formula.text(), own, self.unit.as_ref()),
        }
    }

    /// A value of this unit as text. Conditions compare the value itself, whatever unit the text has.
    fn written(&self, value: f64, interval: Option<Interval>, unit: &Unit) -> String {
        let scale = if self.unit.is_some() { Scale::keeping(unit) } else { Scale::readable(unit, [value]) };
        let is_mean = self.reduction == Reduction::Statistic(Statistic::Mean);
        estimate(scale.value(value), scale.interval(interval), is_mean, scale.to.name())
    }

    /// As it stands in a text.
    fn shown<'e>(&self, data: &Data<'e>, terms: &Terms<'_, 'e>) -> Option<Computed> {
        if !(self.is_bare && self.formula.only_name().is_some_and(|name| data.takes_median(name))) {
            let mut computed = self.compute(data, terms)?;
            if self.is_bare && self.formula.names().into_iter().any(|name| data.takes_median(name)) {
                computed.text += " (from means)";
            }
            return Some(computed);
        }
        let median = Figure { reduction: Reduction::Statistic(Statistic::Median), ..self.clone() };
        let mut computed = median.compute(data, terms)?;
        computed.text += " (median)";
        Some(computed)
    }

    /// As a piece.
    fn number<'e>(&self, formula: String, data: &Data<'e>, terms: &Terms<'_, 'e>) -> Option<Number> {
        let Computed { text, mut notes, .. } = self.shown(data, terms)?;
        notes.retain(|note| note.starts_with(MARK));
        Some(Number { formula, text, warnings: notes })
    }

    fn runs<'e>(&self, data: &Data<'e>) -> Vec<&'e Run> {
        let is_there = |run: &&'e Run| {
            self.point.is_none_or(|point| point == run.point)
                && self.formula.first_places().iter().all(|place| data.key(run, &place.key) == place.value)
        };
        data.experiment.runs.iter().filter(is_there).collect()
    }

    fn compute<'e>(&self, data: &Data<'e>, terms: &Terms<'_, 'e>) -> Option<Computed> {
        let runs = self.runs(data);
        let column = self.formula.only_name().and_then(|name| data.column(name));
        if let Some(column) = column.filter(|column| column.role == Role::Text) {
            let (_, text) = tables::commonest(data, &column.name, &runs)?;
            return Some(Computed { value: None, unit: Unit::default(), text, notes: Vec::new() });
        }
        // A metric alone has all its values, and not only the mean of each run.
        let text = column.map_or(self.formula.text(), |column| &column.name);
        let measure = Measure::new(text, false, Statistic::Mean, data, terms).ok()?;
        if let Reduction::First(direction) = self.reduction {
            if let Some(why) = unlike(data.experiment, text, &runs) {
                let text = format!("not known ({why})");
                return Some(Computed { value: None, unit: Unit::default(), text, notes: Vec::new() });
            }
            let ranking::First { names, left_out } = ranking::first(direction, &measure, data, terms, &runs)?;
            let mut notes = Vec::new();
            if !left_out.is_empty() {
                notes.push(format!(
                    "The ranking leaves out what has no value of `{text}`: {}.",
                    ranking::listed(&left_out, "and")
                ));
            }
            let failed = measure.censored(data, terms, &runs).failed;
            let text = if failed.is_some() { names + MARK } else { names };
            notes.extend(failed.map(|failed| format!("{MARK} {}", failed.note())));
            return Some(Computed { value: None, unit: Unit::default(), text, notes });
        }
        let unit = self.unit_from(&measure.unit).ok()?;
        let (value, text) = match self.reduce(&measure, &unit, data, terms, &runs) {
            Some((value, text)) => (Some(value), text),
            None => {
                let share = match self.reduction {
                    Reduction::Statistic(statistic) => statistic.share(),
                    Reduction::Min => Some(0.0),
                    Reduction::Max | Reduction::Count | Reduction::First(_) => return None,
                };
                let bound = measure.pool(data, terms, &runs).lower_bound(share)?;
                (
                    None,
                    censored::at_least(&self.written(unit.shown(measure.unit.in_base(bound)), None, &unit)),
                )
            }
        };
        let censored = measure.censored(data, terms, &runs);
        let mut notes = Vec::new();
        notes.extend(
            censored
                .failed
                .map(|_| format!("{MARK} Failed commands have no duration, so the figure may be too low.")),
        );
        if censored.is_any() {
            notes.push(format!(
                "{MARK} Some values are censored: they failed, timed out or had not ended when their run did."
            ));
        }
        if self.reduction == Reduction::Statistic(Statistic::Mean) {
            notes.extend(
                censored.is_any().then(|| "Means leave censored values out, and may be far too low.".into()),
            );
            if column.is_some() && value == Some(0.0) {
                notes.extend(never_seen(&measure.pool(data, terms, &runs)));
            }
        }
        let unfinished = crate::unfinished::note(&measure.metrics(), data, &runs);
        let text = if unfinished.is_some() { text + MARK } else { censored.marked(text) };
        notes.extend(unfinished.map(|note| format!("{MARK} {note}")));
        // A constant, such as the 0 in the condition `a - b > 0`, is the same in all runs.
        let is_constant = self.formula.names().into_iter().all(|name| terms.is_constant(name));
        if !is_constant && matches!(self.reduction, Reduction::Statistic(_)) {
            notes.extend(pooling_note(data, &runs));
        }
        Some(Computed { value, unit, text, notes })
    }

    /// Its value in a unit, and the same with its interval as text.
    fn reduce<'e>(
        &self,
        measure: &Measure<'e>,
        unit: &Unit,
        data: &Data<'e>,
        terms: &Terms<'_, 'e>,
        runs: &[&'e Run],
    ) -> Option<(f64, String)> {
        let pool = measure.pool(data, terms, runs);
        let count = |number: usize| grouped(&number.to_string());
        let (value, interval) = match self.reduction {
            Reduction::Count => {
                let values = measure.means(data, terms, runs);
                let some = values.iter().filter(|(_, value)| *value != 0.0).count();
                let runs = if values.len() == 1 { "run" } else { "runs" };
                let text = format!("{} of {} {runs}", count(some), count(values.len()));
                return (!values.is_empty()).then_some((some as f64, text));
            }
            Reduction::First(_) => return None,
            Reduction::Min => (*pool.ascending().first()?, None),
            Reduction::Max => {
                (pool.ascending().iter().chain(pool.unfinished()).copied().reduce(f64::max)?, None)
            }
            Reduction::Statistic(statistic) => match statistic.share() {
                None => (pool.mean()?, pool.mean_interval()),
                Some(share) => (pool.quantile(share)?, pool.quantile_interval(share)),
            },
        };
        let shown = |value: f64| unit.shown(measure.unit.in_base(value));
        let interval = interval.map(|ends| Interval { low: shown(ends.low), high: shown(ends.high) });
        let mut text = self.written(shown(value), interval, unit);
        if pool.runs() < runs.len() {
            text += &format!(" ({} of {} runs have a value)", count(pool.runs()), count(runs.len()));
        }
        Some((shown(value), text))
    }
}
