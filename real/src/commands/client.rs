//! A client of a node's HTTP API.

use std::fmt;
use std::fs;
use std::io::BufReader;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, bail};
use clap::Args;
pub use seedbed_client::http::Method;
use seedbed_client::http::blocking::{Body, Connections, Patience};
use seedbed_client::http::liveness::HealthCheck;
use seedbed_client::http::{Request, Response, Trust, Uri};
use seedbed_client::retry::{Delivery, Failure};
use seedbed_client::{Bytes, Error};
use serde_json::Value;

use super::{Done, Verdict};
use crate::deploy::local_node::LocalNode;

/// An answer must begin within this time, unless the node passes its health checks.
const ANSWER: Duration = Duration::from_secs(20);
/// A stream that is silent for this time is dead: the node says something every ten seconds.
const SILENCE: Duration = Duration::from_secs(30);
/// The longest answer that is read, in bytes.
const ANSWER_MAX: u64 = 16 << 20;

/// The credentials of a client.
#[derive(Args, Debug, Default)]
pub struct Credentials {
    /// A file with the node's API token, or with the key of a user. Default: the token of your own running node at that address,
    /// if its folder or its cluster's lies in the current one or in `.seedbed`.
    #[arg(long, value_name = "FILE", env = "SEEDBED_TOKEN_FILE", hide_env_values = true)]
    token_file: Option<PathBuf>,
    /// For HTTPS: a PEM file with the certificates to trust. Default: the authority that Seedbed has made for such a node, else
    /// those of the system.
    #[arg(long, value_name = "FILE", env = "SEEDBED_CA_FILE", hide_env_values = true)]
    ca_file: Option<PathBuf>,
    /// Whether requests show no token at all, not even that of a local node.
    #[arg(skip)]
    is_anonymous: bool,
}

/// A node that a command talks to.
#[derive(Args, Debug)]
pub struct Endpoint {
    /// Address of the node's HTTP API, such as `http://127.0.0.1:7200`. Of several, separated by commas, the first one that
    /// is ready is used.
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
    /// Credentials from these files.
    #[must_use]
    pub const fn of(token_file: Option<PathBuf>, ca_file: Option<PathBuf>) -> Self {
        Self { token_file, ca_file, is_anonymous: false }
    }

    /// The same, for requests that must not show the token.
    pub fn without_token(&self) -> Self {
        Self { token_file: None, ca_file: self.ca_file.clone(), is_anonymous: true }
    }

    /// The URL and the credentials for the node at `base`. What the user has not given comes from that node's folder, if it is a
    /// [`LocalNode`].
    fn completed_for(&self, base: String) -> (String, Self) {
        let lacks_token = self.token_file.is_none() && !self.is_anonymous;
        let lacks_authority = self.ca_file.is_none() && base.starts_with("https:");
        let (token_file, ca_file) = (self.token_file.clone(), self.ca_file.clone());
        match (lacks_token || lacks_authority).then(|| LocalNode::find(&base)).flatten() {
            Some(node) => {
                let token_file = if lacks_token { Some(node.token_file) } else { token_file };
                (node.base, Self::of(token_file, ca_file.or(node.ca_file)))
            }
            None => (base, Self::of(token_file, ca_file)),
        }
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
            _ => {
                let mut first_up = None;
                let is_ready = |(at, client): (usize, &Client)| {
                    let readiness = client.readiness();
                    first_up = first_up.or(readiness.map(|_| at));
                    readiness == Some(true)
                };
                // A node that is not ready can still say why.
                clients.iter().enumerate().position(is_ready).or(first_up).unwrap_or_default()
            }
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
    /// The file with the API token or the key of a user.
    #[must_use]
    pub fn token_file(&self) -> Option<PathBuf> {
        self.api.iter().find_map(|api| self.credentials.completed_for(base(api).ok()?).1.token_file)
    }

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
    connections: Connections,
    patience: Patience,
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
    /// The status, which is one of success.
    pub status: u16,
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
    /// The pause that the answer asks for.
    pub(super) retry_after: Option<Duration>,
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
    const fn new(failure: Failure, message: String) -> Self {
        Self { status: failure.status, message, may_take_effect: failure.may_take_effect, retry_after: None }
    }

    const fn failure(&self) -> Failure {
        Failure::new(self.status, self.may_take_effect)
    }

    /// Something that took too long.
    pub const fn timed_out(message: String) -> Self {
        Self::new(Failure::new(Some(504), true), message)
    }

    /// Whether an idempotent request goes to the next node: see [`seedbed_client::retry`].
    pub fn fails_over_if_idempotent(&self) -> bool {
        self.failure().fails_over(Delivery::Idempotent)
    }

    /// Whether an idempotent request may succeed after a pause, even at the same node.
    pub fn is_transient(&self) -> bool {
        self.failure().is_transient()
    }

    /// The same, as the last of several attempts of which an earlier one has an unknown outcome.
    pub(crate) fn after_unknown_attempt(self) -> Self {
        let message =
            format!("an earlier attempt may have been carried out; at the last one, {}", self.message);
        Self { message, may_take_effect: true, ..self }
    }

    /// The same, saying what to do.
    pub fn help(self, help: &str) -> Self {
        Self { message: format!("{}; {help}", self.message), ..self }
    }
}

impl Client {
    /// A client for the node at this address.
    ///
    /// # Errors
    /// If the address or a file is wrong.
    pub fn new(api: &str, credentials: &Credentials) -> anyhow::Result<Self> {
        let (base, credentials) = credentials.completed_for(base(api)?);
        let token = credentials.token_file.as_deref().map(token).transpose()?;
        let trust = match base.starts_with("https:") {
            true => super::tls::trusting(credentials.ca_file.as_deref())?,
            false => Trust::Roots(Vec::new()),
        };
        let patience = Patience::Stepwise { head: ANSWER, silence: SILENCE };
        Ok(Self { connections: Connections::new(trust)?, patience, base, token })
    }

