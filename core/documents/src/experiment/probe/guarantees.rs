//! Two session guarantees (Terry et al. 1994): read your writes, and monotonic reads.
//!
//! Replicas promise neither to a client that changes between them, so these are metrics and not checks. Only clients that
//! ask more than once have a session.

use std::collections::VecDeque;
use std::ops::Range;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{CommandId, Findings, NodeId, Request, RequestOutcome, Time};

use super::reading::{Mark, Reading};
use super::spreading::Spreading;
use super::{DocumentLife, WorldView};
use crate::replica::{Command, Reply, Version};
use crate::{DocumentState, Refusal, Stamp};

/// The maximum number of replies that wait for the end of their request. Those that never reach a client leave only by this limit.
const ANSWERS_MAX: usize = 20_000;
/// If this number of clients of a workload have asked, and none of them twice, the workload is taken for an open one.
const FIRST_REQUESTS_MAX: usize = 10_000;

/// Measures how many reads break a guarantee.
#[derive(Clone, Debug, Default)]
pub(super) struct Guarantees {
    measured_from: Time,
    /// A request does not tell the state that was read, and has another ID than its attempts. So it is matched to its reply.
    answers: VecDeque<Answer>,
    workloads: OrderedMap<u32, Clients>,
    documents: OrderedMap<DocumentLife, Sessions>,
    reads: u64,
    missed_own_writes: u64,
    backward_reads: u64,
    /// Whether the reply to a request of a closed client was no longer known.
    has_gaps: bool,
}

/// A reply to a read or write of one document, as it left its replica.
#[derive(Clone, Debug)]
pub(super) struct Answer {
    pub(super) node: NodeId,
    pub(super) id: CommandId,
    pub(super) life: DocumentLife,
    pub(super) outcome: Outcome,
    /// The writes that the client made, or saw.
    pub(super) marks: Vec<Mark>,
}

/// What a reply says.
#[derive(Clone, Debug)]
pub(super) enum Outcome {
    Written(Stamp),
    Document(Version, DocumentState),
    Absent,
}

#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct Client {
    workload: u32,
    number: u64,
}

/// What is known of the clients of a workload.
#[derive(Clone, Debug)]
enum Clients {
    /// None has asked twice so far.
    Unknown {
        numbers: OrderedSet<u64>,
        first: Vec<FirstRequest>,
    },
    Closed,
    Open,
}

/// A request that succeeded. It cannot have broken a guarantee.
#[derive(Clone, Debug)]
struct FirstRequest {
    client: Client,
    life: DocumentLife,
    marks: Vec<Mark>,
    access: Access,
    is_measured: bool,
}

/// The latest writes of one document that each client has made, and that it has seen. They are sorted by client.
#[derive(Clone, Debug, Default)]
struct Sessions(Vec<Known>);

#[derive(Clone, Debug)]
struct Known {
    client: Client,
    access: Access,
    mark: Mark,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Access {
    Read,
    Write,
}

impl Guarantees {
    pub(super) fn new(measured_from: Time) -> Self {
        Self { measured_from, ..Self::default() }
    }

    pub(super) fn on_reply(&mut self, answer: Answer) {
        if self.answers.len() == ANSWERS_MAX {
            self.answers.pop_front();
        }
        self.answers.push_back(answer);
    }

    pub(super) fn on_request_ended(
        &mut self,
        request: &Request,
        command: &Command,
        reply: Option<&Reply>,
        spreading: &Spreading,
        view: WorldView<'_>,
    ) {
        let client = Client { workload: request.workload, number: request.client };
        self.note_client(client);
        let command = command.without_copies();
        let reply = reply.map(Reply::of_coordinator).filter(|_| request.outcome == RequestOutcome::Succeeded);
        let Some(reply) = reply.filter(|reply| is_of_one_document(command, reply)) else {
            // Its client has given up. The reply, if there was one, is among the latest.
            if let Some(place) = self.answers.iter().rposition(|answer| answer.id == request.id) {
                self.answers.remove(place);
            }
            return;
        };
        let answer = self.take_answer(request, command, reply);
        let is_measured = request.began >= self.measured_from;
        match (self.workloads.get_mut(&client.workload), answer) {
            (Some(Clients::Closed), Some(answer)) => self.judge(client, answer, is_measured, spreading),
            // On real sockets, the last replies of a node that crashes may reach their clients unobserved. No metric of the probe has them.
            (Some(Clients::Closed), None) => {
                self.has_gaps |= request.node.is_none_or(|node| view.is_up(node))
            }
            (Some(Clients::Unknown { first, .. }), Some(Answer { life, outcome, marks, .. })) => {
                let access =
                    if matches!(outcome, Outcome::Written(_)) { Access::Write } else { Access::Read };
                first.push(FirstRequest { client, life, marks, access, is_measured });
            }
            _ => {}
        }
    }

