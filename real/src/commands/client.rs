//! A client of a node's HTTP API.

use std::fmt;
use std::fs;
use std::io::{BufReader, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, bail};
use clap::Args;
use serde_json::Value;
use ureq::config::ConfigBuilder;
use ureq::http::{Method, Request, Response, Uri};
use ureq::typestate::AgentScope;
use ureq::{Agent, Body, BodyReader, Timeout};

use super::{Done, Verdict};

/// Who does not answer within this time is not there.
const CONNECT: Duration = Duration::from_secs(5);
/// An answer must begin within this time: longer than a node may take for a command.
const ANSWER: Duration = Duration::from_secs(20);
/// A stream that is silent for this time is dead: the node says something every ten seconds.
const SILENCE: Duration = Duration::from_secs(30);
/// A node that takes no byte of a request for this time has stopped reading: longer than it may take to store a chunk.
const STALL: Duration = Duration::from_secs(15);
/// The longest answer that is read, in bytes.
const ANSWER_MAX: u64 = 16 << 20;

/// The credentials of a client.
#[derive(Args, Debug, Default)]
pub struct Credentials {
    /// A file with the node's API token, or with the key of a user. Requests that change something need it. If the API
    /// listens on an address other than loopback, or the cluster has users, reads need it, too.
    #[arg(long, value_name = "FILE", env = "SEEDBED_TOKEN_FILE", hide_env_values = true)]
    token_file: Option<PathBuf>,
    /// For HTTPS: a PEM file with the certificates to trust. Default: those of the system.
    #[arg(long, value_name = "FILE", env = "SEEDBED_CA_FILE", hide_env_values = true)]
    ca_file: Option<PathBuf>,
}

/// A node that a command talks to.
#[derive(Args, Debug)]
pub struct Endpoint {
    /// Address of the node's HTTP API, such as `http://127.0.0.1:7200`. Of several, separated by commas, the first one that
    /// answers counts.
    #[arg(
        long,
        value_name = "URL",
        value_delimiter = ',',
        num_args = 1,
        required = true,
        env = "SEEDBED_API",
        hide_env_values = true
    )]
    api: Vec<String>,
    #[command(flatten)]
    credentials: Credentials,
}

impl Credentials {
    /// The same, for requests that must not show the token.
    pub fn without_token(&self) -> Self {
        Self { token_file: None, ca_file: self.ca_file.clone() }
    }
}

impl Endpoint {
    /// A client for the node.
    ///
    /// # Errors
    /// If the address or a file is wrong.
    pub fn client(&self) -> anyhow::Result<Client> {
        let clients = self.api.iter().map(|api| Client::new(api, &self.credentials));
        let mut clients = clients.collect::<anyhow::Result<Vec<Client>>>()?;
        let first = match clients.len() {
            1 => 0,
            _ => clients.iter().position(Client::is_up).unwrap_or_default(),
        };
        Ok(clients.swap_remove(first))
    }
}

/// Several nodes that a command talks to.
#[derive(Args, Debug)]
pub struct Endpoints {
    /// Address of a node's HTTP API, such as `http://127.0.0.1:7200`. Repeat the option for more nodes, or separate them by
    /// commas.
    #[arg(
        long,
        value_name = "URL",
        required = true,
        value_delimiter = ',',
        env = "SEEDBED_API",
        hide_env_values = true
    )]
    api: Vec<String>,
    #[command(flatten)]
    credentials: Credentials,
}

impl Endpoints {
    /// A client for each node.
    ///
    /// # Errors
    /// If an address or a file is wrong.
    pub fn clients(&self) -> anyhow::Result<Vec<Client>> {
        self.api.iter().map(|api| Client::new(api, &self.credentials)).collect()
    }
}

/// The HTTP API of one node.
pub struct Client {
    agent: Agent,
    /// `http://HOST:PORT`.
    base: String,
    token: Option<String>,
}

