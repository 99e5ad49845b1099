//! The effects that an opaque node asks for.

use seedbed_contract::{Blob, BlobId, CommandId, Context, Duration, NodeId, Tag};

use super::program::Printers;
use super::{Bytes, Job, Notice, Opaque};
use crate::library::{Reply, Timer};

/// An effect that a step has asked for. Each stands for a method of [`Context`]. With `waits`, it waits for the disk.
#[derive(Debug, Hash)]
#[expect(missing_docs, reason = "`Context` describes each")]
pub enum Request {
    Send { to: NodeId, bytes: Vec<u8>, waits: bool },
    Reply { id: CommandId, reply: Reply, waits: bool },
    Persist(Vec<u8>),
    Write(Vec<u8>),
    Sync,
    Checkpoint(Vec<Vec<u8>>),
    Set(Timer, Duration),
    SetAfterSync(Timer),
    Cancel(Timer),
    Halt(String),
    Notify(Notice),
    SendParcel(Box<Parcel>),
    NotifyData(Vec<u8>),
    PersistIn(Tag, Vec<u8>),
    CheckpointIn(Tag, Vec<Vec<u8>>),
    Store(Blob),
    Load(BlobId),
    DropBlob(BlobId),
    Run { job: Vec<u8>, cost: Duration },
}

/// A message with a blob, or with a simulated size.
#[derive(Debug, Hash)]
pub struct Parcel {
    /// The receiver.
    pub to: NodeId,
    /// The message.
    pub bytes: Vec<u8>,
    /// Whether it waits for the disk.
    pub waits: bool,
    /// The size that simulated bandwidths use, or 0 for the true one.
    pub size: u32,
    /// The blob beside it.
    pub blob: Option<Blob>,
}

impl Request {
    #[inline]
    pub(super) fn carry_out(self, printers: Printers, cx: &mut Context<'_, Opaque>) {
        let message = |bytes| Bytes::new(printers.messages, bytes);
        let record = |bytes| Bytes::new(printers.records, bytes);
        match self {
            Self::Send { to, bytes, waits: true } => cx.send(to, message(bytes)),
            Self::Send { to, bytes, waits: false } => cx.send_now(to, message(bytes)),
            Self::Reply { id, reply, waits: true } => cx.reply(id, reply),
            Self::Reply { id, reply, waits: false } => cx.reply_now(id, reply),
            Self::Persist(bytes) => cx.persist(record(bytes)),
            Self::Write(bytes) => cx.write(record(bytes)),
            Self::Sync => cx.sync(),
            Self::Checkpoint(records) => cx.checkpoint(records.into_iter().map(record).collect()),
            Self::Set(timer, after) => cx.set(timer, after),
            Self::SetAfterSync(timer) => cx.set_after_sync(timer),
            Self::Cancel(timer) => cx.cancel(timer),
            Self::Halt(reason) => cx.halt(&reason),
            Self::Notify(notice) => cx.notify(notice),
            Self::SendParcel(parcel) => {
                let Parcel { to, bytes, waits, size, blob } = *parcel;
                let message = Bytes { size, ..message(bytes) };
                match (blob, waits) {
                    (Some(blob), true) => cx.send_blob(to, message, blob),
                    (Some(blob), false) => cx.send_blob_now(to, message, blob),
                    (None, true) => cx.send(to, message),
                    (None, false) => cx.send_now(to, message),
                }
            }
            Self::NotifyData(bytes) => cx.notify(Notice::Data(message(bytes))),
            Self::PersistIn(part, bytes) => cx.persist_in(part, record(bytes)),
            Self::CheckpointIn(part, records) => {
                cx.checkpoint_in(part, records.into_iter().map(record).collect())
            }
            Self::Store(blob) => cx.store(blob),
            Self::Load(id) => cx.load(id),
            Self::DropBlob(id) => cx.drop_blob(id),
            Self::Run { job, cost } => cx.run(Job { what: message(job), cost }),
        }
    }
}
