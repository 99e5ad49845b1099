//! The body of a request: plain, or in the framing `aws-chunked` with or without signatures and a trailer.
//!
//! The header `x-amz-content-sha256` says which of these it is; `Content-Encoding` does not. Nothing is buffered for a
//! signature, because no content counts before its whole body is right. So a chunk may have any length.

use std::time::Duration;

use axum::body::{Body, BodyDataStream, HttpBody};
use bytes::Bytes;
use data_encoding::{BASE64, HEXLOWER_PERMISSIVE};
use futures_util::StreamExt;
use md5::{Digest, Md5};
use ring::digest::{Context, SHA256};
use seedbed_transport::http::pace::{is_too_slow, paced};

use super::Result;
use super::auth::ChunkSigner;
use super::checksum::{Algorithm, Checksum, Hasher};
use super::error::{Code, Error};
use super::request::Head;

pub(super) const CONTENT_SHA256: &str = "x-amz-content-sha256";
pub(super) const UNSIGNED: &str = "UNSIGNED-PAYLOAD";
const TRAILER_SIGNATURE: &str = "x-amz-trailer-signature";
/// Maximum length of a line of the framing.
const LINE_MAX: usize = 512;
/// Maximum number of lines after the last chunk.
const TRAILER_LINES_MAX: usize = 8;
/// A client that falls this far behind the minimum rate is given up.
const LAG_MAX: Duration = Duration::from_secs(30);

/// The body of a request, with what its head claims of it.
pub(super) struct Payload {
    wire: Wire,
    framing: Option<Framing>,
    /// The bytes of its content, if the head tells them, and those that have come.
    length: Option<u64>,
    received: u64,
    claims: Claims,
}

/// What a client says of the content.
#[derive(Default)]
struct Claims {
    md5: Option<[u8; 16]>,
    sha256: Option<Vec<u8>>,
    algorithm: Option<Algorithm>,
    /// The checksum of that algorithm. One in a trailer is known only at the end.
    checksum: Option<Checksum>,
    /// The algorithm of the checksum that the trailer must have.
    trailer: Option<Algorithm>,
}

/// The state of a body in `aws-chunked`.
struct Framing {
    signer: Option<ChunkSigner>,
    has_trailer: bool,
    /// The chunk that is being read.
    chunk: Option<Chunk>,
    has_ended: bool,
}

struct Chunk {
    /// Its bytes that are still to come.
    left: u64,
    signature: String,
    hash: Context,
}

/// Computes all checksums of some content.
pub(super) struct Hashers {
    md5: Md5,
    sha256: Option<Context>,
    checksum: Option<Hasher>,
}

/// The checksums of some content.
pub(super) struct Digests {
    pub(super) md5: [u8; 16],
    sha256: Option<ring::digest::Digest>,
    pub(super) checksum: Option<Checksum>,
}

impl Hashers {
    pub(super) fn new(algorithm: Option<Algorithm>) -> Self {
        Self { md5: Md5::new(), sha256: None, checksum: algorithm.map(Hasher::new) }
    }

    pub(super) fn update(&mut self, bytes: &[u8]) {
        self.md5.update(bytes);
        self.sha256.iter_mut().for_each(|sha256| sha256.update(bytes));
        self.checksum.iter_mut().for_each(|checksum| checksum.update(bytes));
    }

    pub(super) fn finish(self) -> Digests {
        let (sha256, checksum) = (self.sha256.map(Context::finish), self.checksum.map(Hasher::finish));
        Digests { md5: self.md5.finalize().into(), sha256, checksum }
    }
}

impl Payload {
    /// Reads the claims of the head. If not `has_own_checksum`, a header with a checksum is about something else.
    pub(super) fn new(
        head: &Head,
        body: Body,
        signer: Option<ChunkSigner>,
        has_own_checksum: bool,
    ) -> Result<Self> {
        let mut claims = Claims::default();
        let framed =
            |signer, has_trailer| Some(Framing { signer, has_trailer, chunk: None, has_ended: false });
        let framing = match (head.header(CONTENT_SHA256).unwrap_or(UNSIGNED), signer) {
            (UNSIGNED, _) => None,
            ("STREAMING-UNSIGNED-PAYLOAD-TRAILER", _) => framed(None, true),
            ("STREAMING-AWS4-HMAC-SHA256-PAYLOAD", signer @ Some(_)) => framed(signer, false),
            ("STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER", signer @ Some(_)) => framed(signer, true),
            (kind, _) if kind.starts_with("STREAMING-") => {
                return Err(Error::unsupported("this kind of streaming body"));
            }
            (hash, _) => {
                let hash = HEXLOWER_PERMISSIVE
                    .decode(hash.as_bytes())
                    .ok()
                    .filter(|hash| hash.len() == SHA256.output_len());
                claims.sha256 =
                    Some(hash.ok_or_else(|| Error::invalid(format!("`{CONTENT_SHA256}` is invalid")))?);
                None
            }
        };
        if let Some(text) = head.header("content-md5") {
            let md5 = BASE64.decode(text.as_bytes()).ok().and_then(|md5| md5.try_into().ok());
            claims.md5 =
                Some(md5.ok_or_else(|| Error::new(Code::InvalidDigest, "`Content-MD5` is invalid"))?);
        }
        claims.read_checksum(
            head,
            has_own_checksum,
            framing.as_ref().is_some_and(|framing| framing.has_trailer),
        )?;
        let length = match framing {
            Some(_) => head.header_number("x-amz-decoded-content-length")?,
            // Otherwise, the framing would be stored as content.
            None if head.header("x-amz-decoded-content-length").is_some() => {
                return Err(Error::new(
                    Code::InvalidRequest,
                    format!("a body in chunks needs `{CONTENT_SHA256}: STREAMING-...`"),
                ));
            }
            None => body.size_hint().exact(),
        };
        let wire = Wire { frames: paced(body, LAG_MAX).into_data_stream(), rest: Bytes::new() };
        Ok(Self { wire, framing, length, received: 0, claims })
    }

