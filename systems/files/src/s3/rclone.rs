//! Tells rclone the MD5 of an object whose entity tag is none: a multipart object, or a file that was written without an MD5.
//!
//! rclone asks for the head of such an object, and looks for its own metadata `md5chksum`. Without that, it compares only sizes,
//! and reports no difference. So its first request makes the node read the object, and keep the MD5 in the envelope. The tag, the
//! version and the time stay, so other clients see no change, and never wait.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use axum::http::{HeaderMap, Method};
use data_encoding::BASE64;
use md5::{Digest, Md5};
use seedbed_core_files::Entry;
use tokio::sync::{OnceCell, Semaphore};

use super::attributes::{Object, set};
use super::{Call, Result};
use crate::content::reading::Reader;
use crate::content::{Api, ask, compute, internal};

/// Where rclone looks for the MD5, in Base64.
const METADATA: &str = "x-amz-meta-md5chksum";
/// The kept header with the same text. It is no user metadata, which a client might copy to other content.
const COMPUTED: &str = "x-seedbed-md5";
/// The objects that a node reads at a time. rclone checks as many by default.
const READS_MAX: usize = 8;

/// The objects that a node is reading for their MD5.
pub(super) struct Computations {
    /// By [`File::object`](seedbed_core_files::File::object). Repeated requests wait for the same result.
    running: Mutex<HashMap<u64, Weak<OnceCell<String>>>>,
    turns: Semaphore,
}

impl Default for Computations {
    fn default() -> Self {
        Self { running: Mutex::default(), turns: Semaphore::new(READS_MAX) }
    }
}

impl Computations {
    fn result_for(&self, object: u64) -> Arc<OnceCell<String>> {
        let mut running = self.running.lock().unwrap_or_else(PoisonError::into_inner);
        running.retain(|_, result| result.strong_count() > 0);
        let result = running.get(&object).and_then(Weak::upgrade).unwrap_or_default();
        running.insert(object, Arc::downgrade(&result));
        result
    }
}

/// Adds the MD5 to the headers of an object, if rclone asks and would lack it.
pub(super) async fn add_md5(call: &Arc<Call>, object: &Object, headers: &mut HeaderMap) -> Result<()> {
    let is_rclone = call.head.header("user-agent").is_some_and(|agent| agent.starts_with("rclone/"));
    if !is_rclone || object.description.attributes.parts.is_none() || headers.contains_key(METADATA) {
        return Ok(());
    }
    if let Some(md5) = headers.get(COMPUTED).cloned() {
        headers.insert(METADATA, md5);
    } else if call.head.method == Method::HEAD {
        // In a task of its own, because a large object takes longer than rclone waits for one attempt.
        let task = tokio::spawn(compute_once(Arc::clone(call), object.clone()));
        set(headers, METADATA, task.await.map_err(internal)??);
    }
    Ok(())
}

async fn compute_once(call: Arc<Call>, object: Object) -> Result<String> {
    let computations = &call.gateway.md5_computations;
    let result = computations.result_for(object.file.object);
    let compute = async || {
        let _turn = computations.turns.acquire().await;
        let md5 = read_md5(call.api(), &object).await?;
        // A store that takes no writes still answers. The next request then reads the object again.
        let _ = keep(call.api(), call.head.name(), object, &md5).await;
        Ok(md5)
    };
    result.get_or_try_init(compute).await.cloned()
}

async fn read_md5(api: &Api, Object { file, first_parts, description }: &Object) -> Result<String> {
    let mut reader =
        Reader::new(api.clone(), description.key, file, first_parts.clone(), 0..file.metadata.size);
    let mut md5 = Md5::new();
    while let Some(bytes) = reader.next().await? {
        md5 = compute(bytes.len(), move || Ok(md5.chain_update(bytes))).await?;
    }
    Ok(BASE64.encode(&md5.finalize()))
}

/// It has no effect if the file was replaced or renamed meanwhile.
async fn keep(api: &Api, name: String, object: Object, md5: &str) -> Result<()> {
    let Object { file, mut description, .. } = object;
    description.attributes.keep_header(COMPUTED, md5);
    let envelope = description.seal(api, file.metadata.size)?.envelope;
    ask(api, Entry::Rewrap(vec![(name, file.version, envelope)])).await?;
    Ok(())
}
