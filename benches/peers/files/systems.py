"""The stores that are compared. Files are named by numbers."""

import contextlib
import dataclasses
import functools
import hashlib
import hmac
import pathlib
import secrets
import time
import urllib.parse
from collections.abc import Callable, Iterator

import bed
import web
from bed import HOST, call
from cluster import Cluster


@dataclasses.dataclass
class Store:
    """Where a request goes, by its method and file."""

    port: int
    path: Callable[[str, int], str] = lambda _, name: f"/{name}"
    header: str = "Accept: */*"


def seedbed(cluster: Cluster, on_leader: bool = True) -> Store:
    states = ["up"] * len(cluster.ports)
    bed.wait_for("all nodes", lambda: [node["state"] for node in cluster.get("/api/v1/storage/health")["nodes"]] == states)
    node = cluster.get("/api/v1/storage/voters")["leader"] - (not on_leader)
    return Store(cluster.ports[node], lambda _, name: f"/api/v1/files/{name}", f"Authorization: Bearer {cluster.token}")


def presigned(port: int, key: str, secret: str, method: str, name: int) -> str:
    """A path with AWS Signature Version 4."""
    now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    scope = f"{now[:8]}/garage/s3/aws4_request"
    query = urllib.parse.urlencode({"X-Amz-Algorithm": "AWS4-HMAC-SHA256", "X-Amz-Credential": f"{key}/{scope}",
                                    "X-Amz-Date": now, "X-Amz-Expires": 3600, "X-Amz-SignedHeaders": "host"})
    request = f"{method}\n/bench/{name}\n{query}\nhost:{HOST}:{port}\n\nhost\nUNSIGNED-PAYLOAD"
    signature = f"AWS4{secret}".encode()
    for part in [*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(request.encode()).hexdigest()}"]:
        signature = hmac.digest(signature, part.encode(), "sha256")
    return f"/bench/{name}?{query}&X-Amz-Signature={signature.hex()}"


@contextlib.contextmanager
def garage(program: str, folder: pathlib.Path) -> Iterator[Store]:
    """Three nodes with three synced copies."""
    key, secret = f"GK{secrets.token_hex(12)}", secrets.token_hex(32)
    ask = functools.partial(call, program, "-c", folder / "garage0.toml")
    with contextlib.ExitStack() as stack:
        for node in range(3):
            home, rpc, port = folder / f"garage{node}", bed.free_port(), bed.free_port()
            config = home.with_suffix(".toml")
            config.write_text("\n".join([
                f'metadata_dir = "{home}/meta"', f'data_dir = "{home}/data"', "metadata_fsync = true", "data_fsync = true",
                "replication_factor = 3", 'compression_level = "none"', f'rpc_secret = "{secret}"',
                f'rpc_bind_addr = "{HOST}:{rpc}"', f'rpc_public_addr = "{HOST}:{rpc}"',
                "[s3_api]", 's3_region = "garage"', f'api_bind_addr = "{HOST}:{port}"']))
            stack.enter_context(web.serving(home, port, "env", "RUST_LOG=error", program, "-c", config, "server"))
            name = call(program, "-c", config, "node", "id", "-q").strip()
            if node:
                ask("node", "connect", name)
            ask("layout", "assign", "-z", node, "-c", "100G", name[:16])
        ask("layout", "apply", "--version", 1)
        ask("bucket", "create", "bench")
        ask("key", "import", "--yes", key, secret)
        ask("bucket", "allow", "--read", "--write", "bench", "--key", key)
        yield Store(port, functools.partial(presigned, port, key, secret))