/// Without the token.
impl std::fmt::Debug for Client {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Client").field("base", &self.base).finish_non_exhaustive()
    }
}

/// What came back.
#[derive(Debug)]
pub struct Answer {
    /// The entity tag, if there is one.
    pub version: Option<String>,
    /// The body.
    pub text: String,
}

impl Answer {
    /// What it holds.
    pub fn json(&self) -> anyhow::Result<Value> {
        serde_json::from_str(&self.text)
            .context("the answer is not JSON: check that the port is that of a node's HTTP API")
    }
}

/// Why there is no answer to use.
#[derive(Debug)]
pub struct ClientError {
    /// None if there was no answer at all.
    pub status: Option<u16>,
    message: String,
    /// Whether the node may have carried out the request, or may still do so.
    pub may_take_effect: bool,
}

/// The status of the answer behind an error, if there is one.
pub fn status_of(error: &anyhow::Error) -> Option<u16> {
    error.downcast_ref::<ClientError>()?.status
}

impl fmt::Display for ClientError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for ClientError {}

impl ClientError {
    const fn new(status: Option<u16>, message: String) -> Self {
        // A node answers 504 if it does not know the outcome.
        Self { status, message, may_take_effect: matches!(status, Some(504)) }
    }

    /// Something that took too long.
    pub const fn timed_out(message: String) -> Self {
        Self::new(Some(504), message)
    }

    /// The same, as the last of several attempts of which an earlier one has an unknown outcome.
    pub fn after_unknown_attempt(self) -> Self {
        let message =
            format!("an earlier attempt may have been carried out; at the last one, {}", self.message);
        Self { message, may_take_effect: true, ..self }
    }

    /// The same, saying what to do.
    pub fn help(self, help: &str) -> Self {
        Self { message: format!("{}; {help}", self.message), ..self }
    }
}

/// What is asked of a node goes to that node: never to a proxy, and not where it points.
fn direct() -> ConfigBuilder<AgentScope> {
    Agent::config_builder()
        .proxy(None)
        .max_redirects(0)
        .http_status_as_error(false)
        .timeout_connect(Some(CONNECT))
        .timeout_per_write(Some(STALL))
}

/// Whether a request has failed before any of it left this machine.
fn is_unsent(error: &ureq::Error) -> bool {
    match error {
        ureq::Error::HostNotFound
        | ureq::Error::ConnectionFailed
        | ureq::Error::Timeout(Timeout::Resolve | Timeout::Connect) => true,
        ureq::Error::Io(error) => {
            matches!(error.kind(), ErrorKind::ConnectionRefused | ErrorKind::AddrNotAvailable)
        }
        _ => false,
    }
}

impl Client {
    /// A client for the node at this address.
    ///
    /// # Errors
    /// If the address or a file is wrong.
    pub fn new(api: &str, credentials: &Credentials) -> anyhow::Result<Self> {
        let base = base(api)?;
        let token = credentials.token_file.as_deref().map(token).transpose()?;
        let tls = base.starts_with("https:").then(|| super::tls::trusting(credentials.ca_file.as_deref()));
        let agent = direct()
            .tls_config(tls.transpose()?.unwrap_or_default())
            .timeout_recv_response(Some(ANSWER))
            .timeout_per_read(Some(SILENCE))
            .build();
        Ok(Self { agent: agent.into(), base, token })
    }

    /// The same with a limit for each answer.
    pub fn within(self, limit: Duration) -> Self {
        let tls = self.agent.config().tls_config().clone();
        Self { agent: direct().tls_config(tls).timeout_global(Some(limit)).build().into(), ..self }
    }

    /// Where it is.
    pub fn base(&self) -> &str {
        &self.base
    }

    /// Asks in whatever way, with these headers and this body.
    pub fn send(
        &self,
        method: Method,
        path: &str,
        headers: &[(&str, &str)],
        body: &str,
    ) -> Result<Answer, ClientError> {
        self.send_bytes(method, path, headers, body.as_bytes())
    }

