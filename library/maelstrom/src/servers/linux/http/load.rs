//! `workload.command`, and the requests that it makes.

use std::collections::BTreeMap;
use std::sync::Arc;

use seedbed_contract::distribution::Files;
use seedbed_contract::settings::{self, Node, Problem, Problems, Span, Spanned};
use seedbed_contract::{Dice, Duration, NodeId, Turn};
use seedbed_library::library::Command;
use seedbed_library::opaque::Commands;
use seedbed_runner::scenario::{Several, Workload};

use super::directory::Directory;
use super::request::{BODY_BYTES_MAX, Request, Url, check_headers, check_method};

/// They stand for numbers, so no value can break a line of the request.
const KEY: &str = "{key}";
const NUMBER: &str = "{number}";
const URLS_MAX: usize = 100;
const EXAMPLE: &str = r#"command = { method = "PUT", url = "http://n0:8000/kv/{key}", body = "{number}" }"#;

seedbed_contract::settings! {
    /// The HTTP requests that the nodes without `run` send. The path, the headers and the body may hold `{key}` and `{number}`.
    pub(crate) struct LoadSettings {
        /// GET, HEAD, POST, PUT, PATCH, DELETE or OPTIONS.
        method: Spanned<String> = String::from("GET").into(), in 1..=20;
        /// Such as `http://n0:8000/kv/{key}`. The name of a class stands for a random one of its nodes. Of a list, a random URL is used.
        url: Several<Spanned<String>>;
        /// Further headers: each name with its value.
        headers: BTreeMap<String, String> = BTreeMap::new();
        /// Its `Content-Type` is `application/json` if it begins with a brace or a bracket, and otherwise `text/plain`.
        body: Spanned<String> = String::new().into(), in 0..=1_048_576;
        /// `{key}` is a random number below this one. `{number}` counts the requests of the run.
        keys: u64 = 100, in 1..=1_000_000_000;
        /// The statuses that count as a success. Default: all below 400.
        expect: Vec<Spanned<u32>> = Vec::new(), in 0..=100;
        /// Whether a connection is used for further requests, if the server allows that.
        keep_alive: bool = true;
    }
}

/// The requests of one workload.
#[derive(Clone)]
pub(crate) struct Load {
    /// With its placeholders, and without a URL.
    template: Request,
    /// For each URL of the scenario, those that it stands for.
    urls: Vec<Vec<Url>>,
    keys: u64,
    clients: Vec<NodeId>,
}

impl Load {
    /// `workloads` are those of the scenario, which have the timeouts.
    pub(crate) fn read(
        command: Option<&Node>,
        workloads: &[Workload],
        directory: &Directory,
    ) -> Result<Self, Problems> {
        let Some(command) = command else {
            let span = workloads
                .iter()
                .find(|it| it.command.is_none())
                .and_then(|it| it.to.as_ref())
                .map_or_else(Span::default, |to| to.span);
            return Err(Problem::new(span, "a workload of servers needs an HTTP request")
                .expected(EXAMPLE)
                .into());
        };
        let settings: LoadSettings = settings::read(command)?;
        let wrong = |why| Problem::new(command.span, why);
        let clients = directory.clients();
        if clients.is_empty() {
            return Err(wrong("no node can send these requests, because each has a program".into())
                .help(r#"add a class for the clients, such as `{ name = "client", count = 1, params.run = "" }`"#)
                .into());
        }
        if !(1..=URLS_MAX).contains(&settings.url.0.len()) {
            return Err(wrong(format!("`url` takes 1 to {URLS_MAX} URLs")).into());
        }
        let method = settings.method.to_ascii_uppercase();
        check_method(&method).map_err(|why| Problem::new(settings.method.span, why))?;
        let headers = settings.headers.iter().map(|(name, value)| (name.clone(), longest(value))).collect();
        check_headers(&headers).map_err(wrong)?;
        settings.headers.values().try_for_each(|value| check_placeholders(value)).map_err(wrong)?;
        check_body(&settings.body).map_err(|why| Problem::new(settings.body.span, why))?;
        // The client only frees the connection then. So where equal commands have several timeouts, the longest one does.
        let own = workloads.iter().filter(|workload| workload.command.as_ref() == Some(command));
        let timeout = own.map(|workload| workload.timeout).max();
        let template = Request {
            method,
            url: String::new(),
            route: None,
            headers: settings.headers,
            body: settings.body.value,
            expect: settings.expect.iter().map(read_status).collect::<Result<_, _>>()?,
            close: !settings.keep_alive,
            timeout_ms: timeout.map(|it| it.as_nanos().div_ceil(Duration::from_millis(1).as_nanos()) as u32),
        };
        let urls_of =
            |text: &Spanned<String>| read_url(text, directory).map_err(|why| Problem::new(text.span, why));
        let urls = settings.url.0.iter().map(urls_of).collect::<Result<_, _>>()?;
        Ok(Self { template, urls, keys: settings.keys, clients })
    }
}

impl Commands for Load {
    fn command(&self, turn: Turn, _: u32, dice: &mut Dice<'_>) -> Option<Command> {
        let key = dice.below(self.keys);
        let of_hosts = pick(&self.urls, dice);
        let url = pick(of_hosts, dice);
        let filled = |text: &str| fill(text, key, turn.number);
        let Request { headers, body, .. } = &self.template;
        let request = Request {
            url: filled(&url.to_string()),
            route: url.target.contains('{').then(|| url.target.clone()),
            headers: headers.iter().map(|(name, value)| (name.clone(), filled(value))).collect(),
            body: filled(body),
            ..self.template.clone()
        };
        Some(request.command())
    }

