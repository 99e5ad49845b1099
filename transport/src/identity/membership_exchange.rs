//! Short connections about membership, besides the lasting ones of peers: a machine asks to join, or two
//! members exchange what they know of all members.
//!
//! What a node learns, it tells every other member, until each has heard it: so all come to know the same,
//! those too that were away. Statements are signed, and count whoever passes them on. That keys are revoked
//! is not a statement, because it must hold when the key of whoever said it is long gone: it is believed if a
//! member that votes says so here, or any member of a cloud.

use std::fmt;
use std::io;
use std::time::Duration;

use futures_util::future::join_all;
use seedbed_contract::NodeId;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::server::TlsStream;

use super::addresses::Announcements;
use super::callback::Connected;
use super::frames::{ProgressDeadline, read_frame, write_frame};
use super::introduction::CopyCheck;
use super::{
    ALPN_API, ALPN_ROSTER, JoinError, Member, PublicKey, RosterService, SecretKey, SignedStatement,
    StatementError, peer_key,
};
use crate::background_errors::note_background_error;

/// How long a founder listens to the members that it has forgotten, before it admits any.
const HEARING: Duration = Duration::from_secs(3);

/// A connection about membership that waits for its answer: see [`RosterService::run`].
pub struct MembershipExchange<IO> {
    pub(super) who: Caller,
    pub(super) stream: TlsStream<IO>,
}

/// The other end of a membership exchange.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Caller {
    /// A stranger with this key, who wants to join, or to prove that it has joined.
    Joiner(PublicKey),
    /// A member with this key, who wants to tell and to hear.
    Member(NodeId, PublicKey),
}

/// The outcome of a membership exchange.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ExchangeOutcome {
    /// This node has been let in.
    Joined(NodeId),
    /// The number of statements that were news to this node.
    Heard(usize),
}

/// What one member tells another: all that it knows of members, besides its configuration.
///
/// Later versions may append fields, but no kinds of statements, which this one could not read.
#[derive(Debug, Deserialize, Serialize)]
struct MembershipUpdate {
    /// Revocations are heeded after them: what a key said before counts.
    statements: Vec<SignedStatement>,
    revoked: Vec<PublicKey>,
    configuration: Configuration,
    addresses: Announcements,
    /// The process of the sender. It is always there, but release 0.2.5 expects the encoding of an option.
    instance: Option<u64>,
    /// In a response: the sender has ignored the caller, because it is connected with another process of that node.
    refuses_duplicate: bool,
}

/// The configuration of a member: what it was started with, and other members may lack.
#[derive(Clone, Debug, Default, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub struct Configuration {
    /// The members.
    pub members: Vec<Member>,
    /// What else all nodes have in common.
    pub settings: String,
}

/// Exchanges at once, with members and with strangers each; further ones are refused.
pub(super) const EXCHANGES_MAX: usize = 16;
/// The longest frame with news: all that a node keeps.
const NEWS_SIZE_MAX: usize = 2 << 20;
/// The time for an exchange, besides that of its bytes. A caller with an unknown key gets no more than this for its frame.
const PATIENCE: Duration = Duration::from_secs(5);
/// See [`RosterService::exchange_with_all`].
const ROUND_TIMEOUT: Duration = Duration::from_secs(1);

impl<IO> MembershipExchange<IO> {
    /// Who it is.
    #[must_use]
    pub fn who(&self) -> Caller {
        self.who
    }

    /// Whether a member wants to speak HTTP on this connection: see [`RosterService::connect_to_api`].
    #[must_use]
    pub fn is_for_api(&self) -> bool {
        self.stream.get_ref().1.alpn_protocol() == Some(ALPN_API)
    }

    /// Whether the caller wants to exchange what both know of the members.
    #[must_use]
    pub fn is_for_roster(&self) -> bool {
        self.stream.get_ref().1.alpn_protocol() == Some(ALPN_ROSTER)
    }

    /// The connection itself.
    #[must_use]
    pub fn into_stream(self) -> TlsStream<IO> {
        self.stream
    }
}

impl<IO> fmt::Debug for MembershipExchange<IO> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("MembershipExchange").field(&self.who).finish()
    }
}

