//! The bytes of messages, commands, timers and records. Recordings, digests and the nodes of the previous release fix them.
//!
//! As in [the hub's log](crate::hub::encoding), some values are written as a *carrier*:
//!
//! | value | carrier |
//! |:--|:--|
//! | the messages from `Ship` to `Awaited` | `Results` of the worker [`Identity::HUB`], with the message as the only answer |
//! | the [`Terms`] of a copy | a call of the module [`TERMS_MODULE`], whose argument has the terms and the true call |
//! | `Command::Drain` | a local read of the workers, which the hubs would refuse |
//! | the timers from `Report` to `CheckHolders` | `Fetched` with the highest numbers of copies |
//! | `Record::ReplacedDisks` | a part of a checkpoint that has no parts |
//!
//! A new variant needs none of this: append it, and use it once `cx.version` allows.

use std::ops::Range;
use std::sync::Arc;

use postcard::serialized_size;
use seedbed_contract::BlobId;
use seedbed_core_log as replication;
use serde::{Deserialize, Serialize, Serializer};

use super::machine::Change;
use super::messages::{AssignedCopy, Command, JobOutcome, Message, Query, Record, Timer};
use super::shipping::cargo::{Terms, UploadTerms};
use crate::call::{Call, Service, ServiceCall};
use crate::hub::encoding::{Carried, serde_by_carrier};
use crate::hub::{CopyId, EarlierLives, Inputs, Rerun};
use crate::trust::Identity;

/// The positions of the variants of [`Message`] that travel inside `Results`. There, they are numbered from 0.
const INSIDE_RESULTS: Range<u8> = 16..31;
const TERMS_MODULE: BlobId = BlobId([0; 32]);
const CARRIED_TIMERS: [(Timer, CopyId); 4] = [
    (Timer::Report, CopyId(u64::MAX)),
    (Timer::LookAhead, CopyId(u64::MAX - 1)),
    (Timer::Leave, CopyId(u64::MAX - 2)),
    (Timer::CheckHolders, CopyId(u64::MAX - 3)),
];

serde_by_carrier!(Message, AssignedCopy, Change, Command, Timer, Record);

/// A message as its own variant, without a carrier.
#[derive(Serialize)]
struct Bare<'a>(#[serde(serialize_with = "Message::serialize")] &'a Message);

#[derive(Deserialize)]
struct OwnedBare(#[serde(deserialize_with = "Message::deserialize")] Message);

impl Message {
    /// The length of the message without its carrier.
    pub(super) fn bare_length(&self) -> usize {
        serialized_size(&Bare(self)).unwrap_or(0)
    }

    fn inside(answer: &[u8]) -> Option<Self> {
        let (number, fields) = answer.split_first()?;
        let position = INSIDE_RESULTS.clone().nth((*number).into())?;
        postcard::from_bytes(&[&[position], fields].concat()).ok().map(|OwnedBare(message)| message)
    }
}

impl Carried for Message {
    fn to_carrier(&self) -> Option<Self> {
        if let Self::Join { worker, begun, ref capacity, earlier } = *self {
            let capacity = earlier.add_to(capacity)?;
            return Some(Self::Join { worker, begun, capacity, earlier: EarlierLives::default() });
        }
        if !self.is_signal() {
            return None;
        }
        let mut bytes = postcard::to_vec(&Bare(self)).expect("a message has an encoding");
        if !INSIDE_RESULTS.contains(&bytes[0]) {
            return None;
        }
        bytes[0] -= INSIDE_RESULTS.start;
        let results = vec![(CopyId(0), JobOutcome::Answered(bytes.into()))];
        Some(Self::Results { worker: Identity::HUB, results })
    }

    fn unpack(mut self) -> Self {
        match &mut self {
            Self::Join { capacity, earlier, .. } => *earlier = EarlierLives::take_from(capacity),
            Self::Results { worker: Identity::HUB, results } => {
                if let [(_, JobOutcome::Answered(answer))] = &results[..]
                    && let Some(message) = Self::inside(answer)
                {
                    return message;
                }
            }
            _ => {}
        }
        self
    }
}

impl AssignedCopy {
    /// The length of the argument as it travels, with the terms.
    pub(super) fn argument_length(&self) -> usize {
        match &self.terms {
            Some(terms) => serialized_size(&WithCall(terms, &self.call)).unwrap_or(0),
            None => self.call.argument_length(),
        }
    }
}

/// Release 0.2.4 lacks the terms of uploads. So they come after the call, and only if they are not the default.
struct WithCall<'a>(&'a Terms, &'a Call);

impl Serialize for WithCall<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let Self(terms, call) = self;
        if terms.upload == UploadTerms::default() {
            (terms, call).serialize(to)
        } else {
            (terms, call, terms.upload).serialize(to)
        }
    }
}

