"""REST, resumed uploads and S3 cut alike, and a store changes its policies with files and uploads in it."""

import json
import os
import pathlib
import random
from collections.abc import Iterator

import pytest
from blake3 import blake3
from clouds import Cloud, wait_for
from s3_wire import Wire, completion
from stores import FASTCDC, FIXED, MIB, NO_POLICIES, Store, Upload, found, restart

OWN_PROGRAM = pathlib.Path(os.environ["SEEDBED"]).parent / "examples/own_service"
CONTENT = random.Random(1).randbytes(5 * MIB + 12_345)


@pytest.fixture
def cloud(tmp_path: pathlib.Path) -> Iterator[Cloud]:
    with Cloud(tmp_path / "cloud", tls=False) as cloud:
        yield found(cloud, parameters=["copies=1", "keep_deleted=200ms"])


def test_all_gateways_make_the_known_cuts(cloud: Cloud, tmp_path: pathlib.Path) -> None:
    """The figures are those of the crate fastcdc 5.0.0 alone, at 64 KiB."""
    store, wire = Store(cloud), Wire(cloud)
    content = blake3().digest(64 * MIB)
    edited = content[:1000] + b"x" + content[1000:]
    wire.do("PUT", "/known")
    store.put("known/rest", content)
    assert store.chunks() == 863
    assert Upload(store, "known/resumed", content).finish(7 * MIB + 1) == 201
    wire.do("PUT", "/known/s3", content)
    assert (store.chunks(), store.health()["unique_bytes"]) == (863, 64 * MIB)

    (tmp_path / "edited").write_bytes(edited)
    cloud.seedbed("files", "put", tmp_path / "edited", "known/edited")
    health = store.health()
    assert (health["logical_bytes"], health["unique_bytes"]) == (4 * 64 * MIB + 1, 64 * MIB + 32_799)
    # Sealing adds 28 bytes to each chunk.
    assert health["stored_bytes"] == health["unique_bytes"] + 864 * 28
    for command in (["files", "health"], ["cloud", "status"]):
        shown = cloud.seedbed(*command, status=None).out
        assert "logical: 256.00 MiB; unique: 64.03 MiB; stored, with all copies: 64.05 MiB; chunker: fastcdc" in shown

    # The first chunks have 32,798 and 100,912 bytes. An answer of the catalogue has 256 parts.
    dice = random.Random(2)
    for start in [0, 32_797, 32_798, 133_709, 64 * MIB - 1, *(dice.randrange(64 * MIB) for _ in range(20))]:
        end = start + dice.choice([1, 2, 300_000])
        for name in ("rest", "resumed", "s3"):
            assert store.do("GET", f"files/known/{name}", Range=f"bytes={start}-{end - 1}") == content[start:end]
    assert store.has("known/edited", edited)


def test_all_gateways_store_short_files_alike(cloud: Cloud) -> None:
    store, wire = Store(cloud), Wire(cloud)
    wire.do("PUT", "/short")
    for size in (0, 513, 4096, 4097, 16_000, 400_000, MIB, MIB + 1):
        content = random.Random(size).randbytes(size)
        before = store.health()["unique_bytes"]
        store.put(f"short/rest{size}", content)
        wire.do("PUT", f"/short/s3{size}", content)
        wire.do("PUT", f"/short/copy{size}", headers={"x-amz-copy-source": f"short/rest{size}"})
        assert all(store.has(f"short/{way}{size}", content) for way in ("rest", "s3", "copy"))
        # The catalogue itself holds files up to 4 KiB, and does not share them.
        assert store.health()["unique_bytes"] - before == (3 * size if size <= 4096 else size), size


def test_the_parts_of_a_multipart_upload_are_cut_separately(cloud: Cloud) -> None:
    store, wire = Store(cloud), Wire(cloud)
    wire.do("PUT", "/parts")
    upload = wire.begin_upload("/parts/object")
    parts = [CONTENT, CONTENT, CONTENT[:5000]]
    tags = [wire.do("PUT", f"{upload}&partNumber={number}", part).headers["etag"] for number, part in enumerate(parts, 1)]
    wire.do("POST", upload, completion(*tags))
    assert store.health()["unique_bytes"] == len(CONTENT) + 5000
    assert all(wire.do("GET", f"/parts/object?partNumber={number}").body == part for number, part in enumerate(parts, 1))
    start, end = len(CONTENT) - 70_000, 2 * len(CONTENT) + 10
    assert wire.do("GET", "/parts/object", headers={"range": f"bytes={start}-{end - 1}"}).body == b"".join(parts)[start:end]


def test_a_resumed_upload_says_where_it_continues(cloud: Cloud) -> None:
    store = Store(cloud)
    upload = Upload(store, "file", CONTENT)
    assert upload.send(MIB - 1) == 400 and b"at least 1048576 bytes" in upload.answer
    assert upload.send(2 * MIB) == 202 and MIB < upload.offset < 2 * MIB
    assert Upload(store, "file", CONTENT).offset == upload.offset
    # A client repeats a request whose answer is lost.
    start = upload.offset
    for _ in range(2):
        upload.offset = start
        assert upload.send(2 * MIB) == 202
    cut = upload.offset
    restart(cloud["alpha"])
    upload.offset = cut + 1
    assert upload.send(2 * MIB) == 409 and f"continues at offset {cut}".encode() in upload.answer
    upload.offset = cut
    assert upload.send(len(CONTENT), CONTENT + b"too long") == 400
    assert upload.finish(MIB) == 201
    store.put("same", CONTENT)
    assert store.has("file", CONTENT) and store.health()["unique_bytes"] == len(CONTENT)


