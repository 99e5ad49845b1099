//! The handles through which clients and operators reach a running node.

use std::fmt;
use std::ops::Deref;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use seedbed_contract::{Members, Protocol};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::{AbortHandle, JoinError};

use super::Counters;
use super::disk::DiskActivities;
use crate::store::StoreError;
use crate::store::activity::DiskActivity;

/// A handle for sending commands to one life of a node. It dereferences to a [`LifeHandle`]. Dropping it does not stop the node.
pub struct Handle<P: Protocol> {
    life: LifeHandle,
    requests: mpsc::Sender<ClientRequest<P>>,
    timeout: Duration,
    pub(crate) config: Arc<P::Config>,
}

/// A handle that controls one life of a node of any protocol. Clones control the same life. Dropping them does not stop it.
#[derive(Clone)]
pub struct LifeHandle {
    /// The channel of control messages. It needs no bound, because they are few and small, and the node takes them first.
    control: mpsc::UnboundedSender<Control>,
    pub(super) counters: Arc<Mutex<Counters>>,
    ended: watch::Receiver<Option<ExitReason>>,
    task: Arc<OnceLock<AbortHandle>>,
    pub(super) activities: DiskActivities,
}

/// Clones the handle. A derived implementation would require `P: Clone`.
impl<P: Protocol> Clone for Handle<P> {
    fn clone(&self) -> Self {
        Self {
            life: self.life.clone(),
            requests: self.requests.clone(),
            timeout: self.timeout,
            config: Arc::clone(&self.config),
        }
    }
}

impl<P: Protocol> Deref for Handle<P> {
    type Target = LifeHandle;
    fn deref(&self) -> &LifeHandle {
        self.life()
    }
}

impl<P: Protocol> fmt::Debug for Handle<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Handle").field("life", &self.life).finish_non_exhaustive()
    }
}

impl fmt::Debug for LifeHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LifeHandle").field("ended", &*self.ended.borrow()).finish_non_exhaustive()
    }
}

/// A control message from the operator of a node.
#[derive(Debug)]
pub(super) enum Control {
    SetMembers(Members),
    Pause,
    Resume,
    JumpClock(i64),
    SetDrift(i64),
    SetVersion(u16),
    FillDisk(bool),
    Stop,
}

pub(super) enum ClientRequest<P: Protocol> {
    Command(CommandRequest<P>),
    Inspection(Box<dyn FnOnce(&P) + Send>),
    /// Asks for the progress of the disk. An answer also shows that the node still takes inputs.
    Probe(oneshot::Sender<DiskProgress>),
}

/// A node's answer to a probe, which distinguishes a hung disk from an idle or slow one.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum DiskProgress {
    /// No reply has to wait for the disk.
    Idle,
    /// Replies wait for a sync. The value counts the completed syncs, so it changes while the disk makes progress.
    Syncing(u64),
}

/// The overall timeout of a transfer command, in case the protocol never replies.
const TRANSFER_TIMEOUT: Duration = Duration::from_hours(1);
const STALL_PROBES_PER_TIMEOUT: u32 = 10;

pub(super) struct CommandRequest<P: Protocol> {
    pub(super) command: P::Command,
    pub(super) reply: oneshot::Sender<Result<P::Reply, CommandError>>,
}

/// Why a command has no reply.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
pub enum CommandError {
    /// The node did not reply in time. It is unknown whether the command was carried out.
    #[error("the node did not reply in time")]
    TimedOut,
    /// The life of the node ended. It is unknown whether the command was carried out.
    #[error("the node stopped before it replied")]
    Ended,
    /// The disk had no room for what the command writes. The node may write it later.
    #[error("the disk of the node is full")]
    DiskFull,
}

/// Why a command has no reply, for callers that must know whether it may have had an effect.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum DeliveryError {
    /// The life of the node was over before it got the command. The command has had no effect.
    Undelivered,
    /// The node may have received the command.
    Delivered(CommandError),
}

impl DeliveryError {
    const fn into_error(self) -> CommandError {
        match self {
            Self::Undelivered => CommandError::Ended,
            Self::Delivered(error) => error,
        }
    }
}

