"""The random generators that the user's code makes, and those of NumPy: they follow the run's seed, or give a warning."""

# To tell a drawn seed from a constant one, `run` does one more run at each point whose first run seeds a generator.

import os
import random
import sys
from collections.abc import Callable, Iterable
from typing import Any
from weakref import WeakKeyDictionary

from . import _native
from ._dice import RANDOM, WITHOUT_DICE, DiceRandom
from ._patching import set_on_native_class
from ._paths import calling_line, is_importing_library
from .policy._bindings import numpy_seed

_SEED_BITS = 128
_ADVICE = "make it without a seed, or use `cx.random`"

# The seed of the run that is under way. None during an import.
_run_seed: int | None = None
# Whether that run warns of generators with a constant seed.
_watches_seeds = True
# The generators without a seed of the user's, with the one that they have got. Those of NumPy are known by that alone.
_unseeded: WeakKeyDictionary[random.Random, int] = WeakKeyDictionary()
_entropies: set[int] = set()
# The lines at which the present import has made such generators, by their seeds.
_made_at_import: dict[object, str] = {}
# The state of NumPy's global generator after it was last seeded.
_numpy_start: object = None


def begin_import() -> None:
    """The top level of a file must make the same draws in all processes."""
    global _run_seed
    _run_seed = None
    _made_at_import.clear()
    WITHOUT_DICE.seed(0)
    WITHOUT_DICE.is_importing = True
    _seed_numpy()


def end_import(file: str) -> dict[object, str]:
    """Returns the lines that have made generators without a seed, by the seeds that these have got."""
    WITHOUT_DICE.is_importing = False
    if _numpy_start is not None and _numpy_start != state_of(_numpy_global()):
        WITHOUT_DICE.warn_of_draw_at_import(file)
    return dict(_made_at_import)


def begin_run(seed: int) -> None:
    global _run_seed, _watches_seeds
    _run_seed = seed
    _watches_seeds = True
    WITHOUT_DICE.seed(seed)
    _seed_numpy()


def allow_fixed_seeds() -> None:
    """For the rest of the present run."""
    global _watches_seeds
    _watches_seeds = False


def _numpy_global() -> Any:
    return sys.modules["numpy.random"].mtrand._rand


def _seed_numpy() -> None:
    if _numpy_start is not None:
        _numpy_global().seed(divmod(_run_seed or 0, 1 << 32))


def is_generator(value: object) -> bool:
    """Whether this is a generator with a state."""
    if isinstance(value, random.Random):
        return not isinstance(value, DiceRandom | random.SystemRandom)
    numpy = sys.modules.get("numpy.random")
    return numpy is not None and isinstance(value, numpy.Generator | numpy.RandomState | numpy.BitGenerator)


def _bit_generator(generator: Any) -> Any:
    return getattr(generator, "_bit_generator", generator)


def state_of(generator: Any) -> object:
    """Changes with each draw."""
    if isinstance(generator, random.Random):
        return generator.getstate()
    import pickle

    return pickle.dumps(_bit_generator(generator).state)


def is_global(generator: object) -> bool:
    """Whether this is the generator behind the functions of `numpy.random`."""
    return "numpy.random" in sys.modules and generator is _numpy_global()


def is_unseeded(generator: Any) -> bool:
    if isinstance(generator, random.Random):
        return generator in _unseeded
    entropy = getattr(_bit_generator(generator)._seed_seq, "entropy", None)
    return isinstance(entropy, int) and entropy in _entropies


def lines_with_early_draws(made_at_import: dict[object, str], unseeded: Iterable[Any]) -> list[str]:
    """A new seed comes too late for what the import has drawn, and cannot reach a generator that no global holds."""
    untouched = set()
    for generator in unseeded:
        if isinstance(generator, random.Random):
            seed = _unseeded[generator]
            fresh = random.Random(seed)
        else:
            bits = _bit_generator(generator)
            seed = bits._seed_seq.entropy
            fresh = type(bits)(bits._seed_seq)
        if state_of(generator) == state_of(fresh):
            untouched.add(seed)
    return [line for seed, line in made_at_import.items() if seed not in untouched]


def warn_of_early_draws(line: str) -> None:
    _native.warn(
        f"draws from the generator that {line} makes at its import ignore the run's seed: make it in a handler or a probe. "
        "If all runs should have the same ones, give it a seed"
    )


def reseed(generator: Any, number: int) -> None:
    """Gives the generator with this number a sequence of its own for the present run."""
    if isinstance(generator, random.Random):
        generator.seed(f"{_run_seed} {number}")
        return
    # A new state alone would leave `spawn` with the old seed.
    _bit_generator(generator).__init__([number, _run_seed])
    if hasattr(generator, "set_state"):
        # This drops the normal variate that a `RandomState` keeps for its next caller.
        generator.set_state(_bit_generator(generator).state)


def warn_of_fixed_seed(place: str) -> None:
    _native.warn(
        f"the generator in {place} ignores the run's seed, so all runs make the same draws: "
        "make it in `on_start` without a seed, or use `cx.random`"
    )


