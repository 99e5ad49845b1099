//! Run times in the form of the benchmark of Braun et al. (JPDC 2001): those of the first task on all workers, then those of the
//! second, and so on. Many copies begin with a line `TASKS WORKERS`, which may have a third number.

use seedbed_contract::table::margins::is_margin;
use seedbed_contract::{choice, settings};

use super::ImportError;

settings! {
    /// How to read run times, where their file leaves it open.
    pub(crate) struct MatrixKeys {
        /// The format of the file. Default: `braun` with `workers`, or if the first line has dimensions.
        pub(super) format: Option<MatrixFormat> = None;
        /// The run times of each task, in a file of the format `braun` that does not state its dimensions.
        pub(super) workers: Option<u32> = None, in 1..=65_536;
    }
}

choice! {
    /// The format of a file with run times.
    pub(crate) enum MatrixFormat {
        /// A row for each task, and a column for each worker.
        Table,
        /// All run times one after the other, task by task.
        Braun,
    }
}

/// A number of the file.
#[derive(Clone, Copy)]
pub(super) struct Value {
    pub(super) line: usize,
    pub(super) number: f64,
}

/// The run times of each task. `None` if the text is to be read as a table.
pub(super) fn read(
    text: &str,
    keys: &MatrixKeys,
    doubts: &mut Vec<String>,
) -> Result<Option<Vec<Vec<Value>>>, ImportError> {
    let is_named = keys.format.is_some() || keys.workers.is_some();
    let values = match values(text) {
        _ if keys.format == Some(MatrixFormat::Table) => return Ok(None),
        Err(_) if !is_named => return Ok(None),
        values => values?,
    };
    let mut lines = values.chunk_by(|one, next| one.line == next.line);
    let Some(first) = lines.next() else { return Ok(None) };
    // The dimensions may have a line each.
    let (head, rest) = values.split_at(first.len().max(2).min(values.len()));
    let is_count = |value: &Value| value.number >= 1.0 && value.number.fract() == 0.0;
    let has_dimensions = matches!(head.len(), 2 | 3)
        && head[..2].iter().all(is_count)
        && head[0].number * head[1].number == rest.len() as f64;
    let is_rectangle = lines.clone().all(|line| line.len() == first.len());
    let by_task =
        |values: &[Value], workers: usize| Ok(Some(values.chunks(workers).map(Vec::from).collect()));
    let problem = match keys.workers.map(|workers| workers as usize) {
        None if is_rectangle && !is_named => {
            doubts.extend(has_dimensions.then(|| {
                "the first line counts as a task, but may be dimensions: say `matrix.format = \"braun\"` or `\"table\"`".into()
            }));
            return Ok(None);
        }
        workers if has_dimensions && workers.is_none_or(|workers| workers == head[1].number as usize) => {
            return by_task(rest, head[1].number as usize);
        }
        Some(workers) if is_rectangle && values.len().is_multiple_of(workers) => {
            if ![1, workers, values.len()].contains(&first.len()) {
                doubts.push(format!(
                    "each line has {} run times, but `matrix.workers` is {workers}",
                    first.len()
                ));
            }
            return by_task(&values, workers);
        }
        Some(workers) => format!("the {} numbers do not fit `matrix.workers = {workers}`", values.len()),
        None if is_named || lines.all(|line| line.len() == 1) => format!(
            "expected the numbers of tasks and of workers, whose product is the {} run times below. A file without such a line needs \
             `matrix.workers`",
            values.len() - first.len()
        ),
        None => return Ok(None),
    };
    Err(ImportError::text(first[0].line, 1, problem))
}

fn values(text: &str) -> Result<Vec<Value>, ImportError> {
    let mut values = Vec::new();
    for (line, text) in (1..).zip(text.lines()).filter(|(_, text)| !is_margin(text)) {
        // Beside another separator, a comma belongs to its number.
        let has_commas = !text.replace(", ", ",").trim().contains([' ', '\t', ';']);
        let is_separator = |sign: char| sign.is_whitespace() || sign == ';' || has_commas && sign == ',';
        for word in text.split(is_separator).filter(|word| !word.is_empty()) {
            let wrong =
                |_| ImportError::text(line, 1, format!("{}, expected a number", super::excerpt(word)));
            values.push(Value { line, number: word.parse().map_err(wrong)? });
        }
    }
    Ok(values)
}
