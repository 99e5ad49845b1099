"""Documents after members have left and keys have changed, and the order of their IDs."""

import json
import re
import urllib.parse

from deployment import Deployment, Node, cluster, wait_for

NOTES = "collections/notes"
QUICK = ["params.every=100ms"]


def tombstones(node: Node) -> int:
    found = re.search(rb"\nseedbed_documents_tombstones\S* (\d+)", node.ask("GET", "/metrics").body)
    assert found
    return int(found[1])


def join(store: Deployment, name: str) -> tuple[Node, str]:
    token = store.seedbed("token", "new", store.nodes[0].file).stdout.strip()
    joined = store.seedbed("join", token, "--dir", name, "--only")
    number = re.search(r"as (n\d+)", joined.stdout + joined.stderr)
    assert number
    node = store.add(name, relayed=False)
    node.start()
    store.wait_until_ready()
    return node, number[1]


def test_tombstones_go_after_revocations_and_old_disks_bring_nothing_back() -> None:
    with cluster("documents", settings=QUICK) as store:
        first, unaware, original = store.nodes
        laptop, laptop_number = join(store, "laptop")
        assert first.ask("PUT", f"{NOTES}?copies=4", {}).status == 201
        for copies, node in (4, laptop), (3, original):
            for batch in range(2):
                assert node.ask("POST", f"{NOTES}/documents?copies={copies}", {"batch": batch}).status == 201
            node.kill()

        def delete(batch: int, copies: int) -> None:
            assert len(first.ask("POST", f"{NOTES}/delete-matching?copies={copies}", {"batch": batch}).json()["ids"]) == 2

        delete(0, copies=2)
        wait_for("tombstones", lambda: tombstones(first) == 2)
        unaware.kill()
        for number in laptop_number, "n2":
            store.seedbed("key", "revoke", number, at=[first], status=None)
        first.kill()
        for node in unaware, original:
            node.start()
        wait_for("a sync with the revoked member", lambda: original.is_ready() and tombstones(original) == 2)
        original.kill()
        first.start()
        store.wait_until_ready()
        wait_for("their collection", lambda: tombstones(first) == tombstones(unaware) == 0)

        # This member has never met the writers.
        successor, _ = join(store, "successor")
        members = [first, unaware, successor]
        delete(1, copies=3)
        laptop.start()
        wait_for("the refusal", lambda: b"revoked" in laptop.ask("GET", "/readyz").body)
        wait_for("the second collection", lambda: not any(map(tombstones, members)))
        for node in members:
            assert node.ask("GET", f"{NOTES}/documents").json()["documents"] == []


def test_revocations_do_not_let_one_voter_of_three_commit() -> None:
    with cluster("kv") as store:
        first, *others = store.nodes
        wait_for("a write", lambda: first.ask("PUT", "kv/a", b"1").status in (200, 201))
        for node in others:
            store.seedbed("key", "revoke", node.folder.name, at=[first])
            node.kill()
        assert first.ask("PUT", "kv/a", b"2", timeout=3).status in (0, 503, 504)


def test_revocations_do_not_let_one_voter_of_three_lead() -> None:
    def role(node: Node) -> str:
        return str(node.ask("GET", "status").json()["role"])

    with cluster("elections", nodes=3) as voters:
        first, *others = voters.nodes
        wait_for("a leader", lambda: "leader" in map(role, voters.nodes))
        for node in others:
            voters.seedbed("key", "revoke", node.folder.name, at=[first])
            node.kill()
        # A voter that is a majority by itself would lead as soon as it stands.
        wait_for("a candidacy without votes", lambda: "candidate" in role(first))


def test_a_map_waits_for_an_absent_member_and_then_takes_patches_again() -> None:
    with cluster("documents", settings=QUICK) as store:
        first, _, absent = store.nodes
        lobby = f"{NOTES}/documents/lobby"

        def patch(turn: int) -> dict[str, object]:
            return {f"{turn - age}-{key}": None if age else True for key in range(3000) for age in (0, 1)}

        assert first.ask("PUT", NOTES, {"fields": {"/jobs/*/state": "atomic", "/jobs/*/runs": "counter"}}).status == 422
        assert first.ask("PUT", f"{NOTES}?copies=3", {"fields": {"/state": "atomic"}}).status == 201
        assert first.ask("PUT", f"{lobby}?copies=3", {"0-0": True}).status == 201
        absent.kill()
        assert [first.ask("PATCH", lobby, patch(turn)).status for turn in (1, 2, 3, 4)] == [200, 200, 200, 422]
        assert b"revoke absent members" in first.ask("PATCH", lobby, patch(4)).body
        absent.start()
        wait_for("room", lambda: first.ask("PATCH", f"{lobby}?copies=3", patch(4)).status == 200)
        assert {key[0] for key in absent.ask("GET", lobby).json()} == {"4", "_"}


def test_pages_follow_the_text_of_the_ids_while_documents_change() -> None:
    with cluster("documents", nodes=1) as store:
        (node,) = store.nodes
        assert node.ask("PUT", NOTES, {}).status == 201
        ids: list[str] = []
        for documents in [{}] * 4, [{"_id": start + end} for start in ("", "\x01" * 511) for end in "fedcba"]:
            ids += [node.ask("POST", f"{NOTES}/documents", document).json()["_id"] for document in documents]
            for sign in "", "-":
                query = f"{NOTES}/documents?sort={sign}_id&limit=3"
                pages = [node.ask("GET", query).json()]
                for each in ids:
                    assert node.ask("PATCH", f"{NOTES}/documents/{urllib.parse.quote(each)}", {"n": 1}).status == 200
                while pages[-1].get("next"):
                    pages.append(node.ask("GET", f"{query}&after={pages[-1]['next']}").json())
                assert [found["_id"] for page in pages for found in page["documents"]] == sorted(ids, reverse=bool(sign))
        lines = store.seedbed("docs", "query", "notes", "--sort", "_id", "--where", "/n=1").stdout.splitlines()
        assert [json.loads(line)["_id"] for line in lines] == sorted(ids)
        assert len(store.seedbed("docs", "export", "notes").stdout.splitlines()) == len(ids)
