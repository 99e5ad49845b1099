//! One request: as a command, and as bytes (RFC 9112).

use std::collections::BTreeMap;
use std::fmt;

use seedbed_library::library::{Command, Data};
use serde::{Deserialize, Serialize};

const METHODS: [&str; 7] = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"];
const SCHEME: &str = "http://";
const DEFAULT_PORT: u16 = 80;
pub(super) const URL_BYTES_MAX: usize = 8 << 10;
pub(super) const BODY_BYTES_MAX: usize = 1 << 20;
const HEADERS_MAX: usize = 100;
const HEADER_BYTES_MAX: usize = 8 << 10;
/// These frame the messages of a connection, so only the client sets them.
const OWN_HEADERS: [&str; 4] = ["connection", "content-length", "transfer-encoding", "upgrade"];
const FIRST_ERROR_STATUS: u16 = 400;
/// The client follows these, and keeps the method and the body.
const REDIRECTS: [u16; 2] = [307, 308];
/// It follows these with `GET`: 303 always, and the others after a `POST`, as browsers do.
const REDIRECTS_TO_GET: [u16; 3] = [301, 302, SEE_OTHER];
const SEE_OTHER: u16 = 303;

/// A command says all about its request, because a shrunk scenario has it as a `[[command]]`, without its workload.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Request {
    /// Reports take the `type` of a command for its kind.
    #[serde(rename = "type", alias = "method")]
    pub(super) method: String,
    pub(super) url: String,
    /// The path with its placeholders, if it has any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) route: Option<String>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) headers: BTreeMap<String, String>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(super) body: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) expect: Vec<u16>,
    /// Whether it gets a connection of its own.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) close: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) timeout_ms: Option<u32>,
}

impl Request {
    /// # Errors
    /// Why the command is no valid request.
    pub(super) fn of(command: &Command) -> Result<(Self, Url), String> {
        let Command::Data(data) = command else { return Err("it has no `method` and no `url`".into()) };
        let request: Self = serde_json::from_value(data.value()).map_err(|error| error.to_string())?;
        check_method(&request.method)?;
        check_headers(&request.headers)?;
        let url = Url::parse(&request.url)?;
        Ok((request, url))
    }

    pub(super) fn command(&self) -> Command {
        Command::Data(Data::of(&serde_json::to_value(self).expect("a request has only texts and numbers")))
    }

    /// Whether a server may get it twice (RFC 9110, 9.2.2).
    pub(super) fn is_idempotent(&self) -> bool {
        !matches!(self.method.as_str(), "POST" | "PATCH")
    }

    pub(super) fn accepts(&self, status: u16) -> bool {
        if self.expect.is_empty() { status < FIRST_ERROR_STATUS } else { self.expect.contains(&status) }
    }

    /// Whether it follows a response with this status. If so, it becomes the next request.
    pub(super) fn follow(&mut self, status: u16) -> bool {
        if self.expect.contains(&status) {
            return false;
        }
        let leads_to_get = REDIRECTS_TO_GET.contains(&status);
        if leads_to_get && self.method == "POST" || status == SEE_OTHER && self.method != "HEAD" {
            self.method = "GET".into();
            self.body.clear();
        }
        leads_to_get || REDIRECTS.contains(&status)
    }

    pub(super) fn encode(&self, url: &Url) -> Vec<u8> {
        let has_body = !self.body.is_empty();
        let is_json = self.body.trim_start().starts_with(['{', '[']);
        let needs_length = has_body || matches!(self.method.as_str(), "POST" | "PUT" | "PATCH");
        let usual = [
            Some(("Host", url.authority())),
            has_body
                .then(|| ("Content-Type", if is_json { "application/json" } else { "text/plain" }.into())),
            needs_length.then(|| ("Content-Length", self.body.len().to_string())),
            self.close.then(|| ("Connection", "close".into())),
        ];
        let is_unset = |name: &str| !self.headers.keys().any(|own| own.eq_ignore_ascii_case(name));
        let usual =
            usual.iter().flatten().filter(|(name, _)| is_unset(name)).map(|(name, value)| (*name, value));
        let mut text = format!("{} {} HTTP/1.1\r\n", self.method, url.target);
        for (name, value) in usual.chain(self.headers.iter().map(|(name, value)| (name.as_str(), value))) {
            text.extend([name, ": ", value, "\r\n"]);
        }
        (text + "\r\n" + &self.body).into_bytes()
    }
}

