"""A service of a user's own program takes part in changes of members, backups and rescues.

The program is `examples/own_service.rs`. Build it beside the command: `cargo build --example own_service`.
"""

import json
import os
import pathlib

from clouds import Cloud, run, wait_for

PROGRAM = pathlib.Path(os.environ["SEEDBED"]).parent / "examples/own_service"
CLOUD = """
nodes = 3
service.access.protocol = "access"
service.total.protocol = "sum"
"""


def answer(cloud, command):
    def attempt():
        reply = cloud.seedbed("ask", "--service", "total", json.dumps(command), at=cloud.running()[0], status=None)
        return json.loads(reply.out or "{}").get("Done")

    return wait_for("a leader", attempt)["answer"]


def add(cloud, number):
    # The key makes the attempts count once.
    return answer(cloud, {"Change": {"entry": number, "key": number}})


def found(cloud, text, *others):
    file = cloud.folder / "sums.toml"
    file.write_text(text)
    cloud.found(*others, verb=("found", "--from", file))


def test_an_own_service_gets_voters_and_is_backed_up_rescued_and_restored(tmp_path):
    with Cloud(tmp_path / "old", program=PROGRAM) as old:
        found(old, CLOUD, "beta", "gamma", "delta")
        old.seedbed("cloud", "promote", "delta")
        wait_for("all votes", lambda: all("total" in node["votes"] for node in old.status()["nodes"]))
        assert old.seedbed("members", "list", "--service", "sum", at=old["beta"]).out.count("voter") == 3
        assert add(old, 5) == 5
        old.seedbed("cloud", "backup", tmp_path / "backup.tar")
        old["alpha"].kill()
        # All three other voters must have it.
        assert add(old, 7) == 12
    run(PROGRAM, "cloud", "rescue", old["delta"].folder, tmp_path / "rescue.tar")
    for name, total in (("backup", 5), ("rescue", 12)):
        with Cloud(tmp_path / name, program=PROGRAM) as new:
            new.found(verb=("restore", tmp_path / f"{name}.tar"))
            assert add(new, 100) == total + 100
    assert "sum" in run(os.environ["SEEDBED"], "cloud", "verify", tmp_path / "backup.tar", status=2).err


def test_a_service_without_a_registered_log_is_named(tmp_path):
    with Cloud(tmp_path / "cloud", program=PROGRAM) as cloud:
        found(cloud, CLOUD + 'service.beacon.protocol = "swim"')
        add(cloud, 1)
        cloud.add_user("ann", "total:read")
        assert "`beacon`" in cloud.seedbed("cloud", "status", status=None).out
        assert "`beacon`" in cloud.seedbed("cloud", "backup", tmp_path / "backup.tar", status=1).out
    assert "`beacon`" in run(PROGRAM, "cloud", "rescue", cloud["alpha"].folder, tmp_path / "rescue.tar", status=1).out