    /// The same with a body of any bytes.
    pub fn send_bytes(
        &self,
        method: Method,
        path: &str,
        headers: &[(&str, &str)],
        body: &[u8],
    ) -> Result<Answer, ClientError> {
        let mut answer = self.asked(method, path, headers, body)?;
        let version = answer.headers().get("etag").and_then(|tag| tag.to_str().ok());
        let version = version.map(|tag| tag.trim_matches('"').to_owned());
        let text = answer.body_mut().with_config().limit(ANSWER_MAX).read_to_string();
        Ok(Answer { version, text: text.map_err(|error| self.unreachable(&error))? })
    }

    /// Reads what is there, whatever bytes it is.
    pub fn download(&self, path: &str) -> Result<Vec<u8>, ClientError> {
        let mut answer = self.asked(Method::GET, path, &[], &[])?;
        let bytes = answer.body_mut().with_config().limit(ANSWER_MAX).read_to_vec();
        bytes.map_err(|error| self.unreachable(&error))
    }

    /// The answer before its body is read.
    pub fn asked(
        &self,
        method: Method,
        path: &str,
        headers: &[(&str, &str)],
        body: &[u8],
    ) -> Result<Response<Body>, ClientError> {
        let is_change = !method.is_safe();
        let mut request = Request::builder().method(method).uri(format!("{}{path}", self.base));
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        if let Some(token) = &self.token {
            request = request.header("Authorization", format!("Bearer {token}"));
        }
        // A body of no bytes is none: some methods may not have one.
        let sent = match body {
            [] => request.body(()).map(|request| self.agent.run(request)),
            body => request.body(body).map(|request| self.agent.run(request)),
        };
        match sent.map_err(|error| self.refused(error))? {
            Err(error) if is_change => Err(self.unanswered(&error)),
            answer => self.answered(answer),
        }
    }

    /// A change to which no answer has come.
    fn unanswered(&self, error: &ureq::Error) -> ClientError {
        match self.unreachable(error) {
            lost if lost.may_take_effect => lost.help("the request may have been carried out"),
            unsent => unsent,
        }
    }

    /// A request that cannot be made.
    fn refused(&self, error: impl fmt::Display) -> ClientError {
        ClientError::new(Some(400), format!("{}: the request is invalid: {error}", self.base))
    }

    /// Reads what is there.
    pub fn get(&self, path: &str) -> Result<Value, ClientError> {
        let mut request = self.agent.get(format!("{}{path}", self.base));
        if let Some(token) = &self.token {
            request = request.header("Authorization", format!("Bearer {token}"));
        }
        self.value(request.call())
    }

    /// Whether the node answers at all.
    fn is_up(&self) -> bool {
        let answer = self.send(Method::GET, "/livez", &[], "");
        answer.map_or_else(|error| error.status.is_some(), |_| true)
    }

    /// Asks for something to be done.
    pub fn post(&self, path: &str, body: &Value) -> Result<Value, ClientError> {
        let mut request =
            self.agent.post(format!("{}{path}", self.base)).header("Content-Type", "application/json");
        if let Some(token) = &self.token {
            request = request.header("Authorization", format!("Bearer {token}"));
        }
        self.value(Ok(request.send(body.to_string()).map_err(|error| self.unanswered(&error))?))
    }

