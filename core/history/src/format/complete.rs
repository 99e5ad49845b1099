//! What only all operations on registers together can show: that they lack something, or are of another model.

use super::cells::Cells;
use super::reading::Aside;
use crate::History;
use crate::record::{Fate, Kind, NONE, Row};
use crate::value::Id;

/// An operation that the history cannot be judged with.
#[derive(Debug)]
pub(super) struct Misfit {
    pub(super) row: usize,
    pub(super) message: &'static str,
}

/// What the operations on one key have.
#[derive(Clone, Copy, Debug, Default)]
struct Traits {
    has_versions: bool,
    has_conditions: bool,
    has_appends: bool,
    has_write_without_version: bool,
}

impl Cells {
    /// Refuses a history that could only be judged by leaving out what it says. If the caller has named the model, the
    /// kinds of the values do not matter.
    pub(super) fn check(&self, is_model_named: bool, aside: &mut Aside) -> Result<(), Misfit> {
        self.check_blank_writes()?;
        check_keys(&self.history, aside)?;
        if is_model_named { Ok(()) } else { check_kinds(&self.history) }
    }

    /// A write of `nil` removes the key. But where answers tell what was written, a write without one has no known value.
    fn check_blank_writes(&self) -> Result<(), Misfit> {
        for blank in &self.blank_writes {
            let row = &self.history.rows[blank.row as usize];
            let is_unknown = !blank.is_nil || (self.has_late_values && row.fate == Fate::Open);
            if row.is_delete && row.may_have_written() && is_unknown {
                let message = "this write has no `value`, in its call or in an answer";
                return Err(Misfit { row: blank.row as usize, message });
            }
        }
        Ok(())
    }
}

/// Conditions can be judged only if each write but a delete tells its version, and appends only on texts.
fn check_keys(history: &History, aside: &mut Aside) -> Result<(), Misfit> {
    let mut keys = vec![Traits::default(); history.keys()];
    for row in history.rows.iter().filter(|row| row.fate != Fate::Failed) {
        let key = &mut keys[row.key as usize];
        key.has_versions |= row.version != NONE;
        key.has_conditions |= row.kind == Kind::WriteIf;
        key.has_appends |= row.kind == Kind::Append;
        key.has_write_without_version |= row.has_written() && row.version == NONE;
    }
    for (number, row) in history.rows.iter().enumerate().filter(|(_, row)| row.fate != Fate::Failed) {
        let key = keys[row.key as usize];
        let is_text = |value: Id| value.is_text() || value == Id::ABSENT;
        let has_only_texts = match row.kind {
            Kind::Append => !history.texts.is_collection(row.value),
            _ => is_text(row.value) && row.found().is_none_or(is_text),
        };
        let message = if key.has_conditions && row.kind == Kind::Append {
            "an `if` cannot be judged on a key to which texts are appended"
        } else if key.has_conditions && row.has_written() && row.version == NONE && !row.is_delete {
            "this operation needs a `version`, because its key is written with `if`. `--ignore if` judges the \
             values alone"
        } else if key.has_appends && !has_only_texts {
            "texts are appended to this key, and this value is not a text"
        } else {
            continue;
        };
        return Err(Misfit { row: number, message });
    }
    let is_partial = |key: &&Traits| {
        key.has_versions && !key.has_conditions && (key.has_appends || key.has_write_without_version)
    };
    let partial = keys.iter().filter(is_partial).count() as u64;
    aside.add(
        partial,
        "key",
        "with appends or with writes that lack a version: there, versions only have to rise",
    );
    Ok(())
}

/// If clients write single values and read only collections, or the reverse, the history is one of a set, of a queue or of
/// something else that is not a register.
fn check_kinds(history: &History) -> Result<(), Misfit> {
    let is_collection = |row: &Row| history.texts.is_collection(row.value);
    let mut written = history.rows.iter().filter(|row| row.kind != Kind::Read && row.value != Id::ABSENT);
    let Some(writes_collections) = written.next().map(is_collection) else { return Ok(()) };
    let read = || {
        history.rows.iter().enumerate().filter(|(_, row)| row.has_read() && !history.is_initial(row.value))
    };
    let is_apart = written.all(|row| is_collection(row) == writes_collections)
        && read().all(|(_, row)| is_collection(row) != writes_collections);
    let message = if writes_collections {
        "all writes have lists, sets or maps, and no read returns one. If these are registers, pass `--model register`"
    } else {
        "all reads return lists, sets or maps, and no write has one. If these are registers, pass `--model register`"
    };
    match read().next() {
        Some((row, _)) if is_apart => Err(Misfit { row, message }),
        _ => Ok(()),
    }
}
