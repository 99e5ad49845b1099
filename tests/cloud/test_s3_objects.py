"""Objects are files of the store, whatever their keys are, and however they were written."""

import hashlib
import random

import pytest
from clouds import contents
from s3_wire import Wire, completion

PARTS = [random.Random(1).randbytes((5 << 20) + 7), b"the last part"]


@pytest.fixture(scope="module")
def s3(plain):
    return plain.s3()


@pytest.fixture(scope="module")
def wire(plain):
    return Wire(plain)


def upload_parts(wire, path):
    """Returns the target of the upload, and the document that completes it."""
    upload = wire.begin_upload(path)
    tags = [wire.do("PUT", f"{upload}&partNumber={number}", part).headers["etag"] for number, part in enumerate(PARTS, 1)]
    return upload, completion(*tags)


def test_no_key_leads_out_of_the_folder_of_a_download(plain, s3, bucket, tmp_path):
    folder = tmp_path / "one/two/three"
    folder.mkdir(parents=True)
    (folder / "link").symlink_to(tmp_path)
    keys = ["../x", "../../x", "a/../../x", "..", ".", "./x", "a//b", f"{tmp_path}/abs", f"/{tmp_path}/abs", "/", "a/", "../"]
    keys += ["a", "a/b", "link/x", "..\\x", "%2E%2E/x", "line\nbreak", "k" * 1024, "ordinary/file"]
    for key in keys:
        s3.put_object(Bucket=bucket, Key=key, Body=key.encode())
    assert [item["Key"] for item in s3.list_objects_v2(Bucket=bucket)["Contents"]] == sorted(keys)
    assert "../x" in plain.seedbed("files", "get", bucket, folder, status=1).err
    plain.seedbed("files", "get", f"{bucket}/../", folder, status=None)
    assert {path for path in tmp_path.rglob("*") if not path.is_relative_to(folder)} == {folder.parent, folder.parent.parent}
    written = contents(folder)
    assert written["ordinary/file"] == b"ordinary/file" and written["a"] == b"a"
    plain.seedbed("files", "rm", "-r", bucket)
    assert "Contents" not in s3.list_objects_v2(Bucket=bucket)
    s3.delete_bucket(Bucket=bucket)


def test_a_file_is_an_object(plain, s3, bucket):
    for content in (b"", b"small", PARTS[0]):
        plain.seedbed("files", "put", "-", f"{bucket}/folder/file", stdin=content)
        answer = s3.get_object(Bucket=bucket, Key="folder/file")
        [listed] = s3.list_objects_v2(Bucket=bucket)["Contents"]
        assert (answer["Body"].read(), listed["Size"], listed["ETag"]) == (content, len(content), answer["ETag"])
        assert answer["ETag"] == f'"{hashlib.md5(content).hexdigest()}"'
    s3.put_object(Bucket=bucket, Key="folder/file", Body=b"from S3", IfMatch=answer["ETag"])
    assert plain.seedbed("files", "get", f"{bucket}/folder/file", "-").stdout == b"from S3"


def test_a_multipart_object_is_a_file(plain, wire, bucket, tmp_path):
    [tag] = wire.do("POST", *upload_parts(wire, f"/{bucket}/key")).texts("ETag")
    copy = {"x-amz-copy-source": f"{bucket}/key", "x-amz-metadata-directive": "REPLACE", "x-amz-meta-colour": "blue"}
    assert wire.do("PUT", f"/{bucket}/key", b"", copy).texts("ETag") == [tag]
    plain.seedbed("files", "mv", f"{bucket}/key", f"{bucket}/moved")
    plain.seedbed("files", "get", bucket, tmp_path, at=plain["beta"])
    assert contents(tmp_path) == {"moved": b"".join(PARTS)}
    answer = wire.do("GET", f"/{bucket}/moved?partNumber=2")
    assert (answer.body, answer.headers["x-amz-meta-colour"]) == (PARTS[1], "blue")


def test_a_completion_can_be_repeated_until_the_object_changes(plain, wire, bucket):
    path, condition = f"/{bucket}/key", {"if-none-match": "*"}
    upload, document = upload_parts(wire, path)
    tags = wire.do("POST", upload, document, condition).texts("ETag")
    assert Wire(plain, plain["beta"]).do("POST", upload, document, condition).texts("ETag") == tags
    for late in (("POST", upload, completion("other")), ("DELETE", upload), ("PUT", f"{upload}&partNumber=1", b"late")):
        assert wire.ask(*late).error == (404, "NoSuchUpload")
    assert wire.do("GET", path).body == b"".join(PARTS)
    wire.do("PUT", path, b"newer")
    assert wire.ask("POST", upload, document).error == (404, "NoSuchUpload")
    assert wire.do("GET", path).body == b"newer"


def test_the_end_of_an_empty_object_is_empty(wire, bucket):
    """The one range that such an object can satisfy (RFC 9110, section 14.1.1). Readers of Parquet begin with it."""
    wire.do("PUT", f"/{bucket}/key")
    statuses = [wire.ask("GET", f"/{bucket}/key", b"", {"range": f"bytes={extent}"}).status for extent in ("-8", "-0", "0-")]
    assert statuses == [200, 416, 416]


def test_an_upload_is_listed_with_its_algorithm(s3, bucket):
    s3.create_multipart_upload(Bucket=bucket, Key="key", ChecksumAlgorithm="SHA256")
    [upload] = s3.list_multipart_uploads(Bucket=bucket)["Uploads"]
    assert (upload.get("ChecksumAlgorithm"), upload.get("ChecksumType")) == ("SHA256", "COMPOSITE")
