"""Files that share chunks: deletions, losses, backups and the scopes."""

import concurrent.futures
import http.client
import json
import pathlib
import random
import tarfile
from collections.abc import Iterator

import pytest
from clouds import Cloud, run, wait_for
from s3_wire import Wire
from stores import FIXED, MIB, NO_POLICIES, Store, Upload, found, restart

CONTENT = random.Random(1).randbytes(1_500_000)
# The table of a segment of chunks comes first, and has this many bytes.
PACK_TABLE = 64 << 10


@pytest.fixture
def cloud(tmp_path: pathlib.Path) -> Iterator[Cloud]:
    with Cloud(tmp_path / "cloud", tls=False) as cloud:
        yield cloud


@pytest.fixture(scope="module")
def sharing(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cloud]:
    """Three machines. The chunks of deleted files go soon, and so do the uploads that a killed node leaves behind."""
    with Cloud(tmp_path_factory.mktemp("sharing"), tls=False) as cloud:
        yield found(cloud, "beta", "gamma", parameters=["keep_deleted=200ms", "keep_uploads=10s"])


def damage_first_chunk(cloud: Cloud) -> None:
    with min(cloud["alpha"].folder.glob("data/services/files/chunks/*.pack")).open("r+b") as segment:
        segment.seek(PACK_TABLE + 100)
        segment.write(b"rotten")


def test_drawn_uploads_overwrites_and_deletions_with_kills_harm_no_other_file(sharing: Cloud) -> None:
    dice = random.Random(63)
    stores = [Store(sharing, machine) for machine in sharing.machines]
    wires = [Wire(sharing, machine) for machine in sharing.machines]
    wires[0].do("PUT", "/drawn")
    # All files are made of these, so most chunks are shared, and many are freed and stored again.
    blocks = [dice.randbytes(300_000) for _ in range(6)]
    # What each file may hold. None stands for no file. A request that fails may still take effect.
    possible: dict[str, set[bytes | None]] = {f"drawn/{number}": {None} for number in range(8)}

    def write(way: str, node: int, name: str, content: bytes | None) -> bool:
        try:
            if content is None:
                return stores[node].ask("DELETE", f"files/{name}")[0] in (204, 404)
            if way == "s3":
                return wires[node].ask("PUT", f"/{name}", content).status == 200
            return stores[node].ask("PUT", f"files/{name}", content)[0] in (200, 201)
        except (OSError, http.client.HTTPException):
            return False

    def read(store: Store, name: str) -> bytes | None:
        status, content = wait_for(name, lambda: (answer := store.ask("GET", f"files/{name}"))[0] in (200, 404) and answer)
        return content if status == 200 else None

    acknowledged = 0
    with concurrent.futures.ThreadPoolExecutor(4) as clients:
        for round_number in range(50):
            writes = {}
            for name in dice.sample(sorted(possible), 4):
                joined = b"".join(dice.choices(blocks, k=dice.randint(1, 4)))
                content = dice.choice([None, joined, joined, joined[:10_000]])
                writes[name] = content, clients.submit(write, dice.choice(["rest", "s3"]), dice.randrange(3), name, content)
            if round_number % 10 == 5:
                concurrent.futures.wait([outcome for _, outcome in writes.values()], return_when="FIRST_COMPLETED")
                restart(dice.choice(sharing.machines))
            for name, (content, outcome) in writes.items():
                possible[name] = {content} if outcome.result() else possible[name] | {content}
                acknowledged += outcome.result()
            wrong = [name for name in possible if read(dice.choice(stores), name) not in possible[name]]
            assert not wrong, f"after round {round_number}"
    # Otherwise, failed writes would allow nearly any content.
    assert acknowledged >= 150
    for name in possible:
        wait_for("a deletion", lambda name=name: write("rest", 0, name, None))
    stores[0].wait_until_empty()


def test_a_file_of_zeros_is_one_chunk_and_joined_machines_follow_the_policies(sharing: Cloud) -> None:
    store = Store(sharing, sharing["beta"])
    before = store.chunks()
    store.put("zeros/file", bytes(8 * MIB))
    assert store.has("zeros/file", bytes(8 * MIB)) and store.chunks() == before + 1
    store.do("DELETE", "files/zeros/file")
    restart(sharing["alpha"], FIXED)
    wait_for("the new policies at beta", lambda: store.health().get("deduplication") == "store")


def test_only_files_of_one_scope_and_cluster_key_share_chunks(cloud: Cloud) -> None:
    store = Store(found(cloud, parameters=["copies=1", "keep_deleted=200ms"]))

    def is_shared(name: str) -> bool:
        before = store.health()["unique_bytes"]
        store.put(name, CONTENT)
        return {0: True, len(CONTENT): False}[store.health()["unique_bytes"] - before]

    assert [is_shared(name) for name in ("a/one", "a/deep/two", "ab/one", "one", "two")] == [False, True, False, False, True]
    cloud.seedbed("files", "quota", "a", "4MiB")
    assert store.ask("PUT", "files/a/three", CONTENT[:-1] + b"x")[0] == 507
    restart(cloud["alpha"], FIXED)
    assert [is_shared(name) for name in ("b/one", "c/one")] == [False, True]
    restart(cloud["alpha"], new_key="k" * 32)
    assert "earlier key: 7" in cloud.seedbed("files", "rekey").out
    assert [is_shared(name) for name in ("d/one", "e/one")] == [False, True]
    assert store.has("a/one", CONTENT) and store.has("c/one", CONTENT)
    restart(cloud["alpha"], NO_POLICIES)
    assert [is_shared(name) for name in ("f/one", "f/two")] == [False, False]


