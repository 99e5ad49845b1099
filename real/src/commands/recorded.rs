//! `seedbed replay FOLDER`: the recorded lives of a node or of a cluster, lived again.

use std::ffi::OsStr;
use std::fmt::Write;
use std::path::Path;

use anyhow::{Context, anyhow};
use seedbed_contract::NodeId;
use seedbed_framework::commands::RecordingTools;
use seedbed_runner::explain::RecordedRun;
use seedbed_runner::registry::Registry;
use seedbed_runner::registry::guests::GuestName;
use seedbed_transport::recording::bound::{has_removed_lives, is_cut_short};
use seedbed_transport::recording::{self, Matched, Messages, Recordings, ReplayReport};

use super::up::note;
use super::{Done, Verdict, print};
use crate::{Entry, RecordedCluster};

/// Lets `replay`, `explain` and `diverge` take folders of recordings.
pub(super) struct Tools;

impl RecordingTools for Tools {
    fn replay(&self, folder: &Path, node: Option<u32>, service: Option<&str>, registry: &Registry) -> Done {
        let holds = match node {
            Some(node) => replay_node(folder, NodeId(node), None, registry)?,
            None => replay_cluster(folder, service, registry)?,
        };
        Ok(if holds { Verdict::Holds } else { Verdict::Violated })
    }

    fn open<'a>(&self, folder: &Path, registry: &'a Registry) -> anyhow::Result<Box<dyn RecordedRun + 'a>> {
        let recordings = Recordings::find(folder, None)?;
        note_gaps(&recordings)?;
        Ok(Box::new(RecordedCluster { protocol: protocol(&recordings.about, registry)?, recordings }))
    }
}

/// Says what `record_max` has taken from the common timeline of these recordings.
pub(super) fn note_gaps(recordings: &Recordings) -> anyhow::Result<()> {
    gaps(recordings)?.into_iter().for_each(note);
    Ok(())
}

fn gaps(recordings: &Recordings) -> anyhow::Result<Vec<String>> {
    let mut gaps = Vec::new();
    for (node, dir) in &recordings.folders {
        if has_removed_lives(dir, *node) {
            gaps.push(format!(
                "`record_max` has removed the first lives of {node}, which seems to be down in their time"
            ));
        }
        if let Some(life) =
            recording::lives(dir, *node)?.into_iter().find(|life| is_cut_short(dir, *node, *life))
        {
            gaps.push(format!(
                "life {} of {node} has reached `record_max`, so the later steps and commands of all nodes are left out",
                life.0
            ));
        }
    }
    Ok(gaps)
}

/// The protocol that a recording is of.
pub(super) fn protocol<'a>(
    about: &recording::About,
    registry: &'a Registry,
) -> anyhow::Result<&'a dyn Entry> {
    if let Some(guest) =
        GuestName::parse(&about.protocol).filter(|_| registry.find(&about.protocol).is_none())
    {
        // A peer may have chosen the folder in this name. The node's owner has accepted only the file's name and the class.
        let file = Path::new(guest.file).file_name().and_then(OsStr::to_str).unwrap_or_default();
        let name = about.protocol.clone().into();
        registry.load_guest(&name, GuestName { file, ..guest }, Path::new("")).map_err(|problem| {
            anyhow!(
                "the recording is of {}, whose file must be in the working folder: {problem}",
                about.protocol
            )
        })?;
    }
    let entry = crate::find(registry, &about.protocol).with_context(|| {
        let known: Vec<&str> = registry.names().collect();
        format!(
            "the recording is of the protocol {}, but this program knows only {}: use the program that recorded it",
            about.protocol,
            known.join(", ")
        )
    })?;
    let policies = crate::recorded::policies::spec(about).map_err(anyhow::Error::msg)?;
    let bound = registry
        .bind(entry, &policies)
        .map_err(|problems| anyhow!("this program lacks a policy of the recording: {problems}"))?;
    Ok(crate::registration::with_policies(bound.leak()))
}

/// Replays all recorded lives of a node, and reports for each whether it did the same.
fn replay_node(
    dir: &Path,
    node: NodeId,
    messages: Option<&mut Messages>,
    registry: &Registry,
) -> anyhow::Result<bool> {
    let about = recording::about(dir, node)?;
    let lives = protocol(&about, registry)?.replay(dir, node, messages)?;
    let mut text = format!("{} node {} of {}\n", about.protocol, node.0, about.nodes);
    if has_removed_lives(dir, node) {
        text += "earlier lives: removed because of `record_max`\n";
    }
    for life in &lives {
        tell(life, &mut text);
        if is_cut_short(dir, node, life.life) {
            text += "  the recording has reached `record_max`, and lacks the later steps of this life\n";
        }
    }
    print(&text)?;
    Ok(lives.iter().all(ReplayReport::is_identical))
}

fn replay_cluster(dir: &Path, service: Option<&str>, registry: &Registry) -> anyhow::Result<bool> {
    let (mut messages, mut holds) = (Messages::default(), true);
    let recordings = crate::recorded::find_in(dir, service, registry)?;
    for (node, dir) in &recordings.folders {
        holds &= replay_node(dir, *node, Some(&mut messages), registry)?;
    }
    let Matched { matched, lost, unrecorded, unaddressed, unexplained } = messages.pair();
    let mut text =
        format!("messages: {matched} matched, {lost} lost or under way, {unexplained} unexplained\n");
    if lost > 0 && !gaps(&recordings)?.is_empty() {
        text += "  a message also counts as lost if `record_max` has left out its arrival\n";
    }
    if unrecorded > 0 {
        writeln!(
            text,
            "  {unrecorded} more are from steps that were not replayed, such as those of a node without a recording"
        )?;
    }
    if unaddressed > 0 {
        writeln!(
            text,
            "  {unaddressed} more are in recordings of the first release, which cannot be matched"
        )?;
    }
    print(&text)?;
    Ok(holds && unexplained == 0)
}

fn tell(replayed: &ReplayReport, text: &mut String) {
    let ReplayReport { life, same, steps, .. } = replayed;
    if let recording::Verdict::OtherVersion(version) = replayed.verdict {
        let _ = writeln!(
            text,
            "life {}: recorded with version {version} of the protocol, so not replayed",
            life.0
        );
        return;
    }
    let torn = match (replayed.is_damaged(), replayed.is_torn) {
        (true, _) => "; the next recorded entry is damaged",
        (false, true) => "; the last recorded entry is incomplete",
        (false, false) => "",
    };
    // Writing to a string cannot fail.
    let _ = writeln!(text, "life {}: effects identical {same}/{steps}{torn}", life.0);
    if replayed.program != env!("CARGO_PKG_VERSION") {
        let advice = match replayed.verdict {
            recording::Verdict::Differs(_) => {
                ", whose protocol may act otherwise: replay it with that version"
            }
            _ => "",
        };
        let _ = writeln!(text, "  recorded by version {}{advice}", replayed.program);
    }
    match &replayed.verdict {
        recording::Verdict::Identical | recording::Verdict::OtherVersion(_) => {}
        recording::Verdict::Differs(difference) => {
            let recording::Difference { step, input, recorded, replayed, effects } = difference;
            let _ = writeln!(
                text,
                "  first difference at step {step}\n  input     {input}\n  recorded  {recorded:016x}\n  replayed  \
                 {replayed:016x}: {effects}"
            );
        }
        recording::Verdict::Panicked { step, input, message, is_new } => {
            let then =
                if *is_new { "the recorded node did not panic here" } else { "the recording ends here, too" };
            let _ = writeln!(text, "  panics at step {step}: {message} ({then})\n  input     {input}");
        }
    }
}
