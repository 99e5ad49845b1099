//! The commands of clients.

pub(crate) mod copies;
pub(crate) mod field;
pub(crate) mod for_crdts;
pub(crate) mod forge;
pub(crate) mod initial_data;
pub(crate) mod preload;
mod shares;

use seedbed_contract::popularity::Popularity;
use seedbed_contract::settings::{Node, Probability, Problem, Problems, Setting, Shape, Span, Value};
use seedbed_contract::{CommandGenerator, Dice, Json, Subject, Turn, WorkloadSetup};

use self::copies::WriteCopies;
use crate::reconcile::Method;
use crate::replica::{Ask, Command, Load, Replica};
use crate::store::Query;
use crate::{DocumentId, Name};
use field::Field;

/// The number of documents on a page that clients read.
const PAGE: u32 = 100;
/// The maximum size of the documents that `field` may give all replicas together.
const INITIAL_BYTES_MAX: u64 = 4 << 30;
/// Estimates of the memory that a document and a field take beside their values.
const DOCUMENT_OVERHEAD: u64 = 500;
const FIELD_OVERHEAD: u64 = 25;

/// The commands of one workload.
#[derive(Default)]
pub(crate) struct Workload {
    load: Load,
    /// None if all documents are equally popular.
    popularity: Option<Popularity>,
}

/// A key, and what is wrong with it.
type KeyProblem = (&'static str, Box<Problem>);

impl Setting for Workload {
    fn shape() -> Shape {
        Load::shape()
    }

    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        Some(Self { load: Load::read(&shares::fitted(node), problems)?, popularity: None })
    }

    fn write(&self) -> Option<Value> {
        self.load.write()
    }
}

impl CommandGenerator<Replica> for Workload {
    fn load(&self) -> Load {
        self.load.clone()
    }

    fn prepare(&mut self, setup: WorkloadSetup<'_, Replica>) -> Result<(), KeyProblem> {
        let load @ &Load { zipf, field, .. } = &self.load;
        load.check_copies(&setup)?;
        if zipf > 0.0 && !load.script.is_empty() {
            let message = "`zipf` draws documents, but with a `script` each client has its own";
            return Err(problem("zipf", message, "remove one of the two keys"));
        }
        if let Some(field) = field {
            check_size(load, setup.config.nodes)?;
            initial_data::add(setup.initial_log, setup.config, load, field).map_err(|refusal| {
                let message = format!("the documents of this workload cannot be created: {refusal}");
                problem("field", message, "lower `fields` or `bytes`")
            })?;
        } else if let Some((key, problem)) = Replica::mismatch(&setup.config.parameters, load) {
            return Err((key, problem.into()));
        }
        self.popularity = (zipf > 0.0).then(|| Popularity::new(load.documents, zipf));
        Ok(())
    }

    fn command(&self, load: &Load, turn: Turn, dice: &mut Dice<'_>) -> Option<Command> {
        command(load, self.popularity.as_ref(), turn, dice)
    }
}

impl Load {
    fn check_copies(&self, setup: &WorkloadSetup<'_, Replica>) -> Result<(), KeyProblem> {
        let nodes = setup.config.nodes;
        let written = if let WriteCopies::Named(copies) = self.write_copies { copies } else { 1 };
        for (key, copies) in [("write_copies", written), ("read_copies", self.read_copies)] {
            if copies > nodes {
                let message = format!("`{key}` is {copies}, but `cluster.nodes` is only {nodes}");
                return Err(problem(
                    key,
                    message,
                    "each replica holds one copy: ask for fewer copies, or add nodes",
                ));
            }
            if copies > 1 && setup.has_overlay {
                let message = format!(
                    "`{key}` asks all replicas, but with an `[overlay]` they talk only to their neighbours"
                );
                return Err(problem(key, message, "remove one of the two"));
            }
        }
        if self.read_copies == 1 {
            return Ok(());
        }
        if setup.config.parameters.method == Method::Overwrite {
            let message =
                "a quorum read merges states, but replicas with `method = \"overwrite\"` do not merge";
            return Err(problem("read_copies", message, "choose another method"));
        }
        if self.script.contains(&Ask::Page) {
            let message =
                "only a single document can be read from several replicas, but the `script` reads a page";
            return Err(problem("read_copies", message, "read pages in a workload of their own"));
        }
        Ok(())
    }
}

