//! Users as a service of a cloud.

use seedbed_contract::history::Operation;
use seedbed_contract::settings;
use seedbed_contract::{Dice, Turn};
use seedbed_core_log::{self as replication, Command, MachineSubject, Outcome};

use super::{AccessError, Answer, Directory, Entry, Query, load};

settings! {
    /// Parameters of the service that keeps users.
    #[derive(Default)]
    pub struct Parameters {
        /// Parameters of the log.
        pub log: replication::Parameters, flat;
        /// Secret that all members share. The secrets of all keys follow from it, so another one makes them invalid.
        /// `seedbed up` draws a random one.
        pub secret: String = String::new(), in 0..=256;
    }
}

impl MachineSubject for Directory {
    type Settings = Parameters;
    type Load = ();

    const LOG_REVISED_IN: u16 = 2;
    const ABOUT: &'static str = "the users of a cloud with their grants and keys, replicated with Raft";
    const CAVEATS: &'static [&'static str] =
        &["Every member of the cluster can compute the secret of every key."];
    const SECRET: Option<&'static str> = Some("secret");

    fn rules(parameters: &Parameters) -> (&replication::Parameters, [u8; 32]) {
        (&parameters.log, blake3::derive_key("seedbed access keys 1", parameters.secret.as_bytes()))
    }

    fn facts(&self) -> Vec<(&'static str, String)> {
        vec![("users", self.users.len().to_string())]
    }

    fn command((): &(), turn: Turn, dice: &mut Dice<'_>) -> Option<Command<Entry, Query>> {
        Some(load::command(turn, dice))
    }

    fn operation(command: &Command<Entry, Query>, reply: Option<&Outcome<Answer>>) -> Option<Operation> {
        load::operation(command, reply)
    }

    fn promises_linearizability((): &()) -> bool {
        true
    }

    fn failure_reason(answer: &Answer) -> Option<String> {
        let Answer::Refused(error) = answer else { return None };
        Some(error.to_string())
    }

    /// That a user exists, or does not, is an answer, like a conflict or an absent key in `kv`.
    fn is_failure(answer: &Answer) -> bool {
        matches!(answer, Answer::Refused(error) if !matches!(error, AccessError::Exists | AccessError::NoUser))
    }
}
