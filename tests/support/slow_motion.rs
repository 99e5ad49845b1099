//! A run on the real engine lasts as long as its scenario says, and cannot wait for a condition. So a run that has not come
//! far enough is repeated in slow motion. The tests of several packages include this file.

/// By how much the times are stretched in the last attempt. This only guards against runs that never get there.
const FACTOR_MAX: u64 = 16;

/// Runs a scenario with ever longer times until `is_far_enough` holds, and returns the last outcome for the test to judge.
/// Earlier outcomes are dropped, so `run` must assert what has to hold at any speed.
pub(crate) fn run_until<T>(
    scenario: &str,
    mut run: impl FnMut(&str) -> T,
    is_far_enough: impl Fn(&T) -> bool,
) -> T {
    let mut factor = 1;
    loop {
        let outcome = run(&stretched(scenario, factor));
        if is_far_enough(&outcome) || factor == FACTOR_MAX {
            return outcome;
        }
        factor *= 2;
        eprintln!("the run has not come far enough: repeating it {factor} times as slowly");
    }
}

/// Multiplies each quoted time in whole seconds or milliseconds.
fn stretched(scenario: &str, factor: u64) -> String {
    const QUOTES: [char; 2] = ['"', '\''];
    let stretch = |piece: &str| {
        let (number, rest) = piece.split_at(piece.find(|c: char| !c.is_ascii_digit())?);
        let number: u64 = number.parse().ok()?;
        matches!(rest.strip_suffix(QUOTES)?, "s" | "ms").then(|| format!("{}{rest}", number * factor))
    };
    scenario.split_inclusive(QUOTES).map(|piece| stretch(piece).unwrap_or_else(|| piece.to_owned())).collect()
}

#[test]
fn times_are_stretched_until_a_run_comes_far_enough() {
    let scenario = r#"at = ['2s', "30ms"], to = '1', size = "3kB""#;
    let last = run_until(scenario, str::to_owned, |text| text.contains("8s"));
    assert_eq!(last, r#"at = ['8s', "120ms"], to = '1', size = "3kB""#);
}
