//! The effects of a node: everything that a step can ask for.

use serde::{Deserialize, Serialize};

use super::{Blob, BlobId, CommandId, Duration, NodeId, Protocol, Tag};

/// Everything that a step can ask for. A protocol does not make effects itself: it calls the methods of
/// [`Context`](super::Context).
///
/// Effects are carried out in order. A message or reply marked `durable` waits until all earlier records of
/// the node are on disk, so that the node promises nothing that it could forget in a crash.
///
/// Some tags and durations are [reserved](super::reserved) for `write`, `sync`, `set_after_sync` and `halt`. Call
/// [`decode`](Self::decode) before you match an effect on a timer or on the disk.
///
/// The type parameters are the protocol's message, timer, reply, record, notice and job: see [`EffectOf`].
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Effect<M, T, A, R, N, J> {
    /// Sends a message, and perhaps a blob attached.
    Send {
        /// The receiver. A node may send to itself.
        to: NodeId,
        /// If true, the message waits until all earlier records are on disk.
        durable: bool,
        /// The message.
        message: M,
        /// The blob to send with the message.
        blob: Option<Blob>,
    },
    /// Sets a timer, in place of an earlier one with the same name.
    SetTimer {
        /// The name of the timer.
        timer: T,
        /// The time until it fires, by the node's own clock.
        after: Duration,
    },
    /// Cancels a timer, if it is set.
    CancelTimer {
        /// The name of the timer.
        timer: T,
    },
    /// Appends a record to the log.
    Persist {
        /// The part of the log to which the record belongs.
        tag: Tag,
        /// The record.
        record: R,
    },
    /// Replaces all records of one part of the log, usually by fewer ones. After a crash, the log has either
    /// all old records or all new ones.
    Checkpoint {
        /// The part of the log to replace.
        tag: Tag,
        /// The new records.
        records: Vec<R>,
    },
    /// Replies to a command.
    Reply {
        /// The number of the command.
        id: CommandId,
        /// If true, the reply waits until all earlier records are on disk.
        durable: bool,
        /// The reply.
        reply: A,
    },
    /// Reports an event to observers, and to an embedding protocol.
    Notify {
        /// The event.
        notice: N,
    },
    /// Stores a blob under its hash. The result comes as a [`BlobInput`](super::BlobInput).
    StoreBlob {
        /// The protocol that asks. The [`BlobInput`](super::BlobInput) repeats it.
        tag: Tag,
        /// The blob.
        blob: Blob,
    },
    /// Loads a blob. It comes as a [`BlobInput`](super::BlobInput).
    LoadBlob {
        /// The protocol that asks. The [`BlobInput`](super::BlobInput) repeats it.
        tag: Tag,
        /// The hash of the blob.
        id: BlobId,
    },
    /// Deletes a blob, if the node has stored it.
    DropBlob {
        /// The hash of the blob.
        id: BlobId,
    },
    /// Runs a job outside the step. Its outcome comes as [`Input::Ran`](super::Input::Ran).
    Run {
        /// The job.
        job: J,
    },
}

/// The [`Effect`] of a protocol.
pub type EffectOf<P> = Effect<
    <P as Protocol>::Message,
    <P as Protocol>::Timer,
    <P as Protocol>::Reply,
    <P as Protocol>::Record,
    <P as Protocol>::Notice,
    <P as Protocol>::Job,
>;
