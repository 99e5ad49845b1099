"""Machines move, repeat their join, and return with old disks."""

import json
import re
import shutil
import tarfile

from clouds import Cloud, run, wait_for


def put(cloud, at, key):
    wait_for(f"a write at {at.name}", lambda: cloud.seedbed("kv", "put", key, "yes", at=at, status=None).returncode == 0)


def check(cloud, at, key):
    """The first definite response must have the value."""
    headers = {"Authorization": f"Bearer {cloud.token.read_text().strip()}"}

    def read():
        response = cloud.request("GET", f"{at.api}/api/v1/kv/{key}", headers=headers)
        return response if response[0] < 500 else None

    assert wait_for(f"a read at {at.name}", read) == (200, b"yes")


def move(cloud, machine, host, *options):
    cloud.seedbed("cloud", "address", "--dir", machine.folder, "--host", host, *options)
    machine.move_to(host)


def stop(*machines):
    for machine in machines:
        machine.kill()


def start(*machines):
    for machine in machines:
        machine.start()


def restore(cloud, machine, archive):
    machine.kill()
    shutil.rmtree(machine.folder)
    return cloud.seedbed("restore", archive, machine.folder)


def refusal(cloud, machine):
    return run(cloud.program, "node", machine.folder / "NODE.toml", status=2, timeout=60).err


def test_machines_move_alone_and_all_at_once(tmp_path):
    with Cloud(tmp_path) as cloud:
        alpha, beta, gamma = cloud.found("beta", "gamma").machines
        put(cloud, alpha, "before")
        assert "stop it first" in cloud.seedbed("cloud", "address", "--dir", beta.folder, status=2).err

        # Two swap their addresses while the third is down.
        stop(alpha, beta, gamma)
        first_hosts = [alpha.host, beta.host]
        move(cloud, alpha, first_hosts[1])
        move(cloud, beta, first_hosts[0])
        start(alpha, beta, gamma)
        cloud.wait_until_good()

        stop(alpha, beta, gamma)
        unknown = cloud.seedbed("cloud", "address", "--dir", alpha.folder, "--peer", f"omega={beta.host}", status=2)
        assert "knows no other machine" in unknown.err
        move(cloud, beta, f"{cloud.network}.102")
        move(cloud, alpha, first_hosts[0], "--peer", f"beta={beta.host}")
        move(cloud, gamma, f"{cloud.network}.103", "--peer", f"beta={beta.host}:7500")
        assert gamma.api in (gamma.folder / "env").read_text()
        start(alpha, beta, gamma)
        cloud.wait_until_good()

        # The other two remember each other without the one that has introduced them.
        stop(alpha, beta, gamma)
        start(alpha, gamma)
        check(cloud, gamma, "before")
        late = cloud.join("delta", cloud.seedbed("cloud", "invite", "--dir", gamma.folder).out.strip())
        beta.start()
        cloud.wait_until_good()

        stop(alpha, beta, gamma, late)
        for machine in cloud.machines:
            file = machine.folder / "NODE.toml"
            file.write_text(file.read_text().replace(":7502", ":7512"))
        start(alpha, beta, gamma, late)
        cloud.wait_until_good()


def test_a_join_can_be_repeated_and_a_retired_node_invites_nobody(tmp_path):
    with Cloud(tmp_path) as cloud:
        alpha = cloud.found()["alpha"]
        invitation = cloud.seedbed("cloud", "invite", "--dir", alpha.folder).out.strip()
        beta = cloud.add_machine("beta")

        def join(line, folder, host, status=0):
            options = ["--name", "beta", "--dir", folder, "--host", host, "--only"]
            return cloud.seedbed("cloud", "join", line, *options, status=status)

        # Only the key is left of an attempt that was killed just after its admission.
        spare = f"{cloud.network}.100"
        join(invitation, tmp_path / "first", spare)
        beta.folder.mkdir()
        shutil.copy(tmp_path / "first/key", beta.folder)
        for _ in range(2):
            join(invitation, beta.folder, beta.host)
        assert "has been used" in join(invitation, tmp_path / "other", spare, status=2).err
        beta.start()
        cloud.join("gamma")
        cloud.wait_until_good()
        assert [node["name"] for node in cloud.status()["nodes"]] == ["alpha", "beta", "gamma"]

        earlier = cloud.seedbed("cloud", "invite", "--dir", beta.folder).out.strip()
        beta.kill()
        wait_for("the retirement", lambda: cloud.seedbed("cloud", "retire", "beta", "--force", status=None).returncode == 0)
        beta.start()
        wait_for("the news", lambda: "revoked" in beta.log.read_text())
        assert "is retired" in join(earlier, tmp_path / "other", spare, status=2).err
        beta.kill()
        assert "is retired" in cloud.seedbed("cloud", "invite", "--dir", beta.folder, status=2).err

        # With a key that nobody has admitted, a node learns nothing.
        shutil.rmtree(beta.folder / "data")
        (beta.folder / "key").unlink()
        public = re.search(r"\b[a-z0-9]{52}\b", cloud.seedbed("key", "new", beta.folder / "key").out)[0]
        file = beta.folder / "NODE.toml"
        head, _, own = file.read_text().rpartition("keys = ")
        file.write_text(f"{head}keys = {json.dumps([public])}{own.partition(']')[2]}")
        beta.start()
        wait_for("the refusal", lambda: "unknown or invalid" in alpha.log.read_text())
        assert not (beta.folder / "data/roster.json").exists()


