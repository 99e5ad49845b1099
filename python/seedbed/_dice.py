"""The random draws of a step, in two forms: as Rust's `Dice` has them, and as the module `random` has them."""

import random
from collections.abc import MutableSequence
from typing import Any, Self

from . import _native
from ._paths import calling_line

_WORD_BITS = 64
_below, _fraction = _native.Dice.below, _native.Dice.fraction


class Dice(_native.Dice):
    """The random draws of the step that is under way. Each depends on the seed, the node, its life and the step alone."""

    __slots__ = ()

    def chance(self, probability: float) -> bool:
        """Returns True with this probability."""
        return self.fraction() < probability

    def shuffle(self, items: MutableSequence[Any]) -> None:
        """Puts the items into a random order."""
        RANDOM.shuffle(items)

    def secret(self, length: int = 32) -> bytes:
        """Draws bytes that are fit for keys and tokens."""
        words = (self._secret_bits().to_bytes(_WORD_BITS // 8, "little") for _ in range(0, 8 * length, _WORD_BITS))
        return b"".join(words)[:length]

    def __deepcopy__(self, memo: dict[int, object]) -> Self:
        return self


class _WithoutDice(random.Random):
    """For code that has no dice, such as a probe or the top level of a module. Each import and each run seeds it again."""

    is_importing = False

    def random(self) -> float:
        self._note_draw()
        return super().random()

    def getrandbits(self, count: int, /) -> int:
        self._note_draw()
        return super().getrandbits(count)

    def _note_draw(self) -> None:
        if self.is_importing and (line := calling_line()) is not None:
            # One warning will do, and a large graph takes millions of draws.
            self.is_importing = False
            self.warn_of_draw_at_import(line)

    @staticmethod
    def warn_of_draw_at_import(place: str) -> None:
        _native.warn(
            f"{place} draws random numbers when it is imported, which ignore the run's seed: draw them in a handler or a probe. "
            "If all runs should have the same ones, use a generator with a seed"
        )


WITHOUT_DICE = _WithoutDice(0)


class DiceRandom(random.Random):
    """A generator without a state of its own: its draws are those of the step that is under way."""

    # The native function leaves unusual arguments to the usual method.
    randrange = staticmethod(_native.randrange)
    _any_range = random.Random.randrange

    def __init__(self) -> None:
        pass

    def random(self) -> float:
        try:
            return _fraction()
        except RuntimeError:
            return WITHOUT_DICE.random()

    def _randbelow(self, bound: int) -> int:
        """All methods for whole numbers call this."""
        try:
            return _below(bound)
        except RuntimeError:
            return WITHOUT_DICE.randrange(bound)
        except OverflowError:
            # With this many further bits, no number is measurably more likely than another.
            return self.getrandbits(bound.bit_length() + _WORD_BITS) % bound

    def getrandbits(self, count: int, /) -> int:
        if count <= 0 or not _native.has_dice():
            return WITHOUT_DICE.getrandbits(count)
        bits = 0
        for _ in range(0, count, _WORD_BITS):
            bits = bits << _WORD_BITS | DICE._bits()
        return bits >> -count % _WORD_BITS

    def gauss(self, mu: float = 0.0, sigma: float = 1.0) -> float:
        # The usual method keeps every second draw for the next caller, which may be another node.
        return self.normalvariate(mu, sigma)

    def seed(self, a: Any = None, version: int = 2) -> None:
        if _native.has_dice():
            _native.warn("`random.seed` has no effect in a node: for a sequence of your own, use `random.Random(seed)`")
        else:
            if _native.clock(False) is not None:
                _native.warn("after `random.seed`, the draws of a probe ignore the run's seed")
            WITHOUT_DICE.seed(0 if a is None else a, version)

    def getstate(self) -> tuple[Any, ...]:
        return WITHOUT_DICE.getstate()

    def setstate(self, state: tuple[Any, ...]) -> None:
        WITHOUT_DICE.setstate(state)

    def __reduce__(self) -> str:
        """Copies and pickles refer to the one object."""
        return "RANDOM"


DICE = Dice()
RANDOM = DiceRandom()
