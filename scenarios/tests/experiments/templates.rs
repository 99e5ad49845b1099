//! The policies that `seedbed new --policy` writes in Rust, with their own tests and their scenarios.

use std::path::Path;

use seedbed::Check;
use seedbed_core_cache::policy::EvictionPolicy;
use seedbed_core_documents::policy::PeerPolicy;
use seedbed_core_files::policy::PlacementPolicy;
use seedbed_core_tasks::policy::{NodePolicy, QueuePolicy, TrustPolicy, WorkflowPolicy};
use seedbed_runner::run::Registry;

fn ours() -> Registry {
    seedbed_scenarios::run::Registry::ours().into()
}

macro_rules! templates {
    ($($kind:ident: $decides:ident in $path:literal,)*) => {$(
        #[path = $path]
        #[allow(dead_code, reason = "a call of its `register` would compile the system's engine once more")]
        mod $kind;

        #[test]
        fn $kind() {
            let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../framework/template/policy").join(stringify!($kind));
            let registry = |_| ours().with_policy::<dyn $decides, $kind::MyPolicy>();
            Check::of_file(&folder.join("scenario.toml"), registry).quick().set("policy", "my-policy").seeds(0..2);
        }
    )*};
}

templates! {
    node: NodePolicy in "../../../framework/template/policy/node/policy.rs",
    queue: QueuePolicy in "../../../framework/template/policy/queue/policy.rs",
    workflow: WorkflowPolicy in "../../../framework/template/policy/workflow/policy.rs",
    trust: TrustPolicy in "../../../framework/template/policy/trust/policy.rs",
    eviction: EvictionPolicy in "../../../framework/template/policy/eviction/policy.rs",
    placement: PlacementPolicy in "../../../framework/template/policy/placement/policy.rs",
    peer: PeerPolicy in "../../../framework/template/policy/peer/policy.rs",
}
