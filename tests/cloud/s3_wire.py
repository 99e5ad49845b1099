"""Requests to S3, byte by byte, with signatures of version 4. No library sends the wrong ones that the tests need.

Source: "Authenticating Requests (AWS Signature Version 4)" in Amazon's API reference.
"""

import base64
import contextlib
import dataclasses
import hashlib
import hmac
import http.client
import re
import socket
import time
import urllib.parse
import zlib

UNSIGNED = "UNSIGNED-PAYLOAD"
# On a busy machine, a copy or a completion may fail after its status 200. Tests see the status of its error, which is mostly 400.
LATE_ERRORS = {"AccessDenied": 403, "NoSuchBucket": 404, "NoSuchKey": 404, "NoSuchUpload": 404, "ConditionalRequestConflict": 409,
               "PreconditionFailed": 412, "InvalidRange": 416, "InternalError": 500, "ServiceUnavailable": 503}


def sha256(content):
    return hashlib.sha256(content).hexdigest()


def reflected_crc(polynomial, length):
    """A CRC of so many bytes, whose register begins and ends inverted."""
    table, ones = [], (1 << 8 * length) - 1
    for entry in range(256):
        for _ in range(8):
            entry = entry >> 1 ^ polynomial * (entry & 1)
        table.append(entry)

    def digest(content):
        register = ones
        for byte in content:
            register = register >> 8 ^ table[register & 255 ^ byte]
        return (register ^ ones).to_bytes(length, "big")

    return digest


DIGESTS = {
    "MD5": lambda content: hashlib.md5(content).digest(),
    "CRC32": lambda content: zlib.crc32(content).to_bytes(4, "big"),
    "CRC32C": reflected_crc(0x82F63B78, 4),
    "CRC64NVME": reflected_crc(0x9A6C9329AC4BC9B5, 8),
    "SHA1": lambda content: hashlib.sha1(content).digest(),
    "SHA256": lambda content: hashlib.sha256(content).digest(),
}


def checksum(algorithm, content):
    return base64.b64encode(DIGESTS[algorithm](content)).decode()


@dataclasses.dataclass
class Answer:
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    def texts(self, element):
        return re.findall(f"<{element}>(.*?)</{element}>", self.body.decode())

    @property
    def error(self):
        """The status, and the code if the answer has one."""
        return self.status, *(self.texts("Code") if self.status >= 300 else [])


class Request:
    """A signed head. A test may change `headers` before it sends them."""

    def __init__(self, wire, method, target, headers, payload, age):
        self.address, self.line = wire.address, f"{method} {target} HTTP/1.1"
        moment = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(time.time() - age))
        scope = f"{moment[:8]}/us-east-1/s3/aws4_request"
        self.time_and_scope, self.key = f"{moment}\n{scope}", f"AWS4{wire.secret}".encode()
        for part in scope.split("/"):
            self.key = hmac.digest(self.key, part.encode(), "sha256")
        own = {"host": "{}:{}".format(*wire.address), "x-amz-date": moment, "x-amz-content-sha256": payload}
        self.headers = sorted((own | headers).items())
        path, _, query = target.partition("?")
        pairs = sorted(pair.partition("=")[::2] for pair in query.split("&") if pair)
        names = ";".join(name for name, _ in self.headers)
        lines = [method, path, "&".join(map("=".join, pairs)), *(f"{name}:{value}" for name, value in self.headers), "", names]
        self.signature = self.sign("", sha256("\n".join([*lines, payload]).encode()))
        fields = f"Credential={wire.key_id}/{scope},SignedHeaders={names},Signature={self.signature}"
        self.headers.append(("authorization", f"AWS4-HMAC-SHA256 {fields}"))

    def sign(self, kind, *lines):
        text = "\n".join([f"AWS4-HMAC-SHA256{kind}", self.time_and_scope, *lines])
        return hmac.digest(self.key, text.encode(), "sha256").hex()

    def sign_chunk(self, chunk):
        self.signature = self.sign("-PAYLOAD", self.signature, sha256(b""), sha256(chunk))
        return self.signature

    def sign_trailer(self, line):
        return self.sign("-TRAILER", self.signature, sha256(f"{line}\n".encode()))

    def begin(self, length):
        """Sends the head, and returns the connection. Without a length, the body has the chunks of HTTP."""
        framing = ("transfer-encoding", "chunked") if length is None else ("content-length", length)
        lines = [self.line, *(f"{name}: {value}" for name, value in [*self.headers, framing]), "", ""]
        connection = socket.create_connection(self.address, timeout=20)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        connection.sendall("\r\n".join(lines).encode())
        return connection

    def send(self, body=b"", is_chunked=False):
        with self.begin(None if is_chunked else len(body)) as connection:
            return self.finish(connection, b"%x\r\n%b\r\n0\r\n\r\n" % (len(body), body) if is_chunked else body)

    def finish(self, connection, rest):
        # A node that refuses a request need not read the rest of it.
        with contextlib.suppress(ConnectionError):
            connection.sendall(rest)
        with http.client.HTTPResponse(connection, method=self.line.split()[0]) as response:
            response.begin()
            answer = Answer(response.status, response.headers, response.read())
        if response.chunked and answer.status == 200 and answer.body.endswith(b"</Error>"):
            answer.status = LATE_ERRORS.get(answer.texts("Code")[0], 400)
        return answer


class Wire:
    """A client of one machine without TLS. Names of headers are in lower case, and targets are encoded already."""

    def __init__(self, cloud, at=None, key=None):
        address, credentials = urllib.parse.urlsplit((at or cloud.running()[0]).s3), cloud.s3_credentials(key)
        self.address = address.hostname, address.port
        self.key_id, self.secret = credentials["AWS_ACCESS_KEY_ID"], credentials["AWS_SECRET_ACCESS_KEY"]

    def request(self, method, target, headers=None, payload=UNSIGNED, age=0):
        return Request(self, method, target, headers or {}, payload, age)

    def ask(self, method, target, body=b"", headers=None):
        return self.request(method, target, headers, sha256(body)).send(body)

    def do(self, method, target, body=b"", headers=None):
        """A request that must succeed."""
        answer = self.ask(method, target, body, headers)
        assert answer.status < 300, f"{method} {target}: {answer.status} {answer.body}"
        return answer

    def begin_upload(self, path):
        """Returns the target of a new multipart upload."""
        return f"{path}?uploadId={self.do('POST', f'{path}?uploads').texts('UploadId')[0]}"

    def state(self, bucket):
        """All objects and uploads of a bucket, with their tags and times."""
        return self.do("GET", f"/{bucket}").body, self.do("GET", f"/{bucket}?uploads").body


def completion(*tags):
    parts = (f"<Part><PartNumber>{number}</PartNumber><ETag>{tag}</ETag></Part>" for number, tag in enumerate(tags, 1))
    return f"<CompleteMultipartUpload>{''.join(parts)}</CompleteMultipartUpload>".encode()


def deletion(*keys):
    return f"<Delete>{''.join(f'<Object><Key>{key}</Key></Object>' for key in keys)}</Delete>".encode()
