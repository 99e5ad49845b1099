//! Collects the requests of a log or a table. Only all of them together tell whether the site belongs to the key.

use std::collections::BTreeSet;
use std::net::IpAddr;

use seedbed_contract::Duration;
use seedbed_contract::table::{Dates, Unit, excerpt};

use super::{Trace, TraceKeys, doubt_of_key, integer, key, key_in_cell};

/// What a line says of a request. What it does not say is empty.
#[derive(Clone, Copy, Default)]
pub(super) struct Request<'a> {
    pub(super) operation: &'a str,
    pub(super) site: Option<Site<'a>>,
    pub(super) key: &'a str,
    pub(super) time: &'a str,
    /// The address beside the site.
    pub(super) client: &'a str,
}

/// A virtual host, with or without a port.
#[derive(Clone, Copy)]
pub(super) enum Site<'a> {
    Certain(&'a str),
    /// The name may also be that of a client, or of the machine that wrote the line.
    Possible(&'a str),
}

pub(super) fn without_port(site: &str) -> &str {
    site.rsplit_once(':').filter(|(_, port)| integer(port).is_some()).map_or(site, |(name, _)| name)
}

pub(super) fn is_address(word: &str) -> bool {
    word.trim_matches([',', '(', ')', '"']).parse::<IpAddr>().is_ok()
}

/// The requests so far.
#[derive(Default)]
pub(super) struct Requests {
    keys: Vec<u64>,
    keys_with_sites: Vec<u64>,
    first_keys: [String; 3],
    /// The first two different sites.
    sites: Vec<String>,
    /// The requests with a site of each kind.
    certain: usize,
    possible: usize,
    has_ports: bool,
    /// Whether some row seems to stand for several requests.
    pub(super) has_counts: bool,
    /// The hashes of each site and an address beside it.
    pairs: BTreeSet<[u64; 2]>,
    skipped: usize,
    /// The warning of the first key that seems damaged.
    doubt_of_key: Option<String>,
    /// The earliest and the latest time, in nanoseconds.
    times: Option<[i64; 2]>,
}

impl Requests {
    /// Counts a line that is not a request.
    pub(super) const fn skip(&mut self) {
        self.skipped += 1;
    }

    pub(super) fn add(&mut self, request: Request<'_>, keys: &TraceKeys) {
        let is_wanted = |wanted: &String| wanted.eq_ignore_ascii_case(request.operation);
        if !keys.operations.is_empty() && !keys.operations.iter().any(is_wanted) {
            return self.skip();
        }
        if let Some(time) = moment(request.time) {
            let [first, last] = self.times.unwrap_or([time; 2]);
            self.times = Some([first.min(time), last.max(time)]);
        }
        if self.doubt_of_key.is_none() {
            self.doubt_of_key = doubt_of_key(request.key);
        }
        if let Some(first) = self.first_keys.get_mut(self.keys.len()) {
            *first = excerpt(request.key).into();
        }
        let plain = key_in_cell(request.key);
        self.keys.push(plain);
        let site = match request.site {
            None => return self.keys_with_sites.push(plain),
            Some(Site::Certain(site)) => {
                self.certain += 1;
                self.has_ports |= without_port(site) != site;
                without_port(site)
            }
            Some(Site::Possible(site)) => {
                self.possible += 1;
                without_port(site)
            }
        };
        if !request.client.is_empty() {
            self.pairs.insert([site, request.client].map(key));
        }
        if self.sites.len() < 2 && self.sites.iter().all(|known| known != site) {
            self.sites.push(site.into());
        }
        // Block 23 of disk 1 is not block 3 of disk 12.
        let joint = if request.key.starts_with(char::is_alphanumeric) && !request.key.contains("://") {
            "/"
        } else {
            ""
        };
        self.keys_with_sites.push(key(&format!("{site}{joint}{}", request.key)));
    }

    /// Whether each name has an address of its own, as in a log with the name and the address of each client.
    fn may_be_clients(&self) -> bool {
        let is_unique = |side: usize| {
            self.pairs.iter().map(|pair| pair[side]).collect::<BTreeSet<_>>().len() == self.pairs.len()
        };
        !self.has_ports && self.certain > 0 && self.pairs.len() > 1 && is_unique(0) && is_unique(1)
    }

    pub(super) fn finish(self, form: &str, keys: &TraceKeys) -> Result<Trace, String> {
        if self.keys.is_empty() && !keys.operations.is_empty() {
            return Err("no request has one of the `operations`".into());
        }
        let is_doubtful = keys.sites.is_none() && self.may_be_clients();
        let has_sites = match (keys.sites, self.sites.as_slice()) {
            (Some(true), []) => return Err("`sites` is true, but no request names a site".into()),
            (Some(has_sites), _) => has_sites,
            (None, [one, other]) if self.possible * 2 > self.keys.len() => {
                return Err(format!(
                    "{:?} and {:?} may be sites with objects of their own: say `sites = true` if they are, or `sites = false` \
                     if a path is the same object with both",
                    excerpt(one),
                    excerpt(other)
                ));
            }
            // Clients that come again would hardly all keep to sites of their own.
            (None, _) if is_doubtful => self.certain < 2 * self.pairs.len(),
            (None, sites) => self.certain > 0 && (sites.len() > 1 || self.has_ports),
        };
        let mut trace = Trace::new(form, if has_sites { self.keys_with_sites } else { self.keys });
        trace.reading = trace.reading.with_first_rows(self.first_keys.iter().take(trace.keys.len()));
        trace.reading.span = self.times.map(|[first, last]| Duration::from_nanos(last.abs_diff(first)));
        if has_sites {
            trace.reading.remarks.push("the site is part of the key".into());
        }
        if is_doubtful {
            let guess = if has_sites { "sites" } else { "clients" };
            trace.reading.doubts.push(format!(
                "the names beside the addresses were taken for {guess}: say `sites = true` or `sites = false`"
            ));
        }
        if self.has_counts {
            trace.reading.doubts.push(
                "each row counts as one request, although a column seems to count several: write a row for each request, or name the \
                 `column` of the keys"
                    .into(),
            );
        }
        trace.reading.doubts.extend(self.doubt_of_key);
        if self.skipped > 0 {
            trace.reading.remarks.push(format!("lines skipped: {}", self.skipped));
        }
        Ok(trace)
    }
}

/// A date or a time since 1970, in nanoseconds. Other numbers do not tell their unit, nor does `1/2/2024` its month.
fn moment(text: &str) -> Option<i64> {
    /// The years 2001 to 2096.
    const PLAUSIBLE: std::ops::Range<f64> = 1e18..4e18;
    if let Ok(number) = text.parse::<f64>() {
        let nanos = number * Unit::of_size(number).nanos();
        return PLAUSIBLE.contains(&nanos).then_some(nanos as i64);
    }
    Dates::DayFirst.read(text).filter(|nanos| Dates::MonthFirst.read(text) == Some(*nanos))
}
