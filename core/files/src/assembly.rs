//! The multipart upload of a simulated file. It gives the node the same commands as the S3 gateway of a real node does.
//!
//! The client is as awkward as S3 allows. It leaves gaps between the numbers of its segments, and sends the last one first. It
//! also sends wrong content twice: once under a number that it uses again, and once under a number that it leaves out.

use bytes::Bytes;
use seedbed_contract::Dice;
use serde::Serialize;

use super::content::{Content, Keyed};
use super::{
    Answer, Bucket, CHUNK, Chosen, Command, Condition, Entry, FileError, ObjectAnswer, ObjectEntry,
    ObjectError, Reply, SEGMENTS_MAX, Segment,
};

/// A segment has at least so many chunks, unless it is the last one.
const CHUNKS_MIN: u32 = 2;
/// The number of the wrong segment that the client leaves out. The right ones have odd numbers.
const LEFT_OUT: u16 = 2;

/// A multipart upload under way. It has one open command at a time.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Assembly {
    name: String,
    file: Keyed,
    multipart: u64,
    /// The segments that are still to be sent, the next one last.
    planned: Vec<Planned>,
    chosen: Vec<Chosen>,
    awaited: Awaited,
}

#[derive(Clone, Copy, Debug, Serialize)]
struct Planned {
    number: u16,
    /// The first of its chunks in the file, and how many it has.
    first: u32,
    chunks: u32,
    is_right: bool,
}

/// The command whose reply is due.
#[derive(Clone, Copy, Debug, Serialize)]
enum Awaited {
    Bucket,
    Multipart,
    Upload,
    Append { upload: u64, appended: u32, size: u64 },
    Attach { upload: u64 },
    Complete,
}

impl Assembly {
    /// The upload of a file that has chunks, and its first command.
    pub(super) fn begin(name: String, file: Keyed) -> (Self, Command) {
        let all = file.content.chunks();
        let each = CHUNKS_MIN.max(all.div_ceil(u32::from(SEGMENTS_MAX / 2)));
        let right = (0..all).step_by(each as usize).zip((1..).step_by(2));
        let right = right.map(|(first, number)| Planned {
            number,
            first,
            chunks: each.min(all - first),
            is_right: true,
        });
        let wrong = [LEFT_OUT, 1].map(|number| Planned { number, first: 0, chunks: 1, is_right: false });
        let bucket = Bucket {
            name: name.split('/').next().unwrap_or_default().into(),
            created: 0,
            region: String::new(),
        };
        let planned = right.chain(wrong).collect();
        let assembly =
            Self { name, file, multipart: 0, planned, chosen: Vec::new(), awaited: Awaited::Bucket };
        (assembly, ObjectEntry::CreateBucket(bucket).into())
    }

    /// Takes the reply to the open command, and returns the next one. An error is the reply for the client.
    pub(super) fn advance(&mut self, reply: Reply, dice: &mut Dice<'_>) -> Result<Command, Reply> {
        match (self.awaited, reply) {
            (
                Awaited::Bucket,
                Reply::Answer(_) | Reply::Refused(FileError::Object(ObjectError::BucketExists)),
            ) => {
                self.awaited = Awaited::Multipart;
                Ok(ObjectEntry::BeginMultipart {
                    name: self.name.clone(),
                    metadata: self.file.metadata(dice),
                }
                .into())
            }
            (Awaited::Multipart, Reply::Answer(Answer::Object(ObjectAnswer::Begun(id)))) => {
                self.multipart = id;
                Ok(self.next_segment(dice))
            }
            (Awaited::Upload, Reply::Answer(Answer::Object(ObjectAnswer::Begun(upload)))) => {
                Ok(self.next_chunk(upload, 0, 0, dice))
            }
            (Awaited::Append { upload, appended, size }, Reply::Answer(_)) => {
                Ok(self.next_chunk(upload, appended, size, dice))
            }
            (Awaited::Attach { upload }, Reply::Answer(_)) => {
                let attached = self.planned.pop().filter(|planned| planned.is_right);
                self.chosen.extend(attached.map(|planned| Chosen { number: planned.number, object: upload }));
                Ok(self.next_segment(dice))
            }
            (_, reply) => Err(reply),
        }
    }

    fn next_segment(&mut self, dice: &mut Dice<'_>) -> Command {
        let condition = Condition::None;
        if let Some(planned) = self.planned.last() {
            self.awaited = Awaited::Upload;
            let size = self.file.content.size.min(u64::from(planned.chunks) * CHUNK as u64);
            return ObjectEntry::Begin { name: self.name.clone(), condition, size }.into();
        }
        self.awaited = Awaited::Complete;
        let chosen = self.chosen.iter().rev().copied().collect();
        ObjectEntry::Complete {
            multipart: self.multipart,
            chosen,
            condition,
            metadata: self.file.metadata(dice),
        }
        .into()
    }

    /// Sends the next chunk of the present segment, which has `size` bytes so far, or attaches the segment.
    fn next_chunk(&mut self, upload: u64, appended: u32, size: u64, dice: &mut Dice<'_>) -> Command {
        let Planned { number, first, chunks, is_right } = self.planned[self.planned.len() - 1];
        if appended == chunks {
            self.awaited = Awaited::Attach { upload };
            let segment = Segment { object: upload, size, modified: 0, checksums: Bytes::new() };
            return ObjectEntry::Attach { multipart: self.multipart, number, segment }.into();
        }
        let mut file = self.file;
        if !is_right {
            file.content = Content { seed: dice.below(u64::MAX), ..file.content };
        }
        let length = (file.content.size - u64::from(first + appended) * CHUNK as u64).min(CHUNK as u64);
        self.awaited = Awaited::Append { upload, appended: appended + 1, size: size + length };
        let entry = Entry::Append {
            upload,
            index: appended,
            size: length as u32,
            checksum: Bytes::new(),
            chunk: None,
        };
        Command::Write(Box::new(entry), file.sealed(first + appended, dice))
    }
}
