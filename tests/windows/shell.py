"""Types commands into cmd, as a user of Windows does. `.ci/platforms` runs the tests of this folder under Wine."""

import subprocess
from pathlib import Path

ROOT = Path(__file__).parents[2]


def typed(command: str, code: int = 0) -> str:
    """Returns all that the command has printed. It must end with this exit code."""
    # `cmd /c` has rules of its own for quotes, which a line at the prompt or in a file does not meet.
    Path("typed.bat").write_text(f"@echo off\n{command.replace('%', '%%')}\nexit %errorlevel%\n")
    done = subprocess.run(["cmd", "/c", "typed.bat"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    printed = done.stdout.decode(errors="replace")
    assert done.returncode == code, f"{command}\n{printed}"
    return printed


def line_with(word: str, printed: str) -> str:
    return next(line.strip() for line in printed.splitlines() if word in line)
