//! Nodes as processes of their own: the file that describes one node, the file that describes a cluster, and what
//! becomes of them.

mod address;
mod admission;
mod aliases;
mod api;
mod background;
mod backup;
pub mod certificates;
mod change;
mod cluster;
mod cluster_tls;
mod code;
pub(crate) mod duplicate;
pub(crate) mod embedded;
mod epoch;
mod first_versions;
mod flaws;
mod format;
mod health;
mod home;
mod keyring;
mod link_log;
pub(crate) mod local_node;
mod log;
mod log_file;
mod log_hook;
mod memory;
mod node;
pub(crate) mod node_backup;
pub(crate) mod open_reads;
mod operations;
pub(crate) mod owner;
pub(crate) mod placement;
mod policies;
mod ports;
pub mod private_files;
mod process;
pub(crate) mod programs;
mod reconfigure;
mod refusals;
mod restored;
mod returning;
mod runner;
mod running;
pub(crate) mod scenario_node;
mod serve;
mod service;
pub(crate) mod site;
mod stored;
pub(crate) mod written;

pub use address::{Address, AddressError};
pub use admission::{AdmissionError, JoinedNode, Joiner, way_to};
pub(crate) use backup::restore;
pub use backup::{BackupError, BackupInfo, CLOUD_BACKUP, Restored, backup, mark_store_restored};
pub use change::Change;
pub use cluster::{ClusterFile, ClusterPlan};
pub use epoch::EpochError;
pub use first_versions::record_first_versions;
pub use format::FormatError;
pub(crate) use home::USUAL_HOMES;
pub use home::{CREDENTIALS_SUFFIX, Home, HomeError, HomeLock, NodeFolder};
pub use log_hook::LogHook;
pub use node::{Api, DEFAULT_LOG_MAX, KEYS_MAX, LogLevel, MEMBERS_MAX, Member, NodeFile, NodePlan};
pub(crate) use operations::CLUSTER_KEY_PARAMETER;
pub use operations::{KeptParameter, Operations, Plain, Proxy, ProxyError, ServiceWatch};
pub use placement::NodeTable;
pub use process::{Process, ProcessParseError};
pub use seedbed_runner::signals::Signals;
pub use seedbed_transport::Limits;
pub use seedbed_transport::identity::{SecretKey, Token};
pub(crate) use serve::require_files_for_members;
pub use serve::{NodeRunner, ServeError};
pub use service::{Run, Service, ServiceTable};
pub use site::{CloudExtension, Site, extend_clouds};
pub use stored::{StoredService, StoredVoters};

// For `seedbed-embed`, and for the systems that run programs or form a cloud.
#[doc(hidden)]
pub use self::{
    duplicate::duplicate_warning,
    embedded::{
        Application, EmbeddedOptions, LogSink, NODE_FILE, create_cluster, serve_embedded, with_fixed_port,
    },
    open_reads::set_private_reads,
    owner::is_asked_to_stop,
    programs::{
        CLEANUPS, JobNeeds, LifeHooks, LocalPrograms, OfferPrograms, Program, ProgramHooks, ProgramJobs,
        ProgramList, ValueKind, write_programs,
    },
    site::drain,
};