impl Carried for AssignedCopy {
    fn to_carrier(&self) -> Option<Self> {
        // A worker of release 0.2.5 unwraps any call of this module, once. So a user's call of it needs a wrapper of the hub's.
        let has_module_of_terms = matches!(
            *self.call,
            Call::Service(ServiceCall { service: Service::Wasm, module: Some(TERMS_MODULE), .. })
        );
        let argument = match &self.terms {
            Some(terms) => postcard::to_vec(&WithCall(terms, &self.call)),
            None if has_module_of_terms => postcard::to_vec(&WithCall(&Terms::default(), &self.call)),
            None => return None,
        };
        let argument = argument.expect("a call has an encoding").into();
        let call = Arc::new(Call::Service(ServiceCall {
            module: Some(TERMS_MODULE),
            argument,
            ..ServiceCall::default()
        }));
        Some(Self { call, terms: None, ..*self })
    }

    fn unpack(self) -> Self {
        // No hub accepts a stand-in with a module. It does accept `wasm` with this one, and a user must not be able to wrap a program.
        if let Call::Service(ServiceCall {
            service: Service::StandIn,
            module: Some(TERMS_MODULE),
            argument,
            ..
        }) = &*self.call
            && let Ok(((terms, call), rest)) = postcard::take_from_bytes(argument)
        {
            let terms = Terms { upload: postcard::from_bytes(rest).unwrap_or_default(), ..terms };
            return Self { call, terms: (terms != Terms::default()).then(|| Box::new(terms)), ..self };
        }
        self
    }
}

impl Carried for Change {
    fn to_carrier(&self) -> Option<Self> {
        let Self::Join { worker, begun, ref capacity, earlier } = *self else { return None };
        Some(Self::Join {
            worker,
            begun,
            capacity: earlier.add_to(capacity)?,
            earlier: EarlierLives::default(),
        })
    }

    fn unpack(mut self) -> Self {
        if let Self::Join { capacity, earlier, .. } = &mut self {
            *earlier = EarlierLives::take_from(capacity);
        }
        self
    }
}

impl Carried for Command {
    fn to_carrier(&self) -> Option<Self> {
        Some(match *self {
            Self::Drain => Self::Log(replication::Command::ReadLocal(Query::Workers)),
            Self::Rerun { user, ref rerun } => Self::SubmitOnce {
                user,
                key: rerun.key(),
                tasks: rerun.tasks.clone(),
                edges: rerun.edges.clone(),
            },
            Self::SubmitProfiled {
                user,
                ref tasks,
                ref edges,
                ref profiles,
                inputs: Some(ref inputs),
                wait,
            } => {
                let profiles = inputs.append_to(profiles, tasks.len());
                let (tasks, edges) = (tasks.clone(), edges.clone());
                Self::SubmitProfiled { user, tasks, edges, profiles, inputs: None, wait }
            }
            _ => return None,
        })
    }

    fn unpack(self) -> Self {
        match self {
            Self::Log(replication::Command::ReadLocal(Query::Workers)) => Self::Drain,
            Self::SubmitOnce { user, key, tasks, edges } => match Rerun::failed_in(&key, tasks.len()) {
                Some(failed) => Self::Rerun { user, rerun: Rerun { failed, tasks, edges } },
                None => Self::SubmitOnce { user, key, tasks, edges },
            },
            Self::SubmitProfiled { user, tasks, edges, mut profiles, wait, .. } => {
                let inputs = Inputs::take_from(&mut profiles, tasks.len());
                Self::SubmitProfiled { user, tasks, edges, profiles, inputs, wait }
            }
            plain => plain,
        }
    }
}

