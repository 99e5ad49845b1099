//! A node that takes the requests of the workload: they go to its standard input, as with Maelstrom.

use seedbed_contract::{CommandId, NodeId};
use seedbed_library::library::{Command, Data, Io, Reply};
use seedbed_library::opaque::{Notice, Request};
use seedbed_runner::run::maelstrom::RequestId;
use serde_json::{Value, json};

use crate::node::{INIT_CLIENT, read_reply};
use crate::wire::{self, Envelope, Party};

/// One start of such a program.
#[derive(Debug, Default)]
pub(super) struct Client {
    pub(super) is_initialised: bool,
    /// The number of lines that it has got.
    given: u64,
    /// Requests wait here until it has answered `init`.
    held: Vec<String>,
}

impl Client {
    fn line(&mut self, me: NodeId, client: u32, body: &Value) -> String {
        self.given += 1;
        wire::line(self.given - 1, &Party::Client(client), me, &body.to_string())
    }

    /// Its first line.
    pub(super) fn init(&mut self, io: &Io) -> String {
        let name = |node| Party::Node(node).to_string();
        let names: Vec<String> = (0..io.nodes).map(NodeId).map(name).collect();
        self.line(
            io.me,
            INIT_CLIENT,
            &json!({ "type": "init", "node_id": name(io.me), "node_ids": names, "msg_id": 1 }),
        )
    }

    pub(super) fn request(&mut self, io: &mut Io, id: CommandId, command: &Command) {
        let body = if let Command::Data(data) = command { data.value() } else { Value::Null };
        let Value::Object(mut fields) = body else {
            return io
                .reply_now(id, Reply::Error(Data::of(&json!("a client takes only objects with a `type`"))));
        };
        let RequestId { client, number, .. } = RequestId::of(id);
        fields.insert("msg_id".into(), number.into());
        let line = self.line(io.me, client, &fields.into());
        self.held.push(line);
    }

    /// The requests that it can get now.
    pub(super) fn take_input(&mut self) -> Option<String> {
        (self.is_initialised && !self.held.is_empty()).then(|| self.held.drain(..).collect())
    }

    /// Handles a line of its standard output. Returns false if that is ordinary output.
    ///
    /// # Errors
    /// What is wrong with a message, as the rest of a sentence.
    pub(super) fn hear(&mut self, io: &mut Io, line: &str) -> Result<bool, String> {
        let Ok(envelope) = Envelope::read(line.as_bytes(), io.nodes) else { return Ok(false) };
        let Party::Client(client) = envelope.dest else {
            return Err(
                "has printed a message for another node. Among servers, nodes talk through sockets".into()
            );
        };
        let body = wire::read_body(envelope.body)
            .map_err(|error| format!("has printed a reply that cannot be read ({error})"))?;
        if client == INIT_CLIENT && !self.is_initialised {
            if body["type"] != "init_ok" {
                return Err("has answered `init` with something else than `init_ok`".into());
            }
            self.is_initialised = true;
            io.request(Request::Notify(Notice::Initialised));
        } else if let Some((id, reply)) = read_reply(client, body)? {
            // A node may be a server, too. Its reply must not wait for a sync that the program does not wait for.
            io.reply_now(id, reply);
        }
        Ok(true)
    }
}
