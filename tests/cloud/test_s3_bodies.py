"""A body that is wrong in any way stores nothing, and leaves the old object or part."""

import dataclasses
import functools
import random
import socket

import pytest
from s3_wire import UNSIGNED, Wire, checksum, completion, sha256

OLD = b"what was there before"
# Content of one chunk of the store is written in one step, and longer content in an upload.
CONTENTS = {"small": random.Random(1).randbytes(3000), "large": random.Random(2).randbytes((1 << 20) + 3000)}
SIGNED, SIGNED_WITH_TRAILER = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD", "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER"
UNSIGNED_WITH_TRAILER = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
BAD_DIGEST, INCOMPLETE = (400, "BadDigest"), (400, "IncompleteBody")
BAD_SIGNATURE, BAD_TRAILER = (403, "SignatureDoesNotMatch"), (400, "MalformedTrailerError")

# Python takes a while for the CRCs that it lacks.
known_checksum = functools.cache(checksum)


@pytest.fixture(scope="module")
def wire(plain):
    return Wire(plain)


@pytest.fixture(params=CONTENTS)
def content(request):
    return CONTENTS[request.param]


@pytest.fixture(params=["object", "part"])
def place(request, wire, bucket):
    return Place(wire, bucket, is_part=request.param == "part")


class Place:
    """An object or a part, which has old content."""

    def __init__(self, wire, bucket, is_part):
        self.wire, self.bucket, self.path = wire, bucket, f"/{bucket}/key"
        self.upload = wire.begin_upload(self.path) if is_part else None
        self.target = f"{self.upload}&partNumber=1" if is_part else self.path
        self.tag = wire.do("PUT", self.target, OLD).headers["etag"]
        self.before = self.state()

    def state(self):
        return self.wire.do("GET", self.upload or f"/{self.bucket}").body

    def read(self, tag):
        if self.upload:
            self.wire.do("POST", self.upload, completion(tag))
        return self.wire.do("GET", self.path).body

    def check(self, send, refusals, content):
        """Sends the content with each of these flaws, and at last without one."""
        for flaw, refusal in refusals.items():
            assert send(flaw).error == refusal, flaw
            assert self.state() == self.before, flaw
        answer = send(None)
        assert answer.status == 200, answer.body
        assert self.read(answer.headers["etag"]) == content


def flipped(content, at):
    changed = bytearray(content)
    changed[at] ^= 1
    return bytes(changed)


@pytest.mark.parametrize("claim", ["signed", "MD5", "CRC32", "CRC32C", "CRC64NVME", "SHA1", "SHA256"])
def test_a_plain_body_must_be_as_its_head_claims(wire, place, content, claim):
    header = "content-md5" if claim == "MD5" else f"x-amz-checksum-{claim.lower()}"
    headers, payload = ({}, sha256(content)) if claim == "signed" else ({header: known_checksum(claim, content)}, UNSIGNED)
    bodies = {"first byte": flipped(content, 0), "last byte": flipped(content, -1)}
    bodies |= {"short": content[:-1], "long": content + b"\0"}
    refusal = (400, "XAmzContentSHA256Mismatch") if claim == "signed" else BAD_DIGEST

    def send(flaw):
        return wire.request("PUT", place.target, headers, payload).send(bodies.get(flaw, content))

    place.check(send, dict.fromkeys(bodies, refusal), content)


