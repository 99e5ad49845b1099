//! `notes FOLDER [TEXT]...`: adds notes, and prints those of all replicas as they arrive.
use seedbed_embed::{Error, Node, System};

#[derive(serde::Deserialize, serde::Serialize)]
struct Note {
    text: String,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let folder = std::env::args().nth(1).ok_or("usage: notes FOLDER [TEXT]...")?;
    let node = match (Node::open(&folder).await, std::env::var("INVITATION")) {
        (Err(Error::NoSuchNode(_)), Ok(invitation)) => Node::join(&folder, &invitation).await?,
        (Err(Error::NoSuchNode(_)), Err(_)) => Node::create(&folder, System::Documents).await?,
        (opened, _) => opened?,
    };
    let notes = node.collection::<Note>("notes").await?;
    for text in std::env::args().skip(2) {
        notes.add(&Note { text }).await?;
    }
    let mut changes = notes.changes(None);
    loop {
        let change = changes.next().await?;
        match change.value {
            Some(note) => println!("{folder} has: {}", note.text),
            None => println!("{} is deleted", change.id),
        }
    }
}
