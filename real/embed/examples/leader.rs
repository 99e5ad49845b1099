//! `leader FOLDER`: of all copies of this program, one works at a time.
use std::time::Duration;

use seedbed_embed::Node;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let folder = std::env::args().nth(1).ok_or("usage: leader FOLDER")?;
    let node = Node::open(&folder).await?;
    let election = node.election("reports", Duration::from_secs(3))?;
    loop {
        let lead = election.campaign(&folder).await?;
        tokio::select! {
            biased;
            () = lead.lost() => println!("{folder} has lost token {}", lead.token()),
            () = work(&folder, lead.token()) => return Ok(()),
        }
    }
}

async fn work(name: &str, token: u64) {
    loop {
        println!("{name} works with token {token}");
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}
