"""The services of a cloud share a narrow link with one deep queue."""

import concurrent.futures
import os

from deployment import cloud, wait_for
from shaping import Shape

CHUNK = 1 << 20


def test_documents_pass_a_chunk_that_crawls():
    with cloud(Shape()) as deployment, concurrent.futures.ThreadPoolExecutor() as pool:
        node = deployment.nodes[0]
        network = deployment.network

        def write(name):
            return node.ask("PUT", f"collections/notes/documents/{name}?copies=2", {"v": 1}).status in (200, 201)

        wait_for("a collection", lambda: node.ask("PUT", "collections/notes", {}).status in (201, 202))
        wait_for("a second replica", lambda: write("first"))
        network.shape = Shape(megabits=2)
        before = network.bytes_carried
        upload = pool.submit(node.ask, "PUT", "files/long", os.urandom(CHUNK), 120)
        wait_for("the chunk to set out", lambda: network.bytes_carried > before + CHUNK / 8)
        assert all(write(name) for name in "abc")
        # The relay counts what enters its queue. So most of the chunk has waited at the sender.
        assert network.bytes_carried < before + CHUNK
        assert upload.result().status in (200, 201)
