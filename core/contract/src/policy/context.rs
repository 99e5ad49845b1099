//! What a policy may use besides its state and its input.

use super::{Measure, Meter, MeterReader, Policy, Scope};
use crate::{Dice, Findings, Keys, Life, Metric, NodeId, Time};

/// The clock, the dice and the metrics of one call of a policy.
#[derive(Debug)]
pub struct Context<'a> {
    /// The clock of the node, or of its log. Use it for intervals: its origin means nothing.
    pub now: Time,
    /// The only source of randomness that a policy may use.
    pub dice: Dice<'a>,
    pub(super) meter: &'a mut Meter,
}

impl Context<'_> {
    /// Adds to a metric that is declared with `Metric::total` or `Metric::number`.
    ///
    /// # Panics
    /// If [`measure`](Self::measure) fails.
    #[track_caller]
    pub fn add(&mut self, metric: &str, value: f64) {
        self.measure_or_panic(metric, Measure::Add, value);
    }

    /// Sets a metric that is declared with `Metric::number` or `Metric::series`.
    ///
    /// # Panics
    /// If [`measure`](Self::measure) fails.
    #[track_caller]
    pub fn set(&mut self, metric: &str, value: f64) {
        self.measure_or_panic(metric, Measure::Set, value);
    }

    /// Adds one value to a metric that is declared with `Metric::samples`.
    ///
    /// # Panics
    /// If [`measure`](Self::measure) fails.
    #[track_caller]
    pub fn sample(&mut self, metric: &str, value: f64) {
        self.measure_or_panic(metric, Measure::Sample, value);
    }

    /// Records a value for a policy in another language, which reports errors in its own way.
    ///
    /// # Errors
    /// The policy does not declare the metric for this use, or the value is not finite.
    pub fn measure(&mut self, metric: &str, how: Measure, value: f64) -> Result<(), String> {
        self.meter.record(metric, how, value)
    }

    #[track_caller]
    fn measure_or_panic(&mut self, metric: &str, how: Measure, value: f64) {
        if let Err(message) = self.measure(metric, how, value) {
            panic!("{message}");
        }
    }
}

/// Makes contexts for unit tests, as in `policy.choose(&task, &workers, &mut bench.context())`.
#[derive(Debug)]
pub struct Bench {
    /// The time of the next contexts.
    pub now: Time,
    keys: Keys,
    calls: u64,
    meter: Meter,
    reader: MeterReader,
    findings: Findings,
}

impl Bench {
    /// A bench for the policy `P`, with the dice of this seed.
    #[must_use]
    pub fn of<P: Policy>(seed: u64) -> Self {
        Self::new(&P::metrics(), seed)
    }

    /// A bench for a policy that declares these metrics.
    #[must_use]
    pub fn new(metrics: &[Metric], seed: u64) -> Self {
        Self {
            now: Time::ZERO,
            keys: Keys::from_seed(seed),
            calls: 0,
            meter: Meter::new("", metrics.into()),
            reader: MeterReader::default(),
            findings: Findings::default(),
        }
    }

    /// The context of the next call. Each has other draws.
    pub fn context(&mut self) -> Context<'_> {
        self.read_meter();
        self.calls += 1;
        let dice = Dice::new(&self.keys, NodeId(0), Life(0), self.calls);
        Context { now: self.now, dice, meter: &mut self.meter }
    }

    /// What the policy has measured so far.
    pub fn findings(&mut self) -> &Findings {
        self.read_meter();
        &self.findings
    }

    fn read_meter(&mut self) {
        self.reader.read(NodeId(0), Scope::Life, &self.meter, self.now, &mut self.findings);
    }
}
