"""A year in the life of a cloud, on five hosts with TLS. Each host is a network namespace that this script makes.

    sudo python3 tests/cloud/five_hosts.py target/release/seedbed

It needs Debian's iproute2 and nftables, boto3, and restic and rclone on the PATH. The clients have a namespace of their own, with
the switch, so the script changes nothing in the network of the machine, and no packet can leave it.
"""

import concurrent.futures
import itertools
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time

from clouds import Cloud, Machine, contents, make_tree, run, wait_for
from work import Stock, Writer

HOSTS = 5
BEGAN = time.monotonic()


def say(text):
    print(f"{time.monotonic() - BEGAN:5.0f} s  {text}", flush=True)


class Host:
    """A namespace with a cable to the switch. It lives as long as a process that waits for this script to end."""

    def __init__(self, number):
        self.address = f"10.77.0.{number}"
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        self.keeper = subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; cat"], **pipes)
        assert self.keeper.stdout.readline(), "cannot make a network namespace"
        self.prefix = ["nsenter", "--net", "--target", str(self.keeper.pid)]
        run("ip", "link", "add", f"host{number}", "type", "veth", "peer", "name", "eth0", "netns", self.keeper.pid)
        run("ip", "link", "set", f"host{number}", "master", "switch", "up")
        self.run("ip", "address", "add", f"{self.address}/24", "dev", "eth0")
        for device in ("lo", "eth0"):
            self.run("ip", "link", "set", device, "up")

    def run(self, *command, **options):
        return run(*self.prefix, *command, **options)

    def cut(self, others):
        """Drops all packets to and from these hosts. The clients still reach this one."""
        addresses = ", ".join(other.address for other in others if other is not self)
        rules = f"""table ip cut {{
            chain input {{ type filter hook input priority 0; ip saddr {{ {addresses} }} drop; }}
            chain output {{ type filter hook output priority 0; ip daddr {{ {addresses} }} drop; }}
        }}\n"""
        self.run("nft", "--file", "-", stdin=rules.encode())

    def heal(self):
        self.run("nft", "delete", "table", "ip", "cut")


class HostedCloud(Cloud):
    """Each new machine takes the first host on which no node runs."""

    def __init__(self, folder, hosts, program):
        super().__init__(folder, program=program)
        self.hosts = hosts

    def add_machine(self, name):
        busy = {machine.host for machine in self.running()}
        host = next(host for host in self.hosts if host.address not in busy)
        self.machines.append(Machine(self, name, host.address, host.prefix))
        return self.machines[-1]


def destroy(machine):
    machine.kill()
    shutil.rmtree(machine.folder)


class Archivist:
    """Keeps a growing folder in the cloud, with restic and with rclone."""

    def __init__(self, cloud, folder):
        self.folder, self.rounds = folder, itertools.count(1)
        self.key = cloud.add_user("archivist", "files:write:restic/", "files:write:rclone/")
        cloud.client("restic", "init", bucket="restic", key=self.key)

    def archive(self, cloud, at):
        number = next(self.rounds)
        make_tree(self.folder / str(number), seed=number)
        cloud.client("restic", "backup", self.folder, bucket="restic", at=at, key=self.key)
        cloud.client("rclone", "sync", "--s3-upload-cutoff", "6M", self.folder, "cloud:rclone", at=at, key=self.key)

    def check(self, cloud, at, target):
        cloud.client("restic", "check", "--read-data", "--no-cache", bucket="restic", at=at, key=self.key)
        cloud.client("restic", "restore", f"latest:{self.folder}", "--target", target, bucket="restic", at=at, key=self.key)
        assert contents(target) == contents(self.folder)
        for how in ("--checksum", "--download"):
            cloud.client("rclone", "check", how, self.folder, "cloud:rclone", at=at, key=self.key)


