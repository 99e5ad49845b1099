//! The fields of a frame's header that a link reads, without checking the header. Whoever decodes the frame does that.

use seedbed_contract::frame::HEADER_SIZE;

/// What a link needs to know of a frame.
#[derive(Clone, Copy, Debug)]
pub(super) struct Head {
    /// Of the whole frame, in bytes.
    pub(super) size: usize,
    pub(super) service: u16,
    pub(super) kind: u8,
}

/// The size of the frame that begins here, once its length is there.
pub(super) fn size(bytes: &[u8]) -> Option<usize> {
    bytes.first_chunk().map(|length| (u32::from_le_bytes(*length) as usize).saturating_add(4))
}

/// The head of the frame that begins here, once its header is there.
pub(super) fn parse(bytes: &[u8]) -> Option<Head> {
    let header: &[u8; HEADER_SIZE] = bytes.first_chunk()?;
    Some(Head { size: size(header)?, service: u16::from_le_bytes([header[8], header[9]]), kind: header[10] })
}

/// The heads of the whole frames at the beginning of these bytes.
pub(super) fn parse_all(mut bytes: &[u8]) -> impl Iterator<Item = Head> {
    std::iter::from_fn(move || {
        let head = parse(bytes).filter(|head| head.size >= HEADER_SIZE)?;
        bytes = bytes.get(head.size..)?;
        Some(head)
    })
}
