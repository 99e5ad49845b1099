//! The client of one node. Each request that is under way has a connection of its own, so none waits for another.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::SocketAddrV4;

use seedbed_contract::{CommandId, Duration};
use seedbed_library::library::{Command, Data, Io, Reply};
use seedbed_runner::common::run_context::warn;
use seedbed_tracer::Machine;
use seedbed_tracer::net::TcpStream;
use serde_json::json;

use super::directory::Directory;
use super::request::{Request, Url};
use super::response::{Reader, Response};

/// The timer at which the client gives up a request. It has the number of the command.
pub(crate) const TIMEOUT: &str = "timeout";
/// A server that accepts them all must stay well below the limit on the sockets of a machine.
const CONNECTIONS_MAX: usize = 900;
const REDIRECTS_MAX: u32 = 10;

#[derive(Debug, Default)]
pub(crate) struct HttpClient {
    busy: BTreeMap<TcpStream, Exchange>,
    /// The connections that can take a request, with their servers. The one that was used last comes last.
    idle: Vec<(TcpStream, SocketAddrV4)>,
    has_had_response: bool,
}

/// A command on its way through redirects and stale connections.
#[derive(Debug)]
struct Task {
    id: CommandId,
    request: Request,
    url: Url,
    redirects: u32,
}

/// One request on one connection.
#[derive(Debug)]
struct Exchange {
    task: Task,
    server: SocketAddrV4,
    is_reused: bool,
    unsent: Vec<u8>,
    reader: Reader,
}

/// Why an exchange has ended without a response.
enum Breach {
    Closed,
    Socket(io::Error),
    Malformed(&'static str),
}

impl HttpClient {
    /// Lends it what it needs in one step.
    pub(crate) const fn with<'a>(
        &'a mut self,
        machine: &'a mut Machine,
        directory: &'a Directory,
        io: &'a mut Io,
    ) -> Step<'a> {
        Step { client: self, machine, directory, io }
    }
}

pub(crate) struct Step<'a> {
    client: &'a mut HttpClient,
    machine: &'a mut Machine,
    directory: &'a Directory,
    io: &'a mut Io,
}

