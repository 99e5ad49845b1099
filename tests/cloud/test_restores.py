"""What `cloud verify` accepts, `cloud restore` restores. Neither a kill nor full disks prevent that."""

import errno
import io
import itertools
import json
import os
import pathlib
import re
import shutil
import subprocess
import tarfile
import warnings

import pytest
from clouds import Cloud, run, wait_for
from work import ECHO

NEW_KEY = "0123456789abcdef" * 4


@pytest.fixture(scope="module")
def old(tmp_path_factory):
    """A stopped cloud of one machine, with `first.tar`, and with `rotated.tar` from the middle of a change of its cluster key."""
    with Cloud(tmp_path_factory.mktemp("old")) as cloud:
        cloud.found()
        wait_until_ready(cloud)
        cloud.seedbed("files", "put", "-", "inline", stdin=b"small")
        cloud.seedbed("files", "put", "-", "chunked", stdin=bytes(9000))
        cloud.seedbed("kv", "put", "key", "value")
        cloud.seedbed("docs", "create", "orders")
        cloud.seedbed("docs", "add", "orders", '{"item": "tea"}')
        (cloud.folder / "echo.wasm").write_bytes(ECHO)
        cloud.seedbed("task", "module", cloud.folder / "echo.wasm")
        cloud.seedbed("cloud", "backup", cloud.folder / "first.tar")
        cloud["alpha"].kill()
        file = cloud["alpha"].folder / "NODE.toml"
        file.write_text(file.read_text().replace('cluster_key = "', f'cluster_key = "{NEW_KEY} '))
        cloud["alpha"].start()
        wait_until_ready(cloud)
        cloud.seedbed("cloud", "backup", cloud.folder / "rotated.tar")
    return cloud


def wait_until_ready(cloud):
    for machine in cloud.running():
        wait_for("a ready node", lambda at=machine: cloud.request("GET", f"{at.api}/readyz")[0] == 200)


def restore_command(old, archive, folder):
    machine = ["--name", "alpha", "--host", f"{old.network}.99", "--dir", folder, "--only"]
    return [old.program, "cloud", "restore", archive, "--cluster-key", old.cluster_key, *machine]


def edited(archive, copy, pattern, edit):
    """Changes the entries whose names match, or removes them if `edit` returns None. The hash at the end stays as it is."""
    with tarfile.open(archive) as entries, tarfile.open(copy, "w", format=tarfile.GNU_FORMAT) as out:
        for entry in entries:
            content = entries.extractfile(entry).read()
            if re.match(pattern, entry.name):
                content = edit(content)
            if content is not None:
                entry.size = len(content)
                out.addfile(entry, io.BytesIO(content))
    return copy


@pytest.mark.parametrize(("pattern", "edit", "reason"), [
    *((f"pages/{service}/2", lambda _: b"\2\3\xff\xff\xff", f"the state of `{service}` is damaged")
      for service in ("access", "files", "kv", "services", "tasks")),
    ("pages/kv/1", lambda _: None, "lacks page 1 of `kv`"),
    ("store/documents/log", lambda _: None, "the state of `documents` is damaged"),
    ("store/documents/log", lambda content: content.replace(b"tea", b"tee"), "the state of `documents` is damaged"),
    ("modules/", lambda content: content[:-1], "a module of its tasks is damaged"),
    ("settings", lambda _: None, "its settings are missing"),
])
def test_verify_and_restore_refuse_for_the_same_reason(old, tmp_path, pattern, edit, reason):
    archive = edited(old.folder / "first.tar", tmp_path / "edited.tar", pattern, edit)
    assert reason in run(old.program, "cloud", "verify", archive, status=2).err
    assert reason in run(old.program, "cloud", "verify", archive, "--cluster-key", old.cluster_key, status=2).err
    assert reason in run(*restore_command(old, archive, tmp_path / "node"), status=2).err
    assert [path.name for path in (tmp_path / "node").iterdir()] == [".gitignore"]


def test_verify_refuses_an_unknown_protocol(old, tmp_path):
    def rename(about):
        return about.replace(b'"protocol": "kv"', b'"protocol": "ledger"')

    archive = edited(old.folder / "first.tar", tmp_path / "edited.tar", "cloud.json", rename)
    assert "lacks the protocol `ledger`" in run(old.program, "cloud", "verify", archive, status=2).err


def test_verify_says_what_it_cannot_check_without_the_key(old):
    assert "Not checked without --cluster-key" in run(old.program, "cloud", "verify", old.folder / "first.tar").out


