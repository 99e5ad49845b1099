//! The kernel's golden digests, for `.ci/run release`. Here they share the libraries of this small program, while the
//! package of the quick tests would also build all cores and the real transport.

// The other tests of the kernel use the rest of these two modules.
#[allow(dead_code)]
#[path = "../../../../tests/quick/kernel/busy.rs"]
mod busy;
#[allow(dead_code)]
#[path = "../../../../tests/quick/kernel/puppet.rs"]
mod puppet;

#[path = "../../../../tests/quick/kernel/golden.rs"]
mod golden;
