"""Files on a single machine, and what `files health` says when they cannot be read or written."""

import json
import os
import random

import pytest
from clouds import Cloud, wait_for
from s3_wire import Wire, completion

CONTENT = random.Random(1).randbytes(9000)


@pytest.fixture
def cloud(tmp_path):
    with Cloud(tmp_path / "cloud", tls=False) as cloud:
        yield cloud


def found(cloud, *parameters):
    cloud.found(verb=["found", *(f"--set=service.files.params.{parameter}" for parameter in parameters)])
    wait_for_health(cloud, "state", "healthy")


def health(cloud, at=None):
    return json.loads(cloud.seedbed("files", "health", "--json", at=at or cloud["alpha"], status=None).out or "{}")


def wait_for_health(cloud, field, value, at=None):
    wait_for(f"{field} = {value}", lambda: health(cloud, at).get(field) == value)


def put(cloud, name, content=CONTENT):
    headers = {"Authorization": f"Bearer {cloud.token.read_text().strip()}"}
    return cloud.request("PUT", f"{cloud['alpha'].api}/api/v1/files/{name}", content, headers)[0]


def test_one_machine_stores_files_before_its_second_starts_and_after_a_restore(cloud, tmp_path):
    found(cloud)
    beta = cloud.add_machine("beta")
    invitation = cloud.seedbed("cloud", "invite", "--dir", cloud["alpha"].folder).out.strip()
    cloud.seedbed("cloud", "join", invitation, "--only", "--name", "beta", "--host", beta.host, "--dir", beta.folder)
    assert put(cloud, "one/rest") == 201
    wire = Wire(cloud)
    wire.do("PUT", "/one")
    wire.do("PUT", "/one/object", CONTENT)
    upload = wire.begin_upload("/one/parts")
    wire.do("POST", upload, completion(wire.do("PUT", f"{upload}&partNumber=1", CONTENT).headers["etag"]))
    assert "acknowledged with one copy" in cloud.seedbed("files", "health", status=1).out
    beta.start()
    wait_for_health(cloud, "chunks_by_copies", [0, 0, 3, 0])
    cloud.seedbed("cloud", "backup", tmp_path / "backup")
    with Cloud(tmp_path / "restored", tls=False) as restored:
        restored.found(verb=("restore", tmp_path / "backup", "--cluster-key", cloud.cluster_key))
        wait_for_health(restored, "state", "degraded")
        assert put(restored, "one/later") == 201
        for name in ("rest", "object", "parts", "later"):
            assert restored.seedbed("files", "get", f"one/{name}", "-").stdout == CONTENT


def test_a_dead_machine_counts_until_it_is_retired(cloud):
    found(cloud, "log.patience=3s")
    beta = cloud.join("beta")
    wait_for("the votes of beta", lambda: not (beta.folder / "seeks-vote").exists())
    wait_for_health(cloud, "write_quorum", 2)
    cloud.seedbed("cloud", "demote", "beta", "--force")
    beta.kill()
    assert put(cloud, "file") == 503
    assert cloud.seedbed("files", "health", status=1).out.startswith("unwritable")
    assert [node["name"] for node in health(cloud)["nodes"]] == ["alpha", "beta"]
    cloud.seedbed("cloud", "retire", "beta", "--force")
    assert [node["name"] for node in health(cloud)["nodes"]] == ["alpha"]
    assert put(cloud, "file") == 201


def test_lost_segments_show_without_a_read(cloud):
    found(cloud, "copies=1")
    alpha = cloud["alpha"]

    def newest_segment():
        return max(alpha.folder.glob("data/services/files/chunks/*.pack"))

    def truncate(segment):
        """It keeps the table of 64 KiB, and the first chunk."""
        os.truncate(segment, 80 << 10)

    assert put(cloud, "removed") == 201
    newest_segment().unlink()
    wait_for_health(cloud, "state", "unavailable")
    for name in ("whole", "truncated"):
        assert put(cloud, name) == 201
    truncate(newest_segment())
    assert put(cloud, "later") == 201
    wait_for_health(cloud, "chunks_by_copies", [2, 2])
    # The truncated segment is no longer the newest one, whose chunks a start verifies.
    alpha.kill()
    alpha.start()
    wait_for_health(cloud, "chunks_by_copies", [2, 2])
    assert health(cloud)["nodes"][0]["chunks_on_disk"] == 2


def test_a_store_without_room_is_unwritable(cloud):
    found(cloud, "catalogue_max=1KiB")
    cloud.seedbed("files", "node", "alpha", "--capacity", "1KiB")
    assert "alpha has no room" in cloud.seedbed("files", "health", status=1).out
    cloud.seedbed("files", "node", "alpha", "--capacity", "1GiB")
    beta = cloud.join("beta")
    wait_for("the votes of beta", lambda: not (beta.folder / "seeks-vote").exists())
    cloud.seedbed("cloud", "demote", "beta", "--force")
    wait_for_health(cloud, "state", "healthy", at=beta)
    assert put(cloud, "inline", bytes(2000)) == 201
    for machine in cloud.machines:
        assert "the catalogue is full" in cloud.seedbed("files", "health", at=machine, status=1).out


def test_folder_markers_follow_their_folder(plain, bucket):
    wire = Wire(plain)
    for key in ("old/", "old/a", "old/empty/", "spare/"):
        wire.do("PUT", f"/{bucket}/{key}")
    plain.seedbed("files", "mv", f"{bucket}/old", f"{bucket}/new")
    plain.seedbed("files", "rm", "-r", f"{bucket}/spare")
    assert wire.do("GET", f"/{bucket}").texts("Key") == ["new/", "new/a", "new/empty/"]
    assert wire.do("GET", f"/{bucket}/new/").body == b""
    assert "dropped" in plain.seedbed("files", "mv", f"{bucket}/new", f"outside-{bucket}").err
    assert wire.do("GET", f"/{bucket}").texts("Key") == []


def test_a_marker_that_cannot_move_does_not_stop_its_folder(plain, bucket):
    wire = Wire(plain)
    for key in ("old/a//", "old/b"):
        wire.do("PUT", f"/{bucket}/{key}")
    plain.seedbed("files", "mv", f"{bucket}/old", f"{bucket}/new")
    assert wire.do("GET", f"/{bucket}").texts("Key") == ["new/b", "old/a//"]


def test_a_deployed_node_refuses_the_simulated_client(cloud):
    found(cloud)
    reply = cloud.seedbed("ask", "--service", "files", '{"Upload":["a",1,8000]}', at=cloud["alpha"], status=None)
    assert "only for scenarios" in reply.err
    assert health(cloud)["state"] == "healthy"


def test_a_deployed_store_hedges_and_refuses_lazy_repair(cloud, tmp_path):
    found(cloud, "hedge_after=1us")
    assert put(cloud, "file") == 201
    assert cloud.seedbed("files", "get", "file", "-").stdout == CONTENT
    refused = cloud.seedbed("up", "files", "--dir", tmp_path / "lazy", "--set", "params.repair_threshold=2", status=2)
    assert b"only for experiments" in refused.stderr
