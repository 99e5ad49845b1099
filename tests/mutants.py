#!/usr/bin/env python3
"""Plants a seeded sample of mistakes in the elections, in merging and in tombstones, and runs the quick tests on each.

It needs cargo-mutants, which changes one file of this folder at a time, and restores it. So do not edit or build meanwhile.
Exits with 1 if a mutant survives, or if the tests do not end. The diffs and logs are in target/mutants.

Install the tool with `cargo install --locked cargo-mutants`. `--seed 1` draws 30 mutants, and `--only 'Raft::would_vote'` takes
those of one function.

Give each survivor a property, or find the reason why it harms neither safety nor liveness. Then measure with another seed,
because the old sample now flatters the tests. A timeout counts as caught only if its log shows a test that hangs.
"""

import argparse
import collections
import dataclasses
import hashlib
import json
import os
import pathlib
import re
import resource
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
OUTPUT = ROOT / "target" / "mutants"
# A mutant that allocates in an endless loop must not take the machine's memory.
MEMORY_BYTES_MAX = 6 << 30

CAUGHT, SURVIVED, TIMED_OUT, UNVIABLE = "caught", "SURVIVED", "TIMED OUT", "does not compile"
VERDICTS = {"CaughtMutant": CAUGHT, "MissedMutant": SURVIVED, "Timeout": TIMED_OUT, "Unviable": UNVIABLE}


@dataclasses.dataclass(frozen=True)
class Area:
    """Code to mutate, and the binaries of the quick tests that run it."""

    core: str
    files: list[str]
    binaries: list[str]
    # A regular expression for the names of the mutants.
    names: str = "."

    @property
    def package(self) -> str:
        return f"seedbed-core-{self.core}"

    @property
    def folder(self) -> str:
        return f"core/{self.core}/src"


AREAS = [
    Area(
        "elections",
        ["{raft,bully,ring}/mod.rs", "raft/{distance,embedded,leadership,queueing}.rs", "{detection,voters}.rs"],
        ["elections", "log"],
    ),
    Area(
        "documents",
        ["document/*.rs", "vector.rs", "replica/{merging,tombstones}.rs", "store/deletions.rs"],
        ["sync"],
    ),
    Area("documents", ["collection.rs", "replica/anti_entropy/pushing.rs", "store/mod.rs"], ["sync"], r"::(join|merge|apply)"),
]


@dataclasses.dataclass(frozen=True)
class Mutant:
    name: str
    file: str
    area: Area


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=30, help="mutants to test; those that do not compile are replaced")
    parser.add_argument("--only", default=".", metavar="REGEX", help="draw only from the mutants whose names match")
    parser.add_argument("--timeout", type=int, default=300, metavar="SECONDS", help="for the tests of one mutant")
    options = parser.parse_args()

    os.chdir(ROOT)
    # A failing case is enough: it need not be the smallest.
    os.environ.update(CARGO_INCREMENTAL="1", PROPTEST_MAX_SHRINK_ITERS="0")
    resource.setrlimit(resource.RLIMIT_DATA, (MEMORY_BYTES_MAX, MEMORY_BYTES_MAX))
    if subprocess.run(["cargo", "mutants", "--version"], check=False).returncode != 0:
        sys.exit("error: install cargo-mutants first: cargo install --locked cargo-mutants")
    mutants = [mutant for area in AREAS for mutant in mutants_of(area) if re.search(options.only, mutant.name)]
    if not mutants:
        sys.exit(f"error: no mutant's name matches {options.only}")
    mutants.sort(key=lambda mutant: hashlib.sha256(f"{options.seed} {mutant.name}".encode()).digest())
    binaries = sorted({f"--test={binary}" for mutant in mutants for binary in mutant.area.binaries})
    if subprocess.run(["cargo", "test", "--quiet", "--package=seedbed-quick-tests", *binaries], check=False).returncode != 0:
        sys.exit("error: the tests fail without a mutant")

    counts: collections.Counter[str] = collections.Counter()
    for number, mutant in enumerate(mutants, 1):
        if counts.total() - counts[UNVIABLE] >= options.count:
            break
        verdict = judge(mutant, OUTPUT / f"{options.seed}-{number}", options.timeout)
        counts[verdict] += 1
        print(f"{number:3} {verdict:16} {mutant.name}", flush=True)
    print(f"drawn from {len(mutants)} mutants:", ", ".join(f"{count} {verdict}" for verdict, count in counts.items()))
    return 1 if counts[SURVIVED] or counts[TIMED_OUT] else 0


def mutants_of(area: Area) -> list[Mutant]:
    files = [f"--file={area.folder}/{file}" for file in area.files]
    command = ["cargo", "mutants", "--list", "--colors=never", f"--package={area.package}", *files]
    names = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout.splitlines()
    # A name begins with its file.
    mutants = [Mutant(name, name.partition(":")[0], area) for name in names if re.search(area.names, name)]
    if not mutants:
        sys.exit(f"error: {area.folder} has no mutant in {area.files}: has the code moved?")
    return mutants


def judge(mutant: Mutant, output: pathlib.Path, timeout: int) -> str:
    output.mkdir(parents=True, exist_ok=True)
    # Python also escapes spaces, which Rust's regular expressions need not.
    name = re.escape(mutant.name).replace("\\ ", " ")
    command = ["cargo", "mutants", "--in-place", "--baseline=skip"]
    command += [f"--package={mutant.area.package}", f"--file={mutant.file}", f"--re=^{name}$"]
    command += ["--test-package=seedbed-quick-tests", f"--timeout={timeout}", f"--output={output}"]
    command += [f"--cargo-arg=--test={binary}" for binary in mutant.area.binaries]
    results = output / "mutants.out" / "outcomes.json"
    results.unlink(missing_ok=True)
    run = subprocess.run(command, check=False, capture_output=True, text=True)
    for outcome in json.loads(results.read_text())["outcomes"] if results.exists() else []:
        if outcome["scenario"]["Mutant"]["name"] == mutant.name:
            return VERDICTS[outcome["summary"]]
    sys.exit(f"error: cargo-mutants has not tested {mutant.name}\n{run.stdout}{run.stderr}")


if __name__ == "__main__":
    sys.exit(main())
