"""Existing clients work unchanged. Their bodies differ between HTTP and HTTPS."""

import io
import random

import pytest
from clouds import Cloud, contents, make_tree
from stores import found

ALSO_WITH_SHARED_CHUNKS = pytest.mark.parametrize("cloud", ["plain", "secure", "sharing"], indirect=True)


@pytest.fixture(scope="module", params=["plain", "secure"])
def cloud(request, tmp_path_factory):
    """Three machines. `sharing` has a chunker and deduplication. One cloud runs at a time, because idle nodes take CPU time."""
    with Cloud(tmp_path_factory.mktemp(request.param), tls=request.param == "secure") as cloud:
        yield found(cloud, "beta", "gamma") if request.param == "sharing" else cloud.found("beta", "gamma")


@pytest.fixture
def tree(tmp_path):
    """The large file is just above the 8 MiB from which aws and rclone upload in parts."""
    return make_tree(tmp_path / "tree", seed=1, large=9 << 20, small=8)


def test_aws_syncs_copies_and_removes(cloud, tree, tmp_path):
    key = cloud.add_user("aws", "files:write:aws/")
    for command in (["mb", "s3://aws"], ["sync", tree, "s3://aws/one"], ["cp", "--recursive", "s3://aws/one", "s3://aws/two"]):
        cloud.client("aws", "s3", *command, key=key)
    cloud.client("aws", "s3", "sync", "s3://aws/two", tmp_path / "back", key=key, at=cloud["gamma"])
    assert contents(tmp_path / "back") == contents(tree)
    link = cloud.client("aws", "s3", "presign", "s3://aws/one/small/1", key=key).out.strip()
    assert cloud.request("GET", link) == (200, (tree / "small/1").read_bytes())
    cloud.client("aws", "s3", "rb", "--force", "s3://aws", key=key)
    assert cloud.s3(key=key).list_buckets()["Buckets"] == []


@ALSO_WITH_SHARED_CHUNKS
def test_rclone_syncs_moves_and_checks(cloud, tree):
    cloud.client("rclone", "sync", tree, "cloud:rclone/one", "--s3-upload-cutoff", "8M")
    cloud.client("rclone", "move", "cloud:rclone/one", "cloud:rclone/two")
    for how in ([], ["--download"]):
        assert "0 differences found" in cloud.client("rclone", "check", tree, "cloud:rclone/two", *how, at=cloud["beta"]).err
    assert "There was nothing to transfer" in cloud.client("rclone", "sync", "-v", tree, "cloud:rclone/two").err
    cloud.client("rclone", "purge", "cloud:rclone")


@ALSO_WITH_SHARED_CHUNKS
def test_restic_backs_up_prunes_and_restores(cloud, tree, tmp_path):
    def restic(*arguments, **options):
        return cloud.client("restic", *arguments, bucket="restic", **options)

    restic("init")
    restic("backup", tree)
    (tree / "large.bin").write_bytes(random.Random(2).randbytes(3 << 20))
    restic("backup", tree)
    restic("forget", "--keep-last", "1", "--prune")
    assert "no errors were found" in restic("check", "--read-data", at=cloud["beta"]).out
    restic("restore", f"latest:{tree}", "--target", tmp_path / "back")
    assert contents(tmp_path / "back") == contents(tree)


def test_boto3_transfers_in_parts_and_signs_links(cloud):
    s3, content, back = cloud.s3(), random.Random(3).randbytes(20_000_001), io.BytesIO()
    s3.create_bucket(Bucket="boto")
    s3.upload_fileobj(io.BytesIO(content), "boto", "large", ExtraArgs={"Metadata": {"colour": "blue"}})
    s3.download_fileobj("boto", "large", back)
    assert back.getvalue() == content
    head = s3.head_object(Bucket="boto", Key="large")
    assert head["ETag"].endswith('-3"') and head["Metadata"] == {"colour": "blue"}
    # An empty body with `Expect: 100-continue` must leave the connection fit for the next request.
    s3.put_object(Bucket="boto", Key="empty", Body=io.BytesIO())
    assert s3.get_object(Bucket="boto", Key="empty")["Body"].read() == b""
    link = s3.generate_presigned_url("get_object", {"Bucket": "boto", "Key": "large"})
    assert cloud.request("GET", link, headers={"Range": "bytes=8388600-8388620"}) == (206, content[8388600:8388621])
