//! The REST resource for the members of a replicated log.

use axum::extract::{Request, State};
use axum::response::Response;
use axum::routing::{get, post};
use seedbed_contract::{NodeId, Subject};
use seedbed_core_log::{Command, Group, GroupStatus, MachineSubject, MemberChange, Outcome};
use seedbed_transport::http::rest::schema::{self, Schemas, boolean, natural, nullable, object, reference};
use seedbed_transport::http::rest::{self, NO_REPLY, NODE_DOWN};
use seedbed_transport::http::{ApiState, Body, FromMember, Operation, Problem, Route, UNAUDITED};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::guard::{Margin, Removal};

type Answered = Result<Response, Problem>;

/// The path of both routes for a built-in protocol with a log, for clients without a registry.
///
/// [`ReplicatedLog::voters_path`](crate::hook::ReplicatedLog::voters_path) knows the path of every registered log.
#[must_use]
pub fn path_of(protocol: &str) -> &'static str {
    match protocol {
        "access" => "/api/v1/access/voters",
        "files" => "/api/v1/storage/voters",
        "cache" => "/api/v1/cache/voters",
        "services" => "/api/v1/calls/voters",
        "scheduler" => "/api/v1/hubs/voters",
        _ => "/api/v1/voters",
    }
}

/// The route that lists the members.
pub const fn list_route<P: Replicated<Owner>, Owner: 'static>(path: &'static str) -> Route<ApiState<P>> {
    Route {
        operation: Operation::read(
            path,
            "The members of the log, as its leader sees them.",
            &[(200, "The members.", Body::Json("LogMembers")), NODE_DOWN, NO_REPLY],
        ),
        handler: || get(list::<P, Owner>),
    }
}

/// The route that changes the members.
pub const fn change_route<P: Replicated<Owner>, Owner: 'static>(path: &'static str) -> Route<ApiState<P>> {
    Route {
        operation: Operation::write(
            "post",
            path,
            "Adds or removes a member of the log, or lets another one lead, while the cluster runs.",
            &[
                (200, "The change is made.", Body::Json("LogMembers")),
                (409, "Another change is under way, or too few voters would work.", Body::Problem),
                NODE_DOWN,
                (504, "The change has begun and not ended in time: ask for the members.", Body::Problem),
            ],
        )
        .taking(Body::Json("LogMemberChange"))
        .for_admins(),
        handler: || post(change::<P, Owner>),
    }
}

/// The schemas that both routes name.
pub fn schemas() -> Schemas {
    let member = [
        ("node", natural()),
        ("votes", boolean()),
        ("joining", schema::described(boolean(), "Whether it gets a vote once it has caught up.")),
        (
            "stored",
            schema::described(
                nullable("integer"),
                "The last entry of the log that it has on disk, if it answers the leader.",
            ),
        ),
    ];
    let members = [
        ("leader", natural()),
        ("term", natural()),
        ("committed", natural()),
        ("changing", boolean()),
        ("members", schema::list(reference("LogMember"))),
    ];
    let [add, add_learner, remove, lead] =
        ["add", "add_learner", "remove", "lead"].map(|name| (name, natural()));
    let force = schema::described(boolean(), "Takes a vote although the next failure would stop the log.");
    schema::named([
        ("LogMember", object(member, [])),
        ("LogMembers", object(members, [])),
        ("LogMemberChange", object([], [add, add_learner, remove, lead, ("force", force)])),
    ])
}

/// What to do with a member.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "snake_case")]
pub enum Change {
    /// It gets the log and a vote.
    Add(u32),
    /// It gets the log without a vote.
    AddLearner(u32),
    /// It is no longer a member.
    Remove(u32),
    /// It leads.
    Lead(u32),
}

/// A protocol with a replicated log.
///
/// `Owner` is any type of the crate that implements this. Rust demands one, because the protocol's type is of another crate.
pub trait Replicated<Owner>: Subject {
    /// The command for a change, or for the list of members.
    fn ask(change: Option<Change>) -> Self::Command;

    /// The members in the reply to that command.
    ///
    /// # Errors
    /// If the log has refused it.
    fn members(reply: Self::Reply) -> Result<Box<GroupStatus>, Problem>;
}

impl<M: MachineSubject> Replicated<()> for Group<M> {
    fn ask(change: Option<Change>) -> Self::Command {
        change.map_or(Command::Status, command)
    }

