//! Parameters that take any distribution. A protocol draws from them with `Dice::draw`.

use seedbed_sort::ColdSort;

use super::{Adjust, Distribution, DistributionSpec, Files};
use crate::Duration;
use crate::settings::{Bytes, Field, Node, Problem, Problems, Setting, Shape, Span, Value};

/// A parameter from which a protocol can draw.
pub trait Random {
    /// What a draw gives.
    type Value;

    /// The value for 64 uniform random bits. Larger bits never give a smaller value.
    fn at(&self, uniform: u64) -> Self::Value;
}

/// A duration, or any distribution of durations: `"10ms"`, or `{ distribution = "exponential", mean = "10ms" }`.
#[derive(Clone, Debug)]
pub struct RandomDuration {
    spec: DistributionSpec,
    span: Span,
    /// `None` until the file of an empirical distribution has been read.
    built: Option<Distribution>,
}

impl RandomDuration {
    /// Makes one that always gives `value`.
    #[must_use]
    pub fn constant(value: Duration) -> Self {
        DistributionSpec::constant(value).into()
    }

    /// Makes the exponential distribution with this mean.
    #[must_use]
    pub fn exponential(mean: Duration) -> Self {
        DistributionSpec::Exponential { mean, adjust: Adjust::default() }.into()
    }

    /// The mean of the draws.
    #[must_use]
    #[track_caller]
    pub fn mean(&self) -> Duration {
        self.distribution().mean()
    }

    #[inline]
    #[track_caller]
    fn distribution(&self) -> &Distribution {
        self.built
            .as_ref()
            .expect("the distribution has valid parameters, and only a scenario reads its file")
    }
}

impl From<DistributionSpec> for RandomDuration {
    fn from(spec: DistributionSpec) -> Self {
        let built = spec.build(&|_: &str| Err(String::new())).ok();
        Self { spec, span: Span::default(), built }
    }
}

/// The place in a file does not count.
impl PartialEq for RandomDuration {
    fn eq(&self, other: &Self) -> bool {
        self.spec == other.spec
    }
}

impl Random for RandomDuration {
    type Value = Duration;

    #[inline]
    #[track_caller]
    fn at(&self, uniform: u64) -> Duration {
        Duration::from_nanos(self.distribution().draw(uniform))
    }
}

impl Setting for RandomDuration {
    fn shape() -> Shape {
        DistributionSpec::shape()
    }

    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        DistributionSpec::read(node, problems).map(|spec| Self { span: node.span, ..spec.into() })
    }

    fn write(&self) -> Option<Value> {
        match self.spec {
            DistributionSpec::Constant { value } => value.write(),
            _ => self.spec.write(),
        }
    }

    fn read_files(&mut self, files: &dyn Files, problems: &mut Problems) {
        if self.built.is_none() {
            let built = self.spec.build(files);
            self.built =
                built.map_err(|error| problems.push(Problem::new(self.span, error.to_string()))).ok();
        }
    }
}

/// A number, or any distribution of numbers: `4`, or `{ distribution = "pareto", scale = 1000, alpha = 1.2 }`. A size such as
/// `"1MB"` stands for its bytes. Draws are from 0 to 3 * 10^12, with six decimal places.
#[derive(Clone, Debug, PartialEq)]
pub struct RandomNumber(
    /// A number N is held as N milliseconds.
    RandomDuration,
);

const NANOS_PER_UNIT: f64 = 1e6;
const NUMBER_MAX: f64 = 3e12;
const NUMBER: Shape = Shape::Number { min: 0.0, max: NUMBER_MAX };

/// The keys of an empirical distribution that only make sense for durations.
const KEYS_OF_DURATIONS: [&str; 2] = ["unit", "rtt"];

impl RandomNumber {
    /// Makes one that always gives `value`.
    #[must_use]
    pub fn constant(value: f64) -> Self {
        Self(RandomDuration::constant(as_duration(value)))
    }

    /// Makes the exponential distribution with this mean.
    #[must_use]
    pub fn exponential(mean: f64) -> Self {
        Self(RandomDuration::exponential(as_duration(mean)))
    }

    /// The mean of the draws.
    #[must_use]
    #[track_caller]
    pub fn mean(&self) -> f64 {
        as_number(self.0.mean())
    }
}

fn as_duration(number: f64) -> Duration {
    Duration::from_nanos(libm::round(number * NANOS_PER_UNIT) as u64)
}

fn as_number(duration: Duration) -> f64 {
    duration.as_nanos() as f64 / NANOS_PER_UNIT
}

impl Random for RandomNumber {
    type Value = f64;

    #[inline]
    #[track_caller]
    fn at(&self, uniform: u64) -> f64 {
        as_number(self.0.at(uniform))
    }
}

