"""Machines come and go, and the cloud loses nothing."""

import shutil
import subprocess

from clouds import Cloud, run, wait_for
from work import Stock, Writer


def wait_for_audit_record(machine, *words):
    """Waits until the machine has a record with these words on its own disk. The nodes copy records only every few seconds."""

    def has_record():
        lines = (line for file in machine.folder.rglob("*.jsonl") for line in file.read_text().splitlines())
        return any(all(word in line for word in words) for line in lines)

    wait_for(f"the audit record with {words}", has_record)


def test_every_machine_is_exchanged_while_a_client_writes(tmp_path):
    with Cloud(tmp_path / "cloud") as cloud:
        cloud.found("beta", "gamma")
        stock = Stock(cloud, tmp_path)
        # A machine that dies takes along the audit records and documents that it has not passed on.
        wait_for_audit_record(cloud["beta"], "users", "grants", "shop")
        wait_for("the document", lambda: "tea" in cloud.seedbed("docs", "export", "orders", at=cloud["beta"], status=None).out)
        with Writer(cloud) as writer:
            assert "the next failure would stop it" in cloud.seedbed("cloud", "retire", "beta", status=1).err
            assert "is up" in cloud.seedbed("cloud", "replace", "beta", "gamma", status=1).err

            # The first machine dies, and one with the same name takes its place.
            cloud["alpha"].kill()
            wait_for("the warning", lambda: "next failure stops the cloud" in cloud.status()["verdict"]["text"])
            assert "not a majority" in cloud.seedbed("cloud", "retire", "beta", "--force", status=1).err
            assert "a voter already" in cloud.seedbed("cloud", "replace", "alpha", "beta", status=1).err
            new = cloud.join("alpha")
            wait_for("the new node", lambda: sum(node["up"] for node in cloud.status(new).get("nodes", [])) == 3)
            cloud.seedbed("cloud", "replace", "alpha", "alpha", at=new)
            cloud.wait_until_good()
            assert cloud.voters() == ["alpha", "beta", "gamma"]

            for name in ("delta", "epsilon"):
                cloud.join(name)
            cloud.wait_until_good()
            assert cloud.voters() == ["alpha", "beta", "gamma"]
            for name in ("delta", "epsilon"):
                cloud.seedbed("cloud", "promote", name)
            assert len(cloud.voters()) == 5

            # The name means the living node, not the one that it has replaced. Without votes, it still serves its clients.
            cloud.seedbed("cloud", "demote", "alpha")
            cloud.wait_until_good()
            assert "alpha" not in cloud.voters()
            assert cloud.seedbed("kv", "get", "shop/open", at=new, key=stock.key).out.strip() == "yes"
            cloud.seedbed("cloud", "promote", "alpha")

            # An interrupted retirement goes on at another node, and a finished one can be repeated.
            command = [cloud.program, "cloud", "retire", "beta"]
            with subprocess.Popen(command, env=cloud.environment(), stdout=subprocess.PIPE) as interrupted:
                interrupted.stdout.readline()
                interrupted.kill()
            for name, at in (("beta", "delta"), ("gamma", "gamma"), ("beta", "epsilon")):
                for _ in range(2):
                    assert "may be switched off" in cloud.seedbed("cloud", "retire", name, at=cloud[at]).out
                cloud[name].kill()
            cloud.wait_until_good()
            assert cloud.voters() == ["alpha", "delta", "epsilon"]
        writer.check(cloud)
        wait_for_audit_record(cloud["delta"], "cloud retire gamma")

        # None of the first three machines is left. The others start again by themselves, and survive a failure.
        for machine in cloud.running():
            machine.kill()
        for name in ("delta", "epsilon"):
            cloud[name].start()
        wait_for("a majority", lambda: cloud.status()["verdict"]["level"] == "warning")
        wait_for("the leaders", lambda: cloud.seedbed("status", status=None).returncode == 0)
        stock.check(cloud, cloud["epsilon"])
        assert "alpha does not answer" in cloud.status()["verdict"]["text"]
        assert cloud.seedbed("key", "list").out.count("revoked") == 3
        audit = cloud.seedbed("cloud", "audit", "--last", "1000").out
        assert '"name":"shop"' in audit
        changes = [line.split(" cloud ")[1].split(" {")[0] for line in audit.splitlines() if " cloud " in line]
        assert changes == [
            "replace alpha alpha", "promote delta", "promote epsilon", "demote alpha", "promote alpha",
            "retire beta", "retire gamma",
        ]
        assert "/voters" not in audit


