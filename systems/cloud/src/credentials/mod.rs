//! The API token, the secret of the user keys and the certificate authority of a cloud, and how they are replaced.
//!
//! They are in no replicated log, because the token must work without a majority, and a log must hold no secret. Instead, each
//! node keeps a `Record` beside its token file, and adopts any record of a later generation from another member. The files
//! `token`, `secret` and `authority` are copies of it. `NODE.toml` keeps the first secret: a change there would restart the nodes.
//!
//! A node adopts a later generation at its start, over each new link, and by gossip.

pub(crate) mod authority;
mod current;
mod edits;
mod exchange;
mod folder;
mod joining;
mod keeper;
mod record;
mod replacing;
mod routes;
mod user_keys;

pub(crate) use self::current::{Credentials, usable_authority};
pub(crate) use self::edits::check;
pub(crate) use self::exchange::run;
pub(crate) use self::folder::{TOKEN_FILE, with_suffix, write_durably};
pub(crate) use self::joining::{FirstToken, fetch, install};
pub(crate) use self::keeper::Keeper;
pub(crate) use self::record::{Generation, random_secret};
pub(crate) use self::replacing::{Replaced, Replacement};
pub(crate) use self::routes::{ROUTES, TOKEN_ROUTE};
