//! madsim: a task for each node, and datagrams between endpoints. Its latency is uniform, and each send also sleeps briefly.

#[cfg(not(madsim))]
compile_error!(
    "without `--cfg madsim`, madsim opens real sockets: build in this folder, and without RUSTFLAGS"
);

use std::time::Duration;

use kernel_peers::{FIXED_LATENCY, MEAN_LATENCY, PAYLOAD, SEED, WARM_UP, Workload, address};
use madsim::net::Endpoint;
use madsim::runtime::Runtime;

const TAG: u64 = 1;

fn main() {
    let workload = Workload::from_arguments();
    let mut config = madsim::Config::default();
    config.net.send_latency = match workload.is_pingpong {
        true => FIXED_LATENCY..FIXED_LATENCY + Duration::from_nanos(1),
        false => Duration::ZERO..MEAN_LATENCY * 2,
    };
    let runtime = Runtime::with_seed_and_config(SEED, config);
    for node in 0..workload.nodes {
        let host = runtime.create_node().ip(address(node).ip()).build();
        host.spawn(async move { forward(workload, node).await.expect("this network has no faults") });
    }
    runtime.block_on(std::future::pending::<()>());
}

async fn forward(workload: Workload, node: u32) -> std::io::Result<()> {
    let endpoint = Endpoint::bind(address(node)).await?;
    let mut receiver = workload.receivers(node);
    let mut message = PAYLOAD;
    madsim::time::sleep(WARM_UP).await;
    if workload.begins(node) {
        endpoint.send_to(receiver(), TAG, &message).await?;
    }
    loop {
        endpoint.recv_from(TAG, &mut message).await?;
        workload.count_delivery();
        endpoint.send_to(receiver(), TAG, &message).await?;
    }
}
