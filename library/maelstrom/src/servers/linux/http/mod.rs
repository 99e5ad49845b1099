//! The HTTP load: a node without a program turns the commands of `[workload]` into requests.
//!
//! Its client uses the simulated TCP of its machine, and nothing else. So no request can leave the simulation.

mod client;
mod directory;
mod load;
mod request;
mod response;
mod served;

pub(super) use self::client::{HttpClient, Step, TIMEOUT};
pub(super) use self::directory::Directory;
pub(super) use self::load::{Load, LoadSettings};
pub(super) use self::served::{SERVED, Successes};
