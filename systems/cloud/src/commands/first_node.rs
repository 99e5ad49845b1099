//! The file of the first node of a cloud.

use anyhow::Result;
use seedbed_contract::settings::{Bytes, Value};
use seedbed_core_files as files;
use seedbed_real::deploy::{Address, ClusterPlan, DEFAULT_LOG_MAX, Limits, Member, NodeFile, ServiceTable};
use seedbed_transport::identity::PublicKey;

use crate::files::{SCHEDULER, has_parameter, service_with, set_parameter};

/// The settings that the first node takes from a cluster file or a backup.
pub(crate) struct Shared {
    pub(crate) name: String,
    pub(crate) services: ServiceTable,
    pub(crate) limits: Limits,
    pub(crate) faults: bool,
    pub(crate) private_reads: bool,
    pub(crate) record_max: Option<Bytes>,
    pub(crate) log_max: Bytes,
}

impl Shared {
    /// The defaults, without services.
    pub(crate) fn named(name: String) -> Self {
        Self {
            name,
            services: ServiceTable::default(),
            limits: Limits::default(),
            faults: false,
            private_reads: true,
            record_max: None,
            log_max: DEFAULT_LOG_MAX,
        }
    }

    pub(crate) fn of_cluster(plan: &ClusterPlan) -> Self {
        let ClusterPlan { name, file, .. } = plan.clone();
        Self {
            name,
            services: file.service,
            limits: file.limits,
            faults: file.faults,
            private_reads: file.private_reads,
            record_max: file.record_max,
            log_max: file.log_max,
        }
    }

    /// The file of the first node with any address and key, for checks. Nothing listens there.
    pub(crate) fn example_node(self) -> Result<NodeFile> {
        Ok(self.first_node(&Address::new("127.0.0.1", 1)?, PublicKey([1; 32])))
    }

    /// The file of a node that is the only member, and the only voter, until others join.
    pub(super) fn first_node(self, address: &Address, key: PublicKey) -> NodeFile {
        let Self { name, mut services, limits, faults, private_reads, record_max, log_max } = self;
        if let Some(files) = service_with(&mut services, files::NAME) {
            set_parameter(files, "growing", Some(Value::Bool(true)));
        }
        if let Some(tasks) = service_with(&mut services, SCHEDULER) {
            set_parameter(tasks, "replicas", None);
            set_parameter(tasks, "any_hub", Some(Value::Bool(true)));
            if !has_parameter(tasks, "hubs_compute") {
                set_parameter(tasks, "hubs_compute", Some(Value::Bool(true)));
            }
        }
        let member = Member {
            index: 0.into(),
            address: address.clone(),
            keys: vec![key.to_string().into()],
            voter: true,
        };
        NodeFile {
            service: services,
            limits,
            faults,
            private_reads,
            record_max,
            log_max,
            ..NodeFile::new(&name, 0, address.clone(), vec![member])
        }
    }
}
