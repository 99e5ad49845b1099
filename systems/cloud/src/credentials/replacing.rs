//! One replacement of the token, as the node that coordinates it makes it.
//!
//! It has the two phases of Paxos. A majority of the voters first promises a new generation, and then stores the record. So of
//! two replacements at once, at most one succeeds with the same old token, and an interrupted one never undoes a later one.

use axum::http::StatusCode;
use seedbed_contract::NodeId;
use seedbed_real::deploy::certificates::CA_FILE;
use seedbed_transport::http::{AuditRecord, Caller, Problem};
use serde::{Deserialize, Serialize};

use super::authority::{generate, seal};
use super::exchange::{PeerRequest, PeerResponse, Responses};
use super::record::{Generation, NewSecret, Record, fingerprint, random_secret};
use crate::files::members_secret;
use crate::node::{CloudNode, failed, unavailable};

/// The client draws the token, so it has it even if the response is lost.
#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Replacement {
    pub(crate) token: String,
    /// Whether to replace the secret, too.
    #[serde(default)]
    pub(crate) secret: bool,
}

/// The outcome, with nodes by their names.
#[derive(Default, Deserialize, Serialize)]
pub(crate) struct Replaced {
    pub(crate) reached: Vec<String>,
    pub(crate) unreached: Vec<String>,
    /// The nodes that have the new token only in memory, each with the reason.
    pub(crate) unsaved: Vec<String>,
    pub(crate) has_users: bool,
    /// Whether `ca.pem` has gained an authority, because the key of the old one was lost.
    pub(crate) has_new_authority: bool,
}

/// Who wants a replacement.
pub(super) enum Origin {
    Request(Caller),
    EditedFile,
}

/// Sets of nodes, of each of which a replacement needs a majority.
struct Quorum(Vec<Vec<NodeId>>);

impl Quorum {
    fn is_met(&self, responses: &Responses, counts: impl Fn(&PeerResponse) -> bool) -> bool {
        let agrees = |node: &&NodeId| responses.get(*node).is_some_and(|it| it.as_ref().is_ok_and(&counts));
        self.0.iter().all(|voters| 2 * voters.iter().filter(agrees).count() > voters.len())
    }
}

/// The outcome of the first phase.
struct Prepared {
    generation: Generation,
    quorum: Quorum,
    promises: Responses,
}

fn refused(detail: impl Into<String>) -> Problem {
    Problem::new(StatusCode::CONFLICT, detail)
}

fn overtaken() -> Problem {
    unavailable("another replacement of the token is in progress")
}

impl CloudNode {
    pub(super) async fn replace_token(
        &self,
        request: Replacement,
        origin: Origin,
    ) -> Result<Replaced, Problem> {
        let _turn = self.credentials.turn.lock().await;
        let has_users = members_secret(&self.site.plan.file).is_some();
        if request.secret && !has_users {
            return Err(refused(
                "this cloud has no users, so it has no secret to replace: leave out --secret",
            ));
        }
        let Prepared { generation, quorum, promises } = self.prepare_replacement().await?;
        let base = self.credentials.record();
        // The promises may have brought a replacement that has ended the right to this one.
        match &origin {
            Origin::Request(caller) => drop(caller.confirmed().await?),
            Origin::EditedFile if self.credentials.edited_token().is_none() => return Err(overtaken()),
            Origin::EditedFile => {}
        }
        if base.is_withdrawn(&request.token) {
            return Err(refused("this token was withdrawn before: choose a new one"));
        }
        let is_repetition = base.token.as_ref() == Some(&request.token);
        let mut record = base.clone();
        record.generation = generation;
        record.token = Some(request.token.clone());
        if request.secret && !base.has_secret_of(&request.token) {
            record.secret = Some(self.new_secret(&request.token, &base, &promises).map_err(failed)?);
            // The keys go first. After a crash, no list of users then shows keys that do not work.
            self.remove_user_keys().await.map_err(Problem::after_write)?;
        }
        withdraw_earlier(&mut record, &promises);
        let trusted = |record: &Record| record.secret.as_ref().and_then(|secret| secret.trusted.clone());
        let has_new_authority = trusted(&record) != trusted(&base);
        if !is_repetition || record.secret != base.secret {
            self.record(audit_record(&request, &origin));
        }
        self.credentials.adopt(record);
        let responses = self.sync_credentials_with_all(self.members_with_keys()).await;
        let acknowledges = |it: &PeerResponse| {
            it.update.record.generation == generation && it.promised == generation && it.save_error.is_none()
        };
        if !quorum.is_met(&responses, acknowledges) {
            return Err(Problem::new(
                StatusCode::GATEWAY_TIMEOUT,
                "no majority has confirmed the new token yet",
            ));
        }
        if request.secret {
            // Keys that were added meanwhile may have the old secret.
            self.remove_user_keys().await.map_err(Problem::after_write)?;
        }
        Ok(Replaced { has_users, has_new_authority, ..self.outcome_of(&responses) })
    }

