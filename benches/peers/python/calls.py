"""100 clients call 100 servers with a timeout, in two styles. Thinking and serving take exponential times."""

import random
from dataclasses import dataclass
from typing import Literal

import seedbed

SERVERS = 100
THINK_RATE = 10
SERVICE_RATE = 50
TIMEOUT = 1.0


@dataclass
class Request:
    id: int
    key: str


@dataclass
class Response:
    id: int
    value: int


class Measured(seedbed.Node):
    response_s = seedbed.Number("mean response time", lambda view: sum(n.waited for n in view) / sum(n.answers for n in view))

    def __init__(self) -> None:
        self.answers = 0
        self.waited = 0.0


class Tasks(Measured):
    async def on_start(self, cx: seedbed.Context, log: list[object]) -> None:
        while cx.me >= SERVERS:
            await cx.sleep(random.expovariate(THINK_RATE))
            began = cx.now
            try:
                await cx.call(random.randrange(SERVERS), Request(self.answers, "k"), TIMEOUT)
            except TimeoutError:
                continue
            self.answers += 1
            self.waited += cx.now - began

    async def on_message(self, cx: seedbed.Context, sender: int, message: Request) -> Response:
        await cx.sleep(random.expovariate(SERVICE_RATE))
        return Response(message.id, 1)


class Callbacks(Measured):
    def on_start(self, cx: seedbed.Context, log: list[object]) -> None:
        if cx.me >= SERVERS:
            cx.set("think", random.expovariate(THINK_RATE))

    def on_timer(self, cx: seedbed.Context, name: Literal["think"] | tuple[int, int]) -> None:
        if name == "think":
            self.began = cx.now
            cx.send(random.randrange(SERVERS), Request(self.answers, "k"))
            cx.set("think", TIMEOUT)
        else:
            client, request = name
            cx.send(client, Response(request, 1))

    def on_message(self, cx: seedbed.Context, sender: int, message: Request | Response) -> None:
        if cx.me < SERVERS:
            cx.set((sender, message.id), random.expovariate(SERVICE_RATE))
        else:
            self.answers += 1
            self.waited += cx.now - self.began
            cx.set("think", random.expovariate(THINK_RATE))