    /// Begins to read a stream.
    pub fn stream(&self, path: &str) -> Result<BufReader<BodyReader<'static>>, ClientError> {
        let mut request =
            self.agent.get(format!("{}{path}", self.base)).header("Accept", "text/event-stream");
        if let Some(token) = &self.token {
            request = request.header("Authorization", format!("Bearer {token}"));
        }
        let answer = self.answered(request.call())?;
        Ok(BufReader::new(answer.into_body().into_reader()))
    }

    fn value(&self, answer: Result<Response<Body>, ureq::Error>) -> Result<Value, ClientError> {
        let mut answer = self.answered(answer)?;
        let text = answer.body_mut().with_config().limit(ANSWER_MAX).read_to_string();
        let text = text.map_err(|error| self.unreachable(&error))?;
        serde_json::from_str(&text).map_err(|_| self.stranger())
    }

    /// An answer of the kind that was hoped for.
    fn answered(&self, answer: Result<Response<Body>, ureq::Error>) -> Result<Response<Body>, ClientError> {
        let mut answer = answer.map_err(|error| self.unreachable(&error))?;
        let status = answer.status();
        if status.is_success() {
            return Ok(answer);
        }
        let text = answer.body_mut().with_config().limit(ANSWER_MAX).read_to_string().unwrap_or_default();
        let Some(detail) = serde_json::from_str::<Value>(&text)
            .ok()
            .and_then(|problem| Some(problem.get("detail")?.as_str()?.to_owned()))
        else {
            // A proxy before the node answers so if the node stops or is late.
            return Err(ClientError { may_take_effect: status.is_server_error(), ..self.stranger() });
        };
        let help = match status.as_u16() {
            401 if detail.starts_with("expected") => "; name the file with this token with --token-file",
            _ => "",
        };
        let message = format!("{} answers: {detail}{help}", self.base);
        Err(ClientError::new(Some(status.as_u16()), message))
    }

    /// What a stream says at its end, as problem details, when it could not go on.
    pub fn ended(&self, problem: &Value) -> ClientError {
        let status = problem["status"].as_u64().and_then(|status| status.try_into().ok());
        let detail = problem["detail"].as_str().unwrap_or_default();
        ClientError::new(status, format!("{} ended the stream: {detail}", self.base))
    }

    /// The error for a request that got no answer.
    pub fn unreachable(&self, error: &ureq::Error) -> ClientError {
        let tls_help = match error.to_string() {
            text if text.contains("certificate") => {
                Some("name the certificate to trust with --ca-file, and use a host name that it has")
            }
            text if text.contains("corrupt message") => {
                Some("the port does not speak TLS, so begin the address with http://")
            }
            _ => None,
        };
        let help =
            tls_help.unwrap_or("check that the node runs, and that its file has this address in [api]");
        let message = format!("{} cannot be reached ({error}): {help}", self.base);
        ClientError { status: None, message, may_take_effect: tls_help.is_none() && !is_unsent(error) }
    }

    fn stranger(&self) -> ClientError {
        let message = format!("{} answers, but is not the HTTP API of a node: check the port", self.base);
        ClientError::new(None, message)
    }
}

/// `HOST:PORT` or `http://HOST:PORT/`, as `http://HOST:PORT`.
fn base(api: &str) -> anyhow::Result<String> {
    const EXPECTED: &str = "expected http://HOST:PORT or https://HOST:PORT, such as http://127.0.0.1:7200";
    let text = if api.contains("://") { api.to_owned() } else { format!("http://{api}") };
    let uri: Uri = text.parse().with_context(|| format!("`{api}` is not a valid address: {EXPECTED}"))?;
    let authority = uri.authority().filter(|authority| {
        // Nothing before the host, and nothing after it but a port.
        let rest = authority.as_str().strip_prefix(authority.host());
        let is_port = |port: &str| port.parse::<u16>().is_ok();
        rest.is_some_and(|rest| rest.is_empty() || rest.strip_prefix(':').is_some_and(is_port))
    });
    match (uri.scheme_str(), authority, uri.path_and_query().map(|path| path.as_str())) {
        (Some(scheme @ ("http" | "https")), Some(authority), None | Some("/" | ""))
            if !authority.host().is_empty() =>
        {
            Ok(format!("{scheme}://{authority}"))
        }
        _ => bail!("`{api}` is not the address of an HTTP API: {EXPECTED}"),
    }
}

