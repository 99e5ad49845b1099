"""The two S3 gateways, each with three copies and one empty bucket, on loopback and without TLS."""

import contextlib
import dataclasses
import functools
import hashlib
import hmac
import json
import pathlib
import re
import secrets
import shutil
import signal
import socket
import subprocess
import time
import tomllib
import urllib.parse
from collections.abc import Iterator

import bed
from bed import HOST, Missing, call, need, say
from cluster import Cluster

# What was measured. Later versions pass the option `fsync` on, and need no help from the file system.
SEAWEEDFS = "seaweedfs=4.18"
BUCKET = "bench"
# A volume takes one write at a time. With the default of 3 volumes, synced writes would wait for each other.
# It must be a multiple of the copies.
VOLUMES = 15
# The gateway looks for the filer's gRPC port this far above its HTTP port, whatever the options say.
GRPC_DISTANCE = 10_000


@dataclasses.dataclass
class Gateway:
    port: int
    key: str
    secret: str
    pids: list[int]
    # Patterns for the paths of the files that hold the content of objects, and of those that hold their names.
    content_files: str
    name_files: str
    signed_at: str = dataclasses.field(default_factory=lambda: time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()))

    def link(self, method: str, name: str = "") -> str:
        """The path of a presigned link to an object, or to the bucket: AWS Signature Version 4."""
        path = f"/{BUCKET}/{name}".rstrip("/")
        request = f"{method}\n{path}\n{self.query}\nhost:{HOST}:{self.port}\n\nhost\nUNSIGNED-PAYLOAD"
        text = f"AWS4-HMAC-SHA256\n{self.signed_at}\n{self.scope}\n{hashlib.sha256(request.encode()).hexdigest()}"
        return f"{path}?{self.query}&X-Amz-Signature={hmac.digest(self.signing_key, text.encode(), 'sha256').hex()}"

    @property
    def scope(self) -> str:
        return f"{self.signed_at[:8]}/us-east-1/s3/aws4_request"

    @functools.cached_property
    def query(self) -> str:
        return urllib.parse.urlencode({"X-Amz-Algorithm": "AWS4-HMAC-SHA256", "X-Amz-Credential": f"{self.key}/{self.scope}",
                                       "X-Amz-Date": self.signed_at, "X-Amz-Expires": 86_400, "X-Amz-SignedHeaders": "host"})

    @functools.cached_property
    def signing_key(self) -> bytes:
        key = f"AWS4{self.secret}".encode()
        for part in self.scope.split("/"):
            key = hmac.digest(key, part.encode(), "sha256")
        return key

    def create_bucket(self) -> None:
        status, answer = bed.ask(self.port, "PUT", self.link("PUT"))
        if status != 200:
            raise Missing(f"creating a bucket answers {status}: {answer}")


def seedbed(program: pathlib.Path, cluster: Cluster, on_leader: bool) -> Gateway:
    nodes = range(len(cluster.ports))
    states = ["up" for _ in nodes]
    bed.wait_for("all nodes", lambda: [node["state"] for node in cluster.get("/api/v1/storage/health")["nodes"]] == states)
    node = (cluster.get("/api/v1/storage/voters")["leader"] + (not on_leader)) % len(nodes)
    address = tomllib.loads((cluster.token_file.parent / f"n{node}/NODE.toml").read_text())["api"]["s3"]
    key, secret = re.findall(r"=(\S+)", call(program, "files", "s3-key", "--token-file", cluster.token_file))
    gateway = Gateway(int(address.split(":")[-1]), key, secret, [cluster.pid(node) for node in nodes],
                      content_files="/data/chunks/", name_files="/data/store/log/")
    gateway.create_bucket()
    return gateway


