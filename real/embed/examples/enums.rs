//! `enums FOLDER`: changes an enum from one variant to another.
use seedbed_embed::{Node, Query, Schema, System};

#[derive(Debug, serde::Deserialize, serde::Serialize)]
enum State {
    Running { worker: String },
    Done { code: i32 },
}

#[derive(serde::Deserialize, serde::Serialize)]
struct Job {
    state: State,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let folder = std::env::args().nth(1).ok_or("usage: enums FOLDER")?;
    let node = Node::create(&folder, System::Documents).await?;
    let jobs = node.collection_with::<Job>("jobs", &Schema::new().atomic("/state")).await?;
    jobs.put("backup", &Job { state: State::Running { worker: folder } }).await?;
    jobs.patch("backup", &serde_json::json!({ "state": State::Done { code: 0 } })).await?;
    for found in jobs.find_each(&Query::all()).await? {
        match found {
            Ok(job) => println!("{} is {:?}", job.id, job.value.state),
            Err(error) => eprintln!("{error}"),
        }
    }
    Ok(())
}
