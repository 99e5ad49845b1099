//! Task graphs of the Standard Task Graph Set (Tobita, Kasahara: J. Scheduling 5(5), 2002).

use seedbed_contract::Duration;
use seedbed_contract::settings::Bytes;

use super::text::{Line, Word, lines};
use super::{ImportError, excerpt};
use crate::dag::{EDGES_MAX, Edge, GraphError, TASKS_MAX, Task, TaskGraph};

/// Reads a graph in the format of the Standard Task Graph Set. The first line is the number of tasks. Then
/// follows a line for each task, and for two dummy tasks that come before and after all others: its number
/// from 0, its processing time, the number of tasks that it depends on, and their numbers. A line that starts
/// with `#` is a comment. Some programs also count the dummy tasks in the first line.
///
/// Processing times are multiples of `unit`. The tasks pass on no data. The name of a task is its number,
/// which is also its index.
///
/// # Errors
/// The first mistake, by line and column.
pub fn stg(text: &str, unit: Duration) -> Result<TaskGraph, ImportError> {
    let mut all = lines(text, '#');
    let first = all.next();
    // The first line may say any number: what follows is counted, up to one line too many.
    let count = count(first, all.by_ref().take(TASKS_MAX + 1).count(), text)?;
    let mut tasks = Vec::new();
    let mut edges = Vec::new();
    let mut places = Vec::new();
    for line in lines(text, '#').skip(1) {
        places.push(line.number);
        tasks.push(task(line, tasks.len(), count, unit, &mut edges)?);
    }
    TaskGraph::new(tasks, edges).map_err(|error: GraphError| {
        let line = error.task().map_or(1, |task| places[task]);
        ImportError::text(line, 1, error.to_string())
    })
}

/// Reads the first line, and compares it with the number of lines that follow: these are the tasks, with the two
/// dummies.
fn count(line: Option<Line<'_>>, found: usize, text: &str) -> Result<usize, ImportError> {
    const EXPECTED: &str = "the number of tasks";
    let nothing = || ImportError::text(1, 1, format!("there is nothing, expected {EXPECTED}"));
    let mut words = line.ok_or_else(nothing)?.words();
    let word = words.expect(EXPECTED)?;
    words.end()?;
    let said = match usize::try_from(word.whole(EXPECTED)?) {
        Ok(tasks) if tasks <= TASKS_MAX - 2 => tasks,
        _ => return Err(word.wrong(&format!("at most {} tasks", TASKS_MAX - 2))),
    };
    if found == said + 2 || found == said && said > 0 {
        return Ok(found);
    }
    let problem = format!(
        "{found} tasks follow, expected {}: {said} and two dummies, or {said} with the dummies",
        said + 2
    );
    let end = text.lines().count().max(1);
    Err(if found > said + 2 {
        let surplus = lines(text, '#').nth(said + 3).map_or(end, |line| line.number);
        ImportError::text(surplus, 1, problem)
    } else {
        ImportError::text(end, 1, problem)
    })
}

fn task(
    line: Line<'_>,
    index: usize,
    count: usize,
    unit: Duration,
    edges: &mut Vec<Edge>,
) -> Result<Task, ImportError> {
    let mut words = line.words();
    let number = words.expect("the number of a task")?;
    let expected = format!("task {index}, for tasks are numbered in order");
    if number.whole(&expected)? != index as u64 {
        return Err(number.wrong(&expected));
    }
    let time = words.expect("a processing time")?;
    let units = time.whole("a processing time, a whole number")?;
    let too_long = || time.wrong("a processing time that can be counted in nanoseconds");
    let work = units.checked_mul(unit.as_nanos()).map(Duration::from_nanos).ok_or_else(too_long)?;
    let needs = words.expect("how many tasks this one needs")?;
    let needed = needs.whole("how many tasks this one needs, a whole number")?;
    for nth in 0..needed {
        if edges.len() == EDGES_MAX {
            return Err(needs.wrong(&format!("at most {EDGES_MAX} needs in all")));
        }
        let word = words.expect(&format!("{needed} tasks that this one needs, found {nth}"))?;
        edges.push(Edge { from: giver(word, count)?, to: index as u32, data: Bytes(0) });
    }
    words.end()?;
    Ok(Task { name: index.to_string(), work })
}

fn giver(word: Word<'_>, count: usize) -> Result<u32, ImportError> {
    let last = count - 1;
    let giver = word.whole(&format!("the number of a task, 0 to {last}"))?;
    match u32::try_from(giver) {
        Ok(giver) if (giver as usize) < count => Ok(giver),
        _ => {
            let problem = format!("there is no task {}, expected one from 0 to {last}", excerpt(word.text));
            Err(ImportError::text(word.line, word.column, problem))
        }
    }
}
