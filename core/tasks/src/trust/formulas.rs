//! Formulas of the papers on redundancy and trust, for charts and tests. They use floating-point numbers,
//! because no decision depends on them; the policies use fixed point.
//!
//! In all formulas, `saboteurs` is the share f of saboteurs, and `phi` the probability that an answer is wrong.

use std::f64::consts::E;

/// The probability that m-first voting accepts a wrong answer, if all saboteurs agree on one (Sarmenta 2001):
/// sum over j = m..2m-1 of C(2m-1, j) phi^j (1-phi)^(2m-1-j).
#[must_use]
pub(crate) fn m_first_error(m: u32, phi: f64) -> f64 {
    let Some(votes) = last_vote(m) else { return 0.0 };
    (m..=votes).map(|wrong| choose(votes, wrong) * power(phi, wrong) * power(1.0 - phi, votes - wrong)).sum()
}

/// The expected number of jobs per task in m-first voting. The vote ends as soon as the right or the wrong
/// answer has m votes.
#[must_use]
pub(crate) fn m_first_jobs(m: u32, phi: f64) -> f64 {
    let Some(votes) = last_vote(m) else { return 0.0 };
    let ends = |last: u32| {
        let (ways, others) = (choose(last - 1, m - 1), last - m);
        let wrong_wins = power(phi, m) * power(1.0 - phi, others);
        let right_wins = power(1.0 - phi, m) * power(phi, others);
        f64::from(last) * ways * (wrong_wins + right_wins)
    };
    (m..=votes).map(ends).sum()
}

/// The probability that the answer of a worker is right after it has passed `passed` spot-checks (Sarmenta
/// 2001). Without any: 1 - f. Otherwise: 1 - f / (1 - f) / (k e) if a failed check leads to the blacklist,
/// and 1 - f / k if not.
#[must_use]
pub fn credibility(saboteurs: f64, passed: u32, is_blacklisting: bool) -> f64 {
    match (passed, is_blacklisting) {
        (0, _) => 1.0 - saboteurs,
        (passed, true) => 1.0 - saboteurs / (1.0 - saboteurs) / (f64::from(passed) * E),
        (passed, false) => 1.0 - saboteurs / f64::from(passed),
    }
}

/// The probability that each group of equal answers is the right one, given the credibilities of its workers
/// (Sarmenta 2001): Pg_a prod over i != a of Pb_i / (prod of all Pb + sum over j of Pg_j prod over i != j of
/// Pb_i).
#[cfg(test)]
pub(crate) fn group_credibilities(groups: &[&[f64]]) -> Vec<f64> {
    let good: Vec<f64> = groups.iter().map(|group| group.iter().product()).collect();
    let bad: Vec<f64> = groups.iter().map(|group| group.iter().map(|one| 1.0 - one).product()).collect();
    let alone = |a: usize| {
        let others = bad.iter().enumerate().filter(|(i, _)| *i != a).map(|(_, bad)| bad);
        good[a] * others.product::<f64>()
    };
    let each: Vec<f64> = (0..groups.len()).map(alone).collect();
    let all = bad.iter().product::<f64>() + each.iter().sum::<f64>();
    each.into_iter().map(|one| one / all).collect()
}

/// The beta reputation (r + 1) / (r + s + 2) after `good` right and `bad` wrong answers (Jøsang, Ismail
/// 2002).
#[cfg(test)]
pub(crate) fn beta_reputation(good: f64, bad: f64) -> f64 {
    (good + 1.0) / (good + bad + 2.0)
}

/// The evidence r and s after a list of judgements, oldest first. Each new judgement multiplies the old
/// evidence by `memory`.
#[cfg(test)]
pub(crate) fn beta_evidence(memory: f64, judgements: &[bool]) -> (f64, f64) {
    judgements.iter().fold((0.0, 0.0), |(good, bad), is_right| {
        let one = |is_new| if is_new { 1.0 } else { 0.0 };
        (good * memory + one(*is_right), bad * memory + one(!is_right))
    })
}

/// The maximum number of votes in m-first voting: 2m - 1.
fn last_vote(m: u32) -> Option<u32> {
    m.checked_mul(2)?.checked_sub(1)
}

/// The binomial coefficient C(n, k).
fn choose(n: u32, k: u32) -> f64 {
    (1..=k.min(n)).map(|i| f64::from(n - k.min(n) + i) / f64::from(i)).product()
}

/// An integer power with the same result on every machine, which `powi` does not guarantee.
fn power(base: f64, exponent: u32) -> f64 {
    let (mut result, mut square, mut left) = (1.0, base, exponent);
    while left > 0 {
        if left % 2 == 1 {
            result *= square;
        }
        square *= square;
        left /= 2;
    }
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    fn near(ours: f64, listed: f64, half_a_digit: f64) {
        assert!((ours - listed).abs() <= half_a_digit, "{ours} is not {listed}");
    }

    /// The project's reference on scheduling, "Redundancy and trust", as computed from Sarmenta 2001.
    #[test]
    fn m_first_has_the_listed_errors_and_jobs() {
        near(m_first_error(2, 0.1), 0.0280, 0.000_05);
        near(m_first_error(2, 0.35), 0.28175, 0.000_005);
        near(m_first_error(3, 0.2), 0.05792, 0.000_005);
        near(m_first_jobs(2, 0.1), 2.18, 0.005);
        assert_eq!([m_first_error(1, 0.3), m_first_jobs(1, 0.3), m_first_error(0, 0.3)], [0.3, 1.0, 0.0]);
    }

    /// The same reference.
    #[test]
    fn credibilities_have_the_listed_values() {
        let listed = [
            (0, 0.8),
            (1, 0.90803),
            (2, 0.95402),
            (5, 0.98161),
            (10, 0.99080),
            (50, 0.99816),
            (100, 0.99908),
        ];
        for (passed, value) in listed {
            near(credibility(0.2, passed, true), value, 0.000_005);
        }
        // 1 - f / k.
        near(credibility(0.2, 4, false), 0.95, 1e-12);
        near(credibility(0.2, 0, false), 0.8, 1e-12);
    }

    /// The same reference.
    #[test]
    fn groups_have_the_listed_values() {
        near(group_credibilities(&[&[0.8, 0.8]])[0], 0.94118, 0.000_005);
        let split = group_credibilities(&[&[0.8], &[0.8]]);
        near(split[0], 0.44444, 0.000_005);
        near(split[1], 0.44444, 0.000_005);
        let two_to_one = group_credibilities(&[&[0.8, 0.8], &[0.8]]);
        near(two_to_one[0], 0.76190, 0.000_005);
        near(two_to_one[1], 0.19048, 0.000_005);
    }

    /// The worked values follow from the definitions of Jøsang and Ismail 2002, sections 2 and 4.
    #[test]
    fn beta_reputation_weighs_and_forgets() {
        assert_eq!(beta_reputation(0.0, 0.0), 0.5);
        assert_eq!(beta_reputation(8.0, 2.0), 0.75);
        assert_eq!(beta_evidence(1.0, &[true, true, false]), (2.0, 1.0));
        assert_eq!(beta_evidence(0.5, &[true, true, false]), (0.75, 1.0));
        // With forgetting, evidence never exceeds 1 / (1 - memory).
        near(beta_evidence(0.98, &[true; 2000]).0, 50.0, 1e-9);
    }
}
