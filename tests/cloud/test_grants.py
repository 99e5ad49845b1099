"""What a grant covers, in each service, against the rule of the manual."""

import itertools
import json
import random
import urllib.parse
import urllib.request

import pytest
from s3_wire import Wire

USERS = itertools.count()
NAMES = ["team", "team-b", "team.c/x", "team/a", "team/a/b", "team/ab", "team0/x", "teamwork", "tea"]
GRANTS = ["team", "team/", "team*", "team/a", "team/a*", "tea", "team-b"]


def covers(grant, name):
    if grant.endswith(("*", "/")):
        return name.startswith(grant.removesuffix("*"))
    return name == grant or name.startswith(grant + "/")


class User:
    def __init__(self, cloud, *grants):
        self.cloud, self.name = cloud, f"user-{next(USERS)}"
        self.key = cloud.add_user(self.name, *grants) if grants else cloud.token

    def send(self, method, path, body=None):
        headers = {"Authorization": f"Bearer {self.key.read_text().strip()}", "Content-Type": "application/json"}
        return self.cloud.request(method, f"{self.cloud['beta'].api}/api/v1/{path}", body, headers)

    def listed(self, path, prefix, cursor, field, name):
        """All names in pages of one, or None if the list is forbidden. The cursors come last."""
        names, cursors = [], []
        while True:
            query = {"prefix": prefix, "limit": 1} | ({cursor: cursors[-1]} if cursors else {})
            status, body = self.send("GET", f"{path}?{urllib.parse.urlencode(query)}")
            if status == 403:
                return None, []
            page = json.loads(body)
            assert page[field] or not (cursors or page["next"]), "an empty page tells of a hidden name"
            names += [item[name] for item in page[field]]
            if page["next"] is None:
                return names, cursors
            cursors.append(page["next"])


def test_drawn_grants_cover_what_the_rule_says_in_each_service(plain, bucket):
    dice = random.Random(1)

    def draw(letters):
        return "a" + "".join(dice.choices(letters, k=dice.randrange(4)))

    outcomes = set()
    for _ in range(4):
        # Only keys and files have a slash in their names.
        nested, flat = ([draw(letters) + dice.choice(["", "", "*", "/"]) for _ in range(3)] for letters in ("b-/", "b-"))
        grants = [f"{service}:write:{grant}" for service in ("kv", "files") for grant in nested]
        grants += [f"{service}:admin:{grant}" for service in ("documents", "services") for grant in flat]
        user = User(plain, *grants, *(f"files:write:{bucket}/{grant}" for grant in nested))
        wire = Wire(plain, key=user.key)
        for _ in range(15):
            deep, shallow = draw("b-/"), draw("b-")
            in_nested, in_flat = (any(covers(grant, name) for grant in own) for own, name in [(nested, deep), (flat, shallow)])
            escaped = urllib.parse.quote(deep, safe="")
            paths = {f"kv/{escaped}": in_nested, f"files/{escaped}": in_nested, f"collections/{shallow}": in_flat}
            for method in ("GET", "DELETE"):
                for path, is_covered in paths.items():
                    assert (user.send(method, path)[0] != 403) == is_covered, (grants, method, path)
                assert (wire.ask(method, f"/{bucket}/{deep}").status != 403) == in_nested, (nested, method, deep)
            assert (user.send("DELETE", f"services/{shallow}")[0] != 403) == in_flat, (flat, shallow)
            outcomes |= {("nested", in_nested), ("flat", in_flat)}
    assert len(outcomes) == 4


@pytest.fixture(scope="module")
def filled(plain):
    """A cloud with a key, a file and an object for each of the names. A file cannot also be a folder, but an object can."""
    admin, s3 = User(plain), plain.s3()
    s3.create_bucket(Bucket="lists")
    for name in NAMES:
        assert admin.send("PUT", f"kv/{urllib.parse.quote('lists/' + name, safe='')}", b"1")[0] == 201
        s3.put_object(Bucket="lists", Key=name, Body=b"1")
    return plain


@pytest.mark.parametrize("grant", GRANTS)
def test_lists_and_feeds_show_what_the_grant_covers_and_no_other_name(filled, grant):
    user = User(filled, f"kv:read:lists/{grant}", f"files:read:lists/{grant}")
    wire = Wire(filled, key=user.key)
    for prefix in ["", "tea", "team", "team/", "team/a", "team-b"]:
        allowed = [f"lists/{name}" for name in sorted(NAMES) if name.startswith(prefix) and covers(grant, name)]
        expected = allowed if covers(grant, prefix) else None
        for names, cursors in [
            user.listed("kv", f"lists/{prefix}", "after", "items", "key"),
            user.listed("files", f"lists/{prefix}", "from", "files", "name"),
        ]:
            assert names == expected, prefix
            assert all(covers(f"lists/{grant}", cursor) for cursor in cursors), prefix
        # S3 does not filter: it lists only a prefix that cannot reach other names.
        status = wire.ask("GET", f"/lists?prefix={urllib.parse.quote(prefix, safe='')}").status
        assert status == (200 if covers(grant, prefix + "?") else 403), prefix
    stem = "lists/" + grant.removesuffix("*")
    expected = [f"lists/{name}" for name in NAMES if covers(grant, name)]
    assert first_changes(user, stem, len(expected)) == expected


def first_changes(user, prefix, count):
    request = urllib.request.Request(f"{user.cloud['beta'].api}/api/v1/kv-changes?after=0&prefix={prefix}")
    request.add_header("Authorization", f"Bearer {user.key.read_text().strip()}")
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as feed:
        changes = (json.loads(line.removeprefix(b"data:"))["key"] for line in feed if line.startswith(b"data:"))
        return list(itertools.islice(changes, count))


def test_a_grant_for_a_bucket_or_a_collection_shows_no_other_one(plain):
    s3 = plain.s3()
    for name in ("test", "testimonials"):
        s3.create_bucket(Bucket=name)
        plain.seedbed("docs", "create", name)
    user = User(plain, "files:write:test", "documents:admin:test")
    assert [bucket["Name"] for bucket in plain.s3(key=user.key).list_buckets()["Buckets"]] == ["test"]
    assert plain.seedbed("docs", "list", key=user.key).out.split() == ["test"]
    assert user.send("DELETE", "collections/testimonials")[0] == 403


def test_a_revocation_must_name_the_grant_as_it_is_shown(plain):
    grants = ["kv:read:app*", "kv:read:shop", "kv:read:a/", "tasks:write:program:say"]
    user = User(plain, *grants)

    def shown():
        return next(line for line in plain.seedbed("user", "list").out.splitlines() if line.startswith(f"{user.name} "))

    assert " ".join(grants) in shown()
    for wrong in ["kv:read:app", "kv:read:shop*", "kv:read:a", "kv:read", "tasks:write:program:say*"]:
        assert "no grant" in plain.seedbed("user", "revoke", user.name, wrong, status=1).err
    for too_wide in ["tasks:write:program:s*", "kv:write:"]:
        plain.seedbed("user", "grant", user.name, too_wide, status=2)
    for grant in grants:
        plain.seedbed("user", "revoke", user.name, grant)
    assert "kv:" not in shown() and "tasks:" not in shown()
