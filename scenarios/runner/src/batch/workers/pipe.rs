//! Frames values on a pipe between two processes of the same program. Each frame has a marker, a length and the encoded value.

use std::io::{self, Read, Write};

use serde::Serialize;
use serde::de::DeserializeOwned;

/// The bytes that begin each frame, so that other output of the process is not mistaken for one.
const FRAME_MARKER: [u8; 4] = *b"\0sb\n";

pub(super) fn send(to: &mut impl Write, value: &impl Serialize) -> io::Result<()> {
    send_encoded(to, &postcard::to_vec(value).map_err(io::Error::other)?)
}

pub(super) fn send_encoded(to: &mut impl Write, encoded: &[u8]) -> io::Result<()> {
    let length = u32::try_from(encoded.len()).map_err(io::Error::other)?;
    to.write_all(&[&FRAME_MARKER[..], &length.to_le_bytes(), encoded].concat())
}

pub(super) fn receive<T: DeserializeOwned>(from: &mut impl Read) -> io::Result<T> {
    postcard::from_bytes(&receive_encoded(from)?).map_err(io::Error::other)
}

pub(super) fn receive_encoded(from: &mut impl Read) -> io::Result<Vec<u8>> {
    // An interpreter may print something while it starts.
    let mut last = [u8::MAX; FRAME_MARKER.len()];
    while last != FRAME_MARKER {
        last.rotate_left(1);
        from.read_exact(&mut last[FRAME_MARKER.len() - 1..])?;
    }
    let mut length = [0; 4];
    from.read_exact(&mut length)?;
    let mut encoded = vec![0; u32::from_le_bytes(length) as usize];
    from.read_exact(&mut encoded)?;
    Ok(encoded)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_arrive_after_other_output_and_a_cut_one_is_an_error() {
        let mut pipe = b"a greeting\n".to_vec();
        send(&mut pipe, &"first").unwrap();
        send(&mut pipe, &"second").unwrap();
        let mut rest = &pipe[..pipe.len() - 1];
        assert_eq!(receive::<String>(&mut rest).unwrap(), "first");
        assert_eq!(receive::<String>(&mut rest).unwrap_err().kind(), io::ErrorKind::UnexpectedEof);
    }
}