def weed(scratch: pathlib.Path) -> pathlib.Path:
    """The program of SeaweedFS: what is installed, or conda-forge's in the scratch folder."""
    if installed := shutil.which("weed"):
        return pathlib.Path(installed).resolve()
    program = scratch / "seaweedfs/bin/weed"
    if not program.exists():
        micromamba = need("micromamba", "install it, or put SeaweedFS's `weed` on the path")
        say(f"installing {SEAWEEDFS} from conda-forge...")
        call(micromamba, "create", "--yes", "--prefix", program.parents[1], "--override-channels", "-c", "conda-forge", SEAWEEDFS)
    return program


@contextlib.contextmanager
def seaweedfs(program: pathlib.Path, folder: pathlib.Path, is_synced: bool) -> Iterator[Gateway]:
    """A master, three volume servers, and a filer with the S3 gateway in its process.

    The option `fsync` does not reach the volume servers from the S3 gateway of 4.18 (seaweedfs/seaweedfs#10906), nor the
    replicas from anywhere (#10805), and the filer's LevelDB has no such option. So the folders of the volumes and of LevelDB
    get the attribute `S`, with which the kernel syncs each write before it returns. The volumes' indexes stay outside,
    because `fsync` would not sync them either.
    """
    processes = bed.Processes()

    def start(name: str, role: str, port: int, grpc: int, *options: str) -> None:
        home = folder / name
        (home / "data").mkdir(parents=True)
        if is_synced and role != "master":
            call(need("chattr", "install e2fsprogs"), "+S", home / "data")
        processes.start(program, "-logtostderr", role, f"-ip={HOST}", f"-ip.bind={HOST}", f"-port={port}", f"-port.grpc={grpc}",
                        *options, log=home / "log", cwd=home)
        bed.wait_for(f"SeaweedFS's {name}", lambda: bed.listens(grpc))

    try:
        port, grpc = bed.free_port(), bed.free_port()
        master = f"-master={HOST}:{port}.{grpc}"
        start("master", "master", port, grpc, "-mdir=data", "-peers=none", "-defaultReplication=002", "-telemetry=false")
        for node in range(3):
            start(f"volume{node}", "volume", bed.free_port(), bed.free_port(), master, "-dir=data", "-dir.idx=.",
                  f"-max={4 * VOLUMES}")
        key, secret, filer, s3 = secrets.token_hex(10), secrets.token_hex(32), free_filer_port(), bed.free_port()
        user = {"name": "bench", "credentials": [{"accessKey": key, "secretKey": secret}], "actions": ["Admin"]}
        (folder / "s3.json").write_text(json.dumps({"identities": [user]}))
        start("filer", "filer", filer, filer + GRPC_DISTANCE, master, "-defaultStoreDir=data", "-localSocket=filer.sock", "-s3",
              f"-s3.port={s3}", f"-s3.port.grpc={bed.free_port()}", "-s3.port.iceberg=0", "-s3.localSocket=s3.sock",
              f"-s3.config={folder / 's3.json'}")
        bed.wait_for("SeaweedFS's gateway", lambda: bed.listens(s3))
        rule = f"-locationPrefix=/buckets/{BUCKET}/ -replication=002 -volumeGrowthCount={VOLUMES} -fsync={is_synced}"
        said = subprocess.run([program, "-logtostderr", "shell", master, f"-filer={HOST}:{filer}"],
                              input=f"fs.configure {rule} -apply\n", capture_output=True, text=True, timeout=60)
        if f"/buckets/{BUCKET}/" not in said.stdout:
            raise Missing(f"fs.configure failed:\n{said.stdout}{said.stderr}")
        gateway = Gateway(s3, key, secret, [process.pid for process in processes.running],
                          content_files=rf"/{BUCKET}_\d+\.dat$", name_files=r"/filerldb2/.*\.log$")
        gateway.create_bucket()
        yield gateway
    finally:
        # Asked to end, each would wait for ten seconds.
        for process in list(processes.running):
            processes.stop(process, signal.SIGKILL)


def free_filer_port() -> int:
    while True:
        port = bed.free_port()
        with socket.socket() as probe, contextlib.suppress(OSError, OverflowError):
            probe.bind((HOST, port + GRPC_DISTANCE))
            return port