def test_the_first_machine_returns_with_old_disks_and_never_as_a_second_cloud(tmp_path):
    with Cloud(tmp_path / "cloud") as cloud:
        alpha = cloud.found()["alpha"]
        put(cloud, alpha, "early")
        cloud.seedbed("backup", alpha.folder, tmp_path / "alone.tar")
        alpha.kill()
        shutil.copytree(alpha.folder, tmp_path / "copy")
        alpha.start()
        others = [cloud.join("beta"), cloud.join("gamma")]
        cloud.wait_until_good()
        put(cloud, alpha, "late")

        def recovers():
            check(cloud, alpha, "late")
            cloud.wait_until_good()
            alpha.kill()

        restore(cloud, alpha, tmp_path / "alone.tar")
        alpha.start()
        recovers()

        # A store is removed while nobody else runs.
        stop(*others)
        shutil.rmtree(alpha.folder / "data/services/kv")
        (alpha.folder / "data/services/kv.created").unlink()
        alpha.start()
        wait_for("the recovery", lambda: "it is the only voter" in alpha.log.read_text())
        start(*others)
        recovers()

        shutil.rmtree(alpha.folder / "data")
        (alpha.folder / "founded").unlink()
        alpha.start()
        recovers()

        shutil.rmtree(alpha.folder)
        shutil.copytree(tmp_path / "copy", alpha.folder)
        assert "would be a second cloud" in refusal(cloud, alpha)
        shutil.rmtree(alpha.folder / "data/services")
        alpha.start()
        recovers()


def test_the_backup_of_a_node_is_whole_or_refused(tmp_path):
    with Cloud(tmp_path / "cloud") as cloud:
        alpha = cloud.found()["alpha"]
        put(cloud, alpha, "kept")
        archive = tmp_path / "node.tar"
        cloud.seedbed("backup", alpha.folder, archive)
        assert "Stop it first" in cloud.seedbed("restore", archive, tmp_path / "twin", status=2).err
        alpha.kill()
        # `first-versions` counts only until the first start. From then on, `data/format` has the versions.
        names = {path.name for path in alpha.folder.iterdir() if path.suffix != ".lock"} - {"first-versions"}
        (alpha.folder / "cert.key").unlink()
        assert "would be incomplete" in cloud.seedbed("backup", alpha.folder, tmp_path / "part.tar", status=2).err

        with tarfile.open(archive) as tar:
            (tmp_path / "cut.tar").write_bytes(archive.read_bytes()[:tar.getmembers()[-1].offset])
        assert "its end is missing" in cloud.seedbed("restore", tmp_path / "cut.tar", tmp_path / "cut", status=2).err

        shutil.rmtree(alpha.folder)
        alpha.folder = tmp_path / "elsewhere"
        cloud.seedbed("restore", archive, alpha.folder)
        assert {path.name for path in alpha.folder.iterdir()} == names
        assert str(alpha.folder / "ca.pem") in (alpha.folder / "env").read_text()

        (alpha.folder / "cert.pem").unlink()
        assert "seedbed cloud address" in refusal(cloud, alpha)
        cloud.seedbed("cloud", "address", "--dir", alpha.folder)
        assert "once with --alone" in refusal(cloud, alpha)
        alpha.start("node", alpha.folder / "NODE.toml", "--alone")
        check(cloud, alpha, "kept")