fn check_size(load: &Load, nodes: u32) -> Result<(), KeyProblem> {
    let each = DOCUMENT_OVERHEAD + u64::from(load.fields) * (FIELD_OVERHEAD + u64::from(load.bytes));
    let bytes = each.saturating_mul(load.documents).saturating_mul(u64::from(nodes));
    if bytes <= INITIAL_BYTES_MAX {
        return Ok(());
    }
    let message = format!(
        "with `field`, {nodes} replicas start with {} documents each: about {} GiB, and the limit is {} GiB",
        load.documents,
        bytes.div_ceil(1 << 30),
        INITIAL_BYTES_MAX >> 30
    );
    Err(problem("documents", message, "lower `documents`, `fields` or `bytes`"))
}

fn problem(key: &'static str, message: impl Into<String>, help: &str) -> KeyProblem {
    (key, Problem::new(Span::default(), message).help(help).into())
}

/// The next command of a client, for one replica.
pub(crate) fn command(
    load: &Load,
    popularity: Option<&Popularity>,
    turn: Turn,
    dice: &mut Dice<'_>,
) -> Option<Command> {
    let collection: Name = load.collection.parse().ok()?;
    let (id, ask) = if load.script.is_empty() {
        (draw_document(load, popularity, dice), draw_ask(load, dice))
    } else {
        (turn.client, *load.script.get(usize::try_from(turn.nth).ok()?)?)
    };
    let id = DocumentId::numbered(id);
    let field = load.field.unwrap_or(Field::Register);
    let member = |nth, value: String| format!("\"{}\":{value}", field.key(nth));
    let command = match ask {
        Ask::Put => {
            let members: Vec<String> =
                (0..u64::from(load.fields)).map(|nth| member(nth, field.put(load.bytes, dice))).collect();
            let document = Json::parse(&format!("{{{}}}", members.join(","))).ok()?;
            Command::PutDocument { collection, id, document, expected: None }
        }
        Ask::Update => {
            let nth = dice.below(u64::from(load.fields));
            let patch = Json::parse(&format!("{{{}}}", member(nth, field.update(load.bytes, dice)))).ok()?;
            Command::UpdateDocument { collection, id, patch, expected: None }
        }
        Ask::Delete => Command::DeleteDocument { collection, id, expected: None },
        Ask::Get => Command::GetDocument { collection, id },
        Ask::Page => Command::ReadCollection { collection, query: Query { limit: PAGE, ..Query::default() } },
    };
    Some(match if command.is_read() { WriteCopies::Named(load.read_copies) } else { load.write_copies } {
        WriteCopies::Named(1) => command,
        WriteCopies::Named(copies) => Command::WriteCopies { command: Box::new(command), copies },
        WriteCopies::Majority => Command::Majority(Box::new(command)),
    })
}

fn draw_document(load: &Load, popularity: Option<&Popularity>, dice: &mut Dice<'_>) -> u64 {
    match popularity {
        Some(popularity) => popularity.draw(dice),
        None => dice.below(load.documents),
    }
}

/// Draws the kind of a command, by the shares.
fn draw_ask(load: &Load, dice: &mut Dice<'_>) -> Ask {
    let kind = dice.below(u64::MAX);
    let within = |share: f64| Probability::new(share.min(1.0)).is_some_and(|share| share.happens(kind));
    let (puts, updates, deletes) = (load.puts.value(), load.updates.value(), load.deletes.value());
    match () {
        () if within(puts) => Ask::Put,
        () if within(puts + updates) => Ask::Update,
        () if within(puts + updates + deletes) => Ask::Delete,
        () => Ask::Get,
    }
}
