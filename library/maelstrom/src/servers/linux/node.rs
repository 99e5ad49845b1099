//! One life of a node. Each step hands an input to its machine, lets the program run, and turns what comes out into effects.

use std::any::Any;
use std::io;
use std::sync::Arc;

use seedbed_contract::ready::fingerprint;
use seedbed_contract::{CommandId, Duration, NodeId, Time};
use seedbed_library::library::{Event, Io};
use seedbed_library::opaque::{Call, Instance, Oracle, Question, Tree};
use seedbed_runner::batch::watchdog;
use seedbed_runner::common::program_event::BETWEEN_CHANGES;
use seedbed_runner::common::run_context::{print_to_log, warn};
use seedbed_tracer::{self as tracer, Failure, Output};

use super::client::Client;
use super::clocks;
use super::cluster::{Cluster, LEADER};
use super::detours;
use super::ending::{Witness, remedy};
use super::http::{self, HttpClient};
use super::last_output::speaks_of_early_date;
use super::machines::{self, Host};
use super::meters::StepFigures;
use super::model_limits::CpuMeter;
use super::onlooker::{EXITED, NEVER_PRINTED, SCRIPTS_PASS, STARTED};
use super::output::Stream;
use super::server::Server;
use super::undone;
use crate::node::shown;

/// The timer for the machine's earliest deadline.
const WAKE: &str = "wake";
/// The timer for the start of the program.
const LAUNCH: &str = "launch";
/// The timer for the end of a sync. It has the number of that sync.
const SYNC: &str = "sync";
/// Programs that seed their dice from the clock would else draw alike, and split each vote.
const START_GAP: Duration = Duration::from_millis(10);
/// Maximum number of lines of a step that the incident page shows.
const SHOWN_LINES_MAX: usize = 1000;
/// The exit code by which a script says that it has seen something wrong.
const SCRIPT_FAILED: i32 = 1;
/// The log shows this in place of an exit code, as a shell would with the number of the signal added.
const KILLED_BY_SIGNAL: i32 = 128;

pub(super) struct ServerNode {
    cluster: Arc<Cluster>,
    life: Life,
}

#[derive(Default)]
struct Life {
    me: NodeId,
    seed: u64,
    /// How often the program has started in this life.
    starts: u64,
    /// When the timer [`LAUNCH`] should fire, unless a pause has delayed it once already.
    launch_due: Option<Time>,
    /// When the timer [`WAKE`] fires, by the machine's clock.
    wakes_at: Option<u64>,
    program: Program,
    /// What a node without a program has in its place.
    http: HttpClient,
    /// The output of the last step.
    printed: Vec<String>,
    figures: StepFigures,
}

/// One start of the program.
#[derive(Default)]
struct Program {
    standard: Stream,
    errors: Stream,
    witness: Witness,
    cpu: CpuMeter,
    client: Client,
    role: &'static str,
    term: Option<u64>,
}

impl ServerNode {
    pub(super) fn new(cluster: Arc<Cluster>) -> Self {
        Self { cluster, life: Life::default() }
    }

    /// What it has measured in its last step.
    pub(super) const fn figures(&self) -> &StepFigures {
        &self.life.figures
    }

    /// The line that its program has printed last.
    pub(super) fn last_line(&self) -> &str {
        self.life.program.witness.last_line()
    }

    /// Ends the run, because this client has never answered `init`.
    pub(super) fn miss_init(&self) -> ! {
        let what = "takes the requests of `[maelstrom]`, but has not answered `init`. A client calls `serve` of the module \
                    `seedbed_client`, and `maelstrom.to` names the class of the clients";
        self.life.program.witness.give_up(self.cluster.server(self.life.me), what)
    }
}

impl Instance for ServerNode {
    fn call(&mut self, call: Call, mut io: Box<Io>, oracle: &mut dyn Oracle) -> Box<Io> {
        // The tracer knows better whether a program hangs.
        watchdog::exempt_step();
        let Self { cluster, life } = self;
        life.printed.clear();
        life.figures = StepFigures::default();
        life.program.witness.begin_step(io.now);
        machines::with(cluster, io.me, |host| {
            let mut step =
                Step { life, host, cluster, server: cluster.server(io.me), io: &mut io, forbidden: None };
            match call {
                Call::Start(_) => step.boot(oracle.answer(Question::Bits).unwrap_or_default()),
                Call::Step(event) => step.handle(event),
                Call::Other(_) => Ok(()),
            }
        });
        io
    }