/// The reason why a life of a node has ended.
#[derive(Clone, Debug, thiserror::Error)]
pub enum ExitReason {
    /// The node was stopped gracefully, after it had sent its pending messages and replies.
    #[error("stopped")]
    Stopped,
    /// The node was killed.
    #[error("killed")]
    Killed,
    /// The disk failed or is damaged, so it is unknown which of the last writes are durable.
    #[error("{0}")]
    Disk(Arc<StoreError>),
    /// A record of the log cannot be decoded as a record of this protocol.
    #[error(
        "cannot decode record {place} of the log: it is damaged, or from another version of the protocol"
    )]
    Undecodable {
        /// The index of the record in the log, from zero.
        place: usize,
    },
    /// The link to the other nodes closed unexpectedly.
    #[error("the link to the other nodes closed unexpectedly")]
    Unlinked,
    /// The protocol panicked.
    #[error("the protocol panicked: {0}")]
    Panicked(String),
    /// The operating system denied a resource that the node needs to start, or the protocol has halted: see [`halt`](Self::halt).
    #[error("{}: {}", if self.halt().is_some() { "the protocol has halted" } else { "cannot start" }, .0)]
    Equipment(Arc<std::io::Error>),
}

/// The reason that a protocol has given for its halt. It is not a variant of [`ExitReason`], which programs match exhaustively.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct HaltReason(String);

impl ExitReason {
    pub(super) fn from_halt(reason: &str) -> Self {
        Self::Equipment(std::io::Error::other(HaltReason(reason.into())).into())
    }

    /// The reason that the protocol has given, if it has halted itself.
    #[must_use]
    pub fn halt(&self) -> Option<&str> {
        let Self::Equipment(error) = self else { return None };
        error.get_ref()?.downcast_ref().map(|HaltReason(reason)| reason.as_str())
    }

    pub(super) fn from_join_error(error: JoinError) -> Self {
        match error.try_into_panic() {
            Err(_) => Self::Killed,
            Ok(panic) => Self::Panicked(seedbed_contract::policy::Failure::message_of(&*panic)),
        }
    }
}

impl<P: Protocol> Handle<P> {
    pub(super) fn new(
        life: LifeHandle,
        requests: mpsc::Sender<ClientRequest<P>>,
        timeout: Duration,
        config: Arc<P::Config>,
    ) -> Self {
        Self { life, requests, timeout, config }
    }

    /// Returns the handle to the same life that does not depend on the protocol's types.
    #[must_use]
    pub const fn life(&self) -> &LifeHandle {
        &self.life
    }

    /// Sends a command to the node and waits for the reply. While the node's inbox is full, this first waits for room.
    ///
    /// # Errors
    /// If there is no answer within the knob `command`, or the life ends before.
    pub async fn command(&self, command: P::Command) -> Result<P::Reply, CommandError> {
        self.command_within(self.timeout, command).await
    }

    /// Like [`command`](Self::command), but times out after `limit` if that is shorter than the knob `command`.
    ///
    /// # Errors
    /// As for [`command`](Self::command).
    pub async fn command_within(
        &self,
        limit: Duration,
        command: P::Command,
    ) -> Result<P::Reply, CommandError> {
        self.send_command(self.cap_timeout(limit), command).await.map_err(DeliveryError::into_error)
    }

    /// Calls `look` on the state of the node between two steps, and returns its result, or `None` if the life is over. The node is blocked
    /// meanwhile, so `look` must be quick.
    pub async fn inspect<T: Send + 'static>(&self, look: impl FnOnce(&P) -> T + Send + 'static) -> Option<T> {
        let (reply, answer) = oneshot::channel();
        let inspection = Box::new(move |state: &P| drop(reply.send(look(state))));
        self.requests.send(ClientRequest::Inspection(inspection)).await.ok()?;
        answer.await.ok()
    }

    /// Returns `limit`, or the knob `command` if that is shorter.
    pub(crate) fn cap_timeout(&self, limit: Duration) -> Duration {
        limit.min(self.timeout)
    }

    /// Sends a command to the node, and waits up to `limit` for the reply, regardless of the knob `command`.
    pub(crate) async fn send_command(
        &self,
        limit: Duration,
        command: P::Command,
    ) -> Result<P::Reply, DeliveryError> {
        let (reply, answer) = oneshot::channel();
        let answered = async {
            self.requests
                .send(ClientRequest::Command(CommandRequest { command, reply }))
                .await
                .map_err(|_| DeliveryError::Undelivered)?;
            answer.await.unwrap_or(Err(CommandError::Ended)).map_err(DeliveryError::Delivered)
        };
        let late = DeliveryError::Delivered(CommandError::TimedOut);
        tokio::time::timeout(limit, answered).await.unwrap_or(Err(late))
    }

    /// Sends a transfer command to the node, and waits for the reply until the node stalls for `limit` or the overall timeout expires.
    pub(crate) async fn send_command_until_stalled(
        &self,
        limit: Duration,
        command: P::Command,
    ) -> Result<P::Reply, DeliveryError> {
        tokio::select! {
            biased;
            reply = self.send_command(TRANSFER_TIMEOUT.max(limit), command) => reply,
            () = self.until_stalled(limit) => Err(DeliveryError::Delivered(CommandError::TimedOut)),
        }
    }

    /// Returns when the node has taken no input for `limit`, or has waited that long for one sync.
    async fn until_stalled(&self, limit: Duration) {
        let mut deadline = tokio::time::Instant::now() + limit;
        let mut before = None;
        loop {
            let probe = async {
                tokio::time::sleep(limit / STALL_PROBES_PER_TIMEOUT).await;
                let (reply, answer) = oneshot::channel();
                self.requests.send(ClientRequest::Probe(reply)).await.ok()?;
                answer.await.ok()
            };
            let Ok(Some(disk)) = tokio::time::timeout_at(deadline, probe).await else { return };
            if disk == DiskProgress::Idle || before.is_some_and(|before| before != disk) {
                deadline = tokio::time::Instant::now() + limit;
            }
            before = Some(disk);
        }
    }

    /// Like [`Handle::command`], for a command that moves bytes between nodes, and whose progress the protocol itself monitors.
    pub async fn command_transfer(&self, command: P::Command) -> Result<P::Reply, CommandError> {
        self.send_command_until_stalled(self.timeout, command).await.map_err(DeliveryError::into_error)
    }
}

