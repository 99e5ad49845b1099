"""Checks structs, enums, aliases and constants."""

from dataclasses import replace
from typing import NamedTuple

from api import Item, tagged
from output import Output, indented
from syntax import Generics, Inexpressible, Syntax, angled, identifier, nested


class Destructured(NamedTuple):
    pattern: str
    """What follows the name of the struct or variant."""
    checks: list[str]
    is_exhaustive: bool


def guard_struct(item: Item, syntax: Syntax, output: Output) -> None:
    path = syntax.name(item.number)
    generics = syntax.generics(item.details["generics"])
    syntax = replace(syntax, self_type=path + generics.arguments())
    fields = destructure(item, path, syntax, output)
    body = indented([f"let {path}{fields.pattern} = it;", *fields.checks]) if fields.checks or fields.is_exhaustive else ""
    # A `where` clause allows no elision, so it fails if the struct gets a lifetime.
    output.add_check(generics + Generics(predicates=[f"{syntax.self_type}:"]), f"it: &{syntax.self_type}", body)
    output.covered["structs that cannot grow"] += fields.is_exhaustive
    guard_defaults(item, generics, syntax, output)


def guard_enum(item: Item, syntax: Syntax, output: Output) -> None:
    path = syntax.name(item.number)
    generics = syntax.generics(item.details["generics"])
    syntax = replace(syntax, self_type=path + generics.arguments())
    variants = item.children("variants")
    arms = []
    for variant in variants:
        fields = destructure(variant, f"{path}::{variant.name}", syntax, output)
        arms.append(" ".join([f"Enum::{variant.name}{fields.pattern} => {{", *fields.checks, "}"]))
    if item.is_non_exhaustive:
        arms.append("_ => {}")
    # A reference to an enum without variants does not count as empty.
    matched = "it" if variants else "*it"
    # The glob fails if the enum becomes an alias, from which a program cannot import variants.
    lines = [f"use {path} as Enum; {{ use Enum::*; }}", f"match {matched} {{", *(f"    {arm}" for arm in arms), "}"]
    if not item.is_non_exhaustive and all(variant.details["kind"] == "plain" for variant in variants):
        lines += discriminants(variants)
    output.add_check(generics, f"it: &{syntax.self_type}", indented(lines))
    output.covered["enums that cannot grow"] += not item.is_non_exhaustive
    output.covered["variants"] += len(variants)
    guard_defaults(item, generics, syntax, output)


def guard_alias(item: Item, syntax: Syntax, output: Output) -> None:
    generics = syntax.generics(item.details["generics"])
    target = item.details["type"]
    # An alias need not declare the bounds of its parameters, but a function must.
    generics.predicates += sorted(implied_bounds(item, syntax))
    alias = syntax.name(item.number) + generics.arguments()
    output.add_check(generics, f"_: &{alias}", f"same_type::<{alias}, {syntax.type(target)}>();")
    guard_defaults(item, generics, syntax, output)


def guard_constant(item: Item, syntax: Syntax, output: Output) -> None:
    output.add_check(Generics(), "", constant_check(syntax.name(item.number), item, syntax))


def constant_check(path: str, item: Item, syntax: Syntax) -> str:
    value = f"const {{ {path} }}" if item.kind == "constant" else path
    return f"type_of(&{value}).is::<{syntax.type(item.details['type'])}>();"


def destructure(item: Item, path: str, syntax: Syntax, output: Output) -> Destructured:
    """The pattern of a struct or variant. It has `..` only where programs must write that, too."""
    form, content = tagged(item.details["kind"])
    if content is None:
        numbers = []
        has_private_fields = False
    elif form == "tuple":
        numbers = [number for number in content if number is not None]
        has_private_fields = None in content
    else:
        numbers = content["fields"]
        has_private_fields = content["has_stripped_fields"]
    is_exhaustive = not (has_private_fields or item.is_non_exhaustive)
    is_positional = form == "tuple" and is_exhaustive
    bindings = []
    checks = []
    for field in map(item.crate.item, numbers):
        variable = f"field{field.name}" if form == "tuple" else identifier(field.name)
        bindings.append(f"{field.name}: {variable}" if form == "tuple" and not is_positional else variable)
        with output.covering("types of fields", f"{path}.{field.name}"):
            checks.append(f"type_of({variable}).is::<{syntax.type(field.details)}>();")
    listed = ", ".join(bindings if is_exhaustive else [*bindings, ".."])
    if content is None and is_exhaustive:
        return Destructured("", checks, is_exhaustive)
    return Destructured(f"({listed})" if is_positional else f" {{ {listed} }}", checks, is_exhaustive)


def discriminants(variants: list[Item]) -> list[str]:
    """Programs can cast an enum without fields to a number."""
    conditions = []
    number = 0
    for variant in variants:
        if explicit := variant.details["discriminant"]:
            number = int(explicit["value"])
        conditions.append(f"Enum::{variant.name} as i128 == {number}")
        number += 1
    return [f"const _: () = assert!({' && '.join(conditions)});"] if conditions else []


def guard_defaults(item: Item, generics: Generics, syntax: Syntax, output: Output) -> None:
    """A type whose optional parameters are left out must stay the same type."""
    parameters = item.details["generics"]["params"]
    defaults = [default for parameter in parameters if (default := tagged(parameter["kind"])[1].get("default"))]
    if not defaults:
        return
    path = syntax.name(item.number)
    required = generics.lifetimes + generics.names()[: -len(defaults)]
    output.add_check(generics, f"_: &{path}{angled(required)}", "")
    with output.covering("defaults of generic parameters", path):
        if any(isinstance(default, str) and not default.isdigit() for default in defaults):
            raise Inexpressible("rustdoc gives the name of a constant, and not its value")
        optional = [default if isinstance(default, str) else syntax.type(default) for default in defaults]
        output.add_check(generics, "", f"same_type::<{path}{angled(required)}, {path}{angled(required + optional)}>();")


def implied_bounds(alias: Item, syntax: Syntax) -> set[str]:
    """The bounds that the target of an alias needs for its associated types, and for the generic types that it names."""
    target = alias.details["type"]
    bounds = {f"{syntax.type(part['self_type'])}: {syntax.path(part['trait'])}" for part in nested(target, "qualified_path")}
    for path in nested(target, "resolved_path"):
        definition = syntax.crate.definition(path["id"])
        if definition is None or definition not in syntax.api.items or not path["args"]:
            continue
        named = syntax.api.items[definition]
        its_syntax = Syntax(syntax.api, named.crate)
        arguments = path["args"]["angle_bracketed"]["args"]
        for parameter, argument in zip(named.details["generics"]["params"], arguments, strict=False):
            if "generic" in argument.get("type", {}) and (declared := parameter["kind"]["type"]["bounds"]):
                bounds.add(f"{syntax.type(argument['type'])}: {its_syntax.bounds(declared)}")
    return bounds
