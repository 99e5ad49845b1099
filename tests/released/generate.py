"""Writes the guard of a release: Rust code that uses all its public items, and so compiles only while none is broken.

    python3 tests/released/generate.py COMMIT

docs/internals/compatibility.md says when to run this.
"""

import argparse
import json
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from api import Api
from impls import guard_impls
from output import Output
from paths import guard_paths
from syntax import Syntax
from traits import guard_trait

from data import guard_alias, guard_constant, guard_enum, guard_struct
from functions import guard_function

HERE = Path(__file__).resolve().parent
REPOSITORY = HERE.parents[1]
GENERATED = HERE / "src/generated"
# Hidden items count: a program's `match` must name a hidden variant, and its impl a hidden method.
RUSTDOC_FLAGS = ["-Z", "unstable-options", "--output-format", "json", "--document-hidden-items"]
GUARDS = {
    "struct": ("structs", guard_struct),
    "enum": ("enums", guard_enum),
    "type_alias": ("aliases", guard_alias),
    "constant": ("constants", guard_constant),
    "static": ("statics", guard_constant),
    "function": ("functions", guard_function),
    "trait": ("traits", guard_trait),
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("commit", help="the release")
    parser.add_argument("--json", type=Path, metavar="FOLDER", help="rustdoc's JSON of that commit, if it is built already")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        checkout = Path(scratch)
        archive = subprocess.check_output(["git", "archive", arguments.commit], cwd=REPOSITORY)
        subprocess.run(["tar", "-x"], input=archive, cwd=checkout, check=True)
        folder = arguments.json or document(checkout)
        api = Api([folder / f"{library}.json" for library in published_libraries(checkout)])
    output = guard(api)
    shutil.rmtree(GENERATED, ignore_errors=True)
    output.write(GENERATED, arguments.commit)
    print(output.summary())


def guard(api: Api) -> Output:
    output = Output()
    guard_paths(api, output)
    for definition, item in sorted(api.items.items()):
        # The checks of paths cover modules, and those of enums their variants.
        if item.kind in ("module", "variant"):
            continue
        path = "::".join(api.main_path(definition) or ())
        if not path:
            output.gaps["items without a public path"].add("::".join(definition.path))
        elif item.kind in GUARDS:
            category, guard_item = GUARDS[item.kind]
            output.begin_section(item.crate.name, path)
            with output.covering(category, path):
                guard_item(item, Syntax(api, item.crate), output)
        else:
            output.gaps[f"{item.kind}s, apart from their paths"].add(path)
    for crate in api.crates.values():
        guard_impls(api, crate, output)
    return output


def document(checkout: Path) -> Path:
    """Runs rustdoc, and returns the folder with its JSON."""
    target = checkout / "target"
    environment = {**os.environ, "RUSTC_BOOTSTRAP": "1", "RUSTDOCFLAGS": " ".join(RUSTDOC_FLAGS)}
    command = ["cargo", "doc", "--workspace", "--no-deps", "--lib", "--target-dir", str(target)]
    subprocess.run(command, cwd=checkout, env=environment, check=True)
    return target / "doc"


def published_libraries(checkout: Path) -> list[str]:
    metadata = json.loads(subprocess.check_output(["cargo", "metadata", "--no-deps", "--format-version", "1"], cwd=checkout))
    published = [package for package in metadata["packages"] if package["publish"] != []]
    return [target["name"] for package in published for target in package["targets"] if "lib" in target["kind"]]


if __name__ == "__main__":
    main()
