"""Checks a trait from both sides: as a program that calls it, and as one that implements it."""

from dataclasses import replace

from api import Item, Json
from output import Output, indented
from syntax import Generics, Syntax, angled, identifier

from data import constant_check
from functions import guard_call


def guard_trait(item: Item, syntax: Syntax, output: Output) -> None:
    guard_callers(item, replace(syntax, self_type="This"), output)
    if is_name_for_bounds(item):
        return
    with output.covering("traits that a program implements", syntax.name(item.number)):
        members = item.children()
        required = [member for member in members if is_required(member)]
        # The first impl fails if a default goes away, and the second if the signature of a provided method changes.
        guard_implementer(item, required, syntax, output)
        if len(required) < len(members):
            guard_implementer(item, members, syntax, output)


def guard_callers(item: Item, syntax: Syntax, output: Output) -> None:
    own = syntax.generics(item.details["generics"])
    trait = syntax.name(item.number) + own.arguments()
    generics = own + Generics([], ["This"], [f"This: {trait}"])
    guard_bounds("This", item.details["bounds"], generics, syntax, output)
    if item.details["is_dyn_compatible"]:
        guard_trait_object(item, own, syntax, output)
    for member in item.children():
        path = f"<This as {trait}>::{identifier(member.name)}"
        with output.covering("members of traits", path):
            if member.kind == "assoc_type":
                guard_bounds(path, member.details["bounds"], generics, syntax, output)
            elif member.kind == "assoc_const":
                output.add_check(generics, "", constant_check(path, member, syntax))
            elif item.details["is_dyn_compatible"] and not takes_self_by_value(member):
                # A new `where Self: Sized` would take the method from trait objects.
                guard_call(path, member, generics + Generics(predicates=["This: ?Sized"]), syntax, output)
            else:
                guard_call(path, member, generics, syntax, output)


def guard_bounds(type: str, bounds: list[Json], generics: Generics, syntax: Syntax, output: Output) -> None:
    """Generic code relies on supertraits, and on the bounds of associated types."""
    if bounds:
        # `impl` needs a trait, and `'static` alone is none.
        filler = "Sized + " if all("outlives" in bound for bound in bounds) else ""
        output.add_check(generics, f"it: Box<{type}>", "it", f"Box<impl {filler}{syntax.bounds(bounds)}>")


def guard_trait_object(item: Item, own: Generics, syntax: Syntax, output: Output) -> None:
    associated = associated_parameters(item)
    arguments = [*own.lifetimes, *own.names(), *(f"{name} = {parameter}" for name, parameter in associated.items())]
    generics = own + Generics([], list(associated.values()))
    output.add_check(generics, f"_: &dyn {syntax.name(item.number)}{angled(arguments)}", "")


def guard_implementer(item: Item, members: list[Item], syntax: Syntax, output: Output) -> None:
    """The implementing type and its associated types have the released bounds and no others, so any new bound fails."""
    associated = associated_parameters(item)
    parameters = ["Unknown", *associated.values()]
    user = f"User<({', '.join(parameters)},)>"
    in_header = replace(syntax, self_type=user, associated=associated)
    own = in_header.generics(item.details["generics"])
    generics = own + Generics([], parameters)
    if item.details["bounds"]:
        generics.predicates.append(f"{user}: {in_header.bounds(item.details['bounds'])}")
    lines = []
    for member in members:
        if member.kind == "assoc_type":
            lines.append(f"type {member.name} = {associated[member.name]};")
            if member.details["bounds"]:
                generics.predicates.append(f"{associated[member.name]}: {in_header.bounds(member.details['bounds'])}")
        elif member.kind == "assoc_const":
            lines.append(f"const {member.name}: {syntax.type(member.details['type'])} = panic!();")
        else:
            lines.append(method(member, syntax))
    keyword = "unsafe impl" if item.details["is_unsafe"] else "impl"
    header = f"{keyword}{generics.declaration()} {syntax.name(item.number)}{own.arguments()} for {user}{generics.where()}"
    output.add_scoped(f"struct User<T>(T); {header} {{{indented(lines)}\n}}")


def method(item: Item, syntax: Syntax) -> str:
    signature = item.details["sig"]
    generics = syntax.generics(item.details["generics"])
    keywords = "".join(f"{keyword} " for keyword in ("async", "unsafe") if item.details["header"][f"is_{keyword}"])
    parameters = ", ".join(f"{name if name == 'self' else '_'}: {syntax.type(type)}" for name, type in signature["inputs"])
    arrow = f" -> {syntax.type(signature['output'])}" if signature["output"] else ""
    head = f"{keywords}fn {identifier(item.name)}{generics.declaration()}({parameters}){arrow}{generics.where()}"
    return f"{head} {{ {placeholder(arrow.removeprefix(' -> '))} }}"


def placeholder(result: str) -> str:
    """A body for a method. Where the result has an `impl Trait`, the compiler needs some type with that trait."""
    if result.startswith("impl Future"):
        return "async { panic!() }"
    if result.startswith("impl Iterator"):
        return "std::iter::empty()"
    if "impl Sized" in result:
        return f"panic!() as {result.replace('impl Sized', '()')}"
    return "panic!()"


def associated_parameters(trait: Item) -> dict[str, str]:
    """A type parameter for each associated type."""
    return {member.name: f"Its{member.name}" for member in trait.children() if member.kind == "assoc_type"}


def is_name_for_bounds(trait: Item) -> bool:
    """Programs get such a trait from its blanket impl, which impls.py checks."""
    return not trait.children() and any("generic" in impl.details["for"] for impl in trait.children("implementations"))


def is_required(member: Item) -> bool:
    if member.kind == "function":
        return not member.details["has_body"]
    return member.kind == "assoc_type" or member.details["value"] is None


def takes_self_by_value(method: Item) -> bool:
    return ["self", {"generic": "Self"}] in method.details["sig"]["inputs"]
