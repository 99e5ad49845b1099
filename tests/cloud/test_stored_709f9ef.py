"""The documents and tasks of release 709f9ef open whole. `tests/stored/README.md` says how they were made."""

import json
import pathlib
import tarfile
from collections.abc import Iterator

import pytest
from clouds import Cloud, run, wait_for

STORED = pathlib.Path(__file__).parents[1] / "stored/709f9ef/cloud.tar.xz"
# Task 1 failed, and so did its retry, task 2. Task 3 was sleeping at the kill. With this list, they show their stored values.
PROGRAMS = """
program.fail = { command = ["/bin/echo", "{text}"], values.text.kind = "text" }
program.slow = { command = ["/bin/echo", "{seconds}"], values.seconds.kind = "number" }
"""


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


def test_fields_stay_atomic_and_tasks_keep_their_values(cloud: Cloud) -> None:
    def answer(*command: str) -> str:
        return wait_for(command, lambda: cloud.seedbed(*command, status=None).out)

    document = json.loads(answer("docs", "get", "jobs", "one"))
    assert document == {"_id": "one", "all": {"a": {"state": {"running": None}}}, "visits": 7}
    answer("docs", "patch", "jobs", "one", '{"all": {"a": {"state": {"done": 1}}}}')
    assert json.loads(answer("docs", "get", "jobs", "one"))["all"] == {"a": {"state": {"done": 1}}}

    assert answer("task", "result", "0") == "Ada & Zoë -1.5 /usr/a b\n"
    assert answer("task", "result", "3") == "3000.5\n"
    # Only the stored link to task 2 leads from task 1 to this run.
    answer("task", "retry", "2")
    assert answer("task", "result", "1") == "try again\n"
