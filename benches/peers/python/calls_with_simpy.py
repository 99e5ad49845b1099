"""The model of calls.py in SimPy, with a store for each node. Takes simulated seconds; prints messages and mean response time."""

import random
import sys
from dataclasses import dataclass

import simpy
from simpy.events import ProcessGenerator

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


env = simpy.Environment()
inboxes = [simpy.Store(env) for _ in range(2 * SERVERS)]
answers = 0
waited = 0.0


def deliver(sender: int, receiver: int, message: Request | Response) -> ProcessGenerator:
    yield env.timeout(random.uniform(0.005, 0.015))
    inboxes[receiver].put((sender, message))


def serve(me: int, sender: int, request: Request) -> ProcessGenerator:
    yield env.timeout(random.expovariate(SERVICE_RATE))
    env.process(deliver(me, sender, Response(request.id, 1)))


def server(me: int) -> ProcessGenerator:
    while True:
        sender, request = yield inboxes[me].get()
        env.process(serve(me, sender, request))


def client(me: int) -> ProcessGenerator:
    global answers, waited
    while True:
        yield env.timeout(random.expovariate(THINK_RATE))
        began = env.now
        env.process(deliver(me, random.randrange(SERVERS), Request(answers, "k")))
        answer = inboxes[me].get()
        if answer in (yield answer | env.timeout(TIMEOUT)):
            answers += 1
            waited += env.now - began


random.seed(0)
for number in range(SERVERS):
    env.process(server(number))
    env.process(client(SERVERS + number))
env.run(float(sys.argv[1]))
print(2 * answers, waited / answers)
