//! The systems that an embedded node can run.

use std::any::Any;

use seedbed_runner::registry::Registry;
use seedbed_transport::http::HostedNode;

/// What the nodes of a cluster run. Each system has a feature of its name.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum System {
    /// The protocol `documents`, for [collections](crate::Node::collection).
    #[cfg(feature = "documents")]
    Documents,
    /// The protocol `kv`, for [elections](crate::Node::election).
    #[cfg(feature = "kv")]
    Kv,
}

impl System {
    const ALL: &[Self] = &[
        #[cfg(feature = "documents")]
        Self::Documents,
        #[cfg(feature = "kv")]
        Self::Kv,
    ];

    pub(crate) fn of_protocol(protocol: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|system| system.protocol() == protocol)
    }

    pub(crate) const fn protocol(self) -> &'static str {
        match self {
            #[cfg(feature = "documents")]
            Self::Documents => "documents",
            #[cfg(feature = "kv")]
            Self::Kv => "kv",
        }
    }

    pub(crate) fn registry(self) -> Registry {
        match self {
            #[cfg(feature = "documents")]
            Self::Documents => seedbed_system_documents::register(Registry::default()),
            #[cfg(feature = "kv")]
            Self::Kv => seedbed_system_kv::register(Registry::default()),
        }
    }

    /// The `Handle` of a host that runs this system.
    pub(crate) fn handle(self, host: &HostedNode) -> Option<Box<dyn Any + Send + Sync>> {
        match self {
            #[cfg(feature = "documents")]
            Self::Documents => Some(Box::new(host.handle::<seedbed_core_documents::replica::Replica>()?)),
            #[cfg(feature = "kv")]
            Self::Kv => Some(Box::new(host.handle::<seedbed_core_kv::Kv>()?)),
        }
    }
}
