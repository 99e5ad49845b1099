"""`seedbed cloud status` is green only if files can be read and written, and there is room."""

import signal

from clouds import Cloud, wait_for


def wait_for_verdict(cloud, level, text):
    def is_shown():
        verdict = cloud.status().get("verdict", {})
        return verdict.get("level") == level and text in verdict["text"]

    wait_for(text, is_shown)


def test_the_status_names_each_trouble_and_turns_green_after_it(tmp_path):
    with Cloud(tmp_path / "cloud", tls=False) as cloud:
        cloud.found("beta", "gamma", verb=("found", "--set", "service.kv.params.size=4KiB", "--set", "limits.dead=8s"))

        cloud.seedbed("kv", "put", "large", "x" * 3900)
        wait_for_verdict(cloud, "warning", "raise its parameter `size`")
        cloud.seedbed("kv", "put", "large", "x")
        cloud.wait_until_good()

        numbers = [node["node"] for node in cloud.status()["nodes"]]
        for number in numbers[1:]:
            cloud.seedbed("files", "node", number, "--capacity", "1KiB")
        wait_for_verdict(cloud, "bad", "Files cannot be written")
        cloud.seedbed("files", "node", numbers[1], "--capacity", "1GiB")
        wait_for_verdict(cloud, "warning", "no room for more files on gamma")
        cloud.seedbed("files", "node", numbers[2], "--capacity", "1GiB")
        cloud.seedbed("files", "put", "-", "doomed", stdin=bytes(9000))
        cloud.wait_until_good()

        cloud["gamma"].process.send_signal(signal.SIGSTOP)
        wait_for("the warning", lambda: "gamma" in cloud.status()["verdict"]["text"])

        for machine in cloud.machines:
            machine.kill()
        for machine in cloud.machines:
            for segment in machine.folder.rglob("*.pack"):
                segment.unlink()
            machine.start()
        wait_for_verdict(cloud, "bad", "Some files cannot be read")
        key = cloud.add_user("reader", "files:read").read_text().strip()
        url = f"{cloud['alpha'].api}/api/v1/cloud/verdict"
        headers = {"Authorization": f"Bearer {key}"}
        wait_for("the text for users", lambda: b"cannot be read. Tell your" in cloud.request("GET", url, headers=headers)[1])
        cloud.seedbed("files", "rm", "doomed")
        cloud.wait_until_good()
