//! What the outside has of a node.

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

/// One life of a node as its protocol's clients see it. It is a [`LifeHandle`], too. Dropping it changes
/// nothing.
pub struct Handle<P: Protocol> {
    life: LifeHandle,
    requests: mpsc::Sender<ClientRequest<P>>,
    timeout: Duration,
    pub(crate) config: Arc<P::Config>,
}

/// One life of a node, whatever its protocol. Clones are the same life; dropping them changes nothing.
#[derive(Clone)]
pub struct LifeHandle {
    /// Few and small, from whoever runs the node, and taken before all else: hence without a bound.
    control: mpsc::UnboundedSender<Control>,
    pub(super) counters: Arc<Mutex<Counters>>,
    ended: watch::Receiver<Option<ExitReason>>,
    task: Arc<OnceLock<AbortHandle>>,
    pub(super) activities: DiskActivities,
}

/// This is written by hand, because a derive would require `P: Clone`.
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

/// What whoever runs a node wants of it.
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

/// What the clients of a node want of it.
pub(super) enum ClientRequest<P: Protocol> {
    Command(CommandRequest<P>),
    Inspection(Box<dyn FnOnce(&P) + Send>),
    /// Asks whether the node still works.
    Probe(oneshot::Sender<DiskProgress>),
}

/// What tells a disk that hangs from one that is idle or slow.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum DiskProgress {
    /// No reply has to wait for it.
    Idle,
    /// Replies wait for the sync that follows this number of earlier syncs.
    Syncing(u64),
}

/// Ends the wait for a transfer that its protocol has forgotten.
const TRANSFER_TIMEOUT: Duration = Duration::from_hours(1);
/// How often the node is probed within the timeout of a transfer.
const PROBES_PER_TIMEOUT: u32 = 10;

/// A command, and where its reply goes.
pub(super) struct CommandRequest<P: Protocol> {
    pub(super) command: P::Command,
    pub(super) reply: oneshot::Sender<Result<P::Reply, CommandError>>,
}

/// Why a command has no reply.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
pub enum CommandError {
    /// It was not answered in time. Nobody knows whether it was carried out.
    #[error("the node did not reply in time")]
    TimedOut,
    /// The life of the node is over. Nobody knows whether it was carried out.
    #[error("the node stopped before it replied")]
    Ended,
    /// The disk had no room for what the command writes. The node may write it later.
    #[error("the disk of the node is full")]
    DiskFull,
}

/// Why a command has no reply, for those who must know whether it may have had an effect.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Unanswered {
    /// The life of the node was over before it got the command. The command has had no effect.
    Undelivered,
    /// The node may have got the command.
    Delivered(CommandError),
}

impl Unanswered {
    const fn into_error(self) -> CommandError {
        match self {
            Self::Undelivered => CommandError::Ended,
            Self::Delivered(error) => error,
        }
    }
}

/// Why a life is over.
#[derive(Clone, Debug, thiserror::Error)]
pub enum ExitReason {
    /// It was stopped, and all that waited has left.
    #[error("stopped")]
    Stopped,
    /// It was killed.
    #[error("killed")]
    Killed,
    /// The disk failed, or is damaged: nobody knows what of the last writes is durable.
    #[error("{0}")]
    Disk(Arc<StoreError>),
    /// A record of the log is none of this protocol.
    #[error(
        "cannot decode record {place} of the log: it is damaged, or from another version of the protocol"
    )]
    Undecodable {
        /// Its place in the log, from zero.
        place: usize,
    },
    /// The link closed by itself.
    #[error("the link to the other nodes closed unexpectedly")]
    Unlinked,
    /// The protocol panicked.
    #[error("the protocol panicked: {0}")]
    Panicked(String),
    /// The system lacks what a life needs, or the protocol says so: see [`halt`](Self::halt).
    #[error("{}: {}", if self.halt().is_some() { "the protocol has halted" } else { "cannot start" }, .0)]
    Equipment(Arc<std::io::Error>),
}

