//! Collections of serde types, on a replica of `documents`.

mod changes;
mod collection;
mod finite;
mod json;
mod query;
mod schema;

use std::time::Duration;

use seedbed_core_documents::Name;
use seedbed_core_documents::replica::{Command, Replica, Reply};
use seedbed_transport::host::CommandError;

pub use self::changes::{Change, Changes};
pub use self::collection::{Collection, Document};
pub use self::query::Query;
pub use self::schema::Schema;
use crate::supervisor::Lives;
use crate::{Error, Node, Refusal, System};

/// How long a replica that has not synced yet waits before it creates a collection. The others may have it already, and the later
/// schema would replace theirs.
const SYNC_WAIT: Duration = Duration::from_secs(2);

impl Node {
    /// The collection of this name, with whatever schema it has. If this replica lacks it, it is created with the default schema.
    ///
    /// Replicas that create the same collection share its documents, but the later schema wins. So if a collection has a schema,
    /// use [`collection_with`](Self::collection_with) on all replicas. Before a replica creates one, it waits up to two seconds to be
    /// [ready](Self::ready).
    ///
    /// # Errors
    /// [`Error::NeedsSystem`] unless the node runs `documents`. [`Error::Refused`] unless the name has 1 to 64 letters, digits,
    /// `-`, `_` or `.`.
    pub async fn collection<T>(&self, name: &str) -> Result<Collection<T>, Error> {
        let lives = self.lives_of(System::Documents)?;
        let name: Name = name.parse()?;
        self.ensure_collection(&lives, &name, &seedbed_core_documents::Schema::default()).await?;
        Ok(Collection::new(lives, name))
    }

    /// The same for a collection with counters, sets or other rules for merging. If the collection lacks only
    /// [atomic](Schema::atomic) fields of the schema, it gets them.
    ///
    /// # Errors
    /// Also if the schema is invalid, and [`Error::SchemaMismatch`] if the collection has another one. For new atomic fields,
    /// [`Error::Unavailable`] unless the replica learns within ten seconds that all members run Seedbed 0.2.3 or later.
    pub async fn collection_with<T>(&self, name: &str, schema: &Schema) -> Result<Collection<T>, Error> {
        let lives = self.lives_of(System::Documents)?;
        let name: Name = name.parse()?;
        let schema = schema.build()?;
        let mut found = self.ensure_collection(&lives, &name, &schema).await?;
        if found.atomic_fields().count() < schema.atomic_fields().count() {
            create(&lives, &name, &schema).await?;
            found = self.ensure_collection(&lives, &name, &schema).await?;
        }
        if found != schema {
            return Err(Error::SchemaMismatch(name.to_string()));
        }
        Ok(Collection::new(lives, name))
    }

    /// Creates a collection unless it exists, and returns the schema that it has.
    async fn ensure_collection(
        &self,
        lives: &Lives,
        name: &Name,
        schema: &seedbed_core_documents::Schema,
    ) -> Result<seedbed_core_documents::Schema, Error> {
        loop {
            match read(lives, Command::ReadSchema { collection: name.clone() }).await {
                Ok(Reply::Schema(found)) => return Ok(found),
                Ok(_) => return Err(Error::unexpected_reply()),
                Err(Error::Refused(Refusal::NoSuchCollection)) => {}
                Err(error) => return Err(error),
            }
            self.ready_or_after(SYNC_WAIT).await?;
            create(lives, name, schema).await?;
        }
    }
}

/// Creates a collection, or adds atomic fields to it. Does nothing if its schema differs in another way.
async fn create(lives: &Lives, name: &Name, schema: &seedbed_core_documents::Schema) -> Result<(), Error> {
    let command = Command::CreateCollection { collection: name.clone(), schema: schema.clone() };
    match write(lives, Command::Majority(Box::new(command))).await {
        Ok(_) | Err(Error::Refused(Refusal::CollectionExists)) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Sends a command that changes nothing, and repeats it if the node restarts.
async fn read(lives: &Lives, command: Command) -> Result<Reply, Error> {
    let mut life = lives.current().await?;
    let mut is_repeated = false;
    loop {
        match life.handle::<Replica>().command_transfer(command.clone()).await {
            // The read has waited for a write that the disk refused. The replica now knows what its disk has.
            Err(CommandError::DiskFull) if !is_repeated => is_repeated = true,
            Err(CommandError::Ended) => life = lives.after(&life).await?,
            outcome => return successful(outcome),
        }
    }
}

/// Sends a command once: a repetition could add to a counter twice.
async fn write(lives: &Lives, command: Command) -> Result<Reply, Error> {
    let life = lives.current().await?;
    successful(life.handle::<Replica>().command_transfer(command).await)
}

fn successful(outcome: Result<Reply, CommandError>) -> Result<Reply, Error> {
    match outcome.map_err(Error::of_command)? {
        Reply::Refused(refusal) => Err(refusal.into()),
        Reply::FewerCopies { have, copies } => Err(Error::FewerCopies { confirmed: have, wanted: copies }),
        reply => Ok(reply),
    }
}
