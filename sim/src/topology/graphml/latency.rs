//! Where a GraphML text says how long links take: in an attribute, or in what yEd draws at them.

use roxmltree::Node;
use seedbed_contract::Duration;
use seedbed_contract::ordered::OrderedMap;

use super::{Attribute, Attributes, Declared, Source, drawn};
use crate::table::{Cell, ColumnName, Decimal, Unit, cell, is_round_trip, words};
use crate::topology::{LINKS_MAX, TopologyError, excerpt, expected, is_halved, latency};

/// Names of attributes with latencies, of which the first that a link has counts.
const NAMES: [&str; 4] = ["latency", "delay", "rtt", "ping"];
/// Names of attributes with lengths.
pub(super) const LENGTHS: [&str; 3] = ["length", "distance", "dist"];

/// Where the links of a map say how long they take.
#[derive(Debug, Default)]
pub(super) struct Sayings {
    /// The attributes with latencies, in lower case.
    titles: Vec<String>,
    numbers: Numbers,
    /// What is drawn at the links.
    drawn: Numbers,
    /// The unit of drawn numbers without one, if these are latencies.
    drawn_unit: Option<Unit>,
}

impl Sayings {
    /// Where the latencies come from, in words.
    pub(super) fn source(&self) -> String {
        match self.titles.as_slice() {
            [] if self.drawn.exist => "labels, lengths or coordinates".into(),
            [] => "lengths or coordinates".into(),
            titles => {
                titles.iter().map(|title| format!("{:?}", excerpt(title))).collect::<Vec<_>>().join(" or ")
            }
        }
    }
}

/// What the numbers of several links have in common.
#[derive(Clone, Copy, Debug, Default)]
struct Numbers {
    exist: bool,
    /// Whether some are numbers only with a decimal comma, or only with a decimal point.
    have_commas: bool,
    have_points: bool,
    /// Whether some differ from 0 and 1, which programs write for links without a weight.
    say_more: bool,
}

impl Numbers {
    fn add(&mut self, text: &str) {
        let by = |decimal| matches!(cell(text, Some(decimal)), Cell::Number(..));
        let (comma, point) = (by(Decimal::Comma), by(Decimal::Point));
        self.exist |= comma || point;
        self.have_commas |= comma && !point;
        self.have_points |= point && !comma;
        self.say_more |=
            (comma || point) && !text.parse().is_ok_and(|value: f64| value == 0.0 || value == 1.0);
    }

    /// Reads one of them. XML has decimal points, unless another number speaks for commas.
    fn cell(self, text: &str, key: Option<Decimal>) -> Cell {
        let own = match (self.have_commas, self.have_points) {
            (true, false) => Some(Decimal::Comma),
            (false, true) => Some(Decimal::Point),
            (false, false) if !text.contains(',') => Some(Decimal::Point),
            _ => None,
        };
        cell(text, key.or(own))
    }

    fn and(self, other: Self) -> Self {
        Self {
            exist: self.exist || other.exist,
            have_commas: self.have_commas || other.have_commas,
            have_points: self.have_points || other.have_points,
            say_more: self.say_more || other.say_more,
        }
    }
}

/// An attribute of links, with the first link that has it.
type Seen<'a> = OrderedMap<String, (Attribute<'a>, Numbers)>;

