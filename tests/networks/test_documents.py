"""Replicated documents on far and narrow links, and deletions that get too few copies."""

import base64
import concurrent.futures
import os
import random
import time

from deployment import cluster, wait_for
from load import closed_loop, documents
from shaping import Shape

NOTES = "collections/notes"


def test_default_writes_at_any_replica_act_like_one_store_and_are_taken_without_a_majority():
    with cluster("documents") as store:
        assert store.nodes[0].ask("PUT", f"{NOTES}?copies=3", {"fields": {"/n": "counter"}}).status == 201
        draw, stock = random.Random(1), None
        path = f"{NOTES}/documents/stock"
        for _ in range(200):
            number = draw.randrange(100)
            method, body, after = draw.choice(
                [
                    ("PUT", {"n": number}, number),
                    ("PATCH", {"n": number}, number),
                    ("PATCH", {"n": {"$add": 1}}, (stock or 0) + 1),
                    ("DELETE", None, None),
                ]
            )
            status = draw.choice(store.nodes).ask(method, path, body).status
            is_refused = stock is None and method != "PUT"
            assert status == 404 if is_refused else status in (200, 201, 202, 204)
            stock = stock if is_refused else after
            if status == 202:
                # A busy machine has kept the others from answering. The model holds again once all have the write.
                for node in store.nodes:
                    wait_for("a quorum", lambda node=node: node.ask("GET", f"{path}?copies=3").status in (200, 404))
                stock = store.nodes[0].ask("GET", path).json().get("n")
        assert store.nodes[0].ask("GET", f"{path}?copies=3").json().get("n") == stock

        alone, *others = store.nodes
        for node in others:
            node.kill()
        assert alone.ask("PUT", path, {"n": 7}).status == 202
        added = store.seedbed("docs", "patch", "notes", "stock", '{"n": {"$add": 1}}', at=[alone])
        assert "no majority has confirmed" in added.stderr
        assert store.seedbed("docs", "patch", "notes", "stock", '{"a": 1}', "--copies", 1, at=[alone]).stderr == ""
        assert alone.ask("GET", path).json() == {"_id": "stock", "a": 1, "n": 8}


def test_many_distant_clients_never_stop_each_other():
    with cluster("documents", Shape(0.2, 5)) as store:
        node = store.nodes[0]
        assert node.ask("PUT", f"{NOTES}?copies=3", {}).status == 201
        outcome = closed_loop(node, documents("notes"), clients=32, seconds=8)
        assert set(outcome.statuses()) == {201}
        store.wait_for_success("status")


def test_a_long_document_outlasts_all_fixed_timeouts_and_crosses_the_link_once():
    document = {"v": base64.b64encode(os.urandom(700_000)).decode()}
    with cluster("documents", Shape(0.04, 0.6), nodes=2) as store:
        writer, reader = store.nodes
        assert writer.ask("PUT", f"{NOTES}?copies=2", {}).status == 201
        before = store.network.bytes_carried
        assert writer.ask("PUT", f"{NOTES}/documents/long?copies=2", document, timeout=120).status == 201
        assert reader.ask("GET", f"{NOTES}/documents/long").json()["v"] == document["v"]
        # A retransmission would be on its way by now.
        time.sleep(1)
        assert store.network.bytes_carried - before < 1.1 * len(document["v"])


def test_no_repeated_deletion_is_answered_with_one_copy():
    deletions = [
        ("DELETE", f"{NOTES}/documents/a?copies=2", None),
        ("POST", f"{NOTES}/delete-matching?copies=2", {"name": "b"}),
        ("DELETE", "collections/other?copies=2", None),
    ]
    with cluster("documents") as store, concurrent.futures.ThreadPoolExecutor() as pool:
        first, second, third = store.nodes
        for path, body in [(NOTES, {}), ("collections/other", {}), *((f"{NOTES}/documents/{n}", {"name": n}) for n in "ab")]:
            assert first.ask("PUT", f"{path}?copies=3", body).status == 201
        second.kill()
        third.kill()

        def statuses():
            return list(pool.map(lambda deletion: first.ask(*deletion).status, deletions))

        assert statuses() == [504] * 3
        assert statuses() == [504] * 3
        second.start()
        wait_for("copies of the deletions", lambda: statuses() == [404, 200, 404])
        first.kill()
        for path in f"{NOTES}/documents/a", f"{NOTES}/documents/b", "collections/other":
            assert second.ask("GET", path).status == 404, path


def test_a_replica_with_a_full_disk_serves_what_its_disk_has_and_counts_for_quorum_reads() -> None:
    a, b = f"{NOTES}/documents/a", f"{NOTES}/documents/b"
    with cluster("documents", settings=["faults=true"]) as store:
        writer, other, full = store.nodes
        for path, body in (NOTES, {}), (a, {"n": 1}):
            assert writer.ask("PUT", f"{path}?copies=3", body).status == 201
        assert full.ask("POST", "faults", {"disk_full": True}).status == 200
        assert full.ask("PUT", f"{NOTES}/documents/refused", {}).status == 507
        assert writer.ask("PUT", f"{a}?copies=2", {"n": 2}).status == 200
        assert writer.ask("PUT", f"{b}?copies=2", {}).status == 201

        # The replica tries to write once a second. No read fails with such an attempt.
        for _ in range(150):
            assert [found["document"]["n"] for found in full.ask("GET", f"{NOTES}/documents").json()["documents"]] == [1]
            assert full.ask("GET", f"{a}?copies=2").json()["n"] == 2
            assert writer.ask("GET", f"{NOTES}/documents/refused?copies=3").status == 404
            time.sleep(0.01)
        # Its own stale state would say 412.
        assert full.ask("PUT", b, {}, headers={"If-Match": "*"}).status == 507
        assert full.ask("PATCH", a, {"n": 3}).status == 507

        other.kill()
        assert writer.ask("GET", f"{a}?copies=2").json()["n"] == 2
        assert writer.ask("PUT", a, {}, headers={"If-None-Match": "*"}).status == 412
        assert writer.ask("PATCH", a, {"n": 4}).status == 202
        assert full.ask("POST", "faults", {"disk_full": False}).status == 200
        wait_for("the patch", lambda: full.ask("GET", a).json()["n"] == 4)
