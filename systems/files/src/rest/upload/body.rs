//! The body of an upload, in blocks of a MiB.

use std::time::Duration;

use axum::body::{Body, BodyDataStream, HttpBody};
use axum::http::StatusCode;
use bytes::Bytes;
use futures_util::StreamExt;
use seedbed_core_files::CHUNK;
use seedbed_core_files::cipher::OVERHEAD;
use seedbed_transport::http::Problem;
use seedbed_transport::http::pace::{is_too_slow, paced};

/// A client that falls this far behind the minimum rate is given up.
const LAG_MAX: Duration = Duration::from_secs(100);

pub(super) struct Blocks {
    body: BodyDataStream,
    rest: Bytes,
    /// That of the whole body, if the request tells it.
    pub(super) length: Option<u64>,
}

/// It has [`CHUNK`] bytes, unless it is the last one.
pub(super) struct Block {
    pub(super) bytes: Vec<u8>,
    pub(super) is_last: bool,
}

impl Blocks {
    pub(super) fn of(body: Body) -> Self {
        Self {
            length: body.size_hint().exact(),
            body: paced(body, LAG_MAX).into_data_stream(),
            rest: Bytes::new(),
        }
    }

    pub(super) async fn next(&mut self) -> Result<Block, Problem> {
        let mut bytes =
            Vec::with_capacity(self.length.unwrap_or_default().min(CHUNK as u64) as usize + OVERHEAD);
        while self.has_more().await? {
            if bytes.len() == CHUNK {
                return Ok(Block { bytes, is_last: false });
            }
            bytes.extend_from_slice(&self.rest.split_to(self.rest.len().min(CHUNK - bytes.len())));
        }
        Ok(Block { bytes, is_last: true })
    }

    async fn has_more(&mut self) -> Result<bool, Problem> {
        while self.rest.is_empty() {
            let Some(bytes) = self.body.next().await else { return Ok(false) };
            self.rest = bytes.map_err(|error| match is_too_slow(&error) {
                true => Problem::new(StatusCode::REQUEST_TIMEOUT, "the request body arrives too slowly"),
                false => Problem::bad_request("the request body ended too early: the file is unchanged"),
            })?;
        }
        Ok(true)
    }
}
