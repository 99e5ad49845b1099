"""A revoked replica of documents gets a new key, and keeps its old disk: as a process, in a cloud, and inside an application."""

import json
import pathlib
import shutil
import subprocess
from typing import Any

import pytest
from deployment import FIRST_PORT, Deployment, Node, empty, wait_for

DOCUMENTS = "collections/things/documents"


class Site:
    """Its last node is the one that returns."""

    def __init__(self, deployment: Deployment, kind: str) -> None:
        self.deployment = deployment
        self.kind = kind
        self.write_folders()
        self.nodes = [deployment.add(f"n{number}", relayed=False) for number in range(5 if kind == "cloud" else 3)]
        self.first, *_, self.returning = self.nodes
        self.start(*self.nodes)
        deployment.wait_until_ready()

    def write_folders(self) -> None:
        settings = [f"host={self.deployment.host}", f"api_port={FIRST_PORT}", f"port={FIRST_PORT + 10}"]
        if self.kind == "cloud":
            settings += ["service.documents.params.every=100ms", f"s3_port={FIRST_PORT + 20}"]
        else:
            settings += ["params.every=100ms"]
        name = "cloud" if self.kind == "cloud" else "documents"
        self.deployment.seedbed("up", name, "--dir", ".", "--only", *(f"--set={each}" for each in settings))

    def start(self, *nodes: Node) -> None:
        for node in nodes:
            if node is self.returning and self.kind == "embedded":
                with node.log.open("ab") as log:
                    notes = pathlib.Path(node.program).parent / "examples/notes"
                    node.process = subprocess.Popen([notes, node.folder], stdout=log, stderr=log)
            else:
                node.start()

    def stop(self, *nodes: Node) -> None:
        for node in nodes:
            node.kill()

    def revoke_after_offline_writes(self) -> None:
        assert self.first.ask("PUT", f"collections/things?copies={len(self.nodes)}", {}).status == 201
        for name in "kept", "patched", "deleted":
            assert self.first.ask("PUT", f"{DOCUMENTS}/{name}?copies={len(self.nodes)}", {"f": 0}).status == 201
        self.stop(*self.nodes[:-1])
        assert self.returning.ask("PATCH", f"{DOCUMENTS}/patched", {"f": 1}).status == 202
        assert self.returning.ask("PUT", f"{DOCUMENTS}/offline", {"f": 1}).status == 202
        self.stop(self.returning)
        self.start(*self.nodes[:-1])
        self.deployment.wait_until_ready()
        self.deployment.seedbed("key", "revoke", self.returning.folder.name, at=[self.first], status=None)

    def collect(self, name: str) -> None:
        """Deletes a document, and waits until its tombstone is gone."""
        copies = len(self.nodes) - 1
        assert self.first.ask("DELETE", f"{DOCUMENTS}/{name}?copies={copies}").status in (200, 204)
        wait_for("the collection", lambda: all(has_no_tombstones(node) for node in self.nodes[:-1]))

    def readmit(self) -> None:
        self.stop(*self.nodes)
        (self.returning.folder / "key").unlink()
        self.write_folders()
        self.start(*self.nodes)


def has_no_tombstones(node: Node) -> bool:
    lines = node.ask("GET", "/metrics").body.decode().splitlines()
    return any(line.startswith("seedbed_documents_tombstones") and line.endswith(" 0") for line in lines)


def documents(node: Node) -> dict[str, Any]:
    answer = node.ask("GET", DOCUMENTS)
    found = answer.json()["documents"] if answer.status == 200 else []
    return {each["document"].pop("_id"): each["document"] for each in found}


def test_a_safe_readmission_merges_the_old_disk() -> None:
    with empty() as deployment:
        site = Site(deployment, "process")
        site.revoke_after_offline_writes()
        site.collect("deleted")
        site.readmit()
        expected = {"kept": {"f": 0}, "patched": {"f": 1}, "offline": {"f": 1}}
        wait_for("the merge", lambda: all(documents(node) == expected for node in site.nodes))
        deployment.wait_until_ready()


@pytest.mark.parametrize("kind", ["process", "cloud", "embedded"])
def test_a_replica_that_could_bring_back_a_field_is_refused_and_its_owner_chooses(kind: str) -> None:
    with empty() as deployment:
        site = Site(deployment, kind)
        first, returning = site.first, site.returning
        site.revoke_after_offline_writes()
        site.collect("deleted")

        # Nothing shows when a marker goes, except that its place is free: these fields fit only without the removed ones.
        many = [str(number) for number in range(6000)]
        more = [f"-{name}" for name in many]

        def patch(fields: list[str], value: int | None) -> bool:
            path = f"{DOCUMENTS}/patched?copies={len(site.nodes) - 1}"
            return first.ask("PATCH", path, dict.fromkeys(fields, value)).status == 200

        assert patch(many, 1) and patch(["f", *many], None)
        wait_for("room", lambda: patch(more, 1))
        assert patch(more, None)

        site.readmit()
        wait_for("the refusal", lambda: b"seedbed docs compare" in returning.ask("GET", "/readyz").body)
        wait_for("its line in the log", lambda: "seedbed docs compare" in returning.log.read_text())
        write = returning.ask("PUT", f"{DOCUMENTS}/late", {})
        assert write.status == 503 and b"seedbed docs compare" in write.body
        status = ["cloud", "status"] if kind == "cloud" else ["status"]
        wait_for("the status", lambda: "seedbed docs compare" in deployment.seedbed(*status, at=[first], status=None).stdout)
        assert first.ask("PUT", f"{DOCUMENTS}/new?copies=2", {}).status == 201
        assert documents(returning) == {"kept": {"f": 0}, "patched": {"f": 1}, "deleted": {"f": 0}, "offline": {"f": 1}}

        deployment.seedbed("docs", "export", "things", "--out", "old.jsonl", at=[returning])
        compare = ["docs", "compare", "things", "old.jsonl", "--out", "chosen.jsonl", "--extra"]
        assert "not ready" in deployment.seedbed(*compare, at=[returning], status=None).stderr
        listed = deployment.seedbed(*compare, at=[first], status=1).stdout.splitlines()
        assert listed == ["missing\tdeleted", "missing\toffline", "differs\tpatched\tf", "extra\tnew"]
        assert documents(first) == {"kept": {"f": 0}, "patched": {}, "new": {}}
        chosen = deployment.folder / "chosen.jsonl"
        chosen.write_text("".join(line for line in chosen.read_text().splitlines(True) if json.loads(line)["_id"] == "offline"))
        deployment.seedbed(*compare, at=[first], status=2)
        deployment.seedbed("docs", "import", "things", chosen, at=[first])

        site.stop(returning)
        if kind == "cloud":
            (returning.folder / "data/services/documents.created").unlink()
        shutil.rmtree(returning.folder / ("data/services/documents" if kind == "cloud" else "data"))
        site.start(returning)
        expected = {"kept": {"f": 0}, "patched": {}, "new": {}, "offline": {"f": 1}}
        wait_for("the sync", lambda: all(documents(node) == expected for node in site.nodes))
        deployment.wait_until_ready()