    pub(super) const fn length(&self) -> Option<u64> {
        self.length
    }

    /// The algorithm of the checksum that the client sends or asks for.
    pub(super) const fn algorithm(&self) -> Option<Algorithm> {
        self.claims.algorithm
    }

    /// What computes all that [`verify`](Self::verify) needs. `algorithm` counts if the request names none.
    pub(super) fn hashers(&self, algorithm: Option<Algorithm>) -> Hashers {
        let sha256 = self.claims.sha256.as_ref().map(|_| Context::new(&SHA256));
        Hashers { sha256, ..Hashers::new(self.claims.algorithm.or(algorithm)) }
    }

    /// The next bytes of the content.
    pub(super) async fn next(&mut self) -> Result<Option<Bytes>> {
        let bytes = match &mut self.framing {
            None => self.wire.take(u64::MAX).await?,
            Some(framing) => framing.next(&mut self.wire, &mut self.claims).await?,
        };
        self.received += bytes.as_ref().map_or(0, |bytes| bytes.len() as u64);
        match self.length {
            Some(length) if self.received > length || bytes.is_none() && self.received < length => {
                Err(incomplete())
            }
            _ => Ok(bytes),
        }
    }

    /// Compares the claims with the checksums of all content.
    pub(super) fn verify(&self, digests: &Digests) -> Result<()> {
        let Claims { md5, sha256, checksum, .. } = &self.claims;
        if sha256.as_deref() != digests.sha256.as_ref().map(AsRef::as_ref) {
            return Err(Error::new(
                Code::XAmzContentSHA256Mismatch,
                "the content has another SHA-256 than the signed one",
            ));
        }
        if md5.is_some_and(|md5| md5 != digests.md5) {
            return Err(Error::new(Code::BadDigest, "the content has another MD5 than `Content-MD5` says"));
        }
        match checksum {
            Some(claimed) if digests.checksum.as_ref() != Some(claimed) => {
                Err(Checksum::mismatch(claimed.algorithm))
            }
            _ => Ok(()),
        }
    }

    /// All content, if it is right and has at most `limit` bytes.
    pub(super) async fn whole(mut self, limit: usize) -> Result<Vec<u8>> {
        let too_long =
            || Error::new(Code::MaxMessageLengthExceeded, format!("this request has at most {limit} bytes"));
        if self.length.is_some_and(|length| length > limit as u64) {
            return Err(too_long());
        }
        let (mut content, mut hashers) = (Vec::new(), self.hashers(None));
        while let Some(bytes) = self.next().await? {
            if content.len() + bytes.len() > limit {
                return Err(too_long());
            }
            hashers.update(&bytes);
            content.extend_from_slice(&bytes);
        }
        self.verify(&hashers.finish())?;
        Ok(content)
    }
}

impl Claims {
    fn read_checksum(&mut self, head: &Head, has_own_checksum: bool, has_trailer: bool) -> Result<()> {
        if let Some((algorithm, text)) = Checksum::text_in(head)?.filter(|_| has_own_checksum) {
            (self.algorithm, self.checksum) = (Some(algorithm), Some(Checksum::parse(algorithm, text)?));
        }
        if let Some(name) = head.header("x-amz-trailer") {
            if !has_trailer || self.checksum.is_some() {
                return Err(Error::new(
                    Code::InvalidRequest,
                    "a trailer needs a body with one, and no checksum in a header",
                ));
            }
            self.trailer =
                Some(Algorithm::of_header(name).ok_or_else(|| Error::unsupported("this trailer"))?);
            self.algorithm = self.trailer;
        }
        for header in ["x-amz-sdk-checksum-algorithm", "x-amz-checksum-algorithm"] {
            if let Some(named) = Algorithm::named_in(head, header)?.filter(|_| has_own_checksum)
                && *self.algorithm.get_or_insert(named) != named
            {
                return Err(Error::new(
                    Code::InvalidRequest,
                    format!("the checksum is of another algorithm than `{header}`"),
                ));
            }
        }
        Ok(())
    }
}

