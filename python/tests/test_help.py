"""`help()` explains every public class, with its fields and methods."""

import ast
import inspect
import itertools
import pydoc
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
import seedbed
from seedbed import _native, policy

CLASSES = {
    f"{module.__name__}.{name}": getattr(module, name)
    for module in (seedbed, policy)
    for name in module.__all__
    if inspect.isclass(getattr(module, name))
}
# It tells the native module the class of a metric. No user reads or sets it.
PLUMBING = {"kind"}


def members(cls: type) -> set[str]:
    """The public names that Seedbed gives the class or its objects."""
    names: set[str] = set()
    for base in cls.__mro__:
        if base.__module__.startswith("seedbed"):
            names.update(vars(base), inspect.get_annotations(base))
            constructor = vars(base).get("__init__")
            if inspect.isfunction(constructor) and "__dataclass_fields__" not in vars(base):
                names.update(re.findall(r"self\.(\w+)(?::.+)? = ", inspect.getsource(constructor)))
    return {name for name in names - PLUMBING if not name.startswith("_")}


def is_explained(cls: type, name: str) -> bool:
    member = inspect.getattr_static(cls, name, None)
    if (inspect.isroutine(member) or inspect.isdatadescriptor(member)) and inspect.getdoc(getattr(cls, name)):
        return True
    # Python drops a text that follows a field. So a field needs a line under "Attributes:", or under "Args:" of the constructor.
    # A public base class may explain what it passes on.
    texts = [f"{inspect.getdoc(it)}\n{inspect.getdoc(it.__init__)}" for it in cls.__mro__ if it in CLASSES.values()]
    return re.search(rf"^ +{name}: \S", "\n".join(texts), re.MULTILINE) is not None


@pytest.mark.parametrize("name", CLASSES)
def test_a_public_class_explains_itself_and_its_members(name: str) -> None:
    cls = CLASSES[name]
    # A dataclass without a text gets its signature as one.
    assert cls.__doc__ and not cls.__doc__.startswith(f"{cls.__name__}(")
    assert {member for member in members(cls) if not is_explained(cls, member)} == set()


def texts_of_members(cls: ast.ClassDef) -> Iterator[tuple[str, str | None]]:
    for statement, following in itertools.pairwise([*cls.body, None]):
        if isinstance(statement, ast.FunctionDef) and not statement.name.startswith("_"):
            yield statement.name, ast.get_docstring(statement)
        elif isinstance(statement, ast.AnnAssign):
            yield ast.unparse(statement.target), ast.literal_eval(following.value) if isinstance(following, ast.Expr) else None


@pytest.mark.parametrize(("stub", "module"), [("_native.pyi", _native), ("policy/_bindings.pyi", policy)])
def test_native_classes_have_the_texts_of_their_stub(stub: str, module: object) -> None:
    public = {base for cls in CLASSES.values() for base in cls.__mro__}
    in_stub = {}
    at_run_time = {}
    for declared in ast.parse((Path(seedbed.__file__).parent / stub).read_text(encoding="utf-8")).body:
        if isinstance(declared, ast.ClassDef) and (cls := getattr(module, declared.name)) in public:
            in_stub[declared.name] = ast.get_docstring(declared)
            at_run_time[declared.name] = cls.__doc__
            for name, text in texts_of_members(declared):
                in_stub[f"{declared.name}.{name}"] = text
                at_run_time[f"{declared.name}.{name}"] = getattr(cls, name).__doc__
    assert in_stub
    assert at_run_time == in_stub


@pytest.mark.parametrize(
    ("cls", "text"),
    [
        (policy.Worker, "Its beta reputation"),
        (policy.NodePolicy, "The values of `[policy.params.KIND]`"),
        (seedbed.Finding, "The simulated time of the violation"),
        (seedbed.Counter, "What it measures"),
    ],
)
def test_help_prints_each_kind_of_text(cls: type, text: str) -> None:
    assert text in pydoc.render_doc(cls)
