//! The frames of joins and membership exchanges: a length as a little-endian u32, and a body in postcard.

use std::io;
use std::time::Duration;

use seedbed_contract::progress::time_at_min_rate;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::time::{Instant, timeout_at};

/// When an exchange fails. Each byte postpones that by its time at the minimum rate between nodes.
#[derive(Debug)]
pub struct ProgressDeadline {
    without_progress: Instant,
    bytes: u64,
}

impl ProgressDeadline {
    /// One that is this far away if nothing moves.
    #[must_use]
    pub fn after(patience: Duration) -> Self {
        Self { without_progress: Instant::now() + patience, bytes: 0 }
    }

    /// Counts bytes that were sent or received.
    pub const fn advance(&mut self, bytes: usize) {
        self.bytes += bytes as u64;
    }

    /// Awaits one step of the exchange.
    ///
    /// # Errors
    /// If the deadline comes first.
    pub async fn limit<T>(&self, step: impl Future<Output = T>) -> io::Result<T> {
        Ok(timeout_at(self.without_progress + Duration::from(time_at_min_rate(self.bytes)), step).await?)
    }
}

pub(super) async fn write_frame<W: AsyncWrite + Unpin>(
    writer: &mut W,
    body: &impl Serialize,
    size_max: usize,
    deadline: &mut ProgressDeadline,
) -> io::Result<()> {
    let mut bytes = postcard::serialize_with_flavor(body, vec![0; 4]).map_err(io::Error::other)?;
    let size = bytes.len() - 4;
    if size > size_max {
        return Err(io::Error::other("the message is too long"));
    }
    bytes[..4].copy_from_slice(&u32::try_from(size).map_err(io::Error::other)?.to_le_bytes());
    // All at once, because the buffers of the socket hide how much has arrived.
    deadline.advance(size);
    deadline.limit(writer.write_all(&bytes)).await??;
    deadline.limit(writer.flush()).await?
}

/// Checks the length before it allocates anything.
pub(super) async fn read_frame<T: DeserializeOwned>(
    reader: &mut (impl AsyncRead + Unpin),
    size_max: usize,
    deadline: &mut ProgressDeadline,
) -> io::Result<T> {
    let size = deadline.limit(reader.read_u32_le()).await?? as usize;
    if size > size_max {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "the frame is too long"));
    }
    let mut body = vec![0; size];
    let mut filled = 0;
    while filled < size {
        let read = deadline.limit(reader.read(&mut body[filled..])).await??;
        if read == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        filled += read;
        deadline.advance(read);
    }
    match postcard::take_from_bytes(&body) {
        // Later versions may say more.
        Ok((value, _)) => Ok(value),
        Err(_) => Err(io::Error::new(io::ErrorKind::InvalidData, "cannot decode the frame")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SIZE: usize = 1 << 20;
    const PATIENCE: Duration = Duration::from_millis(20);

    /// Reads a frame that pauses for longer than the patience, after this many bytes.
    async fn read_with_pause(before: usize, pause: Duration) -> io::Result<u8> {
        let (mut writer, mut reader) = tokio::io::duplex(2 * SIZE);
        writer.write_u32_le(SIZE as u32).await?;
        writer.write_all(&vec![7; before]).await?;
        tokio::spawn(async move {
            tokio::time::sleep(pause).await;
            writer.write_all(&vec![7; SIZE - before]).await
        });
        read_frame(&mut reader, SIZE, &mut ProgressDeadline::after(PATIENCE)).await
    }

    #[tokio::test]
    async fn received_bytes_postpone_the_deadline_and_announced_ones_do_not() {
        assert_eq!(read_with_pause(SIZE - 1, 5 * PATIENCE).await.unwrap(), 7);
        let stalled = read_with_pause(1, Duration::from_secs(25)).await;
        assert_eq!(stalled.unwrap_err().kind(), io::ErrorKind::TimedOut);
    }
}
