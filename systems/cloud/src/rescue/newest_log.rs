//! Chooses the log of a service among the folders, as an election would.
//!
//! The log with the greatest last term, and then the greatest index, has every committed entry that any of the others has. All
//! its entries count: a follower learns that an entry is committed only after the client has its acknowledgement.

use anyhow::{Result, bail};
use seedbed_contract::NodeId;
use seedbed_core_elections::raft::Position;
use seedbed_core_files::Catalogue;
use seedbed_system_log::hook::LogSummary;

use super::ServiceInputs;
use super::blobs::Chunks;
use super::folder::{Contents, Source, names_of};
use super::identity::ADVICE;
use crate::backup::About;
use crate::files::SCHEDULER;
use crate::logs::{Pages, ReplicatedLog};

/// A log that is not empty.
struct Candidate<'a> {
    source: &'a Source<'a>,
    summary: LogSummary,
    is_damaged: bool,
}

struct Survey<'a> {
    candidates: Vec<Candidate<'a>>,
    /// The folders whose log cannot be read whole.
    damaged: Vec<String>,
}

impl Candidate<'_> {
    /// Why it does not hold all that its node has acknowledged.
    const fn defect(&self) -> Option<&'static str> {
        if self.is_damaged {
            Some("is damaged, so any writes after the damage are missing")
        } else if self.summary.is_recovering {
            Some("had not caught up since its disk was emptied or restored")
        } else {
            None
        }
    }
}

/// The state after the newest log that can be read. For the catalogue, it also sets `chunks`.
pub(super) fn rescue(
    service: &ServiceInputs<'_>,
    log: &ReplicatedLog,
    about: &mut About,
    chunks: &mut Chunks,
) -> Result<Option<Pages>> {
    let Survey { mut candidates, damaged } = survey(service, log, about)?;
    check_one_history(service.name, &candidates)?;
    candidates.sort_by_key(|it| std::cmp::Reverse((it.summary.last, it.defect().is_none())));
    for candidate in &candidates {
        let folder = candidate.source.folder;
        // A second read, so that the memory never holds the logs of several folders.
        let records = candidate.source.read()?.records;
        let replayed =
            log.replay(service.registry, &folder.plan.file, service.protocol, records, &mut |machine| {
                if let Some(catalogue) = machine.downcast_ref::<Catalogue>() {
                    *chunks = Chunks::find(catalogue, &service.sources, about);
                }
            });
        match replayed {
            Ok(pages) => {
                describe(service, candidate, &candidates, &damaged, about);
                return Ok(Some(pages));
            }
            Err(reason) => {
                about.warnings.push(format!(
                    "the newest log of `{}`, in {folder}, is left out: {reason}",
                    service.name
                ));
            }
        }
    }
    Ok(None)
}

fn survey<'a>(service: &'a ServiceInputs<'a>, log: &ReplicatedLog, about: &mut About) -> Result<Survey<'a>> {
    let mut damaged = Vec::new();
    let mut candidates = Vec::new();
    for source in &service.sources {
        source.accept_format(log.check_format(&source.path, service.protocol))?;
        let Contents { records, damage, note } = source.read()?;
        about.notes.extend(note);
        let is_damaged = damage.is_some();
        about.notes.extend(damage);
        let summary = log.summary(records);
        if is_damaged || summary.is_err() {
            damaged.push(source.folder.to_string());
        }
        match summary {
            // The node has never been a member of this log.
            Ok(summary) if summary.last == Position::default() => {}
            Ok(summary) if summary.is_diverged => about.notes.push(format!(
                "{} is left out: its state differs from that of the other replicas",
                source.path.display()
            )),
            Ok(summary) => candidates.push(Candidate { source, summary, is_damaged }),
            Err(reason) => about.notes.push(format!("{} is left out: {reason}", source.path.display())),
        }
    }
    Ok(Survey { candidates, damaged })
}

fn check_one_history(service: &str, candidates: &[Candidate<'_>]) -> Result<()> {
    for (place, one) in candidates.iter().enumerate() {
        let contradicts = |other: &&Candidate<'_>| one.summary.ancestry.contradicts(&other.summary.ancestry);
        if let Some(other) = candidates[..place].iter().find(contradicts) {
            bail!(
                "{} and {} have different histories of `{service}`. {ADVICE}",
                other.source.folder,
                one.source.folder
            );
        }
    }
    Ok(())
}

/// Says where the chosen log ends, and who may have more.
fn describe(
    service: &ServiceInputs<'_>,
    chosen: &Candidate<'_>,
    all: &[Candidate<'_>],
    damaged: &[String],
    about: &mut About,
) {
    let name = service.name;
    let folder = chosen.source.folder;
    let mut note = format!(
        "`{name}` ends with entry {} of {folder} ({})",
        chosen.summary.last.index,
        chosen.source.age()
    );
    // An intact copy of a voter's folder may be older than a damaged one.
    let is_present = |voter: &NodeId| {
        let folders = service.sources.iter().filter(|source| source.folder.node() == *voter).count();
        let intact =
            all.iter().filter(|it| it.source.folder.node() == *voter && it.defect().is_none()).count();
        intact > 0 && intact == folders
    };
    let absent: Vec<NodeId> =
        chosen.summary.voters.iter().copied().filter(|voter| !is_present(voter)).collect();
    if !absent.is_empty() {
        note += &format!(
            "; later writes may be missing without the voters {}",
            names_of(&absent, &service.inputs.folders)
        );
    }
    about.notes.push(note);
    if service.protocol == SCHEDULER && !absent.is_empty() {
        about.notes.push(
            "WebAssembly modules that only those voters hold are missing, and tasks that name them fail: store your modules \
             again after the restore"
                .into(),
        );
    }
    if service.protocol == seedbed_core_users::NAME {
        about.notes.push(
            "users, keys and grants that were removed after that entry return, and so does a secret that was replaced later: \
             check `seedbed user list` after the restore"
                .into(),
        );
    }
    if let Some(defect) = chosen.defect() {
        about.warnings.push(format!("the newest log of `{name}`, in {folder}, {defect}"));
    } else if !damaged.is_empty() && absent.len() * 2 >= chosen.summary.voters.len() {
        // Only the intact logs of a majority are certain to hold each acknowledged write.
        about.warnings.push(format!(
            "the log of `{name}` in {} is damaged, and may have had writes that the other folders lack",
            damaged.join(", ")
        ));
    }
}
