"""The processes of an experiment import modules from their files. They do not see what the caller has changed in memory."""

import ast
import sys
import tokenize
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from importlib.util import resolve_name
from types import FunctionType, ModuleType
from typing import NamedTuple

from ._literals import UNKNOWN, is_plain, is_same, value_of
from ._paths import is_users
from ._subprocess import SeedbedError

# The methods by which a list, a dict or a set changes.
_MUTATORS = frozenset(
    (
        "add",
        "append",
        "clear",
        "discard",
        "extend",
        "insert",
        "pop",
        "popitem",
        "remove",
        "reverse",
        "setdefault",
        "sort",
        "update",
    )
)


class _Binding(NamedTuple):
    name: str
    value: object
    assignments: int
    """1 for an assignment, and 0 for an import."""


class _Source(NamedTuple):
    module: ModuleType
    file: str
    tree: ast.Module


def refuse_changed_constants(modules: Iterable[str]) -> None:
    """Raises if a constant or a function is not what its file says, in these modules or in those that they import."""
    sources = _sources(modules)
    comparison = _Comparison(sources)
    for name, source in sources.items():
        if changed := comparison.changed(name):
            raise SeedbedError(
                f"`{changed[0]}` differs from what {source.file} says, and the runs would use the file: "
                "change it with `set=`, or in a subclass. If you have edited the file, reload its module"
            )


def is_users_module(name: str) -> bool:
    """Whether a module is imported, and from a file of the user. A script is not: no other process imports it."""
    file = getattr(sys.modules.get(name), "__dict__", {}).get("__file__") or ""
    return name != "__main__" and file.endswith(".py") and is_users(file)


def _sources(modules: Iterable[str]) -> dict[str, _Source]:
    sources: dict[str, _Source] = {}
    pending = sorted(modules)
    seen = set(pending)
    while pending:
        name = pending.pop()
        module = sys.modules[name]
        file = module.__file__ or ""
        try:
            with tokenize.open(file) as text:
                sources[name] = _Source(module, file, ast.parse(text.read()))
        except (OSError, SyntaxError, ValueError):
            # The command says better what is wrong.
            continue
        further = sorted(filter(is_users_module, {name.rpartition(".")[0], *_imports(sources[name])} - seen))
        seen.update(further)
        pending += further
    return sources


def _imports(source: _Source) -> Iterator[str]:
    """All that may be modules which a file imports, anywhere in its text."""
    for node in ast.walk(source.tree):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            base = _origin(node, source)
            yield from (base, *(f"{base}.{alias.name}" for alias in node.names))


def _origin(statement: ast.ImportFrom, source: _Source) -> str:
    """The full name of the module after `from`."""
    try:
        return resolve_name("." * statement.level + (statement.module or ""), source.module.__package__)
    except ImportError:
        return ""


def _last_name(node: ast.AST) -> str:
    """`b` of `b`, `a.b` and `a.b[0]`."""
    while isinstance(node, ast.Subscript):
        node = node.value
    return node.id if isinstance(node, ast.Name) else node.attr if isinstance(node, ast.Attribute) else ""


def _stores(tree: ast.Module) -> Counter[str]:
    nodes = (node for node in ast.walk(tree) if isinstance(node, ast.Name | ast.Attribute))
    return Counter(_last_name(node) for node in nodes if isinstance(node.ctx, ast.Store))


def _run_at_import(node: ast.AST) -> Iterator[ast.AST]:
    for child in ast.iter_child_nodes(node):
        if not isinstance(child, ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda):
            yield child
            yield from _run_at_import(child)


def _variables(tree: ast.Module) -> Iterator[str]:
    """The names whose values a file changes in place, or in another module."""
    for node in ast.walk(tree):
        match node:
            case ast.Subscript(ctx=ast.Store() | ast.Del()):
                yield _last_name(node)
            case ast.Attribute(owner, name, ast.Store() | ast.Del()) if _last_name(owner) != "self":
                yield from (name, _last_name(owner))
            case ast.Call(ast.Attribute(owner, method)) if method in _MUTATORS:
                yield _last_name(owner)


