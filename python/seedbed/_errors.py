"""The exceptions by which the package itself ends a load or a step."""


class LoadError(Exception):
    """A class cannot be loaded. The first line of the message says why, and further lines help."""


class Stuck(BaseException):
    """The watchdog raises this in a step that does not return. `except Exception` does not catch it."""