def test_a_backup_from_a_change_of_keys_needs_both_and_its_cloud_can_be_backed_up_again(old, tmp_path):
    keys = tmp_path / "keys"
    source = [old.folder / "rotated.tar", "--cluster-key", keys]
    keys.write_text(old.cluster_key.read_text())
    assert "not the one of this backup" in run(old.program, "cloud", "verify", *source, status=2).err
    keys.write_text(NEW_KEY)
    assert "2 of these files need another cluster key" in run(old.program, "cloud", "verify", *source, status=1).out
    keys.write_text(f"{NEW_KEY}\n{old.cluster_key.read_text()}")
    with Cloud(tmp_path / "new") as new:
        wait_until_ready(new.found(verb=("restore", *source)))
        assert new.seedbed("files", "get", "chunked", "-").stdout == bytes(9000)
        assert "2 files" in new.seedbed("cloud", "backup", tmp_path / "again.tar", "--with-cluster-key").out


def test_without_the_cluster_key_a_restore_refuses_or_brings_back_all_that_is_not_encrypted(tmp_path):
    archive = tmp_path / "backup.tar"
    with Cloud(tmp_path / "old") as old:
        wait_until_ready(old.found(verb=("found", "--set=name=home", "--set=service.files.params.policy.deduplication=store")))
        old.s3().create_bucket(Bucket="photos")
        old.seedbed("files", "quota", "photos", "1MiB")
        old.seedbed("files", "put", "-", "photos/inline", stdin=b"small")
        old.seedbed("files", "put", "-", "photos/chunked", stdin=bytes(9000))
        old.seedbed("kv", "put", "shop/open", "yes")
        old.seedbed("docs", "create", "orders")
        old.seedbed("docs", "put", "orders", "first", '{"item": "tea"}')
        task = old.seedbed("task", "submit", "--program", "primes", "--argument", 100).out.strip()
        old.seedbed("task", "status", task, "--wait")
        old_key = old.add_user("shop", "kv:read:shop/")
        # From now on, the backup has the token in an entry of its own.
        old.seedbed("cloud", "new-token")
        old.seedbed("cloud", "backup", archive)

    machine = ["--name", "alpha", "--host", f"{old.network}.99", "--dir", tmp_path / "refused", "--only"]
    assert "--skip-encrypted" in run(old.program, "cloud", "restore", archive, *machine, status=2).err

    with Cloud(tmp_path / "new") as new:
        new.found("beta", "gamma", verb=("restore", archive, "--skip-encrypted", "--set=limits.jobs_max=3"))
        said = new["alpha"].log.read_text()
        assert "all 2 files" in said and "the keys of all users" in said and "The cloud `home`" in said
        assert "jobs_max = 3" in (new["alpha"].folder / "NODE.toml").read_text()
        assert "tea" in new.seedbed("docs", "get", "orders", "first").out
        assert new.seedbed("task", "result", task).out.strip() == "25"
        user = json.loads(new.seedbed("user", "list", "--json").out)
        assert (user["name"], user["keys"]) == ("shop", [])
        for stale in (old_key, old.token):
            assert new.seedbed("kv", "get", "shop/open", key=stale, status=None).returncode != 0
        new.seedbed("user", "add-key", "shop", tmp_path / "new.key")
        assert new.seedbed("kv", "get", "shop/open", key=tmp_path / "new.key").out.strip() == "yes"

        assert new.s3().list_objects_v2(Bucket="photos")["KeyCount"] == 0
        assert "quota" in new.seedbed("files", "put", "-", "photos/large", stdin=bytes(2 << 20), status=1).err
        new.seedbed("files", "put", "-", "photos/new", stdin=bytes(9000))
        new.wait_for_copies()
        new.seedbed("cloud", "backup", tmp_path / "again.tar")
        assert "1 files" in run(new.program, "cloud", "verify", tmp_path / "again.tar", "--cluster-key", new.cluster_key).out


def test_a_backup_that_holds_its_key_is_restored_whole_even_with_skip_encrypted(old, tmp_path):
    run(old.program, "cloud", "rescue", old["alpha"].folder, tmp_path / "rescued.tar", "--with-cluster-key")
    machine = ["--name", "alpha", "--host", f"{old.network}.99", "--dir", tmp_path / "node", "--only"]
    assert "Restored 2 files" in run(old.program, "cloud", "restore", tmp_path / "rescued.tar", "--skip-encrypted", *machine).out


def test_a_killed_restore_can_be_repeated(old, tmp_path):
    command = restore_command(old, old.folder / "first.tar", tmp_path)
    with subprocess.Popen(restore_command(old, "-", tmp_path), stdin=subprocess.PIPE) as killed:
        whole = (old.folder / "first.tar").read_bytes()
        killed.stdin.write(whole[:whole.rindex(b"end.json")])
        killed.stdin.flush()
        wait_for("the first data", (tmp_path / "data.partial").exists)
        assert "another command" in run(*command, status=2).err
        killed.kill()
    assert "old machines must stay off" in run(*command).out
    # As after a kill before the last step.
    (tmp_path / "data" / "unfinished-restore").touch()
    assert "repeat `seedbed cloud restore`" in run(old.program, "node", tmp_path / "NODE.toml", status=2).err
    run(*command)
    assert "exists already" in run(*command, status=2).err
    assert (tmp_path / "data" / "services").exists()


