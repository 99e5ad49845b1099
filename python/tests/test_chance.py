"""Random draws follow the run's seed, or a warning says that they do not."""

import random

import pytest
import seedbed
from conftest import printed


def drawing(top, draws):
    """A protocol with one metric for each expression."""
    metrics = "".join(f"    x{index} = seedbed.Number()\n" for index in range(len(draws)))
    steps = "".join(f"        self.x{index}.set({draw})\n" for index, draw in enumerate(draws))
    return "\n".join([*top, f"class Mine(seedbed.Node):\n{metrics}    def on_start(self, cx, log):\n{steps}"])


def same_in_both_runs(results, draws):
    first, second = results.rows("runs")
    return [draw for index, draw in enumerate(draws) if first[f"x{index}"] == second[f"x{index}"]]


def test_generators_without_a_constant_seed_follow_the_run(folder):
    top = [
        "import random, networkx",
        "from networkx import shortest_path",
        "from numpy.random import RandomState, default_rng, exponential",
        "OWN, NEW, OLD, DRAW = random.Random(), {'nested': default_rng()}, RandomState(), random.Random().random",
        "GRAPH = networkx.gnp_random_graph(5, 0.9, seed=1)",
    ]
    draws = [
        "OWN.random()",
        "NEW['nested'].random()",
        "NEW['nested'].spawn(1)[0].random()",
        "OLD.normal()",
        "DRAW()",
        "exponential()",
        "default_rng().random()",
        "default_rng([cx.me, cx.dice.below(10**6)]).random()",
        "random.Random(cx.dice.below(10**6)).random()",
        "hash(tuple(networkx.erdos_renyi_graph(9, 0.5).edges))",
        "random.random() + GRAPH.degree[0] + len(GRAPH.edges) + len(shortest_path(GRAPH, 0))",
    ]
    folder.protocol(drawing(top, draws))
    results = folder.run()
    assert same_in_both_runs(results, draws) == []
    assert results.warnings == []
    # The second run was not the first one of its process.
    assert f"digest {results.rows('runs')[1]['digest']}" in folder.seedbed("replay", "mine.toml", "--seed", 1)


def test_each_generator_that_ignores_the_seed_is_named(folder):
    top = [
        "import random, numpy",
        "OWN, NEW, UNUSED = random.Random(1), numpy.random.default_rng(1), numpy.random.RandomState(2)",
        "EARLY = random.random() + numpy.random.random() + numpy.random.default_rng().random()",
    ]
    draws = [
        "random.Random(cx.me).random()",
        "numpy.random.default_rng((7, cx.me)).random()",
        "numpy.random.RandomState(7).random()",
        "numpy.random.seed(7) or numpy.random.random()",
        "OWN.random() + NEW.random() + EARLY",
    ]
    folder.protocol(drawing(top, draws))
    results = folder.run()
    assert same_in_both_runs(results, draws) == draws
    places = [
        "mine.py:4 draws",
        "mine.py draws",
        "mine.py:4 makes",
        "`OWN`",
        "`NEW`",
        *(f"mine.py:{line} seeds" for line in range(12, 16)),
    ]
    for place, warning in zip(places, results.warnings, strict=True):
        assert place in warning
    assert "all runs make the same draws" in results.report.read_text()


def test_numpy_may_be_imported_in_a_step(folder):
    draws = ["__import__('numpy').random.random()", "cx.random.random()"]
    folder.protocol(drawing([], draws))
    assert same_in_both_runs(folder.run(), draws) == []


def test_a_class_from_a_script_leaves_the_generators_of_its_caller_behind(folder):
    draws = ["exponential()", "gauss()"]
    source = drawing(["from numpy.random import exponential", "from random import gauss"], draws)
    folder.script(f"{source}seedbed.run({{}}, protocol=Mine, seeds=2, jobs=1, out='out')")
    results = seedbed.load("out")
    assert same_in_both_runs(results, draws) == []
    assert results.warnings == []


def test_distributions_keep_the_sequences_of_the_standard_library(folder):
    calls = [
        ("betavariate", [0.5, 2]),
        ("expovariate", [3]),
        *(("gammavariate", [shape, 2]) for shape in (0.1, 0.9, 1, 7)),
        ("gauss", [1, 2]),
        ("lognormvariate", [0, 1]),
        ("normalvariate", [1, 2]),
        ("paretovariate", [1.5]),
        ("vonmisesvariate", [1, 2]),
        ("weibullvariate", [2, 0.7]),
    ]
    if hasattr(random, "binomialvariate"):
        calls += [("binomialvariate", [20, 0.1]), ("binomialvariate", [1000, 0.4])]
    source = f"""
    import random
    class Mine(seedbed.Node):
        def on_start(self, cx, log):
            generator = random.Random(1)
            for name, arguments in {calls}:
                print(sum(getattr(generator, name)(*arguments) for _ in range(200)))
    """
    folder.protocol(source, nodes=1)
    generator = random.Random(1)
    expected = [sum(getattr(generator, name)(*arguments) for _ in range(200)) for name, arguments in calls]
    assert list(map(float, printed(folder.log()))) == pytest.approx(expected, rel=1e-12)


def test_no_distribution_uses_the_rounding_of_the_system(folder):
    source = """
    import dis, random
    EXACT = {"ceil", "fabs", "floor", "isfinite", "sqrt"}
    class Mine(seedbed.Node):
        def on_start(self, cx, log):
            print({it.__name__ for it in vars(random).values() if getattr(it, "__module__", None) == "math"} - EXACT)
            names = [name for name in random.__all__ if name.endswith("variate")]
            methods = [getattr(source, name) for source in (random, cx.random, random.Random()) for name in names]
            print([method for method in methods if any(it.argrepr == "**" for it in dis.get_instructions(method))])
            try:
                cx.random.lognormvariate(1000, 1)
            except OverflowError:
                print("overflow")
    """
    folder.protocol(source, nodes=1)
    assert printed(folder.log()) == ["set()", "[]", "overflow"]
