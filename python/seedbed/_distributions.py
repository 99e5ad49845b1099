"""Makes the distributions of the module `random` give the same bits on all platforms.

Python takes `exp`, `log` and `**` from the system's C library, and those libraries round differently. The algorithms stay
the same here, so a generator with a seed keeps its sequence, apart from that rounding.
"""

import math
import random

from ._native import PortableMath

_exp, _log, _pow = PortableMath.exp, PortableMath.log, PortableMath.pow
_standard_gammavariate = random.Random.gammavariate


def install() -> None:
    """Changes all generators of this process. Must come before anybody takes their bound methods."""
    # `random` has its own names for the functions of `math`. It also uses `sqrt`, whose rounding IEEE 754 prescribes.
    for name in ("acos", "cos", "exp", "lgamma", "log", "log2", "sin"):
        setattr(random, f"_{name}", getattr(PortableMath, name))
    # It has computed these at its import.
    vars(random).update(NV_MAGICCONST=4 * _exp(-0.5) / math.sqrt(2), LOG4=_log(4), SG_MAGICCONST=1 + _log(4.5))
    # These three use the operator `**`, which cannot be replaced.
    for method in (gammavariate, paretovariate, weibullvariate):
        setattr(random.Random, method.__name__, method)


def gammavariate(self: random.Random, alpha: float, beta: float) -> float:
    """The gamma distribution with the shape `alpha` and the scale `beta`."""
    if 0 < alpha < 1 and beta > 0:
        return _gamma_of_small_shape(self, alpha) * beta
    return _standard_gammavariate(self, alpha, beta)


def paretovariate(self: random.Random, alpha: float) -> float:
    """The Pareto distribution with the shape `alpha` and the minimum 1."""
    return _pow(1 - self.random(), -1 / alpha)


def weibullvariate(self: random.Random, alpha: float, beta: float) -> float:
    """The Weibull distribution with the scale `alpha` and the shape `beta`."""
    return alpha * _pow(-_log(1 - self.random()), 1 / beta)


def _gamma_of_small_shape(generator: random.Random, shape: float) -> float:
    """Algorithm GS of Ahrens and Dieter (Computing 12, 1974): rejection under a power up to 1, and an exponential tail beyond."""
    envelope_area = (math.e + shape) / math.e
    while True:
        area = envelope_area * generator.random()
        if area <= 1:
            candidate = _pow(area, 1 / shape)
            acceptance = _exp(-candidate)
        else:
            candidate = -_log((envelope_area - area) / shape)
            acceptance = _pow(candidate, shape - 1)
        if generator.random() <= acceptance:
            return candidate
