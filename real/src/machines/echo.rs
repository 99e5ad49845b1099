//! Measures round trips before a run. Until its first start, a node answers each byte on its two ports with its own number.
//!
//! This takes the same path as the later traffic, also through a relay. So it finds wrong addresses and firewalls, too, which would
//! otherwise look like a partition.

use std::io::{Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::time::{Duration, Instant};

use anyhow::{Context, Error, Result, ensure};
use seedbed_contract::NodeId;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio::runtime::{Builder, Runtime};

use crate::deploy::Address;

const SAMPLES: usize = 8;
/// How long a connection or an answer may take.
const PATIENCE: Duration = Duration::from_secs(3);

/// Answers until it is dropped.
pub(super) struct Echo(#[expect(dead_code, reason = "it owns the sockets")] Runtime);

impl Echo {
    pub(super) fn listen(me: NodeId, addresses: [&Address; 2]) -> Result<Self> {
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_io().build()?;
        for address in addresses {
            let listener = runtime.block_on(TcpListener::bind(address.to_string()));
            let listener = listener.with_context(|| format!("cannot listen on {address}"))?;
            runtime.spawn(async move {
                while let Ok((mut stream, _)) = listener.accept().await {
                    tokio::spawn(async move {
                        while stream.read_u8().await.is_ok() && stream.write_u8(me.0 as u8).await.is_ok() {}
                    });
                }
            });
        }
        Ok(Self(runtime))
    }
}

/// The shortest round trip to each of these nodes, or the first one that does not answer.
pub(super) fn round_trips(nodes: &[(NodeId, String)]) -> Result<Vec<Duration>, (NodeId, Error)> {
    std::thread::scope(|scope| {
        let threads: Vec<_> = nodes
            .iter()
            .map(|(node, address)| {
                scope.spawn(move || {
                    round_trip(*node, address).context(address.clone()).map_err(|error| (*node, error))
                })
            })
            .collect();
        threads.into_iter().map(|thread| thread.join().expect("a measurement does not panic")).collect()
    })
}

fn round_trip(node: NodeId, address: &str) -> Result<Duration> {
    let attempts = address.to_socket_addrs()?.map(|socket| TcpStream::connect_timeout(&socket, PATIENCE));
    let mut stream = attempts.reduce(Result::or).context("the host has no address")??;
    stream.set_nodelay(true)?;
    stream.set_read_timeout(Some(PATIENCE))?;
    let mut shortest = Duration::MAX;
    for _ in 0..SAMPLES {
        let (began, mut answer) = (Instant::now(), [0]);
        stream.write_all(&[0]).and_then(|()| stream.read_exact(&mut answer)).context("no answer")?;
        ensure!(u32::from(answer[0]) == node.0, "another program or node answers there");
        // The other processes are starting, and would add their noise to a median.
        shortest = shortest.min(began.elapsed());
    }
    Ok(shortest)
}
