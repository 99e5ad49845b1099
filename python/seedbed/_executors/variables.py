"""In the child of a worker, the user's code reads the caller's environment variables. Libraries read the worker's."""

import os
from collections.abc import Iterator

from .._paths import calling_line, is_called_by_user
from .files import CallersFiles
from .messages import Failed, Question

# These read a variable for whoever calls them, as `os.getenv` and `Path.home` do.
_INTERMEDIARIES = frozenset([__name__, "seedbed._observing", "os", os.path.__name__, "collections.abc", "pathlib"])


def install(files: CallersFiles) -> None:
    """Only the variables that the code names travel, because the others may hold secrets."""
    # These have the value of this process. Seedbed sets the first for all runs, whatever the caller has.
    written = {"PYTHONHASHSEED"}

    class CallersVariables(os._Environ[str]):
        def __getitem__(self, name: str) -> str:
            if name in written or not is_called_by_user(_INTERMEDIARIES):
                return super().__getitem__(name)
            value = files.fact(Question("variable", name)).value
            if value is None:
                raise KeyError(name)
            return value

        def __setitem__(self, name: str, value: str) -> None:
            written.add(name)
            super().__setitem__(name, value)

        def __delitem__(self, name: str) -> None:
            # Only the caller may have it.
            self[name] = self[name]
            super().__delitem__(name)

        def __iter__(self) -> Iterator[str]:
            if is_called_by_user(_INTERMEDIARIES):
                files.stop(Failed(f"{calling_line()} lists all environment variables: read each one by its name"))
            return super().__iter__()

    # Modules that have been imported hold this very object.
    os.environ.__class__ = CallersVariables