    fn with_files(&self, _: &dyn Files, _: &mut Problems) -> Arc<dyn Commands> {
        Arc::new(self.clone())
    }

    fn serving_nodes(&self) -> Option<Vec<NodeId>> {
        Some(self.clients.clone())
    }
}

fn pick<'a, T>(all: &'a [T], dice: &mut Dice<'_>) -> &'a T {
    &all[dice.below(all.len() as u64) as usize]
}

fn fill(text: &str, key: u64, number: u64) -> String {
    text.replace(KEY, &key.to_string()).replace(NUMBER, &number.to_string())
}

/// The limits apply to this.
fn longest(text: &str) -> String {
    fill(text, u64::MAX, u64::MAX)
}

/// A single word in braces is presumably meant as a placeholder. All other braces stay, as in JSON.
fn check_placeholders(text: &str) -> Result<(), String> {
    let is_word =
        |inner: &&str| !inner.is_empty() && inner.chars().all(|it| it.is_ascii_alphabetic() || it == '_');
    let filled = longest(text);
    match filled.split('{').skip(1).filter_map(|piece| Some(piece.split_once('}')?.0)).find(is_word) {
        Some(word) => Err(format!(
            "`{{{word}}}` is not a placeholder of a request. There are `{KEY}` and `{NUMBER}`. Braces with a space in them stay"
        )),
        None => Ok(()),
    }
}

fn check_body(body: &str) -> Result<(), String> {
    if longest(body).len() > BODY_BYTES_MAX {
        return Err(format!("the body can have more than {BODY_BYTES_MAX} bytes"));
    }
    check_placeholders(body)
}

fn read_status(status: &Spanned<u32>) -> Result<u16, Problem> {
    let number = u16::try_from(status.value).ok().filter(|number| (200..600).contains(number));
    number.ok_or_else(|| Problem::new(status.span, "this is not a status from 200 to 599"))
}

fn read_url(text: &str, directory: &Directory) -> Result<Vec<Url>, String> {
    let filled = longest(text);
    if filled.contains(['{', '}']) {
        return Err(format!(
            "the placeholders of a URL are `{KEY}` and `{NUMBER}`. For a random server, name its class as the host, or list several URLs"
        ));
    }
    let url = Url::parse(text)?;
    let with_host = |host| {
        let url = Url { host, ..url.clone() };
        Url::parse(&longest(&url.to_string())).map(|_| url)
    };
    directory.hosts_of(&url)?.into_iter().map(with_host).collect()
}