def _note_seed(seed: object) -> None:
    """The seed may itself be a draw. Only a second run can tell, so the runner decides on the warning."""
    line = calling_line() if _run_seed is not None and _watches_seeds else None
    if line is not None:
        warning = f"the generator that {line} seeds ignores the run's seed, so all runs make the same draws: {_ADVICE}"
        _native.note_seed(warning, hash(seed if isinstance(seed, int | float | str | bytes) else repr(seed)))


def _new_seed(bits: int) -> int:
    """To make a generator is not a draw of which an import should warn."""
    if _native.has_dice():
        return RANDOM.getrandbits(bits)
    seed = random.Random.getrandbits(WITHOUT_DICE, bits)
    line = calling_line() if _run_seed is None else None
    # A saved class makes generators only to give them their pickled states.
    if line is not None and os.path.join(".seedbed", "python", "") not in line:
        _made_at_import[seed] = line
    return seed


def seed_method(real: Callable[..., None]) -> Callable[..., None]:
    """The replacement of `random.Random.seed`."""

    def seed(self: random.Random, a: object = None, version: int = 2) -> None:
        # Other users of unseeded generators, such as `tempfile`, must stay unpredictable.
        caller = sys._getframe(1)
        while caller.f_back is not None and caller.f_globals is vars(random):
            caller = caller.f_back
        if self is not WITHOUT_DICE and caller.f_globals.get("__name__") not in sys.stdlib_module_names:
            if a is not None:
                _made_at_import.pop(_unseeded.pop(self, None), None)
                _note_seed(a)
            elif is_importing_library():
                # A library is imported once in each process, so it must not take draws from the run in which that happens.
                a = 0
            else:
                a = _unseeded[self] = _new_seed(_SEED_BITS)
        real(self, a, version)

    return seed


def setstate_method(real: Callable[..., None]) -> Callable[..., None]:
    """The replacement of `random.Random.setstate`, by which a copy of a generator gets its sequence."""

    def setstate(self: random.Random, state: tuple[Any, ...]) -> None:
        real(self, state)
        _note_seed(hash(state[1]))

    return setstate


def patch_numpy(numpy_random: Any) -> None:
    """NumPy's generators are native code. These are the three functions through which all of them get their seeds."""
    global _numpy_start
    module = numpy_random.bit_generator
    _numpy_start = state_of(_numpy_global())
    try:
        hooks = _NumpyHooks(module.randbits, module._coerce_to_uint32_array, numpy_random.MT19937._legacy_seeding)
    except AttributeError:
        _native.warn("with this version of NumPy, only the functions of `numpy.random` are sure to follow the run's seed")
    else:
        module.randbits = hooks.entropy
        module._coerce_to_uint32_array = hooks.words
        set_on_native_class(numpy_random.MT19937, "_legacy_seeding", lambda bits, seed: hooks.seed_legacy(bits, seed))
    _seed_numpy()


class _NumpyHooks:
    def __init__(self, entropy: Callable[[int], int], words: Callable[..., Any], seed_legacy: Callable[[Any, Any], None]) -> None:
        self._entropy = entropy
        self._words = words
        self._seed_legacy = seed_legacy
        self._last_entropy: int | None = None
        self._is_nested = False
        self._expects_spawn_key = False

    def entropy(self, bits: int) -> int:
        """For a generator without a seed. In a step, the real function already uses the dice."""
        if is_importing_library():
            self._last_entropy = 0
        elif _native.has_dice():
            self._last_entropy = self._entropy(bits)
        else:
            self._last_entropy = _new_seed(bits)
            if _run_seed is None:
                _entropies.add(self._last_entropy)
        return self._last_entropy

    def words(self, seed: object, *arguments: object, **options: object) -> Any:
        """A `SeedSequence` calls this for its seed, and then for the tuple of its spawn key. It calls itself for each item."""
        if self._is_nested:
            return self._words(seed, *arguments, **options)
        is_spawn_key = self._expects_spawn_key and isinstance(seed, tuple)
        self._expects_spawn_key = not is_spawn_key
        if not is_spawn_key and seed is not self._last_entropy:
            _note_seed(seed)
        self._is_nested = True
        try:
            return self._words(seed, *arguments, **options)
        finally:
            self._is_nested = False

    def seed_legacy(self, bit_generator: Any, seed: object) -> None:
        """For `numpy.random.seed` and `RandomState`."""
        global _numpy_start
        # `RandomState(7)` first makes a generator without a seed.
        if getattr(bit_generator._seed_seq, "entropy", None) is self._last_entropy:
            _made_at_import.pop(self._last_entropy, None)
        self._seed_legacy(bit_generator, seed)
        if bit_generator is _bit_generator(_numpy_global()) and calling_line() is not None:
            # In a policy, this takes the turn of the call's first draw, which would replace the user's seed.
            numpy_seed()
        if seed is not None:
            _note_seed(seed)
        if _run_seed is None and bit_generator is _bit_generator(_numpy_global()):
            _numpy_start = state_of(bit_generator)
