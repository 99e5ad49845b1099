//! The file of the first node of a cloud.

use anyhow::Result;
use seedbed_contract::settings::Value;
use seedbed_core_files as files;
use seedbed_real::deploy::{Address, Api, Limits, LogLevel, Member, NodeFile, ServiceTable};
use seedbed_runtime::http::Cloud;
use seedbed_runtime::identity::PublicKey;

use crate::files::{SCHEDULER, has_parameter, service_with, set_parameter};

/// What all nodes of a cloud have in common.
#[derive(Default)]
pub(crate) struct Shared {
    pub(crate) name: String,
    pub(crate) services: ServiceTable,
    pub(crate) limits: Limits,
    pub(crate) faults: bool,
}

impl Shared {
    /// The file of the first node with any address and key, for checks. Nothing listens there.
    pub(crate) fn example_node(self) -> Result<NodeFile> {
        Ok(self.first_node(&Address::new("127.0.0.1", 1)?, PublicKey([1; 32])))
    }

    /// The file of a node that is the only member, and the only voter, until others join.
    pub(super) fn first_node(self, address: &Address, key: PublicKey) -> NodeFile {
        let Self { name, mut services, limits, faults } = self;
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
        NodeFile {
            cluster: name.into(),
            epoch: 1,
            node: 0.into(),
            name: None,
            protocol: String::from(Cloud::PROTOCOL).into(),
            params: None,
            service: services,
            key: "key".into(),
            data: "data".into(),
            listen: address.clone(),
            api: Api::default(),
            member: vec![Member {
                index: 0.into(),
                address: address.clone(),
                keys: vec![key.to_string().into()],
                voter: true,
            }],
            limits,
            record: None,
            faults,
            log: LogLevel::Info,
        }
    }
}