def test_the_checksum_of_a_resumed_upload_is_that_of_the_stored_bytes(cloud: Cloud) -> None:
    store = Store(cloud)
    upload = Upload(store, "file", CONTENT)
    # The wrong byte is in a MiB that this request begins, and the next one ends.
    assert upload.send(2 * MIB + 500_000, CONTENT[:MIB] + bytes([CONTENT[MIB] ^ 1]) + CONTENT[MIB + 1 :]) == 202
    assert MIB < upload.offset < 2 * MIB
    upload.offset = 0
    assert upload.send(len(CONTENT)) == 400 and b"another checksum" in upload.answer
    assert store.ask("GET", "files/file")[0] == 404
    store.wait_until_empty()


def test_files_and_uploads_outlast_changes_of_policies_and_keys(cloud: Cloud) -> None:
    store = Store(cloud)
    restart(cloud["alpha"], NO_POLICIES)
    content = CONTENT * 2
    upload = Upload(store, "resumed", content)
    changes = [{"policies": FASTCDC}, {"policies": FIXED}, {"new_key": "k" * 32}, {"policies": NO_POLICIES}]
    for number, change in enumerate(changes):
        assert upload.send(2 * MIB) == 202
        store.put(f"large{number}", CONTENT)
        store.put(f"small{number}", CONTENT[:9000])
        restart(cloud["alpha"], **change)
    assert upload.finish(2 * MIB) == 201 and json.loads(upload.answer)["blake3"] == blake3(content).hexdigest()
    cloud.seedbed("files", "rekey")
    assert store.has("resumed", content)
    for start in range(0, len(content), 999_999):
        assert store.do("GET", "files/resumed", Range=f"bytes={start}-{start + 9}") == content[start : start + 10]
    for number in range(len(changes)):
        assert store.has(f"large{number}", CONTENT) and store.has(f"small{number}", CONTENT[:9000])


def test_an_upload_whose_parts_do_not_fit_together_can_begin_again(cloud: Cloud) -> None:
    store = Store(cloud)
    upload = Upload(store, "file", CONTENT)
    # One request waits in the middle of its body, while another one brings the first parts of other content.
    other = CONTENT[500:] + bytes(500)
    with store.slow_request("PUT", f"files/file?upload={upload.id}&offset=0", len(CONTENT)) as slow:
        slow.send(CONTENT[: MIB + 1])
        wait_for("its first part", lambda: Upload(store, "file", CONTENT).offset > 0)
        assert upload.send(3 * MIB, other) == 202
        slow.send(CONTENT[MIB + 1 :])
        answer = slow.getresponse()
        assert (answer.status, b"begin it again" in answer.read()) == (409, True)
    again = Upload(store, "file", CONTENT)
    assert again.offset == 0 and again.finish(2 * MIB) == 201
    assert store.has("file", CONTENT)


def test_an_upload_that_has_lost_a_part_can_begin_again(cloud: Cloud, tmp_path: pathlib.Path) -> None:
    store = Store(cloud)
    assert Upload(store, "file", CONTENT).send(2 * MIB) == 202
    for segment in cloud["alpha"].folder.glob("data/services/files/chunks/*.pack"):
        segment.unlink()
    wait_for("the loss", lambda: store.health()["chunks_by_copies"][1] == 0)
    (tmp_path / "file").write_bytes(CONTENT)
    cloud.seedbed("files", "put", tmp_path / "file", "file")
    assert store.has("file", CONTENT)


def test_a_length_out_of_range_stores_nothing_and_a_restore_needs_no_chunker(tmp_path: pathlib.Path) -> None:
    """The chunker `records` answers the number in the first four bytes."""
    records = b"".join((100_000).to_bytes(4, "big") + random.Random(number).randbytes(99_996) for number in range(30))
    with Cloud(tmp_path / "own", tls=False, program=OWN_PROGRAM) as cloud:
        found(cloud, policies='{ chunker = "records" }', parameters=["copies=1"])
        store, wire = Store(cloud), Wire(cloud)
        wire.do("PUT", "/bucket")
        for content, length in ((bytes(5000), 0), (records + b"\xff" * 4, 2**32 - 1)):
            answers = [store.ask("PUT", "files/bucket/rest", content)[1], wire.ask("PUT", "/bucket/s3", content).body]
            if len(content) > MIB:
                upload = Upload(store, "bucket/resumed", content)
                assert upload.finish(2 * MIB) == 500
                answers.append(upload.answer)
            for answer in answers:
                assert b"`records`" in answer and f"the length {length} is not from 1 to".encode() in answer, answer
        assert store.health()["files"] == 0
        store.wait_until_empty()
        store.put("good", records)
        assert store.chunks() == 30
        cloud.seedbed("cloud", "backup", tmp_path / "backup.tar")
    with Cloud(tmp_path / "plain", tls=False) as restored:
        restored.found(verb=("restore", tmp_path / "backup.tar", "--cluster-key", cloud.cluster_key))
        assert "cannot use the chunker `records`" in restored["alpha"].log.read_text()
        wait_for("the file", lambda: Store(restored).ask("GET", "files/good") == (200, records))
