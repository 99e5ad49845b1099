"""The API token and the secret can be withdrawn, and a retired node serves no data."""

import concurrent.futures
import json
import re
import shutil
import ssl
import urllib.request

import pytest
from clouds import Cloud, wait_for


@pytest.fixture(scope="module")
def cloud(tmp_path_factory):
    """Each test leaves three voters running, and the current token in `cloud.token`."""
    with Cloud(tmp_path_factory.mktemp("tokens")) as cloud:
        yield cloud.found("beta", "gamma")


def text_of(path):
    return path.read_text().strip()


def send(machine, token, path="status", method="GET", body=None):
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
    data = None if body is None else json.dumps(body).encode()
    return machine.cloud.request(method, f"{machine.api}/api/v1/{path}", data, headers)[0]


def statuses(cloud, token):
    return {send(machine, token) for machine in cloud.running()}


def open_events(machine, token):
    trust = ssl.create_default_context(cafile=machine.cloud.authority)
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=trust))
    request = urllib.request.Request(f"{machine.api}/api/v1/events", headers={"Authorization": f"Bearer {token}"})
    return opener.open(request, timeout=60)


def wait_for_end(stream):
    with stream:
        wait_for("the end of the stream", lambda: not stream.read1(1 << 20))


def presign(cloud, key=None):
    return cloud.s3(key=key, signature_version="s3v4").generate_presigned_url("list_buckets")


def under_the_first_secret(cloud, key):
    """The text that a user key would have with the secret of `NODE.toml`, which the service itself still uses."""
    start = text_of(key).rpartition("-")[0]
    query = json.dumps({"Query": {"Key": int(start.rpartition("-")[2], 16)}}).encode()
    headers = {"Authorization": f"Bearer {text_of(cloud.token)}", "Content-Type": "application/json"}
    _, reply = cloud.request("POST", f"{cloud['alpha'].api}/api/v1/commands?service=access", query, headers)
    return f"{start}-{bytes(json.loads(reply)['Done']['answer']['Key']['secret']).hex()}"


def test_a_new_token_ends_the_old_one_everywhere(cloud):
    old = text_of(cloud.token)
    key = cloud.add_user("stays", "cluster:read")
    link = presign(cloud)
    assert cloud.request("GET", link)[0] == 200
    stream = open_events(cloud["gamma"], old)
    output = cloud.seedbed("cloud", "new-token").out
    new = text_of(cloud.token)
    assert statuses(cloud, old) == {401}
    assert statuses(cloud, new) == {200}
    assert {text_of(machine.folder / "token") for machine in cloud.running()} == {new}
    assert cloud.request("GET", link)[0] == 403
    wait_for("the key of a user", lambda: statuses(cloud, text_of(key)) == {200})
    wait_for_end(stream)
    audit = cloud.seedbed("cloud", "audit").out
    assert "new-token" in audit
    assert new not in audit + output
    assert send(cloud["alpha"], new, "cloud/token", "POST", {"token": old}) == 409


def test_wrong_requests_change_nothing(cloud):
    token = text_of(cloud.token)
    key = cloud.add_user("admin", "access:admin", "cluster:admin")
    assert "needs the API token" in cloud.seedbed("cloud", "new-token", key=key, status=2).err
    assert "keys of all users" in cloud.seedbed("cloud", "new-token", "--secret", status=2).err
    assert send(cloud["alpha"], token, "cloud/token", "POST", {"token": "short"}) == 400
    assert send(cloud["alpha"], token, "cloud/peer/credentials", "POST", "read") == 403
    assert statuses(cloud, token) == {200}


def test_a_command_that_was_killed_before_the_response_can_be_repeated(cloud):
    lost = "a" * 64
    pending = cloud.token.with_name("token.pending")
    pending.write_text(lost + "\n")
    assert send(cloud["beta"], text_of(cloud.token), "cloud/token", "POST", {"token": lost}) == 200
    cloud.seedbed("cloud", "new-token")
    assert statuses(cloud, text_of(cloud.token)) == {200}
    assert statuses(cloud, lost) == {401}
    assert not pending.exists()


def test_of_two_commands_at_once_one_succeeds(cloud, tmp_path):
    def replace(name):
        shutil.copy(cloud.token, tmp_path / name)
        return cloud.seedbed("cloud", "new-token", at=cloud[name], key=tmp_path / name, status=None).returncode

    with concurrent.futures.ThreadPoolExecutor() as pool:
        runs = {name: pool.submit(replace, name) for name in ("alpha", "beta")}
    [winner] = [name for name, run in runs.items() if run.result() == 0]
    shutil.copy(tmp_path / winner, cloud.token)
    assert statuses(cloud, text_of(cloud.token)) == {200}


