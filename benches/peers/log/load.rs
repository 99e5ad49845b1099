//! A client of replicated keys and values, for Seedbed and for etcd.
//!
//! `log_load PEER put --at ADDRESS --clients N` writes keys, one after another on each connection, and prints rates and latencies
//! as a line of JSON. `log_load PEER gap --at A,B,C --kill PID` kills a process, and prints how long no node acknowledges a write.
//! etcd speaks gRPC: HTTP/2 and a message of two fields, which is put together here.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Command;
use std::rc::Rc;
use std::time::{Duration, Instant};

use bytes::{BufMut, Bytes, BytesMut};
use clap::{Parser, ValueEnum};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio::task::{LocalSet, spawn_local};
use tokio::time::timeout;
use ureq::http;

/// Between two writes to each node while a new leader is awaited.
const PROBE: Duration = Duration::from_millis(5);
/// No write takes longer, and no cluster is without a leader for longer.
const LIMIT: Duration = Duration::from_secs(30);
/// The bytes of a value.
const VALUE: usize = 100;
/// Keys are written in turn.
const KEYS: u64 = 10_000;

#[derive(Debug, Parser)]
struct Args {
    peer: Peer,
    operation: Operation,
    /// The nodes. Clients of `put` share them evenly.
    #[arg(long, value_delimiter = ',', required = true)]
    at: Vec<SocketAddr>,
    /// Clients that write at the same time, each on a connection of its own.
    #[arg(long, default_value_t = 1)]
    clients: usize,
    /// How long they write.
    #[arg(long, default_value_t = 5.0)]
    seconds: f64,
    /// The process to kill.
    #[arg(long)]
    kill: Option<u32>,
    /// The token of Seedbed's API.
    #[arg(long)]
    token_file: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq, ValueEnum)]
enum Peer {
    Seedbed,
    Etcd,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq, ValueEnum)]
enum Operation {
    Put,
    Gap,
}

