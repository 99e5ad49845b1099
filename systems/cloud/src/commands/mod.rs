//! `seedbed cloud`: a cloud on several machines.

mod address;
mod backup;
pub(crate) mod first_node;
mod found;
mod join;
mod machine;
mod members;
mod new_token;
mod rescue;
mod show;

use clap::{Args, Subcommand};
use seedbed_real::commands::Done;
use seedbed_real::commands::client::{Endpoints, settle};
use seedbed_runner::registry::Registry;

use crate::node::members::Change;

/// Create, change and back up a cloud on several machines.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed cloud found --name alpha --host 10.0.0.1    # prints what to run on the other machines
  seedbed cloud join INVITATION --name beta
  . seedbed-cloud/env
  seedbed cloud status
  seedbed cloud backup cloud.tar

To resume an interrupted change of members, repeat the command.

Exit codes:
  0  done
  1  the cloud refuses the change or is in trouble, or a backup lacks something
  2  the request or the backup is invalid, or no node can be reached")]
pub struct Cloud {
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Debug, Subcommand)]
enum Verb {
    Found(found::Found),
    Invite(join::Invite),
    Join(join::Join),
    Status(show::Status),
    /// Make a node a voter in all services, and a hub of tasks.
    Promote(Node),
    /// Make a node a non-voter in all services. It stays in the cloud.
    Demote {
        #[command(flatten)]
        node: Node,
        /// Continue although the next failure would stop the cloud.
        #[arg(long)]
        force: bool,
    },
    /// Move a node's votes and chunks to the other nodes, and revoke its key.
    Retire {
        #[command(flatten)]
        node: Node,
        /// Continue although the next failure would stop the cloud, or chunks would have too few copies.
        #[arg(long)]
        force: bool,
    },
    /// Give the votes of a dead node to another one, wait for new copies of its chunks, and revoke its key.
    Replace {
        #[command(flatten)]
        node: Node,
        /// The node that takes its place. It has joined before.
        with: String,
    },
    Address(address::NewAddress),
    NewToken(new_token::NewToken),
    Backup(backup::Backup),
    Rescue(rescue::Rescue),
    Verify(backup::Verify),
    Restore(found::Restore),
    Audit(show::Audit),
}

#[derive(Args, Debug)]
struct Node {
    #[command(flatten)]
    endpoints: Endpoints,
    /// The name of the node, or its number such as n3.
    node: String,
}

impl Cloud {
    pub(crate) fn execute(self, registry: &Registry) -> Done {
        settle(match self.verb {
            Verb::Found(command) => command.execute(registry),
            Verb::Invite(command) => command.execute(registry),
            Verb::Join(command) => command.execute(registry),
            Verb::Status(command) => command.execute(),
            Verb::Promote(Node { endpoints, node }) => members::change(&endpoints, &Change::Promote { node }),
            Verb::Demote { node: Node { endpoints, node }, force } => {
                members::change(&endpoints, &Change::Demote { node, force })
            }
            Verb::Retire { node: Node { endpoints, node }, force } => {
                members::change(&endpoints, &Change::Retire { node, force })
            }
            Verb::Replace { node: Node { endpoints, node }, with } => {
                members::change(&endpoints, &Change::Replace { node, with })
            }
            Verb::Address(command) => command.execute(registry),
            Verb::NewToken(command) => command.execute(registry),
            Verb::Backup(command) => command.execute(registry),
            Verb::Rescue(command) => command.execute(registry),
            Verb::Verify(command) => command.execute(registry),
            Verb::Restore(command) => command.execute(registry),
            Verb::Audit(command) => command.execute(),
        })
    }
}
