//! Real processes: a cluster as a user starts it, killed, cut apart, stopped and started again.

mod cache;
mod cloud;
mod command;
mod documents;
mod elections;
mod files;
mod fixture;
mod hub_mishaps;
mod hubs;
mod join;
mod keys;
mod kv;
mod kv_mishaps;
mod log_upgrades;
mod lost_disks;
mod mishaps;
mod node;
mod requests;
mod services;
mod shares;
mod tasks;
mod tls;
mod transfers;
mod upgrades;
mod users;