impl Carried for Timer {
    fn to_carrier(&self) -> Option<Self> {
        CARRIED_TIMERS.iter().find(|(timer, _)| timer == self).map(|(_, copy)| Self::Fetched(*copy))
    }

    fn unpack(self) -> Self {
        CARRIED_TIMERS.iter().find(|(_, copy)| Self::Fetched(*copy) == self).map_or(self, |(timer, _)| *timer)
    }
}

impl Carried for Record {
    fn to_carrier(&self) -> Option<Self> {
        let Self::ReplacedDisks(nth) = *self else { return None };
        Some(Self::State { nth, of: 0, bytes: bytes::Bytes::new() })
    }

    fn unpack(self) -> Self {
        if let Self::State { nth, of: 0, .. } = self { Self::ReplacedDisks(nth) } else { self }
    }
}

#[cfg(test)]
mod tests {
    use std::fmt::Debug;

    use data_encoding::HEXLOWER;
    use seedbed_contract::{Blob, CommandId, Duration, NodeId, Wire};
    use serde::de::DeserializeOwned;
    use serde_json::{Value, json};

    use super::*;
    use crate::hub::{Event, UserId};

    const STORED: &str = include_str!("../../../../tests/stored/9be9eca/disguises.jsonl");

    fn bytes_of(hex: &Value) -> Option<Vec<u8>> {
        Some(HEXLOWER.decode(hex.as_str()?.as_bytes()).unwrap())
    }

    /// Decodes a sample, and checks that the value is encoded as the same bytes.
    fn read<T: Debug + DeserializeOwned + Serialize>(sample: &Value) -> T {
        let bytes = bytes_of(&sample["bytes"]).unwrap();
        let value = postcard::from_bytes(&bytes).unwrap();
        assert_eq!(postcard::to_vec(&value).unwrap(), bytes, "{value:?}");
        value
    }

    /// Checks how a message travels. Returns whether it is more than its carrier.
    fn check_message(sample: &Value) -> bool {
        let message: Message = read(sample);
        let kind = message.kind(NodeId(1), bytes_of(&sample["blob"]).map(Blob::new).as_ref()).unwrap();
        assert_eq!(kind, sample["kind"].as_str().unwrap_or("Assign"));
        assert!(Message::kinds().contains(&kind));
        let stream = message
            .stream()
            .map(|it| [it.key[0], it.key[1], it.key[2], it.bytes, it.rate.0, it.is_reserved.into()]);
        let travel = json!([format!("{:?}", message.lane()), message.size(), stream]);
        assert_eq!(travel, json!([sample["lane"], sample["size"], sample["stream"]]), "{message:?}");
        match &message {
            Message::Assign { assignments, .. } => assignments.iter().all(|copy| {
                copy.to_carrier().is_some_and(|carrier| carrier.argument_length() == copy.argument_length())
            }),
            // The stored texts of these show other types.
            Message::Log(_) | Message::Forward { .. } => true,
            _ => format!("{message:?}") == sample["value"],
        }
    }

