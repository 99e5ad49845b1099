"""Whose a file of Python is, and how people read its path."""

import os
from pathlib import Path

_PACKAGE = os.path.dirname(__file__) + os.sep
STANDARD_LIBRARY = os.path.dirname(os.__file__) + os.sep


def is_seedbed(file: str) -> bool:
    """Whether code in this file is Seedbed's, or the machinery of imports."""
    return file.startswith((_PACKAGE, "<frozen importlib"))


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
