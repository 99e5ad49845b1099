"""The processes of an experiment import a class from its file. They do not see what the caller has changed in memory."""

import ast
import tokenize
import warnings
from collections import Counter
from collections.abc import Iterator, Sequence
from types import FunctionType


def warn_of_changed_constants(module: object, file: str) -> None:
    """Warns of each constant and each function of a module that is not what its file says."""
    try:
        with tokenize.open(file) as source:
            tree = ast.parse(source.read())
    except (OSError, SyntaxError, ValueError):
        # The command says better what is wrong.
        return
    stores = Counter(
        node.id if isinstance(node, ast.Name) else node.attr
        for node in ast.walk(tree)
        if isinstance(node, ast.Name | ast.Attribute) and isinstance(node.ctx, ast.Store)
    )
    for name in _changed(tree.body, module, file, stores):
        warnings.warn(
            f"`{name}` differs from what {file} says, and the runs use the file: change it with `set=`, or in a subclass",
            stacklevel=1,
        )


def _changed(statements: Sequence[ast.stmt], owner: object, file: str, stores: Counter[str]) -> Iterator[str]:
    """A name that the file itself assigns twice is not a constant."""
    present = vars(owner)
    for statement in statements:
        match statement:
            case ast.Assign([ast.Name(name)], ast.Constant(value)) | ast.AnnAssign(ast.Name(name), _, ast.Constant(value)):
                if stores[name] == 1 and isinstance(present.get(name), int | float | str) and present[name] != value:
                    yield name
            case ast.FunctionDef(name=name, decorator_list=[]) | ast.AsyncFunctionDef(name=name, decorator_list=[]):
                function = present.get(name)
                if not stores[name] and isinstance(function, FunctionType) and function.__code__.co_filename != file:
                    yield name
            case ast.ClassDef(name=name, body=body) if isinstance(present.get(name), type):
                yield from (f"{name}.{inner}" for inner in _changed(body, present[name], file, stores))
