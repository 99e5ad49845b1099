//! Logs whose fields have names: the W3C's extended format (IIS, CloudFront), and JSON lines (Caddy, Traefik, nginx).

use std::collections::BTreeMap;

use seedbed_contract::distribution::Reading;
use seedbed_contract::import::json_fields;
use seedbed_contract::table::{ColumnName, excerpt};

use super::columns::Separator;
use super::requests::{Request, Requests, Site, is_address};
use super::{Line, SAMPLE, Trace, TraceKeys, integer, listed};

// In each list, the first name that a log has counts. Case does not matter.
/// Fields with a key that is not an address.
const KEYS: [&str; 5] = ["cache_key", "key", "obj_id", "object_id", "object"];
/// Fields with the target of a request. Those that include the query come first.
const TARGETS: [&str; 17] = [
    "request.uri",
    "RequestPath",
    "request_uri",
    "ClientRequestURI",
    "httpRequest.requestUrl",
    "url.original",
    "req.url",
    "request.url",
    "http.url",
    "cs-uri",
    "url",
    REQUEST_LINE,
    "cs-uri-stem",
    "cs-uri-path",
    "url.path",
    "uri",
    "path",
];
/// The field with `METHOD TARGET PROTOCOL`.
const REQUEST_LINE: &str = "request";
const QUERIES: [&str; 6] = ["cs-uri-query", "url.query", "query_string", "request_query", "query", "args"];
const METHODS: [&str; 11] = [
    "cs-method",
    "request.method",
    "RequestMethod",
    "request_method",
    "ClientRequestMethod",
    "httpRequest.requestMethod",
    "http.request.method",
    "req.method",
    "method",
    "operation",
    "op",
];
const SITES: [&str; 14] = [
    "x-host-header",
    "cs-host",
    "cs(Host)",
    "s-sitename",
    "request.host",
    "RequestHost",
    "ClientRequestHost",
    "url.domain",
    "req.headers.host",
    "http_host",
    "vhost",
    "server_name",
    "authority",
    "domain",
];
/// What a site is to a path, these are to a key.
const BUCKETS: [&str; 3] = ["bucket", "bucket_name", "namespace"];
/// These name a disk beside the address of a block, and may mean something else beside other keys.
const DEVICES: [&str; 7] = ["device", "device_id", "volume", "volume_id", "disk", "disk_id", "disk_number"];
const BLOCKS: [&str; 5] = ["lba", "lbn", "block", "sector", "offset"];
/// Fields that say for how many requests a row stands.
const COUNTS: [&str; 6] = ["count", "hits", "requests", "views", "frequency", "request_count"];
/// These may also name a client, or where the line was written.
const POSSIBLE_SITES: [&str; 2] = ["host", "site"];
const TIMES: [&str; 8] =
    ["ts", "StartUTC", "timestamp", "@timestamp", "time_iso8601", "time_local", "EdgeStartTimestamp", "time"];
const DIRECTIVE: &str = "#Fields:";

/// Which fields hold the parts of a request, by their places among the titles.
pub(super) struct Fields {
    key: usize,
    is_request_line: bool,
    query: Option<usize>,
    method: Option<usize>,
    site: Option<usize>,
    possible_site: Option<usize>,
    count: Option<usize>,
    date: Option<usize>,
    time: Option<usize>,
}

/// `query_string` and `queryString` have the same ones.
fn letters(name: &str) -> impl Iterator<Item = char> {
    name.chars().filter(|letter| *letter != '_').map(|letter| letter.to_ascii_lowercase())
}

fn place(titles: &[&str], known: &[&str]) -> Option<usize> {
    known.iter().find_map(|known| titles.iter().position(|title| letters(title).eq(letters(known))))
}