impl RosterService {
    /// Answers a membership exchange, unless it stalls. It holds up no other connection: give it a task
    /// of its own.
    ///
    /// # Errors
    /// If it comes to nothing.
    pub async fn run<IO: AsyncRead + AsyncWrite + Unpin>(
        &self,
        mut exchange: MembershipExchange<IO>,
    ) -> Result<ExchangeOutcome, JoinError> {
        let Ok(_place) = self.places(exchange.who).try_acquire() else {
            return Err(io::Error::other("too many concurrent exchanges: try again later").into());
        };
        match exchange.who {
            Caller::Joiner(key) if !exchange.is_for_roster() => {
                self.welcome(key, &mut exchange.stream).await.map(ExchangeOutcome::Joined)
            }
            Caller::Joiner(key) | Caller::Member(_, key) => {
                Ok(ExchangeOutcome::Heard(self.answer(&key, &mut exchange.stream).await?))
            }
        }
    }

    /// Hears the caller with this key, and tells it. Returns how much was news.
    async fn answer(
        &self,
        key: &PublicKey,
        stream: &mut (impl AsyncRead + AsyncWrite + Unpin),
    ) -> io::Result<usize> {
        let is_member = || self.roster().node_of(key).is_some();
        let mut deadline = ProgressDeadline::after(PATIENCE);
        let read = read_frame::<MembershipUpdate>(stream, NEWS_SIZE_MAX, &mut deadline);
        let told = if is_member() { read.await? } else { timeout(PATIENCE, read).await?? };
        let invalid = || io::Error::other("the key of the other node is unknown or invalid");
        let was_member = is_member();
        let is_welcome =
            was_member || self.takes_introductions() && self.is_introduced(key, &told.statements);
        if !is_welcome {
            return Err(invalid());
        }
        if !was_member && let Some(called_for) = self.called_for() {
            // The caller may be revoked, and only the others know that. They all call within this time, and then again.
            if called_for < HEARING {
                let (service, mut revoked) = (self.clone(), told.revoked);
                revoked.retain(|key| self.roster().node_of(key) != Some(self.node()));
                tokio::task::spawn_blocking(move || service.revoke(&revoked))
                    .await?
                    .map_err(io::Error::other)?;
                return Err(invalid());
            }
            note_background_error(format!(
                "this node had forgotten the member with the key {key}, and admits it again. Check `seedbed key list`, and repeat \
                 any revocation that is missing"
            ));
        }
        let refuses_duplicate = self.is_from_duplicate(key, &told).await;
        let heard = if refuses_duplicate { Ok(0) } else { deadline.limit(self.hear(key, told)).await? };
        // The response holds the secrets of the cluster.
        if !was_member && !is_member() {
            return Err(invalid());
        }
        if heard == Err(StatementError::Unkept) {
            // Who gets no answer tells again.
            return Err(io::Error::other(StatementError::Unkept));
        }
        let response = MembershipUpdate { refuses_duplicate, ..self.news() };
        write_frame(stream, &response, NEWS_SIZE_MAX, &mut deadline).await?;
        deadline.limit(stream.shutdown()).await??;
        heard.map_err(io::Error::other)
    }

    /// Whether the sender is a second process of a connected member. Its address must not replace that of the first.
    async fn is_from_duplicate(&self, key: &PublicKey, told: &MembershipUpdate) -> bool {
        let Some(peers) = self.callbacks().peers() else { return false };
        let Some(node) = self.roster().node_of(key) else { return false };
        let Some(instance) = told.instance else { return false };
        let sender = told.configuration.members.iter().find(|member| member.node == node);
        peers.detect_duplicate(node, instance, sender.map_or("", |sender| &sender.address)).await
    }

    /// Makes one exchange with each member that responds within a second. A node that does so before it serves clients knows
    /// whether it was retired while it was down.
    pub async fn exchange_with_all(&self) {
        let round = join_all(self.others().into_iter().map(|node| self.tell(node)));
        // `spread` repeats what has failed.
        let _ = timeout(ROUND_TIMEOUT, round).await;
    }

    /// Connects with the HTTP API of another member of a cloud, at its port for peers. The node key stands for the API token.
    ///
    /// # Errors
    /// If the member cannot be reached.
    pub async fn connect_to_api(
        &self,
        node: NodeId,
    ) -> io::Result<tokio_rustls::client::TlsStream<TcpStream>> {
        let member = self.roster().member(node).ok_or_else(|| io::Error::other("it is not a member"))?;
        Ok(self.connect(&self.key(), node, ALPN_API, vec![member.address]).await?.stream)
    }

