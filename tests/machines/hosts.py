"""Machines for tests: network namespaces around a bridge, each at a known delay from it. This needs root.

As a program, it runs a command at the bridge, where `ssh a`, `ssh b` and `ssh c` reach three such machines:
`hosts.py COMMAND...`. Without a command, it succeeds if this machine allows that.
"""

import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time

NAMES = "abcde"


def ip(*words):
    subprocess.run(["ip", *words], check=True)


def is_possible():
    name = f"seedbed-try-{os.getpid()}"
    if not shutil.which("ip") or subprocess.run(["ip", "netns", "add", name], capture_output=True, check=False).returncode:
        return False
    tap = subprocess.run(["ip", "-n", name, "tuntap", "add", "tap0", "mode", "tap"], capture_output=True, check=False)
    ip("netns", "del", name)
    return tap.returncode == 0


class Hosts(contextlib.ExitStack):
    """Machine K has the address 10.0.0.K+1, and is `delays[K]` milliseconds from the bridge. The command runs at the bridge."""

    def __init__(self, folder, delays):
        super().__init__()
        self.folder, self.delays = folder, delays
        prefix = f"seedbed-{os.getpid()}-{folder.name}"
        self.bridge = f"{prefix}-bridge"
        self.spaces = [f"{prefix}-{name}" for name in NAMES[: len(delays)]]
        self.addresses = [f"10.0.0.{number + 1}" for number in range(len(delays))]
        self.at_bridge = ["ip", "netns", "exec", self.bridge]
        self.environment = dict(os.environ)

    def __enter__(self):
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            self.wire()
            on_failure.pop_all()
        return self

    def start(self, command, stdin=subprocess.DEVNULL, stdout=None, stderr=None):
        process = subprocess.Popen(command, stdin=stdin, stdout=stdout, stderr=stderr, start_new_session=True)
        self.callback(process.wait)
        self.callback(os.killpg, process.pid, signal.SIGKILL)

    def wire(self):
        for space in [self.bridge, *self.spaces]:
            ip("netns", "add", space)
            self.callback(ip, "netns", "del", space)
            ip("-n", space, "link", "set", "lo", "up")
        ip("-n", self.bridge, "link", "add", "name", "br0", "up", "type", "bridge")
        ip("-n", self.bridge, "address", "add", "10.0.0.100/24", "dev", "br0")
        for number, (space, address, delay) in enumerate(zip(self.spaces, self.addresses, self.delays, strict=True)):
            for side, tap in [(space, "eth0"), (self.bridge, f"port{number}")]:
                ip("-n", side, "tuntap", "add", tap, "mode", "tap")
                ip("-n", side, "link", "set", tap, "txqueuelen", "10000", "up")
            ip("-n", space, "address", "add", f"{address}/24", "dev", "eth0")
            ip("-n", self.bridge, "link", "set", f"port{number}", "master", "br0")
            machine = [*self.launcher(number), "vde_plug", "tap://eth0"]
            bridge = [*self.at_bridge, "vde_plug", f"tap://port{number}"]
            self.ring([machine, ["wirefilter", "-d", str(delay)], bridge, ["wirefilter", "-d", str(delay)]])
        end = time.monotonic() + 30
        for space in [self.bridge, *self.spaces]:
            while "NO-CARRIER" in subprocess.check_output(["ip", "-n", space, "link"], text=True):
                assert time.monotonic() < end, f"a wire of {space} is not plugged in"
                time.sleep(0.05)

    def ring(self, commands):
        """Each command reads what the one before it writes."""
        pipes = [os.pipe() for _ in commands]
        for number, command in enumerate(commands):
            self.start(command, stdin=pipes[number - 1][0], stdout=pipes[number][1], stderr=subprocess.DEVNULL)
        for end in [end for pipe in pipes for end in pipe]:
            os.close(end)

    def launcher(self, number):
        return ["ip", "netns", "exec", self.spaces[number]]

    def cut(self, number):
        ip("-n", self.bridge, "link", "set", f"port{number}", "nomaster")

    def serve_ssh(self):
        """Starts an `sshd` on each machine, and puts an `ssh` that knows them into the path of `environment`."""
        folder = self.folder / "ssh"
        folder.mkdir()
        for key in ["host", "user"]:
            subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", folder / key], check=True)
        (folder / "known").write_text(f"* {(folder / 'host.pub').read_text()}")
        (folder / "sshd_config").write_text(
            f"HostKey {folder}/host\nAuthorizedKeysFile {folder}/user.pub\nPidFile none\nStrictModes no\n"
            f"LogLevel ERROR\nPasswordAuthentication no\nSetEnv TMPDIR={self.environment.get('TMPDIR', tempfile.gettempdir())}\n"
        )
        hosts = "".join(f"Host {name}\nHostName {address}\n" for name, address in zip(NAMES, self.addresses, strict=False))
        (folder / "config").write_text(
            f"{hosts}Host *\nIdentityFile {folder}/user\nUserKnownHostsFile {folder}/known\nConnectionAttempts 5\n"
        )
        (folder / "ssh").write_text(f'#!/bin/sh\nexec {shutil.which("ssh")} -F {folder}/config "$@"\n')
        (folder / "ssh").chmod(0o755)
        # The sshd of conda-forge wants an empty folder and a user for its unprivileged part. It gets both in mounts of its own.
        user = "sshd:x:65533:65533::/var/empty:/bin/false"
        (folder / "passwd").write_text(f"root:x:0:0::{folder}:/bin/sh\n{user}\n")
        (folder / "shadow").write_text("root:*:1::::::\n")
        prepare = (
            f"mount -t tmpfs -o mode=755 var /var && mkdir /var/empty && mount --bind {folder}/passwd /etc/passwd && "
            f'mount --bind {folder}/shadow /etc/shadow && exec "$@"'
        )
        sshd = [shutil.which("sshd"), "-D", "-f", folder / "sshd_config", "-e"]
        for number in range(len(self.spaces)):
            # `ip netns exec` makes a mount namespace, too.
            self.start([*self.launcher(number), "sh", "-c", prepare, "sh", *sshd])
        self.environment["PATH"] = f"{folder}{os.pathsep}{self.environment['PATH']}"

    def cluster_file(self, launchers=None):
        launchers = launchers or [self.launcher(number) for number in range(len(self.spaces))]
        tables = (
            f'[[node]]\naddress = "{address}"\nlauncher = {launcher}\n'
            for address, launcher in zip(self.addresses, launchers, strict=True)
        )
        return "".join(tables)


if __name__ == "__main__":
    if len(sys.argv) == 1:
        sys.exit(not is_possible())
    with tempfile.TemporaryDirectory() as home, Hosts(pathlib.Path(home), [10, 10, 10]) as hosts:
        hosts.serve_ssh()
        sys.exit(subprocess.run([*hosts.at_bridge, *sys.argv[1:]], env=hosts.environment, check=False).returncode)