impl Fields {
    /// The fields that go with this one. A `column` is the whole key, unless `sites` says otherwise.
    pub(super) fn around(key: usize, titles: &[&str], keys: &TraceKeys) -> Self {
        let title = titles.get(key).copied().unwrap_or_default();
        let is_target = keys.column.is_none() && place(&[title], &TARGETS).is_some();
        let site_among =
            |known: &[&str]| if is_target || keys.sites == Some(true) { place(titles, known) } else { None };
        Self {
            key,
            is_request_line: is_target && title == REQUEST_LINE,
            query: if is_target { place(titles, &QUERIES) } else { None },
            method: place(titles, &METHODS),
            site: if keys.column.is_none() && !is_target {
                place(titles, if place(&[title], &BLOCKS).is_some() { &DEVICES } else { &BUCKETS })
            } else {
                site_among(&SITES)
            },
            possible_site: site_among(&POSSIBLE_SITES),
            count: if keys.column.is_none() { place(titles, &COUNTS) } else { None },
            date: place(titles, &["date"]),
            time: place(titles, &TIMES),
        }
    }

    fn find(titles: &[&str], keys: &TraceKeys) -> Result<Self, String> {
        let key = match (&keys.column, place(titles, &KEYS), place(titles, &TARGETS)) {
            (Some(ColumnName::Title(title)), ..) => titles
                .iter()
                .position(|known| known == title)
                .or_else(|| place(titles, &[title]))
                .ok_or_else(|| {
                    format!("there is no field {:?}: the log has {}", excerpt(title), listed(titles))
                })?,
            (_, Some(only), None) | (_, None, Some(only)) => only,
            _ if titles.len() == 1 => 0,
            _ => {
                return Err(format!(
                    "the log has several fields ({}): say which has the keys, as in `column = \"NAME\"`, or `format = \"lines\"` \
                     if the whole line is one key",
                    listed(titles)
                ));
            }
        };
        Ok(Self::around(key, titles, keys))
    }

    /// Names the fields of the key, as users can write them, and those of `width` fields that do not count.
    pub(super) fn describe(
        &self,
        reading: Reading,
        titles: &[&str],
        width: usize,
        size: Option<usize>,
    ) -> Reading {
        let name = |field: usize| {
            titles.get(field).map_or_else(|| (field + 1).to_string(), |title| format!("{:?}", excerpt(title)))
        };
        let used: Vec<usize> = [Some(self.key), self.query, self.method, self.site, self.possible_site, size]
            .into_iter()
            .flatten()
            .collect();
        reading
            .with_columns(std::iter::once(self.key).chain(self.query).map(name))
            .with_unused_columns(width, &used, name)
    }

    /// Adds the request of a row, which must have a cell for the key.
    pub(super) fn add(&self, cells: &[&str], requests: &mut Requests, keys: &TraceKeys) {
        let cell = |field: Option<usize>| cells.get(field?).copied().filter(|cell| !is_missing(cell));
        let mut operation = cell(self.method).unwrap_or_default();
        requests.has_counts |= cell(self.count).and_then(integer).is_some_and(|count| count > 1);
        let mut target = cells[self.key];
        if self.is_request_line
            && let Some((method, rest)) = target.split_once(' ')
        {
            operation = method;
            target = rest.rsplit_once(" HTTP/").map_or(rest, |(target, _)| target);
        }
        let with_query = match cell(self.query) {
            Some(query) if !target.contains('?') => Some(format!("{target}?{query}")),
            _ => None,
        };
        let possible = cell(self.possible_site).filter(|name| keys.sites.is_some() || !is_address(name));
        let site = cell(self.site).map(Site::Certain).or(possible.map(Site::Possible));
        let time = [self.date, self.time].into_iter().filter_map(cell).collect::<Vec<_>>().join(" ");
        let is_absolute = target.starts_with("http://") || target.starts_with("https://");
        let site = if is_absolute { None } else { site };
        let key = with_query.as_deref().unwrap_or(target);
        requests.add(Request { operation, site, key, time: &time, client: "" }, keys);
    }

    fn add_or_skip(&self, cells: &[&str], requests: &mut Requests, keys: &TraceKeys) {
        if is_missing(cells[self.key]) { requests.skip() } else { self.add(cells, requests, keys) }
    }
}

fn is_missing(cell: &str) -> bool {
    cell.is_empty() || cell == "-"
}

