"""Checks that each public path exists, and that all paths of an item still lead to one item."""

import textwrap
from collections import defaultdict

from api import Api, Definition, RustPath
from foreign import foreign_path
from output import Output, indented
from syntax import identifier

LINE_WIDTH = 106


def guard_paths(api: Api, output: Output) -> None:
    modules = {path for definition, paths in api.public_paths.items() if definition.kind == "module" for path in paths}
    statements: dict[str, list[str]] = defaultdict(list)
    # Most items share their list of modules with their neighbours, so one statement serves many.
    names_by_modules: dict[tuple[RustPath, ...], list[str]] = defaultdict(list)
    for definition, paths in sorted(api.public_paths.items()):
        output.covered["paths"] += len(paths)
        if definition.kind == "module":
            # Only the contents of modules are compared: a facade may replace a re-exported module by one of its own.
            for path in paths:
                statements[path[0]].append(f"use {written(path)} as _;")
            continue
        main = reference_path(api, definition)
        parents = [main[:-1]]
        for path in sorted(set(paths) - {main}):
            if path in modules or main in modules:
                statements[path[0]].append(f"same_item_beside_module!({written(main)}, {written(path)});")
            elif path[-1] != main[-1] or api.is_foreign(definition):
                statements[path[0]].append(f"same_item!({written(main)}, {written(path)});")
            else:
                parents.append(path[:-1])
        if not api.is_foreign(definition):
            names_by_modules[tuple(parents)].append(identifier(main[-1]))
    for (home, *others), names in names_by_modules.items():
        listed = "{" + ", ".join(sorted(set(names))) + "}"
        parts = textwrap.wrap(f"{listed} of {written(home)}, also in [{', '.join(map(written, others))}]", LINE_WIDTH)
        statements[home[0]].append(f"same_items!({indented(parts)}\n);")
    for crate, lines in statements.items():
        output.begin_section(crate, "Paths")
        output.add("\n".join(sorted(lines)))


def reference_path(api: Api, definition: Definition) -> RustPath:
    """The path with which all others of the item are compared."""
    if api.is_foreign(definition):
        return tuple(foreign_path(definition.path).split("::"))
    path = api.main_path(definition)
    assert path is not None
    return path


def written(path: RustPath) -> str:
    return "::".join(map(identifier, path))
