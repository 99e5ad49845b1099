"""Quotes the paths in suggested commands, by the rules of `shell.rs` in the runner. On Windows, they suit cmd and PowerShell."""

import os
import re
import shlex


def quoted_file(path: str) -> str:
    """The path of a file as an argument."""
    if os.name != "nt":
        return shlex.quote(path)
    if re.fullmatch(r"[-\w.:\\]*", path, re.ASCII):
        return path
    # PowerShell, the default shell, expands these even in double quotes.
    if "$" in path or "`" in path:
        return "'" + path.replace("'", "''") + "'"
    return f'"{path}"'


def quoted_program(path: str) -> str:
    """The absolute path of a program as the first word of a command."""
    if os.name != "nt":
        return shlex.quote(path)
    # PowerShell takes a line that begins with a quote for a string, so only parts of the path get quotes.
    return os.sep.join(quoted_file(part) for part in os.path.normpath(path).split(os.sep))
