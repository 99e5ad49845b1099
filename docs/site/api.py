"""The references of the Python package, by pdoc, and of the crates, by rustdoc."""

import importlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from types import ModuleType

import pdoc.doc
import pdoc.doc_ast
import pdoc.render
from book import ROOT

MODULES = {
    "seedbed": "Protocols as classes; experiments, hunts and their results",
    "seedbed.policy": "Policies for the built-in systems, and the records that they see",
}
# A stub has no values, and its decorator has no body. pdoc shows a constructor only under the name `__init__`.
STUB_TO_MODULE = {"VERSION: str": 'VERSION = ""', " = ...\n": "\n", "@_record\n": "", "__new__(cls": "__init__(self"}


def page() -> str:
    """The page that leads to both. Its links are HTML, because `book` would look for their targets in the repository."""
    lines = ["# Python and Rust API", "", "Each of the two references has its own search, for classes, types and functions."]
    lines += ["", "## Python", "", "| module | about |", "| :-- | :-- |"]
    for module, about in MODULES.items():
        lines.append(f'| <a href="python/{module.replace(".", "/")}.html">{module}</a> | {about} |')
    lines += ["", "## Rust", "", "| crate | about |", "| :-- | :-- |"]
    metadata = json.loads(subprocess.check_output(["cargo", "metadata", "--no-deps", "--format-version=1"], cwd=ROOT))
    for package in sorted(metadata["packages"], key=lambda package: package["name"]):
        is_published = package["publish"] != []
        for target in package["targets"]:
            if is_published and target["doc"] and target["kind"] in (["lib"], ["proc-macro"]):
                lines.append(f'| <a href="rust/{target["name"]}/index.html">{package["name"]}</a> | {package["description"]} |')
    return "\n".join(lines) + "\n"


def write_python(folder: Path) -> None:
    with tempfile.TemporaryDirectory() as copy:
        package = import_with_stubs(Path(copy))
        # The package imports some names on use, and pdoc looks only at what a module already has.
        for name in package.__all__:
            setattr(package, name, getattr(package, name))
        modules = {name: pdoc.doc.Module.from_name(name) for name in MODULES}
        for module in modules.values():
            for cls in module.classes:
                complete(cls)
            for variable in module.variables:
                variable.docstring = text_of_variable(variable)
        pdoc.render.configure(docformat="google", show_source=False, template_directory=Path(__file__).parent)
        for name, module in modules.items():
            file = folder / f"{name.replace('.', '/')}.html"
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(pdoc.render.html_module(module, modules), encoding="utf-8")
        (folder / "search.js").write_text(pdoc.render.search_index(modules), encoding="utf-8")


def import_with_stubs(folder: Path) -> ModuleType:
    """Imports a copy of the package whose stubs stand in for the native module. They have the same texts, and also the types."""
    shutil.copytree(ROOT / "python/seedbed", folder / "seedbed", ignore=shutil.ignore_patterns("*.so", "__pycache__"))
    for stub in folder.rglob("*.pyi"):
        text = stub.read_text(encoding="utf-8")
        for old, new in STUB_TO_MODULE.items():
            text = text.replace(old, new)
        stub.with_suffix(".py").write_text(f"from __future__ import annotations\n{text}", encoding="utf-8")
        stub.unlink()
    sys.path.insert(0, str(folder))
    return importlib.import_module("seedbed")


def complete(cls: pdoc.doc.Class) -> None:
    """Gives a class the members of its bases in the package. pdoc would drop those of private ones, such as `Context.send`."""
    # The class explains its fields where `help()` shows them. Here, each text stands beside its field and its type.
    cls.docstring, _, attributes = cls.docstring.partition("\nAttributes:\n")
    texts = dict(re.findall(r"^    (\w+): (.+(?:\n     .+)*)", attributes, re.MULTILINE))
    if isinstance(slots := getattr(cls.obj, "__slots__", None), dict):
        texts.update(slots)
    for name, text in texts.items():
        cls.members[name].docstring = " ".join(text.split())
    ours = [member for member in cls.members.values() if member.taken_from[0].startswith("seedbed")]
    # The other fields only keep arguments of the constructor, which explains them.
    cls.own_members = [member for member in ours if member.docstring or member.kind != "variable"]
    cls.inherited_members = {}


def text_of_variable(variable: pdoc.doc.Variable) -> str:
    """A type alias or a constant does not know the private module that defines and explains it."""
    for name, module in list(sys.modules.items()):
        if name.startswith(f"{variable.modulename}._"):
            texts = pdoc.doc_ast.walk_tree(module).var_docstrings
            if variable.name in texts:
                return texts[variable.name]
    sys.exit(f"{variable.fullname} has no docstring")


def write_rust(rustdoc: Path, folder: Path) -> None:
    """Hard links spare a copy of thousands of files. Both folders are below `target/`."""
    shutil.copytree(rustdoc, folder, copy_function=os.link, ignore=shutil.ignore_patterns(".lock"))
