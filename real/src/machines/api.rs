//! The command's requests to the API of one life of a node: commands, faults, and questions for its role.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::mpsc::Sender;
use std::time::{Duration, Instant};

use http_body_util::BodyExt;
use seedbed_client::http::{Connections, Method, Request, Trust};
use seedbed_client::{Bytes, Error};
use seedbed_contract::{CommandId, Life, NodeId};
use serde_json::{Value, json};
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::folders::Access;
use super::launcher::News;
use crate::deploy::Address;

/// The pause before another attempt to reach a node that is starting.
const RETRY: Duration = Duration::from_millis(2);
/// The pause between two questions for a role.
const POLL: Duration = Duration::from_millis(25);
/// The time between two looks at a node's CPU time.
const WORK_EVERY: Duration = Duration::from_secs(1);
/// The connections that are kept open for commands, whose latency would otherwise include the handshakes.
const WARM_CONNECTIONS: usize = 8;
/// A client closes a connection that is idle for a little longer.
const WARM_EVERY: Duration = Duration::from_secs(4);
/// With more open commands, the API of a node turns further ones away.
const OPEN_MAX: usize = 256;
/// Only commands have a timeout. A paused node answers other requests when it continues.
const FOR_EVER: Duration = Duration::from_secs(86_400);

/// What has come of a request.
pub(super) enum Answer {
    /// A command has left so long after its time.
    Left(Duration),
    Reply(CommandId, Value, Instant),
    /// A command has certainly not reached the protocol.
    Refused {
        id: CommandId,
        at: Instant,
        is_overloaded: bool,
    },
    Status {
        life: Life,
        role: String,
        has_written: bool,
    },
    /// Since the last such answer, the process has used this CPU time for this many steps.
    Work(Duration, u64),
    /// The node cannot take this request at all.
    Invalid(String),
}

/// The faults of one node that its API applies.
#[derive(Clone, Default, PartialEq)]
pub(super) struct Faults {
    /// The peers to which nothing passes.
    pub(super) cut: BTreeSet<NodeId>,
    /// The sum of all jumps of its wall clock.
    pub(super) jump_ms: i64,
    pub(super) is_full: bool,
}

/// The API of one life. Dropping it tells its tasks that the life is over.
pub(super) struct LifeApi {
    client: Arc<Client>,
    timeout: Duration,
    /// Each open command holds a clone.
    open: Arc<()>,
    faults: watch::Sender<Faults>,
    runtime: Handle,
}

struct Client {
    node: NodeId,
    /// Each life has its own, so that no request takes a connection to an earlier one.
    connections: Connections,
    base: String,
    authorization: String,
    faults: watch::Receiver<Faults>,
    tell: Sender<News>,
}

impl LifeApi {
    /// The life starts with the cuts of `faults`, and gets the others as soon as it answers.
    pub(super) fn begin(
        (node, life): (NodeId, Life),
        address: &Address,
        access: &Access,
        faults: Faults,
        runtime: &Handle,
        tell: Sender<News>,
    ) -> Self {
        let applied = Faults { cut: faults.cut.clone(), ..Faults::default() };
        let (faults, wanted) = watch::channel(faults);
        // Commands have connections of their own, so that they wait for no other request.
        let [client, control] = [(); 2].map(|()| {
            let connections = Connections::new(Trust::Roots(vec![access.certificate.clone()]));
            Arc::new(Client {
                node,
                connections: connections.expect("only the roots of the system can be missing"),
                base: format!("https://{address}"),
                authorization: format!("Bearer {}", access.token),
                faults: wanted.clone(),
                tell: tell.clone(),
            })
        });
        runtime.spawn(Arc::clone(&control).apply_faults(applied));
        runtime.spawn(Arc::clone(&control).follow_status(life));
        runtime.spawn(control.keep_warm(2));
        runtime.spawn(Arc::clone(&client).keep_warm(if access.timeout.is_zero() {
            0
        } else {
            WARM_CONNECTIONS
        }));
        Self { client, timeout: access.timeout, open: Arc::default(), faults, runtime: runtime.clone() }
    }

    pub(super) fn set_faults(&self, faults: Faults) {
        self.faults.send_replace(faults);
    }

    pub(super) fn command(&self, id: CommandId, command: &Value, due: Instant) {
        let (client, body) = (Arc::clone(&self.client), Bytes::from(command.to_string()));
        let (limit, open) = (self.timeout, Arc::clone(&self.open));
        self.runtime.spawn(async move {
            client.tell(Answer::Left(due.elapsed()));
            let is_overloaded = Arc::strong_count(&open) > OPEN_MAX;
            let answer = timeout(limit, client.ask(Method::POST, "/api/v1/commands", body)).await;
            let at = Instant::now();
            client.tell(match answer {
                Ok(Ok((200, reply))) => Answer::Reply(id, parsed(&reply), at),
                Ok(Ok((400..500, problem))) => Answer::Invalid(parsed(&problem)["detail"].to_string()),
                Ok(Ok((503, _))) => Answer::Refused { id, at, is_overloaded },
                Ok(Err(Error::Unreachable(_))) => Answer::Refused { id, at, is_overloaded: false },
                // Like a simulated crash, a connection that breaks is silence. The client's own timeout ends the wait.
                Ok(_) | Err(_) => return,
            });
        });
    }
}