    /// The same with a limit for each answer.
    pub fn within(self, limit: Duration) -> Self {
        Self { patience: Patience::Whole(limit), ..self }
    }

    /// Whether each answer has a [limit](Self::within).
    pub(super) const fn has_deadline(&self) -> bool {
        matches!(self.patience, Patience::Whole(_))
    }

    /// The same with another token.
    #[must_use]
    pub fn with_token(self, token: &str) -> Self {
        Self { token: Some(token.into()), ..self }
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
        let bytes = self.read(&mut answer, ANSWER_MAX)?;
        Ok(Answer {
            status: answer.status().as_u16(),
            version,
            text: String::from_utf8(bytes).map_err(|_| self.stranger(Failure::UNANSWERED))?,
        })
    }

    /// Reads what is there, whatever bytes it is.
    pub fn download(&self, path: &str) -> Result<Vec<u8>, ClientError> {
        self.read(&mut self.asked(Method::GET, path, &[], &[])?, ANSWER_MAX)
    }

    /// The whole body of an answer, of at most `limit` bytes.
    pub fn read(&self, answer: &mut Response<Body>, limit: u64) -> Result<Vec<u8>, ClientError> {
        answer.body_mut().whole(limit).map_err(|error| self.unreachable(&error))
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
        request = request.extension(HealthCheck::of(&self.base));
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        if let Some(token) = &self.token {
            request = request.header("Authorization", format!("Bearer {token}"));
        }
        let request = request.body(Bytes::copy_from_slice(body)).map_err(|error| self.refused(error))?;
        match self.connections.send(request, self.patience) {
            Ok(answer) => self.answered(answer),
            Err(error) if is_change => Err(self.unanswered(&error)),
            Err(error) => Err(self.unreachable(&error)),
        }
    }

    /// A change to which no answer has come.
    fn unanswered(&self, error: &Error) -> ClientError {
        match self.unreachable(error) {
            lost if lost.may_take_effect => lost.help("the request may have been carried out"),
            unsent => unsent,
        }
    }

    /// A request that cannot be made.
    fn refused(&self, error: impl fmt::Display) -> ClientError {
        ClientError::new(
            Failure::new(Some(400), false),
            format!("{}: the request is invalid: {error}", self.base),
        )
    }

    /// Reads what is there.
    pub fn get(&self, path: &str) -> Result<Value, ClientError> {
        self.value(self.asked(Method::GET, path, &[], &[])?)
    }

    /// Whether the node is ready. None if it does not answer at all.
    fn readiness(&self) -> Option<bool> {
        let answer = self.send(Method::GET, "/readyz", &[], "");
        answer.map_or_else(|error| error.status.map(|_| false), |_| Some(true))
    }

