//! How values are distributed: empirical distribution functions and histograms.

use super::axis::Zero;
use super::frame::{Frame, Picture, Slot, Swatch, reference_dashes};
use super::palette::{GREY, dashes, ink, marker};
use super::scene::{Ink, Point};
use super::{Counts, Group, Plot, hidden, least_shown};
use crate::formula::Unit;
use crate::stats::{Pool, dkw_half_width, quantile};

/// Steps drawn of one distribution function: beyond, ranks are thinned, to an error of less than a pixel.
const STEPS_MAX: usize = 600;
const BINS_MAX: usize = 60;

/// One step line per series.
pub(super) fn cdf(plot: &Plot<'_, '_>, slot: Slot) -> Picture {
    let series = pools(plot);
    let ends = |pool: &Pool| {
        [
            least_shown(pool, plot.chart.log_x),
            pool.ascending().last().copied(),
            pool.unfinished().last().copied(),
        ]
    };
    let published = published(plot, &series);
    let values = series.iter().flat_map(|(_, pool)| ends(pool)).flatten();
    let values = values.chain(published.iter().flat_map(|curve| curve.points.iter().map(|point| point.0)));
    let x = plot.x.axis(values, Zero::IfNear, plot.label(&plot.chart.x_label));
    let own = if plot.chart.y_label.is_empty() { "share of values at most x" } else { &plot.chart.y_label };
    let y = plot.y.axis([0.0, 1.0], Zero::Always, own.into());
    let mut frame = Frame::new(slot, x, y);
    let is_independent = series.iter().all(|(_, pool)| pool.is_independent());
    // Bands of many series only hide each other.
    let has_band = is_independent && series.len() <= 2 && series.iter().all(|(_, pool)| pool.runs() > 1);
    for (group, pool) in series.iter().filter(|_| has_band) {
        let reach = dkw_half_width(pool.runs());
        let high = steps(&frame, pool, reach);
        let low = steps(&frame, pool, -reach);
        frame.scene.polygon(
            high.into_iter().chain(low.into_iter().rev()).collect(),
            ink(group.series).opacity(0.12),
        );
    }
    for (Group { series, .. }, pool) in &series {
        let points = steps(&frame, pool, 0.0);
        frame.scene.line(&points, 2.0, ink(*series), dashes(*series));
        censored(&mut frame, pool, ink(*series));
        for p in [0.25, 0.5, 0.75] {
            if let Some(value) = on_curve(pool, p).filter(|value| *value >= frame.x.from()) {
                let at = frame.point(value, p);
                marker(&mut frame.scene, *series, at, 3.6);
            }
        }
    }
    for curve in &published {
        let points: Vec<Point> = curve.points.iter().map(|(x, y)| frame.point(*x, *y)).collect();
        frame.scene.line(&points, 1.6, curve.ink, reference_dashes(curve.nth));
    }
    let mut notes = vec!["Markers: quartiles.".to_owned()];
    if series.iter().any(|(_, pool)| !pool.unfinished().is_empty()) {
        notes.push("Vertical ticks: censored values (Kaplan-Meier).".into());
    }
    let is_left = |value| frame.x.shows(value) && value < frame.x.from();
    let left: usize = series.iter().map(|(_, pool)| pool.finished().count_where(is_left)).sum();
    if left > 0 {
        notes.push(format!("Values below the start of the axis: {left}."));
    }
    if has_band {
        notes.push(
            "Each band contains the whole true distribution function with 95 % confidence (Dvoretzky-Kiefer-Wolfowitz)."
                .into(),
        );
    } else if !is_independent {
        notes
            .push("There is no confidence band, because the values of one seed depend on each other.".into());
    }
    finish(plot, frame, &series, Swatch::Line, notes)
}

/// A published distribution function, in the colour of its series.
struct Published {
    nth: usize,
    ink: Ink,
    points: Vec<(f64, f64)>,
}

