//! The sizes of `input` and `output`.

use seedbed_contract::distribution::{Distribution, DistributionError};
use seedbed_contract::settings::{Bytes, Node, Problems, Setting, Shape, Value};
use seedbed_contract::{Dice, Duration, variants};

/// The size of the data of tasks.
#[derive(Clone, Debug, PartialEq)]
pub enum Size {
    /// The same for all tasks.
    Fixed(Bytes),
    /// Each task draws its own. The distribution is built from the settings beside it.
    Drawn(SizeSpec, Distribution),
}

impl Size {
    pub(super) const fn is_zero(&self) -> bool {
        matches!(self, Self::Fixed(Bytes(0)))
    }

    pub(super) fn draw(&self, dice: &mut Dice<'_>) -> Bytes {
        match self {
            Self::Fixed(size) => *size,
            Self::Drawn(_, sizes) => Bytes(sizes.draw(dice.below(u64::MAX))),
        }
    }
}

impl Setting for Size {
    fn shape() -> Shape {
        Shape::Either(vec![Bytes::shape(), SizeSpec::shape()])
    }

    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        if node.table().is_none() {
            return Bytes::read(node, problems).map(Self::Fixed);
        }
        let spec = SizeSpec::read(node, problems)?;
        let sizes = spec.build().ok()?;
        Some(Self::Drawn(spec, sizes))
    }

    fn write(&self) -> Option<Value> {
        match self {
            Self::Fixed(size) => size.write(),
            Self::Drawn(spec, _) => spec.write(),
        }
    }
}

variants! {
    /// A distribution of sizes. Each task draws its own.
    pub enum SizeSpec by "distribution" {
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
