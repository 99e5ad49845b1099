//! The registry of a program without the real engine. The crates of the systems need that engine, so the protocols are listed
//! here once more, and a test compares both lists.

use super::Registry;

macro_rules! protocols {
    ($($name:literal $(or $alias:literal)? => $protocol:ty,)*) => {
        #[cfg(not(all(feature = "real", unix)))]
        impl Registry {
            /// Our own protocols.
            #[must_use]
            pub fn ours() -> Self {
                Self::default()$(.with::<$protocol>($name)$(.register(|it| it.with_alias($name, $alias)))?)*
            }

            /// Knows one more; a name given before means this one from now on.
            #[must_use]
            pub fn with<P: seedbed_core::contract::Subject>(self, name: &'static str) -> Self {
                Self(self.0.with::<P>(name))
            }
        }

        #[test]
        fn both_builds_have_the_same_protocols() {
            let ours = Registry::ours();
            let registered: Vec<_> = ours.entries().map(|(name, entry)| (name, entry.about())).collect();
            assert_eq!(registered, [$(($name, <$protocol as seedbed_core::contract::Subject>::ABOUT)),*]);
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
fn without_count<P: seedbed_core::contract::Subject>() -> Vec<&'static str> {
    use seedbed_core::contract::settings::{self, Node, Table, Value};
    use seedbed_core::contract::{Probe, ready};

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
    "access" or "users" => seedbed_core::access::Access,
    "bully" => seedbed_core::election::bully::Bully,
    "cache" => seedbed_core::cache::Cache,
    "chunks" => seedbed_core::chunks::Chunks,
    "distri" => seedbed_core::distri::Distri,
    "districloud" => seedbed_core::districloud::DistriCloud,
    "documents" => seedbed_core::sync::replica::Replica,
    "edges" => seedbed_core::edges::Edges,
    "files" => seedbed_core::objects::Files,
    "kv" => seedbed_core::kv::Kv,
    "raft" => seedbed_core::election::raft::Raft,
    "ring" => seedbed_core::election::ring::Ring,
    "scheduler" or "tasks" => seedbed_core::scheduler::cluster::Cluster,
    "services" or "functions" => seedbed_core::services::FunctionNode,
    "swim" => seedbed_core::swim::Swim,
}