impl Framing {
    async fn next(&mut self, wire: &mut Wire, claims: &mut Claims) -> Result<Option<Bytes>> {
        while !self.has_ended {
            match &mut self.chunk {
                None => self.begin_chunk(wire, claims).await?,
                Some(Chunk { left: 0, .. }) => {
                    if !wire.line().await?.ok_or_else(incomplete)?.is_empty() {
                        return Err(incomplete());
                    }
                    self.end_chunk()?;
                }
                Some(chunk) => {
                    let bytes = wire.take(chunk.left).await?.ok_or_else(incomplete)?;
                    chunk.left -= bytes.len() as u64;
                    if self.signer.is_some() {
                        chunk.hash.update(&bytes);
                    }
                    return Ok(Some(bytes));
                }
            }
        }
        Ok(None)
    }

    /// Reads a line such as `10000;chunk-signature=...`, and after the last one all that follows.
    async fn begin_chunk(&mut self, wire: &mut Wire, claims: &mut Claims) -> Result<()> {
        let line = wire.line().await?.ok_or_else(incomplete)?;
        let (length, signature) = line.split_once(";chunk-signature=").unwrap_or((&line, ""));
        let left = u64::from_str_radix(length, 16).map_err(|_| incomplete())?;
        self.chunk = Some(Chunk { left, signature: signature.into(), hash: Context::new(&SHA256) });
        if left == 0 {
            self.end_chunk()?;
            self.read_trailer(wire, claims).await?;
            self.has_ended = true;
        }
        Ok(())
    }

    fn end_chunk(&mut self) -> Result<()> {
        match (self.chunk.take(), &mut self.signer) {
            (Some(chunk), Some(signer)) => {
                signer.verify_chunk(chunk.hash.finish().as_ref(), &chunk.signature)
            }
            _ => Ok(()),
        }
    }

    /// Clients differ in the empty lines that they put around the fields of a trailer.
    async fn read_trailer(&self, wire: &mut Wire, claims: &mut Claims) -> Result<()> {
        let malformed = || {
            Error::new(
                Code::MalformedTrailerError,
                "the trailer is not the one that `x-amz-trailer` announces",
            )
        };
        let mut awaited = claims.trailer.take();
        let (mut signed, mut signature, mut lines) = (String::new(), String::new(), 0);
        while let Some(line) = wire.line().await? {
            lines += 1;
            let (name, value) =
                line.split_once(':').map_or((line.as_str(), ""), |(name, value)| (name, value.trim()));
            match awaited {
                _ if lines > TRAILER_LINES_MAX => return Err(malformed()),
                _ if line.is_empty() => {}
                _ if self.has_trailer && name.eq_ignore_ascii_case(TRAILER_SIGNATURE) => {
                    signature = value.into()
                }
                Some(algorithm) if Algorithm::of_header(name) == awaited => {
                    claims.checksum = Some(Checksum::parse(algorithm, value)?);
                    signed = format!("{}:{value}\n", algorithm.header());
                    awaited = None;
                }
                _ => return Err(malformed()),
            }
        }
        match &self.signer {
            _ if awaited.is_some() => Err(malformed()),
            Some(signer) if self.has_trailer => signer.verify_trailer(&signed, &signature),
            _ => Ok(()),
        }
    }
}

/// The bytes of a body as they arrive.
struct Wire {
    frames: BodyDataStream,
    rest: Bytes,
}

impl Wire {
    /// Waits for further bytes. Returns false at the end.
    async fn fill(&mut self) -> Result<bool> {
        while self.rest.is_empty() {
            let Some(frame) = self.frames.next().await else { return Ok(false) };
            self.rest = frame.map_err(|error| match is_too_slow(&error) {
                true => Error::new(Code::RequestTimeout, "the body arrives too slowly"),
                false => incomplete(),
            })?;
        }
        Ok(true)
    }

    async fn take(&mut self, most: u64) -> Result<Option<Bytes>> {
        let has_more = self.fill().await?;
        Ok(has_more.then(|| self.rest.split_to(most.min(self.rest.len() as u64) as usize)))
    }

    /// The next line without its end; none at the end of the body.
    async fn line(&mut self) -> Result<Option<String>> {
        let mut line = Vec::new();
        while !line.ends_with(b"\n") && self.fill().await? {
            let length = self
                .rest
                .iter()
                .take(LINE_MAX)
                .position(|byte| *byte == b'\n')
                .map_or(self.rest.len(), |at| at + 1);
            if line.len() + length > LINE_MAX {
                return Err(incomplete());
            }
            line.extend_from_slice(&self.rest.split_to(length));
        }
        Ok((!line.is_empty()).then(|| String::from_utf8_lossy(&line).trim_end_matches(['\r', '\n']).into()))
    }
}

fn incomplete() -> Error {
    Error::new(Code::IncompleteBody, "the body has another length or framing than the request says")
}
