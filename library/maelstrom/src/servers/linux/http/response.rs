//! Reads one response of HTTP/1.0 or 1.1 as its bytes arrive (RFC 9112). It keeps nothing of the body, which may have any length.

use httparse::Status;

/// For the head, and for each line that frames a chunk.
const HEAD_BYTES_MAX: usize = 64 << 10;
const HEADERS_MAX: usize = 100;
/// A response with one of these comes before the final one.
const INTERIM: std::ops::Range<u16> = 100..200;
const WITHOUT_BODY: [u16; 2] = [204, 304];

/// What the client needs of a response.
#[derive(Clone, Debug, Default)]
pub(super) struct Response {
    pub(super) status: u16,
    pub(super) location: Option<String>,
    /// Whether its connection can take another request.
    pub(super) keeps_alive: bool,
}

/// What is wrong with a response, as the reason of a failure.
pub(super) type Malformed = &'static str;

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Expecting {
    Head,
    /// The number of bytes of the body that are still to come.
    Body(u64),
    EndOfStream,
    ChunkSize,
    Chunk(u64),
    EndOfChunk,
    Trailer,
    Nothing,
}

#[derive(Debug)]
pub(super) struct Reader {
    expecting: Expecting,
    /// The response to `HEAD` has the headers of a body, but no body.
    is_for_head: bool,
    has_begun: bool,
    /// The beginning of a head or a line.
    unread: Vec<u8>,
    response: Response,
}

impl Reader {
    pub(super) fn new(method: &str) -> Self {
        Self {
            expecting: Expecting::Head,
            is_for_head: method == "HEAD",
            has_begun: false,
            unread: Vec::new(),
            response: Response::default(),
        }
    }

    /// Whether any byte has arrived.
    pub(super) const fn has_begun(&self) -> bool {
        self.has_begun
    }

    /// Returns the response once it is complete.
    pub(super) fn take_in(&mut self, bytes: &[u8]) -> Result<Option<Response>, Malformed> {
        self.has_begun = true;
        let mut unread = std::mem::take(&mut self.unread);
        unread.extend_from_slice(bytes);
        let mut rest = &unread[..];
        while let Some(length) = self.read(rest)? {
            rest = &rest[length..];
        }
        if self.expecting == Expecting::Nothing {
            // Nobody knows what further bytes belong to.
            self.response.keeps_alive &= rest.is_empty();
            return Ok(Some(self.response.clone()));
        }
        if rest.len() > HEAD_BYTES_MAX {
            return Err("the response has a head or a line of more than 64 KiB");
        }
        self.unread = rest.into();
        Ok(None)
    }

    /// The server has closed the connection. Returns the response if that completes it.
    pub(super) fn take_end(&self) -> Option<Response> {
        (self.expecting == Expecting::EndOfStream).then(|| self.response.clone())
    }

    /// Reads the next part, and returns its length. `None` if there is no whole one.
    fn read(&mut self, bytes: &[u8]) -> Result<Option<usize>, Malformed> {
        const BAD_CHUNK: Malformed = "the response has a malformed chunk";
        let part_of = |missing: u64| missing.min(bytes.len() as u64);
        let (length, next) = match self.expecting {
            Expecting::Body(0) => (0, Expecting::Nothing),
            Expecting::Chunk(0) => (0, Expecting::EndOfChunk),
            Expecting::Nothing => return Ok(None),
            _ if bytes.is_empty() => return Ok(None),
            Expecting::Head => return self.read_head(bytes),
            Expecting::Body(missing) => {
                (part_of(missing) as usize, Expecting::Body(missing - part_of(missing)))
            }
            Expecting::Chunk(missing) => {
                (part_of(missing) as usize, Expecting::Chunk(missing - part_of(missing)))
            }
            Expecting::EndOfStream => (bytes.len(), Expecting::EndOfStream),
            Expecting::ChunkSize => match httparse::parse_chunk_size(bytes).map_err(|_| BAD_CHUNK)? {
                Status::Partial => return Ok(None),
                Status::Complete((length, 0)) => (length, Expecting::Trailer),
                Status::Complete((length, size)) => (length, Expecting::Chunk(size)),
            },
            Expecting::EndOfChunk | Expecting::Trailer => {
                let Some(end) = bytes.iter().position(|byte| *byte == b'\n') else { return Ok(None) };
                let next = match (self.expecting, bytes[..end].trim_ascii().is_empty()) {
                    (Expecting::Trailer, true) => Expecting::Nothing,
                    (Expecting::Trailer, false) => Expecting::Trailer,
                    (_, true) => Expecting::ChunkSize,
                    (_, false) => return Err(BAD_CHUNK),
                };
                (end + 1, next)
            }
        };
        self.expecting = next;
        Ok(Some(length))
    }