/// The reason that a protocol has given for its halt. Programs match [`ExitReason`] exhaustively, so it is not a variant of that.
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

    /// The life without the protocol's types.
    #[must_use]
    pub const fn life(&self) -> &LifeHandle {
        &self.life
    }

    /// Asks something of the node. While too much waits there, this waits, too.
    ///
    /// # Errors
    /// If there is no answer within the knob `command`, or the life ends before.
    pub async fn command(&self, command: P::Command) -> Result<P::Reply, CommandError> {
        self.command_within(self.timeout, command).await
    }

    /// The same, if this time is shorter than the knob.
    ///
    /// # Errors
    /// As of [`command`](Self::command).
    pub async fn command_within(
        &self,
        limit: Duration,
        command: P::Command,
    ) -> Result<P::Reply, CommandError> {
        self.send_command(self.cap_timeout(limit), command).await.map_err(Unanswered::into_error)
    }

    /// Looks at the state of the node between two steps. The node waits meanwhile, so the look must be short. Returns none if
    /// the life is over.
    pub async fn inspect<T: Send + 'static>(&self, look: impl FnOnce(&P) -> T + Send + 'static) -> Option<T> {
        let (reply, answer) = oneshot::channel();
        let inspection = Box::new(move |state: &P| drop(reply.send(look(state))));
        self.requests.send(ClientRequest::Inspection(inspection)).await.ok()?;
        answer.await.ok()
    }

    /// This time, or the knob `command` if that is shorter.
    pub(crate) fn cap_timeout(&self, limit: Duration) -> Duration {
        limit.min(self.timeout)
    }

    /// Gives the node a command, and waits up to `limit` for the reply, whatever the knob says.
    pub(crate) async fn send_command(
        &self,
        limit: Duration,
        command: P::Command,
    ) -> Result<P::Reply, Unanswered> {
        let (reply, answer) = oneshot::channel();
        let answered = async {
            self.requests
                .send(ClientRequest::Command(CommandRequest { command, reply }))
                .await
                .map_err(|_| Unanswered::Undelivered)?;
            answer.await.unwrap_or(Err(CommandError::Ended)).map_err(Unanswered::Delivered)
        };
        let late = Unanswered::Delivered(CommandError::TimedOut);
        tokio::time::timeout(limit, answered).await.unwrap_or(Err(late))
    }

    /// Gives the node a command, and waits for the reply until the node itself has stood still for `limit`.
    pub(crate) async fn send_transfer(
        &self,
        limit: Duration,
        command: P::Command,
    ) -> Result<P::Reply, Unanswered> {
        tokio::select! {
            biased;
            reply = self.send_command(TRANSFER_TIMEOUT.max(limit), command) => reply,
            () = self.until_stalled(limit) => Err(Unanswered::Delivered(CommandError::TimedOut)),
        }
    }

    /// Returns when the node has taken no input for `limit`, or has waited that long for one sync.
    async fn until_stalled(&self, limit: Duration) {
        let mut deadline = tokio::time::Instant::now() + limit;
        let mut before = None;
        loop {
            let probe = async {
                tokio::time::sleep(limit / PROBES_PER_TIMEOUT).await;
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
}

/// As [`Handle::command`], for a command that moves bytes between nodes, and whose progress the protocol judges.
pub async fn command_transfer<P: Protocol>(
    handle: &Handle<P>,
    command: P::Command,
) -> Result<P::Reply, CommandError> {
    handle.send_transfer(handle.timeout, command).await.map_err(Unanswered::into_error)
}

/// What each thread of a life does with the disk.
#[must_use]
pub fn disk_activities(life: &LifeHandle) -> Vec<DiskActivity> {
    let DiskActivities { log, pack_writer, pack_reader } = life.activities.clone();
    vec![log, pack_writer, pack_reader]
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

    /// Tells the node who belongs to the system now.
    pub fn members(&self, members: Members) {
        self.send_control(Control::SetMembers(members));
    }

    /// Stops the node where it stands: it takes nothing in and gives nothing out until
    /// [`resume`](Self::resume). Its disk and its connections work on.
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

    /// Lets the disk have no room for records from now on, or have room again.
    pub fn fill_disk(&self, is_full: bool) {
        self.send_control(Control::FillDisk(is_full));
    }

    /// Tells the node that all members read this version of the protocol now.
    pub fn speak(&self, version: u16) {
        self.send_control(Control::SetVersion(version));
    }

    /// Ends the life at once: what waits is lost, the link is torn down.
    pub fn kill(&self) {
        if let Some(task) = self.task.get() {
            task.abort();
        }
    }

    /// Ends the life gracefully: the node takes nothing in any more, what waits for the disk leaves,
    /// outboxes empty, all within the knob `stop`. A paused node stops, too.
    pub async fn stop(&self) -> ExitReason {
        self.send_control(Control::Stop);
        self.ended().await
    }

    /// What the node has done so far; at most a batch of inputs late.
    #[must_use]
    pub fn counters(&self) -> Counters {
        *self.counters.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits for the end of the life: by then the store is closed, and the watchers know.
    pub async fn ended(&self) -> ExitReason {
        let mut ended = self.ended.clone();
        match ended.wait_for(Option::is_some).await {
            Ok(end) => end.clone().unwrap_or(ExitReason::Killed),
            // The runtime shuts down.
            Err(_) => ExitReason::Killed,
        }
    }

    fn send_control(&self, control: Control) {
        // After the end of the life there is nobody to hear it.
        let _ = self.control.send(control);
    }
}