@pytest.mark.parametrize("kind", [SIGNED, SIGNED_WITH_TRAILER, UNSIGNED_WITH_TRAILER])
def test_a_body_in_chunks_must_be_right_to_its_end(wire, place, content, kind):
    refusals = dict.fromkeys(["claims more", "claims less", "chunk claims less", "no last chunk"], INCOMPLETE)
    of_content = BAD_DIGEST if kind == UNSIGNED_WITH_TRAILER else BAD_SIGNATURE
    refusals |= dict.fromkeys(["first byte", "last byte", "swapped"], of_content)
    if kind != UNSIGNED_WITH_TRAILER:
        refusals |= dict.fromkeys(["first signature", "last signature", "no signature"], BAD_SIGNATURE)
    if kind != SIGNED:
        refusals |= {"checksum": BAD_DIGEST, "no trailer": BAD_TRAILER, "other trailer": BAD_TRAILER}
    if kind == SIGNED_WITH_TRAILER:
        refusals |= dict.fromkeys(["trailer signature", "no trailer signature"], BAD_SIGNATURE)

    def send(flaw):
        request, body = in_chunks(wire, place.target, content, kind, flaw)
        # As aws-cli does it over HTTPS.
        return request.send(body, is_chunked=kind == UNSIGNED_WITH_TRAILER)

    place.check(send, refusals, content)
    assert "content-encoding" not in wire.do("HEAD", place.path).headers


@dataclasses.dataclass
class Chunk:
    data: bytes
    length: int
    signature: str | None


def in_chunks(wire, target, content, kind, flaw=None):
    """A request in `aws-chunked`, and its body."""
    length = len(content) + {"claims more": 1, "claims less": -1}.get(flaw, 0)
    headers = {"content-encoding": "aws-chunked", "x-amz-decoded-content-length": length}
    request = wire.request("PUT", target, headers | ({} if kind == SIGNED else {"x-amz-trailer": "x-amz-checksum-crc32"}), kind)
    pieces = [content[:1000], content[1000:-1000], content[-1000:], b""]
    chunks = [Chunk(data, len(data), None if kind == UNSIGNED_WITH_TRAILER else request.sign_chunk(data)) for data in pieces]
    first, middle, last, end = chunks
    match flaw:
        case "first byte":
            first.data = flipped(first.data, 0)
        case "last byte":
            last.data = flipped(last.data, -1)
        case "swapped":
            chunks = [last, middle, first, end]
        case "chunk claims less":
            last.length -= 1
        case "first signature":
            first.signature = sha256(b"")
        case "last signature":
            end.signature = sha256(b"")
        case "no signature":
            last.signature = None
    lines = []
    for chunk in chunks:
        lines.append(f"{chunk.length:x}{f';chunk-signature={chunk.signature}' if chunk.signature else ''}".encode())
        lines += [chunk.data] if chunk.data else []
    lines = lines[:-1] if flaw == "no last chunk" else [*lines, *trailer(request, content, kind, flaw), b""]
    return request, b"".join(line + b"\r\n" for line in lines)


def trailer(request, content, kind, flaw):
    if kind == SIGNED or flaw == "no trailer":
        return []
    algorithm = "SHA1" if flaw == "other trailer" else "CRC32"
    line = f"x-amz-checksum-{algorithm.lower()}:{checksum(algorithm, OLD if flaw == 'checksum' else content)}"
    if kind == UNSIGNED_WITH_TRAILER or flaw == "no trailer signature":
        return [line.encode()]
    signature = request.sign_trailer("another line" if flaw == "trailer signature" else line)
    return [line.encode(), f"x-amz-trailer-signature:{signature}".encode()]


@pytest.mark.parametrize("kind", [UNSIGNED, SIGNED, UNSIGNED_WITH_TRAILER])
def test_a_client_that_hangs_up_stores_nothing(wire, place, content, kind):
    for is_chunked in (False, True):
        plain = wire.request("PUT", place.target), content
        request, body = plain if kind == UNSIGNED else in_chunks(wire, place.target, content, kind)
        for sent in (len(body) // 2, len(body) - 1):
            with request.begin(None if is_chunked else len(body)) as connection:
                connection.sendall(b"%x\r\n%b\r\n" % (sent, body[:sent]) if is_chunked else body[:sent])
                connection.shutdown(socket.SHUT_WR)
                # The node has dealt with the request when it answers or hangs up, too.
                assert not connection.recv(100).startswith(b"HTTP/1.1 2")
            assert place.state() == place.before
    assert place.read(place.tag) == OLD
