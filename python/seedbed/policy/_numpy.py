"""Lets the functions of `numpy.random` follow the dice of a policy.

They share one generator, so the replicas of a hub would get different draws. The first draw in each call therefore seeds it.
"""

from collections.abc import Callable
from functools import cache
from typing import Any

from .._patching import after_import, set_on_native_class
from . import _bindings

_NO_DRAWS = ("seed", "get_state", "set_state")


@cache
def install() -> None:
    """Must come before the user's imports, which may take the functions by their names."""
    after_import("numpy.random", _patch)


def _patch(numpy_random: Any) -> None:
    shared = numpy_random.mtrand._rand

    def seeding(name: str) -> Callable[..., object]:
        real = getattr(type(shared), name)

        def draw(generator: Any, /, *arguments: object, **options: object) -> object:
            if generator is shared and (seed := _bindings.numpy_seed()) is not None:
                generator.seed(seed)
            return real(generator, *arguments, **options)

        draw.__name__ = name
        return draw

    for name, function in list(vars(numpy_random).items()):
        if getattr(function, "__self__", None) is shared and name not in _NO_DRAWS:
            # SciPy calls the methods of the generator itself.
            set_on_native_class(type(shared), name, seeding(name))
            setattr(numpy_random, name, getattr(shared, name))
