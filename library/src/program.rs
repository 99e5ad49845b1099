//! The command line and the tests of a crate with libraries.

use std::path::Path;

use seedbed_contract::Subject;
use seedbed_framework::Check;
use seedbed_runner::registry::Registry;

use crate::Library;
use crate::opaque::Program;

/// The `seedbed` command for the simulator, with the libraries and protocols that it can run.
#[derive(Debug)]
pub struct Cli(seedbed_framework::Cli);

/// The `seedbed` command for the simulator, without any library or protocol.
#[must_use]
pub fn cli() -> Cli {
    Cli(seedbed_framework::cli())
}

impl Cli {
    crate::cli_methods!(add_protocol, None);
}

fn add_protocol<P: Subject>(registry: Registry, name: &'static str) -> Registry {
    registry.with::<P>(name)
}

/// Tests a library with the scenario of a file, as [`check`](crate::check) tests a protocol.
pub fn check_library<L: Library + Send>(file: impl AsRef<Path>) -> Check {
    Check::of_file(file.as_ref(), |name| Program::of::<L>().add_to(Registry::default(), name, None))
}
