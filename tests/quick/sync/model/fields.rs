//! What a document holds after some writes.
//!
//! A write has *effects*, which depend on what its replica showed: setting a set from [1] to [1, 2] adds 2. An effect *stands* unless
//! another one undoes it. The document follows from the effects that stand.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_contract::Json;

use super::{Document, Write, WriteId, Writes};
use crate::operations::{
    Edit, Edits, Elements, Key, Path, ancestors, array, children, document, is_within, member, number, object,
};

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Effect {
    /// Last writer wins: undoes all effects with earlier stamps at its path and below, seen or not.
    Overwrite(Value),
    /// Changes a counter. Unless a [number](Value::Counter) stands, each change repeats those of its replica that it saw standing.
    Count {
        quarters: i32,
        repeats: Writes,
    },
    /// Makes a set, which may be empty.
    MakeSet,
    AddElement(usize),
    /// Undoes only the additions that it has seen.
    RemoveElement(usize),
    AddSibling(String),
    /// Undoes only the siblings that it has seen, at its path and below.
    RemoveSiblings,
}

impl Effect {
    /// Whether the effect puts something into the document.
    const fn is_content(&self) -> bool {
        !matches!(self, Self::Overwrite(Value::Absent) | Self::RemoveElement(_) | Self::RemoveSiblings)
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Value {
    Absent,
    Object,
    Json(String),
    /// The number of a counter. Each change of the latest creation that it has not seen counts, even an undone one.
    Counter {
        quarters: i32,
    },
}

/// An effect of a write.
#[derive(Clone, Copy)]
pub(super) struct Fact<'a> {
    write: WriteId,
    past: &'a Writes,
    creation: Option<WriteId>,
    pub(super) path: Path,
    pub(super) effect: &'a Effect,
}

impl Write {
    pub(super) fn facts(&self) -> impl Iterator<Item = Fact<'_>> {
        let (write, past, creation) = (self.stamp.into(), &self.past, self.creation);
        self.effects.iter().map(move |(path, effect)| Fact { write, past, creation, path, effect })
    }
}

impl Fact<'_> {
    fn undoes(&self, other: &Self) -> bool {
        let has_seen = || self.past.contains(&other.write);
        let is_stronger = match (self.effect, other.effect) {
            (Effect::Overwrite(_), _) => self.write > other.write,
            (Effect::RemoveElement(removed), Effect::AddElement(added)) => removed == added && has_seen(),
            (Effect::RemoveSiblings, Effect::AddSibling(_)) => has_seen(),
            _ => false,
        };
        is_stronger && is_within(other.path, self.path)
    }

    fn repeats(&self, other: &Self) -> bool {
        matches!(self.effect, Effect::Count { repeats, .. } if repeats.contains(&other.write))
            && self.path == other.path
    }
}

/// The content that stands, in the order of the stamps.
#[derive(Default)]
pub(super) struct Fields<'a> {
    standing: Vec<Fact<'a>>,
    /// All effects on the latest creation of the document.
    of_creation: Vec<Fact<'a>>,
}

impl<'a> Fields<'a> {
    pub(super) fn after(writes: impl Iterator<Item = &'a Write>) -> Self {
        let facts: Vec<Fact<'a>> = writes.flat_map(Write::facts).collect();
        let is_undone = |fact: &Fact<'a>| facts.iter().any(|other| other.undoes(fact));
        let is_repeated =
            |fact: &Fact<'a>| facts.iter().any(|other| other.repeats(fact) && !is_undone(other));
        let content = facts.iter().filter(|fact| fact.effect.is_content());
        let standing = content.filter(|fact| !is_undone(fact) || is_repeated(fact)).copied().collect();
        let creation = facts.iter().filter_map(|fact| fact.creation).max();
        Self {
            standing,
            of_creation: facts.iter().filter(|fact| fact.creation == creation).copied().collect(),
        }
    }

    pub(super) fn document(&self, key: Key) -> Document {
        let mut siblings: BTreeMap<String, Vec<Json>> = BTreeMap::new();
        for fact in self.standing.iter().rev() {
            if let Effect::AddSibling(value) = fact.effect {
                siblings.entry(fact.path.to_owned()).or_default().push(Json::parse(value).unwrap());
            }
        }
        siblings.retain(|_, values| values.len() > 1);
        Document { body: document(key, self.members("")), siblings }
    }

    fn members(&self, parent: Path) -> Vec<String> {
        let children = children(parent, self.standing.iter().map(|fact| fact.path));
        children.into_iter().map(|child| member(child, &self.value(child))).collect()
    }

    fn value(&self, path: Path) -> String {
        // A member that stands is later than any other value of its parent, which is therefore an object.
        if self.is_object(path) {
            return object(&self.members(path));
        }
        match self.at(path).last().map(|fact| fact.effect) {
            Some(Effect::Overwrite(Value::Json(value)) | Effect::AddSibling(value)) => value.clone(),
            Some(Effect::Count { .. } | Effect::Overwrite(Value::Counter { .. })) => number(self.count(path)),
            Some(Effect::MakeSet | Effect::AddElement(_)) => array(&self.elements(path)),
            other => unreachable!("{other:?} is not the content of a field"),
        }
    }

