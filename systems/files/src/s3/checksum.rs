//! The checksums of S3, besides the MD5 that is in each entity tag.

use crc_fast::CrcAlgorithm;
use data_encoding::BASE64;
use ring::digest;
use serde::{Deserialize, Serialize};

use super::Result;
use super::error::{Code, Error};
use super::request::Head;

/// Envelopes store these, so new ones come at the end.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) enum Algorithm {
    Crc32,
    Crc32c,
    Crc64Nvme,
    Sha1,
    Sha256,
}

/// What the checksum of an object is computed over.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) enum Kind {
    /// Its content.
    FullObject,
    /// The checksums of its parts.
    Composite,
}

#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct Checksum {
    pub(super) algorithm: Algorithm,
    /// The bytes of the checksum, in big-endian order.
    pub(super) value: Vec<u8>,
}

impl Algorithm {
    pub(super) const ALL: [Self; 5] = [Self::Crc32, Self::Crc32c, Self::Crc64Nvme, Self::Sha1, Self::Sha256];

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Crc32 => "CRC32",
            Self::Crc32c => "CRC32C",
            Self::Crc64Nvme => "CRC64NVME",
            Self::Sha1 => "SHA1",
            Self::Sha256 => "SHA256",
        }
    }

    pub(super) const fn header(self) -> &'static str {
        match self {
            Self::Crc32 => "x-amz-checksum-crc32",
            Self::Crc32c => "x-amz-checksum-crc32c",
            Self::Crc64Nvme => "x-amz-checksum-crc64nvme",
            Self::Sha1 => "x-amz-checksum-sha1",
            Self::Sha256 => "x-amz-checksum-sha256",
        }
    }

    /// The name of its element in XML.
    pub(super) fn element(self) -> String {
        format!("Checksum{}", self.name())
    }

    /// The bytes of a checksum.
    const fn length(self) -> usize {
        match self {
            Self::Crc32 | Self::Crc32c => 4,
            Self::Crc64Nvme => 8,
            Self::Sha1 => 20,
            Self::Sha256 => 32,
        }
    }

    const fn crc(self) -> Option<CrcAlgorithm> {
        match self {
            Self::Crc32 => Some(CrcAlgorithm::Crc32IsoHdlc),
            Self::Crc32c => Some(CrcAlgorithm::Crc32Iscsi),
            Self::Crc64Nvme => Some(CrcAlgorithm::Crc64Nvme),
            Self::Sha1 | Self::Sha256 => None,
        }
    }

    pub(super) fn of_header(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|algorithm| name.eq_ignore_ascii_case(algorithm.header()))
    }

    /// The algorithm that is the value of a header, if the request has that.
    pub(super) fn named_in(head: &Head, header: &str) -> Result<Option<Self>> {
        let Some(name) = head.header(header) else { return Ok(None) };
        let known = Self::ALL.into_iter().find(|algorithm| name.eq_ignore_ascii_case(algorithm.name()));
        known.map(Some).ok_or_else(|| Error::unsupported("this algorithm for checksums"))
    }

    /// The kind of checksum of a multipart upload that has asked for this one.
    pub(super) fn kind(self, asked: Option<Kind>) -> Result<Kind> {
        let usual = if self == Self::Crc64Nvme { Kind::FullObject } else { Kind::Composite };
        match asked.unwrap_or(usual) {
            kind if kind == usual || matches!(self, Self::Crc32 | Self::Crc32c) => Ok(kind),
            kind => Err(Error::new(
                Code::InvalidRequest,
                format!("{} has no checksum of the type {}", self.name(), kind.name()),
            )),
        }
    }

    fn of_number(self, crc: u64) -> Checksum {
        Checksum { algorithm: self, value: crc.to_be_bytes()[size_of::<u64>() - self.length()..].into() }
    }
}

impl Kind {
    pub(super) const HEADER: &str = "x-amz-checksum-type";

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::FullObject => "FULL_OBJECT",
            Self::Composite => "COMPOSITE",
        }
    }

    pub(super) fn named_in(head: &Head) -> Result<Option<Self>> {
        let Some(name) = head.header(Self::HEADER) else { return Ok(None) };
        let known = [Self::FullObject, Self::Composite]
            .into_iter()
            .find(|kind| name.eq_ignore_ascii_case(kind.name()));
        known
            .map(Some)
            .ok_or_else(|| Error::new(Code::InvalidRequest, format!("`{}` is invalid", Self::HEADER)))
    }
}