fn main() -> io::Result<()> {
    let args = Args::parse();
    let token = match &args.token_file {
        Some(path) => std::fs::read_to_string(path)?.trim().to_owned(),
        None => String::new(),
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    LocalSet::new().block_on(&runtime, async {
        match args.operation {
            Operation::Put => put(&args, &token.into()).await,
            Operation::Gap => gap(&args, &token.into()).await,
        }
    })
}

async fn put(args: &Args, token: &Rc<str>) -> io::Result<()> {
    let end = Instant::now() + Duration::from_secs_f64(args.seconds);
    let began = Instant::now();
    let clients = (0..args.clients).map(|nth| {
        let (peer, at, token) = (args.peer, args.at[nth % args.at.len()], Rc::clone(token));
        spawn_local(async move {
            let mut connection = Connection::open(peer, at, token).await?;
            let (mut micros, mut key) = (Vec::new(), nth as u64);
            while Instant::now() < end {
                let asked = Instant::now();
                connection.write(key % KEYS).await?;
                micros.push(asked.elapsed().as_secs_f64() * 1e6);
                key += 997;
            }
            io::Result::Ok(micros)
        })
    });
    let mut micros = Vec::new();
    for client in clients.collect::<Vec<_>>() {
        micros.append(&mut client.await??);
    }
    let seconds = began.elapsed().as_secs_f64();
    micros.sort_unstable_by(f64::total_cmp);
    let of = |share: f64| micros.get((micros.len() as f64 * share) as usize).copied().unwrap_or_default();
    let (count, p50, p99) = (micros.len(), of(0.5), of(0.99));
    println!(
        "{{\"writes\":{count},\"per_second\":{},\"p50_us\":{p50},\"p99_us\":{p99}}}",
        count as f64 / seconds
    );
    Ok(())
}

/// Writes to all nodes again and again, and kills a process. The first write that begins afterwards and succeeds ends the gap.
async fn gap(args: &Args, token: &Rc<str>) -> io::Result<()> {
    let process = args.kill.ok_or_else(|| io::Error::other("`gap` needs --kill"))?;
    let (found, mut acknowledged) = mpsc::unbounded_channel();
    for at in args.at.clone() {
        let (peer, token, found) = (args.peer, Rc::clone(token), found.clone());
        spawn_local(async move {
            let mut ticks = tokio::time::interval(PROBE);
            loop {
                ticks.tick().await;
                let (token, found, began) = (Rc::clone(&token), found.clone(), Instant::now());
                spawn_local(async move {
                    let write = async { Connection::open(peer, at, token).await?.write(0).await };
                    if let Ok(Ok(())) = timeout(LIMIT, write).await {
                        // The receiver is gone at the end.
                        let _ = found.send((began, Instant::now()));
                    }
                });
            }
        });
    }
    tokio::time::sleep(Duration::from_millis(200)).await;
    let killed = Instant::now();
    let status = Command::new("kill").args(["-9", &process.to_string()]).status()?;
    if !status.success() {
        return Err(io::Error::other("the process cannot be killed"));
    }
    let end = async {
        while let Some((began, acknowledged)) = acknowledged.recv().await {
            if began > killed {
                return Some(acknowledged);
            }
        }
        None
    };
    let end = timeout(LIMIT, end).await.ok().flatten().ok_or(io::ErrorKind::TimedOut)?;
    println!("{{\"gap_ms\":{}}}", end.duration_since(killed).as_secs_f64() * 1e3);
    Ok(())
}

/// A connection to a node.
enum Connection {
    Seedbed { at: SocketAddr, token: Rc<str>, stream: TcpStream, answer: Vec<u8> },
    Etcd { at: SocketAddr, client: h2::client::SendRequest<Bytes> },
}

impl Connection {
    async fn open(peer: Peer, at: SocketAddr, token: Rc<str>) -> io::Result<Self> {
        let stream = TcpStream::connect(at).await?;
        stream.set_nodelay(true)?;
        match peer {
            Peer::Seedbed => Ok(Self::Seedbed { at, token, stream, answer: Vec::new() }),
            Peer::Etcd => {
                let (client, connection) = h2::client::handshake(stream).await.map_err(io::Error::other)?;
                spawn_local(connection);
                Ok(Self::Etcd { at, client })
            }
        }
    }

    /// Sets a key, and waits until that is acknowledged.
    async fn write(&mut self, key: u64) -> io::Result<()> {
        match self {
            Self::Seedbed { at, token, stream, answer } => {
                let request = format!(
                    "PUT /api/v1/kv/key-{key:08} HTTP/1.1\r\nhost: {at}\r\nauthorization: Bearer {token}\r\n\
                     content-type: application/octet-stream\r\ncontent-length: {VALUE}\r\n\r\n{}",
                    "x".repeat(VALUE)
                );
                stream.write_all(request.as_bytes()).await?;
                answer.clear();
                while !is_whole(answer)? {
                    if stream.read_buf(answer).await? == 0 {
                        return Err(io::ErrorKind::UnexpectedEof.into());
                    }
                }
                Ok(())
            }
            Self::Etcd { at, client } => grpc(client, *at, key).await.map_err(io::Error::other),
        }
    }
}

/// Whether these are all bytes of an answer. An error if it is not a success.
fn is_whole(answer: &[u8]) -> io::Result<bool> {
    let Some(head) = answer.windows(4).position(|end| end == b"\r\n\r\n") else { return Ok(false) };
    let text = String::from_utf8_lossy(&answer[..head]).to_ascii_lowercase();
    if !text.starts_with("http/1.1 20") {
        return Err(io::Error::other(text));
    }
    let length = text.lines().find_map(|line| line.strip_prefix("content-length:"));
    let length = length.and_then(|length| length.trim().parse::<usize>().ok()).unwrap_or_default();
    Ok(answer.len() >= head + 4 + length)
}

type Fallible<T> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// Calls `etcdserverpb.KV/Put`.
async fn grpc(client: &mut h2::client::SendRequest<Bytes>, at: SocketAddr, key: u64) -> Fallible<()> {
    let request = http::Request::post(format!("http://{at}/etcdserverpb.KV/Put"))
        .header("content-type", "application/grpc")
        .header("te", "trailers")
        .body(())?;
    let (response, mut stream) = client.clone().ready().await?.send_request(request, false)?;
    stream.send_data(message(key), true)?;
    let response = response.await?;
    let refused = response.headers().get("grpc-status").cloned();
    let mut body = response.into_body();
    while let Some(part) = body.data().await {
        body.flow_control().release_capacity(part?.len())?;
    }
    let status = body.trailers().await?.and_then(|trailers| trailers.get("grpc-status").cloned()).or(refused);
    match status {
        Some(status) if status == "0" => Ok(()),
        status => Err(format!("etcd answers with the status {status:?}").into()),
    }
}

/// A frame of gRPC with a `PutRequest`: the fields 1 and 2 are bytes, each with its length.
fn message(key: u64) -> Bytes {
    let key = format!("key-{key:08}");
    let mut message = BytesMut::with_capacity(VALUE + 32);
    message.put_u8(0);
    message.put_u32((key.len() + VALUE + 4) as u32);
    message.put_slice(&[0x0a, key.len() as u8]);
    message.put_slice(key.as_bytes());
    message.put_slice(&[0x12, VALUE as u8]);
    message.put_bytes(b'x', VALUE);
    message.freeze()
}
