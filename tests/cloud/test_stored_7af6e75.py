"""The documents and tasks of release 7af6e75 open whole. `tests/stored/README.md` says how they were made."""

import json
import pathlib
import tarfile
from collections.abc import Iterator

import pytest
from clouds import Cloud, run, wait_for

STORED = pathlib.Path(__file__).parents[1] / "stored/7af6e75/cloud.tar.xz"
# Task 2 was cancelled, and task 3 ran it again until the kill. With this list, it shows its stored value.
PROGRAMS = 'program.slow = { command = ["/bin/echo", "{seconds}"] }'


@pytest.fixture(params=["folder", "backup"])
def cloud(request: pytest.FixtureRequest, tmp_path: pathlib.Path) -> Iterator[Cloud]:
    with tarfile.open(STORED) as archive:
        archive.extractall(tmp_path, filter="tar")
    with Cloud(tmp_path, tls=False) as cloud:
        if request.param == "folder":
            cloud.token.write_bytes((tmp_path / "alpha/token").read_bytes())
            alpha = cloud.add_machine("alpha")
            (tmp_path / "alpha").rename(alpha.folder)
            run(cloud.program, "cloud", "address", "--dir", alpha.folder, "--host", alpha.host)
        else:
            key = tmp_path / "alpha/cluster-key"
            alpha = cloud.found(verb=("restore", tmp_path / "backup.tar", "--cluster-key", key))["alpha"]
            alpha.kill()
        (alpha.folder / "programs.toml").write_text(PROGRAMS)
        alpha.start()
        yield cloud


def test_deletions_stay_and_a_rerun_ends(cloud: Cloud) -> None:
    def answer(*command: str) -> str:
        return wait_for(command, lambda: cloud.seedbed(*command, status=None).out)

    documents = [json.loads(line) for line in answer("docs", "query", "notes").splitlines()]
    assert documents == [{"_id": "one", "tags": ["a", "b"], "visits": 7}, {"_id": "again", "b": 2}]
    assert answer("docs", "list") == "notes\n"

    assert answer("task", "result", "0-1").split() == ["25", "46"]
    assert answer("task", "result", "2") == "3000\n"