    fn as_any(&self) -> Option<&dyn Any> {
        Some(self)
    }

    fn state(&self) -> Option<Tree> {
        let list = |lines: Vec<String>| Tree::List(lines.into_iter().map(Tree::Text).collect());
        let sockets = machines::sockets(self.life.me);
        Some(Tree::Fields(vec![("stderr", list(self.life.printed.clone())), ("connections", list(sockets))]))
    }
}

struct Step<'a> {
    life: &'a mut Life,
    host: &'a mut Host,
    cluster: &'a Cluster,
    server: &'a Server,
    io: &'a mut Io,
    /// The first violation of `never` in this step.
    forbidden: Option<String>,
}

impl Step<'_> {
    fn boot(&mut self, seed: u64) -> io::Result<()> {
        self.life.me = self.io.me;
        self.life.seed = seed;
        self.host.outlived.begin_life();
        let is_first_life = self.host.boot(self.io.now, self.wall(), seed)?;
        self.host.advance(self.io.now, Some(self.wall()))?;
        if !self.server.sends_http {
            self.launch_after(if is_first_life { self.server.start } else { Duration::ZERO });
        }
        self.finish();
        Ok(())
    }

    fn wall(&self) -> Time {
        clocks::wall_from(self.server.date, self.io.wall)
    }

    /// Each node has the first half of a gap of its own. So no two start within half a gap, however many there are.
    fn stagger(&self) -> Duration {
        START_GAP * u64::from(self.io.me.0)
            + Duration::from_nanos(self.life.seed % (START_GAP.as_nanos() / 2))
    }

    fn launch_after(&mut self, wait: Duration) {
        let delay = wait + self.stagger();
        self.life.launch_due = Some(self.io.now + delay);
        self.io.set(LAUNCH, delay);
    }

    fn launch(&mut self) {
        // A pause has held the timer back, and may end for several nodes at once.
        if self.life.launch_due.take().is_some_and(|due| due < self.io.now) {
            return self.io.set(LAUNCH, self.stagger());
        }
        self.life.starts += 1;
        self.server.doubts.iter().for_each(warn);
        let seed = fingerprint(&(self.life.seed, self.life.starts));
        if let Err(failure) = self.host.machine.start(self.server.command(), seed, self.server.variation) {
            return self.end(&failure);
        }
        self.host.machine.log_calls(crate::syscalls::log());
        // The end of each pause is a step, which would be charged as if it were another request.
        if self.cluster.model.has_step(&self.server.class) {
            self.host.machine.omit_pauses();
        }
        if self.server.is_script {
            self.host.machine.end_with_first_process();
        }
        self.io.notify(STARTED, self.life.starts);
        match self.server.takes_requests {
            true => self.host.machine.give(self.life.program.client.init(self.io).as_bytes()),
            false => self.host.machine.give(self.server.input.as_bytes()),
        }
    }

    fn handle(&mut self, event: Event) -> io::Result<()> {
        self.host.advance(self.io.now, Some(self.wall()))?;
        match event {
            Event::Message { from, bytes } => {
                self.life.program.cpu.note_packet(&self.host.machine);
                self.host.receive(from, &bytes);
            }
            Event::Command { id, command } if self.server.takes_requests => {
                self.life.program.client.request(self.io, id, &command);
            }
            Event::Command { id, command } if self.server.sends_http => self.http().begin(id, &command),
            Event::Command { .. } if self.cluster.has_http_clients() => warn(
                "a request goes to a node with a program, and is ignored. `to` chooses the client that sends it, and `url` the server",
            ),
            Event::Command { .. } => warn("a command goes to a node that is no client, and is ignored"),
            Event::Timer { name: http::TIMEOUT, number } => self.http().time_out(CommandId(number)),
            Event::Timer { name: WAKE, .. } => self.life.wakes_at = None,
            Event::Timer { name: LAUNCH, .. } => self.launch(),
            Event::Timer { name: SYNC, number } => self.host.machine.end_sync(number),
            _ => {}
        }
        if self.server.sends_http {
            self.http().poll();
        }
        self.give_requests();
        self.run();
        // The answer to `init` frees the requests that have waited.
        if self.give_requests() {
            self.run();
        }
        self.finish();
        Ok(())
    }

    fn http(&mut self) -> http::Step<'_> {
        self.life.http.with(&mut self.host.machine, &self.cluster.directory, self.io)
    }

    /// Returns whether there were any.
    fn give_requests(&mut self) -> bool {
        self.life
            .program
            .client
            .take_input()
            .inspect(|lines| self.host.machine.give(lines.as_bytes()))
            .is_some()
    }

    fn run(&mut self) {
        let failure = self.host.machine.run(self.host.clocks).err();
        self.life.figures.computed += self.life.program.cpu.take(&self.host.machine);
        self.life.figures.writes.extend(self.host.machine.take_writes().into_iter().map(NodeId));
        self.host.machine.take_events().into_iter().for_each(|event| self.carry_out(event));
        self.read_output(failure.is_some());
        failure.iter().for_each(|failure| self.end(failure));
    }

    /// Sends the packets, and sets the timer.
    fn finish(&mut self) {
        // `send` would wait for the disk, and so hide each reply that leaves before its sync.
        self.host.take_messages().into_iter().for_each(|(to, message)| self.io.send_now(to, message));
        let deadline = self.host.machine.deadline();
        match deadline {
            _ if std::mem::replace(&mut self.life.wakes_at, deadline) == deadline => {}
            Some(at) => self.io.set(WAKE, self.host.time_until(at)),
            None => self.io.cancel(WAKE),
        }
    }

    /// The records only stand for the files: they make the disk's time pass, and show a hunt what is not synced yet.
    fn carry_out(&mut self, event: tracer::Event) {
        let subject = || self.server.subject();
        match event {
            tracer::Event::Wrote(path) => self.io.write(path.display().to_string().into()),
            tracer::Event::ChangedName(change) => self.io.write(change.into()),
            tracer::Event::BetweenChanges(place) => self.io.notify(BETWEEN_CHANGES, place.into()),
            tracer::Event::UndidNames(changes) => {
                undone::lines(&changes).for_each(|line| self.show(&line));
                self.host.undone_names = changes;
            }
            tracer::Event::Syncs { number, path } => {
                self.io.persist(path.display().to_string().into());
                self.io.set_after_sync((SYNC, number));
            }
            tracer::Event::Refused(refusal) => {
                if !refusal.is_routine() {
                    warn(format!("Seedbed refuses {} {refusal}{}", subject(), remedy(&refusal)));
                }
                let is_outlived = self.host.outlived.has(&refusal);
                self.host.outlived.note(&refusal);
                self.life.program.witness.note(refusal, is_outlived);
            }
            tracer::Event::AmbiguousPort(port) => warn(format!(
                "{} uses port {port} of 127.0.0.1, which several other nodes have. It reaches the one that has bound it last. \
                 If it means its own machine, set `params.private_loopback = true`",
                subject()
            )),
            tracer::Event::Restless => {
                warn(format!(
                    "{} polls without ever waiting, so Seedbed lets time pass between its calls",
                    subject()
                ));
            }
            _ => {}
        }
    }

    fn read_output(&mut self, has_ended: bool) {
        let pieces = self.host.machine.take_output();
        pieces.iter().for_each(|piece| self.read_piece(piece, false));
        if has_ended {
            self.read_piece(&Output::default(), true);
        }
        if has_ended || pieces.iter().any(|piece| !(piece.standard.is_empty() && piece.errors.is_empty())) {
            self.judge_output();
        }
    }

    fn read_piece(&mut self, output: &Output, has_ended: bool) {
        let Program { standard, errors, witness, .. } = &mut self.life.program;
        let lines_of = |stream: &mut Stream, bytes: &[u8]| {
            stream
                .take(bytes, self.io.now, has_ended)
                .unwrap_or_else(|limit| witness.give_up(self.server, &limit.what))
        };
        let standard_lines = lines_of(standard, &output.standard);
        let error_lines = lines_of(errors, &output.errors);
        for line in standard_lines {
            let Program { client, witness, .. } = &mut self.life.program;
            let is_reply = self.server.takes_requests
                && client.hear(self.io, &line).unwrap_or_else(|what| witness.give_up(self.server, &what));
            if !is_reply {
                self.hear(&line);
            }
        }
        error_lines.iter().for_each(|line| self.hear(line));
    }

    /// Puts a line into the log, and onto the incident page.
    fn show(&mut self, line: &str) {
        print_to_log(&format!("{line}\n"));
        match self.life.printed.len().cmp(&SHOWN_LINES_MAX) {
            std::cmp::Ordering::Less => self.life.printed.push(shown(line.as_bytes())),
            std::cmp::Ordering::Equal => self.life.printed.push("(more lines: see `seedbed replay`)".into()),
            std::cmp::Ordering::Greater => {}
        }
    }

    fn hear(&mut self, line: &str) {
        self.show(line);
        self.life.program.witness.hear(line);
        if self.server.date.is_none() && speaks_of_early_date(line) {
            warn(format!(
                "{} finds a certificate not yet valid. Its clock begins at 2026-01-01: set `params.date` to a day after the \
                 certificate was made",
                self.server.subject()
            ));
        }
        self.look_for_forbidden(line);
        self.life.figures.readings.extend(self.server.metrics.iter().filter_map(|metric| metric.read(line)));
        // A longer pattern is more specific, so the longest wins: "not the leader" beats "leader".
        let matches = self.server.roles.iter().filter_map(|sign| Some((sign, sign.pattern.find(line)?)));
        if let Some((sign, found)) = matches.max_by_key(|(sign, _)| sign.pattern.text().len()) {
            self.take_role(sign.role, found.term);
        }
    }

    fn look_for_forbidden(&mut self, line: &str) {
        let mut patterns = self.server.never.iter().filter(|pattern| pattern.find(line).is_some());
        if let Some(pattern) = patterns.next().filter(|_| self.forbidden.is_none()) {
            self.forbidden = Some(format!("has printed {:?}: {}", pattern.text(), shown(line.as_bytes())));
        }
    }

    /// A traceback names its cause in its last line, so this waits for all output of the step.
    fn judge_output(&mut self) {
        let Program { standard, errors, .. } = &self.life.program;
        if !self.server.never.is_empty() {
            // A crash or the end of the run may come before the end of these lines.
            [standard.unfinished(), errors.unfinished()]
                .iter()
                .for_each(|line| self.look_for_forbidden(line));
        }
        let witness = &self.life.program.witness;
        if let Some(what) = self.forbidden.take() {
            witness.give_up_if_refused(self.server, &what);
            self.io.assert(NEVER_PRINTED.name, false, || what + &witness.refusals_beside());
        }
        if let Some(refusal) = witness.lamented_refusal() {
            warn(format!(
                "Seedbed refuses {} {refusal}, and its output speaks of that",
                self.server.subject()
            ));
        }
    }

    fn take_role(&mut self, role: &'static str, term: Option<u64>) {
        let program = &mut self.life.program;
        if program.role == role && program.term == term {
            return;
        }
        program.role = role;
        program.term = term;
        self.io.role(role);
        self.io.notify(role, term.unwrap_or(0));
        if let Some(term) = term.filter(|_| role == LEADER) {
            self.io.lead(term);
        }
    }

    /// The program has ended. Its machine goes on.
    fn end(&mut self, failure: &Failure) {
        let server = self.server;
        let Program { mut witness, .. } = std::mem::take(&mut self.life.program);
        witness.detours = detours::hints(&self.host.network, self.cluster, self.io.me);
        self.host.outlived.end_program();
        let status = witness.own_exit(server, failure);
        match server.restart {
            _ if server.is_script && status.code() == Some(SCRIPT_FAILED) => {
                self.io.assert(SCRIPTS_PASS.name, false, || {
                    format!("the script has failed: {}", witness.cause_with_hints())
                });
            }
            _ if server.is_script && status.success() => {}
            _ if server.takes_requests && status.success() => {
                witness.give_up(
                    server,
                    "takes the requests of `[maelstrom]`, but has ended. A client must go on reading them",
                );
            }
            _ if status.success() => warn(format!(
                "{} ends by itself, so its node has no program from then on. For a script, set `script = true`",
                server.subject()
            )),
            Some(wait) => {
                warn(format!(
                    "{} fails ({status}), and `restart` starts it again. Without `restart`, a run shows its last output",
                    server.subject()
                ));
                self.launch_after(wait);
            }
            None => witness.blame(
                server,
                status,
                self.host.has_lost_power.then(|| undone::hint(&self.host.undone_names)),
            ),
        }
        self.io.role("");
        self.io.notify(EXITED, status.code().unwrap_or(KILLED_BY_SIGNAL).unsigned_abs().into());
    }
}
