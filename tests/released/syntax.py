"""Writes the types, bounds and generics of rustdoc's JSON as Rust, with public paths only."""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace

from api import Api, Crate, Json, tagged
from foreign import foreign_path


class Inexpressible(Exception):
    """Code outside the crate cannot write this. The message goes into the list of gaps."""


@dataclass
class Generics:
    """The parameters of an item. All their bounds are among the predicates."""

    lifetimes: list[str] = field(default_factory=list)
    parameters: list[str] = field(default_factory=list)
    """Declarations such as `T` and `const N: usize`."""
    predicates: list[str] = field(default_factory=list)

    def __add__(self, other: "Generics") -> "Generics":
        return Generics(self.lifetimes + other.lifetimes, self.parameters + other.parameters, self.predicates + other.predicates)

    def names(self) -> list[str]:
        return [parameter.removeprefix("const ").partition(":")[0] for parameter in self.parameters]

    def declaration(self) -> str:
        return angled(self.lifetimes + self.parameters)

    def arguments(self) -> str:
        return angled(self.lifetimes + self.names())

    def where(self) -> str:
        return f" where {', '.join(self.predicates)}" if self.predicates else ""


@dataclass(frozen=True)
class Syntax:
    """Writes the parts of one crate's items."""

    api: Api
    crate: Crate
    self_type: str = "Self"
    elided: str = "'_"
    """What stands for an elided lifetime."""
    associated: dict[str, str] = field(default_factory=dict)
    """What stands for `Self::NAME`."""
    added_bounds: str = ""
    """What follows each `impl Trait`."""

    def type(self, json: Json) -> str:
        kind, content = tagged(json)
        match kind:
            case "resolved_path":
                return self.path(content)
            case "generic":
                return self.self_type if content == "Self" else str(content)
            case "primitive":
                return "!" if content == "never" else str(content)
            case "tuple":
                return f"({self.types(content)}{',' if len(content) == 1 else ''})"
            case "slice":
                return f"[{self.type(content)}]"
            case "array":
                return f"[{self.type(content['type'])}; {content['len']}]"
            case "borrowed_ref":
                reference = f"&{self.lifetime(content['lifetime'])} ".replace("'_ ", "")
                return reference + ("mut " if content["is_mutable"] else "") + self._operand(content["type"])
            case "raw_pointer":
                return ("*mut " if content["is_mutable"] else "*const ") + self._operand(content["type"])
            case "impl_trait":
                return f"impl {self.bounds(content)}{self.added_bounds}"
            case "dyn_trait":
                traits = [binder(bound) + self.path(bound["trait"]) for bound in content["traits"]]
                lifetime = [self.lifetime(content["lifetime"])] if content["lifetime"] else []
                return "dyn " + " + ".join(traits + lifetime)
            case "function_pointer":
                inputs = [type for _, type in content["sig"]["inputs"]]
                return f"{binder(content)}fn{self._call(inputs, content['sig']['output'])}"
            case "qualified_path":
                return self._projection(content)
        raise Inexpressible(f"the generator cannot write a type of the kind {kind}")

    def types(self, types: Iterable[Json]) -> str:
        return ", ".join(map(self.type, types))

    def lifetime(self, name: str | None) -> str:
        return self.elided if name is None or name == "'_" else name

    def name(self, number: int) -> str:
        """The path of an item, without arguments."""
        definition = self.crate.definition(number)
        if definition is None:
            raise Inexpressible("it names a private item")
        if self.api.is_foreign(definition):
            return foreign_path(definition.path)
        path = self.api.main_path(definition)
        if path is None:
            raise Inexpressible(f"{definition.path[-1]} has no public path")
        return "::".join(map(identifier, path))

    def path(self, json: Json) -> str:
        return self.name(json["id"]) + self._arguments(json["args"])

    def bounds(self, bounds: list[Json]) -> str:
        return " + ".join(map(self._bound, bounds))

    def generics(self, json: Json) -> Generics:
        generics = Generics()
        for parameter in json["params"]:
            name = parameter["name"]
            kind, content = tagged(parameter["kind"])
            if kind == "lifetime":
                generics.lifetimes.append(name)
                generics.predicates += [f"{name}: {other}" for other in content["outlives"]]
            elif kind == "const":
                generics.parameters.append(f"const {name}: {self.type(content['type'])}")
            elif not content["is_synthetic"]:
                generics.parameters.append(name)
                if content["bounds"]:
                    generics.predicates.append(f"{name}: {self.bounds(content['bounds'])}")
        generics.predicates += sorted(map(self._predicate, json["where_predicates"]))
        return generics

    def _predicate(self, json: Json) -> str:
        kind, content = tagged(json)
        if kind == "lifetime_predicate":
            return f"{content['lifetime']}: {' + '.join(content['outlives'])}"
        return f"{binder(content)}{self.type(content['type'])}: {self.bounds(content['bounds'])}"

    def _bound(self, json: Json) -> str:
        kind, content = tagged(json)
        if kind == "outlives":
            return self.lifetime(content)
        if kind == "use":
            return f"use<{', '.join(self.lifetime(tagged(captured)[1]) for captured in content)}>"
        return binder(content) + ("?" if content["modifier"] == "maybe" else "") + self.path(content["trait"])

    def _operand(self, json: Json) -> str:
        text = self.type(json)
        return f"({text})" if text.startswith(("dyn ", "impl ")) and " + " in text else text

    def _call(self, inputs: list[Json], output: Json | None) -> str:
        # The elided lifetimes of a callback are its own.
        inner = replace(self, elided="'_")
        return f"({inner.types(inputs)})" + (f" -> {inner._operand(output)}" if output else "")

    def _projection(self, json: Json) -> str:
        name = str(json["name"]) + self._arguments(json["args"])
        if json["self_type"] == {"generic": "Self"} and name in self.associated:
            return self.associated[name]
        owner = self.type(json["self_type"])
        # For the short form `P::Slot`, rustdoc leaves out the arguments of the trait.
        if not json["trait"]["path"] and owner.isidentifier():
            return f"{owner}::{name}"
        return f"<{owner} as {self.path(json['trait'])}>::{name}"

    def _arguments(self, json: Json | None) -> str:
        if json is None:
            return ""
        kind, content = tagged(json)
        if kind == "parenthesized":
            return self._call(content["inputs"], content["output"])
        return angled([*map(self._argument, content["args"]), *map(self._constraint, content["constraints"])])

    def _argument(self, json: Json) -> str:
        kind, content = tagged(json)
        if kind == "lifetime":
            return self.lifetime(content)
        return self.type(content) if kind == "type" else str(content["expr"])

    def _constraint(self, json: Json) -> str:
        kind, content = tagged(json["binding"])
        if kind == "equality":
            return f"{json['name']} = {self._argument(content)}"
        return f"{json['name']}: {self.bounds(content)}"


def angled(parts: list[str]) -> str:
    return f"<{', '.join(parts)}>" if parts else ""


def binder(json: Json) -> str:
    lifetimes = [parameter["name"] for parameter in json["generic_params"]]
    return f"for{angled(lifetimes)} " if lifetimes else ""


def identifier(name: str) -> str:
    """Rustdoc drops the `r#` of a name that is a keyword."""
    return f"r#{name}" if re.fullmatch("as|async|box|final|fn|for|gen|if|in|loop|match|move|ref|type|use|where", name) else name


def nested(json: object, key: str) -> Iterator[Json]:
    """The values of this key, at any depth."""
    if isinstance(json, dict):
        if key in json:
            yield json[key]
        yield from nested(list(json.values()), key)
    elif isinstance(json, list):
        for part in json:
            yield from nested(part, key)
