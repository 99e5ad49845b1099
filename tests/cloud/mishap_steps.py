"""The steps of an operator and the mishaps that `mishaps.py` draws. Each begins and ends with a sound cloud of three voters."""

import contextlib
import copy
import dataclasses
import http.client
import itertools
import pathlib
import random
import shutil
import signal
import subprocess
import time

from clouds import Cloud, contents, run, wait_for
from ledger import COLLECTION, Client, Kind, Ledger

VOTERS = 3
MACHINES_MAX = 4
# A follower has each write within this time, in a cloud that is sound and idle.
SETTLING_SECONDS = 1.5
UNREADABLE_PREFIX = "cannot be read: "


class LostWrites(AssertionError):
    def __init__(self, items):
        super().__init__(f"lost: {[item.path for item in items]}")
        self.count = len(items)


@dataclasses.dataclass
class Credentials:
    user_keys: dict[str, str] = dataclasses.field(default_factory=dict)
    withdrawn: list[str] = dataclasses.field(default_factory=list)


@dataclasses.dataclass
class Backup:
    file: pathlib.Path
    # The tick of the ledger when the command began.
    began: int
    credentials: Credentials


class Operator:
    def __init__(self, folder, program, seed, say):
        self.folder = folder
        self.program = program
        self.say = say
        self.dice = random.Random(seed)
        self.ledger = Ledger(seed)
        self.credentials = Credentials()
        self.numbers = itertools.count(1)
        self.cloud = Cloud(folder / "cloud", program=program)
        self.backup = None
        # The backups of single nodes, by machine.
        self.node_backups = {}

    # What the steps share.

    def fresh(self, word):
        return f"{word}{next(self.numbers)}"

    def chance(self, what, probability=0.5):
        happens = self.dice.random() < probability
        if happens:
            self.say(what)
        return happens

    def any_machine(self):
        return self.dice.choice(self.cloud.running())

    def voters(self):
        return [self.cloud[name] for name in self.cloud.voters()]

    def kill_all(self):
        machines = self.cloud.running()
        for machine in machines:
            machine.process.kill()
        for machine in machines:
            machine.kill()
        return machines

    def start(self, machine):
        machine.start()
        self.check_withdrawn(machine)

    def wait_until_seen(self):
        """Waits until all machines know which of them run."""
        names = {machine.name for machine in self.cloud.running()}

        def sees(machine):
            return {node["name"] for node in self.cloud.status(machine).get("nodes", []) if node["up"]} == names

        wait_for("the same view on all machines", lambda: all(map(sees, self.cloud.running())))

    def interrupt(self, *arguments, within, victim=None):
        """Kills a command, and perhaps a machine, at a drawn moment."""
        command = [self.program, *map(str, arguments)]
        quiet = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        with subprocess.Popen(command, env=self.cloud.environment(), **quiet) as process:
            time.sleep(self.dice.uniform(0, within))
            if victim:
                victim.kill()
            process.kill()

    def check_takes_writes(self, machine):
        for path in ("kv/probe", "files/probe"):
            wait_for(f"a write to {path}", lambda to=path: Client(machine).request("PUT", to, bytes(9000)).is_success())

    def check_withdrawn(self, machine):
        for credential in self.credentials.withdrawn:
            # A node reads documents without asking the others, so nothing but the credential can stop this request.
            response = Client(machine, credential).request("GET", "collections")
            assert not response.is_success(), f"{machine.name} accepts a withdrawn credential"

    def check(self):
        self.cloud.wait_until_good()
        self.cloud.wait_for_copies()
        voters = self.voters()
        assert len(voters) == VOTERS, [voter.name for voter in voters]
        if lost := self.ledger.lost(self.dice.choice(voters)):
            raise LostWrites(lost)
        for machine in self.cloud.running():
            for credential in self.credentials.withdrawn:
                self.wait_for_status(machine, credential, http.client.UNAUTHORIZED)
            for key in self.credentials.user_keys.values():
                self.wait_for_status(machine, key, http.client.OK)

    def wait_for_status(self, machine, credential, status):
        def has_decided():
            response = Client(machine, credential).request("GET", "collections")
            return response.status in (http.client.OK, http.client.UNAUTHORIZED) and response

        response = wait_for(f"a decision of {machine.name}", has_decided)
        assert response.status == status, f"{machine.name} gives {response}, and not {status}"

    def add_user(self):
        name = self.fresh("user")
        self.credentials.user_keys[name] = self.cloud.add_user(name, "documents:read").read_text().strip()

    def add_machine(self):
        invitation = self.cloud.seedbed("cloud", "invite", "--dir", self.any_machine().folder).out.strip()
        machine = self.cloud.add_machine(self.fresh("m"))
        join = ["cloud", "join", invitation, "--name", machine.name, "--host", machine.host, "--dir", machine.folder, "--only"]
        if self.chance("join is killed"):
            self.interrupt(*join, within=0.2)
        repeated = self.cloud.seedbed(*join, status=None)
        assert repeated.returncode == 0 or "exists already" in repeated.err, repeated.err
        self.start(machine)
        self.wait_until_seen()
        return machine

    def restore_from(self, file, is_owed, unreadable=()):
        """Makes a new cloud of a backup. The machines of the old one are off."""
        key = ["--cluster-key", self.cloud.cluster_key]
        self.cloud.seedbed("cloud", "verify", file, *key, status=1 if unreadable else 0)
        self.cloud = Cloud(self.folder / self.fresh("cloud"), program=self.program)
        self.backup = None
        self.node_backups = {}
        first = self.cloud.found(verb=("restore", file, *key))["alpha"]
        self.check_withdrawn(first)
        wait_for("all services", lambda: self.cloud.request("GET", f"{first.api}/readyz")[0] == http.client.OK)
        self.check_takes_writes(first)
        if lost := self.ledger.adopt(first, is_owed, unreadable):
            raise LostWrites(lost)
        for name in unreadable:
            assert Client(first).request("DELETE", f"files/{name}").is_success()
        with self.writing():
            for _ in range(VOTERS - 1):
                self.add_machine()

    @contextlib.contextmanager
    def writing(self):
        with self.ledger.writing(self.cloud):
            time.sleep(self.dice.uniform(1, 2))
            yield

    # The steps.

    def found(self):
        self.cloud.found("beta", "gamma")
        assert Client(self.cloud["alpha"]).request("PUT", COLLECTION, {}).is_success()
        with self.writing():
            self.add_user()

    def upgrade(self):
        self.cloud.program = self.program
        for machine in self.dice.sample(self.cloud.running(), VOTERS):
            with self.writing():
                machine.kill(signal.SIGTERM)
                self.start(machine)
                for other in self.cloud.running():
                    self.check_takes_writes(other)

    def join(self):
        if len(self.cloud.running()) == MACHINES_MAX:
            self.retire()
        with self.writing():
            self.add_machine()

    def retire(self):
        old = self.any_machine()
        voters = self.voters()
        with self.writing():
            if old in voters:
                spare = [machine for machine in self.cloud.running() if machine not in voters]
                self.cloud.seedbed("cloud", "promote", (spare[0] if spare else self.add_machine()).name)
            others = [machine for machine in self.cloud.running() if machine is not old]
            if self.chance("retire is killed, with a machine"):
                victim = self.dice.choice(others)
                self.interrupt("cloud", "retire", old.name, within=2, victim=victim)
                self.start(victim)
                self.check_takes_writes(victim)
            self.cloud.seedbed("cloud", "retire", old.name, at=self.dice.choice(others))
            wait_for("the retired node's refusal", lambda: not Client(old).request("GET", "collections").is_success(), 10)
            old.kill()

    def replace(self):
        dead = self.dice.choice(self.voters())
        with self.writing():
            dead.kill()
            shutil.rmtree(dead.folder)
            new = self.add_machine()
            if self.chance("replace is killed, with the new machine"):
                self.interrupt("cloud", "replace", dead.name, new.name, within=3, victim=new)
                self.check_takes_writes(self.any_machine())
                self.start(new)
                self.wait_until_seen()
            self.cloud.seedbed("cloud", "replace", dead.name, new.name, at=self.any_machine())

    def kill(self):
        with self.writing():
            victims = self.kill_all() if self.chance("all machines") else [self.any_machine()]
            for machine in self.dice.sample(victims, len(victims)):
                machine.kill()
                time.sleep(self.dice.uniform(0, 1))
                self.start(machine)

    def wipe(self):
        machine = self.any_machine()
        with self.writing():
            machine.kill()
            if machine in self.node_backups:
                self.say(f"{machine.name} returns from its own backup")
                shutil.rmtree(machine.folder)
                run(self.program, "restore", self.node_backups[machine], machine.folder)
            else:
                service = self.dice.choice(["access", "documents", "files", "kv", "tasks"])
                self.say(f"{machine.name} loses {service}")
                shutil.rmtree(machine.folder / "data/services" / service)
                (machine.folder / "data/services" / f"{service}.created").unlink()
            self.start(machine)

    def new_address(self):
        with self.writing():
            moved = self.kill_all() if self.chance("all machines") else [self.any_machine()]
            for machine in moved:
                machine.kill()
                machine.move_to(f"{self.cloud.network}.{100 + next(self.numbers)}")
            known = self.dice.choice(moved)
            for machine in moved:
                peer = [] if machine is known else ["--peer", f"{known.name}={known.host}"]
                run(self.program, "cloud", "address", "--dir", machine.folder, "--host", machine.host, *peer)
                self.start(machine)
        # These name the old addresses.
        self.node_backups = {}

    def new_token(self):
        old = self.cloud.token.read_text().strip()
        command = ["cloud", "new-token"]
        has_secret = self.chance("with the secret", 0.4)
        if has_secret:
            command += ["--secret", "--yes"]
        with self.writing():
            absent = self.any_machine() if self.chance("a machine is down") else None
            if absent:
                absent.kill()
                self.wait_until_seen()
            if self.chance("new-token is killed"):
                self.interrupt(*command, within=0.4)
            self.cloud.seedbed(*command)
            assert self.cloud.token.read_text().strip() != old
            self.credentials.withdrawn.append(old)
            if has_secret:
                self.credentials.withdrawn += self.credentials.user_keys.values()
                self.credentials.user_keys.clear()
            for machine in self.cloud.running():
                self.check_withdrawn(machine)
            if absent:
                self.start(absent)
            self.add_user()

    def remove_user(self):
        with self.writing():
            name = self.dice.choice(sorted(self.credentials.user_keys))
            self.cloud.seedbed("user", "remove", name)
            self.credentials.withdrawn.append(self.credentials.user_keys.pop(name))
            self.add_user()
            # The manual allows a second for the change to reach all nodes.
            time.sleep(1)

    def back_up(self):
        with self.writing():
            backup = Backup(self.folder / f"{self.fresh('backup')}.tar", self.ledger.tick, copy.deepcopy(self.credentials))
            if self.chance("backup is killed"):
                self.interrupt("cloud", "backup", backup.file, within=0.5)
            if not backup.file.exists():
                self.cloud.seedbed("cloud", "backup", backup.file, at=self.any_machine())
            self.backup = backup
            for machine in self.cloud.running():
                self.node_backups[machine] = self.folder / f"{self.fresh('node')}.tar"
                run(self.program, "backup", machine.folder, self.node_backups[machine])

    def restore(self):
        if not self.backup:
            self.back_up()
        backup = self.backup
        self.kill_all()
        self.credentials = backup.credentials
        self.restore_from(backup.file, lambda _, write: write.acknowledged <= backup.began)

    def rescue(self):
        time.sleep(SETTLING_SECONDS)
        settled = self.ledger.tick
        voters = self.voters()
        with self.writing():
            machines = self.kill_all()
        is_single = self.chance("from one disk")
        survivors = [self.dice.choice(voters)] if is_single else self.dice.sample(machines, len(machines) - 1)
        before = [contents(machine.folder) for machine in survivors]
        file = self.folder / f"{self.fresh('rescue')}.tar"
        done = run(self.program, "cloud", "rescue", *(machine.folder for machine in survivors), file, status=None)
        lines = done.out.splitlines()
        unreadable = [line.removeprefix(UNREADABLE_PREFIX) for line in lines if line.startswith(UNREADABLE_PREFIX)]
        assert done.returncode == (1 if unreadable else 0), done.out + done.err
        assert before == [contents(machine.folder) for machine in survivors], "the rescue has changed a folder"
        stored = b"".join(content for path, content in before[0].items() if "/store/" in path)

        def is_owed(item, write):
            # Each acknowledged write is on two disks. A single disk has the settled ones, and those whose bytes it shows.
            is_in_the_clear = item.kind in (Kind.KEY, Kind.DOCUMENT) and write.value is not None
            return not is_single or write.acknowledged <= settled or (is_in_the_clear and write.value in stored)

        # With more machines than copies, a single disk lacks some chunks.
        if not is_single or len(machines) == VOTERS:
            named = [item for item in self.ledger.items.values() if item.name in unreadable]
            if lost := [item for item in named if len(item.admissible(is_owed)) == 1]:
                raise LostWrites(lost)
        self.restore_from(file, is_owed, unreadable)


STEPS = [
    Operator.join,
    Operator.retire,
    Operator.replace,
    Operator.kill,
    Operator.wipe,
    Operator.new_address,
    Operator.new_token,
    Operator.remove_user,
    Operator.back_up,
    Operator.restore,
    Operator.rescue,
]
