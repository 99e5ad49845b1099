"""A download ends with its permission, and a slow copy keeps its connection busy."""

import http.client
import json
import signal
import socket
import time
import urllib.parse
from concurrent.futures import ThreadPoolExecutor
from xml.etree import ElementTree

import pytest
from botocore.exceptions import ClientError
from clouds import Cloud, wait_for
from s3_wire import Wire, completion

# More than the buffers of a connection hold.
SIZE = 12 << 20
# A download checks its permission at most every 100 ms.
CHECK_SECONDS = 0.2


def bearer(key):
    return {"Authorization": f"Bearer {key.read_text().strip()}"}


class Download:
    """A response whose client has read only the head."""

    def __init__(self, url, headers=None):
        self.url = url
        self.headers = headers or {}
        parts = urllib.parse.urlsplit(url)
        self.connection = http.client.HTTPConnection(parts.netloc, timeout=60)
        self.connection.connect()
        self.connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 256 << 10)
        self.connection.request("GET", f"{parts.path}?{parts.query}", headers=self.headers)
        self.response = self.connection.getresponse()
        assert self.response.status in (200, 206)

    def is_complete(self):
        try:
            self.response.read()
        except (http.client.IncompleteRead, ConnectionError):
            return False
        finally:
            self.connection.close()
        return True


def open_downloads(cloud, machine, key):
    api = f"{machine.api}/api/v1"
    signed = Wire(cloud, machine, key).request("GET", "/long/file")
    link = json.loads(cloud.request("GET", f"{api}/storage/links/long/file", headers=bearer(key))[1])
    return {
        "REST": Download(f"{api}/files/long/file", bearer(key)),
        "range": Download(f"{api}/files/long/file", {**bearer(key), "Range": "bytes=5-"}),
        "link": Download(machine.api + link["path"]),
        "S3": Download(f"{machine.s3}/long/file", dict(signed.headers)),
        "presigned": Download(cloud.s3(machine, key).generate_presigned_url("get_object", {"Bucket": "long", "Key": "file"})),
    }


def open_share(cloud, machine, key):
    """The id of a new share, and a view of it."""
    api = f"{machine.api}/api/v1"
    headers = {**bearer(key), "Content-Type": "application/json"}
    share = json.loads(cloud.request("POST", f"{api}/storage/shares/long/file", b'{"views":1,"lifetime_s":600}', headers)[1])
    return share["id"], Download(f"{api}/shared", {"x-share-secret": share["link"].split("=")[1]})


def completed(cloud, downloads):
    """The downloads that reach their end, although new requests are refused."""
    rest = downloads["REST"]
    wait_for("the refusal", lambda: cloud.request("HEAD", rest.url, headers=rest.headers)[0] != 200)
    time.sleep(CHECK_SECONDS)
    return [name for name, download in downloads.items() if download.is_complete()]


def test_downloads_end_with_their_permission(tmp_path):
    with Cloud(tmp_path, tls=False) as cloud:
        alpha = cloud.found()["alpha"]
        cloud.wait_for_copies()
        Wire(cloud).do("PUT", "/long")
        cloud.seedbed("files", "put", "-", "long/file", stdin=bytes(SIZE))
        for name, withdrawal in {"ann": ["remove", "ann"], "bob": ["revoke", "bob", "files:write:long/"]}.items():
            key = cloud.add_user(name, "files:write:long/")
            downloads = {**open_downloads(cloud, alpha, key), "share": open_share(cloud, alpha, key)[1]}
            cloud.seedbed("user", *withdrawal)
            assert completed(cloud, downloads) == [], withdrawal

        _, kept = open_share(cloud, alpha, cloud.token)
        share, removed = open_share(cloud, alpha, cloud.token)
        cloud.seedbed("shares", "--remove", share)
        time.sleep(CHECK_SECONDS)
        assert not removed.is_complete()
        assert kept.is_complete()

        for key, options in [(cloud.token, []), (cloud.add_user("eve", "files:read"), ["--secret", "--yes"])]:
            downloads = open_downloads(cloud, alpha, key)
            cloud.seedbed("cloud", "new-token", *options)
            assert completed(cloud, downloads) == [], options
            cloud.token.write_bytes((alpha.folder / "token").read_bytes())
            Wire(cloud).do("HEAD", "/long/file")

        beta = cloud.join("beta")
        wait_for("the votes of beta", lambda: not (beta.folder / "seeks-vote").exists())
        downloads = open_downloads(cloud, beta, cloud.token)
        cloud.seedbed("cloud", "retire", "beta", "--force", at=alpha)
        assert completed(cloud, downloads) == []


def test_a_slow_copy_sends_spaces_and_then_its_result_or_its_error(tmp_path):
    with Cloud(tmp_path, tls=False) as cloud:
        beta = cloud.found("beta", verb=("found", "--set", "service.files.params.log.patience=8s"))["beta"]
        wait_for("the votes of beta", lambda: not (beta.folder / "seeks-vote").exists())
        cloud.seedbed("cloud", "demote", "beta", "--force")
        wire = Wire(cloud)
        wire.do("PUT", "/slow")
        tag = wire.do("PUT", "/slow/source", bytes(9000)).headers["etag"]
        upload = wire.begin_upload("/slow/parts")
        source = {"x-amz-copy-source": "slow/source"}
        wait_for("an early error", lambda: "content-length" in wire.ask("PUT", "/missing/copy", headers=source).headers)
        assert wire.ask("PUT", "/missing/copy", headers=source).error == (404, "NoSuchBucket")

        # Each write waits for its second copy.
        beta.process.send_signal(signal.SIGSTOP)
        connections = [wire.request("PUT", target, source).begin(0) for target in ("/slow/copy", f"{upload}&partNumber=1")]
        responses = [http.client.HTTPResponse(connection) for connection in connections]
        starts = []
        for response in responses:
            response.begin()
            starts.append(response.readline() + response.read(2))
            assert starts[-1].endswith(b"?>\n  ")
        beta.process.send_signal(signal.SIGCONT)
        for start, response in zip(starts, responses, strict=True):
            assert ElementTree.fromstring(start + response.read()).findtext("{*}ETag") == tag
        wire.do("POST", upload, completion(tag))

        beta.kill()
        with ThreadPoolExecutor() as pool:
            once = ["--retries", "1", "--low-level-retries", "1"]
            rclone = pool.submit(cloud.client, "rclone", "copyto", *once, "cloud:slow/source", "cloud:slow/late", status=1)
            with pytest.raises(ClientError, match="ServiceUnavailable"):
                cloud.s3().copy_object(Bucket="slow", Key="late", CopySource="slow/source")
            assert "ServiceUnavailable" in rclone.result().err
        assert wire.ask("HEAD", "/slow/late").status == 404
