"""A client of etcd's JSON gateway. Each request goes to a random node."""

import base64
import http.client
import json
import random
import sys
from typing import Any

from seedbed_client import serve


def text(number: int) -> str:
    return base64.b64encode(str(number).encode()).decode()


def post(path: str, **fields: object) -> Any:
    connection = http.client.HTTPConnection(random.choice(["n0", "n1", "n2"]), 2379, timeout=0.5)
    connection.request("POST", f"/v3/kv/{path}", json.dumps(fields))
    reply = json.load(connection.getresponse())
    if "error" in reply:
        raise RuntimeError(reply["error"])
    return reply


def read(key: int) -> bytes | None:
    reply = post("range", key=text(key), serializable="--serializable" in sys.argv)
    return base64.b64decode(reply["kvs"][0]["value"]) if "kvs" in reply else None


def cas(key: int, expected: int, value: int) -> bool:
    is_expected = {"key": text(key), "target": "VALUE", "value": text(expected)}
    put = {"requestPut": {"key": text(key), "value": text(value)}}
    return "succeeded" in post("txn", compare=[is_expected], success=[put])


serve(read=read, write=lambda key, value: post("put", key=text(key), value=text(value)), cas=cas)
