"""The cloud of release 9be9eca opens whole, and its grants keep their meaning. `tests/stored/README.md` says how it was made."""

import json
import os
import pathlib
import random
import tarfile

import pytest
from clouds import API_PORT, Cloud, run, wait_for

STORED = pathlib.Path(__file__).parents[1] / "stored/9be9eca/cloud.tar.xz"
# Task 4 was sleeping at the kill. With this list, its next run ends at once, and shows its stored value.
PROGRAMS = """
program.slow.command = ["/bin/echo", "{seconds}"]
program.greet.command = ["/bin/echo", "hello", "{name}"]
program.greeter.command = ["/bin/echo", "welcome", "{name}"]
"""
KEYS = {"colour", "app", "app-", "app-a", "app-b/c", "app/a", "apple", "shop", "shop/open", "shopping", "a*", "a*b", "ab"}
COLLECTIONS = {"peopl", "people", "people2", "people-old", "tes", "test", "testimonials"}
FILES = {"home/user1/a", "home/user1/deep/b", "home/user10/a", "home/user1.txt", "pu/a", "pub/a", "public/a"}
FUNCTIONS = {"ech", "echo", "echo2"}

# A request has a method, a path, a body, and the names to fill in. A write stores what is there already.
READ_KEY = ("GET", "kv/{}", None, KEYS)
WRITE_KEY = ("PUT", "kv/{}", "{}", KEYS - {"colour"})
READ_DOCUMENT = ("GET", "collections/{}/documents/one", None, COLLECTIONS)
WRITE_DOCUMENT = ("PATCH", "collections/{}/documents/one", '{{"of": "{}"}}', COLLECTIONS)
CREATE_COLLECTION = ("PUT", "collections/{}-new", "{{}}", {"tes", "test", "testimonials"})
READ_FILE = ("GET", "files/{}", None, FILES)
WRITE_FILE = ("PUT", "files/{}", "{}", FILES)
CALL = ("POST", "services/{}", "{}", FUNCTIONS)
REQUESTS = [READ_KEY, WRITE_KEY, READ_DOCUMENT, WRITE_DOCUMENT, CREATE_COLLECTION, READ_FILE, WRITE_FILE, CALL]

# For each user, the requests that succeed, with their names. All others are forbidden. In 9be9eca, each grant is a plain prefix.
ALLOWED = {
    # documents:read:people
    "reader": [(READ_DOCUMENT, {"people", "people2", "people-old"})],
    # kv:write:app-
    "app": [(request, {"app-", "app-a", "app-b/c"}) for request in (READ_KEY, WRITE_KEY)],
    # files:read:home/user1/
    "home": [(READ_FILE, {"home/user1/a", "home/user1/deep/b"})],
    # kv:read, documents:write, files:read
    "whole": [(READ_KEY, KEYS), (READ_DOCUMENT, COLLECTIONS), (WRITE_DOCUMENT, COLLECTIONS), (READ_FILE, FILES)],
    # files:write:pub, kv:read:shop/, documents:admin:test, services:write:echo
    "mixed": [
        *((request, {"pub/a", "public/a"}) for request in (READ_FILE, WRITE_FILE)),
        (READ_KEY, {"shop/open"}),
        *((request, {"test", "testimonials"}) for request in (READ_DOCUMENT, WRITE_DOCUMENT, CREATE_COLLECTION)),
        (CALL, {"echo", "echo2"}),
    ],
    # kv:read:a*, where the star is a part of the prefix
    "star": [(READ_KEY, {"a*", "a*b"})],
    # kv:read:colour, which was revoked
    "guest": [],
}


def move_cleanup(folder):
    """A pending cleanup names the folders of its run, as the bytes of absolute paths."""
    (record,) = (folder / "data/programs/cleanups").iterdir()
    cleanup = json.loads(record.read_text())
    for place in "folder", "temporary":
        cleanup["place"][place] = {"Unix": list(os.fsencode(folder / "data/programs/work" / record.name))}
    record.write_text(json.dumps(cleanup))


@pytest.fixture(scope="module", params=["folder", "backup"])
def origin(request):
    return request.param


@pytest.fixture(scope="module")
def cloud(origin, tmp_path_factory):
    folder = tmp_path_factory.mktemp(origin)
    with tarfile.open(STORED) as archive:
        archive.extractall(folder, filter="tar")
    with Cloud(folder, tls=False) as cloud:
        if origin == "folder":
            cloud.token.write_bytes((folder / "alpha/token").read_bytes())
            alpha = cloud.add_machine("alpha")
            (folder / "alpha").rename(alpha.folder)
            move_cleanup(alpha.folder)
            run(cloud.program, "cloud", "address", "--dir", alpha.folder, "--host", alpha.host, "--port", API_PORT)
        else:
            alpha = cloud.found(verb=("restore", folder / "backup.tar", "--cluster-key", folder / "alpha/cluster-key"))["alpha"]
            alpha.kill()
        (alpha.folder / "programs.toml").write_text(PROGRAMS)
        alpha.start()
        wait_for("a node that is ready", lambda: cloud.request("GET", f"{alpha.api}/readyz", None, bearer(cloud.token))[0] == 200)
        wait_for("a store that takes files", lambda: ask(cloud, "PUT", "files/first", "")[0] < 300)
        yield cloud


