//! One program compiles and runs with each of the four packages that it can know as `seedbed`.

macro_rules! program {
    ($package:ident) => {
        mod $package {
            use ::$package as seedbed;
            use seedbed::commands::{Cli, Commands, Done, Heading, Verdict};
            use seedbed::contract::Duration;
            use seedbed::contract::policy::{Context, Policy};
            use seedbed::scenarios::library::Library;
            use seedbed::scenarios::run::Registry;
            use seedbed_core_elections::policy::{ElectionTimer, TimeoutPolicy};

            #[derive(Clone, serde::Deserialize, serde::Serialize)]
            struct OneSecond;

            impl Policy for OneSecond {
                const NAME: &'static str = "one-second";
                type Params = ();

                fn new(_: &()) -> Self {
                    Self
                }
            }

            impl TimeoutPolicy for OneSecond {
                fn timeout(&mut self, _: &ElectionTimer, _: &mut Context<'_>) -> std::ops::Range<Duration> {
                    Duration::from_secs(1)..Duration::from_secs(2)
                }
            }

            #[derive(clap::Subcommand)]
            enum Own {
                /// Exits with 0 if the program has this protocol.
                Has { protocol: String },
            }

            impl Commands for Own {
                const HEADING: Heading = Heading::Experiments;

                fn execute(self, cli: &Cli) -> Done {
                    let Self::Has { protocol } = self;
                    assert_eq!(cli.registry().library().larger_program, "a larger one");
                    Ok(if cli.registry().find(&protocol).is_some() {
                        Verdict::Holds
                    } else {
                        Verdict::Violated
                    })
                }
            }

            fn register(registry: Registry) -> Registry {
                registry.with_library(Library { larger_program: "a larger one", ..Library::default() })
            }

            #[test]
            fn the_program_has_its_own_command_and_protocol() {
                let has = |protocol: &str| {
                    seedbed::cli()
                        .protocol::<seedbed_core_elections::raft::Raft>("mine")
                        .policy::<dyn TimeoutPolicy, OneSecond>()
                        .register(register)
                        .commands::<Own>()
                        .run_with(["program", "has", protocol].map(Into::into).into())
                };
                assert_eq!([has("mine"), has("other")], [0, 1]);
            }
        }
    };
}

program!(seedbed_framework);
program!(seedbed_library);
#[cfg(feature = "real")]
program!(seedbed_real);
program!(seedbed);
