//! Conditional writes of keys. The entity tag of a key is its version, and a key has no time of modification.

use seedbed_core_kv::Answer;
use seedbed_transport::http::Problem;
use seedbed_transport::http::conditions::{ATTEMPTS_MAX, Conditions, Simple, Validators, contended};

/// The version of a key that does not exist.
const ABSENT: u64 = 0;
/// A version that no key has.
const UNREACHED: u64 = u64::MAX;

/// Writes if the conditions hold. `write` passes its argument on to the store, as the version that the key must have.
///
/// If the key has another version, the store names it, and the conditions are judged for that one. So the attempts follow
/// from the request and the store's answers alone. A request that is repeated under its `Idempotency-Key` makes the same
/// attempts, and gets the remembered answer to each.
pub(super) async fn write_if<F: Future<Output = Result<Answer, Problem>>>(
    conditions: &Conditions,
    write: impl Fn(Option<u64>) -> F,
) -> Result<Answer, Problem> {
    if conditions.simple::<u64>() == Some(Simple::Anything) {
        return write(None).await;
    }
    let mut guesses = conditions.versions().chain([ABSENT]).collect::<Vec<u64>>();
    guesses.retain(|version| check(conditions, *version).is_ok());
    let mut expected = guesses.first().copied().unwrap_or(UNREACHED);
    for _ in 0..ATTEMPTS_MAX {
        match write(Some(expected)).await? {
            Answer::Conflict { version } => {
                check(conditions, version)?;
                expected = version;
            }
            answer => return Ok(answer),
        }
    }
    Err(contended())
}

fn check(conditions: &Conditions, version: u64) -> Result<(), Problem> {
    conditions.check_write((version != ABSENT).then(|| Validators::of_version(version)).as_ref())
}