impl Checksum {
    pub(super) fn parse(algorithm: Algorithm, text: &str) -> Result<Self> {
        let value = BASE64.decode(text.as_bytes()).ok().filter(|value| value.len() == algorithm.length());
        let invalid =
            || Error::new(Code::BadDigest, format!("the value of `{}` is invalid", algorithm.header()));
        Ok(Self { algorithm, value: value.ok_or_else(invalid)? })
    }

    /// The algorithm and the text of the checksum among the headers of a request, if there is one.
    pub(super) fn text_in(head: &Head) -> Result<Option<(Algorithm, &str)>> {
        let mut found = Algorithm::ALL
            .into_iter()
            .filter_map(|algorithm| Some((algorithm, head.header(algorithm.header())?)));
        match (found.next(), found.next()) {
            (first, None) => Ok(first),
            _ => Err(Error::new(Code::InvalidRequest, "a request has one checksum besides `Content-MD5`")),
        }
    }

    pub(super) fn text(&self) -> String {
        BASE64.encode(&self.value)
    }

    /// The checksum of an object whose parts have these checksums and lengths.
    pub(super) fn of_parts<'a>(
        algorithm: Algorithm,
        kind: Kind,
        parts: impl Iterator<Item = (&'a Self, u64)>,
    ) -> Self {
        if let (Kind::FullObject, Some(crc)) = (kind, algorithm.crc()) {
            let number =
                |part: &Self| part.value.iter().fold(0, |number, byte| number << 8 | u64::from(*byte));
            // All three give 0 for no content.
            return algorithm.of_number(
                parts.fold(0, |sum, (part, length)| {
                    crc_fast::checksum_combine(crc, sum, number(part), length)
                }),
            );
        }
        let mut hasher = Hasher::new(algorithm);
        parts.for_each(|(part, _)| hasher.update(&part.value));
        hasher.finish()
    }

    pub(super) fn mismatch(algorithm: Algorithm) -> Error {
        Error::new(
            Code::BadDigest,
            format!("the content has another {} than the request says", algorithm.name()),
        )
    }
}

/// Computes a checksum.
pub(super) struct Hasher {
    algorithm: Algorithm,
    state: State,
}

enum State {
    Crc(Box<crc_fast::Digest>),
    Sha(Box<digest::Context>),
}

impl Hasher {
    pub(super) fn new(algorithm: Algorithm) -> Self {
        let sha =
            if algorithm == Algorithm::Sha1 { &digest::SHA1_FOR_LEGACY_USE_ONLY } else { &digest::SHA256 };
        let state = match algorithm.crc() {
            Some(crc) => State::Crc(Box::new(crc_fast::Digest::new(crc))),
            None => State::Sha(Box::new(digest::Context::new(sha))),
        };
        Self { algorithm, state }
    }

    pub(super) fn update(&mut self, bytes: &[u8]) {
        match &mut self.state {
            State::Crc(state) => state.update(bytes),
            State::Sha(state) => state.update(bytes),
        }
    }

    pub(super) fn finish(self) -> Checksum {
        match self.state {
            State::Crc(state) => self.algorithm.of_number(state.finalize()),
            State::Sha(state) => {
                Checksum { algorithm: self.algorithm, value: state.finish().as_ref().into() }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use data_encoding::HEXLOWER;

    use super::*;

    fn of(algorithm: Algorithm, bytes: &[u8]) -> Checksum {
        let mut hasher = Hasher::new(algorithm);
        hasher.update(bytes);
        hasher.finish()
    }

    /// The check values of G. Cook's "Catalogue of parametrised CRC algorithms".
    #[test]
    fn each_crc_has_its_check_value_also_when_it_is_put_together_from_parts() {
        let checks = [
            (Algorithm::Crc32, "cbf43926"),
            (Algorithm::Crc32c, "e3069283"),
            (Algorithm::Crc64Nvme, "ae8b14860a799888"),
        ];
        for (algorithm, check) in checks {
            assert_eq!(HEXLOWER.encode(&of(algorithm, b"123456789").value), check);
            let parts = [&b"1234"[..], b"56789", b""].map(|part| (of(algorithm, part), part.len() as u64));
            let whole = Checksum::of_parts(
                algorithm,
                Kind::FullObject,
                parts.iter().map(|(part, length)| (part, *length)),
            );
            assert_eq!(HEXLOWER.encode(&whole.value), check);
        }
    }
}
