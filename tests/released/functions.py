"""Checks a function or method by calling it from a function with the released signature."""

from dataclasses import replace

from api import Item, Json
from output import Output
from syntax import Generics, Inexpressible, Syntax, angled, identifier, nested

# Rustdoc does not tell which results are `Send`. If a renewed guard fails in `is_send` at its own release, add the path here.
RESULTS_WITHOUT_SEND = {"<seedbed_core_documents::Store>::entries"}


def guard_function(item: Item, syntax: Syntax, output: Output) -> None:
    guard_call(syntax.name(item.number), item, Generics(), syntax, output)


def guard_call(path: str, item: Item, outer: Generics, syntax: Syntax, output: Output) -> None:
    """`outer` has the parameters of the impl or trait around the function."""
    header = item.details["header"]
    signature = item.details["sig"]
    is_of_trait = path.startswith("<This as ")
    own = syntax.generics(item.details["generics"])
    generics = outer + own
    turbofish = f"::{angled(own.names())}" if own.parameters else ""
    names = parameter_names(signature)
    types = [syntax.type(type) for _, type in signature["inputs"]]

    # A free function has no `&self` from which its result could take an elided lifetime, so that lifetime gets a name.
    if has_receiver(signature) and (reference := next(nested(signature["inputs"][0], "borrowed_ref"), None)):
        syntax = replace(syntax, elided=reference["lifetime"] or "'this")
        types[0] = syntax.type(signature["inputs"][0][1])
        if not reference["lifetime"]:
            generics = Generics(["'this"]) + generics
    result = result_type(path, signature, syntax, output)

    statements = []
    call = f"{path}{turbofish}({', '.join(names)})"
    if not header["is_async"] and not any(nested(signature, "impl_trait")):
        # A call alone would coerce its arguments and its result, and so miss a change of their types.
        pointer = "unsafe fn" if header["is_unsafe"] else "fn"
        statements.append(f"let _: {pointer}({', '.join(types)}) -> {result or '_'} = {path}{turbofish};")
        # A method of a trait could be ambiguous here. The impls in traits.py check those receivers.
        if has_receiver(signature) and not is_of_trait:
            call = f"this.{identifier(item.name)}{turbofish}({', '.join(names[1:])})"
    if header["is_unsafe"]:
        call = f"unsafe {{ {call} }}"
    # The method of a trait promises only the bounds that it declares.
    if not is_of_trait and (header["is_async"] or any(nested(signature["output"], "impl_trait"))):
        guard_send(path, call, signature, outer + own, syntax, output)
    if header["is_async"]:
        call += ".await"
    statements.append(call if result else f"{call};")

    keywords = "".join(f"{keyword} " for keyword in ("const", "async") if header[f"is_{keyword}"])
    parameters = ", ".join(f"{name}: {type}" for name, type in zip(names, types, strict=True))
    arrow = "" if result in (None, "()") else f" -> {result}"
    head = f"{keywords}fn {identifier(item.name)}{generics.declaration()}({parameters}){arrow}{generics.where()}"
    output.add_scoped(f"{head} {{ {' '.join(statements)} }}")


def has_receiver(signature: Json) -> bool:
    return bool(signature["inputs"]) and signature["inputs"][0][0] == "self"


def parameter_names(signature: Json) -> list[str]:
    """Positions serve as names, because a parameter may be any pattern."""
    return ["this" if name == "self" else f"p{position}" for position, (name, _) in enumerate(signature["inputs"])]


def result_type(path: str, signature: Json, syntax: Syntax, output: Output) -> str | None:
    """Returns None for a type that programs cannot name. They can still call the function."""
    with output.covering("types of results", path):
        return syntax.type(signature["output"]) if signature["output"] else "()"
    return None


def guard_send(path: str, call: str, signature: Json, generics: Generics, syntax: Syntax, output: Output) -> None:
    """A future or an `impl Trait` is `Send` without saying so, and programs rely on that when they spawn a task."""
    with output.covering("`Send` of futures and of `impl Trait` results", path):
        if path in RESULTS_WITHOUT_SEND:
            raise Inexpressible("the released result is not `Send`")
        syntax = replace(syntax, elided="'_", added_bounds=" + Send + Sync")
        shared = [f"{parameter}: Send + Sync" for parameter in generics.parameters if not parameter.startswith("const ")]
        inputs = zip(parameter_names(signature), signature["inputs"], strict=True)
        parameters = ", ".join(f"{name}: {syntax.type(type)}" for name, (_, type) in inputs)
        output.add_check(generics + Generics(predicates=shared), parameters, f"is_send({call});")