    /// Asks for something to be done.
    pub fn post(&self, path: &str, body: &Value) -> Result<Value, ClientError> {
        let headers = [("Content-Type", "application/json")];
        self.value(self.asked(Method::POST, path, &headers, body.to_string().as_bytes())?)
    }

    /// Begins to read a stream.
    pub fn stream(&self, path: &str) -> Result<BufReader<Body>, ClientError> {
        let answer = self.asked(Method::GET, path, &[("Accept", "text/event-stream")], &[])?;
        Ok(BufReader::new(answer.into_body()))
    }

    fn value(&self, mut answer: Response<Body>) -> Result<Value, ClientError> {
        serde_json::from_slice(&self.read(&mut answer, ANSWER_MAX)?)
            .map_err(|_| self.stranger(Failure::UNANSWERED))
    }

    /// An answer of the kind that was hoped for.
    fn answered(&self, mut answer: Response<Body>) -> Result<Response<Body>, ClientError> {
        let status = answer.status();
        if status.is_success() {
            return Ok(answer);
        }
        let text = self.read(&mut answer, ANSWER_MAX).unwrap_or_default();
        let problem: Value = serde_json::from_slice(&text).unwrap_or_default();
        let detail = problem["detail"].as_str();
        let failure = Failure::of_response(status.as_u16(), detail);
        let Some(detail) = detail else { return Err(self.stranger(failure)) };
        let help = match status.as_u16() {
            401 if detail.starts_with("expected") => "; name the file with this token with --token-file",
            _ => "",
        };
        let message = format!("{} answers: {detail}{help}", self.base);
        let seconds = answer.headers().get("retry-after").and_then(|value| value.to_str().ok()?.parse().ok());
        Err(ClientError {
            retry_after: seconds.map(Duration::from_secs),
            ..ClientError::new(failure, message)
        })
    }

    /// What a stream says at its end, as problem details, when it could not continue.
    pub fn ended(&self, problem: &Value) -> ClientError {
        let status = problem["status"].as_u64().and_then(|status| status.try_into().ok());
        let detail = problem["detail"].as_str().unwrap_or_default();
        let failure = status.map_or(Failure::UNANSWERED, |status| Failure::of_response(status, Some(detail)));
        ClientError::new(failure, format!("{} ended the stream: {detail}", self.base))
    }

    /// The error for an answer that has broken off while it was read.
    pub fn broken_off(&self, error: &std::io::Error) -> ClientError {
        self.unreachable(&Error::NoAnswer(error.to_string()))
    }

    /// The error for a request that got no answer.
    fn unreachable(&self, error: &Error) -> ClientError {
        let cause = match error {
            Error::Unreachable(cause) | Error::NoAnswer(cause) => cause.clone(),
            other => other.to_string(),
        };
        let tls_help = match &cause {
            text if text.contains("certificate") && text.to_lowercase().contains("expired") => {
                Some("renew the certificate of the node, or correct the clock of this machine")
            }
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
        let message = format!("{} cannot be reached ({cause}): {help}", self.base);
        let is_unsent = matches!(error, Error::Unreachable(_));
        ClientError::new(if is_unsent { Failure::UNSENT } else { Failure::UNANSWERED }, message)
    }

    fn stranger(&self, failure: Failure) -> ClientError {
        let message = format!("{} answers, but is not the HTTP API of a node: check the port", self.base);
        ClientError::new(failure, message)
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
        // The system accepts the connection, and nobody reads from it.
        let deaf = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let client = Client::new(&deaf.local_addr().unwrap().to_string(), &Credentials::default()).unwrap();
        let patient = client.within(Duration::from_secs(3600));
        let error =
            patient.send_bytes(Method::PUT, "/api/v1/files/large", &[], &vec![0; 64 << 20]).unwrap_err();
        assert!(error.to_string().contains("has stopped reading") && !error.may_take_effect, "{error:?}");
    }

    #[test]
    fn a_value_is_told_in_words_that_cannot_steer_a_terminal() {
        let value =
            serde_json::json!({ "Following": { "leader": 1, "term": 3 }, "of": [null, "a\u{1b}[2J"] });
        assert_eq!(plain(&words(&value)), "Following leader 1 term 3 of none a\u{fffd}[2J");
    }
}
