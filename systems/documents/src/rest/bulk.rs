//! Many documents in one request: a line of JSON for each.

use std::fmt::Write;

use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use seedbed_core_documents::replica::{Command, Replica, Reply};
use seedbed_core_documents::{DocumentId, Name};
use seedbed_transport::http::rest::json_text;
use seedbed_transport::http::{ApiState, Problem};

use super::copies::{Answered, Copies, status};
use super::errors;
use super::target::{self, InCollection, Key};

/// The longest body, in bytes.
pub(super) const BULK_BODY_MAX: usize = 8 << 20;
/// The maximum number of lines in a request.
const LINES_MAX: usize = 10_000;
/// Lines in one command, and their bytes, unless one line has more: a step of the node takes some
/// milliseconds, not more.
const TOGETHER: usize = 64;
const TOGETHER_BYTES: usize = 256 << 10;
/// Commands that are under way at once: while one is carried out the next is read, and they share what the
/// disk has to do.
const AT_ONCE: usize = 8;

/// A line by its number from 1, and what became of it.
type Outcome = (usize, Result<Key, Problem>);

/// Writes them, each for itself: one that names itself takes the place of the document of its name, if there
/// is one, so that a request may be sent again. A line that is refused harms no other; what the node cannot
/// do ends the request, and so does a collection that is not there. Lines that were under way by then may yet
/// be written.
pub(super) async fn write(
    State(api): State<ApiState<Replica>>,
    path: InCollection,
    request: Request,
) -> Result<Response, Problem> {
    let (collection, copies) = (target::collection(path)?, Copies::of_write(request.uri())?);
    let payload = api.body(request, &["application/x-ndjson"], BULK_BODY_MAX).await?;
    let lines = lines(&payload.bytes)?;
    let asked = stream::iter(together(lines)).map(|lines| {
        let (api, collection) = (&api, &collection);
        async move { ask(api, copies, collection, lines).await }
    });
    let mut outcomes = std::pin::pin!(asked.buffered(AT_ONCE));
    let (mut ids, mut refused, mut count) = (String::new(), String::new(), 0usize);
    let mut are_all_confirmed = true;
    while let Some(part) = outcomes.next().await {
        let part = match part {
            Ok((part, is_confirmed)) => {
                are_all_confirmed &= is_confirmed;
                part
            }
            Err((line, problem)) => {
                // Later parts are under way. The status 503 is true only if the node refuses each of them, too.
                let mut is_untouched = count == 0 && is_unavailable(&problem);
                while is_untouched && let Some(later) = outcomes.next().await {
                    is_untouched = later.is_err_and(|(_, problem)| is_unavailable(&problem));
                }
                return Err(if is_untouched { problem } else { ended(line, count, problem) });
            }
        };
        for (line, outcome) in part {
            ids.push_str(if ids.is_empty() { "" } else { "," });
            match outcome {
                Ok(key) => {
                    count += 1;
                    ids.push_str(&key.json());
                }
                // Of one that refuses for want of room, others may be lucky: but the client had better wait.
                Err(problem) if problem.status.is_server_error() => return Err(ended(line, count, problem)),
                Err(problem) => {
                    ids.push_str("null");
                    refused.push_str(if refused.is_empty() { "" } else { "," });
                    let (status, detail) = (problem.status.as_u16(), serde_json::Value::from(problem.detail));
                    let _ = write!(refused, "{{\"line\":{line},\"status\":{status},\"detail\":{detail}}}");
                }
            }
        }
    }
    let body = json_text(format!("{{\"written\":{count},\"ids\":[{ids}],\"refused\":[{refused}]}}"));
    Ok((status(StatusCode::OK, are_all_confirmed), body).into_response())
}

/// The lines that hold something, with their numbers from 1.
fn lines(bytes: &Bytes) -> Result<Vec<(usize, Bytes)>, Problem> {
    let filled = bytes.split(|byte| *byte == b'\n').enumerate();
    let filled = filled.filter(|(_, line)| !line.trim_ascii().is_empty());
    let lines: Vec<_> =
        filled.take(LINES_MAX + 1).map(|(at, line)| (at + 1, bytes.slice_ref(line))).collect();
    if lines.len() > LINES_MAX {
        let told = format!("a request may have at most {LINES_MAX} documents");
        return Err(Problem::new(StatusCode::PAYLOAD_TOO_LARGE, told));
    }
    Ok(lines)
}

/// In few commands; in one without documents if there are no lines, which tells whether the collection is
/// there.
fn together(lines: Vec<(usize, Bytes)>) -> Vec<Vec<(usize, Bytes)>> {
    let (mut parts, mut bytes) = (vec![Vec::new()], 0);
    for line in lines {
        let is_full = parts.last().is_some_and(|part: &Vec<_>| {
            part.len() == TOGETHER || !part.is_empty() && bytes + line.1.len() > TOGETHER_BYTES
        });
        if is_full {
            parts.push(Vec::new());
            bytes = 0;
        }
        bytes += line.1.len();
        if let Some(part) = parts.last_mut() {
            part.push(line);
        }
    }
    parts
}

fn is_unavailable(problem: &Problem) -> bool {
    problem.status == StatusCode::SERVICE_UNAVAILABLE
}

/// What a client is told when not all lines were tried: what is certain, and what is not.
fn ended(line: usize, count: usize, problem: Problem) -> Problem {
    let problem = problem.after_write();
    let detail = format!(
        "line {line}: {}; {count} documents before this line are written, and some after it may be, too",
        problem.detail
    );
    Problem::new(problem.status, detail)
}

/// Writes a few lines by one command, and tells whether that is confirmed. An error is the node's, or that there is no such collection.
async fn ask(
    api: &ApiState<Replica>,
    copies: Copies,
    collection: &Name,
    lines: Vec<(usize, Bytes)>,
) -> Result<(Vec<Outcome>, bool), (usize, Problem)> {
    let first = lines.first().map_or(1, |(number, _)| *number);
    let (mut outcomes, mut documents) = (Vec::<Outcome>::with_capacity(lines.len()), Vec::new());
    let mut sent = Vec::new();
    for (number, line) in lines {
        match target::parse(&line).and_then(|document| Ok((Key::of(&document)?, document))) {
            Ok((key, document)) => {
                documents.push((key.as_ref().map(|key| key.id), document));
                sent.push((number, key));
            }
            Err(problem) => outcomes.push((number, Err(problem))),
        }
    }
    let command = Command::WriteDocuments { collection: collection.clone(), documents };
    let Answered { reply, is_confirmed } =
        copies.ask(api, command).await.map_err(|problem| (first, problem))?;
    let replied = match reply {
        Reply::WrittenEach(each) if each.len() == sent.len() => each,
        other => return Err((first, errors::unexpected(other))),
    };
    let replied = replied.into_iter().map(|one| one.map_err(|refusal| errors::problem(&refusal)));
    let told = |((number, key), replied): ((usize, Option<Key>), Result<DocumentId, Problem>)| {
        (number, replied.map(|id| Key::written(id, key)))
    };
    outcomes.extend(sent.into_iter().zip(replied).map(told));
    outcomes.sort_by_key(|(number, _)| *number);
    Ok((outcomes, is_confirmed))
}