impl Client {
    fn tell(&self, answer: Answer) {
        // The run may be over.
        let _ = self.tell.send(News::Api(self.node, answer));
    }

    fn is_over(&self) -> bool {
        self.faults.has_changed().is_err()
    }

    /// The status and the body of the answer. A request that has not reached the node is repeated as long as the life lasts.
    async fn ask(&self, method: Method, path: &str, body: Bytes) -> Result<(u16, Bytes), Error> {
        while !self.is_over() {
            let request = Request::builder().method(&method).uri(format!("{}{path}", self.base));
            let request = request
                .header("authorization", &self.authorization)
                .header("content-type", "application/json");
            let request = request.body(body.clone()).expect("the address and the token were checked");
            match self.connections.send(request, FOR_EVER).await {
                Err(Error::Unreachable(_)) => sleep(RETRY).await,
                Err(error) => return Err(error),
                Ok(response) => {
                    let status = response.status().as_u16();
                    let body =
                        response.collect().await.map_err(|error| Error::NoAnswer(error.to_string()))?;
                    return Ok((status, body.to_bytes()));
                }
            }
        }
        Err(Error::Unreachable("the life is over".into()))
    }

    async fn keep_warm(self: Arc<Self>, connections: usize) {
        while !self.is_over() {
            let mut requests = JoinSet::new();
            for client in std::iter::repeat_n(Arc::clone(&self), connections) {
                requests.spawn(async move { client.ask(Method::GET, "/healthz", Bytes::new()).await });
            }
            requests.join_all().await;
            sleep(WARM_EVERY).await;
        }
    }

    async fn follow_status(self: Arc<Self>, life: Life) {
        // The CPU time and the steps at the last look, and when that was.
        let mut work: Option<(Duration, u64, Instant)> = None;
        while !self.is_over() {
            if let Ok((200, status)) = self.ask(Method::GET, "/api/v1/status", Bytes::new()).await {
                let status = parsed(&status);
                let role = status["role"].as_str().unwrap_or_default().into();
                self.tell(Answer::Status { life, role, has_written: status["disk"]["written"] != 0 });
                if work.is_none_or(|(.., at)| at.elapsed() > WORK_EVERY)
                    && let Some((cpu, steps)) = self.cpu_time().await.zip(status["steps"].as_u64())
                    && let Some((cpu_before, steps_before, _)) = work.replace((cpu, steps, Instant::now()))
                {
                    self.tell(Answer::Work(
                        cpu.saturating_sub(cpu_before),
                        steps.saturating_sub(steps_before),
                    ));
                }
            }
            sleep(POLL).await;
        }
    }

    async fn cpu_time(&self) -> Option<Duration> {
        let (_, metrics) = self.ask(Method::GET, "/metrics", Bytes::new()).await.ok()?;
        let line = str::from_utf8(&metrics)
            .ok()?
            .lines()
            .find(|line| line.starts_with("process_cpu_seconds_total"))?;
        Duration::try_from_secs_f64(line.rsplit(' ').next()?.parse().ok()?).ok()
    }

    async fn apply_faults(self: Arc<Self>, mut applied: Faults) {
        let (mut faults, mut is_sure) = (self.faults.clone(), true);
        while let Ok(wanted) =
            faults.wait_for(|wanted| !is_sure || *wanted != applied).await.map(|it| it.clone())
        {
            let way = |peer: &NodeId| json!({ "peer": peer, "way": "to" });
            let change = json!({
                "cut": wanted.cut.iter().map(way).collect::<Value>(),
                "heal": applied.cut.difference(&wanted.cut).map(way).collect::<Value>(),
                "clock_jump_ms": wanted.jump_ms - applied.jump_ms,
                "disk_full": wanted.is_full,
            });
            match self.ask(Method::POST, "/api/v1/faults", change.to_string().into()).await {
                Ok((200, _)) => (applied, is_sure) = (wanted, true),
                _ if self.is_over() => return,
                Ok((400..500, problem)) => {
                    return self.tell(Answer::Invalid(parsed(&problem)["detail"].to_string()));
                }
                // The node may have applied the request. Cuts can be repeated, but a jump must not happen twice.
                Ok(_) | Err(_) => {
                    (applied, is_sure) = (Faults { cut: &applied.cut | &wanted.cut, ..wanted }, false);
                    sleep(RETRY).await;
                }
            }
        }
    }
}

fn parsed(body: &[u8]) -> Value {
    serde_json::from_slice(body).unwrap_or_default()
}
