"""Grants hold for each action, and links end with the key or the grant that they rest on."""

import json
import re
import time

import pytest
from clouds import wait_for
from s3_wire import Wire, completion, deletion

DENIED = (403, "AccessDenied")
# A node may remember a key for a second. The rest is for a busy machine.
REVOCATION_SECONDS = 2
VERSIONS = {"version 2": "s3", "version 4": "s3v4"}


@pytest.fixture(scope="module")
def admin(plain):
    return Wire(plain)


@pytest.fixture
def user(plain, admin, bucket):
    """A user who may write below `own/`, and read below `seen/`."""
    for key in ("own/key", "seen/key", "hidden/key", "owner"):
        admin.do("PUT", f"/{bucket}/{key}", key.encode())
    return Wire(plain, key=plain.add_user(bucket, f"files:write:{bucket}/own/", f"files:read:{bucket}/seen/"))


def reads(path):
    queries = [("GET", ""), ("HEAD", ""), ("GET", "?acl"), ("GET", "?tagging"), ("GET", "?partNumber=1")]
    attributes = ("GET", f"{path}?attributes", b"", {"x-amz-object-attributes": "ETag"})
    return [(method, path + query) for method, query in queries] + [attributes]


def writes(admin, path, source):
    """Each action that needs the grant to write, in an order in which all can succeed."""
    upload, aborted, copy = admin.begin_upload(path), admin.begin_upload(path), {"x-amz-copy-source": source}
    tag = admin.do("PUT", f"{upload}&partNumber=1", b"part").headers["etag"]
    return [
        ("PUT", path, b"new"), ("PUT", path, b"", copy), ("POST", f"{path}?uploads"), ("PUT", f"{upload}&partNumber=2", b"new"),
        ("PUT", f"{upload}&partNumber=3", b"", copy), ("GET", upload), ("POST", upload, completion(tag)), ("DELETE", aborted),
        ("DELETE", path),
    ]


@pytest.mark.parametrize("key", ["own/key", "seen/key", "hidden/key", "owner", "hidden/missing"])
def test_each_action_on_an_object_needs_its_grant(admin, user, bucket, key):
    path = f"/{bucket}/{key}"
    for request in reads(path):
        assert user.ask(*request).status in ((200, 206) if key in ("own/key", "seen/key") else (403,)), request
    requests = writes(admin, path, f"/{bucket}/seen/key")
    before = admin.state(bucket)
    for request in requests:
        assert user.ask(*request).status in ((200, 204) if key == "own/key" else (403,)), request
    assert key == "own/key" or admin.state(bucket) == before


def test_a_copy_needs_the_grant_to_read_its_source(admin, user, bucket):
    upload = user.begin_upload(f"/{bucket}/own/copy")
    before = admin.state(bucket)
    refusals = dict.fromkeys(["hidden/key", "hidden/missing", "hidden%2Fkey", "hidden/key?versionId=null", "owner"], DENIED)
    refusals["own/../hidden/key"] = (404, "NoSuchKey")
    for source, refusal in refusals.items():
        for target in (f"/{bucket}/own/copy", f"{upload}&partNumber=1"):
            assert user.ask("PUT", target, b"", {"x-amz-copy-source": f"{bucket}/{source}"}).error == refusal, source
    assert admin.state(bucket) == before and user.do("GET", upload).texts("Part") == []


def test_an_upload_cannot_be_reached_under_another_key(admin, user, bucket):
    upload = admin.begin_upload(f"/{bucket}/hidden/key")
    tag = admin.do("PUT", f"{upload}&partNumber=1", b"part").headers["etag"]
    renamed = upload.replace("hidden", "own")
    requests = [("GET", renamed), ("PUT", f"{renamed}&partNumber=1"), ("POST", renamed, completion(tag)), ("DELETE", renamed)]
    for request in requests:
        assert user.ask(*request).error == (404, "NoSuchUpload")
    admin.do("POST", upload, completion(tag))
    assert user.ask("POST", renamed, completion(tag)).error == (404, "NoSuchUpload")


def test_each_key_of_a_deletion_needs_its_grant(admin, user, bucket):
    answer = user.do("POST", f"/{bucket}?delete", deletion("seen/key", "own/key", "hidden/key", "owner", "own/../owner"))
    assert answer.texts("Code") == ["AccessDenied"] * 3
    assert answer.texts("Deleted") == ["<Key>own/key</Key>", "<Key>own/../owner</Key>"]
    assert admin.do("GET", f"/{bucket}").texts("Key") == ["hidden/key", "owner", "seen/key"]


