"""The slower tests of the page, which only the full CI runs: `python full.py SEEDBED [FOLDER FOR PICTURES]`."""

import sys

import access
import file_safety
import stored_values
from console import Console, browsing, running
from playwright.sync_api import expect

# Each built-in cluster, a view of it, and a text that this shows.
CLUSTERS = {
    "compute": ("Tasks", "No tasks here"),
    "documents": ("Documents", "ollection"),
    "elections": ("Events", "Connects with"),
    "files": ("Files", "No files here"),
    "kv": ("Keys and values", "No keys here"),
    "cloud": ("Users", "No users yet"),
}


def only_the_token_signs_in(console, cluster, view, text):
    console.page.goto(cluster.api)
    access.a_wrong_token_is_refused(console, cluster)
    expect(console.page.get_by_role("button", name="Cancel")).to_be_hidden()
    console.sign_in(cluster.token)
    console.show(view)
    expect(console.main).to_contain_text(text)


def main(program, pictures=None):
    with browsing() as page:
        console, errors = Console(page, pictures), []
        page.context.on("weberror", lambda error: errors.append(error.error))
        for name, (view, text) in CLUSTERS.items():
            with running(program, name) as cluster:
                only_the_token_signs_in(console, cluster, view, text)
                if name == "cloud":
                    for test in [*file_safety.FULL_TESTS, *stored_values.FULL_TESTS, *access.FULL_TESTS]:
                        test(console, cluster)
        assert not errors, errors
    print("the page works in all built-in clusters")


if __name__ == "__main__":
    main(*sys.argv[1:3])