impl Setting for RandomNumber {
    fn shape() -> Shape {
        let mut shape = DistributionSpec::shape();
        for fields in fields_of_each_kind(&mut shape) {
            fields.retain(|field| !KEYS_OF_DURATIONS.contains(&field.name.as_str()));
            for field in fields.iter_mut().filter(|field| matches!(field.shape, Shape::Duration { .. })) {
                field.shape = NUMBER;
                field.about = field.about.replace("duration", "number");
                field.default = field.default.as_ref().map(|_| "0".into());
            }
        }
        if let Shape::Either(forms) = &mut shape {
            forms[0] = NUMBER;
        }
        shape
    }

    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        let mut node = node.clone();
        if let Value::Table(table) = &mut node.value {
            if let Some(entry) =
                table.entries().iter().find(|it| KEYS_OF_DURATIONS.contains(&it.key.as_str()))
            {
                problems.push(Problem::new(entry.span, format!("plain numbers have no `{}`", entry.key)));
                return None;
            }
            if table.find("file").is_some() {
                table.insert("unit", node.span, Node::unwritten(Value::Text("ms".into())));
            }
        }
        let mut is_valid = true;
        change_quantities(&mut node, &mut |quantity| match read_number(quantity) {
            Ok(number) => quantity.value = Value::Text(as_duration(number).to_string()),
            Err(problem) => {
                problems.push(problem);
                is_valid = false;
            }
        });
        is_valid.then(|| RandomDuration::read(&node, problems))?.map(Self)
    }

    fn write(&self) -> Option<Value> {
        let mut node = Node::unwritten(self.0.write()?);
        change_quantities(&mut node, &mut |quantity| {
            if let Ok(duration) = crate::settings::read(quantity) {
                quantity.value = Value::Number(as_number(duration));
            }
        });
        if let Value::Table(table) = &mut node.value {
            KEYS_OF_DURATIONS.iter().for_each(|key| drop(table.remove(key)));
        }
        Some(node.value)
    }

    fn read_files(&mut self, files: &dyn Files, problems: &mut Problems) {
        self.0.read_files(files, problems);
    }
}

fn read_number(node: &Node) -> Result<f64, Problem> {
    let number = match &node.value {
        Value::Integer(number) => Some(*number as f64),
        Value::Number(number) => Some(*number),
        _ => crate::settings::read::<Bytes>(node).ok().map(|bytes| bytes.0 as f64),
    };
    number.filter(|number| (0.0..=NUMBER_MAX).contains(number)).ok_or_else(|| {
        Problem::new(node.span, format!("{} is not valid here", node.value))
            .expected(format!("a number from 0 to {NUMBER_MAX:e}, or a size such as \"1MB\""))
    })
}

/// The keys of each kind of distribution, in the shape of a [`DistributionSpec`].
fn fields_of_each_kind(shape: &mut Shape) -> Vec<&mut Vec<Field>> {
    match shape {
        Shape::Either(forms) => forms.iter_mut().flat_map(fields_of_each_kind).collect(),
        Shape::Table(fields) => {
            let kinds = fields.tagged.iter_mut().flat_map(|tagged| &mut tagged.variants);
            kinds.map(|kind| &mut kind.fields.plain).collect()
        }
        _ => Vec::new(),
    }
}

/// Changes each value of a written distribution that a [`DistributionSpec`] takes as a duration.
fn change_quantities(node: &mut Node, change: &mut dyn FnMut(&mut Node)) {
    let Value::Table(table) = &mut node.value else { return change(node) };
    let mut shape = DistributionSpec::shape();
    let fields = fields_of_each_kind(&mut shape).into_iter().flatten();
    let mut keys: Vec<&str> = fields
        .filter(|field| matches!(field.shape, Shape::Duration { .. }))
        .map(|field| field.name.as_str())
        .collect();
    keys.cold_sort();
    keys.dedup();
    for key in keys {
        table.find_mut(key).into_iter().for_each(&mut *change);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::{Table, read, with_files};

    fn table(keys: &[(&str, Value)]) -> Node {
        let mut table = Table::default();
        keys.iter()
            .for_each(|(key, value)| table.insert(key, Span::default(), Node::unwritten(value.clone())));
        Node::unwritten(Value::Table(table))
    }

    fn text(text: &str) -> Value {
        Value::Text(text.into())
    }

    /// The values at evenly spaced quantiles.
    fn draws<R: Random>(distribution: &R) -> Vec<R::Value> {
        const DRAWS: u64 = 100_000;
        (0..DRAWS).map(|draw| distribution.at(u64::MAX / DRAWS * draw)).collect()
    }

    #[test]
    fn draws_follow_the_written_distribution() {
        let wait: RandomDuration =
            read(&table(&[("distribution", text("exponential")), ("mean", text("2s"))])).unwrap();
        let longer = draws(&wait).into_iter().filter(|draw| *draw > Duration::from_secs(2)).count();
        assert!(longer.abs_diff(36_788) < 600, "{longer} draws, and not 1 / e of all");
        let pareto = [("distribution", text("pareto")), ("scale", text("1kB")), ("alpha", Value::Integer(2))];
        let size: RandomNumber = read(&table(&pareto)).unwrap();
        let larger = draws(&size).into_iter().filter(|draw| *draw > 2000.0).count();
        assert!(larger.abs_diff(25_000) < 600, "{larger} draws, and not a quarter of all");
        assert_eq!(read::<RandomNumber>(&Node::unwritten(size.write().unwrap())).unwrap(), size);
        assert_eq!(draws(&read::<RandomNumber>(&Node::unwritten(Value::Number(0.25))).unwrap())[0], 0.25);
    }

    #[test]
    fn samples_are_read_from_their_file_at_any_depth() {
        let empirical = table(&[("distribution", text("empirical")), ("file", text("sizes.txt"))]);
        let sizes: Vec<Option<RandomNumber>> = read(&Node::unwritten(Value::List(vec![empirical]))).unwrap();
        let missing = with_files(sizes.clone(), &|_: &str| Err("there is none".to_owned())).unwrap_err();
        assert!(missing.to_string().contains("sizes.txt"), "{missing}");
        let sizes = with_files(sizes, &|_: &str| Ok("10\n30\n".to_owned())).unwrap();
        assert!((sizes[0].as_ref().unwrap().mean() - 20.0).abs() < 0.01);
    }

    #[test]
    fn a_number_is_neither_negative_nor_a_duration() {
        for wrong in [Value::Integer(-1), Value::Number(f64::NAN), Value::Number(1e13), text("1s")] {
            let problems = read::<RandomNumber>(&Node::unwritten(wrong)).unwrap_err();
            assert!(problems.to_string().contains("a number from 0 to"), "{problems}");
        }
    }
}
