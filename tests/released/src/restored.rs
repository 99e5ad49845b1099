//! The impls of release 231e01b that release 8175fd0 lacks, by the paths of 231e01b.

use seedbed_core::contract::{Context, Embeds, Machine};
use seedbed_core::replication::Group;
use seedbed_core::scheduler::cluster;
use seedbed_core::{cache, objects, services};

fn protocols_embed_their_logs() {
    fn embeds<P: Embeds<Group<M>, Slot = ()>, M: Machine>() {}

    embeds::<cache::Cache, cache::Purges>();
    embeds::<objects::Files, objects::Catalogue>();
    #[allow(deprecated, reason = "this is the name in 231e01b")]
    embeds::<services::Services, services::Directory>();
    embeds::<cluster::Cluster, cluster::ReplicatedHub>();
}

/// The compiler infers the inner protocol from the only impl, so a second impl would break this.
fn the_log_is_inferred(cx: &mut Context<'_, cache::Cache>) {
    cx.embed((), |_| {});
}