def test_a_scrub_names_every_file_of_a_lost_chunk_and_an_upload_heals_them(cloud: Cloud) -> None:
    """The shared chunk is the 301st part of a file of less than 2 MiB, so only a count by the catalogue reaches it."""
    policies = '{ chunker = "fixed", deduplication = "store", params = { chunker = { size = "4KiB" } } }'
    store = Store(found(cloud, policies=policies, parameters=["copies=1"]))
    head, shared = CONTENT[: 300 * 4096], CONTENT[-4096:]
    files = {"first": shared * 2, "late": head + shared, "unharmed": head}
    for name, content in files.items():
        store.put(name, content)

    def damaged() -> dict[str, str]:
        return {file["name"]: file["damage"] for file in json.loads(store.do("GET", "storage/damaged"))["files"]}

    # Until a new node has compared its disk with the catalogue, all its files are listed as unreachable.
    cloud.wait_for_copies()
    damage_first_chunk(cloud)
    cloud.seedbed("files", "scrub")
    wait_for("the loss", lambda: "lost" in damaged().values())
    assert damaged() == {"first": "lost", "late": "lost"}
    said = cloud.seedbed("cloud", "backup", cloud.folder / "backup.tar", status=1)
    assert all(name in said.out + said.err for name in ("first", "late")) and "unharmed" not in said.out + said.err
    store.put("healing", shared * 2)
    assert damaged() == {} and all(store.has(name, content) for name, content in files.items())


def test_an_upload_does_not_rely_on_a_rotten_copy(cloud: Cloud) -> None:
    store = Store(found(cloud, parameters=["copies=1"]))
    store.put("old", CONTENT)
    damage_first_chunk(cloud)
    store.put("new", CONTENT)
    assert store.health()["nodes"][0]["damaged"] == 1
    assert store.has("new", CONTENT) and store.has("old", CONTENT)


@pytest.mark.parametrize("way", ["backup", "rescue"])
def test_a_backup_has_each_shared_chunk_once(cloud: Cloud, tmp_path: pathlib.Path, way: str) -> None:
    store = Store(found(cloud, parameters=["copies=1", "keep_deleted=200ms"]))
    files = {"one": CONTENT, "two": CONTENT, "longer": CONTENT * 2, "short": CONTENT[:9000], "same": CONTENT[:9000]}
    for name, content in files.items():
        store.put(name, content)
    assert Upload(store, "unfinished", CONTENT * 3).send(2 * MIB) == 202
    chunks, before = store.chunks(), store.health()
    archive = tmp_path / "backup.tar"
    if way == "backup":
        cloud.seedbed("cloud", "backup", archive, "--with-cluster-key")
    else:
        cloud["alpha"].kill()
        run(cloud.program, "cloud", "rescue", cloud["alpha"].folder, archive, "--with-cluster-key")
    with tarfile.open(archive) as entries:
        names = entries.getnames()
    assert len(names) == len(set(names)) and sum(name.startswith("chunks/") for name in names) == chunks
    # Release 87fa4c3 refuses an entry that it does not know.
    assert "chunkers-need-a-later-seedbed" in names

    # It also refuses a restored folder whose node has not run yet.
    idle = ["--name", "idle", "--host", cloud.add_machine("idle").host, "--dir", tmp_path / "idle", "--only"]
    run(cloud.program, "cloud", "restore", archive, *idle)
    assert (tmp_path / "idle/data/services/files/format").read_text() == "seedbed data 1\nfiles 5\n"

    with Cloud(tmp_path / "restored", tls=False) as restored:
        store = Store(restored.found(verb=("restore", archive)))
        wait_for("a healthy store", lambda: store.health().get("state") == "healthy")
        figures = ("logical_bytes", "unique_bytes", "stored_bytes", "chunker")
        assert [store.health()[name] for name in figures] == [before[name] for name in figures]
        assert Upload(store, "unfinished", CONTENT * 3).finish(2 * MIB) == 201
        for name in ("short", "one", "longer", "unfinished"):
            store.do("DELETE", f"files/{name}")
        wait_for("the freed chunks", lambda: store.health()["unique_bytes"] == len(CONTENT) + 9000)
        assert store.has("two", CONTENT) and store.has("same", CONTENT[:9000])


def test_a_backup_without_the_policies_stays_readable_for_earlier_releases(cloud: Cloud, tmp_path: pathlib.Path) -> None:
    Store(found(cloud, policies=NO_POLICIES, parameters=["copies=1"])).put("file", CONTENT)
    cloud.seedbed("cloud", "backup", tmp_path / "backup.tar")
    with tarfile.open(tmp_path / "backup.tar") as entries:
        assert "chunkers-need-a-later-seedbed" not in entries.getnames()
