//! What programs rely on, and no signature shows.

use seedbed_core::cache;
use seedbed_core::contract::Context;

/// The compiler infers the inner protocol from the only impl, so a second impl would break this.
fn the_log_is_inferred(cx: &mut Context<'_, cache::Cache>) {
    cx.embed((), |_| {});
}