def test_listings_and_buckets_need_their_grants(admin, user, bucket):
    for form in ("", "list-type=2&", "versions&", "uploads&"):
        for prefix in ("", "own", "hidden%2F"):
            assert user.ask("GET", f"/{bucket}?{form}prefix={prefix}").error == DENIED
    for form in ("marker=a", "list-type=2&start-after=a", "versions&key-marker=a"):
        assert user.do("GET", f"/{bucket}?{form}&prefix=own%2F").texts("Key") == ["own/key"]
    other = f"/{bucket}-other"
    admin.do("PUT", other)
    assert user.do("GET", "/").texts("Name") == [bucket]
    user.do("HEAD", f"/{bucket}")
    refused = [("PUT", f"/{bucket}"), ("DELETE", f"/{bucket}"), ("PUT", f"/{bucket}-new"), ("DELETE", other), ("HEAD", other)]
    for request in [*refused, ("GET", f"{other}?location"), ("POST", f"{other}?delete", deletion("own/key"))]:
        assert user.ask(*request).status == 403, request


@pytest.mark.parametrize("version", VERSIONS)
def test_a_presigned_link_allows_one_thing_for_a_time(plain, admin, bucket, version):
    s3, target = plain.s3(signature_version=VERSIONS[version]), {"Bucket": bucket, "Key": "a b+c/../é"}
    upload = s3.generate_presigned_url("put_object", target | {"ContentType": "text/plain"})
    assert ("X-Amz-Signature" in upload) == (version == "version 4")
    assert plain.request("PUT", upload, b"content", {"Content-Type": "text/plain"})[0] == 200
    for headers in ({"Content-Type": "text/html"}, {"Content-Type": "text/plain", "x-amz-copy-source": f"{bucket}/other"}):
        assert plain.request("PUT", upload, b"", headers)[0] == 403
    link = s3.generate_presigned_url("get_object", target)
    later = re.sub(r"Expires=(\d+)", lambda found: f"Expires={int(found[1]) + 1}", link)
    expired = s3.generate_presigned_url("get_object", target, ExpiresIn=0)
    for wrong in (later, expired, link.replace("?", "2?"), f"{link}&acl", f"{link}&response-content-type=text%2Fhtml"):
        assert plain.request("GET", wrong)[0] == 403, wrong
    assert plain.request("DELETE", link)[0] == 403
    assert plain.request("GET", link) == (200, b"content")


def revoke_grant(cloud, name):
    cloud.seedbed("user", "revoke", name, f"files:write:{name}/")


def remove_key(cloud, name):
    [user] = [user for user in json.loads(rest(cloud, cloud.token, "/api/v1/users"))["users"] if user["name"] == name]
    cloud.seedbed("user", "remove-key", name, user["keys"][0]["id"])


def rest(cloud, key, path):
    status, body = cloud.request("GET", cloud["alpha"].api + path, headers={"Authorization": f"Bearer {key.read_text().strip()}"})
    assert status == 200, body
    return body


@pytest.mark.parametrize("end", [revoke_grant, remove_key])
def test_links_and_uploads_end_with_what_they_rest_on(plain, admin, bucket, end):
    key, target = plain.add_user(bucket, f"files:write:{bucket}/"), {"Bucket": bucket, "Key": "key"}
    admin.do("PUT", f"/{bucket}/key", b"old")
    path = json.loads(rest(plain, key, f"/api/v1/storage/links/{bucket}/key"))["path"]
    refusals = {machine.api + path: 404 for machine in plain.running()}
    for machine, version in zip(("beta", "gamma"), VERSIONS.values(), strict=True):
        refusals[plain.s3(plain[machine], key, signature_version=version).generate_presigned_url("get_object", target)] = 403
    request = Wire(plain, plain["gamma"], key).request("PUT", f"/{bucket}/key", {"expect": "100-continue"})
    with request.begin(3) as connection:
        assert connection.recv(100).startswith(b"HTTP/1.1 100")
        for link in refusals:
            assert plain.request("GET", link) == (200, b"old")
        end(plain, bucket)
        # Only a request that begins after the deadline must be refused, however long its answer takes.
        deadline = time.monotonic() + REVOCATION_SECONDS

        def has_ended(link):
            is_due = time.monotonic() > deadline
            status = plain.request("GET", link)[0]
            assert not (is_due and status == 200), f"{link} still works"
            return status == refusals[link]

        for link in refusals:
            wait_for(f"the end of {link}", lambda link=link: has_ended(link))
        assert request.finish(connection, b"new").status == 403
    assert admin.do("GET", f"/{bucket}/key").body == b"old"