impl<'a> Source<'a> {
    /// Finds where the links say how long they take. `has_places` tells whether it could follow from coordinates.
    pub(super) fn sayings(
        &self,
        declared: &Declared<'a>,
        edges: impl Iterator<Item = Node<'a, 'a>>,
        has_places: bool,
    ) -> Result<Sayings, TopologyError> {
        let mut seen = Seen::new();
        let mut add = |attribute: Attribute<'a>| {
            let title = attribute.title.to_ascii_lowercase();
            seen.entry(title).or_insert((attribute, Numbers::default())).1.add(attribute.text);
        };
        declared.usual("edge").for_each(&mut add);
        let (mut drawings, mut units, mut bare) = (Numbers::default(), Vec::new(), None);
        for edge in edges.take(LINKS_MAX) {
            declared.own(edge).for_each(&mut add);
            let Some(text) = drawn(edge, "EdgeLabel") else { continue };
            match (cell(text, Some(Decimal::Point)), cell(text, Some(Decimal::Comma))) {
                (Cell::Number(_, Some(unit)), _) | (_, Cell::Number(_, Some(unit))) => units.push(unit),
                (Cell::Number(..), _) | (_, Cell::Number(..)) => bare = bare.or(Some((edge, text))),
                _ => continue,
            }
            drawings.add(text);
        }
        let titles = self.titles(&seen)?;
        let has_lengths = LENGTHS.iter().any(|name| seen.contains_key(*name));
        let is_open = titles.is_empty() && units.is_empty() && !has_lengths;
        if let Some((weight, _)) = seen.get("weight").filter(|(_, numbers)| is_open && numbers.say_more) {
            let title = weight.title;
            let problem = format!(
                "only the {title:?} of the links may say how long they take: say `column = {title:?}` if it does, or \
                 else remove it"
            );
            return Err(self.wrong(weight.element, problem));
        }
        // Numbers at links can also count cables, unless others there have a unit of time.
        let drawn_unit = match self.keys.columns.unit {
            Some(unit) if titles.is_empty() => Some(unit),
            _ => Some(Unit::Ms).filter(|unit| !units.is_empty() && units.iter().all(|other| other == unit)),
        };
        match bare {
            Some((edge, text)) if drawn_unit.is_none() && (!units.is_empty() || is_open && !has_places) => {
                let found = excerpt(text);
                Err(self.wrong(
                    edge,
                    format!("{found:?} has no unit of time: say which, such as `unit = \"ms\"`"),
                ))
            }
            _ => {
                let numbers = titles.iter().filter_map(|title| seen.get(title)).map(|(_, numbers)| *numbers);
                let numbers = numbers.reduce(Numbers::and).unwrap_or_default();
                Ok(Sayings { titles, numbers, drawn: drawings, drawn_unit })
            }
        }
    }

    /// The attributes with latencies: the one that the user names, those with a usual name, or the only other one
    /// whose title speaks of latencies.
    fn titles(&self, seen: &Seen<'a>) -> Result<Vec<String>, TopologyError> {
        let named = match &self.keys.columns.column {
            Some(ColumnName::Title(title)) => Some(title.trim().to_owned()),
            Some(ColumnName::Position(position)) => Some(position.to_string()),
            None => None,
        };
        if let Some(title) = named {
            let lower = title.to_ascii_lowercase();
            if seen.contains_key(&lower) {
                return Ok(vec![lower]);
            }
            let known: Vec<String> =
                seen.values().map(|(known, _)| format!("{:?}", excerpt(known.title))).take(20).collect();
            let known = if known.is_empty() { "none".to_owned() } else { known.join(", ") };
            let problem = format!("the links have no attribute {:?}: they have {known}", excerpt(&title));
            return Err(self.wrong(self.document.root_element(), problem));
        }
        let usual: Vec<String> =
            NAMES.iter().filter(|name| seen.contains_key(**name)).map(|name| (*name).to_owned()).collect();
        if !usual.is_empty() {
            return Ok(usual);
        }
        let is_latency = |title: &str| {
            words(title).iter().any(|word| NAMES.iter().any(|name| name.eq_ignore_ascii_case(word)))
        };
        let worded = || seen.iter().filter(|(_, (attribute, _))| is_latency(attribute.title));
        let numbers: Vec<_> = worded().filter(|(_, (_, numbers))| numbers.exist).collect();
        if let [_, (_, (second, _)), ..] = numbers.as_slice() {
            let names: Vec<String> = numbers
                .iter()
                .map(|(_, (known, _))| format!("{:?}", excerpt(known.title)))
                .take(10)
                .collect();
            let problem = format!(
                "the latency may stand in several attributes: say which, by `column = {}` (found {})",
                names[0],
                names.join(", ")
            );
            return Err(self.wrong(second.element, problem));
        }
        // One without any number is an error where a link has it.
        let one = numbers.first().copied().or_else(|| worded().next());
        Ok(one.map(|(title, _)| title.clone()).into_iter().collect())
    }

    /// The latency of a link, where the text says it.
    pub(super) fn measured(
        &self,
        edge: Node<'a, 'a>,
        attributes: &Attributes<'a>,
        sayings: &Sayings,
    ) -> Result<Option<Duration>, TopologyError> {
        let attribute = sayings.titles.iter().find_map(|title| attributes.get(title));
        if let Some(Attribute { title, element, text }) = attribute.copied() {
            let wrong = |problem: String| self.wrong(element, problem);
            let unit = match (self.keys.columns.unit, Unit::of_title(title)) {
                (Some(key), Some(said)) if key != said => {
                    return Err(wrong(format!("{title:?} is in {said}, but `unit` is {key}: remove `unit`")));
                }
                (key, said) => key.or(said).unwrap_or(Unit::Ms),
            };
            let speaks = Some(title).filter(|title| is_round_trip(title));
            let is_halved = is_halved(speaks, self.keys).map_err(wrong)?;
            let number = sayings.numbers.cell(text, self.keys.columns.decimal);
            if number != Cell::Missing {
                return self.time(element, text, number, unit, is_halved).map(Some);
            }
        }
        let Some(text) = drawn(edge, "EdgeLabel") else { return Ok(None) };
        let number = sayings.drawn.cell(text, self.keys.columns.decimal);
        let unit = match (number, sayings.drawn_unit) {
            (Cell::Number(_, Some(unit)), _) | (Cell::Number(_, None) | Cell::Ambiguous, Some(unit)) => unit,
            // `1,250 ms`
            (Cell::Ambiguous, None) if text.ends_with(char::is_alphabetic) => Unit::Ms,
            _ => return Ok(None),
        };
        self.time(edge, text, number, unit, self.keys.rtt == Some(true)).map(Some)
    }

    fn time(
        &self,
        element: Node<'a, 'a>,
        text: &str,
        number: Cell,
        unit: Unit,
        is_halved: bool,
    ) -> Result<Duration, TopologyError> {
        let time = match number {
            Cell::Number(value, own) => latency(value, own.unwrap_or(unit), is_halved),
            _ => None,
        };
        time.ok_or_else(|| {
            let found = excerpt(text);
            let problem = match number {
                Cell::Ambiguous => format!(
                    "the sign in {found:?} may stand before a fraction or between thousands: say `decimal = \"comma\"` \
                     or `decimal = \"point\"`"
                ),
                _ => format!("expected {}, found {found:?}", expected(unit)),
            };
            self.wrong(element, problem)
        })
    }
}
