//! Writes a history for `seedbed judge` to standard output, or measures how the time to judge it grows with its length.
//!
//! Clients read and write keys that are chosen at random. Each operation happens at one moment between its call and its
//! answer, so the history is linearizable. With `--stale`, some of the last reads see the value before.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::error::Error;
use std::io::{self, BufWriter, Write};
use std::time::{Duration, Instant};

use clap::Parser;
use seedbed_contract::history::{Reader, Verdict};
use seedbed_contract::splitmix;

#[derive(Clone, Copy, Parser)]
struct Arguments {
    #[arg(long, default_value_t = 1_000_000)]
    operations: u64,
    #[arg(long, default_value_t = 1_000)]
    keys: u64,
    #[arg(long, default_value_t = 100)]
    clients: u64,
    /// The number of values that writes take; by default, every value is new.
    #[arg(long, default_value_t = u64::MAX)]
    values: u64,
    /// The percentage of writes that time out. Half of them happen.
    #[arg(long, default_value_t = 0)]
    timeouts: u64,
    /// Make half of the writes a compare and set.
    #[arg(long)]
    cas: bool,
    /// Tell the version in each answer.
    #[arg(long)]
    versions: bool,
    #[arg(long)]
    stale: bool,
    /// Write no history, but read and judge one with a tenth of the operations and one with all, and print the times.
    #[arg(long)]
    scaling: bool,
}

/// What a client does next.
#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
enum Stage {
    Call,
    Happen(Operation),
    Return(Operation),
}

#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
struct Operation {
    key: u64,
    function: Function,
    /// What is written, or what was read.
    content: Content,
    /// The type of its next event.
    stage: &'static str,
}

#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
enum Function {
    Read,
    Write,
    Cas { expected: Option<u64> },
}

#[derive(Clone, Copy, Default, Eq, Ord, PartialEq, PartialOrd)]
struct Content {
    value: Option<u64>,
    version: u64,
}

#[derive(Clone, Copy, Default)]
struct Register {
    now: Content,
    before: Content,
}

/// The longest time between two stages, in nanoseconds.
const PAUSE: u64 = 2_000_000;
/// With `--stale`, one in N of the last reads is stale.
const STALE_EVERY: u64 = 50;
/// The runs of which `--scaling` takes the fastest.
const RUNS: usize = 3;

fn main() -> Result<(), Box<dyn Error>> {
    let arguments = Arguments::parse();
    if !arguments.scaling {
        return Ok(write_history(arguments, &mut BufWriter::new(io::stdout().lock()))?);
    }
    let short = measure(Arguments { operations: arguments.operations / 10, ..arguments })?;
    let long = measure(arguments)?;
    println!("ratio {:.1}", long.as_secs_f64() / short.as_secs_f64());
    Ok(())
}

/// Prints and returns the time to read and judge a history.
fn measure(arguments: Arguments) -> Result<Duration, Box<dyn Error>> {
    let mut history = Vec::new();
    write_history(arguments, &mut history)?;
    let (mut fastest, mut told) = (Duration::MAX, String::new());
    for _ in 0..RUNS {
        let began = Instant::now();
        let mut reader = Reader::new(None);
        reader.read(&history, true)?;
        told = match reader.judge()?.verdict {
            Verdict::Linearizable => "linearizable".into(),
            Verdict::Violation(violation) => format!("a violation of {}", violation.operations.len()),
            Verdict::Undecided { .. } => "undecided".into(),
        };
        fastest = fastest.min(began.elapsed());
    }
    println!("{} operations: {told}, {:.3} s", arguments.operations, fastest.as_secs_f64());
    Ok(fastest)
}

fn write_history(arguments: Arguments, out: &mut impl Write) -> io::Result<()> {
    let Arguments { operations, keys, clients, values, timeouts, cas, versions, stale, .. } = arguments;
    let (mut random, mut begun, mut written) = (1, 0, 0);
    let mut registers = vec![Register::default(); keys as usize];
    let mut due: BinaryHeap<_> = (0..clients).map(|client| Reverse((client, client, Stage::Call))).collect();
    while let Some(Reverse((now, client, stage))) = due.pop() {
        let next = match stage {
            Stage::Call if begun == operations => continue,
            Stage::Call => {
                begun += 1;
                let (key, is_write) = (draw(&mut random) % keys, draw(&mut random).is_multiple_of(2));
                written += u64::from(is_write);
                let function = if !is_write {
                    Function::Read
                } else if cas && draw(&mut random).is_multiple_of(2) {
                    Function::Cas { expected: registers[key as usize].now.value }
                } else {
                    Function::Write
                };
                let content = Content { value: is_write.then_some(written % values), version: 0 };
                let operation = Operation { key, function, content, stage: "invoke" };
                operation.tell(client, now, versions, out)?;
                Stage::Happen(operation)
            }
            Stage::Happen(operation) if operation.function == Function::Read => {
                let is_stale =
                    stale && begun > operations / 10 * 9 && draw(&mut random).is_multiple_of(STALE_EVERY);
                let register = registers[operation.key as usize];
                let content = if is_stale { register.before } else { register.now };
                Stage::Return(Operation { content, stage: "ok", ..operation })
            }
            Stage::Happen(operation) => {
                let times_out = timeouts > 0 && draw(&mut random) % 100 < timeouts;
                let is_lost = times_out && draw(&mut random).is_multiple_of(2);
                let told =
                    if is_lost { operation } else { registers[operation.key as usize].change(operation) };
                Stage::Return(if times_out { Operation { stage: "info", ..told } } else { told })
            }
            Stage::Return(operation) => {
                operation.tell(client, now, versions, out)?;
                Stage::Call
            }
        };
        due.push(Reverse((now + 1 + draw(&mut random) % PAUSE, client, next)));
    }
    out.flush()
}

impl Register {
    /// Carries out a write or a compare and set, and returns it with its outcome.
    fn change(&mut self, operation: Operation) -> Operation {
        if matches!(operation.function, Function::Cas { expected } if expected != self.now.value) {
            return Operation { stage: "fail", ..operation };
        }
        let content = Content { value: operation.content.value, version: self.now.version + 1 };
        (self.before, self.now) = (self.now, content);
        Operation { content, stage: "ok", ..operation }
    }
}

impl Operation {
    /// Writes its next event.
    fn tell(&self, client: u64, now: u64, has_versions: bool, out: &mut impl Write) -> io::Result<()> {
        let Self { key, stage, content: Content { value, version }, .. } = *self;
        let edn = |value: Option<u64>| value.map_or_else(|| "nil".into(), |value| value.to_string());
        let (function, value) = match self.function {
            Function::Read => ("read", edn(value)),
            Function::Write => ("write", edn(value)),
            Function::Cas { expected } => ("cas", format!("[{} {}]", edn(expected), edn(value))),
        };
        write!(out, "{{:process {client}, :type :{stage}, :f :{function}, :value [{key} {value}]")?;
        if has_versions && stage == "ok" {
            write!(out, ", :version {version}")?;
        }
        writeln!(out, ", :time {now}}}")
    }
}

/// The next number of SplitMix64.
fn draw(state: &mut u64) -> u64 {
    *state = state.wrapping_add(splitmix::GAMMA);
    splitmix::mix(*state)
}
