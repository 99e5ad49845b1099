"""Installed packages do not travel. So the caller compares the versions of those that the code has imported."""

import os
import sys
from contextlib import suppress
from functools import cache

_SUFFIX = ".dist-info"


@cache
def installed() -> dict[str, str]:
    """The version of each package. `importlib.metadata` would read a file for each of them."""
    versions: dict[str, str] = {}
    for folder in sys.path:
        with suppress(OSError):
            for entry in os.listdir(folder):
                if entry.endswith(_SUFFIX):
                    name, _, version = entry.removesuffix(_SUFFIX).partition("-")
                    versions.setdefault(name.lower(), version)
    return versions


def imported() -> dict[str, str]:
    """Those that this process has imported under their own name. Seedbed itself is known by its build."""
    return {name: version for name, version in installed().items() if name in sys.modules and name != "seedbed"}


def differences(expected: dict[str, str]) -> list[str]:
    """The packages of which this process has another version, in words."""
    own = {name: installed().get(name, version) for name, version in expected.items()}
    return [f"{name} {own[name]}, but the caller has {version}" for name, version in expected.items() if own[name] != version]
