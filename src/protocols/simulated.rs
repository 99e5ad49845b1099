//! The built-in protocols of a program without the real engine. The crates of the systems need that engine, so the protocols are listed
//! here once more, and a test compares both lists.

#[cfg(not(all(feature = "real", unix)))]
use super::Registry;

macro_rules! protocols {
    ($($name:literal $(or $alias:literal)? => $protocol:ty,)*) => {
        #[cfg(not(all(feature = "real", unix)))]
        pub(super) fn add_built_in(registry: Registry) -> Registry {
            registry$(.with::<$protocol>($name)$(.with_alias($name, $alias))?)*
        }

        #[test]
        fn both_builds_have_the_same_protocols() {
            let ours = super::built_in();
            let registered: Vec<_> = ours.entries().map(|(name, entry)| (name, entry.about())).collect();
            assert_eq!(registered, [$(($name, <$protocol as seedbed_contract::Subject>::ABOUT)),*]);
            let aliases: Vec<_> = ours.names().filter_map(|name| Some((name, ours.alias(name)?))).collect();
            assert_eq!(aliases, [$($(($name, $alias),)?)*]);
        }

        #[test]
        fn each_probe_counts_the_cases_of_all_its_checks_and_conditions() {
            let uncounted = [$(($name, without_count::<$protocol>())),*];
            assert!(uncounted.iter().all(|(_, checks)| checks.is_empty()), "`Probe::cases` lacks {uncounted:?}");
        }
    };
}

/// The checks and conditions of a protocol whose cases neither its probe nor the runner counts.
#[cfg(test)]
fn without_count<P: seedbed_contract::Subject>() -> Vec<&'static str> {
    use seedbed_contract::settings::{Node, Table, Value};
    use seedbed_contract::{Probe, ready, settings};

    const NODES: u32 = 5;
    let of_runner = [
        ready::AGREEMENT,
        ready::ANSWERED,
        ready::CONVERGED,
        ready::LINEARIZABLE,
        ready::NO_GAPS,
        ready::ONE_LEADER_PER_TERM,
        ready::PROGRESS,
        ready::SAME_ENTRIES,
    ];
    let defaults: P::Settings = settings::read(&Node::unwritten(Value::Table(Table::default()))).unwrap();
    let probe = P::Probe::new(&P::config(&defaults, NODES).unwrap(), NODES);
    let own = P::checks().into_iter().chain(P::conditions()).filter(|check| !of_runner.contains(check));
    own.map(|check| check.name).filter(|name| probe.cases(name).is_none()).collect()
}

protocols! {
    "access" or "users" => seedbed_core_users::Access,
    "bully" => seedbed_core_elections::bully::Bully,
    "cache" => seedbed_core_cache::Cache,
    "chunks" => seedbed_core_published::chunks::Chunks,
    "distri" => seedbed_core_published::distri::Distri,
    "districloud" => seedbed_core_published::districloud::DistriCloud,
    "documents" => seedbed_core_documents::replica::Replica,
    "edges" => seedbed_core_published::edges::Edges,
    "files" => seedbed_core_files::Files,
    "kv" => seedbed_core_kv::Kv,
    "raft" => seedbed_core_elections::raft::Raft,
    "ring" => seedbed_core_elections::ring::Ring,
    "scheduler" or "tasks" => seedbed_core_tasks::cluster::Cluster,
    "services" or "functions" => seedbed_core_functions::FunctionNode,
    "swim" => seedbed_core_elections::swim::Swim,
}
