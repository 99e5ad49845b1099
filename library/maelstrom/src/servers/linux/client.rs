//! A node that takes the requests of the workload: they go to its standard input, as with Maelstrom.

use std::ffi::OsString;

use seedbed_contract::{CommandId, NodeId};
use seedbed_library::library::{Command, Data, Io, Reply};
use seedbed_library::opaque::{Notice, Request};
use seedbed_runner::registry::servers::NodeSpec;
use seedbed_runner::workload::maelstrom::RequestId;
use serde_json::{Value, json};

use crate::node::{INIT_CLIENT, read_reply};
use crate::wire::{self, Envelope, Party};

/// These variables tell `seedbed_client` how many requests can be open on its node, and whether the node is itself a server.
const CLIENTS_VARIABLE: &str = "SEEDBED_CLIENTS";
const IS_SERVER_VARIABLE: &str = "SEEDBED_IS_SERVER";
/// Maelstrom's code for a timeout, which its library for Go leaves out.
const TIMEOUT: i64 = 0;

/// The variables for the program of a node. One with a single client needs none.
pub(super) fn environment(spec: &NodeSpec) -> Vec<(OsString, OsString)> {
    let mut variables = Vec::new();
    if spec.clients > 1 {
        variables.push((CLIENTS_VARIABLE.into(), spec.clients.to_string().into()));
        if spec.do_all_take_requests {
            variables.push((IS_SERVER_VARIABLE.into(), "1".into()));
        }
    }
    variables
}

/// [`Reply::Unknown`] would lose the text of the error. The workload tells by the code that the outcome is unknown.
fn indefinite_error(mut body: Value) -> Reply {
    if let Some(fields) = body.as_object_mut() {
        fields.retain(|name, _| name != "in_reply_to" && name != "msg_id");
        fields.entry("code").or_insert(TIMEOUT.into());
    }
    Reply::Error(Data::of(&body))
}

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
        } else if let Some((id, reply)) = read_reply(client, body.clone())? {
            let reply = if reply == Reply::Unknown { indefinite_error(body) } else { reply };
            // A node may be a server, too. Its reply must not wait for a sync that the program does not wait for.
            io.reply_now(id, reply);
        }
        Ok(true)
    }
}
