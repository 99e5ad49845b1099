"""A client of the REST API of Seedbed's `kv`. Each request goes to a random node."""

import http.client
import random
from http import HTTPStatus
from typing import NamedTuple

from seedbed_client import Refused, serve

ADDRESSES = ["127.1.0.1", "127.1.0.2", "127.1.0.3"]
TOKEN = "only-for-this-simulated-cluster-0"
# By the manual of `kv`, a request with one of these answers has changed nothing.
WITHOUT_EFFECT = (HTTPStatus.SERVICE_UNAVAILABLE, HTTPStatus.PRECONDITION_FAILED)


class Stored(NamedTuple):
    value: bytes | None
    version: str


def request(method: str, key: int, body: str | None = None, version: str | None = None) -> Stored:
    connection = http.client.HTTPConnection(random.choice(ADDRESSES), 8000, timeout=1)
    headers = {"Authorization": f"Bearer {TOKEN}"} | ({"If-Match": version} if version else {})
    connection.request(method, f"/api/v1/kv/{key}", body, headers)
    response = connection.getresponse()
    content = response.read()
    if response.status in WITHOUT_EFFECT:
        raise Refused(content.decode())
    if response.status == HTTPStatus.NOT_FOUND:
        return Stored(None, "")
    if response.status >= HTTPStatus.MULTIPLE_CHOICES:
        raise RuntimeError(f"{response.status}: {content.decode()}")
    return Stored(content, response.getheader("ETag", ""))


def cas(key: int, expected: int, value: int) -> bool:
    stored = request("GET", key)
    if stored.value != str(expected).encode():
        return False
    request("PUT", key, str(value), stored.version)
    return True


serve(read=lambda key: request("GET", key).value, write=lambda key, value: request("PUT", key, str(value)), cas=cas)
