"""A user who sets nothing exposes nothing: no read without a key, and no secret for git."""

import contextlib
import http.server
import json
import os
import re
import signal
import subprocess
import threading
import tomllib
from pathlib import Path

import pytest
from clouds import Cloud, run, wait_for
from test_long_lives import OPEN_ROUTES, ROUTES_WITH_SECRETS, api_of

CLUSTERS = sorted(path.stem for path in (Path(__file__).parents[2] / "scenarios/clusters").glob("*.toml"))
NOBODY = 65534


@pytest.fixture(autouse=True)
def in_own_folder(tmp_path, monkeypatch):
    monkeypatch.setenv("SEEDBED", os.path.abspath(os.environ["SEEDBED"]))
    monkeypatch.chdir(tmp_path)


def seedbed(*arguments, status=0):
    return run(os.environ["SEEDBED"], *arguments, env={"PATH": os.environ["PATH"]}, status=status)


@contextlib.contextmanager
def up(cluster, *options):
    """Yields the folder of node 0."""
    try:
        assert "warning" not in seedbed("up", cluster, "--detach", "--set=api_port=0", *options).err
        yield Path(".seedbed", cluster, "n0")
    finally:
        seedbed("down", cluster)


def taken_by_git():
    run("git", "add", ".")
    return run("git", "ls-files").out.split()


@pytest.mark.parametrize("cluster", CLUSTERS)
def test_no_route_of_a_built_in_cluster_answers_without_a_key_and_git_takes_nothing(cluster, tmp_path):
    run("git", "init", "--quiet")
    with up(cluster) as node:
        api, request = api_of(node), Cloud(tmp_path, tls=False).request
        routes = json.loads(request("GET", f"{api}/api/v1/openapi.json")[1])["paths"]
        assert "/api/v1/status" in routes
        for route in routes.keys() - OPEN_ROUTES:
            for method in routes[route]:
                status = request(method.upper(), api + re.sub(r"\{.*?}", "1", route))[0]
                assert status in (range(400, 500) if route in ROUTES_WITH_SECRETS else [401]), (method, route)
        seedbed("key", "list", "--api", api)
        assert taken_by_git() == []


def test_open_reads_open_neither_changes_nor_a_proxy(tmp_path):
    request = Cloud(tmp_path, tls=False).request
    with up("kv", "--set=nodes=1", "--set=private_reads=false") as node:
        assert request("GET", f"{api_of(node)}/api/v1/kv")[0] == 200
        assert request("PUT", f"{api_of(node)}/api/v1/kv/a", b"b")[0] == 401
    with up("kv", "--set=nodes=1", "--set=private_reads=false", '--set=api_hosts=["kv.example.org"]') as node:
        assert request("GET", f"{api_of(node)}/api/v1/kv")[0] == 401


@contextlib.contextmanager
def impostor(port):
    """A server that has taken the port of a node. Yields the `Authorization` of each request to it."""
    shown = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            shown.append(self.headers["Authorization"])
            self.send_error(404)

    with http.server.HTTPServer(("127.0.0.1", port), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield shown
        finally:
            server.shutdown()


def test_a_command_takes_the_token_only_of_a_running_node():
    with up("kv", "--set=nodes=1") as node:
        api = api_of(node)
        seedbed("kv", "put", "a", "b", "--api", api)
        assert seedbed("kv", "get", "a", "--api", api.replace("127.0.0.1", "localhost")).out.strip() == "b"
        Path("wrong").write_text("not-the-token-of-this-node")
        seedbed("kv", "get", "a", "--api", api, "--token-file", "wrong", status=2)
        os.kill(int((node / "pid").read_text().split()[0]), signal.SIGKILL)
        wait_for("the end of the node", lambda: "cannot be reached" in seedbed("kv", "get", "a", "--api", api, status=None).err)
        with impostor(int(api.rpartition(":")[2])) as shown:
            seedbed("kv", "get", "a", "--api", api, status=None)
        assert set(shown) == {None}


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give a folder away")
def test_a_command_takes_no_token_from_the_folder_of_another_user():
    with up("kv", "--set=nodes=1") as node:
        for path in [node.parent, node, node / "NODE.toml", node.parent / "token"]:
            os.chown(path, NOBODY, -1)
            assert "--token-file" in seedbed("kv", "list", "--api", api_of(node), status=2).err, path
            os.chown(path, 0, -1)
        seedbed("kv", "list", "--api", api_of(node))


def test_git_takes_no_secret_of_a_founded_joined_or_restored_node(tmp_path):
    run("git", "init", "--quiet")
    with Cloud(tmp_path / "machines") as cloud:
        cloud.found("beta")
        # The other files are the test's.
        assert [name for name in taken_by_git() if name.count("/") > 1] == []
        seedbed("cloud", "status", "--api", cloud["alpha"].api, status=2)
        with contextlib.chdir(cloud.folder):
            assert "alpha" in seedbed("cloud", "status", "--api", cloud["alpha"].api, status=None).out
    with up("kv", "--set=nodes=1") as node:
        seedbed("join", seedbed("token", "new", node / "NODE.toml").out.strip(), "--only")
    seedbed("backup", node.parent, tmp_path / ".git/kv.tar")
    seedbed("restore", tmp_path / ".git/kv.tar", "restored")
    assert Path("seedbed-kv/key").exists() and Path("restored/token").exists()
    assert [name for name in taken_by_git() if not name.startswith("machines/")] == []


def test_a_folder_of_the_user_gets_no_gitignore():
    run("git", "init", "--quiet")
    Path("notes.txt").write_text("mine")
    assert "git does not ignore the secrets" in seedbed("up", "kv", "--only", "--dir", ".").err
    assert not Path(".gitignore").exists()
    assert "notes.txt" in taken_by_git() and "n0/key" not in taken_by_git()


def test_each_folder_for_a_machine_has_a_certificate_for_its_addresses():
    hosts = ["192.0.2.1", "192.0.2.2"]
    Path("far.toml").write_text('protocol = "kv"\n' + "".join(f'[[node]]\naddress = "{host}"\n' for host in hosts))
    assert "https://192.0.2.2:8001" in seedbed("up", "far.toml", "--only").out
    for number, host in enumerate(hosts):
        node = Path(f".seedbed/far/n{number}")
        certificate = node / tomllib.loads((node / "NODE.toml").read_text())["api"]["cert"]
        verify = ["openssl", "verify", "-x509_strict", "-CAfile", ".seedbed/far/ca.pem", "-verify_ip"]
        run(*verify, host, certificate)
        assert subprocess.run([*verify, "192.0.2.3", certificate], capture_output=True).returncode != 0
        assert not (node / "authority.key").exists()


@pytest.mark.parametrize(
    ("cluster", "formats"), [("compute", ["scheduler 10"]), ("documents", ["documents 7"]), ("cloud", ["access 2", "files 5"])]
)
def test_a_new_cluster_has_the_latest_versions_although_a_member_never_starts(cluster, formats):
    seedbed("up", cluster, "--only", "--set=api_port=0")
    with Cloud(".", tls=False) as processes:
        machine = processes.add_machine("first")
        machine.start("node", f".seedbed/{cluster}/n0/NODE.toml")
    stored = [path.read_text().splitlines()[1] for path in Path(f".seedbed/{cluster}/n0/data").rglob("format")]
    assert set(formats) <= set(stored)
