use proptest::prelude::*;

use super::*;

const MS: Duration = Duration::from_millis(1);

fn ms(value: u64) -> Duration {
    Duration::from_millis(value)
}

/// One of each, as a scenario would have them.
fn catalogue() -> Vec<(&'static str, Distribution)> {
    let samples: Vec<_> = [5, 1, 4, 1, 9, 2, 6].map(ms).to_vec();
    let distributions = [
        ("constant", Distribution::constant(ms(10))),
        ("uniform", Distribution::uniform(ms(1), ms(5))),
        ("normal", Distribution::normal(ms(10), ms(2))),
        ("normal at zero", Distribution::normal(ms(1), ms(3))),
        ("lognormal", Distribution::lognormal(ms(10), 0.5)),
        ("exponential", Distribution::exponential(ms(10))),
        ("weibull", Distribution::weibull(ms(10), 0.36)),
        ("gamma", Distribution::gamma(ms(100), 0.2)),
        ("pareto", Distribution::pareto(ms(1), 1.5, None)),
        ("capped pareto", Distribution::pareto(ms(1), 0.9, Some(ms(1000)))),
        ("empirical", Distribution::empirical(&samples)),
    ];
    distributions.map(|(name, distribution)| (name, distribution.unwrap())).to_vec()
}

#[test]
fn the_same_bits_on_every_machine() {
    let digest = |distribution: &Distribution| {
        let places = (0..4_096_u64).map(|i| i.wrapping_mul(0x9E37_79B9_7F4A_7C15));
        let ends = (0..64).flat_map(|bit| [1_u64 << bit, !(1_u64 << bit)]);
        places.chain(ends).fold(0xcbf2_9ce4_8422_2325, |hash: u64, place| {
            (hash ^ distribution.draw(place)).wrapping_mul(0x0000_0100_0000_01b3)
        })
    };
    let digests: Vec<_> =
        catalogue().iter().map(|(name, distribution)| (*name, digest(distribution))).collect();
    assert_eq!(
        digests,
        [
            ("constant", 0xe8e9_6e2b_896c_7525),
            ("uniform", 0xdb21_eaa4_4df2_8ed5),
            ("normal", 0xa511_959f_9a60_4491),
            ("normal at zero", 0x0fe0_6ac5_aa7b_25e0),
            ("lognormal", 0xed14_7672_3b00_fbda),
            ("exponential", 0x53c7_8d09_ac8e_2d1b),
            ("weibull", 0x6480_244f_a549_5dc9),
            ("gamma", 0x0bca_0bec_864c_be1c),
            ("pareto", 0x2a9d_ee2f_f909_f778),
            ("capped pareto", 0xdd26_f4fa_8702_212d),
            ("empirical", 0x3eec_15b0_e07e_da81),
        ]
    );
}

#[test]
fn the_mean_is_that_of_the_formula() {
    let capped = |scale: f64, alpha: f64, cap: f64| {
        let kept = 1.0 - libm::pow(scale / cap, alpha);
        alpha / (alpha - 1.0)
            * libm::pow(scale, alpha)
            * (libm::pow(scale, 1.0 - alpha) - libm::pow(cap, 1.0 - alpha))
            / kept
    };
    // Of a normal distribution above zero: mu + sd * density(mu / sd) / phi(mu / sd).
    let above_zero = |mu: f64, sd: f64| {
        let density = libm::exp(-(mu / sd) * (mu / sd) / 2.0) / (2.0 * std::f64::consts::PI).sqrt();
        mu + sd * density / phi(mu / sd)
    };
    let expected = [
        ("constant", 10.0),
        ("uniform", 3.0),
        ("normal", above_zero(10.0, 2.0)),
        ("normal at zero", above_zero(1.0, 3.0)),
        ("lognormal", 10.0 * libm::exp(0.125)),
        ("exponential", 10.0),
        ("weibull", 10.0 * libm::tgamma(1.0 + 1.0 / 0.36)),
        ("gamma", 20.0),
        ("pareto", 3.0),
        ("capped pareto", capped(1.0, 0.9, 1000.0)),
        ("empirical", 4.0),
    ];
    for ((name, distribution), (same_name, mean)) in catalogue().into_iter().zip(expected) {
        assert_eq!(name, same_name);
        let got = distribution.mean().as_millis_f64();
        assert!((got / mean - 1.0).abs() < 2e-4, "{name}: {got} ms is not {mean} ms");
    }
}

