//! The requests of clients: drawn by Zipf's law, or from a trace.

use std::sync::Arc;

use seedbed_contract::distribution::{Files, Reading};
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::popularity::Popularity;
use seedbed_contract::settings::{Bytes, Node, Probability, Problems, Setting, Shape, Table, Value};
use seedbed_contract::{Dice, Keys, Life, NodeId};
use serde::{Deserialize, Serialize};

use super::sizes::{SIZE_MAX, path_of};
use super::trace::{self, REQUESTS_MAX, TraceKeys};

seedbed_contract::settings! {
    /// The requests of clients.
    pub(super) struct Written {
        /// The number of objects.
        pub keys: u64 = 1000, in 1..=REQUESTS_MAX;
        /// The exponent of Zipf's law. With 0, all objects are equally popular.
        pub zipf: f64 = 0.9, in 0.0..=10.0;
        /// The clients stop after this many requests, unless they follow a trace.
        pub requests: u64 = 100_000, in 1..=REQUESTS_MAX;
        /// With a number, all seeds have the same requests. Another number draws other ones.
        pub sample: Option<u64> = None;
        /// Whether each seed draws its own requests. Default: yes, unless `trace` or `sample` fixes them.
        pub per_seed: Option<bool> = None;
        /// A file with the requests instead: a key on each line, a table, a web server's log, or a trace of ARC, Twitter or
        /// libCacheSim.
        pub trace: Option<String> = None;
        /// How to read the trace.
        pub trace_keys: TraceKeys, flat;
        /// The sizes of objects. Each object has one of them, whatever its popularity. Only `cache` has sizes. Default: 4 KiB.
        pub sizes: Option<Vec<Bytes>> = None, in 1..=1000;
        /// The share of requests that purge their object. Only `cache` can do that.
        pub purges: Probability = Probability::NEVER;
    }
}

/// The requests of clients.
#[derive(Clone, Debug, Default)]
pub struct Load {
    pub(super) written: Written,
    supplied: Supplied,
    /// Only a policy that reads [`Request::next`] needs all requests of a seed in advance.
    looks_ahead: bool,
}

/// The dice of the request with this number. They depend on the seed of `dice`, and not on its step, so any request can be drawn ahead.
fn dice_of_request<'a>(dice: &Dice<'a>, number: u64) -> Dice<'a> {
    let mut dice = dice.clone();
    dice.drawn = Some(super::hash(&number.to_le_bytes()));
    dice
}

/// What was read or drawn.
#[derive(Clone, Debug, Default)]
struct Supplied {
    requests: Arc<[Request]>,
    /// The size of each object, if the trace has a `size_column`.
    sizes: Arc<OrderedMap<u64, u64>>,
    /// With `per_seed`, this takes the place of `requests`.
    popularity: Option<Popularity>,
}

/// A request for an object.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Request {
    /// The object.
    pub key: u64,
    /// The number of the next request for it, or the highest number.
    pub next: u64,
}

impl Default for Written {
    fn default() -> Self {
        seedbed_contract::settings::read(&Node::unwritten(Value::Table(Table::default())))
            .expect("no key is required")
    }
}

impl Setting for Load {
    fn shape() -> Shape {
        Written::shape()
    }

    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        Some(Self { written: Written::read(node, problems)?, ..Self::default() })
    }

    fn write(&self) -> Option<Value> {
        self.written.write()
    }
}

impl Load {
    /// Reads or draws the requests, once for all points of a sweep.
    ///
    /// # Errors
    /// The key whose file cannot be used, and why.
    pub fn supply_shared(&mut self, files: &dyn Files) -> Result<(), (&'static str, String)> {
        let Written { keys, zipf, requests, sample, per_seed, trace, trace_keys, .. } = &self.written;
        let is_fixed = trace.is_some() || sample.is_some_and(|sample| sample != 0);
        if *per_seed == Some(true) && is_fixed {
            return Err((
                "per_seed",
                "`trace` and `sample` fix the requests, so a seed cannot draw them".into(),
            ));
        }
        self.check_sizes().map_err(|why| ("sizes", why))?;
        let shared = match trace {
            Some(file) => files.shared_reading(file, &format!("{file:?} {trace_keys:?}"), || {
                read_trace(&files.read(file)?, trace_keys).map_err(|why| format!("{file}: {why}"))
            }),
            None if trace_keys.size_column.is_some() => Err("`size_column` needs a `trace`".into()),
            None if *trace_keys != TraceKeys::default() => Err(
                "`column`, `separator`, `header`, `format`, `sites` and `operations` say how to read a `trace`, and there is none"
                    .into(),
            ),
            None if per_seed.unwrap_or(sample.is_none()) => files.shared(&format!("{keys} {zipf} per seed"), || {
                Ok(Supplied { popularity: Some(Popularity::new(*keys, *zipf)), ..Supplied::default() })
            }),
            None => files.shared(&format!("{keys} {zipf} {requests} {sample:?}"), || {
                Ok(Supplied { requests: linked(self.drawn()), ..Supplied::default() })
            }),
        };
        self.supplied = shared.map_err(|why| ("trace", why))?;
        Ok(())
    }

