"""Clients of S3 learn the MD5 of each file, whatever has written it. Without one, `rclone check` would compare only sizes."""

import base64
import hashlib
import random
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from clouds import Cloud, wait_for
from stores import FASTCDC, MIB, NO_POLICIES, Store, Upload, found, restart

CONTENT = random.Random(1).randbytes(5 * MIB + 7)
OTHER = random.Random(2).randbytes(len(CONTENT))


@pytest.fixture(scope="module", params=[NO_POLICIES, FASTCDC], ids=["aligned", "cut"])
def cloud(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cloud]:
    with Cloud(tmp_path_factory.mktemp("md5"), tls=False) as cloud:
        found(cloud, policies=request.param).s3().create_bucket(Bucket="bucket")
        yield cloud


def tag(cloud: Cloud, key: str) -> str:
    return cloud.s3().head_object(Bucket="bucket", Key=key)["ETag"].strip('"')


def md5_for_rclone(cloud: Cloud, key: str) -> bytes:
    head = cloud.s3(user_agent="rclone/v1.73.3").head_object(Bucket="bucket", Key=key)
    return base64.b64decode(head["Metadata"]["md5chksum"])


def put_in_parts(cloud: Cloud, key: str, content: bytes) -> None:
    s3, name = cloud.s3(), {"Bucket": "bucket", "Key": key}
    upload = {**name, "UploadId": s3.create_multipart_upload(**name)["UploadId"]}
    parts = [
        {"PartNumber": number, "ETag": s3.upload_part(**upload, PartNumber=number, Body=part)["ETag"]}
        for number, part in enumerate([content[: 5 * MIB], content[5 * MIB :]], 1)
    ]
    s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})


def put_without_s3(cloud: Cloud, files: dict[str, bytes]) -> None:
    machine = cloud["alpha"]
    file = machine.folder / "NODE.toml"
    with_s3 = file.read_text()
    machine.kill()
    file.write_text(re.sub(r'(?m)^s3 = ".*"$', "", with_s3))
    restart(machine)
    for key, content in files.items():
        Store(cloud).put(f"bucket/{key}", content)
    machine.kill()
    file.write_text(with_s3)
    restart(machine)
    wait_for("S3", lambda: "S3 is at" in machine.log.read_text())


@pytest.mark.parametrize("size", [0, 5, 9000, MIB, len(CONTENT)])
def test_the_tag_of_a_file_from_rest_or_the_command_is_its_md5_also_after_a_rename(cloud: Cloud, size: int) -> None:
    Store(cloud).put("bucket/rest", CONTENT[:size])
    cloud.seedbed("files", "put", "-", "elsewhere", stdin=OTHER[:size])
    cloud.seedbed("files", "mv", "elsewhere", f"bucket/command-{size}")
    assert tag(cloud, "rest") == hashlib.md5(CONTENT[:size]).hexdigest()
    assert tag(cloud, f"command-{size}") == hashlib.md5(OTHER[:size]).hexdigest()


def test_an_upload_of_several_requests_that_overlap_gets_its_md5(cloud: Cloud) -> None:
    upload = Upload(Store(cloud), "bucket/resumed", CONTENT)
    assert upload.send(2 * MIB) == 202
    upload.offset = MIB
    assert upload.finish(2 * MIB) == 201
    assert tag(cloud, "resumed") == hashlib.md5(CONTENT).hexdigest()


def test_bytes_that_the_store_has_ignored_never_count_for_the_md5(cloud: Cloud) -> None:
    upload = Upload(Store(cloud), "bucket/mixed", CONTENT)
    assert upload.send(2 * MIB) == 202
    stored, upload.offset = upload.offset, 0
    restart(cloud["alpha"])
    upload.content = OTHER[:stored] + CONTENT[stored:]
    assert upload.finish(len(CONTENT)) == 201
    assert tag(cloud, "mixed").endswith("-1")
    assert md5_for_rclone(cloud, "mixed") == hashlib.md5(CONTENT).digest()


def test_rclone_gets_the_md5_of_parts_and_of_files_from_before_s3_and_others_see_no_change(cloud: Cloud) -> None:
    files = {"early-empty": b"", "early-small": b"small", "early-large": OTHER}
    put_without_s3(cloud, files)
    put_in_parts(cloud, "parts", CONTENT)
    s3 = cloud.s3()
    for key, content in {**files, "parts": CONTENT}.items():
        before = s3.head_object(Bucket="bucket", Key=key)
        assert "-" in before["ETag"]
        assert md5_for_rclone(cloud, key) == hashlib.md5(content).digest()
        after = s3.head_object(Bucket="bucket", Key=key)
        assert "x-seedbed-md5" in after.pop("ResponseMetadata")["HTTPHeaders"], "the next request would read it again"
        assert after == {name: value for name, value in before.items() if name != "ResponseMetadata"}
        assert Store(cloud).has(f"bucket/{key}", content)
    put_in_parts(cloud, "parts", OTHER)
    assert md5_for_rclone(cloud, "parts") == hashlib.md5(OTHER).digest()


def test_rclone_check_sees_each_change_of_equal_size(cloud: Cloud, tmp_path: Path) -> None:
    put_without_s3(cloud, {"checked/early": CONTENT})
    cloud.seedbed("files", "put", "-", "bucket/checked/command", stdin=CONTENT)
    Store(cloud).put("bucket/checked/rest", CONTENT)
    put_in_parts(cloud, "checked/parts", CONTENT)
    put_in_parts(cloud, "to-move", CONTENT)
    cloud.seedbed("files", "mv", "bucket/to-move", "bucket/checked/moved")
    cloud.s3().copy_object(Bucket="bucket", Key="checked/copy", CopySource="bucket/checked/early")
    names = ["early", "command", "rest", "parts", "moved", "copy"]
    for content, differences in ((OTHER, len(names)), (CONTENT, 0)):
        for name in names:
            (tmp_path / name).write_bytes(content)
        said = cloud.client("rclone", "check", tmp_path, "cloud:bucket/checked", status=None).err
        assert f" {differences} differences found" in said and "could not be checked" not in said, said
