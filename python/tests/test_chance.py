"""Random draws follow the run's seed, or a warning says that they do not."""

import seedbed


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
