//! Locks. A lock is a register that is free or held, and each operation swaps the one for the other. Any client may release it.

use seedbed_sort::ColdSort;

use super::{Act, Operations};
use crate::History;
use crate::record::{Fate, Kind, NONE, Question, Told};
use crate::value::Id;
use crate::verdict::Verdict;

/// How a history shows the two swaps.
const SHOWN_AS: [(&str, &str); 2] =
    [("write held if it is free", "acquire"), ("write free if it is held", "release")];

pub(super) fn judge(all: &Operations) -> Verdict {
    let mut history = History::default();
    (history.texts, history.clock) = (all.texts.clone(), all.clock.clone());
    let [free, held] = ["free", "held"].map(|state| history.texts.verbatim(state));
    history.initial = Some(free);
    for row in &all.rows {
        let (before, value) = if row.act == Act::Acquire { (free, held) } else { (held, free) };
        let key = history.key(row.key);
        let number = history.begin(
            row.client,
            row.call,
            key,
            Question { kind: Kind::Swap, value, expected: before.0 },
        );
        if row.fate != Fate::Open {
            history.end(
                number,
                row.end,
                Told { fate: row.fate, value: Id::ABSENT, version: NONE, position: NONE },
            );
        }
    }
    history.rows.cold_sort_by_key(|row| row.call);
    let mut verdict = history.judge();
    if let Verdict::Violation(violation) = &mut verdict {
        violation.why = "no order of these operations acquires and releases the lock in turns".into();
        for shown in &mut violation.operations {
            shown.text =
                SHOWN_AS.iter().fold(shown.text.clone(), |text, (swap, name)| text.replace(swap, name));
        }
    }
    verdict
}
