//! `seedbed ask`: a command for a node.

use anyhow::Context;
use clap::Args;
use seedbed_runner::registry::Registry;
use seedbed_transport::http::rest::escaped;
use serde_json::Value;

use super::client::Endpoint;
use super::{Done, Verdict, print, service_names};

/// Send a node a command as JSON, and print the reply.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed ask --api http://127.0.0.1:7100 --token-file .seedbed/elections/token '\"WhoLeads\"'

Exit codes:
  0  the node replied
  1  the node is down, or did not reply in time
  2  the command is invalid, or the node cannot be reached")]
pub(super) struct Ask {
    #[command(flatten)]
    endpoint: Endpoint,
    /// In a cloud: the service that gets the command.
    #[arg(long, value_name = "NAME")]
    service: Option<String>,
    /// The command, as JSON. Its form depends on the protocol of the node.
    #[arg(value_name = "JSON")]
    command: String,
}

impl Ask {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let command: Value = serde_json::from_str(&self.command).with_context(|| {
            format!(
                "`{}` is not valid JSON; write a string in double quotes inside single quotes: '\"WhoLeads\"'",
                self.command
            )
        })?;
        let client = self.endpoint.client()?;
        let query = match &self.service {
            Some(name) => {
                format!("?service={}", escaped(&service_names::resolve(&self.endpoint, name, registry)?))
            }
            None => String::new(),
        };
        match client.post(&format!("/api/v1/commands{query}"), &command) {
            Ok(reply) => {
                print(&format!("{reply}\n"))?;
                Ok(Verdict::Holds)
            }
            Err(refused) if refused.status.is_some_and(|status| status >= 500) => {
                super::tell(&refused.into());
                Ok(Verdict::Violated)
            }
            Err(refused) => Err(refused.into()),
        }
    }
}