fn token(path: &Path) -> anyhow::Result<String> {
    let text =
        fs::read_to_string(path).with_context(|| format!("cannot read the token file {}", path.display()))?;
    let token = text.trim();
    if token.is_empty() || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
        bail!("{} contains no token: expected one line of ASCII characters without spaces", path.display());
    }
    Ok(token.to_owned())
}

/// Gives the exit code 1 instead of 2 if a node has refused a valid request.
///
/// # Errors
/// All other errors.
pub fn settle(done: Done) -> Done {
    let Err(error) = done else { return done };
    let is_input = |status: u16| matches!(status, 400 | 401 | 403 | 405 | 413 | 415 | 421 | 422);
    match error.downcast_ref::<ClientError>().and_then(|refused| refused.status) {
        Some(status) if !is_input(status) => {
            super::tell(&error);
            Ok(Verdict::Violated)
        }
        _ => Err(error),
    }
}

/// The header that expects a version of a key or a file: 0 stands for none.
pub fn condition(version: Option<u64>) -> Option<(&'static str, String)> {
    match version? {
        0 => Some(("If-None-Match", "*".into())),
        version => Some(("If-Match", format!("\"{version}\""))),
    }
}

/// A JSON value as words: `{"Leading":{"term":3}}` as `Leading term 3`.
pub fn words(value: &Value) -> String {
    match value {
        Value::Null => "none".into(),
        Value::String(text) => text.clone(),
        Value::Array(values) => values.iter().map(words).collect::<Vec<_>>().join(" "),
        Value::Object(fields) => {
            let pair = |(name, value): (&String, &Value)| format!("{name} {}", words(value));
            fields.iter().map(pair).collect::<Vec<_>>().join(" ")
        }
        other => other.to_string(),
    }
}

/// What comes from a node, fit for a terminal: without characters that would steer it.
pub fn plain(text: &str) -> String {
    text.chars().map(|c| if c.is_control() { '\u{fffd}' } else { c }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_read_as_people_write_them() {
        for api in ["127.0.0.1:7200", "http://127.0.0.1:7200", "http://127.0.0.1:7200/"] {
            assert_eq!(base(api).unwrap(), "http://127.0.0.1:7200");
        }
        assert_eq!(base("http://[::1]:7200").unwrap(), "http://[::1]:7200");
        assert_eq!(base("localhost:7200").unwrap(), "http://localhost:7200");
        assert_eq!(base("https://localhost:7200/").unwrap(), "https://localhost:7200");
        let wrong = [
            ("ftp://127.0.0.1", "expected http://HOST:PORT"),
            ("http://127.0.0.1:7200/api/v1/status", "expected http://HOST:PORT"),
            ("http://", "expected http://HOST:PORT"),
            ("", "expected http://HOST:PORT"),
            ("http://me:secret@127.0.0.1", "expected http://HOST:PORT"),
            ("127.0.0.1:72000000", "expected http://HOST:PORT"),
            ("two words", "expected http://HOST:PORT"),
        ];
        for (api, told) in wrong {
            let error = format!("{:#}", base(api).unwrap_err());
            assert!(error.contains(told), "{api}: {error}");
        }
    }

    #[test]
    fn no_client_waits_for_ever_for_a_node_that_stops_reading() {
        let client = || Client::new("127.0.0.1:7200", &Credentials::default()).unwrap();
        for client in [client(), client().within(Duration::from_secs(3600))] {
            assert_eq!(client.agent.config().timeout_per_write(), Some(STALL));
        }
    }

    #[test]
    fn a_value_is_told_in_words_that_cannot_steer_a_terminal() {
        let value =
            serde_json::json!({ "Following": { "leader": 1, "term": 3 }, "of": [null, "a\u{1b}[2J"] });
        assert_eq!(plain(&words(&value)), "Following leader 1 term 3 of none a\u{fffd}[2J");
    }
}
