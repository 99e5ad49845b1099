//! The operations of stateful clients. An operation may send several commands, and each has a number of its own.
//!
//! The group of a workload still decides when an operation begins and when it times out, and measures it.

use std::collections::BTreeMap;

use seedbed_contract::history::Outcome;
use seedbed_contract::ready::Claim;
use seedbed_contract::retries::Retries;
use seedbed_contract::{
    Answer, Client, ClientContext, ClientEffect, ClientInput, CommandId, Duration, Keys, NodeId,
    RequestOutcome, Subject, Time, Turn,
};

use super::client_target::ClientTarget;
use super::clients::{Clients, Way};
use super::ended::{Exchanges, note_miss, note_reply};
use super::recorder::Recorder;

/// All stateful clients of a run.
#[derive(Clone)]
pub(crate) struct Sessions<P: Subject> {
    /// The operations under way, at the places that `book` knows. A place is used again.
    places: Vec<Option<Operation<P>>>,
    /// The clients of closed workloads between their operations, by the number of the group and of the client.
    idle: Vec<Vec<Option<Box<dyn Client<P>>>>>,
    book: Book,
    /// Those of all requests, also of clients without a state, if an observer asks for them.
    pub(super) exchanges: Option<Exchanges<P>>,
    miss: fn(&str, &P::Reply) -> Option<&'static str>,
    pub(super) retries: Retries<P>,
}

/// What does not depend on the protocol, and so is compiled once.
#[derive(Clone, Default)]
struct Book {
    /// The place of each operation under way, by its number.
    places: BTreeMap<u64, usize>,
    free: Vec<usize>,
    attempts: BTreeMap<CommandId, Attempt>,
    /// What reaches clients, by its time and its serial number.
    due: BTreeMap<(Time, u64), Due>,
    serial: u64,
    /// What the built-in checks have yet to hear.
    news: Vec<News>,
}

/// Something for the built-in checks.
#[derive(Clone)]
pub(crate) enum News {
    Claim(Claim),
    /// The operation of this command has succeeded, so the command needs no reply.
    Withdrawn(CommandId),
}

#[derive(Clone)]
struct Operation<P: Subject> {
    client: Box<dyn Client<P>>,
    turn: Turn,
    command: P::Command,
    sent: Vec<CommandId>,
    /// The node at which the client is, once it has asked one. It reaches the others over that node's links.
    home: Option<NodeId>,
    /// The replies on their way to the client, with the serial numbers under which they are due.
    replies: Vec<(u64, P::Reply)>,
    /// The serial number of the timer that counts.
    timer: Option<u64>,
}

#[derive(Clone, Copy)]
struct Attempt {
    operation: u64,
    node: NodeId,
    /// Whether the client knows that the command has had no effect.
    has_failed: bool,
}

#[derive(Clone, Copy)]
struct Due {
    operation: u64,
    what: Arrival,
    /// Whether it has come back over the links, to the node at which its client is.
    is_home: bool,
}

#[derive(Clone, Copy)]
enum Arrival {
    Begin,
    Timer,
    Reply(CommandId),
    Refusal(CommandId),
}

impl Book {
    /// Returns the serial number.
    fn schedule(&mut self, at: Time, operation: u64, what: Arrival) -> u64 {
        self.serial += 1;
        self.due.insert((at, self.serial), Due { operation, what, is_home: false });
        self.serial
    }

    /// The next arrival by now at an operation that is still under way: its serial number, and the place of the operation.
    fn pop(&mut self, now: Time) -> Option<(u64, Due, usize)> {
        loop {
            let ((_, serial), due) =
                self.due.first_entry().filter(|first| first.key().0 <= now)?.remove_entry();
            if let Some(place) = self.places.get(&due.operation) {
                return Some((serial, due, *place));
            }
        }
    }

    /// The client learns what has become of a command. Returns its node.
    fn learn(&mut self, id: CommandId, has_failed: bool) -> NodeId {
        let attempt = self.attempts.get_mut(&id).expect("an operation under way has its attempts");
        attempt.has_failed = has_failed;
        attempt.node
    }

    /// Forgets the commands of an operation. Returns whether the client knows that none of them has had an effect.
    fn close(&mut self, sent: &[CommandId], answer: Answer) -> bool {
        if answer == Answer::Done {
            self.news.extend(sent.iter().copied().map(News::Withdrawn));
        }
        let mut all_have_failed = true;
        for attempt in sent.iter().filter_map(|id| self.attempts.remove(id)) {
            all_have_failed &= attempt.has_failed;
        }
        all_have_failed
    }
}

impl<P: Subject> Sessions<P> {
    pub(crate) fn new(retries: Retries<P>) -> Self {
        Self {
            places: Vec::new(),
            idle: Vec::new(),
            book: Book::default(),
            exchanges: None,
            miss: P::declarations().miss,
            retries,
        }
    }

