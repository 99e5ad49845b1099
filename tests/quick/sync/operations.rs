//! What clients do to documents, as data that the model can read, and as the JSON that replicas get.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;
use proptest::sample::select;
use proptest::strategy::Union;
use seedbed_contract::Json;
use seedbed_core_documents::{Deletes, DocumentId, FieldKind, Schema};

/// The `_id` of a document.
pub(crate) type Key = &'static str;
/// A JSON pointer. That of the whole document is empty.
pub(crate) type Path = &'static str;
/// Indexes of [`ELEMENTS`].
pub(crate) type Elements = BTreeSet<usize>;

/// A name and a UUID, which replicas store in different ways. There are only two, so that writes meet.
pub(crate) const KEYS: [Key; 2] = ["anna", "00000000-0001-7000-8000-000000000000"];
/// What sets may hold, in the order in which readers get it.
pub(crate) const ELEMENTS: [&str; 3] = ["9", "10", r#"{"k":1}"#];
/// Counters change in quarters, so that sums have decimals.
pub(crate) const QUARTERS: f64 = 4.0;

/// `/A` sorts before `_id`, and `/o` is a prefix of `/ox` without being its parent.
const REGISTERS: [Path; 2] = ["/A", "/ox"];
const NESTED: [Path; 5] = ["/o", "/o/x", "/o/y", "/o/x/p", "/o/x/q"];
const ATOMICS: [Path; 2] = ["/e", "/o/e"];
/// An enum, as serde writes it.
const VARIANTS: [&str; 4] = [r#""Idle""#, r#"{"Run":{"a":1}}"#, r#"{"Run":{"b":2}}"#, r#"{"Done":null}"#];
const COUNTERS: [Path; 2] = ["/n", "/o/n"];
const SETS: [Path; 2] = ["/s", "/o/s"];
const MULTI_VALUES: [Path; 2] = ["/m", "/o/m"];

#[derive(Clone, Debug)]
pub(crate) enum Operation {
    Put(Edits),
    Patch(Edits),
    Delete,
}

/// The edits of one write. No path is within another one.
pub(crate) type Edits = BTreeMap<Path, Edit>;

#[derive(Clone, Debug)]
pub(crate) enum Edit {
    /// `null` in a patch.
    Remove,
    /// The JSON of a scalar, an array or an atomic object.
    Assign(String),
    /// `{}`.
    EnsureObject,
    AddToCounter {
        quarters: i32,
    },
    SetCounter {
        quarters: i32,
    },
    ChangeSet {
        add: Elements,
        remove: Elements,
    },
    ReplaceSet(Elements),
    AssignMultiValue(String),
}

/// The fields that a case writes. Cases that keep to a few fields have far more conflicts than cases that write all (Groce et
/// al., "Swarm Testing", 2012).
#[derive(Clone, Copy, Debug)]
pub(crate) enum Focus {
    Registers,
    Objects,
    Counters,
    Sets,
    MultiValues,
    Everything,
}

impl Focus {
    pub(crate) const ALL: [Self; 6] =
        [Self::Registers, Self::Objects, Self::Counters, Self::Sets, Self::MultiValues, Self::Everything];
}

pub(crate) fn key() -> impl Strategy<Value = Key> {
    prop_oneof![3 => Just(KEYS[0]), 1 => Just(KEYS[1])]
}

pub(crate) fn deletes() -> impl Strategy<Value = Deletes> {
    select(&[Deletes::Win, Deletes::YieldToUpdates][..])
}

/// How often documents are deleted.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Mix {
    /// Documents live long, so that patches meet.
    Steady,
    /// Documents come and go.
    Churn,
}

pub(crate) fn operation(focus: Focus, mix: Mix) -> impl Strategy<Value = Operation> {
    let (patches, puts, deletions) = match mix {
        Mix::Steady => (16, 3, 1),
        Mix::Churn => (3, 2, 3),
    };
    prop_oneof![
        patches => edits(focus).prop_map(Operation::Patch),
        puts => edits(focus).prop_map(|edits| Operation::Put(for_put(edits))),
        deletions => Just(Operation::Delete),
    ]
}

pub(crate) fn edits(focus: Focus) -> impl Strategy<Value = Edits> {
    prop::collection::vec(edit(focus), 1..3).prop_map(without_overlaps)
}

/// The edits of a put after which each kind of field has something to lose.
pub(crate) fn every_field() -> Edits {
    let registers = ["/A", "/o/x/p", "/o/y"].map(|path| (path, Edit::Assign("0".to_owned())));
    let counters = COUNTERS.map(|path| (path, Edit::SetCounter { quarters: 4 }));
    let sets = SETS.map(|path| (path, Edit::ReplaceSet((0..ELEMENTS.len()).collect())));
    let multi_values = MULTI_VALUES.map(|path| (path, Edit::AssignMultiValue("0".to_owned())));
    registers.into_iter().chain(counters).chain(sets).chain(multi_values).collect()
}

fn edit(focus: Focus) -> BoxedStrategy<(Path, Edit)> {
    match focus {
        Focus::Registers => {
            let variant = select(&VARIANTS[..]).prop_map(|variant| Edit::Assign(variant.to_owned()));
            prop_oneof![(select(&REGISTERS[..]), register_edit()), of_schema(&ATOMICS, variant.boxed())]
                .boxed()
        }
        Focus::Objects => (select(&NESTED[..]), register_edit()).boxed(),
        Focus::Counters => of_schema(&COUNTERS, counter_edit().boxed()),
        Focus::Sets => of_schema(&SETS, set_edit().boxed()),
        Focus::MultiValues => of_schema(&MULTI_VALUES, value().prop_map(Edit::AssignMultiValue).boxed()),
        Focus::Everything => {
            let others = [Focus::Registers, Focus::Objects, Focus::Counters, Focus::Sets, Focus::MultiValues];
            Union::new(others.map(edit)).boxed()
        }
    }
}

/// The fields of the schema also change when they are removed, and with the object around them.
fn of_schema(paths: &'static [Path], edit: BoxedStrategy<Edit>) -> BoxedStrategy<(Path, Edit)> {
    prop_oneof![
        12 => (select(paths), edit),
        2 => (select(paths), Just(Edit::Remove)),
        1 => (Just("/o"), register_edit()),
    ]
    .boxed()
}

fn register_edit() -> impl Strategy<Value = Edit> {
    prop_oneof![
        4 => value().prop_map(Edit::Assign),
        4 => Just(Edit::Remove),
        1 => Just(Edit::EnsureObject),
    ]
}

fn counter_edit() -> impl Strategy<Value = Edit> {
    prop_oneof![
        3 => (-9..30).prop_map(|quarters| Edit::AddToCounter { quarters }),
        1 => (-9..30).prop_map(|quarters| Edit::SetCounter { quarters }),
    ]
}

fn set_edit() -> impl Strategy<Value = Edit> {
    let elements = || (0..1_usize << ELEMENTS.len()).prop_map(elements_of_bits);
    prop_oneof![
        elements().prop_map(|add| Edit::ChangeSet { add, remove: Elements::new() }),
        elements().prop_map(|remove| Edit::ChangeSet { add: Elements::new(), remove }),
        (elements(), elements()).prop_map(|(add, remove)| Edit::ChangeSet { add, remove }),
        elements().prop_map(Edit::ReplaceSet),
    ]
}

fn elements_of_bits(bits: usize) -> Elements {
    (0..ELEMENTS.len()).filter(|element| bits >> element & 1 == 1).collect()
}

/// A number or an array.
fn value() -> impl Strategy<Value = String> {
    (0..100_u8).prop_map(|number| if number < 80 { number.to_string() } else { format!(r#"["{number}"]"#) })
}

fn without_overlaps(drawn: Vec<(Path, Edit)>) -> Edits {
    let mut edits = Edits::new();
    for (path, edit) in drawn {
        if !edits.keys().any(|other| is_within(path, other) || is_within(other, path)) {
            edits.insert(path, edit);
        }
    }
    edits
}

/// In a put, `null` removes nothing. It is a value, which only ordinary fields take.
fn for_put(edits: Edits) -> Edits {
    let is_ordinary = |path| REGISTERS.contains(&path) || NESTED.contains(&path);
    let without_removal = |(path, edit)| match edit {
        Edit::Remove => is_ordinary(path).then(|| (path, Edit::Assign("null".to_owned()))),
        other => Some((path, other)),
    };
    edits.into_iter().filter_map(without_removal).collect()
}

/// The schema that gives the fields above their kinds.
pub(crate) fn schema(deletes: Deletes) -> Schema {
    let kinds =
        [(COUNTERS, FieldKind::Counter), (SETS, FieldKind::Set), (MULTI_VALUES, FieldKind::MultiValue)];
    let fields = kinds.into_iter().flat_map(|(paths, kind)| paths.map(|path| (path.parse().unwrap(), kind)));
    Schema::new(deletes, fields).unwrap().with_atomic(ATOMICS.map(|path| path.parse().unwrap())).unwrap()
}

pub(crate) fn id(key: Key) -> DocumentId {
    key.parse().unwrap()
}

/// The body of a put or a patch.
pub(crate) fn body(key: Key, edits: &Edits) -> Json {
    document(key, members(edits, ""))
}

/// A document with these members, each of the form `"name":value`.
pub(crate) fn document(key: Key, mut members: Vec<String>) -> Json {
    members.push(format!(r#""_id":"{key}""#));
    Json::parse(&object(&members)).unwrap()
}

fn members(edits: &Edits, parent: Path) -> Vec<String> {
    let value = |child: Path| edits.get(child).map_or_else(|| object(&members(edits, child)), Edit::text);
    children(parent, edits.keys().copied()).into_iter().map(|child| member(child, &value(child))).collect()
}

impl Edit {
    fn text(&self) -> String {
        match self {
            Self::Remove => "null".to_owned(),
            Self::Assign(value) | Self::AssignMultiValue(value) => value.clone(),
            Self::EnsureObject => "{}".to_owned(),
            Self::AddToCounter { quarters } => format!(r#"{{"$add":{}}}"#, number(*quarters)),
            Self::SetCounter { quarters } => number(*quarters),
            Self::ChangeSet { add, remove } => {
                format!(r#"{{"$add":{},"$remove":{}}}"#, array(add), array(remove))
            }
            Self::ReplaceSet(elements) => array(elements),
        }
    }
}

pub(crate) fn number(quarters: i32) -> String {
    (f64::from(quarters) / QUARTERS).to_string()
}

pub(crate) fn array(elements: &Elements) -> String {
    let texts: Vec<&str> = elements.iter().map(|element| ELEMENTS[*element]).collect();
    format!("[{}]", texts.join(","))
}

pub(crate) fn object(members: &[String]) -> String {
    format!("{{{}}}", members.join(","))
}

pub(crate) fn member(path: Path, value: &str) -> String {
    let (_, name) = path.rsplit_once('/').expect("a member has a parent");
    format!(r#""{name}":{value}"#)
}

/// Whether `path` is `outer`, or lies below it.
pub(crate) fn is_within(path: Path, outer: Path) -> bool {
    path.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// The objects around a path, from the outermost one, without the document itself.
pub(crate) fn ancestors(path: Path) -> impl Iterator<Item = Path> {
    path.match_indices('/').skip(1).map(move |(end, _)| &path[..end])
}

/// The members of `parent` through which these paths lead.
pub(crate) fn children(parent: Path, paths: impl Iterator<Item = Path>) -> BTreeSet<Path> {
    let below = paths.filter(|path| *path != parent && is_within(path, parent));
    below.map(|path| ancestors(path).find(|outer| outer.len() > parent.len()).unwrap_or(path)).collect()
}
