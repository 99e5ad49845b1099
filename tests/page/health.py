"""The console's health line and `status` give one verdict. `python health.py SEEDBED` runs only these tests."""

import contextlib
import json
import os
import signal
import subprocess
import sys
import time
import urllib.error
import urllib.request

from console import TIMEOUT_S, Console, browsing, running


def apis(cluster):
    """The address of each node, by its name."""
    nodes = json.loads(cluster.get("cluster"))["nodes"]
    return {f"n{node['node']}": f"http://{node['api']}" if node.get("api") else cluster.api for node in nodes}


def readiness(api, query=""):
    try:
        with urllib.request.urlopen(f"{api}/readyz{query}") as answer:
            return answer.status
    except urllib.error.HTTPError as error:
        return error.code


def wait_until(condition):
    end = time.monotonic() + TIMEOUT_S
    while not condition():
        assert time.monotonic() < end, "the condition does not come true"
        time.sleep(0.1)


@contextlib.contextmanager
def frozen(cluster, node):
    process = int((cluster.home / node / "pid").read_text().split()[0])
    os.kill(process, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(process, signal.SIGCONT)


def open_nodes(console, cluster, api):
    console.page.goto(api)
    console.sign_in(cluster.token)


def expect_verdict(console, cluster, api, level, text, command=("status",)):
    """The page and the command have the same sentence, and red fails the command. In a cloud, yellow fails `cloud status`."""
    console.expect_sentence(level, text)

    has_failed = level == "bad" or level != "good" and "cloud" in command

    def agrees():
        words = [cluster.program, *command, "--api", api, "--token-file", cluster.home / "token"]
        done = subprocess.run(words, check=False, stdout=subprocess.PIPE, text=True)
        sentence = console.sentence.inner_text().strip()
        return text in sentence and sentence in done.stdout.replace("`", "") and done.returncode == int(has_failed)

    wait_until(agrees)


def an_election_without_a_majority_is_red(console, program):
    with running(program, "elections") as cluster:
        open_nodes(console, cluster, cluster.api)
        expect_verdict(console, cluster, cluster.api, "good", "All 5 nodes are ready")
        for node in ["n3", "n4"]:
            cluster.kill(node)
        expect_verdict(console, cluster, cluster.api, "warning", "the next failure stops the cluster")
        cluster.kill("n2")
        expect_verdict(console, cluster, cluster.api, "bad", "no majority")
        wait_until(lambda: readiness(cluster.api) == 503)
        a_frozen_node_is_red_before_its_requests_time_out(console, cluster)


def a_frozen_node_is_red_before_its_requests_time_out(console, cluster):
    failed = []
    console.page.on("requestfailed", lambda request: failed.append(request.url))
    with frozen(cluster, "n0"):
        console.expect_sentence("bad", "this page is out of date")
        assert not any("/api/" in url for url in failed), failed
    console.expect_sentence("bad", "no majority")


def a_worker_shows_the_troubles_of_its_hub(console, program):
    with running(program, "compute", "nodes=2", "params.validation=none") as cluster:
        wait_until(lambda: apis(cluster)["n1"] != cluster.api)
        worker = apis(cluster)["n1"]
        open_nodes(console, cluster, worker)
        expect_verdict(console, cluster, worker, "good", "All 2 nodes are ready")
        cluster("task", "submit", "--program", "primes", "--argument", "not a number", "--retries", "0")
        expect_verdict(console, cluster, worker, "warning", "Task 0 has failed")
        cluster.kill("n0")
        expect_verdict(console, cluster, worker, "bad", "no working hub")
        assert readiness(worker) == 503


def tasks_without_a_worker_are_red(console, program):
    with running(program, "compute", "nodes=2", "params.validation=none") as cluster:
        open_nodes(console, cluster, cluster.api)
        cluster.kill("n1")
        cluster("task", "submit", "--program", "primes", "--argument", "100")
        expect_verdict(console, cluster, cluster.api, "bad", "No worker is connected, so 1 task cannot run")


def the_commands_of_a_cloud_share_its_verdict(console, cloud, level, text):
    for command in [("status",), ("cloud", "status")]:
        expect_verdict(console, cloud, cloud.api, level, text, command)


def a_node_without_a_vote_is_not_ready(api):
    """Its cloud has no majority."""
    wait_until(lambda: readiness(api, "?service=kv") == 503)


def drive(console, program):
    for test in [an_election_without_a_majority_is_red, a_worker_shows_the_troubles_of_its_hub, tasks_without_a_worker_are_red]:
        test(console, program)


if __name__ == "__main__":
    with browsing() as page:
        drive(Console(page, None), sys.argv[1])