    fn read_head(&mut self, bytes: &[u8]) -> Result<Option<usize>, Malformed> {
        let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
        let mut head = httparse::Response::new(&mut headers);
        // The limit must not depend on how the bytes were cut.
        let length = match head.parse(&bytes[..bytes.len().min(HEAD_BYTES_MAX)]) {
            Ok(Status::Complete(length)) => length,
            Ok(Status::Partial) => return Ok(None),
            Err(httparse::Error::TooManyHeaders) => return Err("the response has more than 100 headers"),
            Err(_) => return Err("the response is not HTTP/1.0 or HTTP/1.1"),
        };
        let status = head.code.expect("a complete head has a status");
        if INTERIM.contains(&status) {
            return Ok(Some(length));
        }
        let values = |name: &'static str| {
            let named = head.headers.iter().filter(move |header| header.name.eq_ignore_ascii_case(name));
            named.map(|header| String::from_utf8_lossy(header.value))
        };
        let words = |name| -> Vec<String> {
            let joined = values(name).collect::<Vec<_>>().join(",").to_ascii_lowercase();
            joined.split(',').map(str::trim).filter(|word| !word.is_empty()).map(Into::into).collect()
        };
        // RFC 9112, 6.3.
        self.expecting = match (&words("transfer-encoding")[..], &words("content-length")[..]) {
            _ if self.is_for_head || WITHOUT_BODY.contains(&status) => Expecting::Nothing,
            ([.., last], _) if last == "chunked" => Expecting::ChunkSize,
            ([], all @ [first, ..]) => {
                let length = first.parse().ok().filter(|_| all.iter().all(|other| other == first));
                Expecting::Body(length.ok_or("the response has a malformed `Content-Length`")?)
            }
            _ => Expecting::EndOfStream,
        };
        let says = |option: &str| words("connection").iter().any(|word| word == option);
        let is_persistent = !says("close") && (head.version == Some(1) || says("keep-alive"));
        self.response = Response {
            status,
            location: values("location").next().map(Into::into),
            keeps_alive: is_persistent && self.expecting != Expecting::EndOfStream,
        };
        Ok(Some(length))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_response_ends_with_its_last_byte_however_it_is_cut() {
        for (method, text) in [
            ("GET", "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nabc"),
            ("GET", "HTTP/1.0 200 OK\nconnection: Keep-Alive\ncontent-length: 0\n\n"),
            (
                "GET",
                "HTTP/1.1 200\r\nTransfer-Encoding: gzip, chunked\r\n\r\n2;x=1\r\n\r\n\r\n0\r\nSum: 1\r\n\r\n",
            ),
            ("PUT", "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n"),
            ("HEAD", "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n"),
        ] {
            for size in 1..=text.len() {
                let mut reader = Reader::new(method);
                let mut outcomes: Vec<_> =
                    text.as_bytes().chunks(size).map(|it| reader.take_in(it).unwrap()).collect();
                assert!(outcomes.pop().flatten().is_some_and(|response| response.keeps_alive), "{text:?}");
                assert!(outcomes.iter().all(Option::is_none), "{text:?}");
            }
        }
    }
}
