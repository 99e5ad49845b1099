//! Who is who: keys, the roster of members, and the handshake in which strangers are refused.
//!
//! A node's identity is its ed25519 key. Which keys are whose stands in the [`Roster`], which links ask in every
//! handshake, and which tells them when a live connection must end.

mod acceptor;
pub(crate) mod addresses;
mod base32;
pub(crate) mod callback;
pub mod frames;
mod introduction;
mod join;
mod key;
pub mod member_link;
mod membership_exchange;
mod roster;
pub mod roster_service;
mod spreading;
mod statement;
mod tls;
mod token;

pub use acceptor::{AcceptedConnection, PeerAcceptor};
pub use addresses::AddressBook;
pub use join::{JoinDeniedError, JoinError, REQUEST_MAX, REQUEST_TIME, Welcome, join};
pub use key::{KeyFileError, KeyParseError, PublicKey, SecretKey};
pub use membership_exchange::{Caller, Configuration, ExchangeOutcome, MembershipExchange};
pub use roster::{ADDRESS_MAX, Changes, KEYS_MAX, MEMBERS_MAX, Member, Roster, RosterError, Validity};
pub use roster_service::{Node, RosterService, RosterServiceError, SETTINGS_MAX, remember};
pub use statement::{FIRST_JOINED, SignedStatement, Statement, StatementError, node_for};
pub use tls::{
    ALPN_API, ALPN_JOIN, ALPN_PEER, ALPN_ROSTER, Trust, client_config, dialling, nobody, peer_key, serving,
};
pub use token::{CLUSTER_MAX, Grant, LIFETIME_MAX, Token, TokenId, TokenParseError};
