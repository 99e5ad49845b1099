"""Policies in unit tests."""

import json
from typing import TypeVar

from . import _bindings
from ._base import Policy, instantiate

P = TypeVar("P", bound=Policy)


def create(cls: type[P], /, **params: object) -> P:
    """Makes a policy as a run does. Write the parameters as in a scenario; those left out have their defaults.

    Raises:
        ValueError: A parameter is unknown, missing or wrong.
    """
    from .._describe import nested_classes
    from .._fields import Fields
    from .._source import annotations_of

    fields = Fields("Params", nested_classes(cls, "Params"), annotations_of)
    values = fields.values(_bindings.read_params(json.dumps(fields.declared()), json.dumps(fields.written(params))))
    if fields.validates:
        values.validate()
    policy: P = instantiate(cls, values)
    cls.__init__(policy)
    return policy