impl LifeHandle {
    pub(super) fn new(
        control: mpsc::UnboundedSender<Control>,
        counters: Arc<Mutex<Counters>>,
        ended: watch::Receiver<Option<ExitReason>>,
    ) -> Self {
        Self { control, counters, ended, task: Arc::default(), activities: DiskActivities::default() }
    }

    pub(super) fn set_abort_handle(&self, task: AbortHandle) {
        let _ = self.task.set(task);
    }

    /// Tells the node the current members of the system.
    pub fn members(&self, members: Members) {
        self.send_control(Control::SetMembers(members));
    }

    /// Pauses the node: it takes no inputs and sends nothing until [`resume`](Self::resume). Its disk and connections keep working.
    pub fn pause(&self) {
        self.send_control(Control::Pause);
    }

    /// Lets a paused node continue.
    pub fn resume(&self) {
        self.send_control(Control::Resume);
    }

    /// Lets the node's wall clock jump by `by` nanoseconds.
    pub fn jump(&self, by: i64) {
        self.send_control(Control::JumpClock(by));
    }

    /// Lets the node's clocks run `ppb` parts per billion faster than the machine's.
    pub fn drift(&self, ppb: i64) {
        self.send_control(Control::SetDrift(ppb));
    }

    /// Turns the injected fault of a full disk on or off.
    pub(crate) fn fill_disk(&self, is_full: bool) {
        self.send_control(Control::FillDisk(is_full));
    }

    /// Tells the node that all members read this version of the protocol now.
    pub fn speak(&self, version: u16) {
        self.send_control(Control::SetVersion(version));
    }

    /// Ends the life at once. Pending writes and messages are lost, and the link is torn down.
    pub fn kill(&self) {
        if let Some(task) = self.task.get() {
            task.abort();
        }
    }

    /// Ends the life gracefully, also of a paused node. The node takes no more inputs, sends the messages and replies that wait for the
    /// disk, and empties its outboxes. The knob `stop` limits these waits.
    pub async fn stop(&self) -> ExitReason {
        self.send_control(Control::Stop);
        self.ended().await
    }

    /// Returns the node's counters, which lag by at most one batch of inputs.
    #[must_use]
    pub fn counters(&self) -> Counters {
        *self.counters.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits for the end of the life, and returns its reason. By then, the store is closed and the watchers have been told.
    pub async fn ended(&self) -> ExitReason {
        let mut ended = self.ended.clone();
        match ended.wait_for(Option::is_some).await {
            Ok(end) => end.clone().unwrap_or(ExitReason::Killed),
            // The runtime shuts down.
            Err(_) => ExitReason::Killed,
        }
    }

    fn send_control(&self, control: Control) {
        // The receiver is gone once the life is over.
        let _ = self.control.send(control);
    }

    /// Returns the disk activity of each I/O thread of a life: the log's, the pack writer's and the pack reader's.
    #[must_use]
    pub fn disk_activities(&self) -> Vec<DiskActivity> {
        let DiskActivities { log, pack_writer, pack_reader } = self.activities.clone();
        vec![log, pack_writer, pack_reader]
    }
}
