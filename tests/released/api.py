"""Reads rustdoc's JSON of several crates, and finds all paths by which a program can name each item."""

import json
from collections import defaultdict
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

Json = dict[str, Any]
RustPath = tuple[str, ...]

# The format is unstable. This is that of Rust 1.100.
FORMAT_VERSION = 61
# The module with a crate's plumbing, which no release promises.
PLUMBING = "__private"
# All other kinds of items are in the namespace of types.
NAMESPACES = {"function": "value", "constant": "value", "static": "value", "macro": "macro"}


class Name(NamedTuple):
    """A name in a module. A function and a module can have the same text."""

    text: str
    namespace: str


@dataclass(frozen=True, order=True)
class Definition:
    """Identifies an item across crates. Its path may lead through private modules, so the guard never uses it."""

    path: RustPath
    kind: str


class Crate:
    """The documentation of one crate. The numbers of its items mean nothing in another crate."""

    def __init__(self, file: Path) -> None:
        self.name = file.stem
        self.json: Json = json.loads(file.read_text(encoding="utf-8"))
        if self.json["format_version"] != FORMAT_VERSION:
            raise SystemExit(f"{file} has the format {self.json['format_version']}: expected {FORMAT_VERSION}, from Rust 1.100")

    def item(self, number: int) -> "Item":
        json = self.json["index"][str(number)]
        kind, details = tagged(json["inner"])
        return Item(self, number, json["name"], kind, details, "non_exhaustive" in json["attrs"])

    def own_items(self) -> list["Item"]:
        return [self.item(json["id"]) for json in self.json["index"].values() if json["crate_id"] == 0]

    def definition(self, number: int) -> Definition | None:
        summary = self.json["paths"].get(str(number))
        return Definition(tuple(summary["path"]), summary["kind"]) if summary else None


@dataclass
class Item:
    """A module, type, function, impl or field, with the details that rustdoc has for its kind."""

    crate: Crate
    number: int
    name: str
    kind: str
    details: Any = field(repr=False)
    is_non_exhaustive: bool

    def children(self, key: str = "items") -> list["Item"]:
        return [self.crate.item(number) for number in self.details[key]]


class Api:
    """The items of all packages of a release."""

    def __init__(self, files: list[Path]) -> None:
        self.crates = {file.stem: Crate(file) for file in sorted(files)}
        self.items: dict[Definition, Item] = {}
        for crate in self.crates.values():
            for item in crate.own_items():
                if definition := crate.definition(item.number):
                    self.items[definition] = item
        self.public_paths: dict[Definition, list[RustPath]] = defaultdict(list)
        for name in self.crates:
            self._visit(Definition((name,), "module"), (name,), ())

    def is_foreign(self, definition: Definition) -> bool:
        return definition.path[0] not in self.crates

    def main_path(self, definition: Definition) -> RustPath | None:
        """The shortest public path of an item, in its own crate if possible."""
        paths = self.public_paths.get(definition, [])
        return min(paths, key=lambda path: (path[0] != definition.path[0], len(path), path), default=None)

    def _visit(self, definition: Definition, path: RustPath, ancestors: tuple[Definition, ...]) -> None:
        self.public_paths[definition].append(path)
        if self.is_foreign(definition):
            return
        item = self.items[definition]
        # A module that re-exports its ancestor has paths of any length.
        if item.kind == "module" and definition not in ancestors:
            for name, export in self._exports(item).items():
                if name.text != PLUMBING:
                    self._visit(export, (*path, name.text), (*ancestors, definition))

    def _exports(self, parent: Item) -> dict[Name, Definition]:
        from_globs: dict[Name, Definition] = {}
        named: dict[Name, Definition] = {}
        for item in parent.children("variants" if parent.kind == "enum" else "items"):
            is_reexport = item.kind == "use"
            number = item.details["id"] if is_reexport else item.number
            target = item.crate.definition(number)
            if is_reexport and item.details["is_glob"]:
                # Rustdoc records no path for a private module.
                from_globs |= self._exports(self.items[target] if target else item.crate.item(number))
            elif target is None:
                raise SystemExit(f"cannot resolve {item.details} in the module {parent.name} of {parent.crate.name}")
            else:
                text = item.details["name"] if is_reexport else item.name
                named[Name(text, NAMESPACES.get(target.kind, "type"))] = target
        # As in Rust, a named item hides one from a glob.
        return from_globs | named


def tagged(value: Json | str) -> tuple[str, Any]:
    """The name and the content of a variant, as serde writes an enum."""
    if isinstance(value, str):
        return value, None
    [(name, content)] = value.items()
    return name, content
