//! The command as a user meets it, from its arguments to the files it leaves.

mod budgets;
mod cases;
mod catalogue;
mod claims;
mod coins;
mod defaults;
mod diff;
mod docs;
mod embedded;
mod experiment;
mod explore;
mod figures;
mod first_screen;
mod fixture;
mod golden;
#[cfg(feature = "real")]
mod http;
mod hunt;
mod inputs;
mod job_tables;
mod judge;
#[cfg(feature = "real")]
mod keys;
mod library;
mod metric_names;
mod no_effect;
mod packages;
mod pieces;
mod portable;
mod readers;
mod recipes;
#[cfg(feature = "real")]
mod recorded;
mod released;
mod requests;
mod results;
mod reuse;
mod scheduling;
#[cfg(feature = "real")]
#[path = "../support/slow_motion.rs"]
mod slow_motion;
mod spreadsheets;
mod streams;
mod suggestions;
mod textbook;
mod verdicts;
#[cfg(feature = "real")]
mod whatif;
mod workload_keys;
mod wrong_input;
