"""What an operator meets every day: the audit log, careless commands, outages and strangers."""

import contextlib
import json
import socket
import subprocess

from clouds import API_PORT, S3_PORT, Cloud, contents, make_tree


def test_any_node_tells_who_has_changed_grants_and_who_has_deleted_what(plain, bucket):
    key = plain.add_user("cleaner", f"files:write:{bucket}/")
    plain.seedbed("user", "grant", "cleaner", "kv:write", at=plain["beta"])
    for name in ("by rest", "by s3", "in bulk"):
        plain.seedbed("files", "put", "-", f"{bucket}/{name}", stdin=b"x", key=key)
    plain.seedbed("files", "rm", f"{bucket}/by rest", key=key, at=plain["alpha"])
    plain.s3(plain["beta"], key).delete_object(Bucket=bucket, Key="by s3")
    plain.s3(plain["beta"], key).delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "in bulk"}]})
    plain.seedbed("user", "remove", "cleaner", key=key, status=2)

    lines = plain.seedbed("cloud", "audit", "cleaner", "--json", at=plain["gamma"]).out.splitlines()
    assert [(record["user"], record["action"]) for record in map(json.loads, lines)] == [
        (None, "POST /api/v1/users"),
        (None, "POST /api/v1/users/cleaner/keys"),
        (None, "POST /api/v1/users/cleaner/grants"),
        ("cleaner", f"DELETE /api/v1/files/{bucket}/by rest"),
        ("cleaner", f"S3 DeleteObject {bucket}/by s3"),
        ("cleaner", f"S3 DeleteObject {bucket}/in bulk"),
    ]
    assert "access:admin" in plain.seedbed("cloud", "audit", key=key, status=2).err


def test_idle_connections_of_strangers_lock_nobody_out(plain, bucket):
    machine = plain["gamma"]
    with contextlib.ExitStack() as strangers:
        for port in (API_PORT, S3_PORT):
            for number in range(300):
                stranger = strangers.enter_context(socket.create_connection((machine.host, port)))
                if number % 2:
                    stranger.sendall(b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n")
        plain.seedbed("kv", "put", "crowded", "yes", at=machine)
        plain.s3(machine).put_object(Bucket=bucket, Key="crowded", Body=b"yes")


def test_a_watch_survives_an_outage_and_the_whole_store_goes_only_after_a_question(tmp_path):
    with Cloud(tmp_path / "cloud", tls=False) as cloud:
        machine = cloud.found(verb=("found", "--set", "service.files.params.copies=1"))["alpha"]
        first = cloud.seedbed("kv", "put", "before", "1").out
        command = [cloud.program, "kv", "watch", "--after", str(int(first) - 1)]
        with subprocess.Popen(command, env=cloud.environment(), stdout=subprocess.PIPE, stderr=subprocess.PIPE) as watch:
            try:
                assert b"before" in watch.stdout.readline()
                machine.kill()
                assert b"waiting for the cluster" in watch.stderr.readline()
                machine.start()
                cloud.seedbed("kv", "put", "after", "2")
                assert b"after" in watch.stdout.readline()
            finally:
                watch.kill()

        tree = make_tree(tmp_path / "tree", seed=5, large=3 << 20, small=200)
        assert "uploaded: 204" in cloud.seedbed("files", "put", tree, "tree").out
        for answer in (b"", b"no\n"):
            assert "Delete all 204 files" in cloud.seedbed("files", "rm", "-r", "/", stdin=answer, status=2).err
        cloud.seedbed("files", "get", "tree", tmp_path / "back")
        assert contents(tmp_path / "back") == contents(tree)
        cloud.seedbed("files", "rm", "-r", "/", stdin=b"yes\n")
        assert cloud.seedbed("files", "ls").out == ""
