//! Reads the few fields of a frame's header that a link needs. The header is only verified later, when the frame is decoded.

use seedbed_contract::frame::HEADER_SIZE;

/// The size, service and kind of a frame, from its header.
#[derive(Clone, Copy, Debug)]
pub(super) struct FrameHead {
    /// The size of the whole frame including its header, in bytes.
    pub(super) size: usize,
    pub(super) service: u16,
    pub(super) kind: u8,
}

/// The size of the frame at the start of `bytes`, or `None` if its length prefix is incomplete.
pub(super) fn size(bytes: &[u8]) -> Option<usize> {
    bytes.first_chunk().map(|length| (u32::from_le_bytes(*length) as usize).saturating_add(4))
}

/// Parses the head of the frame at the start of `bytes`. Returns `None` if its header is incomplete.
pub(super) fn parse(bytes: &[u8]) -> Option<FrameHead> {
    let header: &[u8; HEADER_SIZE] = bytes.first_chunk()?;
    Some(FrameHead {
        size: size(header)?,
        service: u16::from_le_bytes([header[8], header[9]]),
        kind: header[10],
    })
}

/// Iterates over the heads of the whole frames at the start of `bytes`.
pub(super) fn parse_all(mut bytes: &[u8]) -> impl Iterator<Item = FrameHead> {
    std::iter::from_fn(move || {
        let head = parse(bytes).filter(|head| head.size >= HEADER_SIZE)?;
        bytes = bytes.get(head.size..)?;
        Some(head)
    })
}
