//! The part of a cluster's verdict that concerns its keys: whether they have room.

use seedbed_core_kv::{KEY_MAX, Kv, VALUE_MAX};
use seedbed_transport::http::verdict::Verdict;
use seedbed_transport::http::{ApiState, BoxFuture, HostedNode};

/// A store of keys should have room for the largest entry, with its overhead. A tiny one needs one in this many bytes free.
const FREE: u64 = (VALUE_MAX + 2 * KEY_MAX) as u64;
const FREE_SHARE: u64 = 4;

/// The lack of room in this service, as sentences that follow the name of its node. None for other protocols.
pub async fn shortage(name: &str, service: &HostedNode) -> Option<String> {
    let handle = service.handle::<Kv>()?;
    let limit = ApiState::internal(handle.clone()).config().rules.size;
    let me = service.about.node;
    // The replica of a former member is out of date.
    let size =
        handle.inspect(move |log: &Kv| log.members().contains(me).then(|| log.machine().size())).await??;
    (limit.saturating_sub(size) < FREE.min(limit / FREE_SHARE)).then(|| {
        format!("has a full service: {name} holds {size} of {limit} bytes. Delete keys, or raise its parameter `size`.")
    })
}

/// The trouble of a store that is a cluster of its own.
pub(crate) fn examine(service: &HostedNode) -> BoxFuture<'_, Option<Verdict>> {
    Box::pin(async {
        let shortage = shortage(&service.about.protocol, service).await?;
        Some(Verdict::warning(format!("{} {shortage}", service.about.name)))
    })
}
