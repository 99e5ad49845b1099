//! The multipart upload of a simulated file. It gives the node the same commands as the S3 gateway of a real node does.
//!
//! The client is as awkward as S3 allows. It leaves gaps between the numbers of its segments, and sends the last one first. It
//! also sends wrong content twice: once under a number that it uses again, and once under a number that it leaves out. Its segments
//! end at cuts of the whole file, whereas a real gateway cuts each segment by itself.

use bytes::Bytes;
use seedbed_contract::Dice;
use serde::Serialize;

use super::content::{Keyed, PartNumber};
use crate::chunking::Sealer;
use crate::{
    Answer, Bucket, CHUNK, Chosen, Command, Condition, Config, FileError, ObjectAnswer, ObjectEntry,
    ObjectError, Reply, SEGMENTS_MAX, Segment,
};

/// A segment has at least this many chunks, unless it is the last one.
const CHUNKS_MIN: u32 = 2;
/// The number of the wrong segment that the client leaves out. The right ones have odd numbers.
const LEFT_OUT: u16 = 2;

/// A multipart upload under way. It has one open command at a time.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Assembly {
    name: String,
    file: Keyed,
    multipart: u64,
    /// The segments that are still to be sent, the next one last.
    planned: Vec<Planned>,
    chosen: Vec<Chosen>,
    awaited: Awaited,
    /// Of the present segment, if chunks get descriptors.
    #[serde(skip_serializing_if = "Option::is_none")]
    sealer: Option<Box<Sealer>>,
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
    pub(crate) fn begin(name: String, file: Keyed) -> (Self, Command) {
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
        let assembly = Self {
            name,
            file,
            multipart: 0,
            planned,
            chosen: Vec::new(),
            awaited: Awaited::Bucket,
            sealer: None,
        };
        (assembly, ObjectEntry::CreateBucket(bucket).into())
    }

    /// Takes the reply to the open command, and returns the next one. An error is the reply for the client.
    pub(crate) fn advance(
        &mut self,
        reply: Reply,
        config: &Config,
        dice: &mut Dice<'_>,
    ) -> Result<Command, Reply> {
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
                self.sealer = self.file.sealer(&self.name, upload, config);
                self.next_chunk(upload, 0, 0, dice).map_err(Reply::Refused)
            }
            (Awaited::Append { upload, appended, size }, Reply::Answer(_)) => {
                self.next_chunk(upload, appended, size, dice).map_err(Reply::Refused)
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
    fn next_chunk(
        &mut self,
        upload: u64,
        appended: u32,
        size: u64,
        dice: &mut Dice<'_>,
    ) -> Result<Command, FileError> {
        let Planned { number, first, chunks, is_right } = self.planned[self.planned.len() - 1];
        if appended == chunks {
            self.awaited = Awaited::Attach { upload };
            let segment = Segment { object: upload, size, modified: 0, checksums: Bytes::new() };
            return Ok(ObjectEntry::Attach { multipart: self.multipart, number, segment }.into());
        }
        let mut file = self.file.clone();
        if !is_right {
            file.content = file.content.garbled(dice.below(u64::MAX));
        }
        let number = PartNumber { in_file: first + appended, in_upload: appended };
        let length = file.content.offset(number.in_file + 1) - file.content.offset(number.in_file);
        self.awaited = Awaited::Append { upload, appended: appended + 1, size: size + length };
        file.append(upload, number, self.sealer.as_deref_mut(), dice)
    }
}
