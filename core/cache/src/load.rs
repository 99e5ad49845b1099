//! The requests of clients: drawn by Zipf's law, or from a trace.

use std::sync::Arc;

use seedbed_contract::distribution::Files;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::settings::{Node, Probability, Problems, Setting, Shape, Table, Value};
use seedbed_contract::{Dice, Keys, Life, NodeId};
use serde::{Deserialize, Serialize};

use super::trace::{self, REQUESTS_MAX, Trace, TraceKeys};

seedbed_contract::settings! {
    /// The requests of clients. They are the same in each run, because Belady's policy must know them ahead.
    pub(super) struct Written {
        /// The number of objects.
        pub keys: u64 = 1000, in 1..=REQUESTS_MAX;
        /// The exponent of Zipf's law. With 0, all objects are equally popular.
        pub zipf: f64 = 0.9, in 0.0..=10.0;
        /// The clients stop after so many requests, unless they follow a trace.
        pub requests: u64 = 100_000, in 1..=REQUESTS_MAX;
        /// Another number draws other requests.
        pub sample: u64 = 0;
        /// A file with the requests instead: a key on each line, a table, a web server's log, or a trace of ARC, Twitter or
        /// libCacheSim.
        pub trace: Option<String> = None;
        /// How to read the trace.
        pub trace_keys: TraceKeys, flat;
        /// The share of requests that purge their object. Only `cache` can do that.
        pub purges: Probability = Probability::NEVER;
    }
}

/// The requests of clients.
#[derive(Clone, Debug, Default)]
pub struct Load {
    pub(super) written: Written,
    requests: Arc<[Request]>,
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
    /// Reads the trace with this function, or draws the requests if the load names no trace.
    ///
    /// # Errors
    /// The key whose file cannot be used, and why.
    pub fn supply(
        &mut self,
        read: &mut dyn FnMut(&str) -> Result<String, String>,
    ) -> Result<(), (&'static str, String)> {
        let text = self.written.trace.as_deref().map_or_else(|| Ok(String::new()), read);
        self.supply_shared(&|_: &str| text.clone())
    }

    /// Reads or draws the requests, once for all points of a sweep.
    pub fn supply_shared(&mut self, files: &dyn Files) -> Result<(), (&'static str, String)> {
        let Written { keys, zipf, requests, sample, trace, trace_keys, .. } = &self.written;
        let shared = match trace {
            Some(file) => files.shared_reading(file, &format!("{file:?} {trace_keys:?}"), || {
                let Trace { keys, reading } = trace::read(&files.read(file)?, trace_keys).map_err(|why| format!("{file}: {why}"))?;
                let requests = linked(keys);
let objects = requests.iter().filter(|request| request.next == u64::MAX).count();
Ok((requests, reading.with_remark(format!("distinct keys: {objects}"))))
            }),
            None if *trace_keys != TraceKeys::default() => Err(
                "`column`, `separator`, `header`, `format`, `sites` and `operations` say how to read a `trace`, and there is none"
                    .into(),
            ),
            None => files.shared(&format!("{keys} {zipf} {requests} {sample}"), || Ok(linked(self.drawn()))),
        };
        self.requests = shared.map_err(|why| ("trace", why))?;
        Ok(())
    }

    /// The request with this number, unless the load has ended.
    pub fn request(&self, number: u64) -> Option<Request> {
        self.requests.get(number as usize).copied()
    }

    fn drawn(&self) -> Vec<u64> {
        let Written { keys, zipf, requests, sample, .. } = self.written;
        let seed = Keys::from_seed(sample);
        // For each key, the sum of the weights up to it.
        let mut sums = Vec::new();
        let mut sum = 0;
        for rank in 1..=keys {
            sum += (1e12 * libm::pow(rank as f64, -zipf)) as u64;
            sums.push(sum);
        }
        let draws = (0..requests).map(|number| Dice::new(&seed, NodeId(0), Life(0), number).below(sum));
        draws.map(|draw| sums.partition_point(|sum| *sum <= draw) as u64).collect()
    }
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