def change_members(cloud, archivist):
    """Everything that befalls the machines, while restic and rclone write through gamma."""
    with concurrent.futures.ThreadPoolExecutor(1) as background:
        say("cut alpha off from the other hosts")
        archiving = background.submit(archivist.archive, cloud, cloud["gamma"])
        cloud.hosts[0].cut(cloud.hosts)
        wait_for("the alarm", lambda: "next failure stops the cloud" in cloud.status(cloud["gamma"])["verdict"]["text"])
        cloud.seedbed("kv", "put", "cut", "off", at=cloud["alpha"], status=1)
        archiving.result()
        cloud.hosts[0].heal()
        cloud.wait_until_good()

        say("kill beta, and replace it with delta")
        archiving = background.submit(archivist.archive, cloud, cloud["gamma"])
        cloud.join("delta")
        destroy(cloud["beta"])
        wait_for("the alarm", lambda: "beta does not answer" in cloud.status()["verdict"]["text"])
        cloud.seedbed("cloud", "replace", "beta", "delta")
        archiving.result()
        assert cloud.voters() == ["alpha", "delta", "gamma"], cloud.status()

        say("grow to five voters")
        archiving = background.submit(archivist.archive, cloud, cloud["gamma"])
        for name in ("epsilon", "zeta"):
            cloud.join(name)
            cloud.wait_until_good()
            cloud.seedbed("cloud", "promote", name)
        archiving.result()
        assert len(cloud.voters()) == 5

        say("shrink to three")
        archiving = background.submit(archivist.archive, cloud, cloud["gamma"])
        for name in ("alpha", "delta"):
            assert "may be switched off" in cloud.seedbed("cloud", "retire", name).out
            destroy(cloud[name])
        archiving.result()
        cloud.wait_until_good()
        assert cloud.voters() == ["epsilon", "gamma", "zeta"]


def main(program, folder):
    run("ip", "link", "add", "switch", "type", "bridge")
    run("ip", "address", "add", "10.77.0.254/24", "dev", "switch")
    for device in ("lo", "switch"):
        run("ip", "link", "set", device, "up")
    hosts = [Host(number + 1) for number in range(HOSTS)]
    backup = folder / "cloud.tar"

    with HostedCloud(folder / "first", hosts, program) as cloud:
        say("found, and join")
        cloud.found("beta", "gamma")
        stock, archivist = Stock(cloud, folder), Archivist(cloud, folder / "archive")
        archivist.archive(cloud, cloud["alpha"])
        with Writer(cloud) as writer:
            change_members(cloud, archivist)
        writer.check(cloud)
        say(f"back up after {writer.acknowledged} acknowledged writes, while another client writes")
        with Writer(cloud, bucket="late") as late:
            cloud.seedbed("cloud", "backup", backup, at=cloud["zeta"])
        say("lose all machines")
        for machine in cloud.running():
            destroy(machine)

    run(program, "cloud", "verify", backup, "--cluster-key", cloud.cluster_key)
    with HostedCloud(folder / "second", hosts, program) as restored:
        say("restore onto four")
        restored.found("beta", "gamma", "delta", verb=("restore", backup, "--cluster-key", cloud.cluster_key))
        restored.wait_for_copies()
        say("kill the machine that held the backup, and check everything")
        destroy(restored["alpha"])
        wait_for("the leaders", lambda: restored.seedbed("status", status=None).returncode == 0)
        stock.check(restored, restored["gamma"])
        writer.check(restored)
        late.read(restored)
        archivist.check(restored, restored["delta"], folder / "from-restic")
    say("`restic check --read-data` and `rclone check` pass, and no acknowledged write is missing")


if __name__ == "__main__":
    match sys.argv[1:]:
        case [program, "--inside"]:
            signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
            with tempfile.TemporaryDirectory() as scratch:
                main(os.path.abspath(program), pathlib.Path(scratch))
        case [program] if os.path.isfile(program):
            os.execvp("unshare", ["unshare", "--net", sys.executable, "-B", __file__, program, "--inside"])
        case _:
            sys.exit(__doc__)
