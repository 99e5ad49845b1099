"""Whose a file of Python is, and how people read its path."""

import os
import sys
from functools import cache
from pathlib import Path
from types import FrameType

_PACKAGE = os.path.dirname(__file__) + os.sep
STANDARD_LIBRARY = os.path.dirname(os.__file__) + os.sep
_WINDOWS_EXTENSIONS = os.path.join(sys.base_prefix, "DLLs", "")
# The modules whose functions stand in for those of Python and of libraries.
_REPLACEMENTS = frozenset(
    f"seedbed.{name}"
    for name in (
        "_ambient",
        "_code",
        "_data",
        "_dice",
        "_distributions",
        "_executors.files",
        "_executors.variables",
        "_generators",
        "_observing",
        "_uuids",
        "policy._numpy",
    )
)

protocol_files: set[str] = set()
"""The files of the loaded protocols, which may be those of an installed package."""


def is_seedbed(file: str) -> bool:
    """Whether code in this file is Seedbed's, or the machinery of imports."""
    return file.startswith((_PACKAGE, "<frozen importlib"))


def is_python_or_seedbed(file: str) -> bool:
    """Whether a file is a part of Python or of Seedbed. The name of the build stands for these."""
    is_standard = (
        file.startswith((STANDARD_LIBRARY, _WINDOWS_EXTENSIONS, "<frozen"))
        and "site-packages" not in file
        and "dist-packages" not in file
    )
    return is_standard or is_seedbed(file)


def is_users(file: str) -> bool:
    """Whether code in this file is neither Python's nor that of an installed package."""
    is_installed = file.startswith((STANDARD_LIBRARY, "<frozen")) or "site-packages" in file or "dist-packages" in file
    return not is_seedbed(file) and not is_installed


def shown_path(path: str) -> str:
    """A path as people read it: from the working folder, if it is in there."""
    try:
        return str(Path(path).relative_to(Path.cwd()))
    except (OSError, ValueError):
        return path


@cache
def _shown_once(path: str) -> str:
    return shown_path(path)


def forget_protocols() -> None:
    """Before another experiment, which may have another working folder."""
    protocol_files.clear()
    _shown_once.cache_clear()


def calling_line(through_imports: bool = False) -> str | None:
    """The user's line for which the present call works. None if it serves a traceback or Seedbed.

    An import works for the line that has begun it only with `through_imports`.
    """
    frame: FrameType | None = sys._getframe(1)
    while frame is not None:
        file = frame.f_code.co_filename
        module = frame.f_globals.get("__name__")
        is_import = file.startswith("<frozen importlib") or module in ("seedbed._user_imports", "seedbed._patching")
        if module in ("linecache", "pdb") or (
            is_seedbed(file) and module not in _REPLACEMENTS and not (through_imports and is_import)
        ):
            return None
        # Libraries generate code under names such as `<string>`.
        is_generated = file.startswith("<") and not file.startswith("<cell")
        if file in protocol_files or (is_users(file) and not is_generated):
            return f"{_shown_once(file)}:{frame.f_lineno}"
        frame = frame.f_back
    return None


def is_called_by_user(intermediaries: frozenset[str]) -> bool:
    """Whether the user's code makes the present call itself, or only through these modules and packages."""
    frame: FrameType | None = sys._getframe(1)
    while frame is not None:
        module = frame.f_globals.get("__name__") or ""
        if module not in intermediaries and module.partition(".")[0] not in intermediaries:
            return frame.f_code.co_filename in protocol_files or is_users(frame.f_code.co_filename)
        frame = frame.f_back
    return False


def is_importing_library() -> bool:
    """Whether the present call comes from the top level of an installed module."""
    frame: FrameType | None = sys._getframe(1)
    while frame is not None and frame.f_code.co_filename not in protocol_files:
        if frame.f_code.co_filename.startswith("<frozen importlib"):
            return True
        if frame.f_code.co_name == "<module>" and is_users(frame.f_code.co_filename):
            return False
        frame = frame.f_back
    return False