def bearer(key):
    return {"Authorization": f"Bearer {key.read_text().strip()}"}


def ask(cloud, method, path, body=None, user=None):
    headers = bearer(cloud.folder / "keys" / user if user else cloud.token) | {"Content-Type": "application/json"}
    return cloud.request(method, f"{cloud['alpha'].api}/api/v1/{path}", None if body is None else body.encode(), headers)


def test_the_data_of_each_service_are_there(cloud):
    def answer(*command):
        return wait_for(command, lambda: cloud.seedbed(*command, status=None).out)

    assert answer("kv", "get", "colour") == "green"
    home = {"_id": "home", "shape": {"r": 1}, "tags": ["a", "b"], "title": "Home", "visits": 7}
    assert [json.loads(line) for line in answer("docs", "query", "pages").splitlines()] == [home]
    assert {name for name in answer("docs", "list").split() if not name.endswith("-new")} == COLLECTIONS | {"pages"}
    assert ask(cloud, "GET", "files/chunked") == (200, random.Random(1).randbytes(6000))
    assert ask(cloud, "GET", "files/home/user1/deep/b") == (200, b"home/user1/deep/b")
    assert ask(cloud, "POST", "services/echo", "hello") == (200, b"hello")

    assert answer("task", "result", "0") == "hello Ada\n"
    assert answer("task", "result", "1-2").split() == ["25", "46"]
    assert "`fail` on n0 exited with code 1" in cloud.seedbed("task", "result", "3", status=1).err
    assert answer("task", "result", "4") == "3000\n"


def test_only_the_folder_has_a_pending_cleanup_and_it_runs(cloud, origin):
    """The node cleans up before it serves."""
    written = [file.read_text() for file in cloud["alpha"].folder.glob("data/programs/cleaned")]
    assert written == {"folder": ["3000 stored\n"], "backup": []}[origin]


@pytest.mark.parametrize("user", ALLOWED)
def test_a_stored_grant_covers_each_name_that_begins_with_it(cloud, user):
    for request in REQUESTS:
        method, path, body, names = request
        statuses = {name: ask(cloud, method, path.format(name), body and body.format(name), user)[0] for name in names}
        allowed = next((names for granted, names in ALLOWED[user] if granted == request), set())
        outcomes = {name: "allowed" if status < 300 else status for name, status in statuses.items()}
        assert outcomes == {name: "allowed" if name in allowed else 403 for name in names}, (method, path)


def test_lists_follow_the_stored_grants(cloud):
    def listed(user, *command):
        return cloud.seedbed(*command, key=cloud.folder / "keys" / user).out

    assert set(listed("reader", "docs", "list").split()) == {"people", "people2", "people-old"}
    keys = listed("app", "kv", "list", "--prefix", "app-", "--json").splitlines()
    assert {json.loads(line)["key"] for line in keys} == {"app-", "app-a", "app-b/c"}
    status, files = ask(cloud, "GET", "files?prefix=pub", user="mixed")
    assert status == 200 and {file["name"] for file in json.loads(files)["files"]} == {"pub/a", "public/a"}


def test_the_stored_grant_of_a_program_stays_exact(cloud):
    def submit(program):
        return ask(cloud, "POST", "tasks", json.dumps({"program": program, "values": {"name": "Bo"}}), "runner")[0]

    assert (submit("greet"), submit("greeter")) == (201, 403)
    assert ask(cloud, "GET", "tasks/0/result", user="runner") == (200, b"hello Ada\n")


def test_a_removed_key_stays_invalid(cloud):
    assert [ask(cloud, "GET", "kv/colour", user=key)[0] for key in ("whole", "removed")] == [200, 401]


def test_shares_keep_their_viewers_and_their_counts(cloud):
    """Each has two views left, and lasts until 2037: no share can last longer than ten years."""
    links = json.loads((cloud.folder / "shares.json").read_text())
    share, secret = (links[kind].split("#share=")[1] for kind in ("with", "secret"))
    assert ask(cloud, "GET", f"shares/{share}", user="reader")[0] == 404
    of_guest = [ask(cloud, "GET", f"shares/{share}", user="guest") for _ in range(3)]
    of_anybody = [cloud.request("GET", f"{cloud['alpha'].api}/api/v1/shared", None, {"X-Share-Secret": secret}) for _ in range(3)]
    for first, second, third in of_guest, of_anybody:
        assert first == second == (200, b"for a guest") and third[0] == 410
