"""A check holds only if it has counted a case."""

import pytest

AT_COMMANDS = """
class Mine(seedbed.Node):
    asked = seedbed.Check(counted={counted})
    def on_command(self, cx, id, command):
        self.asked.require(True)
"""


def test_a_check_that_need_not_count_passes_without_having_held(folder):
    folder.protocol(AT_COMMANDS.format(counted=False), "strict = true")
    assert list(map(str, folder.run().verdicts)) == ["– asked: no case counted in 2 runs"]
    assert "no case counted: asked" in folder.seedbed("hunt", "mine.toml", "--runs", 2, "--jobs", 1)


def test_strict_mode_fails_if_nothing_was_exercised(folder):
    folder.protocol(AT_COMMANDS.format(counted=True), "strict = true")
    assert [(it.check, it.outcome) for it in folder.run(code=1).verdicts] == [("asked", "not exercised"), ("strict", "violated")]
    folder.seedbed("hunt", "mine.toml", "--runs", 2, "--jobs", 1, code=1)


def test_cases_of_the_probe_and_of_crashed_nodes_count(folder):
    source = """
    class Mine(seedbed.Node):
        of_node = seedbed.Check(counted=True)
        of_probe = seedbed.Check(counted=True)
        unused = seedbed.Check(counted=True)
        def on_start(self, cx, log):
            self.of_node.require(True)
        class Probe(seedbed.Probe):
            def on_end(self, view):
                Mine.of_probe.require(True)
    """
    folder.protocol(source, 'strict = true\nfault = [{ kind = "crash", target = "all", at = "100ms" }]')
    assert {it.check: it.outcome for it in folder.run().verdicts} == {
        "of-node": "held",
        "of-probe": "held",
        "unused": "not exercised",
    }


@pytest.mark.parametrize(("key", "line"), [("0", "✓ agreement"), ("cx.me", "not exercised: agreement")])
def test_agreement_needs_two_claims_of_one_key(folder, key, line):
    source = f"""
    class Mine(seedbed.Node):
        ready_checks = ["agreement"]
        def on_start(self, cx, log):
            cx.agree("value", {key}, 1)
    """
    folder.protocol(source)
    assert line in folder.log()


def test_swapped_arguments_of_require_are_an_error(folder):
    folder.protocol(
        "class Mine(seedbed.Node):\n    ok = seedbed.Check()\n    def on_start(self, cx, log): self.ok.require('why', False)"
    )
    assert "swap the arguments" in folder.log(code=1)
