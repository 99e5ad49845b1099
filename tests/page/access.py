"""Signing in and out, and what a user with narrow grants sees."""

import contextlib

from file_actions import upload
from file_safety import names
from playwright.sync_api import expect


@contextlib.contextmanager
def as_user(console, cloud, name, *grants):
    cloud("user", "add", name, *grants)
    cloud("user", "add-key", name, cloud.home / f"{name}.key")
    with console.in_new_tab(cloud.api) as own:
        own.sign_in((cloud.home / f"{name}.key").read_text())
        expect(own.page.locator("#about")).to_contain_text(name)
        yield own


def a_forbidden_place_says_so(console, cloud):
    for collection in ["granted", "granted2"]:
        cloud("docs", "create", collection)
    with as_user(console, cloud, "reader", "documents:read:granted", "kv:read:empty") as reader:
        for place, text in [
            ({"view": "Documents", "collection": "granted2"}, "You may not read the collection “granted2”"),
            ({"view": "Nodes"}, "needs the grant cluster:read"),
            ({"view": "Files"}, "needs the grant files:read"),
            ({"view": "Keys and values", "prefix": "emptyish"}, "You may not read the keys"),
            ({"view": "Nothing"}, "no view named “Nothing”"),
        ]:
            reader.go(**place)
            expect(reader.main).to_contain_text(text)
            reader.photograph(f"forbidden-{place['view']}")


def hints_advise_only_what_is_allowed(console, cloud):
    grants = ["documents:read:none", "kv:read:none", "tasks:read", "services:read:none"]
    with as_user(console, cloud, "onlooker", *grants) as onlooker:
        for view, text in [("Documents", "No collections"), ("Keys and values", "No keys"), ("Tasks", "No tasks"),
                           ("Functions", "No functions"), ("Shares", "No shares")]:
            onlooker.go(view=view)
            expect(onlooker.main).to_contain_text(text)
            expect(onlooker.main).not_to_contain_text("seedbed")


def an_upload_keeps_its_name_under_any_grant(console, cloud):
    with as_user(console, cloud, "exact", "files:write:inv") as user:
        user.go(view="Files")
        upload(user, "plain.txt", b"text")
        expect(user.first_cells).to_have_text(["plain.txt"])
    with as_user(console, cloud, "starred", "files:write:inv*") as user:
        user.go(view="Files")
        upload(user, "plain.txt", b"text")
        expect(user.outcome).to_contain_text("You may write only to inv*")
        upload(user, "invoice.txt", b"text")
        expect(user.first_cells).to_have_text(["inv/", "invoice.txt"])
    assert names(cloud, "inv") == ["inv/plain.txt", "invoice.txt"]


def the_next_user_inherits_nothing(console, cloud):
    with console.in_new_tab(f"{cloud.api}/#view=Users&search=private") as tab:
        tab.sign_in(cloud.token)
        expect(tab.page.get_by_role("searchbox")).to_have_value("private")
        tab.page.get_by_role("button", name="Sign out").click()
        expect(tab.page).to_have_url(f"{cloud.api}/")
        tab.sign_in(cloud.token)
        tab.show("Users")
        expect(tab.page.get_by_role("searchbox")).to_have_value("")


def a_wrong_token_is_refused(console, cluster):
    console.sign_in("0" * len(cluster.token))
    expect(console.page.get_by_role("alert")).to_contain_text("The key is wrong")
    console.photograph("wrong-token")


def the_form_of_an_open_cluster_is_optional(console, cluster):
    console.page.goto(cluster.api)
    console.page.locator("header").get_by_role("button", name="Sign in").click()
    a_wrong_token_is_refused(console, cluster)
    console.page.get_by_role("button", name="Cancel").click()
    expect(console.main).to_contain_text("nodes are ready")
    console.page.locator("header").get_by_role("button", name="Sign in").click()
    console.sign_in(cluster.token)
    expect(console.page.get_by_role("button", name="Sign out")).to_be_visible()


TESTS = [a_forbidden_place_says_so, an_upload_keeps_its_name_under_any_grant, the_next_user_inherits_nothing]
FULL_TESTS = [hints_advise_only_what_is_allowed]