    pub(super) fn report(&self, findings: &mut Findings) {
        if self.has_gaps {
            return;
        }
        findings.ratio("missed_own_writes", self.missed_own_writes as f64, self.reads as f64);
        findings.ratio("backward_reads", self.backward_reads as f64, self.reads as f64);
    }

    pub(super) fn warning(&self) -> Option<String> {
        let warning = "`missed_own_writes` and `backward_reads` have no value, because the probe did not find some replies";
        self.has_gaps.then(|| warning.into())
    }

    fn note_client(&mut self, client: Client) {
        let unknown = || Clients::Unknown { numbers: OrderedSet::new(), first: Vec::new() };
        let clients = self.workloads.entry(client.workload).or_insert_with(unknown);
        let Clients::Unknown { numbers, first } = clients else { return };
        if numbers.insert(client.number) {
            if numbers.len() > FIRST_REQUESTS_MAX {
                *clients = Clients::Open;
            }
            return;
        }
        for FirstRequest { client, life, marks, access, is_measured } in std::mem::take(first) {
            self.reads += u64::from(access == Access::Read && is_measured);
            self.documents.entry(life).or_default().add(client, access, marks);
        }
        *clients = Clients::Closed;
    }

    /// Takes the reply to the request itself, or else the latest equal one, which went to one of its attempts.
    fn take_answer(&mut self, request: &Request, command: &Command, reply: &Reply) -> Option<Answer> {
        let find = |is_wanted: &dyn Fn(&Answer) -> bool| {
            self.answers.iter().rposition(|answer| is_wanted(answer) && answer.is(command, reply))
        };
        let place = find(&|answer| answer.id == request.id)
            .or_else(|| find(&|answer| Some(answer.node) == request.node))
            .or_else(|| find(&|_| true))?;
        self.answers.remove(place)
    }

    fn judge(&mut self, client: Client, answer: Answer, is_measured: bool, spreading: &Spreading) {
        let Answer { life, outcome, marks, .. } = answer;
        let deleted = spreading.deleted(&life);
        let sessions = self.documents.entry(life).or_default();
        let reading = match &outcome {
            Outcome::Written(_) => return sessions.add(client, Access::Write, marks),
            Outcome::Document(_, state) => Reading::new(Some(state), deleted),
            Outcome::Absent => Reading::new(None, deleted),
        };
        if is_measured {
            let lacks_any = |access| {
                let mut known =
                    sessions.0[sessions.places(client)].iter().filter(|known| known.access == access);
                known.any(|known| !reading.has(&known.mark.lane, known.mark.time))
            };
            self.reads += 1;
            self.missed_own_writes += u64::from(lacks_any(Access::Write));
            self.backward_reads += u64::from(lacks_any(Access::Read));
        }
        sessions.add(client, Access::Read, marks);
    }
}

impl Answer {
    /// Whether it is this reply to this command.
    fn is(&self, command: &Command, reply: &Reply) -> bool {
        let (name, _, document) = &self.life;
        match (&self.outcome, command, reply) {
            (Outcome::Written(own), _, Reply::Written { stamp, .. } | Reply::Deleted { stamp, .. }) => {
                own == stamp
            }
            (
                Outcome::Document(version, _),
                Command::GetDocument { collection, id },
                Reply::Document(found),
            ) => *version == found.version && id == document && collection == name,
            (Outcome::Absent, Command::GetDocument { collection, id }, Reply::Refused(_)) => {
                id == document && collection == name
            }
            _ => false,
        }
    }
}

impl Sessions {
    fn add(&mut self, client: Client, access: Access, marks: Vec<Mark>) {
        for mark in marks {
            let places = self.places(client);
            // A write that loses to another client's breaks no guarantee of the session.
            let is_own = |winner| {
                self.0[places.clone()].iter().any(|it| it.access == access && it.mark.covers(winner))
            };
            if !mark.winner().is_none_or(is_own) {
                continue;
            }
            let is_same = |known: &&mut Known| known.access == access && known.mark.lane == mark.lane;
            match self.0[places.clone()].iter_mut().find(is_same) {
                Some(before) => before.mark.time = before.mark.time.max(mark.time),
                None => self.0.insert(places.end, Known { client, access, mark }),
            }
        }
    }

    fn places(&self, client: Client) -> Range<usize> {
        self.0.partition_point(|known| known.client < client)
            ..self.0.partition_point(|known| known.client <= client)
    }
}

/// Whether a reply shows a document or its absence, or acknowledges the write of one.
pub(super) const fn is_of_one_document(command: &Command, reply: &Reply) -> bool {
    matches!(
        (command, reply),
        (Command::GetDocument { .. }, Reply::Document(_) | Reply::Refused(Refusal::NoSuchDocument))
            | (Command::DeleteDocument { .. }, Reply::Deleted { .. })
            | (_, Reply::Written { .. })
    )
}
