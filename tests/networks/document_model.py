"""A single store of documents that takes one write at a time, as the manual describes it, and random writes for it.

Sources: docs/cloud/documents.md, docs/cores/merging.md, and RFC 7396 for patches. It shares nothing with the replicas.
"""

import copy
import random
from dataclasses import dataclass, field
from typing import Any, Literal

Document = dict[str, Any]
Kind = Literal["put", "add", "patch", "delete", "delete-matching", "bulk", "import", "create", "drop"]

COUNTER, SET, SIBLINGS, ATOMIC = "stock", "tags", "title", "state"
FIELDS = {f"/{COUNTER}": "counter", f"/{SET}": "set", f"/{SIBLINGS}": "multi_value", f"/{ATOMIC}": "atomic"}
# A last-writer-wins field whose value is the number of its write.
AUTHOR = "author"
TAGS = "abcde"
WEIGHTS: dict[Kind, float] = {
    "put": 22, "add": 5, "patch": 45, "delete": 12, "delete-matching": 5, "bulk": 5, "import": 1, "create": 0.5, "drop": 1.5,
}


@dataclass
class Write:
    number: int
    kind: Kind
    collection: str
    bodies: dict[str, Document] = field(default_factory=dict)
    """By the IDs that the write names. That of a deletion is empty."""
    pattern: Document | None = None
    """What `delete-matching` looks for."""
    headers: dict[str, str] = field(default_factory=dict)

    def __str__(self) -> str:
        return f"{self.number}: {self.kind} in {self.collection} {self.bodies or self.pattern or ''} {self.headers or ''}"


@dataclass
class Collection:
    name: str
    yields_to_updates: bool
    ids: list[str]
    """Those that writes choose from."""
    exists: bool = False
    documents: dict[str, Document] = field(default_factory=dict)
    versions: dict[str, str] = field(default_factory=dict)
    """The entity tag of a document, if its last write has returned one."""
    old_versions: dict[str, str] = field(default_factory=dict)

    def schema(self) -> Document:
        return {"fields": FIELDS, "deletes": "yield_to_updates" if self.yields_to_updates else "win"}

    def refusal(self, write: Write) -> int | None:
        """The status with which a single store refuses the write."""
        if not self.exists:
            return None if write.kind == "create" else 404
        if write.kind not in ("put", "add", "patch", "delete"):
            return 409 if write.kind == "create" else None
        [name] = write.bodies
        exists = name in self.documents
        if "If-Match" in write.headers and not (exists and write.headers["If-Match"] in ("*", self.versions.get(name))):
            return 412
        if "If-None-Match" in write.headers and exists:
            return 412
        if write.kind == "add":
            return 409 if exists else None
        return None if exists or write.kind == "put" else 404

    def targets(self, write: Write) -> list[str]:
        """The documents that the write changes."""
        if write.kind == "delete-matching":
            return [name for name, document in self.documents.items() if document == write.pattern]
        return list(self.ids if write.kind == "drop" else write.bodies)

    def apply(self, write: Write, version: str | None) -> None:
        for name in self.targets(write):
            old_version = self.versions.pop(name, None)
            if old_version and old_version != version:
                self.old_versions[name] = old_version
            if write.kind in ("delete", "delete-matching", "drop"):
                self.documents.pop(name, None)
                continue
            self.documents[name] = patched(self.documents[name] if write.kind == "patch" else {}, write.bodies[name])
            if version:
                self.versions[name] = version
        self.exists = write.kind != "drop"


def patched(document: Document, patch: Document) -> Document:
    result = dict(document)
    for name, value in patch.items():
        if value is None:
            result.pop(name, None)
        elif name == COUNTER and isinstance(value, dict):
            result[name] = result.get(name, 0) + value["$add"]
        elif name == SET and isinstance(value, dict):
            result[name] = sorted({*result.get(name, []), *value.get("$add", [])} - {*value.get("$remove", [])})
        elif name != ATOMIC and isinstance(value, dict):
            inner = result.get(name)
            result[name] = patched(inner if isinstance(inner, dict) else {}, value)
        else:
            result[name] = copy.deepcopy(value)
    return result


class Writer:
    """Draws writes. Most concern the document of the write before, which other replicas may not have received yet."""

    def __init__(self, dice: random.Random) -> None:
        self.dice = dice
        self.number = 0
        self.collection_place = 0
        self.id_place = 0

    def next(self, collections: list[Collection]) -> tuple[Collection, Write]:
        dice = self.dice
        self.number += 1
        if dice.random() < 0.3:
            self.collection_place = dice.randrange(len(collections))
            self.id_place = dice.randrange(len(collections[self.collection_place].ids))
        collection = collections[self.collection_place]
        name = collection.ids[self.id_place]
        [kind] = dice.choices(list(WEIGHTS), list(WEIGHTS.values()))
        if not collection.exists and dice.random() < 0.6:
            kind = "create"
        elif kind == "patch" and name not in collection.documents and dice.random() < 0.7:
            kind = "put"
        write = Write(self.number, kind, collection.name)
        match kind:
            case "put" | "add":
                write.bodies = {name: self.document(collection)}
            case "patch":
                write.bodies = {name: self.patch(collection)}
            case "delete":
                write.bodies = {name: {}}
            case "delete-matching":
                write.pattern = collection.documents.get(name, {AUTHOR: 0})
            case "bulk" | "import":
                # Equal documents give `delete-matching` several to find.
                write.bodies = dict.fromkeys([name, *dice.sample(collection.ids, 2)], self.document(collection))
        if kind in ("put", "patch", "delete") and dice.random() < 0.3:
            write.headers = self.condition(collection, name, kind)
        return collection, write

    def condition(self, collection: Collection, name: str, kind: Kind) -> dict[str, str]:
        if kind == "put" and self.dice.random() < 0.4:
            return {"If-None-Match": "*"}
        if name in collection.documents and name not in collection.versions:
            return {"If-Match": "*"}
        current = collection.versions.get(name, "*")
        return {"If-Match": self.dice.choice(["*", current, current, collection.old_versions.get(name, current)])}

    def values(self, collection: Collection) -> Document:
        dice, number = self.dice, self.number
        values = {
            AUTHOR: number,
            COUNTER: dice.choice([40, 100, dice.randrange(-50, 50) / 2]),
            SET: sorted(dice.sample(TAGS, dice.randrange(4))),
            SIBLINGS: dice.choice([f"title {number}", [number]]),
            ATOMIC: {dice.choice(["running", "done"]): number},
            "list": [number, dice.choice(TAGS)],
            "nested": dice.choice([{"x": number}, {"y": number}, {"inner": {dice.choice("uv"): number}}, {}, number]),
        }
        if collection.yields_to_updates:
            # The manual allows only `$add` for such a counter.
            del values[COUNTER]
        return values

    def document(self, collection: Collection) -> Document:
        return {name: value for name, value in self.values(collection).items() if name == AUTHOR or self.dice.random() < 0.6}

    def patch(self, collection: Collection) -> Document:
        dice = self.dice
        added, removed = dice.sample(TAGS, 2)
        changes = [
            *self.values(collection).items(),
            *[(COUNTER, {"$add": dice.randrange(-9, 10)})] * 3,
            (SET, {"$add": [added]}),
            (SET, {"$remove": [removed]}),
            (SET, {"$add": [added], "$remove": [removed]}),
            ("nested", {dice.choice(["x", "y", "inner"]): None}),
            (dice.choice([AUTHOR, COUNTER, SET, SIBLINGS, ATOMIC, "list", "nested"]), None),
        ]
        return dict(dice.sample(changes, dice.randint(1, 3)))
