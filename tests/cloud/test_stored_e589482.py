"""Shared chunks and native tasks of release e589482 open whole. `tests/stored/README.md` says how they were made."""

import json
import pathlib
import random
import tarfile

import pytest
from clouds import Cloud, run, wait_for
from stores import Store

STORED = pathlib.Path(__file__).parents[1] / "stored/e589482/cloud.tar.xz"
CONTENT = random.Random(1).randbytes(24_000)
# Task 2 was sleeping at the kill. With this list, its next run ends at once, and shows its stored value.
PROGRAMS = 'program.slow.command = ["/bin/echo", "{seconds}"]'


@pytest.fixture(params=["folder", "backup"])
def cloud(request, tmp_path):
    with tarfile.open(STORED) as archive:
        archive.extractall(tmp_path, filter="tar")
    with Cloud(tmp_path, tls=False) as cloud:
        if request.param == "folder":
            cloud.token.write_bytes((tmp_path / "alpha/token").read_bytes())
            alpha = cloud.add_machine("alpha")
            (tmp_path / "alpha").rename(alpha.folder)
            run(cloud.program, "cloud", "address", "--dir", alpha.folder, "--host", alpha.host)
        else:
            alpha = cloud.found(verb=("restore", tmp_path / "backup.tar"))["alpha"]
            alpha.kill()
        (alpha.folder / "programs.toml").write_text(PROGRAMS)
        alpha.start()
        yield cloud


def test_all_is_there_and_chunks_stay_shared(cloud):
    def answer(*command):
        return wait_for(command, lambda: cloud.seedbed(*command, status=None).out)

    assert answer("kv", "get", "colour") == "green"
    assert json.loads(answer("docs", "get", "people", "anna")) == {"_id": "anna", "age": 37}
    assert "anna" in answer("user", "list")
    assert answer("task", "result", "0") == "hello Ada\n"
    assert "`fail` on n0 exited with code 1" in cloud.seedbed("task", "result", "1", status=1).err
    assert answer("task", "result", "2") == "3000\n"

    store = Store(cloud)
    wait_for("a store that takes files", lambda: store.health().get("write_problem", "unknown") is None)
    assert store.has("one", CONTENT)
    store.put("three", CONTENT)
    assert store.chunks() == 7
    store.do("DELETE", "files/one")
    store.do("DELETE", "files/three")
    assert store.has("two", CONTENT)
    assert store.has("longer", CONTENT + b"more")