    fn members(reply: Self::Reply) -> Result<Box<GroupStatus>, Problem> {
        status(reply)
    }
}

/// The members in the outcome of a request to a log.
///
/// # Errors
/// If the log has refused it.
pub fn status<A>(outcome: Outcome<A>) -> Result<Box<GroupStatus>, Problem> {
    match outcome {
        Outcome::Status(status) => Ok(status),
        Outcome::Refused(refusal) => Err(refusal.into()),
        Outcome::Done { .. } => Err(Problem::unexpected_reply()),
    }
}

async fn answer<P: Replicated<Owner>, Owner: 'static>(api: &ApiState<P>, change: Option<Change>) -> Answered {
    let reply = match change {
        // The new voter must catch up first, and the log judges its progress.
        Some(Change::Add(_)) => api.ask_transfer(P::ask(change)).await?,
        _ => api.ask(P::ask(change)).await?,
    };
    Ok(rest::json(&described(&*P::members(reply)?)))
}

fn described(status: &GroupStatus) -> Value {
    let members: Vec<Value> = status
        .members
        .all()
        .into_iter()
        .map(|node| {
            let matched = status.matched.iter().find(|(other, _)| *other == node).map(|(_, index)| *index);
            json!({
                "node": node.0,
                "votes": status.members.is_voter(node),
                "joining": status.members.joining.contains(&node),
                "stored": matched,
            })
        })
        .collect();
    json!({
        "leader": status.leader.0,
        "term": status.term,
        "committed": status.committed,
        "changing": status.members.is_joint(),
        "members": members,
    })
}

async fn list<P: Replicated<Owner>, Owner: 'static>(State(api): State<ApiState<P>>) -> Answered {
    answer(&api, None).await
}

async fn change<P: Replicated<Owner>, Owner: 'static>(
    State(api): State<ApiState<P>>,
    request: Request,
) -> Answered {
    // A cloud has applied the guard to the whole change, of which this is one step.
    let is_step_of_cloud =
        request.extensions().get::<FromMember>().is_some() && request.headers().contains_key(UNAUDITED);
    let body = api.body(request, &["application/json"], api.body_max()).await?;
    let (change, margin) = parse_change(&body.bytes).map_err(|error| {
        Problem::bad_request(format!(
            "the request body is invalid: {error}; expected one of {{\"add\": 3}}, {{\"add_learner\": 3}}, \
             {{\"remove\": 3}} and {{\"lead\": 3}}"
        ))
    })?;
    if let Change::Remove(node) | Change::AddLearner(node) = change
        && !is_step_of_cloud
    {
        check_removal(&api, NodeId(node), margin).await?;
    }
    answer(&api, Some(change)).await
}

fn parse_change(body: &[u8]) -> serde_json::Result<(Change, Margin)> {
    let mut fields: serde_json::Map<String, Value> = serde_json::from_slice(body)?;
    let is_forced = fields.remove("force").map_or(Ok(false), serde_json::from_value)?;
    Ok((serde_json::from_value(fields.into())?, if is_forced { Margin::Waived } else { Margin::Needed }))
}

/// Refuses to take the vote of a node if the log would suffer.
async fn check_removal<P: Replicated<Owner>, Owner: 'static>(
    api: &ApiState<P>,
    node: NodeId,
    margin: Margin,
) -> Result<(), Problem> {
    // Unlike a list, a change without effect waits for one that is under way, and fails if the protocol allows none.
    let status = P::members(api.ask(P::ask(Some(Change::Remove(u32::MAX)))).await?)?;
    let voters = &status.members.voters;
    if !voters.contains(&node) {
        return Ok(());
    }
    let works = |voter: &NodeId| status.matched.iter().any(|(member, _)| member == voter);
    let removal = Removal {
        node: &node.to_string(),
        works: works(&node),
        log: "the log",
        voters: voters.len(),
        working: voters.iter().filter(|voter| works(voter)).count(),
        remedy: "add",
    };
    removal.check(margin)
}

/// The command for a log that makes this change.
pub const fn command<E, Q>(change: Change) -> Command<E, Q> {
    match change {
        Change::Add(node) => Command::Members(MemberChange::Add(NodeId(node))),
        Change::AddLearner(node) => Command::Members(MemberChange::AddLearner(NodeId(node))),
        Change::Remove(node) => Command::Members(MemberChange::Remove(NodeId(node))),
        Change::Lead(node) => Command::Transfer(NodeId(node)),
    }
}