fn published(plot: &Plot<'_, '_>, series: &[(Group<'_>, Pool)]) -> Vec<Published> {
    let mut all = Vec::new();
    for (nth, reference) in plot.references.iter().enumerate() {
        let own = series.iter().filter(|(group, _)| reference.is_of(group.label)).map(|(group, _)| group);
        let own: Vec<&Group<'_>> = own.collect();
        let points = reference.points(plot, &plot.measure.unit, &Unit::default(), &plot.runs);
        let ink = if let [only] = own[..] { ink(only.series) } else { GREY };
        all.extend(points.filter(|_| !own.is_empty()).map(|points| Published { nth, ink, points }));
    }
    all
}

/// The outline of the relative frequencies, one per series, over common bins.
pub(super) fn histogram(plot: &Plot<'_, '_>, slot: Slot) -> Picture {
    let series = pools(plot);
    let is_log = plot.chart.log_x;
    let position = |value: f64| if is_log { libm::log10(value) } else { value };
    // All panels have the same bins.
    let whole: Vec<Pool> =
        plot.groups_of(&plot.selected).iter().map(|group| plot.pool(group, &group.runs)).collect();
    let shown = whole.iter().flat_map(|pool| pool.ascending().iter().copied());
    let mut all: Vec<f64> = shown.filter(|value| !is_log || *value > 0.0).map(position).collect();
    all.sort_by(f64::total_cmp);
    let edges = if is_log { bin_edges(&all) } else { whole_bins(&all).unwrap_or_else(|| bin_edges(&all)) };
    let back = |edge: f64| if is_log { libm::pow(10.0, edge) } else { edge };
    let counts: Vec<Vec<f64>> = series.iter().map(|(_, pool)| shares(pool, &edges, position)).collect();
    let label = plot.label(&plot.chart.x_label);
    let zero = if all.first().is_some_and(|least| edges[0] < 0.0 && *least >= 0.0) {
        Zero::Never
    } else {
        Zero::IfNear
    };
    let x = plot.x.axis(edges.iter().map(|edge| back(*edge)), zero, label);
    let own = if plot.chart.y_label.is_empty() { "share of values" } else { &plot.chart.y_label };
    let highest = counts.iter().flatten().copied().fold(0.0, f64::max);
    let y = plot.y.axis([0.0, highest], Zero::Always, format!("{own} (%)"));
    let mut frame = Frame::new(slot, x, y);
    for ((group, _), shares) in series.iter().zip(&counts) {
        let mut outline = Vec::new();
        let first = shares.iter().position(|share| *share > 0.0).unwrap_or(0);
        let last = shares.iter().rposition(|share| *share > 0.0).unwrap_or(0);
        for (bin, share) in shares.iter().enumerate().take(last + 1).skip(first) {
            outline.extend([edges[bin], edges[bin + 1]].map(|edge| frame.point(back(edge), *share)));
        }
        if let (Some(first), Some(last)) = (outline.first().copied(), outline.last().copied()) {
            outline.insert(0, (first.0, frame.bottom));
            outline.push((last.0, frame.bottom));
        }
        frame.scene.polygon(outline.clone(), ink(group.series).opacity(0.14));
        frame.scene.line(&outline, 1.8, ink(group.series), dashes(group.series));
    }
    let note =
        format!("{} bins of equal width{}.", edges.len() - 1, if is_log { " in the logarithm" } else { "" });
    finish(plot, frame, &series, Swatch::Bare, vec![note])
}

fn pools<'e>(plot: &Plot<'_, 'e>) -> Vec<(Group<'e>, Pool)> {
    let with_pool = |group: Group<'e>| {
        let pool = plot.pool(&group, &group.runs);
        (group, pool)
    };
    plot.groups().into_iter().filter(|group| !group.runs.is_empty()).map(with_pool).collect()
}