#[test]
fn a_distribution_without_spread_is_a_constant() {
    let constant = Distribution::constant(ms(7)).unwrap();
    for distribution in [
        Distribution::uniform(ms(7), ms(7)),
        Distribution::normal(ms(7), Duration::ZERO),
        Distribution::lognormal(ms(7), 0.0),
        Distribution::empirical(&[ms(7), ms(7)]),
        Distribution::pareto(ms(7), 2.0, Some(ms(7))),
        Distribution::uniform(ms(1), ms(3)).map(|distribution| distribution.at_least(ms(7))),
        Distribution::exponential(Duration::ZERO).map(|distribution| distribution.shifted(ms(7))),
        Distribution::lognormal(Duration::ZERO, 1.0).map(|distribution| distribution.shifted(ms(7))),
        Distribution::weibull(Duration::ZERO, 0.5).map(|distribution| distribution.shifted(ms(7))),
        Distribution::gamma(Duration::ZERO, 0.5).map(|distribution| distribution.shifted(ms(7))),
        Distribution::pareto(Duration::ZERO, 2.0, None).map(|distribution| distribution.shifted(ms(7))),
    ] {
        assert_eq!(distribution.unwrap(), constant);
    }
    assert_eq!((constant.draw(0), constant.draw(u64::MAX)), (7_000_000, 7_000_000));
}

#[test]
fn a_shift_moves_every_draw_and_a_floor_raises_the_shortest() {
    let distribution = Distribution::exponential(ms(10)).unwrap();
    let moved = distribution.clone().shifted(ms(5)).shifted(MS);
    let raised = distribution.clone().at_least(ms(8));
    let both = distribution.clone().shifted(ms(5)).at_least(ms(8));
    for place in (0..64).map(|step| step << 58) {
        let draw = distribution.draw(place);
        assert_eq!(moved.draw(place), draw + 6_000_000);
        assert_eq!(both.shortest(), ms(8));
        // Around the floor the table bends within a bin.
        assert!(raised.draw(place).abs_diff(draw.max(8_000_000)) < 20_000);
    }
    assert_eq!(moved.mean(), distribution.mean() + ms(6));
    assert_eq!(distribution.clone().at_least(Duration::ZERO), distribution);
    assert_eq!(distribution.shifted(Duration::MAX).shortest(), LONGEST);
}

#[test]
fn what_is_no_distribution_is_refused_with_its_reason() {
    let long = LONGEST + Duration::from_nanos(1);
    for (distribution, reason) in [
        (Distribution::constant(long), "a duration of 3153600000.000000001s is longer than 100 years"),
        (Distribution::uniform(ms(2), ms(1)), "the range ends at 1ms, before it begins at 2ms"),
        (
            Distribution::uniform(ms(2), Duration::MAX),
            "the end of the range of 18446744073.709551615s is longer than 100 years",
        ),
        (Distribution::normal(long, MS), "a mean of 3153600000.000000001s is longer than 100 years"),
        (
            Distribution::normal(MS, long),
            "a standard deviation of 3153600000.000000001s is longer than 100 years",
        ),
        (Distribution::lognormal(MS, -0.1), "sigma must be a number from 0 to 10, not -0.1"),
        (Distribution::lognormal(MS, f64::NAN), "sigma must be a number from 0 to 10, not NaN"),
        (Distribution::lognormal(MS, 1e300), "sigma must be a number from 0 to 10, not 1e300"),
        (Distribution::weibull(MS, 0.05), "shape must be a number from 0.1 to 100, not 0.05"),
        (Distribution::weibull(long, 1.0), "a scale of 3153600000.000000001s is longer than 100 years"),
        (Distribution::gamma(MS, f64::NAN), "shape must be a number from 0.01 to 1000, not NaN"),
        (Distribution::gamma(MS, 1_001.0), "shape must be a number from 0.01 to 1000, not 1001.0"),
        (Distribution::pareto(MS, 0.0, None), "alpha must be a number above 0, not 0.0"),
        (Distribution::pareto(MS, f64::INFINITY, None), "alpha must be a number above 0, not inf"),
        (
            Distribution::pareto(MS, 1.0, None),
            "a Pareto distribution with alpha 1 has no mean: alpha must be above 1, or the distribution needs a cap",
        ),
        (Distribution::pareto(ms(2), 2.0, Some(MS)), "the range ends at 1ms, before it begins at 2ms"),
        (
            Distribution::pareto(MS, 2.0, Some(long)),
            "a cap of 3153600000.000000001s is longer than 100 years",
        ),
        (Distribution::empirical(&[]), "an empirical distribution needs at least one sample"),
        (Distribution::empirical(&[MS, long]), "a sample of 3153600000.000000001s is longer than 100 years"),
    ] {
        let error = distribution.expect_err(reason).to_string();
        assert_eq!(error, reason);
    }
}

