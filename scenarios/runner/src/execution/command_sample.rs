//! Samples the commands of a workload, so that a sweep can tell whether all its protocols get the same workload.

use seedbed_contract::history::Action;
use seedbed_contract::ready::fingerprint;
use seedbed_contract::request_kind::RequestKind;
use seedbed_contract::{Dice, Keys, Life, NodeId, Subject, Turn};

use super::prepared_run::PreparedRun;
use crate::common::panics::catch;
use crate::plan::client_plan::{ArrivalPlan, ClientPlan};
use crate::workload::generators::CommandSource;

const COMMAND_SAMPLE_SIZE: u64 = 1024;
/// Maximum difference between the read shares of two samples of one command mix. It is at least 4.5 standard deviations.
const READ_SHARE_TOLERANCE: f64 = 0.1;
/// The number of commands that are drawn to find out whether clients retry writes.
const WRITE_SAMPLE_SIZE: u64 = 128;
const RUST_ENCODING: &str = "Rust";
const READ: &str = "read";
const WRITE: &str = "write";
/// The kinds of commands that mean the same in every protocol.
const REGISTER_COMMAND_KINDS: [&str; 4] = [READ, WRITE, "cas", "swap"];

/// The properties of a workload's commands that can be compared between two protocols.
#[derive(Clone, Copy, Debug, Default)]
pub struct CommandSample {
    /// The share of reads among the commands. `None` unless the commands include reads or writes.
    pub(crate) read_share: Option<f64>,
    /// A fingerprint of commands that only the user's own code understands.
    pub(crate) own: Option<u64>,
    /// Whether these are Rust commands of which nothing is known, so that they may equal the commands of any other protocol.
    is_unknown: bool,
    /// Whether the clients retry a write whose outcome is unknown. `None` if they make only one attempt, or send no writes.
    pub(crate) repeats_writes: Option<bool>,
    /// Whether the history needs the client's logic: recording each attempt as an operation would show more writes.
    pub(crate) needs_client: bool,
}

impl CommandSample {
    pub(crate) fn differs_from(&self, other: &Self) -> bool {
        let shares = self.read_share.zip(other.read_share);
        let has_other_commands = self.own != other.own && !self.is_unknown && !other.is_unknown;
        has_other_commands || shares.is_some_and(|(one, other)| (one - other).abs() > READ_SHARE_TOLERANCE)
    }
}

/// Returns a sample for each workload. If the user's code panics, it returns none, and the runs report the panic.
pub(super) fn sample_workloads<P: Subject>(prepared: &PreparedRun<P>) -> Vec<CommandSample> {
    let declarations = prepared.description.declarations();
    let sample = |(source, plan): (CommandSource<'_, P>, &ClientPlan)| {
        let is_own = (declarations.has_own_commands)(source.load);
        let draw = |number, dice: &mut Dice<'_>| {
            let command = source.command(client_turn(plan, number), dice)?;
            let content = if is_own { fingerprint(&command) } else { 0 };
            Some(SampledCommand { kind: P::command_kind(&command).unwrap_or_default(), content })
        };
        let sample = summarise_commands(&draw, is_own, declarations.request_kinds);
        let is_unknown =
            !is_own && sample.read_share.is_none() && declarations.encoding == Some(RUST_ENCODING);
        let (persistence, retries) = (plan.persistence, &declarations.retries);
        let keys = Keys::from_seed(0);
        let commands =
            (0..if persistence.needs_memory() { WRITE_SAMPLE_SIZE } else { 0 }).filter_map(|number| {
                let command = source
                    .command(client_turn(plan, number), &mut Dice::new(&keys, NodeId(0), Life(0), number))?;
                Some(persistence.with_key(command, number, retries))
            });
        let writes: Vec<P::Command> =
            commands.filter(|it| is_write::<P>(it, declarations.request_kinds)).collect();
        let repeated = || writes.iter().filter(|write| persistence.may_repeat(*write, retries));
        CommandSample {
            is_unknown,
            repeats_writes: (persistence.attempts > 1 && !writes.is_empty())
                .then(|| repeated().next().is_some()),
            needs_client: P::client(source.load).is_some()
                || persistence.quorum > 1
                || repeated().any(|write| (retries.key_of)(write).is_none()),
            ..sample
        }
    };
    let mut samples = Vec::new();
    prepared.description.around_run(&|| 0, &mut || {
        let sources = CommandSource::all(&prepared.loads, &prepared.generators);
        samples = catch(|| sources.zip(&prepared.plan.clients).map(sample).collect()).unwrap_or_default();
    });
    samples
}

fn is_write<P: Subject>(command: &P::Command, kinds: &[RequestKind]) -> bool {
    let kind = P::command_kind(command).unwrap_or_default();
    match P::operation(command, None) {
        Some(operation) => operation.action != Action::Read,
        None => {
            [WRITE, "submit"].contains(&kind)
                || kinds.iter().any(|it| it.name == WRITE && it.includes.contains(&kind))
        }
    }
}

/// Assigns the command with this number to a client: round robin in a closed loop, and otherwise a new client each time.
fn client_turn(plan: &ClientPlan, number: u64) -> Turn {
    match plan.arrivals {
        ArrivalPlan::Closed(clients @ 1.., _) => {
            Turn { number, client: number % u64::from(clients), nth: number / u64::from(clients) }
        }
        _ => Turn { number, client: number, nth: 0 },
    }
}

struct SampledCommand {
    kind: &'static str,
    content: u64,
}

fn summarise_commands(
    draw: &dyn Fn(u64, &mut Dice<'_>) -> Option<SampledCommand>,
    is_own: bool,
    kinds: &[RequestKind],
) -> CommandSample {
    /// The number of commands drawn to see if any are reads or writes. It is small, as other commands may hold thousands of tasks.
    const PILOT_SAMPLE_SIZE: u64 = 8;
    let is_a = |name: &str, it: &SampledCommand| {
        it.kind.ends_with(name)
            || kinds.iter().any(|kind| kind.name == name && kind.includes.contains(&it.kind))
    };
    let keys = Keys::from_seed(0);
    let nth = |number| draw(number, &mut Dice::new(&keys, NodeId(0), Life(0), number));
    let has_reads_or_writes =
        (0..PILOT_SAMPLE_SIZE).filter_map(nth).any(|it| is_a(READ, &it) || is_a(WRITE, &it));
    if !is_own && !has_reads_or_writes {
        return CommandSample::default();
    }
    let drawn: Vec<SampledCommand> = (0..COMMAND_SAMPLE_SIZE).filter_map(nth).collect();
    let reads = drawn.iter().filter(|it| is_a(READ, it)).count();
    let is_special = is_own && !drawn.iter().all(|it| REGISTER_COMMAND_KINDS.contains(&it.kind));
    CommandSample {
        read_share: (has_reads_or_writes && drawn.len() as u64 == COMMAND_SAMPLE_SIZE)
            .then(|| reads as f64 / COMMAND_SAMPLE_SIZE as f64),
        own: is_special.then(|| fingerprint(&drawn.iter().map(|it| it.content).collect::<Vec<_>>())),
        ..CommandSample::default()
    }
}
