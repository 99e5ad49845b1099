//! Numbers for people: as many digits as their uncertainty deserves.

use crate::chart::grouped;
use crate::stats::{Interval, Pool, unseen_share};

/// From this size on, a number is written with an exponent.
const SCIENTIFIC_MIN: f64 = 1e9;
/// So is one below this size.
const SMALL_MIN: f64 = 1e-6;
const DECIMALS_MAX: i32 = 9;

/// The maximum number of digits of a mean, however little its seeds differ.
const DIGITS_MAX: i32 = 5;

/// A number with about four significant digits.
pub(crate) fn plain(value: f64) -> String {
    let text = with_decimals(value, 3 - exponent(value));
    if text.contains('.') && !text.contains('e') {
        return text.trim_end_matches('0').trim_end_matches('.').to_owned();
    }
    text
}

/// A mean and half the width of its interval: `412.3 ± 8.1`, the last to two significant digits.
pub(crate) fn measured(mean: f64, interval: Option<Interval>) -> String {
    let Some(interval) = interval else { return plain(mean) };
    let half = (interval.high - interval.low) / 2.0;
    if half <= mean.abs() * 1e-12 {
        return format!("{} ± 0", plain(mean));
    }
    if mean.abs().max(half) >= SCIENTIFIC_MIN {
        return format!("{mean:.2e} ± {half:.1e}");
    }
    // A share near its maximum has its information in the digits of what it lacks.
    let lacking =
        [1.0, 100.0].into_iter().map(|all| all - mean).find(|rest| *rest > 0.0 && *rest < mean / 100.0);
    let decimals_max =
        (DIGITS_MAX - 1 - exponent(mean.abs().max(half))).max(lacking.map_or(0, |rest| 1 - exponent(rest)));
    let decimals_max = if mean.abs() < SMALL_MIN { decimals_max } else { decimals_max.min(DECIMALS_MAX) };
    let decimals = (1 - exponent(half)).min(decimals_max);
    // A narrower interval is shown as one unit of the last digit, which also covers the rounding of the mean.
    let half = if decimals == decimals_max { half.max(libm::pow(10.0, -f64::from(decimals))) } else { half };
    let half = match mean.abs() >= SMALL_MIN {
        true => grouped(&format!("{half:.*}", decimals.clamp(0, DECIMALS_MAX) as usize)),
        false => with_decimals(half, decimals),
    };
    format!("{} ± {half}", with_decimals(mean, decimals))
}

/// A value with the ends of its interval: `950 [910, 1010]`, or `950 [910, ∞)` if it is open.
pub(crate) fn ranged(value: f64, interval: Option<Interval>) -> String {
    let Some([low, high]) = interval.map(Interval::ends).filter(|ends| *ends != [None, None]) else {
        return plain(value);
    };
    let decimals = 2 - exponent(value.abs().max(high.unwrap_or(value).abs()));
    let text = |value| with_decimals(value, decimals);
    let low = low.map_or_else(|| "(\u{2212}∞".into(), |low| format!("[{}", text(low)));
    let high = high.map_or_else(|| "∞)".into(), |high| format!("{}]", text(high)));
    format!("{} {low}, {high}", text(value))
}

/// How the figures of [`estimate`] are to be read.
pub(crate) const ESTIMATES: &str = "± and [ ] give 95 % confidence intervals over runs.";

/// A mean or a quantile within a sentence, with its interval and its unit.
pub(crate) fn estimate(value: f64, interval: Option<Interval>, is_mean: bool, unit: &str) -> String {
    // An interval within the fourth digit would only add digits.
    let interval = interval.filter(|ends| ends.high - ends.low > value.abs() * 1e-4);
    let figure = if is_mean { measured(value, interval) } else { ranged(value, interval) };
    if ["", "ratio"].contains(&unit) { figure } else { format!("{figure} {unit}") }
}

/// What it proves if several runs all have the value 0, which has no interval.
pub(crate) fn never_seen(pool: &Pool) -> Option<String> {
    let seeds = pool.means().len();
    let is_zero = seeds > 1 && pool.unfinished().is_empty() && pool.is_zero();
    is_zero.then(|| {
        let percent = 100.0 * unseen_share(seeds);
        let percent = with_decimals(percent, 1 - exponent(percent));
        format!("A figure that is 0 with all {seeds} seeds may still differ from 0 in up to {percent} % of runs (95 % confidence).")
    })
}

/// A probability to two digits.
pub(crate) fn probability(p: f64) -> String {
    match p {
        p if p < 0.0001 => "< 0.0001".into(),
        p if p < 0.01 => format!("{p:.4}"),
        p if p < 0.1 => format!("{p:.3}"),
        p => format!("{p:.2}"),
    }
}

/// The exponent of the first digit; that of 1 for zero.
fn exponent(value: f64) -> i32 {
    if value == 0.0 { 0 } else { libm::log10(value.abs()).floor() as i32 }
}

fn with_decimals(value: f64, decimals: i32) -> String {
    if value != 0.0 && (value.abs() >= SCIENTIFIC_MIN || value.abs() < SMALL_MIN) {
        return format!("{value:.2e}");
    }
    grouped(&format!("{value:.*}", decimals.clamp(0, DECIMALS_MAX) as usize))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digits_follow_the_uncertainty() {
        let interval = |low, high| Some(Interval { low, high });
        assert_eq!(measured(412.345, interval(404.2, 420.4)), "412.3 ± 8.1");
        assert_eq!(measured(0.98765, interval(0.986, 0.9893)), "0.9877 ± 0.0016");
        assert_eq!(measured(123456.0, interval(122456.0, 124456.0)), "123\u{2009}456 ± 1000");
        assert_eq!(measured(0.919, interval(0.9133, 0.9247)), "0.9190 ± 0.0057");
        assert_eq!(measured(260.050987, interval(260.050965, 260.051009)), "260.05 ± 0.01");
        assert_eq!(measured(0.769079949, interval(0.76907988, 0.76908002)), "0.76908 ± 0.00001");
        assert_eq!(measured(0.9999972, interval(0.9999971, 0.9999973)), "0.9999972 ± 0.0000001");
        assert_eq!(measured(5.0, interval(5.0, 5.0)), "5 ± 0");
        assert_eq!(measured(5.25, None), "5.25");
        assert_eq!(ranged(950.4, interval(910.0, 1010.0)), "950 [910, 1010]");
        let open = f64::INFINITY;
        assert_eq!(ranged(950.4, interval(910.0, open)), "950 [910, ∞)");
        assert_eq!(ranged(9.504, interval(-open, 10.0)), "9.5 (\u{2212}∞, 10.0]");
        assert_eq!(ranged(9.504, interval(-open, open)), "9.504");
        assert_eq!([0.0, 1e300, 1234.0, 0.25].map(plain), ["0", "1.00e300", "1234", "0.25"]);
    }
}
