"""Drives the page of a cloud in headless Chromium: `python drive.py SEEDBED [FOLDER FOR PICTURES]`. Needs Playwright."""

import json
import os
import re
import sys

import access
import file_actions
import file_safety
import health
import searches
import stored_values
from console import MARKUP, NARROW, TIMEOUT_S, WIDE, Console, browsing, running
from playwright.sync_api import expect

LONG_NUMBER = 9007199254740993
# The page can show missing copies only until repair replaces them.
REPAIR_AFTER_S = 20
SETTINGS = ["service.tasks.params.patience=2s", "service.cache.origin=files:site", "service.cache.listen=127.0.0.1:0",
            f"service.files.params.repair_after={REPAIR_AFTER_S}s"]
# Each view, and a text that it must show.
VIEWS = {"Nodes": "5 of 5 nodes are ready", "Documents": str(LONG_NUMBER), "Keys and values": MARKUP, "Tasks": "no worker",
         "Files": MARKUP, "Users": "read kv: shop/", "Traffic": "2 min ago", "Events": "Task 1 has failed",
         "Functions": "reveal", "Cache": "caching", "Shares": MARKUP, "Audit log": "Add a user"}


def fill(cloud):
    cloud("docs", "create", "orders")
    cloud("docs", "add", "orders", json.dumps({"_id": MARKUP, "a": LONG_NUMBER, "note": "long text " * 20}))
    cloud("kv", "put", f"shop/{MARKUP}", MARKUP)
    cloud("kv", "put", "wages", "x" * 300)
    task, tasks = {"service": "primes", "argument": "100"}, cloud.home / "tasks.json"
    tasks.write_text(json.dumps([{**task, "name": MARKUP}, {**task, "cores": 64, "retries": 0}]))
    cloud("task", "submit", "--file", tasks)
    cloud("files", "put", tasks, MARKUP)
    cloud("user", "add", "shop", "kv:read:shop/")
    cloud("user", "add-key", "shop", cloud.home / "shop.key", "--lifetime", "1d")
    cloud("share", MARKUP, "--with", "shop")


def all_views_fit_and_keep_text_as_text(console):
    page = console.page
    for width, scheme in [(NARROW, "dark"), (WIDE, "light")]:
        page.set_viewport_size({"width": width, "height": 800})
        page.emulate_media(color_scheme=scheme)
        for view, text in VIEWS.items():
            console.show(view)
            expect(console.main).to_contain_text(text)
            console.expect_sentence("warning", "Task 1 has failed")
            expect(page.locator("img")).to_have_count(0)
            expect(console.main).not_to_contain_text(re.compile(r"undefined|NaN|\[object"))
            assert page.evaluate("document.documentElement.scrollWidth") <= width, view
            console.photograph(f"{width}-{view}")


def updates_keep_the_focus(console, cloud):
    console.show("Keys and values")
    console.main.locator("summary").press("Enter")
    cloud("kv", "put", "zebra", "1")
    expect(console.main).to_contain_text("zebra")
    expect(console.main.locator("details[open] summary")).to_be_focused()


def a_dead_voter_shows_and_its_copies_are_replaced(console, cloud):
    content = os.urandom(16 << 20)
    console.show("Files")
    file_actions.upload(console, "ü.html", content)
    expect(console.outcome).to_contain_text("Uploaded “ü.html”")
    all_copies_in_place = console.main.get_by_text("complete", exact=True)
    expect(all_copies_in_place).to_be_visible()
    cloud.kill("n2")
    # The files come first, because only their state ends by itself.
    for view, text in [("Files", "some are missing"), ("Nodes", "4 of 5 nodes are ready"), ("Traffic", "The figures lack n2")]:
        console.show(view)
        expect(console.main).to_contain_text(text)
        console.expect_sentence("warning", "the next failure stops the cloud")
        console.photograph(f"dead-voter-{view}")
    console.show("Files")
    expect(all_copies_in_place).to_be_visible(timeout=(REPAIR_AFTER_S + TIMEOUT_S) * 1000)
    with console.page.expect_download() as download:
        console.press("Download ü.html")
    assert download.value.path().read_bytes() == content


def a_user_sees_what_is_granted(console, cloud):
    console.page.get_by_role("button", name="Sign out").click()
    console.sign_in((cloud.home / "shop.key").read_text())
    expect(console.page.locator("nav a")).to_have_text(["Keys and values", "Shares", "Users"])
    console.expect_sentence("warning", "the next failure stops the cloud")
    console.show("Keys and values")
    expect(console.first_cells).to_have_text([f"shop/{MARKUP}"])
    console.show("Shares")
    console.follow(MARKUP)
    expect(console.main).to_contain_text(re.compile(r"sent by\s*the administrator\s*ends\s*\d{4}-"))
    cloud("user", "remove", "shop")
    expect(console.page.get_by_role("alert")).to_contain_text("was removed")
    expect(console.main).to_be_empty()


def a_stopped_cloud_is_red(console, cloud):
    console.sign_in(cloud.token)
    console.show("Keys and values")
    non_voter = health.apis(cloud)["n3"]
    cloud.kill("n1")
    console.expect_sentence("bad", "n1")
    health.a_node_without_a_vote_is_not_ready(non_voter)
    console.photograph("no-majority")
    cloud.kill("n0")
    console.expect_sentence("bad", "this page is out of date")


def a_cluster_of_one_protocol_has_a_verdict(console, cluster):
    console.page.goto(cluster.api)
    console.expect_sentence("good", "All 3 nodes are ready")
    expect(console.page.locator("nav a")).to_have_text(["Nodes", "Keys and values", "Traffic", "Events"])
    cluster("kv", "put", "colour", "blue")
    console.show("Traffic")
    expect(console.main).to_contain_text("Requests per second")
    cluster.kill("n2")
    console.expect_sentence("warning", "the next failure stops the cluster")
    cluster.kill("n1")
    console.expect_sentence("bad", "no majority")


def drive(page, program, pictures=None):
    console, urls, errors = Console(page, pictures), [], []
    page.on("request", lambda request: urls.append(request.url))
    page.context.on("weberror", lambda error: errors.append(error.error))
    # The page has dialogs of its own, so one of the browser's comes from uploaded markup.
    page.on("dialog", lambda dialog: errors.append(dialog))
    with running(program, "cloud", *SETTINGS) as cloud:
        fill(cloud)
        page.goto(cloud.api)
        console.sign_in(cloud.token)
        all_views_fit_and_keep_text_as_text(console)
        health.the_commands_of_a_cloud_share_its_verdict(console, cloud, "warning", "Task 1 has failed")
        updates_keep_the_focus(console, cloud)
        file_actions.drive(console, cloud)
        searches.drive(console, cloud)
        for test in [*file_safety.TESTS, *stored_values.TESTS, *access.TESTS]:
            test(console, cloud)
        console.go()
        a_dead_voter_shows_and_its_copies_are_replaced(console, cloud)
        a_user_sees_what_is_granted(console, cloud)
        a_stopped_cloud_is_red(console, cloud)
    assert urls and all(url.startswith((cloud.api, "blob:")) and cloud.token not in url and "-secret-" not in url for url in urls)
    with running(program, "kv", "private_reads=false") as cluster:
        access.the_form_of_an_open_cluster_is_optional(console, cluster)
        a_cluster_of_one_protocol_has_a_verdict(console, cluster)
    health.drive(console, program)
    assert not errors and not page.context.cookies(), errors


def main():
    with browsing() as page:
        drive(page, *sys.argv[1:3])
    print("the page works")


if __name__ == "__main__":
    main()