    fn members_with_keys(&self) -> Vec<NodeId> {
        self.site.roster_service.others().into_iter().chain([self.me()]).collect()
    }

    async fn token_quorum(&self) -> Result<Quorum, Problem> {
        let overview = self.overview().await;
        if overview.services.is_empty() {
            return Ok(Quorum(vec![self.members_with_keys()]));
        }
        // A service that is down everywhere must not prevent a withdrawal.
        let mut sets: Vec<_> = overview.services.into_iter().map(|service| service.voters).collect();
        sets.retain(|voters| !voters.is_empty());
        if sets.is_empty() {
            return Err(unavailable("a new token needs a majority of the voters, and none of them answers"));
        }
        Ok(Quorum(sets))
    }

    async fn prepare_replacement(&self) -> Result<Prepared, Problem> {
        let states = self.sync_credentials_with_all(self.members_with_keys()).await;
        let quorum = self.token_quorum().await?;
        self.require_majority(&quorum, &states)?;
        let latest = states.values().flatten().map(|state| state.promised).max().unwrap_or_default();
        let generation = latest.next(self.me());
        let reached = states.iter().filter(|(_, state)| state.is_ok()).map(|(node, _)| *node).collect();
        let promises = self.request_credentials(reached, &PeerRequest::Promise(generation)).await;
        self.require_majority(&quorum, &promises)?;
        if promises.values().flatten().any(|promise| promise.promised != generation) {
            return Err(overtaken());
        }
        Ok(Prepared { generation, quorum, promises })
    }

    fn require_majority(&self, quorum: &Quorum, responses: &Responses) -> Result<(), Problem> {
        if quorum.is_met(responses, |response| response.save_error.is_none()) {
            return Ok(());
        }
        let Replaced { unreached, unsaved, .. } = self.outcome_of(responses);
        let reasons: Vec<_> =
            unreached.iter().map(|name| format!("{name} does not answer")).chain(unsaved).collect();
        Err(refused(format!("a majority of the voters must store a new token, but {}", reasons.join("; "))))
    }

    fn outcome_of(&self, responses: &Responses) -> Replaced {
        let mut outcome = Replaced::default();
        for (node, response) in responses {
            let name = self.name_of(*node);
            match response {
                Ok(response) => {
                    outcome
                        .unsaved
                        .extend(response.save_error.iter().map(|error| format!("{name}: {error}")));
                    outcome.reached.push(name);
                }
                Err(_) => outcome.unreached.push(name),
            }
        }
        outcome.reached.sort();
        outcome.unreached.sort();
        outcome
    }

    /// Draws a secret, and seals the key of the authority with it. Any node that can still open that key supplies it.
    fn new_secret(&self, token: &str, base: &Record, promises: &Responses) -> anyhow::Result<NewSecret> {
        let all = || promises.values().flatten().map(|promise| &promise.current);
        let latest = all().filter(|it| it.authority.is_some()).max_by_key(|it| it.generation);
        let mut authority = latest.and_then(|it| it.open_authority());
        let mut trusted = base.secret.as_ref().and_then(|secret| secret.trusted.clone());
        if authority.is_none() && all().any(|it| it.has_lost_authority) {
            // The machines keep their certificates, so that no client is locked out.
            let new = generate()?;
            let old = self.credentials.folder.read(CA_FILE)?;
            let certificate = new.certificate(&self.site.plan.file.cluster)?;
            trusted = old.map(|old| format!("{old}\n{certificate}"));
            authority = Some(new);
        }
        let text = random_secret()?;
        let authority = authority.map(|authority| seal(&authority, &text)).transpose()?;
        Ok(NewSecret { text, authority, trusted, drawn_with: fingerprint(token) })
    }
}

/// Before the first replacement, each node may have a token and a secret of its own.
fn withdraw_earlier(record: &mut Record, promises: &Responses) {
    for promise in promises.values().flatten() {
        if let Some(token) = &promise.current.token {
            record.withdraw(token);
        }
        if let Some(secret) = &promise.current.secret
            && record.secret.is_some()
        {
            record.withdraw(secret);
        }
    }
}

fn audit_record(request: &Replacement, origin: &Origin) -> AuditRecord {
    let action = match origin {
        Origin::EditedFile => "new-token from an edited token file",
        Origin::Request(_) if request.secret => "new-token --secret, which removes the keys of all users",
        Origin::Request(_) => "new-token",
    };
    AuditRecord { user: None, action: action.into(), detail: String::new(), status: StatusCode::OK }
}
