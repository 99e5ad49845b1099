//! Compares the verdicts on small files with those of a checker that tries every order of all operations on all keys.

use proptest::test_runner::{Config, RngSeed};

use crate::{Reader, Verdict, hash};

const CASES: u64 = 6_000;
const KEYS: usize = 2;

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Function {
    Read,
    Write,
    Delete,
    Cas { expected: Option<u64> },
}

#[derive(Clone, Copy, Debug)]
struct Operation {
    key: usize,
    function: Function,
    /// What was read or written.
    value: Option<u64>,
    call: u64,
    /// `None` if it has no answer.
    end: Option<u64>,
    position: Option<u64>,
    version: Option<u64>,
}

/// What a history has.
#[derive(Clone, Copy, Debug)]
struct Features {
    /// What a missing key reads as: `nil` or 0.
    missing: Option<u64>,
    has_positions: bool,
    has_versions: bool,
}

struct Random(u64);

impl Random {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 = hash::mix(self.0);
        self.0 % limit
    }
}

/// What a correct store answers to a few operations.
fn correct(random: &mut Random, features: Features) -> Vec<Operation> {
    let (mut values, mut versions) = ([features.missing; KEYS], [0; KEYS]);
    let mut operations = Vec::new();
    for place in 1..=2 + random.below(6) {
        let key = random.below(KEYS as u64) as usize;
        let (function, value) = match random.below(10) {
            0..4 => (Function::Read, values[key]),
            4..7 => (Function::Write, Some(1 + random.below(3))),
            7 => (Function::Delete, features.missing),
            _ => (Function::Cas { expected: values[key] }, Some(1 + random.below(3))),
        };
        let is_write = function != Function::Read;
        // Across keys, positions are compared completely only if every write has one.
        let is_answered = features.has_positions || random.below(5) > 0;
        if is_write && (is_answered || random.below(2) == 0) {
            (values[key], versions[key]) = (value, versions[key] + 1);
        }
        let moment = 10 + 3 * place;
        let has_position = features.has_positions && (is_write || random.below(3) == 0);
        let has_version = features.has_versions && is_answered && (is_write || value != features.missing);
        operations.push(Operation {
            key,
            function,
            value,
            call: moment - random.below(8),
            end: is_answered.then_some(moment + random.below(8)),
            position: has_position.then_some(2 * place),
            version: has_version.then_some(versions[key]),
        });
    }
    operations
}

/// Changes one operation: its value, its times, its position or its version.
fn damage(random: &mut Random, operations: &mut [Operation], features: Features) {
    let operation = &mut operations[random.below(operations.len() as u64) as usize];
    match random.below(4) {
        0 if operation.function == Function::Read => {
            operation.value = Some(random.below(4)).filter(|value| *value > 0).or(features.missing);
        }
        1 => operation.position = operation.position.map(|_| 1 + 2 * random.below(8)),
        2 => operation.version = operation.version.map(|_| 1 + random.below(4)),
        _ => {
            operation.call = random.below(40);
            operation.end = operation.end.map(|_| operation.call + random.below(4));
        }
    }
}

/// What one key holds.
#[derive(Clone, Copy)]
struct Cell {
    value: Option<u64>,
    /// The highest version that is known, and whether it is that of the value.
    version: u64,
    is_version_known: bool,
}

/// Whether the operations that are left have an order.
fn has_order(left: &[Operation], cells: [Cell; KEYS], position: u64) -> bool {
    if left.iter().all(|operation| operation.end.is_none()) {
        return true;
    }
    (0..left.len()).any(|index| {
        let mut rest = left.to_vec();
        let next = rest.swap_remove(index);
        let must_wait = rest.iter().any(|other| other.end.is_some_and(|end| end < next.call));
        if must_wait || next.position.is_some_and(|own| own < position) {
            return false;
        }
        let mut cells = cells;
        apply(&next, &mut cells[next.key]) && has_order(&rest, cells, next.position.unwrap_or(position))
    })
}

/// Lets an operation happen, and says whether it fits.
fn apply(operation: &Operation, cell: &mut Cell) -> bool {
    let is_read = operation.function == Function::Read;
    let fits = match operation.function {
        Function::Read => operation.value == cell.value,
        Function::Cas { expected } => expected == cell.value,
        Function::Write | Function::Delete => true,
    };
    let is_in_order = operation.version.is_none_or(|version| {
        if is_read && cell.is_version_known { version == cell.version } else { version > cell.version }
    });
    cell.value = operation.value;
    cell.version = operation.version.unwrap_or(cell.version);
    cell.is_version_known = operation.version.is_some() || (is_read && cell.is_version_known);
    fits && is_in_order
}

/// The operations as JSON. Each number gets one of its spellings.
fn file(random: &mut Random, operations: &[Operation]) -> String {
    let mut number = |number: Option<u64>| match (number, random.below(3)) {
        (None, _) => "null".into(),
        (Some(number), 0) => format!("{number}.0"),
        (Some(number), 1) => format!("{number}0e-1"),
        (Some(number), _) => number.to_string(),
    };
    let mut text = String::new();
    for (client, operation) in operations.iter().enumerate() {
        let Operation { key, function, value, call, end, position, version } = *operation;
        let (function, value) = match function {
            Function::Read => ("read", number(value)),
            Function::Write => ("write", number(value)),
            Function::Delete => ("delete", number(None)),
            Function::Cas { expected } => ("cas", format!("[{}, {}]", number(expected), number(value))),
        };
        let [call, end, position, version] = [Some(call), end, position, version].map(&mut number);
        text += &format!(r#"{{"client": {client}, "f": "{function}", "key": {key}, "value": {value}, "#);
        text +=
            &format!(r#""call": {call}, "return": {end}, "position": {position}, "version": {version}}}"#);
        text.push('\n');
    }
    text
}

#[test]
fn files_are_judged_as_by_trying_every_order() {
    let mut violations = 0;
    // `PROPTEST_RNG_SEED` chooses other histories here, too.
    let first = match Config::default().rng_seed {
        RngSeed::Fixed(seed) => u64::from(seed as u32) * CASES,
        RngSeed::Random => 0,
    };
    for seed in first..first + CASES {
        let random = &mut Random(seed);
        let features = Features {
            missing: (random.below(2) == 0).then_some(0),
            has_positions: random.below(2) == 0,
            has_versions: random.below(3) == 0,
        };
        let mut operations = correct(random, features);
        damage(random, &mut operations, features);
        let cells = [Cell { value: features.missing, version: 0, is_version_known: true }; KEYS];
        let is_linearizable = has_order(&operations, cells, 0);
        violations += u64::from(!is_linearizable);
        let text = file(random, &operations);
        let mut reader = Reader::new(None);
        reader.read(text.as_bytes(), true).unwrap();
        match reader.judge().unwrap().verdict {
            Verdict::Linearizable => assert!(is_linearizable, "seed {seed}:\n{text}"),
            Verdict::Undecided { .. } if operations.iter().all(|it| it.end.is_none()) => {}
            verdict => {
                assert!(!is_linearizable && matches!(verdict, Verdict::Violation(_)), "seed {seed}:\n{text}")
            }
        }
    }
    assert!(violations > CASES / 10, "only {violations} violations");
}
