//! `files_plain ADDRESS`: a minimal server for the files of the working folder. It answers a PUT after `fdatasync`.

use std::fs::{self, File};
use std::io::{self, Write};

use axum::Router;
use axum::body::Body;
use axum::extract::Path;
use axum::http::StatusCode;
use futures_util::StreamExt;
use tokio::net::TcpListener;
use tokio::task::spawn_blocking;

async fn put(Path(name): Path<u64>, body: Body) -> Result<(), StatusCode> {
    let (sender, mut parts) = tokio::sync::mpsc::channel::<bytes::Bytes>(8);
    let written = spawn_blocking(move || {
        let mut file = File::create(name.to_string())?;
        while let Some(part) = parts.blocking_recv() {
            file.write_all(&part)?;
        }
        file.sync_data()
    });
    let mut body = body.into_data_stream();
    while let Some(part) = body.next().await {
        sender.send(part.map_err(failed)?).await.map_err(failed)?;
    }
    drop(sender);
    written.await.map_err(failed)?.map_err(failed)
}

async fn get(Path(name): Path<u64>) -> Result<Vec<u8>, StatusCode> {
    spawn_blocking(move || fs::read(name.to_string())).await.map_err(failed)?.map_err(failed)
}

fn failed<E>(_: E) -> StatusCode {
    StatusCode::INTERNAL_SERVER_ERROR
}

#[tokio::main]
async fn main() -> io::Result<()> {
    let listener = TcpListener::bind(std::env::args().nth(1).unwrap_or_default()).await?;
    let listener = axum::serve::ListenerExt::tap_io(listener, |stream| drop(stream.set_nodelay(true)));
    axum::serve(listener, Router::new().route("/{name}", axum::routing::get(get).put(put))).await
}
