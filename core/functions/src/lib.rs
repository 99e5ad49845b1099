//! Functions that run on the less loaded of two nodes.
//!
//! The node that a client asks is the *gateway*. It looks the function up in a replicated directory, draws two nodes, and sends
//! the call to the one with less load. If that node is lost, the gateway tries another one only if the function is repeatable.

mod directory;
mod gateway;
mod messages;
mod node;
mod parameters;
mod subject;
mod worker;

pub use directory::{Answer, Directory, Entry, Function, Query};
pub use messages::{
    Call, CallError, Command, Header, Job, JobOutcome, Message, Notice, Reply, Status, Timer,
};
pub use node::FunctionNode;
pub use parameters::{Config, Load, Parameters};
pub use subject::ServicesProbe;

use seedbed_contract::Duration;

/// The name of the protocol.
pub const NAME: &str = "services";
/// The longest input, and the longest output.
pub const BYTES_MAX: usize = 15 << 20;
/// The longest time limit of a function.
pub const TIME_MAX: Duration = Duration::from_secs(50);

type Cx<'a> = seedbed_contract::Context<'a, FunctionNode>;
