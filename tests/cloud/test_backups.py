"""One backup through the API, while clients write."""

import io
import subprocess
import tarfile
import time

from clouds import Cloud, run, wait_for
from work import Stock, Writer


def test_a_slow_backup_from_a_machine_without_votes_restores_onto_fewer_machines(tmp_path):
    archive = tmp_path / "cloud.tar"
    with Cloud(tmp_path / "old") as old:
        old.found("beta", "gamma", "delta", verb=("found", "--set", "service.files.params.keep_deleted=100ms"))
        stock = Stock(old, tmp_path)
        old.s3().create_bucket(Bucket="parts")
        old.s3().upload_fileobj(io.BytesIO(bytes(30 << 20)), "parts", "large")
        with Writer(old) as writer:
            before = {key: min(rounds) for key, rounds in writer.possible.copy().items()}
            command = [old.program, "cloud", "backup", "-"]
            with subprocess.Popen(command, env=old.environment(old["delta"]), stdout=subprocess.PIPE) as backup:
                # The backup waits for its reader, while the client replaces each of its objects.
                start, written = backup.stdout.read(1000), writer.acknowledged
                # A node ends a backup whose client reads nothing for 30 s.
                deadline = time.monotonic() + 15
                while writer.acknowledged < written + 3 * writer.names and time.monotonic() < deadline:
                    time.sleep(0.1)
                archive.write_bytes(start + backup.stdout.read())
            assert backup.returncode == 0
        assert "POST /api/v1/cloud/backup" in old.seedbed("cloud", "audit", "backup", at=old["beta"]).out
        assert "access:admin" in old.seedbed("cloud", "backup", tmp_path / "no.tar", key=stock.key, status=2).err

    with tarfile.open(archive) as entries:
        chunks = [name for name in entries.getnames() if name.startswith("chunks/")]
    assert len(chunks) == len(set(chunks))
    for secret in (old.cluster_key, old["alpha"].folder / "secret"):
        assert secret.read_bytes().strip() not in archive.read_bytes()
    assert "decrypts every file" in run(old.program, "cloud", "verify", archive, "--cluster-key", old.cluster_key).out

    with Cloud(tmp_path / "new") as new:
        new.found("beta", "gamma", verb=("restore", archive, "--cluster-key", old.cluster_key))
        new.wait_for_copies()
        # Clients go on with the token and the certificate that they have.
        new.token, new.authority = old.token, old.authority
        new["alpha"].kill()
        wait_for("the warning", lambda: "next failure stops the cloud" in str(new.status(new["gamma"]).get("verdict")))
        wait_for("a hub", lambda: new.seedbed("task", "status", "0", at=new["gamma"], status=None).returncode == 0)
        stock.check(new, new["gamma"])
        assert all(number >= before[key] for key, number in writer.read(new).items())
        assert new.s3().get_object(Bucket="parts", Key="large")["Body"].read() == bytes(30 << 20)
        assert int(new.seedbed("kv", "put", "shop/open", "no").out) > time.time() * 1e6 - 1e9
        assert '"name":"shop"' in new.seedbed("cloud", "audit", "shop").out


def test_a_damaged_backup_or_a_wrong_key_is_refused_and_restores_nothing(secure, tmp_path):
    secure.seedbed("files", "put", "-", "for-backups", stdin=bytes(3 << 20))
    archive, wrong, folder = tmp_path / "cloud.tar", tmp_path / "wrong", tmp_path / "node"
    secure.seedbed("cloud", "backup", archive)
    assert "exists already" in secure.seedbed("cloud", "backup", archive, status=2).err
    whole = archive.read_bytes()
    with tarfile.open(archive) as entries:
        places = {entry.name.split("/")[0]: entry.offset_data for entry in entries}

    def restore(file, *key):
        machine = ["--name", "alpha", "--host", f"{secure.network}.99", "--dir", folder, "--only"]
        refusal = run(secure.program, "cloud", "restore", file, *key, *machine, status=2).err
        assert [path.name for path in folder.iterdir()] == [".gitignore"]
        return refusal

    flipped = [whole[:at] + bytes([whole[at] ^ 1]) + whole[at + 1:] for at in places.values()]
    for damaged in (*flipped, whole[:places["chunks"] + 5], whole[:places["end.json"] - 512], b"", b"text\n" * 500):
        wrong.write_bytes(damaged)
        assert "cannot use the backup" in run(secure.program, "cloud", "verify", wrong, status=2).err
        assert "cannot use the backup" in restore(wrong, "--cluster-key", secure.cluster_key)
    assert "--cluster-key" in restore(archive)
    assert "not the one of this backup" in restore(archive, "--cluster-key", secure.token)
    assert "seedbed cloud restore" in run(secure.program, "restore", archive, folder, status=2).err

    secure.seedbed("cloud", "backup", tmp_path / "with-key.tar", "--with-cluster-key")
    assert "decrypts every file" in run(secure.program, "cloud", "verify", tmp_path / "with-key.tar").out
    deputy = secure.add_user("archivist", "access:admin")
    secure.seedbed("cloud", "backup", tmp_path / "deputy.tar", key=deputy)
    refusal = secure.seedbed("cloud", "backup", wrong.with_name("x"), "--with-cluster-key", key=deputy, status=2).err
    assert "needs the API token" in refusal
