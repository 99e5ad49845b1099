//! Reports as their readers meet them, from tables to pages and charts.

mod agreement;
mod charts;
mod compare;
mod compute;
mod fixture;
mod layout;
mod opening;
mod render;
mod statistics;
mod winners;
