"""`seedbed cloud rescue`: a backup from the folders of stopped machines."""

import fcntl
import hashlib
import json
import os
import shutil
import subprocess
import tarfile

import pytest
from clouds import Cloud, run, wait_for
from work import Stock

# The table of a segment of chunks comes first, and has this many bytes.
PACK_TABLE = 64 << 10


@pytest.fixture(scope="module")
def wreck(tmp_path_factory):
    """A killed cloud. gamma has missed the last writes, and delta has no vote and a document of its own."""
    folder = tmp_path_factory.mktemp("wreck")
    with Cloud(folder / "cloud") as cloud:
        cloud.found("beta", "gamma")
        cloud.stock = Stock(cloud, folder)
        cloud.wait_for_copies()
        # Nodes copy the audit log only every few seconds.
        wait_for("the audit record", lambda: "collections/orders" in cloud.seedbed("cloud", "audit", at=cloud["beta"]).out)
        cloud["gamma"].kill()
        cloud.join("delta")
        wait_for("the documents", lambda: "tea" in cloud.seedbed("docs", "export", "orders", at=cloud["delta"], status=None).out)
        for value in ("a", "b", "the-last-value"):
            wait_for("a leader", lambda value=value: cloud.seedbed("kv", "put", "late", value, status=None).returncode == 0)
        cloud["alpha"].kill()
        cloud["beta"].kill()
        cloud.seedbed("docs", "add", "orders", '{"item": "coffee"}', at=cloud["delta"])
    return cloud


def rescue(cloud, *paths, status=0):
    return run(cloud.program, "cloud", "rescue", *paths, "--with-cluster-key", status=status)


def copy(machine, folder):
    return shutil.copytree(machine.folder, folder / machine.name)


def fingerprint(*folders):
    paths = [path for folder in folders for path in (folder, *folder.rglob("*"))]
    return {path: (path.stat().st_mtime_ns, path.is_file() and hashlib.sha256(path.read_bytes()).digest()) for path in paths}


def pages(archive, service):
    with tarfile.open(archive) as entries:
        return b"".join(entries.extractfile(entry).read() for entry in entries if entry.name.startswith(f"pages/{service}/"))


def last_segment(folder, service):
    return max((folder / "data/services" / service / "store/log").glob("*.log"))


def flip(path, offset):
    with path.open("r+b") as file:
        file.seek(offset)
        byte = file.read(1)[0]
        file.seek(offset)
        file.write(bytes([byte ^ 1]))


def test_the_restored_cloud_has_the_best_of_all_folders_and_never_mixes_with_them(wreck, tmp_path):
    folders = [wreck[name].folder for name in ("gamma", "beta", "delta")]
    archive = tmp_path / "rescued.tar"
    before = fingerprint(*folders)
    output = rescue(wreck, *folders, archive).out
    assert fingerprint(*folders) == before
    assert "without the voters alpha\n" in output
    assert "the old machines must stay off" in output
    with Cloud(tmp_path / "new") as new:
        new.found(verb=("restore", archive))
        for command in (("kv", "get", "late"), ("task", "status", "0"), ("files", "get", "stock/large.bin", "-")):
            wait_for("the services", lambda command=command: new.seedbed(*command, status=None).returncode == 0)
        wreck.stock.check(new, new["alpha"])
        assert new.seedbed("kv", "get", "late").out.strip() == "the-last-value"
        assert "coffee" in new.seedbed("docs", "export", "orders").out
        assert "PUT /api/v1/collections/orders" in new.seedbed("cloud", "audit").out
        new.seedbed("kv", "get", "late", key=wreck.token, status=2)
        assert "is in use" in rescue(new, new["alpha"].folder, tmp_path / "no.tar", status=2).err
    successor = new["alpha"].folder
    assert "different clouds" in rescue(new, successor, wreck["delta"].folder, tmp_path / "no.tar", status=2).err
    assert not list(tmp_path.glob("no.tar*"))


def test_logs_that_have_forked_are_refused_although_the_members_match(wreck, tmp_path):
    rescue(wreck, wreck["gamma"].folder, tmp_path / "stale.tar")
    with Cloud(tmp_path / "fork") as fork:
        fork.found(verb=("restore", tmp_path / "stale.tar"))
        for value in "abc":
            wait_for("a leader", lambda value=value: fork.seedbed("kv", "put", "late", value, status=None).returncode == 0)
    folder = fork["alpha"].folder
    shutil.copy(wreck["alpha"].folder / "NODE.toml", folder)
    assert "different histories" in rescue(fork, folder, wreck["beta"].folder, tmp_path / "no.tar", status=2).err


