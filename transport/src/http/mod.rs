//! The HTTP API of a node: its status, its events, its metrics, and the commands of its protocol.
//!
//! Reads are open on loopback, where the server listens by default. Requests that change state need the bearer token. A
//! server that listens elsewhere needs the token for reads, too; only `/`, `/healthz` and `/readyz`, which tell nothing of the node, do without.
//! A request must be addressed to an IP address, to `localhost` or to a name from the settings, so that a page of
//! someone else's cannot reach it through a name of its own (DNS rebinding). Pages of other origins can use it if the settings
//! name their origins. As soon as they do, or name other hosts, reads need the token on loopback, too. All that waits
//! has a bound: see [`HttpLimits`].
//!
//! A [`Cloud`] may have users. Then every request needs the token or the key of a user, whose grants must cover its [`Scope`].

pub mod admission;
mod app;
mod app_state;
mod audit;
mod caller;
pub mod clocks;
mod cloud;
pub mod conditions;
mod cors;
mod credentials;
mod error;
pub mod events;
mod figure;
mod guard;
pub mod health;
mod history;
pub mod hosted_node;
mod inside;
mod keys;
mod lanes;
mod linger;
mod metrics;
mod node;
mod open_connections;
mod openapi;
pub mod pace;
mod page;
mod problem;
pub mod process;
pub(crate) mod resources;
pub mod rest;
mod route;
mod routes;
mod server;
mod settings;
mod stop;
mod stream;
pub mod summary;
mod testing;
pub(crate) mod tls;
pub mod users;
pub mod verdict;
mod withdrawal;
mod write_timeout;

pub use axum;

pub use app_state::{AppState, Payload};
pub use audit::{AuditRecord, UNAUDITED};
pub use caller::{CLUSTER, Caller};
pub use cloud::Cloud;
pub use credentials::{S3Credentials, USER_SECRET, s3_credentials, token_of};
pub use error::NodeError;
pub use figure::{Figure, FigureKind};
pub use futures_util::future::BoxFuture;
pub use health::{Health, Stall};
pub use hosted_node::{About, HostedNode, TypedApi, typed_api};
pub use inside::{CLOUD_ROUTES, Extension, ExtraRoute, FromMember, Inside};
pub use keys::{
    Keys, MemberList, MemberStatus, OVERLAP, RevokeRequest, RevokeResponse, RotateRequest, RotateResponse,
};
pub use lanes::{LaneStatus, Lanes};
pub use node::{Cut, DiskStatus, Faults, LinkStatus, Node, ServiceStatus, Status, Way};
pub use open_connections::Connection;
pub use problem::Problem;
pub use resources::{ApiState, Resources, Routes};
pub use route::{Access, Answer, Body, Operation, Parameter, Place, Route, Scope};
pub use server::{HttpServer, HttpServerError};
pub use settings::{HttpLimits, Settings, TOKEN_MIN, Token};
pub use tls::{Certificate, CertificateError};
pub use write_timeout::WriteTimeout;
