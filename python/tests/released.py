"""Describes the names and parameters of the package, and finds the changes that would break a program.

As a script, it writes `released.json` for a release: `python python/tests/released.py COMMIT`. That needs no build, because the
stubs stand in for the native module. The test then holds the real module to what they have promised.
"""

import argparse
import ast
import importlib
import inspect
import json
import subprocess
import sys
import tempfile
import textwrap
from pathlib import Path
from typing import NamedTuple

RELEASED = Path(__file__).with_name("released.json")
REPOSITORY = Path(__file__).resolve().parents[2]
POSITIONAL = ("POSITIONAL_ONLY", "POSITIONAL_OR_KEYWORD")
VARIADIC = ("VAR_POSITIONAL", "VAR_KEYWORD")


class Parameter(NamedTuple):
    name: str
    kind: str
    default: str | None


def describe_package():
    """Describes the package that `import seedbed` finds, with an entry for each dotted name."""
    package = importlib.import_module("seedbed")
    native = importlib.import_module("seedbed._native")
    entries = {}
    for name in [*package.__all__, "__version__"]:
        entries |= describe(f"seedbed.{name}", getattr(package, name))
    policy = importlib.import_module("seedbed.policy")
    for name in policy.__all__:
        entries |= describe(f"seedbed.policy.{name}", getattr(policy, name))
    for name, value in vars(native).items():
        # The stub also has the names that it imports for its annotations.
        if not name.startswith(("_", "TYPE_CHECKING")) and (name.isupper() or is_own(value) or inspect.isbuiltin(value)):
            entries |= describe(f"seedbed._native.{name}", value)
    return entries


def describe(path, value):
    if inspect.isclass(value):
        return describe_class(path, value)
    return {path: describe_function("function", value) if inspect.isroutine(value) else {"kind": "attribute"}}


def breaks(released, present):
    """Lists what a program for the release would miss. New names and new optional parameters break nothing."""
    found = []
    for path, old in released.items():
        new = present.get(path)
        if new is None:
            found.append(f"{path} is gone")
        elif new["kind"] != old["kind"] and (old["kind"], new["kind"]) != ("method", "static method"):
            found.append(f"{path} has changed from {old['kind']} to {new['kind']}")
        else:
            found += [f"{path} no longer derives from {base}" for base in old.get("bases", []) if base not in new["bases"]]
            found += [f"{path}: {problem}" for problem in parameter_breaks(parameters_of(old), parameters_of(new))]
    return found


def describe_class(path, cls):
    entries = {path: {"kind": "class", "bases": [base.__name__ for base in cls.__mro__[1:-1]]}}
    # A class without a constructor takes no arguments, so a new constructor must not require any.
    entries[f"{path}.__init__"] = {"kind": "method", "parameters": []}
    for base in filter(is_own, reversed(cls.__mro__)):
        for name in declared_attributes(base):
            entries[f"{path}.{name}"] = {"kind": "attribute"}
        for name, member in vars(base).items():
            # Besides the special methods of Python, this keeps those for notebooks, such as `_repr_html_`.
            is_special_method = name.endswith("_") and name != "__new__" and is_method(member)
            if is_special_method or not name.startswith("_"):
                entries[f"{path}.{name}"] = describe_member(base, name)
    return entries


def describe_member(cls, name):
    member = vars(cls)[name]
    if not is_method(member):
        return {"kind": "attribute"}
    if isinstance(member, staticmethod | classmethod) or inspect.isbuiltin(member):
        return describe_function("static method", getattr(cls, name))
    entry = describe_function("method", member)
    return entry | {"parameters": entry["parameters"][1:]}


def describe_function(kind, function):
    parameters = [
        Parameter(name, parameter.kind.name, None if parameter.default is parameter.empty else repr(parameter.default))
        for name, parameter in inspect.signature(function).parameters.items()
    ]
    return {"kind": f"async {kind}" if inspect.iscoroutinefunction(function) else kind, "parameters": parameters}


def declared_attributes(cls):
    """The public attributes that the class annotates or that its constructor sets. Only an instance has them."""
    names = list(inspect.get_annotations(cls))
    constructor = vars(cls).get("__init__")
    # The constructor of a dataclass has no source.
    if inspect.isfunction(constructor) and "__dataclass_fields__" not in vars(cls) and inspect.getsourcefile(constructor):
        for node in ast.walk(ast.parse(textwrap.dedent(inspect.getsource(constructor)))):
            match node:
                case ast.Attribute(value=ast.Name(id="self"), ctx=ast.Store()):
                    names.append(node.attr)
    return [name for name in names if not name.startswith("_")]


def is_own(value):
    return str(getattr(value, "__module__", "")).partition(".")[0] == "seedbed"


def is_method(member):
    # A `cached_property` counts as a routine, too.
    return isinstance(member, classmethod) or (inspect.isroutine(member) and callable(member))


def parameters_of(entry):
    return [Parameter(*parameter) for parameter in entry.get("parameters", [])]


def parameter_breaks(released, present):
    successors = []
    for position, old in enumerate(released):
        new = successor(old, position, present)
        successors.append(new)
        if new is None:
            yield f"`{old.name}` is gone, has moved, or is passed in another way"
        elif old.default not in (None, new.default):
            yield f"the default of `{old.name}` is no longer {old.default}"
    for new in present:
        if new not in successors and new.default is None and new.kind not in VARIADIC:
            yield f"`{new.name}` is now required"


def successor(old, position, present):
    """The present parameter that gets the arguments which programs pass for a released one."""
    candidates = present[position : position + 1] if old.kind in (*POSITIONAL, "VAR_POSITIONAL") else present
    kinds = [old.kind] if old.kind in VARIADIC else [old.kind, "POSITIONAL_OR_KEYWORD"]
    name_matters = old.kind in ("POSITIONAL_OR_KEYWORD", "KEYWORD_ONLY")
    return next((new for new in candidates if new.kind in kinds and (new.name == old.name or not name_matters)), None)


def make_stubs_importable(package):
    for stub in package.rglob("*.pyi"):
        text = stub.read_text(encoding="utf-8").replace("VERSION: str", 'VERSION = ""')
        # A stub may name a class before its definition, and its decorators have no body.
        text = "from __future__ import annotations\n" + text.replace("@_record\n", "")
        stub.with_suffix(".py").write_text(text, encoding="utf-8")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit", help="the release")
    commit = parser.parse_args().commit
    with tempfile.TemporaryDirectory() as scratch:
        archive = subprocess.check_output(["git", "archive", f"{commit}:python", "seedbed"], cwd=REPOSITORY)
        subprocess.run(["tar", "-x"], input=archive, cwd=scratch, check=True)
        make_stubs_importable(Path(scratch) / "seedbed")
        sys.path.insert(0, scratch)
        entries = describe_package()
    # One line for each name keeps the difference between two releases readable.
    lines = ",\n".join(f"  {json.dumps(path)}: {json.dumps(entry)}" for path, entry in sorted(entries.items()))
    RELEASED.write_text(f'{{"release": {json.dumps(commit)}, "names": {{\n{lines}\n}}}}\n', encoding="utf-8")
    print(f"{len(entries)} names")


if __name__ == "__main__":
    main()