def test_a_machine_without_votes_serves_and_gets_votes_when_the_first_machine_is_gone(tmp_path):
    with Cloud(tmp_path / "cloud") as cloud:
        late = cloud.found("beta", "gamma", "delta")["delta"]
        key = cloud.add_user("shop", "kv:write", "files:write", "tasks:write")
        cloud["alpha"].kill()
        for command in (["kv", "put", "a", "b"], ["files", "put", "-", "a"], ["function", "list"]):
            signed = None if command[0] == "function" else key
            wait_for(command, lambda it=command, by=signed: cloud.seedbed(*it, at=late, key=by, status=None).returncode == 0)

        # After a start, delta waits for alpha, the only voter that it knows. No client writes meanwhile.
        late.kill()
        late.start()
        wait_for("the node", lambda: sum(node["up"] for node in cloud.status().get("nodes", [])) == 3)
        cloud.seedbed("cloud", "replace", "alpha", "delta")
        assert cloud.voters() == ["beta", "delta", "gamma"]


def test_hubs_compute_while_there_is_no_other_node(tmp_path):
    with Cloud(tmp_path / "cloud") as cloud:
        cloud.found("beta", "gamma", verb=("found", "--set", "service.tasks.params.hubs_compute=false"))
        assert cloud.seedbed("task", "submit", "--program", "primes", "--argument", "100", "--wait").out.strip() == "25"


def test_the_status_tells_how_to_part_two_nodes_with_one_name(tmp_path):
    with Cloud(tmp_path / "cloud") as cloud:
        second = cloud.found("beta", "gamma").join("beta")
        wait_for("the warning", lambda: "Two nodes have the name beta" in cloud.status()["verdict"]["text"])
        second.kill()
        wait_for("the choice", lambda: "(down)" in cloud.seedbed("cloud", "retire", "beta", status=2).err)
        file = second.folder / "NODE.toml"
        file.write_text(file.read_text().replace('name = "beta"', 'name = "delta"'))
        second.start()
        cloud.wait_until_good()
        assert [node["name"] for node in cloud.status()["nodes"]] == ["alpha", "beta", "delta", "gamma"]


def test_the_last_copy_of_a_chunk_keeps_a_dead_node_in_the_cloud(tmp_path):
    with Cloud(tmp_path / "cloud") as cloud:
        cloud.found("beta", "gamma", "delta", verb=("found", "--set", "service.files.params.copies=1"))
        cloud.seedbed("files", "put", "-", "large", stdin=bytes(40 << 20))
        cloud["delta"].kill()
        wait_for("the alarm", lambda: "Some files cannot be read" in cloud.status()["verdict"]["text"])
        assert "last copy" in cloud.seedbed("cloud", "retire", "delta", "--force", status=1).err
        assert "cannot be read: large" in cloud.seedbed("cloud", "backup", tmp_path / "lacking.tar", status=1).out

        cloud["delta"].start()
        cloud.wait_until_good()
        cloud.seedbed("cloud", "retire", "delta")
        cloud["delta"].kill()
        assert cloud.seedbed("files", "get", "large", "-").stdout == bytes(40 << 20)


def test_the_first_machine_does_not_found_a_second_cloud_after_it_has_lost_its_disk(tmp_path):
    with Cloud(tmp_path / "cloud") as cloud:
        first = cloud.found()["alpha"]
        first.kill()
        shutil.rmtree(first.folder / "data")
        assert "would begin another cloud" in run(cloud.program, "node", first.folder / "NODE.toml", status=2).err


def test_wrong_input_is_refused_before_an_invitation_is_used_up(plain, tmp_path):
    invitation = plain.seedbed("cloud", "invite", "--dir", plain["alpha"].folder).out.strip()

    def join(*arguments):
        return plain.seedbed("cloud", "join", *arguments, "--dir", tmp_path / "node", status=2).err

    assert "not a whole invitation" in join(invitation[:-3], "--name", "late")
    assert "numbers of nodes" in join(invitation, "--name", "n7")
    assert "choose another --port" in join(invitation, "--name", "late", "--host", plain["beta"].host)
    assert not (tmp_path / "node").exists()
    assert "it has alpha, beta and gamma" in plain.seedbed("cloud", "promote", "late", status=2).err
    everything = plain.add_user("deputy", "access:admin", "cluster:read", "files:admin")
    assert "needs the API token" in plain.seedbed("cloud", "retire", "beta", key=everything, status=2).err
