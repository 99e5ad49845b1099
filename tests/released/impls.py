"""Checks the methods and constants of types, and the traits that types implement."""

from collections import defaultdict
from dataclasses import dataclass, field, replace

from api import Api, Crate, Item
from output import Output, indented
from syntax import Generics, Inexpressible, Syntax, identifier

from data import constant_check
from functions import guard_call

# Stable Rust cannot name the first four, and a bound on `Drop` tells a program nothing.
UNUSABLE_TRAITS = {"Freeze", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin", "Drop"}


@dataclass
class Implemented:
    """The traits that a type has under the same bounds. They share one check, which keeps the guard small."""

    generics: Generics
    traits: set[str] = field(default_factory=set)
    associated_types: list[str] = field(default_factory=list)


def guard_impls(api: Api, crate: Crate, output: Output) -> None:
    syntax = Syntax(api, crate)
    impls_by_type: dict[str, list[Item]] = defaultdict(list)
    for item in sorted(crate.own_items(), key=lambda item: item.number):
        if item.kind != "impl" or not is_promise(item):
            continue
        try:
            impls_by_type[replace(syntax, elided="'any").type(item.details["for"])].append(item)
        except Inexpressible as reason:
            output.gaps["types whose methods and impls cannot be named"].add(f"{crate.name}: {reason}")
    for self_type, impls in sorted(impls_by_type.items()):
        output.begin_section(crate.name, f"impl {self_type}")
        syntax = replace(syntax, self_type=self_type)
        for impl in impls:
            if impl.details["trait"] is None:
                guard_members(impl, syntax, output)
        guard_traits([impl for impl in impls if impl.details["trait"]], syntax, output)


def is_promise(impl: Item) -> bool:
    # Rustdoc repeats a blanket impl for each type. The original is checked, once.
    if impl.details["blanket_impl"] or impl.details["is_negative"]:
        return False
    return impl.details["trait"] is None or impl.details["trait"]["path"] not in UNUSABLE_TRAITS


def guard_members(impl: Item, syntax: Syntax, output: Output) -> None:
    for member in impl.children():
        path = f"<{syntax.self_type}>::{identifier(member.name)}"
        with output.covering("methods and constants of types", path):
            generics = impl_generics(impl, syntax, syntax.self_type)
            if member.kind == "function":
                guard_call(path, member, generics, syntax, output)
            else:
                output.add_check(generics, "", constant_check(path, member, syntax))


def guard_traits(impls: list[Item], syntax: Syntax, output: Output) -> None:
    groups: dict[str, Implemented] = {}
    for impl in impls:
        with output.covering(category(impl, syntax.api), f"{impl.details['trait']['path']} for {syntax.self_type}"):
            trait = replace(syntax, elided="'any").path(impl.details["trait"])
            generics = impl_generics(impl, syntax, syntax.self_type + trait)
            group = groups.setdefault(generics.declaration() + generics.where(), Implemented(generics))
            group.traits.add(trait)
            for member in impl.children():
                if member.kind == "assoc_type":
                    projection = f"<{syntax.self_type} as {trait}>::{member.name}"
                    with output.covering("associated types of impls", projection):
                        group.associated_types.append(f"same_type::<{projection}, {syntax.type(member.details['type'])}>();")
    for _, group in sorted(groups.items()):
        body = indented([*sorted(group.associated_types), "it"]) if group.associated_types else "it"
        bounds = " + ".join(sorted(group.traits))
        output.add_check(group.generics, f"it: Box<{syntax.self_type}>", body, f"Box<impl ?Sized + {bounds}>")


def impl_generics(impl: Item, syntax: Syntax, header: str) -> Generics:
    generics = syntax.generics(impl.details["generics"])
    if impl.details["is_synthetic"]:
        # For an auto trait, rustdoc leaves out the bounds that the type itself declares.
        type = impl.crate.item(impl.details["for"]["resolved_path"]["id"])
        declared = syntax.generics(type.details["generics"]).predicates
        generics.predicates += [without_unsized(predicate) for predicate in declared if not predicate.endswith(": ?Sized")]
    # The header of an impl implies that what it borrows lives long enough, and the bound of a function does not.
    generics.predicates += [f"{name}: 'any" for name in generics.names() if f"<&'any {name}>" in header]
    return Generics(["'any"]) + generics if "'any" in header else generics


def without_unsized(predicate: str) -> str:
    """Rustdoc keeps this one bound, and Rust refuses it a second time."""
    return predicate.replace("?Sized + ", "").replace(" + ?Sized", "")


def category(impl: Item, api: Api) -> str:
    if impl.details["is_synthetic"]:
        return "impls of auto traits"
    trait = impl.crate.definition(impl.details["trait"]["id"])
    return "impls of foreign traits" if trait and api.is_foreign(trait) else "impls of own traits"
