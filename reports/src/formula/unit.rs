//! Units of formulas: what is measured, by powers of time and size, and how people read it.

use crate::quantity::{Dimension, Quantity};

/// The unit of a value. Plain numbers may have a name, too, such as `machines`.
#[derive(Clone, Debug, PartialEq)]
pub struct Unit {
    name: String,
    /// How many base units make one of it.
    factor: f64,
    /// Powers of seconds and of bytes.
    time: i8,
    size: i8,
}

impl Default for Unit {
    fn default() -> Unit {
        Unit { name: String::new(), factor: 1.0, time: 0, size: 0 }
    }
}

impl Unit {
    /// The unit of a column; one that is not known is the name of a plain number.
    pub fn named(name: &str) -> Unit {
        let known = Quantity::parse(&format!("1{name}")).map(|one| Unit::of(&one));
        // Existing checks and references compare metrics in bytes per second with plain numbers.
        let known = known.filter(|unit| !unit.name.ends_with("B/s"));
        known.unwrap_or_else(|| Unit { name: name.into(), ..Unit::default() })
    }

    /// The unit of a quantity as it was written.
    pub fn of(quantity: &Quantity) -> Unit {
        let (time, size) = match quantity.dimension {
            Dimension::Number => (0, 0),
            Dimension::Time => (1, 0),
            Dimension::Size => (0, 1),
            Dimension::Rate => (-1, 1),
        };
        let factor = quantity.factor / Unit::per_base(quantity.dimension);
        Unit { name: quantity.unit.into(), factor, time, size }
    }

    /// A quantity's value in seconds, bytes, or bytes per second.
    pub fn base(quantity: &Quantity) -> f64 {
        quantity.base / Unit::per_base(quantity.dimension)
    }

    /// Rates are written in bits, sizes in bytes.
    fn per_base(dimension: Dimension) -> f64 {
        if dimension == Dimension::Rate { 8.0 } else { 1.0 }
    }

    /// The unit that is `times` as large.
    pub(crate) fn multiple(&self, name: &str, times: f64) -> Unit {
        Unit { name: name.into(), factor: self.factor * times, ..*self }
    }

    /// What follows a number, such as `ms`.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// A value in base units as it is written in this unit.
    pub fn shown(&self, base: f64) -> f64 {
        base / self.factor
    }

    /// A value of this unit in base units.
    pub fn in_base(&self, shown: f64) -> f64 {
        shown * self.factor
    }

    /// Whether it counts or compares, and measures neither time nor size.
    pub(crate) fn is_plain(&self) -> bool {
        (self.time, self.size) == (0, 0)
    }

    /// Whether values of both can be added.
    pub fn is_like(&self, other: &Unit) -> bool {
        (self.time, self.size) == (other.time, other.size)
    }

    /// Whether an axis of this unit can show values of another.
    ///
    /// # Errors
    /// Why not, and what settles it.
    pub fn accepts(&self, other: &Unit) -> Result<(), String> {
        match (self.is_like(other), other.is_plain()) {
            (true, _) => Ok(()),
            (false, true) => {
                Err(format!("this is a plain number, but y is in {0}: multiply it by `1 {0}`", self.name))
            }
            (false, false) => Err(format!("this is {}, but y is {}", other.kind(), self.kind())),
        }
    }

    /// The end of an axis of this unit. A number without a unit is in this one.
    ///
    /// # Errors
    /// If the text is not a number of this kind, or has no place on a logarithmic axis.
    pub fn limit(&self, text: &str, is_log: bool) -> Result<f64, String> {
        let quantity = Quantity::parse(text);
        let quantity =
            quantity.ok_or_else(|| format!("expected a number such as `0.5` or `2 s`, found `{text}`"))?;
        let own = Unit::of(&quantity);
        let value = match quantity.unit {
            "" => quantity.base,
            _ if own.is_like(self) => self.shown(Unit::base(&quantity)),
            _ => return Err(format!("`{text}` is {}, but the axis shows {}", own.kind(), self.kind())),
        };
        match is_log && value <= 0.0 {
            true => Err(format!("a logarithmic axis needs a value above zero, found `{text}`")),
            false => Ok(value),
        }
    }

    /// What it measures, in words.
    pub fn kind(&self) -> String {
        match (self.time, self.size) {
            (0, 0) => "a plain number".into(),
            (1, 0) => "a time".into(),
            (0, 1) => "a size".into(),
            (-1, 1) => "a rate".into(),
            _ => format!("a value in {}", self.name),
        }
    }

    pub(super) fn common(&self, other: &Unit) -> Result<Unit, String> {
        match self.is_like(other) {
            true => Ok(self.clone()),
            false => Err(format!("{} and {} cannot be added or compared", self.kind(), other.kind())),
        }
    }

    pub(super) fn times(&self, other: &Unit) -> Unit {
        match (self.is_plain(), other.is_plain()) {
            (true, true) if self.name.is_empty() => other.clone().counted(),
            (_, true) if other.name.is_empty() || !self.is_plain() => self.clone().counted(),
            (true, true) => Unit::default(),
            (true, false) => other.clone(),
            _ => Unit::standard(self.time.saturating_add(other.time), self.size.saturating_add(other.size)),
        }
    }

    pub(super) fn over(&self, other: &Unit) -> Unit {
        match other.is_plain() {
            true if other.name.is_empty() || !self.is_plain() => self.clone().counted(),
            _ => Unit::standard(self.time.saturating_sub(other.time), self.size.saturating_sub(other.size)),
        }
    }

    /// A share of something is not itself a percentage.
    fn counted(self) -> Unit {
        if self.name == "%" { Unit::default() } else { self }
    }

    /// Seconds, bytes and their powers.
    fn standard(time: i8, size: i8) -> Unit {
        let power = |unit: &str, power: i8| match power {
            0 => String::new(),
            1 => unit.to_owned(),
            more => format!("{unit}^{more}"),
        };
        let join = |time: i8, size: i8| {
            let parts = [power("B", size), power("s", time)];
            parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("·")
        };
        let above = join(time.max(0), size.max(0));
        let below = join((-time).max(0), (-size).max(0));
        let name = match (above.as_str(), below.as_str()) {
            (_, "") => above,
            ("", _) => format!("1/{below}"),
            _ => format!("{above}/{below}"),
        };
        Unit { name, factor: 1.0, time, size }
    }
}
