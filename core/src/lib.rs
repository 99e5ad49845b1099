//! The contract between protocols and their drivers, and all protocols.

pub mod access;
pub mod cache;
pub mod chunks;
pub mod contract;
pub mod distri;
pub mod distribution;
pub mod districloud;
pub mod edges;
pub mod election;
pub mod history;
pub mod kv;
pub mod mesh;
pub mod objects;
pub mod ordered;
pub mod replication;
pub mod scheduler;
pub mod services;
pub mod settings;
pub mod swim;
pub mod sync;
pub mod table;
