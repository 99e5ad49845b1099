//! The requests of clients: drawn by Zipf's law, or from a trace.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::contract::{Dice, Keys, Life, NodeId};
use crate::ordered::OrderedMap;
use crate::settings::{Node, Probability, Problems, Setting, Shape, Value};

const REQUESTS_MAX: u64 = 10_000_000;

crate::settings! {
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
        /// A file with the requests instead: a key on each line, or `START COUNT IGNORED REQUEST` as in the traces of ARC.
        pub trace: Option<String> = None;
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
    pub(crate) fn supply(
        &mut self,
        read: &mut dyn FnMut(&str) -> Result<String, String>,
    ) -> Result<(), (&'static str, String)> {
        let keys = match &self.written.trace {
            Some(file) => read(file).and_then(|text| trace(&text)).map_err(|why| ("trace", why))?,
            None => self.drawn(),
        };
        let mut later = OrderedMap::new();
        let mut requests: Vec<_> = keys.into_iter().map(|key| Request { key, next: u64::MAX }).collect();
        for (number, request) in requests.iter_mut().enumerate().rev() {
            request.next = later.insert(request.key, number as u64).unwrap_or(u64::MAX);
        }
        self.requests = requests.into();
        Ok(())
    }

    pub(crate) fn request(&self, number: u64) -> Option<Request> {
        self.requests.get(number as usize).copied()
    }

    fn drawn(&self) -> Vec<u64> {
        let Written { keys, zipf, requests, sample, .. } = self.written;
        let (mut sums, mut sum, seed) = (Vec::new(), 0, Keys::from_seed(sample));
        for rank in 1..=keys {
            sum += (1e12 * libm::pow(rank as f64, -zipf)) as u64;
            sums.push(sum);
        }
        let draws = (0..requests).map(|number| Dice::new(&seed, NodeId(0), Life(0), number).below(sum));
        draws.map(|draw| sums.partition_point(|sum| *sum <= draw) as u64).collect()
    }
}

fn trace(text: &str) -> Result<Vec<u64>, String> {
    let mut keys = Vec::new();
    for (number, line) in
        (1..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty() && !line.starts_with('#'))
    {
        let (first, count) =
            match line.split_whitespace().map(str::parse).take(5).collect::<Vec<Result<u64, _>>>()[..] {
                [Ok(key)] => (key, 1),
                [Ok(first), Ok(count), Ok(_), Ok(_)] => (first, count),
                [Err(_)] if line.starts_with('/') || !line.contains([',', ';']) => {
                    (u64::from_le_bytes(blake3::hash(line.trim().as_bytes()).as_bytes().as_chunks().0[0]), 1)
                }
                _ => {
                    return Err(format!(
                        "line {number} has several columns: expected one key, or four integers"
                    ));
                }
            };
        if count > REQUESTS_MAX - keys.len() as u64 {
            return Err(format!("the trace has more than {REQUESTS_MAX} requests"));
        }
        keys.extend((0..count).map(|nth| first.wrapping_add(nth)));
    }
    if keys.is_empty() { Err("the trace has no requests".into()) } else { Ok(keys) }
}