@pytest.mark.parametrize("name", ["alpha", "beta"])
def test_either_voter_has_the_last_write_in_a_moved_copy_with_a_torn_end(wreck, tmp_path, name):
    folder = copy(wreck[name], tmp_path)
    segment = last_segment(folder, "kv")
    flip(segment, len(segment.read_bytes().rstrip(b"\0")) + 64)
    for lock in folder.rglob("lock"):
        lock.unlink()
    before = fingerprint(folder)
    # Chunks may have moved to delta.
    rescue(wreck, folder, wreck["gamma"].folder, tmp_path / "rescued.tar")
    assert b"the-last-value" in pages(tmp_path / "rescued.tar", "kv")
    assert fingerprint(folder) == before


def test_a_damaged_store_is_named_and_blocks_nothing(wreck, tmp_path):
    folder = copy(wreck["gamma"], tmp_path)
    segment = last_segment(folder, "kv")
    flip(segment, 0)
    assert f"{segment} is damaged" in rescue(wreck, folder, wreck["beta"].folder, tmp_path / "both.tar", status=1).out
    rescue(wreck, folder, wreck["alpha"].folder, wreck["beta"].folder, tmp_path / "majority.tar")
    assert b"the-last-value" in pages(tmp_path / "both.tar", "kv")
    assert "no folder has readable data of `kv`" in rescue(wreck, folder, tmp_path / "one.tar", status=1).out
    assert b"stock/large.bin" in pages(tmp_path / "one.tar", "files")


def test_the_writes_before_the_damage_of_the_only_log_are_kept(wreck, tmp_path):
    folder = copy(wreck["beta"], tmp_path)
    segment = last_segment(folder, "files")
    flip(segment, segment.read_bytes().index(b"stock/"))
    assert "any writes after the damage are missing" in rescue(wreck, folder, tmp_path / "rescued.tar", status=1).out
    assert pages(tmp_path / "rescued.tar", "files")


def test_a_damaged_chunk_comes_from_another_folder_or_its_file_is_named(wreck, tmp_path):
    folder = copy(wreck["gamma"], tmp_path)
    flip(min(folder.rglob("*.pack")), PACK_TABLE)
    assert rescue(wreck, folder, tmp_path / "one.tar", status=1).out.count("cannot be read: stock/") == 1
    rescue(wreck, folder, wreck["alpha"].folder, wreck["beta"].folder, wreck["delta"].folder, tmp_path / "all.tar")


def test_a_machine_without_a_vote_gives_its_documents_and_names_the_rest(wreck, tmp_path):
    archive = tmp_path / "rescued.tar"
    assert "no folder has readable data of `kv`" in rescue(wreck, wreck["delta"].folder, archive, status=1).out
    with tarfile.open(archive) as entries:
        assert "documents" in [part["name"] for part in json.load(entries.extractfile("cloud.json"))["services"]]


def test_a_service_that_no_folder_holds_repeats_no_version(wreck, tmp_path):
    archive = tmp_path / "rescued.tar"
    rescue(wreck, wreck["delta"].folder, archive, status=1)
    with Cloud(tmp_path / "new") as new:
        new.found(verb=("restore", archive))
        wait_for("a leader", lambda: new.seedbed("kv", "put", "late", "a", status=None).returncode == 0)
        assert int(new.seedbed("kv", "put", "late", "b").out) > archive.stat().st_mtime * 1e6


def test_damaged_credentials_do_not_prevent_a_rescue(wreck, tmp_path):
    folder = copy(wreck["gamma"], tmp_path)
    (folder / "token.credentials").write_text("{")
    assert "all users need new keys" in rescue(wreck, folder, tmp_path / "rescued.tar", status=1).out
    run(wreck.program, "cloud", "verify", tmp_path / "rescued.tar", status=1)


@pytest.mark.parametrize("damage", [lambda file: file.write_text("{"), lambda file: file.unlink()], ids=["damaged", "missing"])
def test_an_older_folder_does_not_stand_for_lost_credentials(wreck, tmp_path, damage):
    folder = copy(wreck["beta"], tmp_path)
    damage(folder / "token.credentials")
    rescue(wreck, folder, wreck["gamma"].folder, tmp_path / "same.tar")
    (folder / "token").write_text("later" * 10)
    assert "all users need new keys" in rescue(wreck, folder, wreck["gamma"].folder, tmp_path / "later.tar", status=1).out


