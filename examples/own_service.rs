//! The command `seedbed` with one more service for its clouds: a replicated sum.
//!
//! ```sh
//! cargo build --example own_service
//! target/debug/examples/own_service cloud found --name alpha --host 127.0.0.1 --set service.sum.protocol=sum
//! ```
//!
//! Backups, restores, rescues and changes of members include it. In a second terminal, this adds 5:
//!
//! ```sh
//! . seedbed-cloud/env
//! target/debug/examples/own_service ask --service sum '{"Change": {"entry": 5}}'
//! ```

use std::process::ExitCode;
use std::sync::Arc;

use seedbed::contract::{Machine, Moment, Never, Page};
use seedbed::replication::{MachineSubject, Parameters};
use serde::Serialize;

#[derive(Clone, Debug, Serialize)]
struct Sum(u64);

impl Machine for Sum {
    const VERSION: u16 = 1;
    type Rules = ();
    type Entry = u64;
    type Answer = u64;
    type Query = ();
    type Output = Never;

    fn new(_: &Arc<()>) -> Self {
        Self(0)
    }

    fn apply(&mut self, _: Moment, entry: &u64, _: &mut Vec<Never>) -> u64 {
        self.0 = self.0.wrapping_add(*entry);
        self.0
    }

    fn query(&self, (): &(), _: bool) -> Option<u64> {
        Some(self.0)
    }

    fn page(&mut self, _: &[u8]) -> Page {
        Page { bytes: self.0.to_le_bytes().to_vec().into(), next: None }
    }

    fn load(&mut self, page: &[u8]) -> bool {
        page.try_into().map(|bytes| self.0 = u64::from_le_bytes(bytes)).is_ok()
    }
}

impl MachineSubject for Sum {
    type Settings = Parameters;
    type Load = ();
    const ABOUT: &'static str = "a replicated sum";

    fn rules(parameters: &Parameters) -> (&Parameters, ()) {
        (parameters, ())
    }
}

fn main() -> ExitCode {
    seedbed::cli().machine::<Sum>("sum").run()
}