def _lent(tree: ast.Module) -> Iterator[str]:
    """The names that a file passes to a call for its effect while it is imported, as in `shuffle(ORDER)`."""
    for node in _run_at_import(tree):
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Call):
            yield from map(_last_name, [*node.value.args, *(keyword.value for keyword in node.value.keywords)])


class _Comparison:
    """Compares modules with their files. A name that the files themselves change is not a constant."""

    def __init__(self, sources: dict[str, _Source]) -> None:
        self._sources = sources
        self._variables = {name for source in sources.values() for name in _variables(source.tree)}
        self._lent = {name for source in sources.values() for name in _lent(source.tree)}
        self._constants: dict[str, dict[str, object]] = {}
        self._changed: dict[str, list[str]] = {}

    def changed(self, module: str) -> list[str]:
        self._constants_of(module)
        return self._changed[module]

    def _constants_of(self, module: str) -> dict[str, object]:
        """The constants of a module, with the values that its file gives them."""
        if module not in self._constants and module in self._sources:
            source = self._sources[module]
            # It is there before it is filled, because modules may import each other.
            known = self._constants[module] = {}
            self._changed[module] = list(self._compare(source.tree.body, source.module, source, _stores(source.tree), known))
        return self._constants.get(module, {})

    def _compare(
        self, statements: Sequence[ast.stmt], owner: object, source: _Source, stores: Counter[str], known: dict[str, object]
    ) -> Iterator[str]:
        """Yields the names that differ in a module or class, and adds its constants to `known`."""
        present = vars(owner)
        own: set[str] = set()
        for statement in statements:
            for name, value, assignments in self._bindings(statement, source, known):
                known.pop(name, None)
                may_be_filled = name in self._lent and not isinstance(value, int | float | str | tuple | None)
                if value is not UNKNOWN and stores[name] == assignments and name not in self._variables and not may_be_filled:
                    known[name] = value
                    own.add(name)
            match statement:
                case ast.FunctionDef(name=name, decorator_list=[]) | ast.AsyncFunctionDef(name=name, decorator_list=[]):
                    function = present.get(name)
                    is_foreign = isinstance(function, FunctionType) and function.__code__.co_filename != source.file
                    if is_foreign and not stores[name] and name not in self._variables:
                        yield name
                case ast.ClassDef(name=name, body=body, decorator_list=decorators) if isinstance(present.get(name), type):
                    # Enums replace `__new__`, and decorators often wrap the special methods.
                    members = self._compare(body, present[name], source, stores, dict(known))
                    yield from (f"{name}.{it}" for it in members if it != "__new__" and not (decorators and it.startswith("__")))
        # Enums, descriptors and the classes of Seedbed replace the values in their bodies.
        kept = {name for name in own if name in present and (owner is source.module or is_plain(present[name]))}
        yield from (name for name, value in known.items() if name in kept and not is_same(value, present[name]))

    def _bindings(self, statement: ast.stmt, source: _Source, known: dict[str, object]) -> Iterator[_Binding]:
        """The names that a statement binds, with their values."""
        match statement:
            case ast.Assign([ast.Name(name)], value) | ast.AnnAssign(ast.Name(name), _, ast.expr() as value):
                yield _Binding(name, value_of(value, known, vars(source.module)), 1)
            case ast.Assign([ast.Tuple(targets)], ast.Tuple(values)) if len(targets) == len(values):
                for target, value in zip(targets, values, strict=True):
                    if isinstance(target, ast.Name):
                        yield _Binding(target.id, value_of(value, known, vars(source.module)), 1)
            case ast.ImportFrom(names=aliases):
                theirs = self._constants_of(_origin(statement, source))
                for alias in aliases:
                    if alias.name == "*":
                        yield from (_Binding(name, value, 0) for name, value in list(theirs.items()))
                    else:
                        yield _Binding(alias.asname or alias.name, theirs.get(alias.name, UNKNOWN), 0)
