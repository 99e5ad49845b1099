//! The state of a policy, with its type erased.

use std::panic::Location;

use super::{Context, KindOf, Policy};

/// The state of a policy of the kind `K`. Implement it only for policies in another language.
pub trait Object<K: ?Sized>: Send + Sync {
    /// The policy's methods.
    fn policy(&self) -> &K;
    /// The policy's methods, including those that change its state.
    fn policy_mut(&mut self) -> &mut K;
    /// An independent copy, which makes the same decisions from now on.
    fn copy(&self) -> Box<dyn Object<K>>;
    /// Encodes the state. Equal states have equal bytes, and a policy without state has none.
    fn save(&self) -> Vec<u8>;
    /// Replaces the state by one that [`save`](Self::save) has encoded.
    ///
    /// # Errors
    /// Why the bytes are not such a state.
    fn load(&mut self, bytes: &[u8]) -> Result<(), String>;
    /// The place in the user's code that is responsible for the latest answer of a method, such as `mine.py:12`.
    fn place(&self, method: &str) -> String;
    /// See [`Policy::on_end`].
    fn on_end(&mut self, cx: &mut Context<'_>) {
        let _ = cx;
    }
}

/// A policy in Rust.
#[derive(Clone)]
pub(super) struct Native<P> {
    pub(super) policy: P,
    pub(super) registered_at: &'static Location<'static>,
}

impl<P: Policy, K: KindOf<P> + ?Sized> Object<K> for Native<P> {
    fn policy(&self) -> &K {
        K::erase(&self.policy)
    }

    fn policy_mut(&mut self) -> &mut K {
        K::erase_mut(&mut self.policy)
    }

    fn copy(&self) -> Box<dyn Object<K>> {
        Box::new(self.clone())
    }

    fn save(&self) -> Vec<u8> {
        postcard::to_vec(&self.policy).unwrap_or_else(|error| {
            panic!(
                "the state of the policy `{}` cannot be encoded: {}",
                P::NAME,
                crate::encoded::why_not_encoded(&error)
            )
        })
    }

    fn load(&mut self, bytes: &[u8]) -> Result<(), String> {
        let (policy, rest) =
            postcard::take_from_bytes(bytes).map_err(|error| crate::encoded::why_not_decoded(&error))?;
        if !rest.is_empty() {
            return Err(format!("{} bytes follow the state", rest.len()));
        }
        self.policy = policy;
        Ok(())
    }

    fn place(&self, method: &str) -> String {
        format!("`{}::{method}`, registered at {}", std::any::type_name::<P>(), self.registered_at)
    }

    fn on_end(&mut self, cx: &mut Context<'_>) {
        Policy::on_end(&mut self.policy, cx);
    }
}
