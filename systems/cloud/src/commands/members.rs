//! The commands that change members. The node decides each step; this repeats the request, and shows the progress.

use std::time::{Duration, Instant};

use seedbed_real::commands::client::{ClientError, Endpoints, plain};
use seedbed_real::commands::nodes::Nodes;
use seedbed_real::commands::{Done, Verdict, print};
use serde_json::json;

use crate::node::members::{Change, ChangeState, Progress};

const PAUSE: Duration = Duration::from_millis(100);
/// The pause while the cloud repeats itself, as when it copies chunks.
const LONG_PAUSE: Duration = Duration::from_secs(1);
/// The command gives up after this time without a step, unless a learner is catching up.
const PATIENCE: Duration = Duration::from_secs(60);
/// A step may need several answers of other nodes.
const STEP_MAX: Duration = Duration::from_secs(60);

pub(super) fn change(endpoints: &Endpoints, change: &Change) -> Done {
    let mut nodes = Nodes::new(endpoints)?.within(STEP_MAX);
    // An address that never answers is a mistake, and no outage.
    nodes.get("/api/v1/cloud")?;
    let (mut answered, mut last) = (Instant::now(), String::new());
    let mut last_learned = None;
    loop {
        let Progress { state, text, notes, learned } = match nodes
            .ask(|client| client.post("/api/v1/cloud/members", &json!(change)))
        {
            Ok(answer) => serde_json::from_value(answer)?,
            Err(error) if error.status.is_none() => Progress::new(ChangeState::Waiting, error.to_string()),
            Err(error) => return Err(error.into()),
        };
        if learned.is_some_and(|learned| last_learned.replace(learned) != Some(learned)) {
            answered = Instant::now();
        }
        let text = match state {
            ChangeState::Done => {
                print(&format!("{}.\n", plain(&text)))?;
                notes.iter().try_for_each(|note| print(&format!("{}\n", plain(note))))?;
                return Ok(Verdict::Holds);
            }
            ChangeState::Going => {
                answered = Instant::now();
                text
            }
            ChangeState::Waiting if answered.elapsed() < PATIENCE => format!("waiting: {text}"),
            ChangeState::Waiting => {
                return Err(ClientError::timed_out(plain(&text))
                    .help("repeat the command to continue")
                    .into());
            }
        };
        let is_counting = text.starts_with(|first: char| first.is_ascii_digit());
        std::thread::sleep(if text == last || is_counting { LONG_PAUSE } else { PAUSE });
        if text != last {
            print(&format!("{}\n", plain(&text)))?;
        }
        last = text;
    }
}
