//! Where a file is cut into chunks. The manual explains this kind of policy in `docs/policies/chunker.md`.

use seedbed::contract::policy::{Context, Policy};
use seedbed::scenarios::run::Registry;
use seedbed_core_files::policy::ChunkerPolicy;
use serde::{Deserialize, Serialize};

seedbed::settings! {
    /// The keys of `[policy.params.chunker]`.
    pub(crate) struct Params {
        /// The bytes at the start of each chunk in which it is never cut.
        window: u32 = 16_384, in 1..=1_048_576;
    }
}

/// RAM: takes the maximum byte of a window, and cuts after the next byte that is at least as large.
///
/// Source: R. Widodo, H. Lim and M. Atiquzzaman, "A new content-defined chunking algorithm for data deduplication in cloud
/// storage", Future Generation Computer Systems 71, 2017.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct MyPolicy {
    window: usize,
}

impl Policy for MyPolicy {
    const NAME: &'static str = "my-policy";
    type Params = Params;

    fn new(params: &Params) -> Self {
        Self { window: params.window as usize }
    }
}

impl ChunkerPolicy for MyPolicy {
    fn cut(&self, data: &[u8], _cx: &mut Context<'_>) -> usize {
        let (window, rest) = data.split_at(self.window.min(data.len()));
        let greatest = window.iter().copied().fold(0, u8::max);
        match rest.iter().position(|byte| *byte >= greatest) {
            Some(position) => window.len() + position + 1,
            None => data.len(),
        }
    }
}

/// Lets scenarios name the policy.
pub(crate) fn register(registry: Registry) -> Registry {
    registry.with_policy::<dyn ChunkerPolicy, MyPolicy>()
}

#[cfg(test)]
mod tests {
    use seedbed::contract::policy::Bench;

    use super::*;

    #[test]
    fn it_cuts_after_the_first_byte_that_reaches_the_greatest_of_the_window() {
        let policy = MyPolicy::new(&Params { window: 3 });
        let mut bench = Bench::of::<MyPolicy>(0);
        assert_eq!(policy.cut(&[1, 7, 2, 6, 7, 9], &mut bench.context()), 5);
        assert_eq!(policy.cut(&[1, 7, 2, 6, 6, 6], &mut bench.context()), 6);
        assert_eq!(policy.cut(&[1, 7], &mut bench.context()), 2);
    }
}
