"""Web servers to compare with, and the load generator wrk."""

import contextlib
import getpass
import pathlib
import re
from collections.abc import Iterator

import bed
from bed import Missing, call, need, wait_for


@contextlib.contextmanager
def serving(folder: pathlib.Path, port: int, *command: object) -> Iterator[int]:
    """Runs a program that listens on this port."""
    folder.mkdir(parents=True, exist_ok=True)
    processes = bed.Processes()
    try:
        processes.start(*command, log=folder / "log", cwd=folder)
        wait_for(str(command[0]), lambda: bed.listens(port), 20)
        yield port
    finally:
        processes.stop_all()


def nginx(folder: pathlib.Path, server: str, http: str = "") -> contextlib.AbstractContextManager[int]:
    """nginx with these directives, and a worker for each core."""
    folder.mkdir(parents=True, exist_ok=True)
    port = bed.free_port()
    paths = " ".join(f"{kind}_temp_path tmp;" for kind in ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"])
    (folder / "nginx.conf").write_text(f"""
        daemon off; user {getpass.getuser()}; pid pid; worker_processes auto; events {{ worker_connections 4096; }}
        http {{ access_log off; sendfile on; tcp_nopush on; keepalive_requests 10000000; {paths} {http}
                server {{ listen {bed.HOST}:{port} backlog=4096; {server} }} }}""")
    return serving(folder, port, need("nginx", "install nginx-light"), "-p", folder, "-c", "nginx.conf", "-e", "stderr")


def wrk(url: str, connections: int, *options: object, seconds: int = 3) -> tuple[float, float]:
    """Requests a second, and their 99th percentile in ms. Every request must succeed."""
    said = call(need("wrk", "install wrk"), "-t1", f"-c{connections}", f"-d{seconds}s", "--timeout=20s", "--latency",
                url, *options)
    if "Non-2xx" in said or "Socket errors" in said:
        raise Missing(f"requests failed:\n{said}")
    slow, unit = re.findall(r"99%\s+([\d.]+)(\w+)", said)[0]
    return float(re.findall(r"Requests/sec:\s+(\S+)", said)[0]), float(slow) * {"us": 1e-3, "ms": 1, "s": 1e3}[unit]
