//! The command line and the tests of a crate with libraries.

use std::path::Path;
use std::process::ExitCode;

use seedbed_contract::Subject;
use seedbed_framework::Check;
use seedbed_runner::run::Registry;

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
    /// Adds a library under this name.
    #[must_use]
    pub fn library<L: Library + Send>(self, name: &'static str) -> Self {
        self.program(name, Program::of::<L>())
    }

    /// Adds nodes of any opaque kind under this name, such as a library whose clocks are simulated.
    #[must_use]
    pub fn program(self, name: &'static str, program: Program) -> Self {
        Self(self.0.register(|registry| program.add_to(registry, name, None)))
    }

    /// Adds a protocol under this name.
    #[must_use]
    pub fn protocol<P: Subject>(self, name: &'static str) -> Self {
        Self(self.0.protocol::<P>(name))
    }

    /// Runs the subcommand in the arguments of this process, and returns its exit code.
    pub fn run(self) -> ExitCode {
        self.0.run()
    }
}

/// Tests a library with the scenario of a file, as [`check`](crate::check) tests a protocol.
pub fn check_library<L: Library + Send>(file: impl AsRef<Path>) -> Check {
    Check::of_file(file.as_ref(), |name| Program::of::<L>().add_to(Registry::default(), name, None))
}
