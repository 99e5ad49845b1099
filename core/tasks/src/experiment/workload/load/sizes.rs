//! Distributions of the sizes of `input` and `output`.

use seedbed_contract::distribution::{Distribution, DistributionError};
use seedbed_contract::settings::{Bytes, Node, Problems, Setting, Shape, Span, Table};
use seedbed_contract::{Dice, Duration, variants};

/// The keys of the frozen `Submissions` that may be a distribution in the place of one size.
const KEYS: [&str; 2] = ["input", "output"];

variants! {
    /// A distribution of sizes. Each task draws its own.
    enum SizeSpec by "distribution" {
        /// Any size between two bounds, with equal probability.
        Uniform {
            /// The lower bound.
            from: Bytes = Bytes(0);
            /// The upper bound.
            to: Bytes;
        }
        /// The normal distribution, conditioned on positive values.
        Normal {
            /// The mean of the unconditioned distribution.
            mean: Bytes;
            /// The standard deviation of the unconditioned distribution.
            sd: Bytes;
        }
        /// The lognormal distribution.
        Lognormal {
            /// The median.
            median: Bytes;
            /// The standard deviation of the logarithm.
            sigma: f64;
        }
        /// The exponential distribution.
        Exponential {
            /// The mean.
            mean: Bytes;
        }
        /// The Pareto distribution: larger than x with probability (scale / x)^alpha, conditioned on values up to the cap.
        Pareto {
            /// The lower bound.
            scale: Bytes;
            /// The exponent. Without a cap, it must be above 1.
            alpha: f64, in 0.001..=1_000.0;
            /// The upper bound.
            cap: Option<Bytes> = None;
        }
    }
    verify = SizeSpec::is_distribution;
}

impl SizeSpec {
    /// The distribution of durations in which a nanosecond stands for a byte.
    fn build(&self) -> Result<Distribution, DistributionError> {
        let nanos = |size: Bytes| Duration::from_nanos(size.0);
        match *self {
            Self::Uniform { from, to } => Distribution::uniform(nanos(from), nanos(to)),
            Self::Normal { mean, sd } => Distribution::normal(nanos(mean), nanos(sd)),
            Self::Lognormal { median, sigma } => Distribution::lognormal(nanos(median), sigma),
            Self::Exponential { mean } => Distribution::exponential(nanos(mean)),
            Self::Pareto { scale, alpha, cap } => Distribution::pareto(nanos(scale), alpha, cap.map(nanos)),
        }
    }

    fn is_distribution(&self) -> Result<(), (&'static str, String)> {
        match *self {
            Self::Uniform { from, to } if to < from => {
                Err(("to", format!("is {to}, below `from`, which is {from}")))
            }
            Self::Pareto { scale, cap: Some(cap), .. } if cap < scale => {
                Err(("cap", format!("is {cap}, below the `scale` of {scale}")))
            }
            _ => {
                self.build().map(drop).map_err(|error| ("distribution", format!("cannot be drawn: {error}")))
            }
        }
    }
}

/// The distributions of a workload, in the order of [`KEYS`].
#[derive(Clone, Debug, Default)]
pub(super) struct Sizes([Option<(SizeSpec, Distribution)>; 2]);

impl Sizes {
    /// Lets the keys of a table take a distribution, too.
    pub(super) fn allow_in(shape: &mut Shape) {
        let Shape::Table(fields) = shape else { return };
        for key in KEYS {
            let field = fields.find_mut(key).expect("a key of submissions");
            field.shape = Shape::Either(vec![Bytes::shape(), SizeSpec::shape()]);
        }
    }

    /// Removes the distributions from a table, and reads them.
    pub(super) fn take_from(table: &mut Table, problems: &mut Problems) -> Option<Self> {
        let mut sizes = Self::default();
        for (key, slot) in KEYS.into_iter().zip(&mut sizes.0) {
            if table.find(key).is_some_and(|node| node.table().is_some()) {
                let spec = SizeSpec::read(&table.remove(key)?, problems)?;
                *slot = Some((spec.clone(), spec.build().ok()?));
            }
        }
        Some(sizes)
    }

    pub(super) fn put_into(&self, table: &mut Table) {
        for (key, slot) in KEYS.into_iter().zip(&self.0) {
            if let Some(value) = slot.as_ref().and_then(|(spec, _)| spec.write()) {
                table.insert(key, Span::default(), Node::unwritten(value));
            }
        }
    }

    /// Whether `input` and `output` are drawn.
    pub(super) fn are_drawn(&self) -> [bool; 2] {
        self.0.each_ref().map(Option::is_some)
    }

    /// The input and the output of a task, as far as they are drawn.
    pub(super) fn draw(&self, dice: &mut Dice<'_>) -> [Option<Bytes>; 2] {
        self.0.each_ref().map(|slot| slot.as_ref().map(|(_, sizes)| Bytes(sizes.draw(dice.below(u64::MAX)))))
    }
}