    /// Tells one member, and hears it: with the key that is to come if the member takes no other.
    pub(super) async fn tell(&self, node: NodeId) -> io::Result<usize> {
        let key = self.key();
        let mut told = self.tell_with(&key, node).await;
        let is_revoked = told.as_ref().is_err_and(is_revocation);
        if let (true, Some(next)) = (told.is_err(), self.next_key()) {
            told = self.tell_with(&next, node).await;
        }
        if is_revoked && told.is_err() && self.may_revoke(node) {
            let service = self.clone();
            // If the disk fails, the key is revoked for this life.
            let _ = tokio::task::spawn_blocking(move || service.revoke(&[key.public()])).await;
        }
        told
    }

    async fn tell_with(&self, key: &SecretKey, node: NodeId) -> io::Result<usize> {
        let addresses = self.candidate_addresses(node);
        if addresses.is_empty() {
            return Ok(0);
        }
        let Connected { mut stream, dialled } = self.connect(key, node, ALPN_ROSTER, addresses).await?;
        if let Some(address) = dialled {
            self.note_reached(node, &address);
        }
        let key = peer_key(stream.get_ref().1)
            .ok_or_else(|| io::Error::other("the other node presented no key"))?;
        let mut deadline = ProgressDeadline::after(PATIENCE);
        // A member that refuses this key closes at once, but its alert can still be read.
        let sent = write_frame(&mut stream, &self.news(), NEWS_SIZE_MAX, &mut deadline).await;
        let told: MembershipUpdate = read_frame(&mut stream, NEWS_SIZE_MAX, &mut deadline).await?;
        sent?;
        // Only a member that could revoke this node's key may stop it.
        if told.refuses_duplicate && self.may_revoke(node) {
            self.refused_by().send_replace(Some(node));
        }
        if told.refuses_duplicate || self.is_from_duplicate(&key, &told).await {
            return Err(io::Error::other("one of the two nodes runs twice"));
        }
        // What is refused here would be refused again.
        Ok(self.hear(&key, told).await.unwrap_or(0))
    }

    fn news(&self) -> MembershipUpdate {
        MembershipUpdate {
            statements: self.statements(),
            revoked: self.roster().revoked(),
            configuration: self.configuration(),
            addresses: self.announcements(),
            instance: Some(self.instance()),
            refuses_duplicate: false,
        }
    }

    /// The member with this key has told this. Returns how much of it was news, once that is durable.
    async fn hear(&self, from: &PublicKey, told: MembershipUpdate) -> Result<usize, StatementError> {
        let service = self.clone();
        let from = *from;
        tokio::task::spawn_blocking(move || service.apply(&from, told))
            .await
            .unwrap_or(Err(StatementError::Unkept))
    }

    fn apply(&self, from: &PublicKey, update: MembershipUpdate) -> Result<usize, StatementError> {
        let MembershipUpdate { mut statements, mut revoked, configuration, addresses, .. } = update;
        self.forget_known(&mut statements, &mut revoked);
        let is_watching = *self.copy_check().borrow() != CopyCheck::Off;
        if is_watching && self.has_forgotten(&statements) {
            self.copy_check().send_replace(CopyCheck::Outdated);
            return Err(StatementError::Unkept);
        }
        let has_old_disk = self.has_old_disk(&statements);
        let find_sender = || self.roster().node_of(from).and_then(|node| self.roster().member(node));
        let known_sender = find_sender();
        let learnt = self.learn(statements);
        // The statements may have introduced the sender, or ended its key.
        let Some(sender) = known_sender.or_else(find_sender) else { return learnt };
        // Whatever becomes of statements: who is revoked is out.
        if !self.may_revoke(sender.node) {
            let is_of_other = |key: &PublicKey| self.roster().node_of(key) != Some(self.node());
            revoked.retain(|key| has_old_disk && is_of_other(key));
        }
        let heeded = self.revoke(&revoked);
        let moved = self.learn_addresses(addresses);
        // After the addresses, so that the move of a voter does not look like a new configuration.
        if sender.votes && !configuration.members.is_empty() {
            self.note_configuration(sender.node, configuration);
        }
        Ok(learnt? + heeded? + moved?)
    }
}

/// Whether the other end of a TLS connection has refused the key of this one as revoked.
fn is_revocation(error: &io::Error) -> bool {
    let error = error.get_ref().and_then(|error| error.downcast_ref::<rustls::Error>());
    matches!(error, Some(rustls::Error::AlertReceived(rustls::AlertDescription::CertificateRevoked)))
}