pub(super) fn check_method(method: &str) -> Result<(), String> {
    match METHODS.contains(&method) {
        true => Ok(()),
        false => Err(format!("{method:?} is not one of the methods {}", METHODS.join(", "))),
    }
}

pub(super) fn check_headers(headers: &BTreeMap<String, String>) -> Result<(), String> {
    if headers.len() > HEADERS_MAX {
        return Err(format!("there are more than {HEADERS_MAX} headers"));
    }
    let is_of_token = |letter: char| letter.is_ascii_alphanumeric() || "!#$%&'*+-.^_`|~".contains(letter);
    for (name, value) in headers {
        if name.len() + value.len() > HEADER_BYTES_MAX {
            return Err(format!("a header has more than {HEADER_BYTES_MAX} bytes"));
        }
        if name.is_empty() || !name.chars().all(is_of_token) {
            return Err(format!("{name:?} cannot be the name of a header"));
        }
        if OWN_HEADERS.iter().any(|own| own.eq_ignore_ascii_case(name)) {
            return Err(format!("only the client sets the header `{name}`, by `body` and `keep_alive`"));
        }
        if value.contains(char::is_control) {
            return Err(format!("the header `{name}` has a line break or another control character"));
        }
    }
    Ok(())
}

#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct Url {
    pub(super) host: String,
    pub(super) port: u16,
    /// The path with the query.
    pub(super) target: String,
}

impl Url {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        if text.len() > URL_BYTES_MAX {
            return Err(format!("the URL has more than {URL_BYTES_MAX} bytes"));
        }
        let rest =
            text.strip_prefix(SCHEME).ok_or("the URL must begin with `http://`: the load has no TLS")?;
        if let Some(letter) = rest.chars().find(|letter| !letter.is_ascii_graphic()) {
            return Err(format!("the URL has the character {letter:?}, which needs percent-encoding"));
        }
        let rest = rest.split_once('#').map_or(rest, |(before_fragment, _)| before_fragment);
        let (authority, target) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        if authority.contains('@') {
            return Err("the URL has a user: set the header `Authorization` instead".into());
        }
        let (host, port) = match authority.split_once(':') {
            Some((host, port)) => (host, port.parse().ok().filter(|port| *port > 0)),
            None => (authority, Some(DEFAULT_PORT)),
        };
        let port = port.ok_or("the port of the URL is not a number from 1 to 65535")?;
        if host.is_empty() {
            return Err("the URL has no host".into());
        }
        let target = if target.starts_with('/') { target.into() } else { format!("/{target}") };
        Ok(Self { host: host.into(), port, target })
    }

    /// The URL that the header `Location` of its response names.
    pub(super) fn join(&self, location: &str) -> Result<Self, String> {
        let has_scheme = location.split(['/', '?', '#']).next().is_some_and(|first| first.contains(':'));
        let path = self.target.split('?').next().unwrap_or_default();
        let base = match location.as_bytes() {
            _ if has_scheme => return Self::parse(location),
            [b'/', b'/', ..] => return Self::parse(&format!("http:{location}")),
            [b'/', ..] => "",
            [b'?', ..] => path,
            _ => path.trim_end_matches(|letter| letter != '/'),
        };
        let joined = Self::parse(&format!("{SCHEME}{}{base}{location}", self.authority()))?;
        Ok(Self { target: without_dot_segments(&joined.target), ..joined })
    }

    pub(super) fn authority(&self) -> String {
        if self.port == DEFAULT_PORT { self.host.clone() } else { format!("{}:{}", self.host, self.port) }
    }
}

/// Resolves `.` and `..` in the path of a target (RFC 3986, section 5.2.4).
fn without_dot_segments(target: &str) -> String {
    let (path, query) = target.split_at(target.find('?').unwrap_or(target.len()));
    let mut segments = Vec::new();
    for segment in path.split('/').skip(1) {
        match segment {
            "." => {}
            ".." => _ = segments.pop(),
            _ => segments.push(segment),
        }
    }
    if path.ends_with("/.") || path.ends_with("/..") {
        segments.push("");
    }
    format!("/{}{query}", segments.join("/"))
}

impl fmt::Display for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{SCHEME}{}{}", self.authority(), self.target)
    }
}