    /// The request with this number, unless the load has ended, or leaves its requests to [`Self::request_of_run`].
    pub fn request(&self, number: u64) -> Option<Request> {
        self.supplied.requests.get(number as usize).copied()
    }

    /// The same in a run, whose seed draws the key unless the load fixes it.
    pub fn request_of_run(&self, number: u64, dice: &Dice<'_>) -> Option<Request> {
        let Some(popularity) = &self.supplied.popularity else { return self.request(number) };
        let key = popularity.draw(&mut dice_of_request(dice, number));
        (number < self.written.requests).then_some(Request { key, next: u64::MAX })
    }

    /// Makes [`Self::drawn_ahead`] draw the requests of each seed.
    pub const fn look_ahead(&mut self) {
        self.looks_ahead = true;
    }

    /// This load with all the requests that the seed of `dice` draws, so that each has its [`Request::next`]. `None` if nobody
    /// [looks ahead](Self::look_ahead), or if the requests are the same for all seeds.
    #[must_use]
    pub fn drawn_ahead(&self, dice: &Dice<'_>) -> Option<Self> {
        if !self.looks_ahead {
            return None;
        }
        let popularity = self.supplied.popularity.as_ref()?;
        let keys =
            (0..self.written.requests).map(|number| popularity.draw(&mut dice_of_request(dice, number)));
        let supplied = Supplied { requests: linked(keys.collect()), ..Supplied::default() };
        Some(Self { supplied, ..self.clone() })
    }

    /// The key of `[workload.command]` that gives sizes to the objects, if one does.
    #[must_use]
    pub const fn key_of_sizes(&self) -> Option<&'static str> {
        match (&self.written.sizes, &self.written.trace_keys.size_column) {
            (Some(_), _) => Some("sizes"),
            (None, Some(_)) => Some("size_column"),
            (None, None) => None,
        }
    }

    /// The path at which the simulated origin serves an object.
    pub(super) fn path(&self, key: u64) -> String {
        let size = match &self.written.sizes {
            Some(sizes) => Some(sizes[(super::hash(&key.to_le_bytes()) % sizes.len() as u64) as usize].0),
            None => self.supplied.sizes.get(&key).copied(),
        };
        path_of(key, size)
    }

    fn check_sizes(&self) -> Result<(), String> {
        let Some(sizes) = &self.written.sizes else { return Ok(()) };
        if self.written.trace_keys.size_column.is_some() {
            return Err("`size_column` gives the sizes already: leave one of them out".into());
        }
        if sizes.iter().any(|size| size.0 > SIZE_MAX.0) {
            return Err(format!("no size may exceed {SIZE_MAX}"));
        }
        Ok(())
    }

    fn drawn(&self) -> Vec<u64> {
        let Written { keys, zipf, requests, sample, .. } = self.written;
        let seed = Keys::from_seed(sample.unwrap_or(0));
        let popularity = Popularity::new(keys, zipf);
        (0..requests)
            .map(|number| popularity.draw(&mut Dice::new(&seed, NodeId(0), Life(0), number)))
            .collect()
    }
}

fn read_trace(text: &str, trace_keys: &TraceKeys) -> Result<(Supplied, Reading), String> {
    let trace = trace::read(text, trace_keys)?;
    // A log has fewer bytes for a range or a revalidation, so the greatest size is that of the object.
    let mut sizes = OrderedMap::<u64, u64>::new();
    for (key, size) in trace.keys.iter().zip(trace.sizes) {
        let greatest = sizes.entry(*key).or_default();
        *greatest = size.max(*greatest);
    }
    let requests = linked(trace.keys);
    let objects = requests.iter().filter(|request| request.next == u64::MAX).count();
    let reading = trace.reading.with_remark(format!("distinct keys: {objects}"));
    Ok((Supplied { requests, sizes: Arc::new(sizes), popularity: None }, reading))
}

/// The requests for these keys, each with the number of the next one for its key.
fn linked(keys: Vec<u64>) -> Arc<[Request]> {
    let mut later = OrderedMap::new();
    let mut requests: Vec<_> = keys.into_iter().map(|key| Request { key, next: u64::MAX }).collect();
    for (number, request) in requests.iter_mut().enumerate().rev() {
        request.next = later.insert(request.key, number as u64).unwrap_or(u64::MAX);
    }
    requests.into()
}
