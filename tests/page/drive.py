"""Drives the page of a cloud in headless Chromium: `python drive.py SEEDBED [FOLDER FOR PICTURES]`. Needs Playwright."""

import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile

from playwright.sync_api import expect, sync_playwright

MARKUP = "<img src=x onerror=alert(1)>"
LONG_NUMBER = 9007199254740993
# Each view, and a text that it must show.
VIEWS = {"Nodes": "5 of 5 nodes are ready", "Documents": str(LONG_NUMBER), "Keys": MARKUP, "Tasks": "no worker",
         "Files": MARKUP, "Users": "kv:read:shop/", "Traffic": "Mean latency", "Events": "Connects with n1",
         "Functions": "reveal", "Cache": "caching", "Shares": MARKUP}


def seedbed(*words):
    return subprocess.run([sys.argv[1], *map(str, words)], check=True, stdout=subprocess.PIPE, text=True).stdout


def fill(home):
    seedbed("docs", "create", "orders")
    seedbed("docs", "add", "orders", json.dumps({"_id": MARKUP, "a": LONG_NUMBER, "note": "long text " * 20}))
    seedbed("kv", "put", f"shop/{MARKUP}", MARKUP)
    seedbed("kv", "put", "wages", "x" * 300)
    task = {"service": "primes", "argument": "100"}
    (home / "tasks.json").write_text(json.dumps([{**task, "name": MARKUP}, {**task, "cores": 64, "retries": 0}]))
    seedbed("task", "submit", "--file", home / "tasks.json")
    seedbed("files", "put", home / "tasks.json", MARKUP)
    seedbed("user", "add", "shop", "kv:read:shop/")
    seedbed("user", "add-key", "shop", home / "shop.key", "--lifetime", "1d")
    seedbed("share", MARKUP, "--with", "shop")


def sign_in(page, key):
    expect(page.get_by_label("Your key")).to_be_focused()
    page.keyboard.type(key.strip())
    page.keyboard.press("Enter")


def show(page, view):
    page.locator("nav").get_by_role("link", name=view).press("Enter")
    expect(page.locator("main")).to_contain_text(VIEWS[view])


def all_views_fit_and_keep_text_as_text(page):
    for width, scheme in [(390, "dark"), (1300, "light")]:
        page.set_viewport_size({"width": width, "height": 800})
        page.emulate_media(color_scheme=scheme)
        for view in VIEWS:
            show(page, view)
            expect(page.locator("img")).to_have_count(0)
            expect(page.locator("main")).not_to_contain_text(re.compile(r"undefined|NaN|\[object"))
            assert page.evaluate("document.documentElement.scrollWidth") <= width, view
            for folder in sys.argv[2:]:
                page.screenshot(path=f"{folder}/{width}-{view}.png")


def updates_keep_the_focus(page):
    show(page, "Keys")
    page.locator("summary").press("Enter")
    seedbed("kv", "put", "zebra", "1")
    expect(page.locator("main")).to_contain_text("zebra")
    expect(page.locator("details[open] summary")).to_be_focused()


def a_killed_node_shows(page, home):
    show(page, "Nodes")
    os.kill(int((home / "n4/pid").read_text().split()[0]), signal.SIGKILL)
    for text in ["4 of 5 nodes are ready", "not n4"]:
        expect(page.locator("main")).to_contain_text(text)


def a_file_is_uploaded(page, content):
    show(page, "Files")
    page.get_by_label("Drop files").set_input_files({"name": "ü.html", "mimeType": "text/html", "buffer": content})
    expect(page.locator("main")).to_contain_text("Uploaded ü.html")
    dropped = page.evaluate_handle("() => { const it = new DataTransfer(); it.items.add(new File(['a'], 'b.txt')); return it; }")
    page.dispatch_event("main", "drop", {"dataTransfer": dropped})
    expect(page.get_by_role("button", name="b.txt")).to_be_visible()


def it_is_repaired_and_downloaded(page, content):
    show(page, "Files")
    for text in ["degraded", "healthy"]:
        expect(page.locator("main")).to_contain_text(text)
    with page.expect_download() as download:
        page.get_by_role("button", name="ü.html").press("Enter")
    assert download.value.path().read_bytes() == content


def a_user_sees_what_is_granted(page, home):
    page.get_by_role("button", name="Sign out").click()
    sign_in(page, (home / "shop.key").read_text())
    expect(page.locator("nav a")).to_have_text(["Keys", "Shares", "Users"])
    show(page, "Keys")
    expect(page.locator("main")).not_to_contain_text("wages")
    seedbed("user", "remove", "shop")
    expect(page.get_by_role("alert")).to_contain_text("was removed")
    expect(page.locator("main")).to_be_empty()


def a_link_counts_clicks_only(page, home):
    page.screenshot(path=home / "shot.png")
    page.goto(seedbed("share", home / "shot.png").strip())
    page.reload()
    page.get_by_role("button", name="Use one view").press("Enter")
    expect(page.get_by_alt_text("shot.png")).to_have_js_property("naturalWidth", 1300)
    for folder in sys.argv[2:]:
        page.screenshot(path=f"{folder}/share.png")
    page.reload()
    expect(page.get_by_role("button", name="Use one view")).to_be_disabled()


def drive(page, api, home):
    token, urls, errors = (home / "token").read_text().strip(), [], []
    page.on("request", lambda request: urls.append(request.url))
    page.on("pageerror", lambda error: errors.append(error))
    page.goto(api)
    sign_in(page, token)
    all_views_fit_and_keep_text_as_text(page)
    updates_keep_the_focus(page)
    content = os.urandom(16 << 20)
    a_file_is_uploaded(page, content)
    a_killed_node_shows(page, home)
    it_is_repaired_and_downloaded(page, content)
    a_user_sees_what_is_granted(page, home)
    a_link_counts_clicks_only(page, home)
    assert urls and all(url.startswith((api, "blob:")) and token not in url and "-secret-" not in url for url in urls)
    assert not errors and not page.context.cookies(), errors


def main():
    expect.set_options(timeout=30_000)
    chromium = shutil.which("chromium") or sys.exit("`chromium` is not installed")
    with tempfile.TemporaryDirectory() as folder, sync_playwright() as playwright:
        home = pathlib.Path(folder)
        settings = ["--set", "api_port=0", "--set", "service.tasks.params.patience=2s",
                    "--set", "service.cache.origin=files:site", "--set", "service.cache.listen=127.0.0.1:0"]
        api = re.search(r"http://\S+", seedbed("up", "cloud", "--dir", home, "--detach", *settings))[0]
        try:
            os.environ.update(SEEDBED_API=api, SEEDBED_TOKEN_FILE=str(home / "token"))
            fill(home)
            drive(playwright.chromium.launch(executable_path=chromium).new_page(), api, home)
        finally:
            seedbed("down", "--dir", home)
    print("the page works")


if __name__ == "__main__":
    main()
