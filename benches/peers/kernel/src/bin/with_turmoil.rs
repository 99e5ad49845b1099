//! turmoil: a tokio runtime for each host, UDP datagrams, and its default tick of 1 ms.

use std::net::Ipv4Addr;
use std::time::Duration;

use kernel_peers::{FIXED_LATENCY, MEAN_LATENCY, PAYLOAD, PORT, SEED, WARM_UP, Workload, address};
use turmoil::net::UdpSocket;

/// turmoil's latency is exponential, and is cut off at this many times its mean.
const LATENCY_MAX_TO_MEAN: u32 = 5;
const FOREVER: Duration = Duration::from_secs(1 << 40);

fn main() -> turmoil::Result {
    let workload = Workload::from_arguments();
    let mut builder = turmoil::Builder::new();
    builder.rng_seed(SEED).simulation_duration(FOREVER).udp_capacity(workload.nodes as usize);
    if workload.is_pingpong {
        builder.min_message_latency(FIXED_LATENCY).max_message_latency(FIXED_LATENCY);
    } else {
        builder.min_message_latency(Duration::ZERO).max_message_latency(MEAN_LATENCY * LATENCY_MAX_TO_MEAN);
    }
    let mut simulation = builder.build();
    for node in 0..workload.nodes {
        simulation.host(address(node).ip(), move || forward(workload, node));
    }
    loop {
        simulation.step()?;
    }
}

async fn forward(workload: Workload, node: u32) -> turmoil::Result {
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, PORT)).await?;
    let mut receiver = workload.receivers(node);
    let mut message = PAYLOAD;
    tokio::time::sleep(WARM_UP).await;
    if workload.begins(node) {
        socket.send_to(&message, receiver()).await?;
    }
    loop {
        socket.recv_from(&mut message).await?;
        workload.count_delivery();
        socket.send_to(&message, receiver()).await?;
    }
}