#[test]
fn even_the_widest_distributions_stay_within_a_century() {
    for distribution in [
        Distribution::lognormal(LONGEST, SIGMA_MAX),
        Distribution::exponential(LONGEST),
        Distribution::normal(LONGEST, LONGEST),
        Distribution::weibull(LONGEST, 0.1),
        Distribution::gamma(LONGEST, 0.01),
        Distribution::gamma(LONGEST, 1_000.0),
        Distribution::pareto(MS, 1e-9, Some(LONGEST)),
        Distribution::pareto(LONGEST, 1e9, None),
        Distribution::uniform(Duration::ZERO, LONGEST),
    ] {
        let distribution = distribution.unwrap();
        assert!(distribution.longest() <= LONGEST && distribution.mean() <= LONGEST, "{distribution:?}");
    }
}

#[test]
fn debug_says_what_matters_in_a_line() {
    assert_eq!(format!("{:?}", Distribution::constant(ms(10)).unwrap()), "Distribution(10ms)");
    assert_eq!(
        format!("{:?}", Distribution::uniform(ms(1), ms(5)).unwrap()),
        "Distribution(1ms..5ms, mean 3ms)"
    );
}

#[test]
fn draws_never_fall_as_the_place_rises() {
    let distributions = catalogue();
    proptest!(|(a: u64, b: u64, which in 0..distributions.len())| {
        let distribution = &distributions[which].1;
        let (low, high) = (a.min(b), a.max(b));
        prop_assert!(distribution.draw(low) <= distribution.draw(high));
        prop_assert!(distribution.draw(low) <= distribution.draw(low.saturating_add(1)));
        prop_assert!(distribution.shortest().as_nanos() <= distribution.draw(low) && distribution.draw(high) <= distribution.longest().as_nanos());
    });
}

proptest! {
    /// A uniform distribution has nothing to hide: any slip in finding a bin or its fraction shows in the draw.
    #[test]
    fn every_place_finds_its_bin(place: u64, shift in 0_u32..64, flip: bool) {
        let place = if flip { !(place >> shift) } else { place >> shift };
        let width = 1_u64 << 60;
        let distribution = Distribution::uniform(Duration::ZERO, Duration::from_nanos(width)).unwrap();
        let exact = ((u128::from(place) * u128::from(width)) >> 64) as u64;
        // Edges are computed in f64, and the outermost stand at 2^-42.
        prop_assert!(distribution.draw(place).abs_diff(exact) <= 1 << 19, "{place:x}: {} {exact}", distribution.draw(place));
    }

    #[test]
    fn any_samples_keep_their_range_and_nearly_their_mean(
        nanos in proptest::collection::vec(0_u64..1_000_000_000, 1..200),
    ) {
        let samples: Vec<_> = nanos.iter().copied().map(Duration::from_nanos).collect();
        let distribution = Distribution::empirical(&samples).unwrap();
        let (low, high) = (*samples.iter().min().unwrap(), *samples.iter().max().unwrap());
        prop_assert!(low <= distribution.shortest() && distribution.longest() <= high);
        let mean = nanos.iter().sum::<u64>() / nanos.len() as u64;
        let slack = (high - low).as_nanos() / 500 + 2;
        prop_assert!(distribution.mean().as_nanos().abs_diff(mean) <= slack, "{} {mean}", distribution.mean());
    }
}