def test_a_restore_into_the_folder_of_an_old_machine_gets_a_new_node_key(old, tmp_path):
    folder = shutil.copytree(old["alpha"].folder, tmp_path / "node", ignore=shutil.ignore_patterns("data", "NODE.toml"))
    run(*restore_command(old, old.folder / "first.tar", folder))
    assert (folder / "key").read_bytes() != (old["alpha"].folder / "key").read_bytes()


def move_to_small_disk(machine):
    """Restarts the node in a mount namespace of its own, with its data on a tmpfs."""
    script = 'cd "$0" && mount -t tmpfs -o size=128m,mode=700 none "$0" && cp -a . "$0" && exec "$@"'
    machine.kill()
    machine.prefix = ["unshare", "-rm", "sh", "-c", script, machine.folder / "data"]
    machine.start()


def fill_disk(machine):
    filler = pathlib.Path(f"/proc/{machine.process.pid}/root{machine.folder}/data/filler")
    assert shutil.disk_usage(filler.parent).total == 128 << 20
    with filler.open("wb", buffering=0) as file, pytest.raises(OSError, match=os.strerror(errno.ENOSPC)):
        while True:
            file.write(bytes(1 << 20))


def test_a_backup_has_all_acknowledged_writes_when_all_disks_are_full(tmp_path):
    if run("sh", "-c", 'unshare -rm mount -t tmpfs none "$0"', tmp_path, status=None).returncode != 0:
        warnings.warn("backups from full disks are not tested: this system has no user namespaces", stacklevel=1)
        pytest.skip("it needs user namespaces")

    def request(cloud, machine, method, path, body=None):
        headers = {"Authorization": f"Bearer {cloud.token.read_text().strip()}", "Content-Type": "application/json"}
        return cloud.request(method, f"{machine.api}/api/v1/{path}", body, headers)

    def put(path, length):
        is_acknowledged = request(full, full["beta"], "PUT", path, json.dumps({"text": "x" * length}).encode())[0] in (200, 201)
        if is_acknowledged:
            acknowledged[path] = b"x" * length
        return is_acknowledged

    acknowledged = {}
    with Cloud(tmp_path / "full", tls=False) as full:
        timeouts = ["heartbeat=250ms", "timeout_min=1s", "timeout_max=2s"]
        full.found("beta", "gamma", verb=("found", *(f"--set=service.kv.params.{it}" for it in timeouts)))
        full.seedbed("files", "put", "-", "chunked", stdin=bytes(9000))
        full.seedbed("docs", "create", "orders")
        for machine in full.running():
            move_to_small_disk(machine)
        wait_until_ready(full)
        # Each store has up to 4 MiB of preallocated room. After that, alpha falls behind the others.
        fill_disk(full["alpha"])
        for number in range(6):
            wait_for("a document", lambda n=number: put(f"collections/orders/documents/d{n}", 900_000))
        for number in range(75):
            wait_for("a key", lambda n=number: put(f"kv/early-{n}", 60_000))
        fill_disk(full["beta"])
        fill_disk(full["gamma"])
        next(number for number in itertools.count() if not put(f"kv/late-{number}", 60_000))
        full.seedbed("cloud", "backup", tmp_path / "full.tar", "--with-cluster-key", at=full["alpha"])

    with Cloud(tmp_path / "new", tls=False) as new:
        wait_until_ready(new.found(verb=("restore", tmp_path / "full.tar")))
        assert new.seedbed("files", "get", "chunked", "-").stdout == bytes(9000)
        assert [path for path, text in acknowledged.items() if text not in request(new, new["alpha"], "GET", path)[1]] == []


def test_a_service_that_the_backup_lacks_repeats_no_version(old, tmp_path):
    folder = shutil.copytree(old["alpha"].folder, tmp_path / "node", ignore=shutil.ignore_patterns("kv"))
    run(old.program, "cloud", "rescue", folder, tmp_path / "rescued.tar", "--with-cluster-key", status=1)
    with Cloud(tmp_path / "new") as new:
        wait_until_ready(new.found(verb=("restore", tmp_path / "rescued.tar")))
        assert int(new.seedbed("kv", "put", "key", "value").out) > 10**15


def test_a_comment_in_the_key_file_is_refused_without_quoting_the_key(old, tmp_path):
    key = old.cluster_key.read_text().split()[0]
    (tmp_path / "keys").write_text(f"# my key\n{key}\n")
    error = run(old.program, "cloud", "verify", old.folder / "first.tar", "--cluster-key", tmp_path / "keys", status=2).err
    assert "line 1 of" in error
    assert key not in error
