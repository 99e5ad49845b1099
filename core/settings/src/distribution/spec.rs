//! Distributions as users write them: `"10ms"`, or
//! `{ distribution = "lognormal", median = "10ms", sigma = 0.5 }`.

use thiserror::Error;

use super::samples::{Samples, samples};
use super::{Distribution, DistributionError, Files, GAMMA_SHAPES, SIGMA_MAX, WEIBULL_SHAPES};
use crate::Duration;
use crate::settings;
use crate::table::{Columns, TableError};
use crate::variants;

variants! {
    /// A duration, or a distribution of durations.
    pub enum DistributionSpec by "distribution" or Duration as DistributionSpec::constant {
        /// Always the same.
        Constant {
            /// The duration.
            value: Duration;
        }
        /// Any duration between two bounds, with equal probability.
        Uniform {
            /// The lower bound.
            from: Duration = Duration::ZERO;
            /// The upper bound.
            to: Duration;
            /// The changes to every draw.
            adjust: Adjust, flat;
        }
        /// The normal distribution, conditioned on positive values.
        Normal {
            /// The mean of the unconditioned distribution.
            mean: Duration;
            /// The standard deviation of the unconditioned distribution.
            sd: Duration;
            /// The changes to every draw.
            adjust: Adjust, flat;
        }
        /// The lognormal distribution, which is usual for latencies.
        Lognormal {
            /// The median.
            median: Duration;
            /// The standard deviation of the logarithm.
            sigma: f64, in 0.0..=SIGMA_MAX;
            /// The changes to every draw.
            adjust: Adjust, flat;
        }
        /// The exponential distribution: the time between the events of a Poisson process.
        Exponential {
            /// The mean.
            mean: Duration;
            /// The changes to every draw.
            adjust: Adjust, flat;
        }
        /// The Weibull distribution: longer than x with probability exp(-(x / scale)^shape). With a shape
        /// below 1, the failure rate falls with age.
        Weibull {
            /// The duration that 63 % of all draws do not exceed.
            scale: Duration;
            /// The shape. 1 gives the exponential distribution.
            shape: f64, in WEIBULL_SHAPES;
            /// The changes to every draw.
            adjust: Adjust, flat;
        }
        /// The gamma distribution: the sum of `shape` exponential durations, also for fractions. With a shape
        /// below 1, the failure rate falls with age.
        Gamma {
            /// The mean of each of these durations.
            scale: Duration;
            /// The shape. 1 gives the exponential distribution.
            shape: f64, in GAMMA_SHAPES;
            /// The changes to every draw.
            adjust: Adjust, flat;
        }
        /// The Pareto distribution, with a heavy tail: longer than x with probability (scale / x)^alpha,
        /// conditioned on values up to the cap.
        Pareto {
            /// The lower bound.
            scale: Duration;
            /// The exponent: the higher it is, the lighter the tail. Without a cap, it must be above 1.
            alpha: f64, in 0.001..=1_000.0;
            /// The upper bound.
            cap: Option<Duration> = None;
            /// The changes to every draw.
            adjust: Adjust, flat;
        }
        /// Durations from a file.
        Empirical {
            /// A table of numbers, or the output of `ping`.
            file: String, in 1..=4_096;
            /// How to read the table.
            columns: Columns, flat;
            /// Whether the numbers are round trips, of which a draw takes half. A latency needs it if the file speaks of round trips.
            rtt: Option<bool> = None;
            /// The changes to every draw.
            adjust: Adjust, flat;
        }
    }
    verify = DistributionSpec::is_distribution;
}

settings! {
    /// Changes to every draw of a distribution: first the shift, then the minimum.
    pub struct Adjust {
        /// A duration to add to every draw.
        pub shift: Duration = Duration::ZERO;
        /// The minimum duration: shorter draws are raised to it.
        pub min: Duration = Duration::ZERO;
    }
}

/// The reason why a written distribution cannot be used.
#[derive(Clone, Debug, Error, PartialEq)]
pub enum DistributionSpecError {
    /// The parameters are wrong.
    #[error(transparent)]
    Distribution(#[from] DistributionError),
    /// The file cannot be read.
    #[error("{file}: {reason}")]
    Unreadable {
        /// The path of the file, as the user wrote it.
        file: String,
        /// The reason, from the function that reads files.
        reason: String,
    },
    /// A line of the file is not a sample, or there are too many or none.
    #[error("{file}, line {line}: {problem}")]
    Malformed {
        /// The path of the file, as the user wrote it.
        file: String,
        /// The number of the line, from 1.
        line: usize,
        /// A description of the problem.
        problem: String,
    },
    /// The samples seem to be round trips, and stand for one direction.
    #[error(
        "{file}: {evidence}: say `rtt = true` to use half of each, or `rtt = false` if these are one-way latencies"
    )]
    RoundTrips {
        /// The path of the file, as the user wrote it.
        file: String,
        /// What shows it.
        evidence: String,
    },
}

