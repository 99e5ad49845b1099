//! The methods that the types `Cli` of this package and of those above it share.

/// Gives a wrapper of the framework's `Cli` the same methods, and those for libraries.
///
/// `$add_protocol` registers a protocol with the package's engines. `$driver` is the real engine for opaque nodes, if there is one.
#[doc(hidden)]
#[macro_export]
macro_rules! cli_methods {
    ($add_protocol:ident, $driver:expr) => {
        /// Adds a protocol under this name.
        #[must_use]
        pub fn protocol<P: $crate::contract::Subject>(self, name: &'static str) -> Self {
            self.register(|registry| $add_protocol::<P>(registry, name))
        }

        /// Adds the policy `P` of the kind `K`, which is a trait object. `[policy]` can then name it by its `NAME`.
        #[must_use]
        #[track_caller]
        pub fn policy<
            K: $crate::contract::policy::KindOf<P> + ?Sized,
            P: $crate::contract::policy::Policy,
        >(
            self,
        ) -> Self {
            Self(self.0.policy::<K, P>())
        }

        /// Adds a library under this name.
        #[must_use]
        pub fn library<L: $crate::Library + Send>(self, name: &'static str) -> Self {
            self.program(name, $crate::opaque::Program::of::<L>())
        }

        /// Adds nodes of any opaque kind under this name, such as a library whose clocks are simulated.
        #[must_use]
        pub fn program(self, name: &'static str, program: $crate::opaque::Program) -> Self {
            self.register(|registry| program.add_to(registry, name, $driver))
        }

        /// Changes the registry, for example to add several protocols or built-in scenarios.
        #[must_use]
        pub fn register(
            self,
            register: impl FnOnce($crate::scenarios::run::Registry) -> $crate::scenarios::run::Registry,
        ) -> Self {
            Self(self.0.register(register))
        }

        /// Adds subcommands.
        #[must_use]
        pub fn commands<C: $crate::commands::Commands>(self) -> Self {
            Self(self.0.commands::<C>())
        }

        /// Runs the subcommand in the arguments of this process, and returns its exit code.
        pub fn run(self) -> std::process::ExitCode {
            self.0.run()
        }

        /// The same with these arguments. The first one is the name of the program.
        #[must_use]
        pub fn run_with(self, arguments: Vec<std::ffi::OsString>) -> u8 {
            self.0.run_with(arguments)
        }
    };
}