    /// Why the last reply to a request is no success, although there is nothing to try again.
    pub(super) fn miss(&self, clients: &Clients, request: u64, reply: &P::Reply) -> Option<&'static str> {
        (self.miss)(clients.kind_of(request)?, reply)
    }

    /// When something reaches a client next.
    #[inline]
    pub(crate) fn next(&self) -> Time {
        self.book.due.first_key_value().map_or(Time::MAX, |((at, _), _)| *at)
    }

    /// Whether the command belongs to an operation under way.
    #[inline]
    pub(crate) fn has_sent(&self, id: CommandId) -> bool {
        self.book.attempts.contains_key(&id)
    }

    /// The operation for which a stateful client has sent this command.
    pub(crate) fn operation_of(&self, id: CommandId) -> Option<u64> {
        self.book.attempts.get(&id).map(|attempt| attempt.operation)
    }

    /// The commands that a stateful client has sent for an operation under way.
    pub(super) fn commands_of(&self, operation: u64) -> &[CommandId] {
        let operation = self.book.places.get(&operation).and_then(|place| self.places[*place].as_ref());
        operation.map_or(&[], |operation| &operation.sent)
    }

    pub(crate) fn take_news(&mut self) -> Vec<News> {
        std::mem::take(&mut self.book.news)
    }

    /// The client with this number, if it has had an operation before.
    pub(super) fn take_idle(&mut self, group: usize, client: u64) -> Option<Box<dyn Client<P>>> {
        self.idle.get_mut(group)?.get_mut(client as usize)?.take()
    }

    /// The operation with this number begins now.
    pub(crate) fn begin(
        &mut self,
        id: u64,
        client: Box<dyn Client<P>>,
        turn: Turn,
        command: P::Command,
        now: Time,
    ) {
        let place = self.book.free.pop().unwrap_or_else(|| {
            self.places.push(None);
            self.places.len() - 1
        });
        self.places[place] = Some(Operation {
            client,
            turn,
            command,
            sent: Vec::new(),
            home: None,
            replies: Vec::new(),
            timer: None,
        });
        self.book.places.insert(id, place);
        self.book.schedule(now, id, Arrival::Begin);
    }

    /// A node has replied to a command for which [`has_sent`](Self::has_sent) holds.
    pub(crate) fn replied(
        &mut self,
        clients: &Clients,
        keys: &Keys,
        id: CommandId,
        reply: &P::Reply,
        now: Time,
    ) {
        let operation = self.book.attempts[&id].operation;
        // Each reply of a stream has draws of its own, and keeps its place after the earlier ones by having their delay.
        if clients.is_lost(keys, id, Way::Back { nth: self.book.serial }) {
            return;
        }
        let at = now + clients.delay(keys, id, Way::Back { nth: 0 });
        let serial = self.book.schedule(at, operation, Arrival::Reply(id));
        if let Some(operation) = &mut self.places[self.book.places[&operation]] {
            operation.replies.push((serial, reply.clone()));
        }
    }

    /// Such a command has found no node.
    pub(crate) fn refused(&mut self, clients: &Clients, keys: &Keys, id: CommandId, now: Time) {
        let at = now + clients.delay(keys, id, Way::Back { nth: 0 });
        self.book.schedule(at, self.book.attempts[&id].operation, Arrival::Refusal(id));
    }

    /// Steps the clients that something has reached by now.
    #[inline(never)]
    pub(crate) fn act(
        &mut self,
        clients: &mut Clients,
        system: &mut dyn ClientTarget<P>,
        recorder: &mut Option<Recorder<P>>,
    ) {
        let now = system.now();
        // A client that steps for ever without time must meet the run's limit on events, so this is not a loop.
        let Some((serial, due @ Due { operation: id, what, is_home }, place)) = self.book.pop(now) else {
            return;
        };
        let Some(operation) = &mut self.places[place] else { return };
        if let Arrival::Reply(command) | Arrival::Refusal(command) = what
            && let node = self.book.attempts[&command].node
            && let Some(home) =
                operation.home.filter(|home| !is_home && *home != node && node.0 < system.nodes())
        {
            let draw = Clients::draw_on_links(system.keys(), command, Way::Back { nth: 0 });
            if let Some(delay) = system.way(draw, [node, home]) {
                self.book.due.insert((now + delay, serial), Due { is_home: true, ..due });
            }
            return;
        }
        let input = match what {
            Arrival::Begin => ClientInput::Begin,
            Arrival::Timer if operation.timer == Some(serial) => ClientInput::Timer,
            Arrival::Timer => return,
            Arrival::Refusal(command) => {
                clients.note_failure(id, RequestOutcome::NodeDown, None);
                ClientInput::Refused { by: self.book.learn(command, true) }
            }
            Arrival::Reply(command) => {
                let Some(nth) = operation.replies.iter().position(|(other, _)| *other == serial) else {
                    return;
                };
                let (_, reply) = operation.replies.remove(nth);
                note_reply(clients, &mut self.exchanges, id, &reply);
                // A failure may also say that nobody knows what has become of the command.
                let has_failed = P::answer(&reply) == Answer::Failed
                    && P::operation(&operation.command, Some(&reply))
                        .is_some_and(|it| it.outcome == Outcome::Failed);
                ClientInput::Reply { from: self.book.learn(command, has_failed), reply }
            }
        };
        let keys = system.keys().of_clients();
        let targets = clients.targets(id, serial, &*system, &keys);
        if targets.is_empty() && operation.sent.is_empty() {
            clients.note_failure(id, RequestOutcome::NoTarget, None);
        }
        let dice = Clients::dice_of_step(&keys, serial);
        let mut cx =
            ClientContext::new(now, system.nodes(), &targets, &operation.command, operation.turn, dice);
        operation.client.step(input, &mut cx);
        for effect in cx.effects {
            match effect {
                ClientEffect::Send(node, command) => {
                    if let Some(recorder) = recorder.as_mut().filter(|_| operation.sent.is_empty()) {
                        recorder.sent(Clients::name(id, operation.turn), CommandId(id), now, &command);
                    }
                    let attempt = clients.next_attempt(id, node);
                    operation.sent.push(attempt);
                    recorder
                        .iter_mut()
                        .for_each(|recorder| recorder.attempted(CommandId(id), attempt, &command));
                    self.book.attempts.insert(attempt, Attempt { operation: id, node, has_failed: false });
                    if node.0 >= system.nodes() {
                        self.book.schedule(now + Duration::from_nanos(1), id, Arrival::Refusal(attempt));
                        continue;
                    }
                    if clients.believes_one_reply(id) {
                        operation.home.get_or_insert(node);
                    }
                    let on_links = match operation.home.filter(|home| *home != node) {
                        Some(home) => {
                            system.way(Clients::draw_on_links(&keys, attempt, Way::There), [home, node])
                        }
                        None => Some(Duration::ZERO),
                    };
                    if let Some(on_links) = on_links.filter(|_| !clients.is_lost(&keys, attempt, Way::There))
                    {
                        let at = now + clients.delay(&keys, attempt, Way::There) + on_links;
                        system.command(at, node, attempt, command);
                    }
                }
                ClientEffect::SetTimer(after) => {
                    operation.timer = Some(self.book.schedule(now + after, id, Arrival::Timer))
                }
                ClientEffect::Claim(claim) => self.book.news.push(News::Claim(claim)),
                ClientEffect::Finish(reply) => {
                    return self.finish(id, Some(&reply), clients, system, recorder);
                }
                ClientEffect::GiveUp => return self.finish(id, None, clients, system, recorder),
            }
        }
    }

    /// The client ends its operation, with a result or without.
    fn finish(
        &mut self,
        id: u64,
        result: Option<&P::Reply>,
        clients: &mut Clients,
        system: &dyn ClientTarget<P>,
        recorder: &mut Option<Recorder<P>>,
    ) {
        let (now, answer) = (system.now(), result.map_or(Answer::Failed, P::answer));
        let all_have_failed = self.close(id, answer, clients.has_lasting_clients(id));
        if let Some(reply) = result {
            note_reply(clients, &mut self.exchanges, id, reply);
        }
        let miss = result.and_then(|reply| self.miss(clients, id, reply));
        clients.conclude(system.keys(), id, if miss.is_some() { Answer::Failed } else { answer }, now);
        note_miss(clients, id, miss);
        let Some(recorder) = recorder else { return };
        match result {
            Some(reply) if answer == Answer::Done || all_have_failed => {
                recorder.answered(CommandId(id), now, reply)
            }
            None if all_have_failed => recorder.refused(CommandId(id), now),
            // The failure of one command says nothing of another one that is still on its way.
            _ => recorder.gave_up(CommandId(id)),
        }
    }

    /// Forgets an operation, and keeps its client if that has further ones. Returns whether all its commands have failed.
    pub(crate) fn close(&mut self, id: u64, answer: Answer, keeps_client: bool) -> bool {
        let Some(place) = self.book.places.remove(&id) else { return false };
        self.book.free.push(place);
        let Some(Operation { client, turn, sent, .. }) = self.places[place].take() else { return false };
        if keeps_client {
            let (group, number) = (Clients::group_of(id), turn.client as usize);
            self.idle.resize_with(self.idle.len().max(group + 1), Vec::new);
            let idle = &mut self.idle[group];
            idle.resize_with(idle.len().max(number + 1), || None);
            idle[number] = Some(client);
        }
        self.book.close(&sent, answer)
    }
}
