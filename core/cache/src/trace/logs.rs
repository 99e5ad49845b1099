//! Logs whose lines name an operation and a key: those of web servers, and Twitter's traces.

use seedbed_contract::table::excerpt;

use super::requests::{Request, Requests, is_address};
use super::{Line, Trace, TraceKeys, integer, mostly, sites};

/// The operations of memcached that Twitter's traces have.
const TWITTER_OPERATIONS: [&str; 11] =
    ["get", "gets", "set", "add", "replace", "cas", "append", "prepend", "delete", "incr", "decr"];

/// A form of log.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Log {
    /// `HOST IDENT USER [TIME] "METHOD TARGET PROTOCOL" STATUS BYTES`, and whatever follows.
    Access,
    /// `TIME,KEY,KEY SIZE,VALUE SIZE,CLIENT,OPERATION,TTL`, as in Yang, Yue and Rashmi (OSDI 2020).
    Twitter,
}

/// What a line of a log says.
enum Entry<'a> {
    Request(Request<'a>),
    /// A client connected, and asked for nothing that the server could read.
    NoRequest,
}

impl Log {
    /// The form that most of the first lines have.
    pub(super) fn of(lines: &[Line<'_>]) -> Option<Self> {
        [Self::Access, Self::Twitter].into_iter().find(|log| mostly(lines, |line| log.has(line)))
    }

    /// Reads lines of this form.
    pub(super) fn read(self, lines: &[Line<'_>], keys: &TraceKeys) -> Result<Trace, String> {
        let mut requests = Requests::default();
        for line in lines {
            match self.entry(line.text).ok_or_else(|| self.refusal(*line))? {
                Entry::Request(request) => requests.add(request, keys),
                Entry::NoRequest => requests.skip(),
            }
        }
        let form = match self {
            Self::Access => "access log with the target as the key",
            Self::Twitter => "trace of Twitter",
        };
        requests.finish(form, keys)
    }

    /// Whether a line is of this form.
    pub(super) fn has(self, line: &str) -> bool {
        self.entry(line).is_some()
    }

    fn entry(self, line: &str) -> Option<Entry<'_>> {
        match self {
            Self::Access => access(line),
            Self::Twitter => twitter(line),
        }
    }

    fn refusal(self, line: Line<'_>) -> String {
        let form = match self {
            Self::Access => "HOST IDENT USER [TIME] \"REQUEST\" STATUS BYTES",
            Self::Twitter => "TIME,KEY,KEY SIZE,VALUE SIZE,CLIENT,OPERATION,TTL",
        };
        format!(
            "line {}: expected `{form}`, found {:?}: remove the line, or say with `column` or `format` how to read the file",
            line.number,
            excerpt(line.text)
        )
    }
}

fn access(line: &str) -> Option<Entry<'_>> {
    let (start, rest) = line.split_once("] \"")?;
    let (client, time) = start.rsplit_once(" [")?;
    // Some servers do not escape the quotes within a request. So it ends at the first quote before a status.
    let has_status =
        |at: &usize| rest[at + 2..].split(' ').next().is_some_and(|it| it == "-" || integer(it).is_some());
    let end = rest.match_indices("\" ").map(|(at, _)| at).find(has_status)?;
    let is_method =
        |word: &str| !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_uppercase() || byte == b'-');
    let Some((operation, target)) = rest[..end].split_once(' ').filter(|(word, _)| is_method(word)) else {
        return Some(Entry::NoRequest);
    };
    let key = target.rsplit_once(" HTTP/").map_or(target, |(target, _)| target);
    let address = client.split(' ').find(|word| is_address(word)).unwrap_or_default();
    Some(Entry::Request(Request {
        client: address,
        operation,
        site: sites::find(client, &rest[end + 2..]),
        key,
        time,
    }))
}

fn twitter(line: &str) -> Option<Entry<'_>> {
    // A key may contain commas, so the cells after it are counted from the end.
    let (time, rest) = line.split_once(',')?;
    let mut cells = rest.rsplitn(6, ',').map(str::trim);
    let [ttl, operation, _client, value_bytes, key_bytes, key] =
        [(); 6].map(|()| cells.next().unwrap_or_default());
    let has_numbers = [time, ttl, value_bytes, key_bytes].into_iter().all(|cell| integer(cell).is_some());
    (has_numbers && !key.is_empty() && TWITTER_OPERATIONS.contains(&operation))
        .then_some(Entry::Request(Request { operation, site: None, client: "", key, time }))
}