def test_a_majority_is_needed_and_a_node_that_was_down_catches_up_first(cloud):
    old = text_of(cloud.token)
    cloud["gamma"].kill()
    assert "gamma was not reached" in cloud.seedbed("cloud", "new-token").out
    new = text_of(cloud.token)
    cloud["beta"].kill()
    assert "majority" in cloud.seedbed("cloud", "new-token", status=1).err
    assert send(cloud["gamma"].start(), old) == 401
    (cloud["beta"].folder / "token").write_text(old)
    assert send(cloud["beta"].start(), old) == 401
    assert {text_of(machine.folder / "token") for machine in cloud.running()} == {new}


def test_a_node_that_cannot_write_uses_the_new_token_and_saves_it_later(cloud):
    old = text_of(cloud.token)
    lock = cloud["gamma"].folder / "token.lock"
    # A link into a missing folder makes each save fail.
    broken = lock.with_name("broken")
    broken.symlink_to("missing/lock")
    broken.replace(lock)
    assert "gamma: cannot write" in cloud.seedbed("cloud", "new-token").out
    assert statuses(cloud, old) == {401}
    lock.unlink()
    wait_for("the saved token", lambda: text_of(cloud["gamma"].folder / "token") == text_of(cloud.token))


def test_an_edited_token_spreads(cloud):
    old = text_of(cloud.token)
    cloud["beta"].kill()
    for path in (cloud.token, cloud["beta"].folder / "token"):
        path.write_text("written-by-the-operator\n")
    cloud["beta"].start()
    wait_for("the edited token", lambda: statuses(cloud, text_of(cloud.token)) == {200})
    assert statuses(cloud, old) == {401}


def test_a_new_secret_holds_on_a_later_machine_which_serves_nothing_once_retired(cloud):
    cloud.wait_until_good()
    old = text_of(cloud.token)
    old_key = cloud.add_user("shop", "cluster:read")
    assert under_the_first_secret(cloud, old_key) == text_of(old_key)
    sealed = text_of(cloud["beta"].folder / "authority")
    invitation = cloud.seedbed("cloud", "invite", "--dir", cloud["alpha"].folder).out.strip()
    cloud.seedbed("cloud", "new-token", "--secret", "--yes")
    token = text_of(cloud.token)
    assert text_of(cloud["beta"].folder / "authority") != sealed
    assert statuses(cloud, text_of(old_key)) == {401}
    _, users = cloud.request("GET", f"{cloud['alpha'].api}/api/v1/users", headers={"Authorization": f"Bearer {token}"})
    assert {len(user["keys"]) for user in json.loads(users)["users"]} == {0}

    new_key = cloud.add_user("later", "cluster:read")
    delta = cloud.join("delta", invitation)
    assert send(delta, old) == 401
    wait_for("the new key", lambda: statuses(cloud, text_of(new_key)) == {200})
    assert statuses(cloud, under_the_first_secret(cloud, new_key)) == {401}

    cloud.wait_until_good()
    stream = open_events(delta, token)
    cloud.seedbed("cloud", "retire", "delta")
    wait_for_end(stream)
    cloud.seedbed("cloud", "new-token")
    for _ in ("before its restart", "after it"):
        for path in ("collections", "kv?stale=true", "events?follow=false", "shared", "cloud/audit", "cloud/peer/modules"):
            assert send(delta, token, path) == 503, path
        assert cloud.request("GET", delta.s3)[0] == 503
        delta.kill()
        delta.start()
    delta.kill()
    assert text_of(cloud.token) not in text_of(delta.folder / "token.credentials")


def test_an_edited_secret_is_refused_and_one_from_an_earlier_release_is_repaired(tmp_path):
    with Cloud(tmp_path) as cloud:
        alpha = cloud.found()["alpha"]
        alpha.kill()
        node_file = alpha.folder / "NODE.toml"
        edited = "e" * 48
        node_file.write_text(re.sub(r'\bsecret = "\w+"', f'secret = "{edited}"', node_file.read_text()))
        (alpha.folder / "secret").write_text(edited)
        assert "new-token --secret" in cloud.seedbed("node", node_file, status=2, timeout=60).err

        # Earlier releases do not have this file.
        (alpha.folder / "token.credentials").unlink()
        alpha.start()
        assert "new-token --secret" in cloud.seedbed("cloud", "invite", "--dir", alpha.folder, status=2).err
        assert "new authority" in cloud.seedbed("cloud", "new-token", "--secret", "--yes").out
        shutil.copy(cloud.join("beta").folder / "ca.pem", cloud.authority)
        assert statuses(cloud, text_of(cloud.token)) == {200}