impl DistributionSpec {
    /// Makes a distribution that always gives `value`.
    #[must_use]
    pub const fn constant(value: Duration) -> Self {
        Self::Constant { value }
    }

    /// Makes the distribution. `files` reads the samples of an empirical one.
    ///
    /// # Errors
    /// If the file cannot be read or does not hold samples, or if the parameters are wrong. Parameters that
    /// were read as settings are never wrong.
    pub fn build(&self, files: &dyn Files) -> Result<Distribution, DistributionSpecError> {
        self.build_for(files, false)
    }

    /// The same for the time that a message takes in one direction.
    ///
    /// # Errors
    /// Also if the samples are round trips by their file's own words, and `rtt` is not set.
    #[doc(hidden)]
    pub fn build_one_way(&self, files: &dyn Files) -> Result<Distribution, DistributionSpecError> {
        self.build_for(files, true)
    }

    fn build_for(&self, files: &dyn Files, is_one_way: bool) -> Result<Distribution, DistributionSpecError> {
        let (distribution, adjust) = match self {
            Self::Constant { value } => return Ok(Distribution::constant(*value)?),
            Self::Uniform { from, to, adjust } => (Distribution::uniform(*from, *to)?, adjust),
            Self::Normal { mean, sd, adjust } => (Distribution::normal(*mean, *sd)?, adjust),
            Self::Lognormal { median, sigma, adjust } => (Distribution::lognormal(*median, *sigma)?, adjust),
            Self::Exponential { mean, adjust } => (Distribution::exponential(*mean)?, adjust),
            Self::Weibull { scale, shape, adjust } => (Distribution::weibull(*scale, *shape)?, adjust),
            Self::Gamma { scale, shape, adjust } => (Distribution::gamma(*scale, *shape)?, adjust),
            Self::Pareto { scale, alpha, cap, adjust } => {
                (Distribution::pareto(*scale, *alpha, *cap)?, adjust)
            }
            Self::Empirical { file, columns, rtt, adjust } => {
                let unreadable = |reason| DistributionSpecError::Unreadable { file: file.clone(), reason };
                let share = if *rtt == Some(true) { 0.5 } else { 1.0 };
                let malformed = |TableError { line, problem, .. }: TableError| {
                    DistributionSpecError::Malformed { file: file.clone(), line: line as usize, problem }
                };
                let measured = || -> Result<_, DistributionSpecError> {
                    let text = files.read(file).map_err(unreadable)?;
                    let Samples { values, reading, round_trips } =
                        samples(&text, columns, share).map_err(malformed)?;
                    if let Some(evidence) = round_trips.filter(|_| is_one_way && rtt.is_none()) {
                        return Err(DistributionSpecError::RoundTrips { file: file.clone(), evidence });
                    }
                    Ok((Distribution::empirical(&values)?, reading))
                };
                (
                    files.shared_reading(
                        file,
                        &format!("{file:?} {columns:?} {rtt:?} {is_one_way}"),
                        measured,
                    )?,
                    adjust,
                )
            }
        };
        Ok(distribution.shifted(adjust.shift).at_least(adjust.min))
    }