    #[test]
    fn each_stored_carrier_is_read_as_its_plain_value_and_written_back() {
        let mut count = 0;
        for line in STORED.lines() {
            let sample: Value = serde_json::from_str(line).unwrap();
            let name = sample["name"].as_str().unwrap();
            let is_plain = match sample["type"].as_str().unwrap() {
                "tasks::Message" => check_message(&sample),
                "tasks::Command" => read::<Command>(&sample).to_carrier().is_some(),
                "tasks::Timer" => format!("{:?}", read::<Timer>(&sample)) == name,
                "tasks::Call" => format!("{:?}", read::<Call>(&sample)).starts_with(name),
                "tasks::Change" => match read(&sample) {
                    Change::Join { earlier, .. } => {
                        earlier.has_shut_down == name.ends_with("after a shutdown")
                            && (earlier.replaced_disks == 2) == name.ends_with("replaced disk")
                    }
                    Change::Events(events) => match &events[0] {
                        Event::Submit { tasks, .. } => tasks[0].call.is_program(),
                        Event::SubmitProfiled { inputs, .. } => {
                            inputs.as_ref().is_some_and(|it| it.files.is_some() == name.ends_with("files"))
                        }
                        event => format!("{event:?}").starts_with(name),
                    },
                },
                _ => continue,
            };
            assert!(is_plain, "{line}");
            count += 1;
        }
        assert_eq!(count, STORED.matches(r#""type":"tasks::"#).count());
    }

    #[test]
    fn a_submission_that_keeps_its_job_is_written_with_the_highest_command() {
        let submission = |command, keeps_job| Event::Submit {
            command: CommandId(command),
            keeps_job,
            user: UserId(7),
            tasks: Vec::new(),
            edges: Vec::new(),
        };
        let stored = HEXLOWER.decode(b"00ffffffffffffffffff01070000").unwrap();
        assert_eq!(postcard::to_vec(&submission(0, true)).unwrap(), stored);
        assert_eq!(postcard::from_bytes::<Event>(&stored).unwrap(), submission(0, true));
        assert_eq!(postcard::to_vec(&submission(0, false)).unwrap(), [0, 0, 7, 0, 0]);
    }

    /// Scenarios and saved findings hold commands as text.
    #[test]
    fn a_command_is_its_carrier_in_text_too() {
        let text = json!({ "Log": { "ReadLocal": "Workers" } });
        assert_eq!(serde_json::to_value(Command::Drain).unwrap(), text);
        assert_eq!(serde_json::from_value::<Command>(text).unwrap(), Command::Drain);
    }

    #[test]
    fn the_count_of_replaced_disks_is_a_checkpoint_without_parts() {
        assert_eq!(postcard::to_vec(&Record::ReplacedDisks(3)).unwrap(), [1, 3, 0, 0]);
        assert_eq!(postcard::from_bytes(&[1, 3, 0, 0]), Ok(Record::ReplacedDisks(3)));
    }

    #[test]
    fn a_valid_call_of_a_user_is_never_taken_for_terms() {
        let (work, data, ram) = (Duration::ZERO, Default::default(), Default::default());
        let (call, terms) = (Call::stand_in("hidden"), Some(Box::default()));
        let carrier =
            AssignedCopy { copy: CopyId(1), call, work, data, cores: 1, ram, terms }.to_carrier().unwrap();
        let Call::Service(wrapper) = &*carrier.call else { panic!("{carrier:?}") };
        assert!(wrapper.flaw().is_some());
        let forged = ServiceCall { service: Service::Wasm, ..wrapper.clone() };
        assert_eq!(forged.flaw(), None);
        let copy = AssignedCopy { call: Arc::new(Call::Service(forged)), ..carrier };
        // What a worker of release 0.2.5 finds inside is the user's call, and not the one that the user has wrapped.
        let sent = copy.to_carrier().expect("a wrapper");
        assert_eq!(sent.unpack().call, copy.call);
        assert_eq!(postcard::from_bytes(&postcard::to_vec(&copy).unwrap()), Ok(copy));
    }

    #[test]
    fn further_profiles_that_are_more_than_inputs_are_kept() {
        let profiles = vec![crate::hub::Profile { in_workflow: true, ..Default::default() }; 3];
        let (user, tasks, edges) = (crate::hub::UserId(0), Vec::new(), Vec::new());
        let written = Command::SubmitProfiled {
            user,
            tasks,
            edges,
            profiles: profiles.clone(),
            inputs: None,
            wait: false,
        };
        let bytes = postcard::to_vec(&written).unwrap();
        let read: Command = postcard::from_bytes(&bytes).unwrap();
        assert_eq!(postcard::to_vec(&read).unwrap(), bytes);
        assert!(matches!(read, Command::SubmitProfiled { profiles: kept, .. } if kept == profiles));
    }
}
