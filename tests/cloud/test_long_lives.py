"""Private reads, and the bounds of recordings and logs."""

import contextlib
import json
import os
import re
import subprocess
import tomllib
from collections.abc import Iterator
from pathlib import Path

from clouds import Cloud, run, wait_for

OPEN_ROUTES = {"/", "/page.css", "/page.js", "/healthz", "/readyz", "/api/v1/openapi.json"}
# These check the secret of a link or of a share.
ROUTES_WITH_SECRETS = {"/api/v1/storage/downloads/{link}", "/api/v1/shared"}


def seedbed(*arguments: str | Path, status: int | None = 0) -> subprocess.CompletedProcess:
    return run(os.environ["SEEDBED"], *arguments, status=status)


@contextlib.contextmanager
def up(cluster: str, folder: Path, *settings: str) -> Iterator[str]:
    """Yields the notes of the command."""
    try:
        yield seedbed("up", cluster, "--detach", "--dir", folder, *(f"--set={each}" for each in ("api_port=0", *settings))).err
    finally:
        seedbed("down", "--dir", folder)


def settings_of(node: Path) -> dict:
    return tomllib.loads((node / "NODE.toml").read_text())


def api_of(node: Path) -> str:
    return "http://" + settings_of(node)["api"]["listen"]


def anonymous_status(node: Path) -> int | None:
    with contextlib.suppress(OSError):
        return Cloud(node, tls=False).request("GET", f"{api_of(node)}/api/v1/collections")[0]
    return None


def test_no_route_of_a_private_cloud_without_users_is_open_also_after_a_join_a_move_and_a_restore(tmp_path: Path) -> None:
    file = tmp_path / "small.toml"
    services = "".join(f'service.{name}.protocol = "{name}"\n' for name in ("kv", "documents", "files", "services", "scheduler"))
    file.write_text(f"nodes = 3\n{services}")
    with Cloud(tmp_path / "cloud", tls=False) as cloud:
        cloud.found(verb=("found", "--from", file))
        wait_for("a write", lambda: cloud.seedbed("kv", "put", "a", "b", status=None).returncode == 0)
        assert cloud.seedbed("kv", "get", "a").out.strip() == "b"
        backup = tmp_path / "backup.tar"
        wait_for("a backup", lambda: cloud.seedbed("cloud", "backup", backup, "--with-cluster-key", status=None).returncode == 0)
        beta = cloud.join("beta")
        for machine in cloud.running():
            routes = json.loads(cloud.request("GET", f"{machine.api}/api/v1/openapi.json")[1])["paths"]
            assert "/api/v1/kv-changes" in routes
            for route in routes.keys() - OPEN_ROUTES - ROUTES_WITH_SECRETS:
                for method in routes[route]:
                    assert cloud.request(method.upper(), machine.api + re.sub(r"\{.*?}", "1", route))[0] == 401, (method, route)
        beta.kill()
        seedbed("cloud", "address", "--dir", beta.folder, "--host", f"{cloud.network}.9")
        assert "private_reads" not in settings_of(beta.folder)
    with Cloud(tmp_path / "restored", tls=False) as cloud:
        assert anonymous_status(cloud.found(verb=("restore", backup))["alpha"].folder) == 401


def test_joined_nodes_follow_private_reads_and_keep_them(tmp_path: Path) -> None:
    home = tmp_path / "home"

    def join(folder: Path, *options: str) -> dict:
        seedbed("join", seedbed("token", "new", home / "n0/NODE.toml").out.strip(), "--dir", folder, "--only", *options)
        return settings_of(folder)

    with Cloud(tmp_path, tls=False) as processes:
        early = processes.add_machine("early")
        with up("documents", home, "nodes=1", "private_reads=false"):
            assert join(early.folder)["private_reads"] is False
            assert "private_reads" not in join(tmp_path / "careful", "--private-reads")
            early.start()
            assert anonymous_status(home / "n0") == 200
        with up("documents", home, "nodes=1") as notes:
            assert f"sign in with the token in {home}/token" in notes
            for command in ["status"], ["events"], ["key", "list"], ["docs", "list"]:
                refused = seedbed(*command, "--api", api_of(home / "n0"), status=None)
                assert refused.returncode != 0 and "--token-file" in refused.out + refused.err
            seedbed("docs", "list", "--api", api_of(home / "n0"), "--token-file", home / "token")
            assert "private_reads" not in join(tmp_path / "late")
            wait_for("private reads at the joined node", lambda: anonymous_status(early.folder) == 401)
        with up("documents", home, "nodes=1", "epoch=2", "private_reads=false"):
            wait_for("the new epoch", lambda: settings_of(early.folder)["epoch"] == 2)
    seedbed("backup", early.folder, tmp_path / "early.tar")
    seedbed("restore", tmp_path / "early.tar", tmp_path / "restored")
    assert "private_reads" not in settings_of(tmp_path / "restored")


def test_bounded_recordings_replay_and_say_what_they_lack(tmp_path: Path) -> None:
    home = tmp_path / "home"
    nodes = [home / "n0", home / "n1"]
    for life in range(3):
        with up("elections", home, "nodes=2", "record=true", "record_max=64KiB", "params.heartbeat=2ms"):
            for log in (node / "log" for node in nodes):
                wait_for("a full recording", lambda log=log, life=life: log.read_text().count("the recording has ended") > life)
        for node in nodes:
            assert sum(file.stat().st_size for file in (node / "recording").iterdir()) <= 64 << 10
        replayed = seedbed("replay", home).out
        assert re.findall(r"life (\d): effects identical (\d{3,})/\2\n", replayed)[0][0] == str(max(life - 1, 0))
        assert replayed.count("lacks the later steps") == len(nodes) * min(life + 1, 2)
        assert ("earlier lives: removed" in replayed) == (life == 2)
        whatif = ["whatif", home, "--for=10ms", "--seeds=1", "--out", tmp_path / f"futures-{life}"]
        if life == 0:
            assert "has reached `record_max`" in seedbed(*whatif, "--at=1ms").err
            assert "has reached `record_max` after" in seedbed(*whatif, "--at=1h", status=2).err
    assert "has removed lives before" in seedbed(*whatif, "--at=1ns", status=2).err


def test_a_full_log_moves_to_log_old(tmp_path: Path) -> None:
    log = tmp_path / "n0/log"
    log.parent.mkdir()
    log.write_text("an old line\n" * 170)
    with up("elections", tmp_path, "nodes=1", "log_max=4KiB"):
        pass
    assert log.with_suffix(".old").read_text() == "an old line\n" * 170
    lines = log.read_text().splitlines()
    assert "log.old" in lines[0] and lines[-1].endswith("stopped")