fn finish(
    plot: &Plot<'_, '_>,
    mut frame: Frame,
    series: &[(Group<'_>, Pool)],
    swatch: fn(usize) -> Swatch,
    mut notes: Vec<String>,
) -> Picture {
    let mut legend = Vec::new();
    if plot.has_legend() {
        let drawn = series.iter().filter(|(_, pool)| !pool.is_empty());
        legend.extend(drawn.map(|(group, _)| (swatch(group.series), group.name.clone())));
    }
    for (nth, reference) in plot.references.iter().enumerate() {
        let is_curve = plot.chart.kind == crate::ChartKind::Cdf
            && reference.points(plot, &plot.measure.unit, &Unit::default(), &plot.runs).is_some();
        let value = reference.at(plot, "", &plot.runs).filter(|value| frame.x.shows(*value));
        if let Some(value) = value {
            let x = frame.point(value, 0.0).0;
            frame.scene.line(&[(x, frame.top), (x, frame.bottom)], 1.6, GREY, reference_dashes(nth));
        }
        if value.is_some() || is_curve {
            legend.push((Swatch::Reference(GREY, nth), reference.label.clone()));
        }
    }
    let unseen = series.iter().map(|(_, pool)| pool.finished().count_where(|value| !frame.x.shows(value)));
    notes.extend(hidden(unseen.sum(), "value"));
    frame.finish(legend, Counts::of("curve", series.iter().map(|(_, pool)| pool)), notes)
}

/// Where a distribution function reaches `p`: a value that was seen, not one between two of them.
fn on_curve(pool: &Pool, p: f64) -> Option<f64> {
    if !pool.unfinished().is_empty() {
        return pool.quantile(p);
    }
    let rank = (p * pool.len() as f64).ceil() as usize;
    pool.finished().at(rank.max(1) - 1)
}

/// How many censored values are marked; more would be a line.
const CENSORED_MAX: usize = 200;

/// Marks censored values on the curve, which they leave as it is.
fn censored(frame: &mut Frame, pool: &Pool, ink: Ink) {
    const TICK: f64 = 4.0;
    let values = pool.unfinished();
    let every = values.len().div_ceil(CENSORED_MAX).max(1);
    for value in values.iter().step_by(every).filter(|value| frame.x.shows(**value)) {
        let rank = pool.ascending().partition_point(|finished| finished <= value);
        let (x, y) = frame.point(*value, share(pool, rank));
        frame.scene.line(&[(x, y - TICK), (x, y + TICK)], 1.4, ink, &[]);
    }
}

/// The share of values up to a rank, from 1; 0 before the first.
fn share(pool: &Pool, rank: usize) -> f64 {
    if rank == 0 { 0.0 } else { pool.share(rank - 1) }
}

/// The corners of a distribution function, raised by `lift` and cut to 0..1. Values left of the axis lift its
/// beginning; a lifted one continues to both ends of the axis, because what it bounds does.
fn steps(frame: &Frame, pool: &Pool, lift: f64) -> Vec<Point> {
    let values = pool.ascending();
    let total = values.len();
    let ranked = pool.finished();
    let every = ranked.count().div_ceil(STEPS_MAX).max(1);
    let height = |rank: usize| (share(pool, rank) + lift).clamp(0.0, 1.0);
    let mut last = values.partition_point(|value| *value < frame.x.from());
    let mut points = Vec::new();
    if total > 0 && (last > 0 || lift != 0.0) {
        points.push(frame.point(frame.x.from(), height(last)));
    }
    let ranks = (ranked.count_before(last)..ranked.count()).step_by(every);
    for corner in ranks.filter_map(|rank| ranked.at(rank)).chain(values.last().copied()) {
        // Equal values are one step.
        let reached = values.partition_point(|value| *value <= corner);
        if reached > last {
            points.push(frame.point(corner, height(last)));
            points.push(frame.point(corner, height(reached)));
            last = reached;
        }
    }
    if total > 0 && (last > 0 && values[total - 1] < frame.x.from() || lift != 0.0) {
        points.push(frame.point(frame.x.to(), height(total)));
    } else if let Some(open) = pool.unfinished().last() {
        // Nobody knows where the curve goes from there.
        if total == 0 {
            points.push(frame.point(frame.x.from(), 0.0));
        }
        points.push(frame.point(open.max(values.last().copied().unwrap_or(*open)), height(total)));
    }
    points
}

/// For counts: bins that hold the same number of whole numbers each, so that none is favoured.
fn whole_bins(ascending: &[f64]) -> Option<Vec<f64>> {
    let (low, high) = (*ascending.first()?, *ascending.last()?);
    let is_whole = ascending.iter().all(|value| value.fract() == 0.0);
    if !is_whole || low == high || high - low > 1e15 {
        return None;
    }
    let least = ((high - low + 1.0) / BINS_MAX as f64).ceil();
    let wide = bin_width(ascending).round().max(least);
    let bins = ((high - low + 1.0) / wide).ceil() as usize;
    Some((0..=bins).map(|edge| low - 0.5 + edge as f64 * wide).collect())
}

/// Edges of equal bins, between 5 and [`BINS_MAX`] of them.
fn bin_edges(ascending: &[f64]) -> Vec<f64> {
    let (low, high) = match (ascending.first(), ascending.last()) {
        (Some(low), Some(high)) if low < high => (*low, *high),
        (Some(only), _) => {
            let half = if *only == 0.0 { 0.5 } else { only.abs() / 4.0 };
            return [-3.0, -1.0, 1.0, 3.0].map(|step| only + step * half).to_vec();
        }
        _ => (0.0, 1.0),
    };
    let width = bin_width(ascending);
    let wanted = if width > 0.0 { (high - low) / width } else { 10.0 };
    let bins = (wanted.ceil() as usize).clamp(5, BINS_MAX);
    (0..=bins).map(|edge| low + (high - low) * edge as f64 / bins as f64).collect()
}

/// Freedman and Diaconis' rule: twice the interquartile range over the cube root of n.
fn bin_width(ascending: &[f64]) -> f64 {
    let quartile = |p| quantile(ascending, p).unwrap_or(0.0);
    2.0 * (quartile(0.75) - quartile(0.25)) / libm::cbrt(ascending.len().max(1) as f64)
}

/// The percentage of the pool's values in each bin.
fn shares(pool: &Pool, edges: &[f64], position: impl Fn(f64) -> f64) -> Vec<f64> {
    let bins = edges.len() - 1;
    let mut shares = vec![0.0; bins];
    let values = pool.finished();
    for (at, weight) in
        values.weighted().map(|(value, weight)| (position(value), weight)).filter(|(at, _)| at.is_finite())
    {
        let bin = edges.partition_point(|edge| *edge <= at).saturating_sub(1).min(bins - 1);
        shares[bin] += 100.0 * weight as f64 / values.count() as f64;
    }
    shares
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bins_hold_everything_once() {
        let values: Vec<f64> = (0..1000).map(|i| f64::from(i % 97)).collect();
        let pool = Pool::new(values.iter().map(std::slice::from_ref));
        let shares = shares(&pool, &bin_edges(pool.ascending()), |value| value);
        assert!((shares.iter().sum::<f64>() - 100.0).abs() < 1e-9);
        assert_eq!(bin_edges(&[]).len(), 11);
        assert_eq!(bin_edges(&[4.0, 4.0]), [1.0, 3.0, 5.0, 7.0]);
        assert_eq!(whole_bins(&[0.0, 0.0, 2.0]).unwrap(), [-0.5, 0.5, 1.5, 2.5]);
        assert!(whole_bins(&[0.0, 2.5]).is_none() && whole_bins(&[0.0, 2e9]).unwrap().len() <= BINS_MAX + 1);
    }
}
