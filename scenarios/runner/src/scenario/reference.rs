//! What a chart is compared with.

use std::collections::BTreeMap;

use seedbed_contract::settings;
use seedbed_contract::settings::{Node, Problems, Setting, Shape, Spanned, Value};

settings! {
    /// A curve to compare with: a value or a formula, or one value for each of some places along x.
    pub struct ReferenceSpec or Spanned<String> as ReferenceSpec::plain {
        /// The name in the legend. Default: the formula.
        pub label: String = String::new();
        /// The series to which it belongs: a value of the chart's `group`. Default: all.
        pub group: Option<Spanned<String>> = None;
        /// A value with its unit, a metric, or a formula.
        pub value: Option<Spanned<String>> = None;
        /// Values by their place along x: `{ "3" = "280 ms", "5" = "287 ms" }`. For `cdf`: shares by value.
        pub points: BTreeMap<String, Spanned<String>> = BTreeMap::new();
    }
    verify = ReferenceSpec::consistent;
}

impl ReferenceSpec {
    fn plain(value: Spanned<String>) -> Self {
        Self { value: Some(value), ..Self::default() }
    }

    fn consistent(&self) -> Result<(), (&'static str, String)> {
        match (&self.value, self.points.is_empty()) {
            (Some(_), false) => Err(("points", "cannot be combined with `value`".into())),
            (None, true) => Err(("value", "is missing: write a value, a formula, or `points`".into())),
            (None, false) if self.label.is_empty() => Err(("label", "is needed for `points`".into())),
            _ => Ok(()),
        }
    }

    /// Whether it is a mere text, which `charts.csv` can hold.
    pub(crate) fn short(&self) -> Option<&Spanned<String>> {
        self.value.as_ref().filter(|_| self.label.is_empty() && self.group.is_none())
    }
}

/// One value, or a list of them.
#[derive(Clone, Debug, PartialEq)]
pub struct Several<T>(pub Vec<T>);

impl<T> Default for Several<T> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T: Setting> Setting for Several<T> {
    fn shape() -> Shape {
        Shape::Either(vec![T::shape(), Vec::<T>::shape()])
    }

    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        match &node.value {
            Value::List(_) => Vec::read(node, problems).map(Self),
            _ => T::read(node, problems).map(|only| Self(vec![only])),
        }
    }

    fn write(&self) -> Option<Value> {
        self.0.write()
    }
}
