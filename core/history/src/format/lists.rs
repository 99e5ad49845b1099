//! Events of transactions that read lists and append to them.

use super::data::{Item, Kind};
use super::event::{Event, Stage, Step, Verb};
use super::meaning::id;
use super::shape::Keys;
use crate::lists::Told;
use crate::record::Fate;
use crate::value::Id;
use crate::{Transactions, hash};

/// What a call has asked for. The answer must agree with it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Call {
    pub(super) row: u32,
    verb: Verb,
    /// The key of an operation that is not a transaction.
    key: Id,
    has_reads: bool,
    /// A hash of the steps, without what they read.
    steps: u64,
}

/// Adds the transaction that a call or a whole operation asks for. `at` is the place of the event in the file.
pub(super) fn call(
    lists: &mut Transactions,
    event: &Event<'_>,
    keys: Keys,
    client: Id,
    at: u64,
) -> Result<Call, String> {
    refuse_marks(event)?;
    let verb = event.asked()?;
    let steps = steps(event, verb, keys)?;
    steps.iter().try_for_each(|step| keys.require(step))?;
    let row = lists.begin(client, at);
    let key = id(&mut lists.texts, steps.first().and_then(|step| step.key))?;
    let has_reads = steps.iter().any(|step| step.verb == Verb::Read);
    Ok(Call { row, verb, key, has_reads, steps: tell(lists, row, &steps, key, false)? })
}

/// Ends a transaction with its answer. A whole operation is its own answer.
pub(super) fn answer(
    lists: &mut Transactions,
    call: &Call,
    event: &Event<'_>,
    keys: Keys,
    at: u64,
) -> Result<(), String> {
    refuse_marks(event)?;
    match event.stage()? {
        Stage::Call | Stage::Unknown => {}
        Stage::Failed | Stage::Refused => lists.end(call.row, at, Fate::Failed),
        Stage::Done => {
            // The answer need not repeat what was appended.
            if call.has_reads || event.value.and_then(Item::some).is_some() {
                let steps = steps(event, event.verb()?.unwrap_or(call.verb), keys)?;
                if keys == Keys::Pairs {
                    steps.iter().try_for_each(|step| keys.require(step))?;
                }
                lists.retell(call.row);
                if tell(lists, call.row, &steps, call.key, true)? != call.steps {
                    return Err("this answer has different steps from the last call of its client".into());
                }
            }
            lists.end(call.row, at, Fate::Done);
        }
    }
    Ok(())
}

fn refuse_marks(event: &Event<'_>) -> Result<(), String> {
    let marks = [("if", event.condition), ("version", event.version), ("position", event.position)];
    match marks.iter().find(|(_, value)| value.is_some()) {
        Some((name, _)) => Err(format!("`{name}` cannot be judged on lists: `--ignore {name}` skips it")),
        None => Ok(()),
    }
}

/// The steps of a transaction. Any other operation is one step.
fn steps<'a>(event: &Event<'a>, verb: Verb, keys: Keys) -> Result<Vec<Step<'a>>, String> {
    if verb == Verb::Transaction { keys.steps(event) } else { Ok(vec![keys.step(event, verb)?]) }
}

/// Adds the steps to a transaction, and returns their hash. A step without a key is one on `usual_key`. What the steps
/// read counts if the transaction is done.
fn tell(
    lists: &mut Transactions,
    row: u32,
    steps: &[Step<'_>],
    usual_key: Id,
    is_done: bool,
) -> Result<u64, String> {
    let mut all = 0;
    for step in steps {
        let key = if step.key.is_some() { id(&mut lists.texts, step.key)? } else { usual_key };
        all = hash::mix(all ^ key.0);
        match step.verb {
            Verb::Append => {
                let value = id(&mut lists.texts, Some(step.value.ok_or("an append needs a value")?))?;
                all = hash::mix(all ^ !value.0);
                lists.step(row, key, Told::Append(value));
            }
            Verb::Read if !is_done => lists.step(row, key, Told::Read(None)),
            Verb::Read => {
                let list = step.value.filter(|value| matches!(value.kind(), Kind::List | Kind::Nil));
                let list = list.ok_or("a read returns a list, such as [1 2]")?;
                let values: Result<Vec<Id>, _> =
                    list.inner().map(|value| id(&mut lists.texts, Some(value))).collect();
                lists.step(row, key, Told::Read(Some(&values?)));
            }
            _ => return Err("only appends and reads can be judged on lists".into()),
        }
    }
    Ok(all)
}
