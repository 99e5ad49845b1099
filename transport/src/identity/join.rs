//! How a machine joins a running cluster with one pasted line.
//!
//! It dials the node that issued its token, with the key that will be its own, accepts no other server than
//! the one that the token names, and speaks [`ALPN_JOIN`] only. It sends one frame and gets one:
//!
//! ```text
//! length u32 | Request         proof = HMAC(secret of the token, exporter of the connection || its key)
//! length u32 | Ok(Welcome) or Err(JoinDeniedError) | whether the server is retired
//! ```
//! The proof is worth nothing on another connection or for another key. Lengths are little-endian, bodies
//! postcard.

use std::io;
use std::time::Duration;

use rustls::ConnectionCommon;
use seedbed_contract::NodeId;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::server::TlsStream;

use super::frames::{ProgressDeadline, read_frame, write_frame};
use super::token::Grant;
use super::{
    ALPN_JOIN, Member, PublicKey, RosterService, SecretKey, SignedStatement, StatementError, Token, Trust,
    dialling, nobody,
};

/// The longest frame that a joiner may send, without its length.
pub const REQUEST_MAX: usize = 1 << 10;
/// The time in which that frame must have come. The answer has as long, besides the time of its bytes.
pub const REQUEST_TIME: Duration = Duration::from_secs(5);
/// The longest answer.
const ANSWER_MAX: usize = 4 << 20;
/// How long a joiner waits for each step of the server's.
const PATIENCE: Duration = Duration::from_secs(10);
const EXPORTER: &[u8] = b"EXPORTER-seedbed-join-1";

/// What a joiner says.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(super) struct Request {
    /// Its token, without the secret.
    pub(super) grant: Grant,
    /// Where it will listen.
    pub(super) listen: String,
    pub(super) proof: [u8; 32],
}

/// What the server says.
#[derive(Debug, Deserialize, Serialize)]
struct Response {
    outcome: Result<Welcome, JoinDeniedError>,
    /// Whether its own key is revoked, so that it admits nobody.
    is_retired: bool,
}

/// What a new member gets to know.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Welcome {
    /// What it is called from now on.
    pub node: NodeId,
    /// The members as the server's configuration has them.
    pub members: Vec<Member>,
    /// What was said of members since, its own admission included.
    pub statements: Vec<SignedStatement>,
    /// Keys that were revoked.
    pub revoked: Vec<PublicKey>,
    /// What else it needs to know.
    pub settings: String,
}

/// Why a joiner is not let in.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize, thiserror::Error)]
pub enum JoinDeniedError {
    /// The token is for another cluster.
    #[error("the token is for another cluster")]
    OtherCluster,
    /// Its time is over.
    #[error("the token has expired")]
    Expired,
    /// It was altered, or this node did not issue it with the key that it has now.
    #[error("this node did not issue the token, or it was altered")]
    Forged,
    /// Somebody has joined with it.
    #[error("the token has been used")]
    Used,
    /// The key is a member's or was revoked, or the name that it leads to is taken: another key will do.
    #[error(
        "the key, or the node number derived from it, is already in use: remove the key file, and join again"
    )]
    Taken,
    /// There is no room for more members or tokens.
    #[error("the cluster already has the maximum number of members")]
    Full,
    /// The request makes no sense.
    #[error("the request is invalid")]
    Malformed,
    /// The server could not keep what it would have promised.
    #[error("the node could not save the admission to disk")]
    Failed,
}

impl From<StatementError> for JoinDeniedError {
    fn from(refused: StatementError) -> Self {
        match refused {
            StatementError::Taken | StatementError::Old => Self::Taken,
            StatementError::Full => Self::Full,
            StatementError::Stranger | StatementError::Forged | StatementError::Unkept => Self::Failed,
        }
    }
}

