"""Each `[[class]]` can run its own Python class."""

import pytest

SERVER = """
from dataclasses import dataclass

@dataclass
class Order:
    amount: int

class Mine(seedbed.Node):
    class Params:
        amount: int = 100

    sold = seedbed.Counter()

    def on_message(self, cx, sender, message):
        assert type(message) is Order and message.amount < self.params.amount
        self.sold.add(message.amount)
"""
CUSTOMER = """
import seedbed
from mine import Order

class Customer(seedbed.Node):
    roles = ["buyer"]
    role = "buyer"
    ordered = seedbed.Counter()

    class Params:
        amount: int = 1
        orders: int = 1

    def on_start(self, cx, log):
        for _ in range(self.params.orders):
            self.ordered.add(1)
            cx.send(0, Order(self.params.amount))
"""
CLASSES = """
params.orders = 2
class = [
    { name = "shop", count = 1 },
    { name = "small", count = 1, protocol = "customer.py:Customer" },
    { name = "large", protocol = "customer.py:Customer", params.amount = 10 },
]
"""


@pytest.fixture
def shop(folder):
    folder.protocol(SERVER, CLASSES)
    folder.write("customer.py", CUSTOMER)
    return folder


def test_classes_share_their_messages_and_keep_their_own_parameters(shop):
    run = shop.run("--no-report").rows("runs")[0]
    assert (run["ordered"], run["sold"]) == ("4", "22")


def test_a_shrunk_scenario_finds_the_file_of_each_class(shop):
    shop.seedbed("hunt", "mine.toml", "--runs", 3, "--jobs", 1, "--set", "class.large.params.amount=500", code=1)
    [found] = (shop.path / "found").glob("*.toml")
    assert 'protocol = "../customer.py:Customer"' in found.read_text()
    assert "AssertionError" in shop.seedbed("replay", found, "--seed", 0, code=1)


def test_a_class_never_gets_the_module_of_another_folder(shop):
    shop.write("prices.py", "PRICE = 1")
    shop.write("abroad/prices.py", "PRICE = 2")
    shop.write("abroad/tourist.py", f"import prices{CUSTOMER}")
    refusal = shop.seedbed("check", "mine.toml", "--set", "class.large.protocol=abroad/tourist.py:Customer", code=2)
    assert "abroad/prices.py and prices.py would both be the module `prices`" in refusal


def test_classes_from_a_notebook_share_their_messages_and_label_a_sweep(folder):
    folder.write("idle.py", "import seedbed\nclass Idle(seedbed.Node): ...")
    script = """
def ordering(amount):
    class Customer(seedbed.Node):
        def on_start(self, cx, log):
            cx.send(0, Order(amount))
    return Customer

scenario = {
    "cluster.nodes": 3,
    "run": {"duration": "1s", "seeds": 1},
    "class": [{"name": name, "count": 1} for name in ("shop", "buyers", "others")],
    "sweep": {"key": "class.buyers.protocol", "values": [ordering(7), ordering(8)]},
}
results = seedbed.run(scenario, protocol=Mine, set={"class.others.protocol": "idle.py:Idle"}, jobs=1, report=False)
assert [(run["class.buyers.protocol"], run["sold"]) for run in results.rows("runs")] == [("Customer 1", "7"), ("Customer 2", "8")]
"""
    folder.script(SERVER + script)


def test_what_would_have_no_effect_is_refused(shop):
    assert "unknown key `orders`" in shop.seedbed("check", "mine.toml", "--set", "class.shop.params.orders=3", code=2)
    assert "only if that of the scenario" in shop.seedbed("check", "mine.toml", "--set", "protocol=raft", code=2)
    for line, refusal in [("bears = ['crash']", "would have no effect"), ("sold = seedbed.Samples()", "`sold` differently")]:
        shop.write("customer.py", f"{CUSTOMER}\n    {line}\n")
        assert refusal in shop.seedbed("check", "mine.toml", code=2)
