"""What a notebook changes between its imports and its runs, and between two runs."""

import importlib
import sys

import pytest
import seedbed
from seedbed._classes import name_of

SETTINGS = """
    import dataclasses
    import enum
    import math
    import random

    import numpy as np

    @dataclasses.dataclass
    class Config:
        alpha: float = 1.0

    class Colour(enum.IntEnum):
        RED = 1

        def __new__(cls, value):
            return int.__new__(cls, value)

    ALPHA = 1.0
    IS_VOWEL = frozenset("aeiou").__contains__
    BIAS = -ALPHA / 3
    ROOT = math.sqrt(2)
    LOW, HIGH = 1, 9
    LIMIT = 5
    NOTHING = float("nan")
    WEIGHTS = [1, 2]
    OPTIONS = dict(depth=2)
    CONFIG = Config()
    TABLE = np.array([[1, 2], [3, 4]])

    # The file changes these itself.
    REGISTRY = {}
    REGISTRY["one"] = 1
    ORDER = list(range(50))
    random.shuffle(ORDER)
    DRAWN = random.random()
    LEVEL = 1

    def score():
        return ALPHA
"""
HELPER = """
    import seedbed
    import thesis_settings
    from thesis_settings import LIMIT

    thesis_settings.LEVEL = 2

    def limit():
        return LIMIT

    class InFile(seedbed.Node):
        pass
"""


@pytest.fixture
def modules(folder, monkeypatch):
    """The modules `settings` and `helper`, freshly imported."""
    folder.write("thesis_settings.py", SETTINGS)
    folder.write("thesis_helper.py", HELPER)
    monkeypatch.syspath_prepend(folder.path)
    yield {name: importlib.import_module(f"thesis_{name}") for name in ("settings", "helper")}
    del sys.modules["thesis_settings"], sys.modules["thesis_helper"]


def classes(settings, helper):
    """Classes that reach the settings in different ways."""
    limit = helper.limit

    class ByModule(seedbed.Node):
        def on_start(self, cx, log):
            print(helper.limit(), settings.ALPHA)

    class ByFunction(seedbed.Node):
        def on_start(self, cx, log):
            print(limit())

    class ByImport(seedbed.Node):
        def on_start(self, cx, log):
            import thesis_helper

            print(thesis_helper.limit())

    class ByBase(helper.InFile):
        pass

    return [ByModule, ByFunction, ByImport, ByBase, helper.InFile]


def refused_for(cls):
    try:
        name_of(cls)
    except seedbed.SeedbedError as error:
        return [str(error).split("`")[1]]
    return []


@pytest.mark.parametrize(
    ("change", "names"),
    [
        ("pass", []),
        ("settings.ALPHA = 7.0", ["ALPHA"]),
        ("settings.ALPHA = None", ["ALPHA"]),
        ("settings.BIAS = 0", ["BIAS"]),
        ("settings.ROOT = 0", ["ROOT"]),
        ("settings.HIGH = 0", ["HIGH"]),
        ("settings.WEIGHTS.append(3)", ["WEIGHTS"]),
        ("settings.OPTIONS['depth'] = 3", ["OPTIONS"]),
        ("settings.CONFIG.alpha = 2.0", ["CONFIG"]),
        ("settings.TABLE[0, 0] = 0", ["TABLE"]),
        ("settings.score = lambda: 0", ["score"]),
        ("helper.LIMIT = 6", ["LIMIT"]),
    ],
)
def test_a_change_in_any_module_that_a_class_reaches_is_refused(modules, change, names):
    exec(change, dict(modules))
    for cls in classes(**modules):
        assert refused_for(cls) == names, cls


def test_a_change_in_a_module_that_a_class_does_not_reach_is_no_warning(modules):
    class Apart(seedbed.Node):
        pass

    modules["settings"].ALPHA = 7.0
    assert refused_for(Apart) == []


def test_an_experiment_resumes_whatever_was_imported_or_cached_in_between(folder):
    folder.script("""
        import copy
        import sys
        import xml.dom.minidom

        import numpy as np

        class Weights:
            scale = 2

        WEIGHTS = Weights()

        class Mine(seedbed.Node):
            drawn = seedbed.Samples("a random number")

            def on_start(self, cx, log):
                assert xml.dom.minidom.parseString("<a/>")
                self.drawn.add(WEIGHTS.scale * np.polynomial.polynomial.polyval(1, [1, 2]))

        def run(seeds):
            return seedbed.run({"cluster.nodes": 1, "run.duration": "1s"}, protocol=Mine, seeds=seeds, jobs=1, out="first")

        sys.path.append("lib")
        assert "numpy.polynomial" not in sys.modules
        run(1)
        import numpy.polynomial
        copy.copy(WEIGHTS), Weights.__annotations__
        sys.path.append("lib")
        results = run(2)
        assert results.holds and [float(row["drawn.mean"]) for row in results.rows("runs")] == [6, 6]
    """)