impl Step<'_> {
    pub(crate) fn begin(&mut self, id: CommandId, command: &Command) {
        match Request::of(command) {
            Ok((request, url)) => {
                if let Some(timeout) = request.timeout_ms {
                    self.io.set((TIMEOUT, id.0), Duration::from_millis(timeout.into()));
                }
                self.send(Task { id, request, url, redirects: 0 });
            }
            Err(why) => {
                warn(format!("a command is not a valid HTTP request: {}", why.escape_debug()));
                self.fail(id, "not a valid HTTP request");
            }
        }
    }

    /// The workload has counted the timeout already. The server must see that its client has gone.
    pub(crate) fn time_out(&mut self, id: CommandId) {
        let found = self.client.busy.extract_if(.., |_, exchange| exchange.task.id == id).next();
        if let Some((stream, _)) = found {
            stream.close(self.machine);
            self.fail(id, "timed out");
        }
    }

    /// Attends to the connections at which something has happened.
    pub(crate) fn poll(&mut self) {
        // A redirect can open a connection that this machine itself refuses at once.
        while let ready @ [_, ..] = &TcpStream::take_ready(self.machine)[..] {
            for &stream in ready {
                match self.client.busy.remove(&stream) {
                    Some(exchange) => self.advance(stream, exchange),
                    None => self.check_idle(stream),
                }
            }
        }
    }

    /// A server may close an idle connection. One on which it sends something unasked is of no use, either.
    fn check_idle(&mut self, stream: TcpStream) {
        let Some(place) = self.client.idle.iter().position(|(idle, _)| *idle == stream) else { return };
        if !stream.read(self.machine).is_err_and(|error| error.kind() == ErrorKind::WouldBlock) {
            self.client.idle.remove(place);
            stream.close(self.machine);
        }
    }

    fn send(&mut self, task: Task) {
        let Some(server) = self.directory.resolve(&task.url) else {
            return self.fail(task.id, &format!("the host {} is not a node", task.url.host));
        };
        let idle = &mut self.client.idle;
        let place = idle.iter().rposition(|(_, peer)| *peer == server).filter(|_| !task.request.close);
        let reused = place.map(|place| idle.remove(place).0);
        let stream = match reused.map_or_else(|| self.connect(server), Ok) {
            Ok(stream) => stream,
            Err(error) => return self.fail_by(task.id, &Breach::Socket(error)),
        };
        let unsent = task.request.encode(&task.url);
        let reader = Reader::new(&task.request.method);
        self.advance(stream, Exchange { task, server, is_reused: reused.is_some(), unsent, reader });
    }

    fn connect(&mut self, server: SocketAddrV4) -> io::Result<TcpStream> {
        let HttpClient { busy, idle, .. } = self.client;
        if busy.len() >= CONNECTIONS_MAX {
            return Err(ErrorKind::AddrNotAvailable.into());
        }
        if busy.len() + idle.len() >= CONNECTIONS_MAX {
            idle.remove(0).0.close(self.machine);
        }
        TcpStream::connect(self.machine, server)
    }

    fn advance(&mut self, stream: TcpStream, mut exchange: Exchange) {
        match exchange.transfer(stream, self.machine) {
            Ok(None) => _ = self.client.busy.insert(stream, exchange),
            Ok(Some(response)) => {
                if response.keeps_alive && exchange.unsent.is_empty() && !exchange.task.request.close {
                    self.client.idle.push((stream, exchange.server));
                    // Its end may have arrived with the response.
                    self.check_idle(stream);
                } else {
                    stream.close(self.machine);
                }
                self.conclude(exchange.task, &response);
            }
            Err(breach) => {
                stream.close(self.machine);
                self.recover(exchange, &breach);
            }
        }
    }

    /// A connection may have died while it was idle, which says nothing of the server's present state. As the clients of Go and
    /// curl do, this one then tries a new connection, if the request may be repeated.
    fn recover(&mut self, exchange: Exchange, breach: &Breach) {
        let Exchange { task, server, is_reused, reader, .. } = exchange;
        let was_stale = is_reused && !reader.has_begun();
        if was_stale {
            // The other idle ones are even older.
            let stale = self.client.idle.extract_if(.., |(_, peer)| *peer == server);
            stale.for_each(|(stream, _)| stream.close(self.machine));
        }
        if was_stale && task.request.is_idempotent() {
            self.send(task)
        } else {
            self.fail_by(task.id, breach)
        }
    }

    fn conclude(&mut self, mut task: Task, response: &Response) {
        self.client.has_had_response = true;
        let status = response.status;
        let Some(location) = response.location.as_ref().filter(|_| task.request.follow(status)) else {
            return match task.request.accepts(status) {
                true => self.reply(task.id, Reply::Data(Data::of(&json!({ "status": status })))),
                false => self.fail(task.id, &format!("HTTP status {status}")),
            };
        };
        match task.url.join(location) {
            Ok(_) if task.redirects == REDIRECTS_MAX => self.fail(task.id, "too many redirects"),
            Ok(url) => self.send(Task { url, redirects: task.redirects + 1, ..task }),
            Err(why) => self.fail(task.id, &format!("a redirect cannot be followed: {why}")),
        }
    }

    fn fail_by(&mut self, id: CommandId, breach: &Breach) {
        let reason = match breach {
            Breach::Closed => "connection closed before the end of a response",
            Breach::Malformed(why) => why,
            Breach::Socket(error) => match error.kind() {
                ErrorKind::ConnectionRefused if self.client.has_had_response => "connection refused",
                ErrorKind::ConnectionRefused => {
                    "connection refused before any response; `workload.start` or `run.warmup` gives servers time to start"
                }
                ErrorKind::TimedOut => "connection timed out",
                ErrorKind::AddrNotAvailable => {
                    warn(format!(
                        "requests fail because a client has {CONNECTIONS_MAX} open connections. Lower the rate, or \
                         shorten `workload.timeout`"
                    ));
                    "the client has no free port"
                }
                ErrorKind::NetworkUnreachable => "network unreachable",
                _ => "connection reset",
            },
        };
        self.fail(id, reason);
    }

    fn fail(&mut self, id: CommandId, reason: &str) {
        self.reply(id, Reply::Error(Data::of(&reason.into())));
    }

    fn reply(&mut self, id: CommandId, reply: Reply) {
        self.io.cancel((TIMEOUT, id.0));
        self.io.reply_now(id, reply);
    }
}

impl Exchange {
    /// Writes and reads what it can. Returns the response once it is complete.
    fn transfer(&mut self, stream: TcpStream, machine: &mut Machine) -> Result<Option<Response>, Breach> {
        // Reading comes first, because a server may answer and close before it has taken the whole request.
        loop {
            match stream.read(machine) {
                Ok(bytes) if bytes.is_empty() => {
                    return self.reader.take_end().map(Some).ok_or(Breach::Closed);
                }
                Ok(bytes) => {
                    if let Some(response) = self.reader.take_in(&bytes).map_err(Breach::Malformed)? {
                        return Ok(Some(response));
                    }
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) => return Err(Breach::Socket(error)),
            }
        }
        if !self.unsent.is_empty() {
            match stream.write(machine, &self.unsent) {
                Ok(length) => _ = self.unsent.drain(..length),
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                Err(error) => return Err(Breach::Socket(error)),
            }
        }
        Ok(None)
    }
}