    fn at(&self, path: Path) -> impl Iterator<Item = &Fact<'a>> {
        self.standing.iter().filter(move |fact| fact.path == path)
    }

    fn within(&self, path: Path) -> impl Iterator<Item = &Fact<'a>> {
        self.standing.iter().filter(move |fact| is_within(fact.path, path))
    }

    fn is_object(&self, path: Path) -> bool {
        self.within(path).any(|fact| fact.path != path || *fact.effect == Effect::Overwrite(Value::Object))
    }

    fn count(&self, path: Path) -> i32 {
        let change =
            |fact: &Fact<'_>| if let Effect::Count { quarters, .. } = fact.effect { *quarters } else { 0 };
        let from_number = |number: &Fact<'_>| {
            let &Effect::Overwrite(Value::Counter { quarters }) = number.effect else { return None };
            let unseen = self
                .of_creation
                .iter()
                .filter(|fact| fact.path == path && !number.past.contains(&fact.write));
            Some(quarters + unseen.map(change).sum::<i32>())
        };
        self.at(path).find_map(from_number).unwrap_or_else(|| self.at(path).map(change).sum())
    }

    fn elements(&self, path: Path) -> Elements {
        let added = |fact: &Fact<'_>| {
            if let Effect::AddElement(element) = fact.effect { Some(*element) } else { None }
        };
        self.at(path).filter_map(added).collect()
    }
}

/// The effects of a put: it empties the document, and then patches it.
pub(super) fn put(edits: &Edits) -> Vec<(Path, Effect)> {
    let mut effects = vec![("", Effect::Overwrite(Value::Object))];
    effects.extend(Fields::default().patch(edits, |_| false));
    effects
}

impl Fields<'_> {
    /// The effects of a patch by a replica that shows these fields.
    pub(super) fn patch(&self, edits: &Edits, is_own: impl Fn(WriteId) -> bool) -> Vec<(Path, Effect)> {
        let mut effects = Vec::new();
        for (&path, edit) in edits {
            effects.extend(self.edit(path, edit, &is_own).into_iter().map(|effect| (path, effect)));
        }
        // RFC 7396: whatever a patch writes as an object is an object afterwards. Inner ones come first.
        let ensured =
            edits.iter().filter(|(_, edit)| matches!(edit, Edit::EnsureObject)).map(|(path, _)| *path);
        let objects: BTreeSet<Path> = edits.keys().flat_map(|path| ancestors(path)).chain(ensured).collect();
        for path in objects.into_iter().rev() {
            if !self.is_object(path) || !self.stays_object(path, edits, &effects) {
                effects.push((path, Effect::Overwrite(Value::Object)));
            }
        }
        effects
    }

    /// An object may exist only through its members, if they were written while another replica removed it.
    fn stays_object(&self, path: Path, edits: &Edits, effects: &[(Path, Effect)]) -> bool {
        let is_removed =
            |inner| edits.iter().any(|(outer, edit)| matches!(edit, Edit::Remove) && is_within(inner, outer));
        let standing = self.standing.iter().filter(|fact| !is_removed(fact.path)).copied().collect();
        let kept = Fields { standing, of_creation: Vec::new() };
        kept.is_object(path)
            || effects.iter().any(|(inner, effect)| is_within(inner, path) && effect.is_content())
    }

    fn edit(&self, path: Path, edit: &Edit, is_own: impl Fn(WriteId) -> bool) -> Vec<Effect> {
        let count = |quarters| {
            let counts = self.at(path).filter(|fact| matches!(fact.effect, Effect::Count { .. }));
            let repeats = counts.map(|fact| fact.write).filter(|write| is_own(*write)).collect();
            vec![Effect::Count { quarters, repeats }]
        };
        let change_set = |add: Elements, remove: Elements| {
            let is_new = self.at(path).all(|fact| *fact.effect != Effect::MakeSet);
            let changes =
                add.into_iter().map(Effect::AddElement).chain(remove.into_iter().map(Effect::RemoveElement));
            changes.chain(is_new.then_some(Effect::MakeSet)).collect()
        };
        match edit {
            // The removal of siblings spares concurrent ones, and the removal of nothing does nothing.
            Edit::Remove if self.within(path).all(|fact| matches!(fact.effect, Effect::AddSibling(_))) => {
                vec![Effect::RemoveSiblings]
            }
            Edit::Remove => vec![Effect::Overwrite(Value::Absent)],
            Edit::Assign(value) => vec![Effect::Overwrite(Value::Json(value.clone()))],
            Edit::EnsureObject => Vec::new(),
            Edit::AddToCounter { quarters } => count(*quarters),
            &Edit::SetCounter { quarters } => vec![Effect::Overwrite(Value::Counter { quarters })],
            Edit::ChangeSet { add, remove } => change_set(add - remove, remove.clone()),
            Edit::ReplaceSet(elements) => {
                let shown = self.elements(path);
                change_set(elements - &shown, &shown - elements)
            }
            Edit::AssignMultiValue(value) => vec![Effect::RemoveSiblings, Effect::AddSibling(value.clone())],
        }
    }
}
