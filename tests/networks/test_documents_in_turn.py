"""One client writes at random replicas, and waits for each answer. They must act like the single store of `document_model`.

MODEL_WRITES and MODEL_SEED choose the run, and `pytest -s` shows its counts. With MODEL_COPIES=1, the tests fail.

A write that no majority has confirmed may take effect at any time, or never. So the model no longer knows its document, which is
then *in doubt*. Such a document only must not show a confirmed value that a later confirmed write has replaced. After each round
of writes, the replicas heal and are compared with the model, and new names take the place of those in doubt.
"""

import collections
import itertools
import json
import os
import random
import threading
import time
from typing import Any

import pytest
from deployment import Answer, Deployment, Node, cluster, wait_for
from document_model import AUTHOR, SET, Collection, Document, Write, Writer

WRITES = int(os.environ.get("MODEL_WRITES", "300"))
SEED = int(os.environ.get("MODEL_SEED", "1"))
COPIES = os.environ.get("MODEL_COPIES")
ROUND = 100
IDS = 8
CONFIRMED = (200, 201, 204)
# 0 stands for no answer.
UNCONFIRMED = (0, 202, 504)
# After this many seconds without a majority, a replica judges a write by its own state.
PATIENCE = 1


def content(document: Document) -> Document:
    """The manual promises no order for a set."""
    return {name: sorted(value) if name == SET else value for name, value in document.items() if name != "_id"}


class Faults:
    """Each fault ends the one before it, so a replica that has missed writes is at once needed for the majority."""

    def __init__(self, store: Deployment, dice: random.Random) -> None:
        self.nodes = store.nodes
        self.dice = dice
        self.victim: Node | None = None
        self.killer: threading.Timer | None = None

    def change(self) -> str:
        self.end()
        victim, *others = self.dice.sample(range(len(self.nodes)), len(self.nodes))
        kind = self.dice.choice(["isolation", "isolation", "cut link", "kill"])
        self.victim = self.nodes[victim]
        if kind == "kill":
            # It strikes during one of the next writes.
            self.killer = threading.Timer(self.dice.uniform(0, 0.03), self.victim.kill)
            self.killer.start()
        else:
            peers = others if kind == "isolation" else others[:1]
            assert self.victim.ask("POST", "faults", {"cut": [{"peer": peer} for peer in peers]}).status == 200
        return f"{kind} of n{victim}"

    def end(self) -> None:
        if self.victim and self.killer:
            self.killer.join()
            self.victim.start()
            # It need not have caught up.
            wait_for("a restart", lambda: self.victim and self.victim.ask("GET", "/readyz").status != 0)
        elif self.victim:
            assert self.victim.ask("POST", "faults", {"heal_all": True}).status == 200
        self.victim = self.killer = None


