"""A copy of a policy has the same future as its original, and a policy can be called without a run."""

import ast
import copy
import enum
import heapq
import itertools
import queue
import random
import re
from collections import Counter, OrderedDict, defaultdict, deque
from dataclasses import dataclass
from fractions import Fraction
from functools import partial
from pathlib import Path

import numpy
import pytest
import seedbed
from conftest import REPOSITORY
from seedbed import policy
from seedbed.policy import _state


class Link:
    __slots__ = ("before", "after")


class Colour(enum.Enum):
    RED = 1


@dataclass(frozen=True)
class Key:
    number: int


class Bounded(OrderedDict):
    def __init__(self, room):
        self.room = room


class Learner:
    def __init__(self):
        self.prior = 1
        self.bits = 1 << 20_000
        self.pattern = re.compile("a")
        self.counts = defaultdict(lambda: [self.prior, 1])
        self.nested = defaultdict(partial(defaultdict, float))
        self.rules = [lambda x: x + 1, lambda x: x * 2, numpy.sqrt]
        self.recent = Bounded(3)
        self.window = deque(maxlen=2)
        self.seen = {Key(0), frozenset([Key(1)]), None}
        self.by_key = Counter()
        self.heap = []
        self.entries = {}
        self.serial = itertools.count(5)
        self.table = numpy.zeros((2, 2), dtype="float32")
        self.generators = [random.Random(1), numpy.random.default_rng(1)]
        self.others = [Colour.RED, Fraction(1, 3), b"\xff", bytearray(2), float("inf"), 1 << 70, self.step, range(3)]

    def step(self, number):
        self.prior += 1
        self.counts[number][1] += 1
        self.nested[number % 2][(number, "a")] += 0.1
        self.recent[number % self.recent.room] = policy.Task(id=number, deadline_ns=(1 << 60) + 1)
        self.recent.move_to_end(0)
        self.window.append(self.table.sum())
        self.seen.add(Key(number))
        self.by_key[Key(number % 2)] += 1
        self.entries[number] = [next(self.serial), 0]
        heapq.heappush(self.heap, self.entries[number])
        self.entries[0][1] += 1
        self.table[0] += [generator.random() for generator in self.generators]
        self.others.append(numpy.ones(1, dtype="float32"))
        seen = [self.counts[number], self.recent, self.window, self.by_key, self.heap, self.table, len(self.seen)]
        return repr([*seen, [rule(number) for rule in self.rules]])


def copied(value, names):
    return _state.restore(_state.save(value, names, {}), names, {})


def test_a_copy_goes_on_like_its_original_and_has_the_same_bytes():
    names = _state.Names()
    original = Learner()
    other = Learner()
    for number in range(8):
        other = copied(other, names)
        assert other.step(number) == original.step(number)
        assert _state.save(other, names, {}) == _state.save(original, names, {})


def test_a_long_linked_list_is_copied():
    ring = [Link() for _ in range(3000)]
    for before, after in itertools.pairwise([*ring, ring[0]]):
        before.after = after
        after.before = before
    first = link = copied(ring[0], _state.Names())
    for _ in ring:
        assert link.after.before is link
        link = link.after
    assert link is first is not ring[0]


def arm_of(learner):
    class Arm:
        prior = learner.prior

    return Arm()


@pytest.mark.parametrize(
    ("make", "words"),
    [
        (lambda it: (x for x in it.heap), "generator"),
        (lambda it: it.table[0], "shares its memory"),
        (lambda it: queue.PriorityQueue(), "heapq"),
        (arm_of, "`Arm` is defined in a function"),
    ],
)
def test_what_cannot_be_copied_is_named(make, words):
    learner = Learner()
    learner.culprit = {"deep": [make(learner)]}
    with pytest.raises(TypeError, match=f"`self.culprit` of `Learner` cannot be copied: .*{words}"):
        copied(learner, _state.Names())


def test_only_a_use_of_the_order_of_a_copied_set_warns(monkeypatch):
    warnings = []
    monkeypatch.setattr(seedbed._native, "warn", warnings.append)
    seen = copied({1, 2}, _state.Names())
    assert 1 in seen and sorted(seen) == [1, 2] and not warnings
    next(iter(seen))
    assert "uses the order of a set" in warnings[0]


class Patient(policy.NodePolicy):
    class Params:
        patience: seedbed.Duration = "1s"

    waits = seedbed.Counter()

    def choose(self, cx, task, workers):
        if cx.now < task.submitted + self.params.patience:
            self.waits.add()
            return policy.Wait(self.params.patience)
        return cx.random.choice(workers)


def test_a_unit_test_has_parameters_dice_and_metrics():
    mine = policy.create(Patient, patience="250ms")
    workers = [policy.Worker(id=number) for number in range(100)]
    cx = policy.Context()
    assert mine.choose(cx, policy.Task(), workers) == policy.Wait(0.25)
    assert cx.metrics == {"waits": 1}

    def choices(seed):
        cx = policy.Context(seed, now=1)
        return {mine.choose(cx, policy.Task(), workers).id for _ in range(5)}

    assert choices(1) == choices(1) != choices(2)
    assert len(choices(1)) > 1
    with pytest.raises(ValueError, match="patiense"):
        policy.create(Patient, patiense=1)


def test_records_are_read_only_values():
    worker = policy.Worker(id=3, backlog=1.5, tags=["gpu"])
    assert worker.backlog_ns == 1_500_000_000
    assert policy.Worker(id=2) < worker == copy.deepcopy(worker) != 3
    with pytest.raises(AttributeError):
        worker.load = 0
    with pytest.raises(TypeError, match=r"use a field such as `\.id`"):
        hash(worker)
    with pytest.raises(TypeError, match="no field `lode`"):
        policy.Worker(lode=1)


def test_the_stub_has_the_members_of_the_native_classes():
    stub = ast.parse(Path(policy.__file__).with_name("_bindings.pyi").read_text())
    for cls in (it for it in stub.body if isinstance(it, ast.ClassDef)):
        declared = {it.target.id if isinstance(it, ast.AnnAssign) else getattr(it, "name", "_") for it in cls.body}
        assert {name for name in declared ^ set(dir(getattr(policy, cls.name))) if not name.startswith("_")} == set()


def test_a_plan_refuses_wrong_positions_with_exceptions():
    workflow = policy.Workflow([policy.Task(), policy.Task(work=2)], [(0, 1, 0)], [policy.Worker(speed=2)])
    plan = policy.Plan(workflow)
    with pytest.raises(ValueError, match="not ready"):
        plan.place(1, 0)
    with pytest.raises(IndexError, match="no core 1"):
        workflow.cost(0, 1)
    plan.place(0, 0)
    assert plan.copy().place(1, 0).finish == 1.5
    assert plan.ready() == [1]


def test_the_unit_test_of_the_manual_passes():
    names = {"__name__": __name__}
    for code in re.findall(r"```python\n(.*?)```", (REPOSITORY / "docs/policies/python.md").read_text(), re.DOTALL):
        exec(code, names)
    names["test_it_avoids_a_slow_worker"]()
