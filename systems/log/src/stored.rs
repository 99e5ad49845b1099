//! Reads a replicated log from the disks of a stopped cluster.

use std::path::Path;

use seedbed_core_log::{Record, StoredLog};
use seedbed_real::deploy::{StoredService, StoredVoters};
use seedbed_transport::store::StoreError;
use serde::de::DeserializeOwned;

/// The voters in the [newest log](newest_log), unless that is empty.
///
/// # Errors
/// The same as for [`newest_log`].
pub fn stored_voters<R: DeserializeOwned, E>(
    stored: &StoredService,
    of_log: fn(R) -> Option<Record<E>>,
) -> Result<Option<StoredVoters>, StoreError> {
    let log = newest_log(stored, of_log)?;
    Ok(log.as_ref().and_then(StoredLog::members).map(|members| StoredVoters {
        voters: members.voters.iter().copied().collect(),
        outgoing: members.outgoing.iter().copied().collect(),
    }))
}

/// The log that has all committed entries. `of_log` picks its records from those of the protocol.
///
/// # Errors
/// If a store cannot be read, and no other one has entries. Otherwise, such a store counts as a lost disk.
pub fn newest_log<R: DeserializeOwned, E>(
    stored: &StoredService,
    of_log: fn(R) -> Option<Record<E>>,
) -> Result<Option<StoredLog<E>>, StoreError> {
    let mut newest: Option<StoredLog<E>> = None;
    let mut failure = None;
    for store in stored.stores() {
        match read_log(&store, of_log) {
            Ok(log) if log.last() > newest.as_ref().map(StoredLog::last).unwrap_or_default() => {
                newest = Some(log)
            }
            Ok(_) => {}
            Err(error) => failure = Some(error),
        }
    }
    match failure {
        Some(error) if newest.is_none() => Err(error),
        _ => Ok(newest),
    }
}

fn read_log<R: DeserializeOwned, E>(
    store: &Path,
    of_log: fn(R) -> Option<Record<E>>,
) -> Result<StoredLog<E>, StoreError> {
    let records = StoredService::records(store)?.into_iter().filter_map(of_log).collect();
    let damaged = |what: &str| StoreError::Damaged { path: store.into(), what: what.into() };
    let log = StoredLog::of(records).ok_or_else(|| damaged("its log lacks entries"))?;
    if log.is_diverged() {
        return Err(damaged("its state differs from that of the other replicas"));
    }
    Ok(log)
}
