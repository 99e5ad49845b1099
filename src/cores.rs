//! What programs can name of the built-in protocols: their policies, and each protocol with its parameters, commands and replies.

/// The task scheduler.
pub mod scheduler {
    pub use seedbed_core_tasks::policy;

    /// The hubs and workers of a cluster.
    pub mod cluster {
        pub use seedbed_core_tasks::cluster::{
            Cluster, Command, Config, Load, Notice, Parameters, Query, Refusal, Reply,
        };
    }
}

/// Leader election and failure detection.
pub mod election {
    pub use seedbed_core_elections::{Command, Notice, Reply, bully, custom, policy, raft, ring, swim};
}

/// Database sync.
pub mod sync {
    pub use seedbed_core_documents::{DocumentId, Refusal, policy};

    /// One replica of the database.
    pub mod replica {
        pub use seedbed_core_documents::replica::{
            Command, Config, DocumentView, Load, Notice, Parameters, Replica, Reply,
        };
    }
}

/// Chunked storage.
pub mod objects {
    pub use seedbed_core_files::{
        Answer, Command, Config, Entry, FileError, Files, Load, Notice, Parameters, Query, Reply, policy,
    };
}

/// The model of a published store, with its flaws.
pub mod chunks {
    pub use seedbed_core_published::chunks::{
        Chunks, Command, Config, Load, Notice, Parameters, Refusal, Reply,
    };
}

/// The HTTP cache.
pub mod cache {
    pub use seedbed_core_cache::{Cache, Command, Config, Load, Notice, Parameters, Reply, policy};
}

/// A Raft log for any state machine, alone or embedded in a protocol.
pub mod replication {
    pub use seedbed_core_log::{
        CONDITIONS, Command, CommandOf, Config, Embedded, EmbedsLog, Group, GroupStatus, LogProbe, METRICS,
        MachineSubject, Message, MessageOf, Notice, Origin, Outcome, PROMISES, Parameters, ROLES, Record,
        Refusal, Stepped, Timer,
    };
}
