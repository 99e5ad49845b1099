//! Counts the files that no cluster key of this node opens. That takes a listing of all files, so a large store caches the count.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use seedbed_core_files::cipher::opens_envelope;
use seedbed_core_files::{Answer, File, Listing, Query};
use seedbed_transport::http::Problem;
use tokio::sync::Semaphore;

use crate::content::{Api, ask};

/// The files of one query to the catalogue.
const PAGE: u32 = 1000;
/// The count in a store of several pages stays valid for N times as long as it took. So a console that polls every second
/// keeps the node busy for a small share of the time.
const VALID_TIMES: u32 = 50;

/// A process runs one store.
static LAST: Mutex<Option<Count>> = Mutex::new(None);
/// Held by the count that runs.
static TURN: Semaphore = Semaphore::const_new(1);

#[derive(Clone, Copy)]
struct Count {
    files: u64,
    valid_until: Instant,
}

fn last() -> MutexGuard<'static, Option<Count>> {
    LAST.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The result of the latest count, however old.
pub(super) fn last_count() -> Option<u64> {
    last().map(|count| count.files)
}

pub(crate) async fn count(api: Api) -> Result<u64, Problem> {
    let requested = Instant::now();
    let _turn = TURN.acquire().await;
    let known = *last();
    if let Some(count) = known.filter(|count| requested < count.valid_until) {
        return Ok(count.files);
    }
    let began = Instant::now();
    let mut files = 0;
    let mut pages = 0;
    let mut next = Some(String::new());
    while let Some(from) = next {
        let page = page(&api, from).await?;
        files += page.files.iter().filter(|(_, file)| !is_decryptable(&api, file)).count() as u64;
        pages += 1;
        next = page.next;
    }
    let lifetime = if pages > 1 { began.elapsed() * VALID_TIMES } else { Duration::ZERO };
    *last() = Some(Count { files, valid_until: began + lifetime });
    Ok(files)
}

pub(crate) async fn page(api: &Api, from: String) -> Result<Listing, Problem> {
    match ask(api, Query::List { prefix: String::new(), from, limit: PAGE, folders: false }).await? {
        Answer::Listing(page) => Ok(page),
        _ => Err(Problem::unexpected_reply()),
    }
}

pub(crate) fn is_decryptable(api: &Api, file: &File) -> bool {
    opens_envelope(&api.config().keys, &file.metadata.envelope)
}