/// Reads a log with named fields. `None` if the text is none, or if the keys ask to read it as something else.
pub(super) fn read(text: &str, lines: &[Line<'_>], keys: &TraceKeys) -> Option<Result<Trace, String>> {
    let is_other = keys.format.is_some_and(|format| format != super::TraceFormat::AccessLog);
    if is_other || keys.separator.is_some() || matches!(keys.column, Some(ColumnName::Position(_))) {
        return None;
    }
    if text
        .lines()
        .take(lines[0].number as usize)
        .any(|line| line.starts_with(DIRECTIVE) && !line.contains(','))
    {
        return Some(extended(text, keys));
    }
    let first = lines[0].text.trim();
    let is_only_array = lines.len() == 1 && first.starts_with('[') && first.ends_with(']');
    if ["[", "{"].contains(&first) || first.starts_with("[{") || is_only_array {
        return Some(Err(
            "this is one document in JSON: write a request on each line, as `jq -c '.[]'` does".into(),
        ));
    }
    let sample: Vec<_> = lines.iter().take(SAMPLE).filter_map(|line| json_fields(line.text)).collect();
    (sample.len() * 2 > lines.len().min(SAMPLE)).then(|| json(lines, &sample, keys))
}

/// A server writes the directive again when it restarts, perhaps with other fields.
fn extended(text: &str, keys: &TraceKeys) -> Result<Trace, String> {
    let mut requests = Requests::default();
    let mut titles = Vec::new();
    let mut fields = None;
    for (number, line) in (1..).zip(text.lines()) {
        if let Some(names) = line.strip_prefix(DIRECTIVE) {
            titles = names.split_whitespace().collect();
            fields =
                Some(Fields::find(&titles, keys).map_err(|problem| format!("line {number}: {problem}"))?);
        } else if let Some(fields) = &fields
            && !line.starts_with('#')
            && !line.trim().is_empty()
        {
            let separator =
                if line.trim().contains('\t') { Separator::Signs("\t") } else { Separator::Blanks };
            let cells = separator.cells(line);
            if cells.len() != titles.len() {
                return Err(format!(
                    "line {number} has {} fields, but `{DIRECTIVE}` names {}",
                    cells.len(),
                    titles.len()
                ));
            }
            fields.add_or_skip(&cells, &mut requests, keys);
        }
    }
    let trace = requests.finish("W3C extended log", keys)?;
    let Some(fields) = fields else { return Ok(trace) };
    Ok(Trace { reading: fields.describe(trace.reading, &titles, titles.len(), None), ..trace })
}

/// Servers write other events between their requests. Those lack the key, and are skipped.
fn json(lines: &[Line<'_>], sample: &[BTreeMap<String, String>], keys: &TraceKeys) -> Result<Trace, String> {
    const FIELDS_MAX: usize = 1_000;
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for (name, value) in sample.iter().flatten() {
        // A `request` without a path is the id of one.
        if name != REQUEST_LINE || value.contains('/') || keys.column.is_some() {
            *counts.entry(name).or_default() += 1;
        }
    }
    if counts.len() > FIELDS_MAX {
        return Err(format!("the log has more than {FIELDS_MAX} different fields"));
    }
    // A rare event may have a `url` or a `key`, too.
    let may_be_key =
        |name: &str| keys.column.is_none() && place(&[name], &KEYS).or(place(&[name], &TARGETS)).is_some();
    let most = counts.iter().filter(|(name, _)| may_be_key(name)).map(|(_, count)| *count).max().unwrap_or(0);
    counts.retain(|name, count| !may_be_key(name) || *count * 2 > most);
    let titles: Vec<&str> = counts.into_keys().collect();
    let fields = Fields::find(&titles, keys)?;
    let mut requests = Requests::default();
    for line in lines {
        let object = json_fields(line.text).ok_or_else(|| {
            format!(
                "line {}: expected an object in JSON, found {:?}: remove the line",
                line.number,
                excerpt(line.text)
            )
        })?;
        let cells: Vec<&str> =
            titles.iter().map(|title| object.get(*title).map_or("", String::as_str)).collect();
        fields.add_or_skip(&cells, &mut requests, keys);
    }
    let trace = requests.finish("JSON lines", keys)?;
    Ok(Trace { reading: fields.describe(trace.reading, &titles, titles.len(), None), ..trace })
}