/// Why joining failed.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    /// The server said no.
    #[error("refused: {0}")]
    Denied(#[from] JoinDeniedError),
    /// The connection failed. That a server has another key than the token says shows here, too.
    #[error("{0}")]
    Failed(#[from] io::Error),
}

/// Joins: `listen` is where others will find this machine.
///
/// # Errors
/// If the server cannot be reached, is not the one that the token names, or says no.
pub async fn join(token: &Token, key: &SecretKey, listen: &str) -> Result<Welcome, JoinError> {
    let trust = Trust::Keys([token.server].into());
    let config = dialling(key, trust, ALPN_JOIN).map_err(io::Error::other)?;
    let connect = async {
        let stream = TcpStream::connect(&token.address).await.map_err(|error| with_advice(&error))?;
        let connected = TlsConnector::from(config).connect(nobody(), stream).await;
        connected.map_err(|error| match error.kind() {
            // What TLS has to say comes as this.
            io::ErrorKind::InvalidData => io::Error::other(format!(
                "cannot connect to the member that issued the token ({error}): check that it runs. If its key has \
                 changed since, create a new token"
            )),
            _ => error,
        })
    };
    let mut stream =
        timeout(PATIENCE, connect).await.map_err(|_| with_advice(&io::ErrorKind::TimedOut.into()))??;
    let proof = token.proof(&exporter(stream.get_ref().1)?, &key.public());
    let request = Request { grant: token.grant.clone(), listen: listen.into(), proof };
    let mut deadline = ProgressDeadline::after(PATIENCE);
    write_frame(&mut stream, &request, REQUEST_MAX, &mut deadline).await?;
    let response: Response = read_frame(&mut stream, ANSWER_MAX, &mut deadline).await?;
    response.into_result()
}

/// For a member that cannot be dialled. A joiner has no link over which it could ask for a callback.
fn with_advice(error: &io::Error) -> io::Error {
    let advice =
        "check that this member runs. If it is behind NAT or a firewall, join through another member";
    io::Error::new(error.kind(), format!("{error}: {advice}"))
}

impl Response {
    fn into_result(self) -> Result<Welcome, JoinError> {
        match self.outcome {
            Err(JoinDeniedError::Failed) if self.is_retired => Err(JoinError::Failed(io::Error::other(
                "refused: the inviting node is retired, and its key is revoked: get an invitation from another member",
            ))),
            outcome => Ok(outcome?),
        }
    }
}

impl RosterService {
    /// Hears what a joiner has to say, within [`REQUEST_TIME`], answers, and hangs up. Says who has become a
    /// member.
    pub(super) async fn welcome<IO: AsyncRead + AsyncWrite + Unpin>(
        &self,
        joiner: PublicKey,
        stream: &mut TlsStream<IO>,
    ) -> Result<NodeId, JoinError> {
        let exporter = exporter(stream.get_ref().1)?;
        // The joiner is still a stranger, so its progress earns it no time.
        let read = timeout(
            REQUEST_TIME,
            read_frame::<Request>(stream, REQUEST_MAX, &mut ProgressDeadline::after(REQUEST_TIME)),
        )
        .await;
        let answer = match read.map_err(io::Error::from)? {
            Ok(request) => {
                let service = self.clone();
                let admit = move || service.admit(joiner, request, &exporter);
                tokio::task::spawn_blocking(admit).await.unwrap_or(Err(JoinDeniedError::Failed))
            }
            Err(error) if error.kind() == io::ErrorKind::InvalidData => Err(JoinDeniedError::Malformed),
            Err(error) => return Err(error.into()),
        };
        let response = Response { outcome: answer, is_retired: self.refusal().is_some() };
        let mut deadline = ProgressDeadline::after(REQUEST_TIME);
        // Who has been let in is a member, whether it has heard the answer or not.
        if write_frame(stream, &response, ANSWER_MAX, &mut deadline).await.is_ok() {
            let _ = deadline.limit(stream.shutdown()).await;
        }
        Ok(response.into_result()?.node)
    }
}

fn exporter<Data>(connection: &ConnectionCommon<Data>) -> io::Result<[u8; 32]> {
    connection.export_keying_material([0; 32], EXPORTER, None).map_err(io::Error::other)
}