def test_an_intact_copy_does_not_stand_for_the_damaged_folder_of_a_voter(wreck, tmp_path):
    folder = copy(wreck["gamma"], tmp_path)
    flip(last_segment(folder, "kv"), 0)
    output = rescue(wreck, folder, wreck["gamma"].folder, tmp_path / "rescued.tar", status=1).out
    assert "without the voters alpha, beta, gamma\n" in output


def test_a_truncated_segment_keeps_its_records(wreck, tmp_path):
    folder = copy(wreck["gamma"], tmp_path)
    segment = last_segment(folder, "files")
    os.truncate(segment, len(segment.read_bytes().rstrip(b"\0")) - 1)
    assert "it is truncated" in rescue(wreck, folder, tmp_path / "rescued.tar", status=1).out
    assert b"stock/large.bin" in pages(tmp_path / "rescued.tar", "files")


def test_a_store_without_its_manifest_keeps_its_records(wreck, tmp_path):
    folder = copy(wreck["beta"], tmp_path)
    (folder / "data/services/kv/store/store").unlink()
    rescue(wreck, folder, tmp_path / "rescued.tar", status=1)
    assert b"the-last-value" in pages(tmp_path / "rescued.tar", "kv")


def test_a_zeroed_end_is_noted_and_is_damage_after_a_shutdown(wreck, tmp_path):
    folder = copy(wreck["beta"], tmp_path)
    segment = last_segment(folder, "kv")
    content = segment.read_bytes()
    segment.write_bytes(content[: content.index(b"the-last-value")].ljust(len(content), b"\0"))
    assert "kv/store has no end mark" in rescue(wreck, folder, tmp_path / "rescued.tar", status=None).out
    (folder / "data/events.jsonl").write_text(json.dumps({"wall": "2001-01-01T00:00:00Z", "kind": "stop", "service": "kv"}))
    assert "although its node has shut down" in rescue(wreck, folder, tmp_path / "stopped.tar", status=1).out


def test_the_node_file_of_another_machine_replaces_a_lost_one(wreck, tmp_path):
    folder = copy(wreck["beta"], tmp_path)
    arguments = [folder, wreck["gamma"].folder, tmp_path / "rescued.tar"]
    (folder / "NODE.toml").write_text("")
    assert "copy NODE.toml from another machine" in rescue(wreck, *arguments, status=2).err
    shutil.copy(wreck["gamma"].folder / "NODE.toml", folder)
    rescue(wreck, *arguments)
    assert b"the-last-value" in pages(tmp_path / "rescued.tar", "kv")


def test_the_backup_of_a_node_keeps_the_time_of_its_data(wreck, tmp_path):
    folder = copy(wreck["gamma"], tmp_path)
    year_2001 = 1_000_000_000
    for path in folder.rglob("*.log"):
        os.utime(path, (year_2001, year_2001))
    run(wreck.program, "backup", folder, tmp_path / "node.tar")
    run(wreck.program, "restore", tmp_path / "node.tar", tmp_path / "unpacked")
    assert "as of 2001-" in rescue(wreck, tmp_path / "unpacked", tmp_path / "rescued.tar", status=None).out


def test_the_time_of_a_copy_is_not_taken_for_that_of_the_data(wreck, tmp_path):
    folder = copy(wreck["gamma"], tmp_path)
    year_2096 = 4_000_000_000
    for path in folder.rglob("*"):
        os.utime(path, (year_2096, year_2096))
    assert " 2096-" not in rescue(wreck, folder, tmp_path / "rescued.tar").out


def test_no_node_can_lock_its_store_during_a_rescue(wreck):
    folder = wreck["gamma"].folder
    command = [wreck.program, "cloud", "rescue", folder, "-"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
        # The rescue now waits for its reader.
        process.stdout.read(1)
        with (folder / "data/services/kv/store/lock").open() as lock, pytest.raises(BlockingIOError):
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        process.stdout.read()
    assert process.returncode == 0


def test_wrong_arguments_and_later_versions_are_refused(wreck, tmp_path):
    folder = copy(wreck["gamma"], tmp_path)
    archive = tmp_path / "rescued.tar"
    (tmp_path / "link").symlink_to(folder / "data")
    assert "is inside" in rescue(wreck, folder, tmp_path / "link/rescued.tar", status=2).err
    assert "is a folder" in rescue(wreck, folder, wreck["beta"].folder, status=2).err
    assert "has no NODE.toml" in rescue(wreck, folder / "data", archive, status=2).err
    (folder / "data/services/kv/format").write_text("seedbed data 1\nkv 999\n")
    assert "a later version" in rescue(wreck, folder, archive, status=2).err
    assert not archive.exists()
