//! Strangers are refused, over real sockets.

mod fixture;
mod handshake;
mod join;
mod key_files;
mod rotation;