class Trial:
    def __init__(self, store: Deployment, has_faults: bool) -> None:
        self.store = store
        self.has_faults = has_faults
        self.dice = random.Random(f"replicas {SEED}")
        self.writer = Writer(random.Random(f"writes {SEED}"))
        self.faults = Faults(store, random.Random(f"faults {SEED}"))
        self.names = (f"name-{number}" for number in itertools.count())
        self.collections = [self.new_collection(yields_to_updates) for yields_to_updates in (False, False, True)]
        # The names of collections and of documents.
        self.in_doubt: set[str] = set()
        # The confirmed values of the field AUTHOR in each document, and those that a confirmed write has replaced.
        self.authors: dict[str, set[int]] = collections.defaultdict(set)
        self.replaced: dict[str, set[int]] = collections.defaultdict(set)
        self.history: list[tuple[set[str], str]] = []
        self.counts: collections.Counter[str] = collections.Counter()
        self.wrong_answers: list[str] = []
        self.wrong_documents: list[str] = []

    def new_collection(self, yields_to_updates: bool) -> Collection:
        return Collection(next(self.names), yields_to_updates, list(itertools.islice(self.names, IDS)))

    def run(self) -> None:
        try:
            for number in range(1, WRITES + 1):
                if self.has_faults and self.dice.random() < 0.08:
                    self.history.append((set(), self.faults.change()))
                self.write(*self.writer.next(self.collections))
                if number % ROUND == 0 or number == WRITES:
                    self.end_round()
        finally:
            if self.faults.killer:
                self.faults.killer.join()
        print(f"\nseed {SEED}, {WRITES} writes: {dict(sorted(self.counts.items()))}")
        print(f"answers that differ from the model: {len(self.wrong_answers)}")
        print(f"documents that differ from it, or have lost a confirmed write: {len(self.wrong_documents)}")
        if examples := self.wrong_answers[:3] + self.wrong_documents[:3]:
            pytest.fail("\n\n".join(examples), pytrace=False)
        assert self.counts["confirmed and modelled"] >= WRITES // 10, "the model has known too few documents"

    def write(self, collection: Collection, write: Write) -> None:
        # Most writes at the victim of a fault only put their documents in doubt.
        running = [node for node in self.store.nodes if node.process]
        [node] = self.dice.choices(running, [0.15 if node is self.faults.victim else 1 for node in running])
        began = time.monotonic()
        answer = self.send(node, collection, write)
        may_lack_majority = self.has_faults or time.monotonic() - began >= PATIENCE
        names = set(write.bodies) or {collection.name}
        self.history.append((names, f"{write} at {node.folder.name}: {answer.status} {answer.body[:80]!r}"))
        is_modelled = not self.in_doubt & {collection.name, *names}
        refusal = collection.refusal(write)
        if answer.status in UNCONFIRMED:
            self.counts["unconfirmed"] += 1
            self.in_doubt |= names
        elif answer.status not in CONFIRMED:
            self.counts["refused"] += 1
            if is_modelled and answer.status != refusal:
                if may_lack_majority and answer.status in (404, 409, 412, 503):
                    self.counts["refused, unlike the model, perhaps without a majority"] += 1
                else:
                    self.report(self.wrong_answers, collection, names, f"expected {refusal or 'success'}")
        else:
            self.counts["confirmed and modelled" if is_modelled else "confirmed in doubt"] += 1
            self.note_authors(collection, write)
            if refusal is None:
                self.apply(collection, write, answer, node)
            elif is_modelled:
                self.report(self.wrong_answers, collection, names, f"expected {refusal}")

    def send(self, node: Node, collection: Collection, write: Write) -> Answer:
        query = f"?copies={COPIES}" if COPIES else ""
        path = f"collections/{collection.name}"
        documents = [{"_id": name, **body} for name, body in write.bodies.items()]
        lines = "".join(json.dumps(document) + "\n" for document in documents)
        match write.kind:
            case "create":
                return node.ask("PUT", path + query, collection.schema())
            case "drop":
                return node.ask("DELETE", path + query)
            case "add":
                return node.ask("POST", f"{path}/documents{query}", documents[0])
            case "delete-matching":
                return node.ask("POST", f"{path}/delete-matching{query}", write.pattern)
            case "bulk":
                return node.ask("POST", f"{path}/bulk{query}", lines.encode(), headers={"Content-Type": "application/x-ndjson"})
            case "import":
                return self.import_lines(node, collection, lines)
        [(name, body)] = write.bodies.items()
        return node.ask(write.kind.upper(), f"{path}/documents/{name}{query}", body or None, headers=write.headers)

    def import_lines(self, node: Node, collection: Collection, lines: str) -> Answer:
        """The outcome of the command, as the status that stands for it."""
        (self.store.folder / "import.jsonl").write_text(lines)
        options = ["--retry-for", "0", *(["--copies", COPIES] if COPIES else [])]
        done = self.store.seedbed("docs", "import", collection.name, "import.jsonl", *options, at=[node], status=None)
        if done.returncode == 0:
            return Answer(202 if "majority" in done.stderr else 200, b"")
        return Answer(404 if "no such collection" in done.stderr else 0, done.stderr.encode())

    def note_authors(self, collection: Collection, write: Write) -> None:
        for name in collection.ids if write.kind == "drop" else write.bodies:
            body = write.bodies.get(name, {})
            if write.kind != "patch" or AUTHOR in body:
                self.replaced[name] |= self.authors[name]
            if body.get(AUTHOR):
                self.authors[name].add(body[AUTHOR])

    def apply(self, collection: Collection, write: Write, answer: Answer, node: Node) -> None:
        targets = collection.targets(write)
        version = answer.json()["version"] if write.kind in ("put", "add", "patch") else None
        collection.apply(write, version and f'"{version}"')
        if collection.name in self.in_doubt:
            return
        if write.kind == "delete-matching" and (set(answer.json()["ids"]) ^ set(targets)) & set(collection.ids) - self.in_doubt:
            self.report(self.wrong_answers, collection, {collection.name, *targets}, f"expected the deletion of {targets}")
        # The next write may hide a loss. But a read after each write would give the others time to catch up.
        elif len(targets) == 1 and self.dice.random() < 0.5:
            read = node.ask("GET", f"collections/{collection.name}/documents/{targets[0]}")
            if read.status in (200, 404):
                self.compare(collection, targets[0], content(read.json()) if read.status == 200 else None)

    def compare(self, collection: Collection, name: str, found: Document | None) -> None:
        if not self.in_doubt & {collection.name, name}:
            self.counts["documents compared"] += 1
            if found != (expected := collection.documents.get(name)):
                self.report(self.wrong_documents, collection, {name}, f"expected {expected}, found {found}")

    def report(self, to: list[str], collection: Collection, names: set[str], what: str) -> None:
        """The names are in doubt afterwards, so that one fault counts once."""
        lines = [line for about, line in self.history if not about or about & {collection.name, *names}]
        to.append("\n".join([f"{sorted(names)} with {collection.schema()['deletes']}: {what}, after", *lines[-12:]]))
        self.in_doubt |= names

    def end_round(self) -> None:
        self.faults.end()
        self.store.wait_until_ready()
        for place, collection in enumerate(self.collections):
            documents = self.converged(collection)
            for name in collection.ids:
                self.compare(collection, name, documents.get(name))
                author = documents.get(name, {}).get(AUTHOR)
                # With `yield_to_updates`, an unconfirmed patch brings a deleted document back, with the fields that it knew.
                if author in self.replaced[name] and not collection.yields_to_updates:
                    self.report(self.wrong_documents, collection, {name}, f"the value of write {author} is back")
            if collection.name in self.in_doubt:
                self.collections[place] = self.new_collection(collection.yields_to_updates)
            else:
                collection.ids = [next(self.names) if name in self.in_doubt else name for name in collection.ids]

    def converged(self, collection: Collection) -> dict[str, Document]:
        """The documents, once all replicas show the same."""
        views: list[Any] = []

        def agree() -> bool:
            answers = [node.ask("GET", f"collections/{collection.name}/documents?limit=1000") for node in self.store.nodes]
            views[:] = [answer.json()["documents"] if answer.status == 200 else answer.status for answer in answers]
            return views.count(views[0]) == len(views) and (views[0] == 404 or isinstance(views[0], list))

        wait_for(f"equal replicas of {collection.name}", agree)
        return {} if views[0] == 404 else {each["document"]["_id"]: content(each["document"]) for each in views[0]}


def test_healthy_replicas_refuse_and_store_what_a_single_store_would() -> None:
    with cluster("documents") as store:
        Trial(store, has_faults=False).run()


def test_no_confirmed_write_loses_to_an_earlier_one_under_cuts_and_kills() -> None:
    with cluster("documents", settings=["faults=true"]) as store:
        Trial(store, has_faults=True).run()
