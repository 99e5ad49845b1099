//! What a replica shows, as a function of the writes that it knows. It follows the rules of `docs/cores/merging.md`, and shares nothing
//! with the store or with `model/`.

use std::collections::{BTreeMap, BTreeSet};

/// The numbers of some writes. A later write has a greater number, and a later stamp.
pub(super) type Known = BTreeSet<usize>;
/// The register `a` and the number `n`.
pub(super) type Fields = BTreeMap<String, i64>;

/// Each put sets `n` to this.
pub(super) const PUT_COUNT: i64 = 100;

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Kind {
    Plain,
    Counting,
    /// It has the counter, too.
    Yielding,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Op {
    /// Writes `a` and `n`.
    Put,
    /// Writes `b`.
    Patch,
    /// Removes `a`.
    Null,
    /// Adds 1 to `n`.
    Add,
    Delete,
    Create(Kind),
    Drop,
}

#[derive(Clone, Debug)]
struct Write {
    op: Op,
    /// A life of a replica.
    writer: usize,
    past: Known,
    /// The write that began its life; none if updates win.
    life: Option<usize>,
    /// Whether it has removed `a`.
    removes: bool,
    /// If updates win: the latest put that had found no document, or a later deletion of the collection, as far as it knew.
    creation: Option<usize>,
    /// Whether it is a put that knows `n` to be a counter.
    sets_counter: bool,
    /// If it is an addition, the sum of its writer for `n` since the latest put.
    total: Option<i64>,
    /// Whether it has added to a plain number.
    continues_number: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Spec(Vec<Write>);

impl Spec {
    /// The number of the next write.
    pub(super) fn next(&self) -> usize {
        self.0.len()
    }

    fn latest(&self, known: &Known, is_wanted: impl Fn(&Write) -> bool) -> Option<usize> {
        known.iter().copied().rfind(|write| is_wanted(&self.0[*write]))
    }

    /// The latest creation counts, unless a deletion is later.
    pub(super) fn schema(&self, known: &Known) -> Option<Kind> {
        match self.0[self.latest(known, |write| matches!(write.op, Op::Create(_) | Op::Drop))?].op {
            Op::Create(kind) => Some(kind),
            _ => None,
        }
    }

    /// The writes of the life that began last, as far as they have outlived the deletions of the collection.
    fn of_life(&self, known: &Known) -> (Option<usize>, Known) {
        let dropped = self.latest(known, |write| write.op == Op::Drop);
        let is_left = |number: &usize| {
            let write = &self.0[*number];
            !matches!(write.op, Op::Create(_) | Op::Drop) && write.life.or(Some(*number)) > dropped
        };
        let left: Known = known.iter().copied().filter(is_left).collect();
        let life = left.iter().filter_map(|write| self.0[*write].life).max();
        (life, left.into_iter().filter(|write| self.0[*write].life == life).collect())
    }

    /// The creation to which the additions of a document without a life must belong.
    fn creation(&self, known: &Known) -> Option<usize> {
        let (life, writes) = self.of_life(known);
        let created = writes.iter().filter_map(|write| self.0[*write].creation).max();
        created.max(self.latest(known, |write| write.op == Op::Drop)).filter(|_| life.is_none())
    }

    /// The latest total of each writer since the latest put.
    fn totals(&self, writes: &Known) -> BTreeMap<usize, i64> {
        let since = writes.range(self.latest(writes, |write| write.op == Op::Put).unwrap_or(0)..);
        since.filter_map(|write| Some((self.0[*write].writer, self.0[*write].total?))).collect()
    }

    /// The latest put, if it has set a counter.
    fn number_of_counter(&self, writes: &Known) -> Option<&Write> {
        self.latest(writes, |write| write.op == Op::Put)
            .map(|put| &self.0[put])
            .filter(|put| put.sets_counter)
    }

    /// The document, even if its collection is deleted.
    pub(super) fn document(&self, known: &Known) -> Option<Fields> {
        let (_, writes) = self.of_life(known);
        let is_deletion = |write: &&usize| self.0[**write].op == Op::Delete;
        let is_deleted = |write: &usize| {
            writes
                .iter()
                .filter(is_deletion)
                .any(|deletion| deletion == write || self.0[*deletion].past.contains(write))
        };
        if writes.iter().all(is_deleted) {
            return None;
        }
        let put = self.latest(&writes, |write| write.op == Op::Put);
        let since: Known = writes.range(put.unwrap_or(0)..).copied().collect();
        let totals = self.totals(&writes);
        let (has_number, added) = match self.number_of_counter(&writes) {
            // The latest number replaces all that its write had seen. Each other addition to the same creation counts, whether
            // earlier or later.
            Some(put) => {
                let counts = |write: &&Write| write.op == Op::Add && write.creation == self.creation(known);
                (
                    true,
                    (&writes - &put.past).iter().map(|write| &self.0[*write]).filter(counts).count() as i64,
                )
            }
            None => {
                let is_continued =
                    totals.is_empty() || since.iter().any(|write| self.0[*write].continues_number);
                (put.is_some() && is_continued, totals.values().sum())
            }
        };
        let count = added + if has_number { PUT_COUNT } else { 0 };
        let fields = [
            ("a", put.filter(|_| self.latest(&since, |write| write.removes).is_none()).map(|put| put as i64)),
            ("b", self.latest(&since, |write| write.op == Op::Patch).map(|patch| patch as i64)),
            ("n", (has_number || !totals.is_empty()).then_some(count)),
        ];
        Some(fields.into_iter().filter_map(|(name, value)| Some((name.into(), value?))).collect())
    }

    /// What else a replica may show. A life defeats the writes that have none, and a later deletion of the collection that discards
    /// this life does not bring them back. So those that have not seen that deletion may be gone, depending on the order of merges.
    pub(super) fn documents_after_defeats(&self, known: &Known) -> Vec<Option<Fields>> {
        let Some(dropped) = self.latest(known, |write| write.op == Op::Drop) else { return Vec::new() };
        let (life, left) = self.of_life(known);
        let has_discarded_life =
            known.iter().any(|write| self.0[*write].life.is_some() && !left.contains(write));
        let is_exposed =
            |write: &usize| life.is_none() && has_discarded_life && !self.0[*write].past.contains(&dropped);
        let mut remains = vec![known.clone()];
        for write in left.into_iter().filter(is_exposed) {
            remains.extend(remains.clone().into_iter().map(|known| &known - &Known::from([write])));
        }
        remains[1..].iter().map(|known| self.document(known)).collect()
    }

    /// Whether a replica takes this write. An addition without any counter is plain JSON, and is left out.
    pub(super) fn accepts(&self, known: &Known, op: Op) -> bool {
        let (schema, exists) = (self.schema(known), self.document(known).is_some());
        match op {
            Op::Create(_) => schema.is_none(),
            Op::Drop | Op::Put => schema.is_some(),
            Op::Add if schema == Some(Kind::Plain) => {
                let (_, writes) = self.of_life(known);
                exists && (self.number_of_counter(&writes).is_some() || !self.totals(&writes).is_empty())
            }
            Op::Patch | Op::Null | Op::Add | Op::Delete => schema.is_some() && exists,
        }
    }

    /// Adds an accepted write to the history, and to what its replica knows.
    pub(super) fn write(&mut self, known: &mut Known, writer: usize, op: Op) {
        let (schema, shown) = (self.schema(known), self.document(known));
        let (life, writes) = self.of_life(known);
        let totals = self.totals(&writes);
        let begins_life = (op == Op::Delete || op == Op::Put && shown.is_none())
            && (schema != Some(Kind::Yielding) || life.is_some());
        let has = |field: &str| shown.as_ref().is_some_and(|shown| shown.contains_key(field));
        let life = if begins_life { Some(self.next()) } else { life };
        let creates = op == Op::Put && shown.is_none() && life.is_none();
        let write = Write {
            op,
            writer,
            past: known.clone(),
            life,
            removes: op == Op::Null && has("a"),
            creation: if creates {
                Some(self.next())
            } else {
                self.creation(known).filter(|_| life.is_none())
            },
            sets_counter: op == Op::Put && schema != Some(Kind::Plain),
            total: (op == Op::Add).then(|| totals.get(&writer).unwrap_or(&0) + 1),
            continues_number: op == Op::Add
                && totals.is_empty()
                && has("n")
                && self.number_of_counter(&writes).is_none(),
        };
        known.insert(self.next());
        self.0.push(write);
    }
}
