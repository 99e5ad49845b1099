"""What the tests of the page share: a running cluster, and the page that a browser shows of it."""

import base64
import contextlib
import email.utils
import hmac
import http.client
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import quote, urlencode

from playwright.sync_api import expect, sync_playwright

MARKUP = "<img src=x onerror=alert(1)>"
WIDE, NARROW = 1300, 390
WRITERS = 16
TIMEOUT_S = 30


class Cluster:
    """A built-in cluster in a folder of its own. Calling it runs a command against its first node."""

    def __init__(self, program, home):
        self.program, self.home = program, home
        self.api = self.token = ""

    def __call__(self, *words):
        environment = {**os.environ, "SEEDBED_API": self.api, "SEEDBED_TOKEN_FILE": str(self.home / "token")}
        command = [self.program, *map(str, words)]
        return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, env=environment).stdout

    def put(self, route, contents, media_type="text/plain"):
        """Writes many keys or files, which takes too long with a command for each."""
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": media_type}

        def write(names):
            with contextlib.closing(http.client.HTTPConnection(self.api.removeprefix("http://"))) as connection:
                for name in names:
                    connection.request("PUT", f"/api/v1/{route}/{quote(name)}", contents[name], headers)
                    answer = connection.getresponse()
                    body = answer.read()
                    assert answer.status < 300, body

        with ThreadPoolExecutor(WRITERS) as pool:
            list(pool.map(write, [list(contents)[nth::WRITERS] for nth in range(WRITERS)]))

    def put_through_s3(self, *paths):
        """Creates buckets and empty objects, with signatures of version 2."""
        key_id, secret = re.findall("=(.*)", self("files", "s3-key"))
        address = re.search(r'"s3": ?"http://([^"]+)', self.get("cloud"))[1]
        for path in paths:
            date = email.utils.formatdate(usegmt=True)
            signature = base64.b64encode(hmac.digest(secret.encode(), f"PUT\n\n\n{date}\n/{path}".encode(), "sha1")).decode()
            with contextlib.closing(http.client.HTTPConnection(address)) as connection:
                connection.request("PUT", f"/{path}", b"", {"Date": date, "Authorization": f"AWS {key_id}:{signature}"})
                response = connection.getresponse()
                assert response.status == 200, response.read()

    def get(self, route):
        with contextlib.closing(http.client.HTTPConnection(self.api.removeprefix("http://"))) as connection:
            connection.request("GET", f"/api/v1/{route}", headers={"Authorization": f"Bearer {self.token}"})
            return connection.getresponse().read().decode()

    def kill(self, node):
        os.kill(int((self.home / node / "pid").read_text().split()[0]), signal.SIGKILL)


@contextlib.contextmanager
def running(program, name, *settings):
    with tempfile.TemporaryDirectory() as folder:
        cluster = Cluster(program, pathlib.Path(folder))
        options = [word for setting in ["api_port=0", *settings] for word in ["--set", setting]]
        try:
            cluster.api = re.search(r"http://\S+", cluster("up", name, "--dir", folder, "--detach", *options))[0]
            cluster.token = (cluster.home / "token").read_text().strip()
            yield cluster
        finally:
            cluster("down", "--dir", folder)


@contextlib.contextmanager
def browsing():
    """A page in headless Chromium."""
    expect.set_options(timeout=TIMEOUT_S * 1000)
    chromium = shutil.which("chromium") or sys.exit("`chromium` is not installed")
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=chromium).new_context().new_page()


class Console:
    """The page, with the steps that a user takes on it."""

    def __init__(self, page, pictures):
        self.page, self.pictures = page, pictures
        self.main, self.dialog = page.locator("main"), page.get_by_role("dialog")
        self.sentence, self.outcome = page.locator("#sentence"), page.locator("#outcome")
        self.first_cells = self.main.locator("table").first.locator("td:first-child")

    @contextlib.contextmanager
    def in_new_tab(self, url):
        """Another tab has no key."""
        with self.page.context.new_page() as page:
            page.set_viewport_size(self.page.viewport_size)
            page.goto(url)
            yield Console(page, self.pictures)

    @contextlib.contextmanager
    def holding(self, part):
        """Leaves the requests unanswered whose URL has this part. Gives the list of their routes."""
        held = []
        pattern = re.compile(re.escape(part))
        self.page.route(pattern, lambda route: held.append(route))
        yield held
        self.page.unroute(pattern)

    def go(self, **place):
        """Loads the page anew at an address, so that nothing of the view before is left."""
        self.page.evaluate("hash => history.replaceState(null, '', hash)", f"#{urlencode(place)}")
        self.page.reload()

    def row(self, first_cell):
        return self.main.locator("tbody tr").filter(has=self.page.get_by_text(first_cell, exact=True))

    def sign_in(self, key):
        expect(self.page.get_by_label("Your key")).to_be_focused()
        self.page.keyboard.type(key.strip())
        self.page.keyboard.press("Enter")

    def show(self, view):
        if self.page.viewport_size["width"] == NARROW:
            self.page.get_by_label("View", exact=True).select_option(view)
        else:
            self.page.locator("nav").get_by_role("link", name=view).press("Enter")
        expect(self.page).to_have_title(re.compile(f"^{view} · "))

    def search(self, text):
        self.page.get_by_role("searchbox").fill(text)

    def press(self, name):
        self.main.get_by_role("button", name=name, exact=True).press("Enter")

    def follow(self, name):
        self.main.get_by_role("link", name=name).press("Enter")

    def answer(self, verb, fields=None):
        for label, text in (fields or {}).items():
            self.dialog.get_by_label(label).fill(text)
        self.dialog.get_by_role("button", name=verb, exact=True).click()

    def expect_sentence(self, level, text=""):
        expect(self.page.locator(f"#sentence[data-level={level}]")).to_contain_text(text)

    def photograph(self, name):
        if self.pictures:
            self.page.screenshot(path=f"{self.pictures}/{name}.png")
