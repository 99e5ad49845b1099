//! Strangers are refused, over real sockets.

#![cfg(unix)]

mod fixture;
mod handshake;
mod join;
mod key_files;
mod rotation;