    /// Checks what the ranges of single keys cannot express.
    fn is_distribution(&self) -> Result<(), (&'static str, String)> {
        match *self {
            Self::Uniform { from, to, .. } if to < from => {
                Err(("to", format!("is wrong: the range ends at {to}, before it begins at {from}")))
            }
            Self::Pareto { scale, cap: Some(cap), .. } if cap < scale => {
                Err(("cap", format!("is {cap}, below the `scale` of {scale}")))
            }
            Self::Pareto { alpha, cap: None, .. } if alpha <= 1.0 => {
                Err(("alpha", format!("is too small: {}", DistributionError::NoMean { alpha })))
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::settings::{Node, Setting, Span, Table, Value, read};
    use proptest::prelude::*;

    use super::*;
    use crate::table::{ColumnName, Decimal, Unit};

    fn no_files(_: &str) -> Result<String, String> {
        Err("there are no files".into())
    }

    fn text(text: &str) -> Value {
        Value::Text(text.into())
    }

    fn written<const N: usize>(distribution: &str, keys: [(&str, Value); N]) -> Node {
        let mut table = Table::default();
        for (key, value) in [("distribution", text(distribution))].into_iter().chain(keys) {
            table.insert(key, Span::default(), Node::unwritten(value));
        }
        Node::unwritten(Value::Table(table))
    }

    fn distribution<const N: usize>(name: &str, keys: [(&str, Value); N]) -> Distribution {
        let spec = read::<DistributionSpec>(&written(name, keys)).unwrap();
        let again = read::<DistributionSpec>(&Node::unwritten(spec.write().unwrap())).unwrap();
        assert_eq!(spec, again);
        spec.build(&no_files).unwrap()
    }

    fn ms(value: u64) -> Duration {
        Duration::from_millis(value)
    }

    #[test]
    fn every_distribution_can_be_written() {
        let short = read::<DistributionSpec>(&Node::unwritten(text("10ms"))).unwrap();
        assert_eq!(short.build(&no_files).unwrap(), Distribution::constant(ms(10)).unwrap());
        for (written, meant) in [
            (distribution("constant", [("value", text("10ms"))]), Distribution::constant(ms(10))),
            (
                distribution("uniform", [("from", text("1ms")), ("to", text("5ms"))]),
                Distribution::uniform(ms(1), ms(5)),
            ),
            (
                distribution("normal", [("mean", text("9ms")), ("sd", text("2ms"))]),
                Distribution::normal(ms(9), ms(2)),
            ),
            (
                distribution("lognormal", [("median", text("10ms")), ("sigma", Value::Number(0.5))]),
                Distribution::lognormal(ms(10), 0.5),
            ),
            (
                distribution(
                    "exponential",
                    [("mean", text("3ms")), ("shift", text("1ms")), ("min", text("2ms"))],
                ),
                Distribution::exponential(ms(3))
                    .map(|distribution| distribution.shifted(ms(1)).at_least(ms(2))),
            ),
            (
                distribution("weibull", [("scale", text("1ms")), ("shape", Value::Number(0.33))]),
                Distribution::weibull(ms(1), 0.33),
            ),
            (
                distribution("gamma", [("scale", text("1ms")), ("shape", Value::Integer(3))]),
                Distribution::gamma(ms(1), 3.0),
            ),
            (
                distribution("pareto", [("scale", text("1ms")), ("alpha", Value::Integer(2))]),
                Distribution::pareto(ms(1), 2.0, None),
            ),
            (
                distribution(
                    "pareto",
                    [("scale", text("1ms")), ("alpha", Value::Number(0.9)), ("cap", text("1s"))],
                ),
                Distribution::pareto(ms(1), 0.9, Some(ms(1_000))),
            ),
        ] {
            assert_eq!(written, meant.unwrap());
        }
    }

    #[test]
    fn what_makes_no_distribution_is_a_problem_of_its_key() {
        for (node, reason) in [
            (written("uniform", [("from", text("5ms")), ("to", text("1ms"))]), "before it begins at 5ms"),
            (
                written(
                    "pareto",
                    [("scale", text("5ms")), ("alpha", Value::Number(2.0)), ("cap", text("1ms"))],
                ),
                "`cap` is 1ms, below the `scale` of 5ms",
            ),
            (written("pareto", [("scale", text("1s")), ("alpha", Value::Number(1.0))]), "has no mean"),
            (written("lognormal", [("median", text("1s")), ("sigma", Value::Number(11.0))]), "10"),
            (written("gaussian", []), "gaussian"),
            (written("normal", [("mean", text("-1ms")), ("sd", text("1ms"))]), "-1ms"),
        ] {
            let problems = read::<DistributionSpec>(&node).unwrap_err().to_string();
            assert!(problems.contains(reason), "{problems} should say {reason}");
        }
    }

    fn empirical(text: &str, unit: Option<Unit>) -> Result<Distribution, DistributionSpecError> {
        read_by(text, Columns { unit, ..Columns::default() })
    }

    fn read_by(text: &str, columns: Columns) -> Result<Distribution, DistributionSpecError> {
        let (file, adjust) = ("rtt.csv".into(), Adjust::default());
        let spec = DistributionSpec::Empirical { file, columns, rtt: None, adjust };
        spec.build(&|path: &str| match path {
            "rtt.csv" => Ok(text.to_owned()),
            _ => Err("no such file".into()),
        })
    }

    #[test]
    fn samples_stand_in_the_column_that_holds_the_measurement() {
        let meant = Distribution::empirical(&[ms(1), ms(2), ms(4)]).unwrap();
        for text in [
            "1\n2\n4",
            "\u{feff}rtt,to\r\n1,x\r\n4,y\r\n2.0,z\r\n",
            "# ping\n\n4 a\n 2 b\n1\tc\n",
            // What pandas and R write before it; what follows it; what was lost.
            ",rtt\n0,1\n1,2\n2,4\n",
            ",0\n0,1\n1,4\n2,2\n",
            "\"rtt\"\n\"1\" 1\n\"2\" 4\n\"3\" 2\n",
            ",rtt\n3,1\n5,4\n17,2\n",
            "time;rtt;ttl\n1700000000;1;57\n1700000001;2,0;57\n1700000002;;57\n1700000003;4;57\n",
            "2024-01-31 10:54:00,1\n2024-01-31 10:54:01,2\n2024-01-31 10:54:02,4\n",
            "t_s\tlatency_us\n0.1\t1000\n0.2\t4000\n0.3\t2000\n",
            // Units.
            "1 ms\n2000 us\n0.004 s\n",
            "# Delays in microseconds\n1000\n2000\n4000",
            "Delays;\n\nsize;delay\nbytes;us\n64;1000\n64;4000\n65;2000\n",
            "PING a (10.0.0.1) 56(84) bytes of data.\n64 bytes from a: icmp_seq=1 ttl=57 time=1.00 ms\n\
             64 bytes from a: icmp_seq=2 ttl=57 time=4.00 ms\n64 bytes from a: icmp_seq=3 ttl=57 time=2.00 ms\n\n\
             --- a ping statistics ---\n3 packets transmitted, 3 received, 0% packet loss, time 2003ms\n\
             rtt min/avg/max/mdev = 1.0/2.3/4.0/1.2 ms\n",
        ] {
            assert_eq!(empirical(text, None), Ok(meant.clone()), "{text:?}");
        }
        assert_eq!(empirical("1e3\n2e3\n4e3", Some(Unit::Us)), Ok(meant.clone()));
        assert_eq!(empirical("0.001;\n.002;\n0.004;", Some(Unit::S)), Ok(meant.clone()));
        assert_eq!(empirical("1000000\n2000000\n4000000", Some(Unit::Ns)), Ok(meant.clone()));
        let sent = "sent,back\n1,5\n2,6\n4,7\n";
        for column in [ColumnName::Title("sent".into()), ColumnName::Position(1)] {
            assert_eq!(
                read_by(sent, Columns { column: Some(column), ..Columns::default() }),
                Ok(meant.clone())
            );
        }
        let halved = DistributionSpec::Empirical {
            file: "rtt.csv".into(),
            columns: Columns::default(),
            rtt: Some(true),
            adjust: Adjust::default(),
        };
        assert_eq!(halved.build(&|_: &str| Ok("rtt\n2\n4\n8\n".into())), Ok(meant));
    }

    #[test]
    fn decimal_commas_are_read_and_thousands_asked_about() {
        let meant =
            Distribution::empirical(&[Duration::from_micros(80_900), Duration::from_micros(81_250)]).unwrap();
        for text in
            ["80,9\n81,25", "rtt;to\n80,9;a\n81,25;b", "\"80,9\"\n\"81,25\"", "n\trtt\n1\t80,9\n2\t81,25"]
        {
            assert_eq!(empirical(text, None), Ok(meant.clone()), "{text:?}");
        }
        let by = |decimal| read_by("1,250\n2,500", Columns { decimal, ..Columns::default() });
        let (small, large) = ([1_250, 2_500].map(Duration::from_micros), [1_250, 2_500].map(ms));
        assert_eq!(by(Some(Decimal::Comma)), Ok(Distribution::empirical(&small).unwrap()));
        assert_eq!(by(Some(Decimal::Point)), Ok(Distribution::empirical(&large).unwrap()));
        assert!(by(None).unwrap_err().to_string().contains("`decimal = \"comma\"`"));
    }

    #[test]
    fn a_file_without_samples_is_refused_with_its_line() {
        for (text, error) in [
            ("", "rtt.csv, line 1: the file holds no number: found \"\""),
            ("rtt\n", "rtt.csv, line 1: the file holds no number: found \"rtt\""),
            (
                "rtt\n1\n\nx1\n",
                "rtt.csv, line 4: expected a number from 0 to 3153600000000 (ms), found \"x1\"",
            ),
            ("-1", "rtt.csv, line 1: expected a number from 0 to 3153600000000 (ms), found \"-1\""),
            ("1\ninf", "rtt.csv, line 2: expected a number from 0 to 3153600000000 (ms), found \"inf\""),
            ("1e13", "rtt.csv, line 1: expected a number from 0 to 3153600000000 (ms), found \"1e13\""),
            ("rtt\nabout 80.5\n81\n", "rtt.csv, line 2: expected a title or a number, found \"about 80.5\""),
            ("rtt\n\"#DIV/0!\"\n81\n", "rtt.csv, line 2: expected a title or a number, found \"#DIV/0!\""),
            ("~80\n81\n", "rtt.csv, line 1: expected a title or a number, found \"~80\""),
            ("infinity\n81\n", "rtt.csv, line 1: expected a title or a number, found \"infinity\""),
            (
                "seq,rtt\n1,80,9\n2,81,25\n3,79,5\n",
                "rtt.csv, line 2: this row has more cells than the titles: put numbers with a comma in quotes",
            ),
            (
                "min,max\n1,2\n2,5\n",
                "rtt.csv, line 1: the measurement may stand in several columns: say which, by the key `column` (found \
                 \"min\", \"max\")",
            ),
        ] {
            assert_eq!(empirical(text, None).unwrap_err().to_string(), error, "{text:?}");
        }
        let contradiction = empirical("rtt_us\n80000\n", Some(Unit::Ms)).unwrap_err().to_string();
        assert!(contradiction.contains("in us, but `unit` is ms"), "{contradiction}");
        let columns = Columns { column: Some(ColumnName::Title("rtt".into())), ..Columns::default() };
        let unknown = read_by("min,max\n1,2\n2,5\n", columns).unwrap_err().to_string();
        assert!(unknown.contains("no column \"rtt\": the table has \"min\", \"max\""), "{unknown}");
        let file = "x.csv".into();
        let columns = Columns::default();
        let elsewhere = DistributionSpec::Empirical { file, columns, rtt: None, adjust: Adjust::default() };
        assert_eq!(elsewhere.build(&no_files).unwrap_err().to_string(), "x.csv: there are no files");
    }

    proptest! {
        /// What is read as a setting is a distribution, so that nothing fails later.
        #[test]
        fn what_is_accepted_can_be_built(
            from in 0_u64..10, to in 0_u64..10, alpha in -1.0..5.0_f64, cap in proptest::option::of(0_u64..10),
        ) {
            let duration = |value: u64| text(&format!("{value}ms"));
            let uniform = written("uniform", [("from", duration(from)), ("to", duration(to))]);
            let mut pareto = vec![("scale", duration(from)), ("alpha", Value::Number(alpha))];
            pareto.extend(cap.map(|cap| ("cap", duration(cap))));
            let mut table = written("pareto", []);
            if let Value::Table(table) = &mut table.value {
                for (key, value) in pareto {
                    table.insert(key, Span::default(), Node::unwritten(value));
                }
            }
            for node in [uniform, table] {
                if let Ok(spec) = read::<DistributionSpec>(&node) {
                    prop_assert!(spec.build(&no_files).is_ok(), "{spec:?}");
                }
            }
        }
    }

    #[test]
    fn round_trips_are_no_latency_until_a_key_says_what_they_are() {
        let spec = |rtt| DistributionSpec::Empirical {
            file: "a".into(),
            columns: Columns::default(),
            rtt,
            adjust: Adjust::default(),
        };
        for text in
            ["rtt_ms\n8\n", "# rtt in ms\n8\n", "64 bytes from 10.0.0.1: icmp_seq=1 ttl=57 time=8 ms\n"]
        {
            let files = |_: &str| Ok(text.to_owned());
            let mean = |rtt| spec(rtt).build_one_way(&files).map(|built| built.mean());
            assert!(mean(None).unwrap_err().to_string().contains("say `rtt = true`"), "{text}");
            assert_eq!(
                [mean(Some(true)), mean(Some(false))],
                [4, 8].map(|millis| Ok(Duration::from_millis(millis)))
            );
            assert!(spec(None).build(&files).is_ok(), "a time of service may be a round trip");
        }
    }
}
