"""Nodes whose state, and so the digest, would show the mathematics or the time zone of the system."""

import datetime
import time
from collections.abc import Sequence

import seedbed

# C libraries differ in about one result of a thousand.
ROUNDS = 20


class Ambient(seedbed.Node):
    def on_start(self, cx: seedbed.Context, log: Sequence[object]) -> None:
        dice = cx.random
        self.draws = [
            (
                dice.betavariate(2, 3),
                dice.expovariate(2),
                dice.gammavariate(0.5, 1),
                dice.gauss(0, 1),
                dice.lognormvariate(0, 1),
                dice.normalvariate(0, 1),
                dice.paretovariate(1.5),
                dice.triangular(0, 1),
                dice.vonmisesvariate(1, 2),
                dice.weibullvariate(1, 1.5),
            )
            for _ in range(ROUNDS)
        ]
        now = datetime.datetime.now()
        self.dates = [now.isoformat(), now.astimezone().isoformat(), datetime.datetime.fromtimestamp(1e9).isoformat()]
        self.clocks = [time.localtime().tm_hour, time.strftime("%H:%M"), time.ctime(), time.timezone]
        self.seconds = [now.timestamp(), time.mktime(time.localtime())]
