//! The work of tasks: a distribution, with the settings that distributions have everywhere.

use seedbed_contract::distribution::{Adjust, Distribution, DistributionSpec};
use seedbed_contract::settings::{Node, Problems, Setting, Shape, Value};
use seedbed_contract::{Dice, Duration};

/// The maximum random work, in nanoseconds.
const WORK_MAX: f64 = 1e18;

/// A distribution of the work of tasks.
#[derive(Clone, Debug, PartialEq)]
pub enum WorkDistribution {
    /// The same time for all tasks.
    Constant {
        /// The time.
        of: Duration,
    },
    /// A uniformly random time between two bounds.
    Uniform {
        /// The shortest time.
        from: Duration,
        /// The longest time.
        to: Duration,
    },
    /// An exponential distribution.
    Exponential {
        /// The mean.
        mean: Duration,
    },
    /// Any other distribution.
    Other(DistributionSpec),
}

impl From<DistributionSpec> for WorkDistribution {
    fn from(spec: DistributionSpec) -> Self {
        let is_plain = |adjust: &Adjust| *adjust == Adjust::default();
        match spec {
            DistributionSpec::Constant { value } => Self::Constant { of: value },
            DistributionSpec::Uniform { from, to, adjust } if is_plain(&adjust) => Self::Uniform { from, to },
            DistributionSpec::Exponential { mean, adjust } if is_plain(&adjust) => Self::Exponential { mean },
            other => Self::Other(other),
        }
    }
}

impl Setting for WorkDistribution {
    fn shape() -> Shape {
        DistributionSpec::shape()
    }

    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        DistributionSpec::read(node, problems).map(Self::from)
    }

    fn write(&self) -> Option<Value> {
        let adjust = Adjust::default();
        let spec = match self.clone() {
            Self::Constant { of } => DistributionSpec::Constant { value: of },
            Self::Uniform { from, to } => DistributionSpec::Uniform { from, to, adjust },
            Self::Exponential { mean } => DistributionSpec::Exponential { mean, adjust },
            Self::Other(spec) => spec,
        };
        spec.write()
    }
}

impl WorkDistribution {
    /// Draws a time. `table` is the distribution if it is none of the first three. The mathematical functions are from
    /// libm, so the result is the same on every machine.
    pub(crate) fn draw(&self, table: Option<&Distribution>, dice: &mut Dice<'_>) -> Duration {
        /// The number of parts for a uniform draw, offset by a half so that no draw is 0 or 1.
        const PARTS: u64 = 1 << 53;
        let nanos = match self {
            Self::Constant { of } => return *of,
            Self::Uniform { from, to } => return dice.within(*from..(*to + Duration::from_nanos(1))),
            Self::Exponential { mean } => {
                let even = (dice.below(PARTS) as f64 + 0.5) / PARTS as f64;
                -libm::log(even) * mean.as_nanos() as f64
            }
            Self::Other(_) => table.map_or(0, |table| table.draw(dice.below(u64::MAX))) as f64,
        };
        Duration::from_nanos(nanos.clamp(0.0, WORK_MAX) as u64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_contract::settings::{Span, Table, read};
    use seedbed_contract::{Keys, Life, NodeId};

    fn written<const N: usize>(keys: [(&str, Value); N]) -> WorkDistribution {
        let mut table = Table::default();
        for (key, value) in keys {
            table.insert(key, Span::default(), Node::unwritten(value));
        }
        let work: WorkDistribution = read(&Node::unwritten(Value::Table(table))).unwrap();
        assert_eq!(read::<WorkDistribution>(&Node::unwritten(work.write().unwrap())).unwrap(), work);
        work
    }

    fn text(text: &str) -> Value {
        Value::Text(text.into())
    }

    #[test]
    fn a_duration_is_a_constant() {
        assert_eq!(
            read::<WorkDistribution>(&Node::unwritten(text("3s"))).unwrap(),
            WorkDistribution::Constant { of: Duration::from_secs(3) }
        );
    }

    /// The mean of a gamma distribution is its shape times its scale.
    #[test]
    fn every_distribution_can_be_drawn() {
        let gamma =
            written([("distribution", text("gamma")), ("scale", text("2s")), ("shape", Value::Number(3.0))]);
        let WorkDistribution::Other(spec) = &gamma else { panic!("{gamma:?}") };
        let table = spec.build(&|_: &str| Err("there are no files".to_owned())).unwrap();
        let keys = Keys::from_seed(1);
        let draw = |step| {
            let mut dice = Dice::new(&keys, NodeId(0), Life(0), step);
            gamma.draw(Some(&table), &mut dice).as_secs_f64()
        };
        let mean = (0..10_000).map(draw).sum::<f64>() / 10_000.0;
        // Five standard errors of 12^(1/2) / 100.
        assert!((mean - 6.0).abs() < 0.18, "{mean}");
    }
}
