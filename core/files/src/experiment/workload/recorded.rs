//! Recorded commands in another future. Versions, uploads and objects are all numbered by their entries in the log, and a
//! future has other entries.

use std::mem::discriminant;
use std::sync::Arc;

use seedbed_core_log as replication;

use crate::{Answer, Command, Condition, Entry, ObjectAnswer, ObjectEntry, ObjectQuery, Query, Reply};

type Visit<'a> = &'a mut dyn FnMut(&mut u64);

pub(crate) fn issued_numbers(reply: &Reply) -> Vec<u64> {
    match reply {
        Reply::Answer(
            Answer::Upload(number, _)
            | Answer::Written(number, _)
            | Answer::Object(ObjectAnswer::Begun(number)),
        ) => vec![*number],
        _ => Vec::new(),
    }
}

pub(crate) fn visit_numbers(command: &mut Command, visit: Visit<'_>) {
    match command {
        Command::Write(entry, _) => of_entry(entry, visit),
        Command::Log(replication::Command::Change { entry, .. }) => of_entry(Arc::make_mut(entry), visit),
        Command::Log(replication::Command::Query(
            Query::Parts(number, _)
            | Query::Upload(number)
            | Query::Object(ObjectQuery::Multipart(number) | ObjectQuery::Segments { multipart: number, .. }),
        )) => visit(number),
        _ => {}
    }
}

fn of_entry(entry: &mut Entry, visit: Visit<'_>) {
    match entry {
        Entry::Put { condition, .. }
        | Entry::Begin { condition, .. }
        | Entry::Delete(_, condition)
        | Entry::Move(_, _, condition) => of_condition(condition, visit),
        Entry::Append { upload, .. } | Entry::Abort(upload) => visit(upload),
        Entry::Finish { upload, condition, .. } => {
            visit(upload);
            of_condition(condition, visit);
        }
        Entry::Rewrap(files) => files.iter_mut().for_each(|(_, version, _)| visit(version)),
        Entry::Share(_, share) => visit(&mut Arc::make_mut(share).object),
        Entry::Object(entry) => of_object_entry(entry, visit),
        _ => {}
    }
}

fn of_object_entry(entry: &mut ObjectEntry, visit: Visit<'_>) {
    match entry {
        ObjectEntry::Put { condition, .. } | ObjectEntry::Begin { condition, .. } => {
            of_condition(condition, visit)
        }
        ObjectEntry::Finish { upload, condition, .. } => {
            visit(upload);
            of_condition(condition, visit);
        }
        ObjectEntry::Describe { version: number, .. } | ObjectEntry::AbortMultipart(number) => visit(number),
        ObjectEntry::Delete(deletions) => {
            deletions.iter_mut().for_each(|deletion| of_condition(&mut deletion.condition, visit))
        }
        ObjectEntry::Attach { multipart, segment, .. } => {
            visit(multipart);
            visit(&mut segment.object);
        }
        ObjectEntry::Complete { multipart, chosen, condition, .. } => {
            visit(multipart);
            chosen.iter_mut().for_each(|chosen| visit(&mut chosen.object));
            of_condition(condition, visit);
        }
        ObjectEntry::CreateBucket(_) | ObjectEntry::DeleteBucket(_) | ObjectEntry::BeginMultipart { .. } => {}
    }
}

fn of_condition(condition: &mut Condition, visit: Visit<'_>) {
    if let Condition::Version(version) = condition {
        visit(version);
    }
}

pub(crate) fn is_same_result(recorded: &Reply, reply: &Reply) -> bool {
    match (recorded, reply) {
        (Reply::Answer(Answer::File(recorded, _)), Reply::Answer(Answer::File(file, _))) => {
            recorded.metadata == file.metadata
        }
        (Reply::Answer(recorded), Reply::Answer(answer)) => discriminant(recorded) == discriminant(answer),
        (Reply::Refused(recorded), Reply::Refused(error)) => discriminant(recorded) == discriminant(error),
        _ => discriminant(recorded) == discriminant(reply),
    }
}
