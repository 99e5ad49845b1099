"""A replacement that fails at any step leaves a working cloud, and another node can finish it."""

import json

from clouds import Cloud, wait_for


def step_until(cloud, text, **change):
    """Makes single steps of a change of members, up to the one with this text."""
    headers = {"Authorization": f"Bearer {cloud.token.read_text().strip()}", "Content-Type": "application/json"}

    def step():
        status, body = cloud.request("POST", f"{cloud['alpha'].api}/api/v1/cloud/members", json.dumps(change).encode(), headers)
        assert status == 200, body
        assert json.loads(body)["state"] != "done"
        return json.loads(body)["text"] == text

    wait_for(text, step)


def wait_for_running_nodes(cloud):
    def sees_all(at):
        seen = {node["name"] for node in cloud.status(at).get("nodes", []) if node["up"]}
        return seen == {machine.name for machine in cloud.running()}

    for name in ("alpha", "gamma"):
        wait_for("the running nodes", lambda at=cloud[name]: sees_all(at))


def check_writes(cloud, name):
    wait_for("a key", lambda: cloud.seedbed("kv", "put", name, "1", status=None).returncode == 0)
    wait_for("a file", lambda: cloud.seedbed("files", "put", "-", name, stdin=bytes(9000), status=None).returncode == 0)


def test_two_replacements_die_halfway_and_a_third_one_gets_all_votes(tmp_path):
    with Cloud(tmp_path / "cloud", tls=False) as cloud:
        cloud.found("beta", "gamma")["beta"].kill()
        for name, last_step in (("delta", "beta no longer votes in kv"), ("epsilon", "epsilon votes in access")):
            cloud.join(name)
            wait_for_running_nodes(cloud)
            assert f"would also depend on {name}" in cloud.seedbed("cloud", "promote", name, status=1).err
            step_until(cloud, last_step, change="replace", node="beta", **{"with": name})
            assert max(len(service["voters"]) for service in cloud.status()["services"]) == 3
            cloud[name].kill()
            check_writes(cloud, name)

        cloud.join("zeta")
        wait_for_running_nodes(cloud)
        output = cloud.seedbed("cloud", "replace", "beta", "zeta", at=cloud["gamma"]).out
        assert "seedbed cloud new-token" in output
        assert "seedbed cloud retire delta" in output
        for name in ("delta", "epsilon"):
            assert f"The old disk of {name}" in cloud.seedbed("cloud", "retire", name).out
        cloud.wait_until_good()
        assert cloud.voters() == ["alpha", "gamma", "zeta"]

        # A machine that was admitted and has never started is known only by its number.
        invitation = cloud.seedbed("cloud", "invite", "--dir", cloud["alpha"].folder).out.strip()
        absent = cloud.add_machine("absent")
        cloud.seedbed("cloud", "join", invitation, "--name", absent.name, "--host", absent.host, "--dir", absent.folder, "--only")
        [number] = wait_for("the admission", lambda: [node["name"] for node in cloud.status()["nodes"] if not node["up"]])
        cloud.seedbed("cloud", "retire", number)
        cloud.wait_until_good()
