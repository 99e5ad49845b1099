"""The searches of the page find what is beyond the first page, and say how far they have looked."""

import json

from playwright.sync_api import expect

# This is more than two pages of the APIs.
MANY = 2100


def keys_are_found(console, cloud):
    cloud.put("kv", {f"many/{number:04}": f"Value {number}." for number in range(MANY)})
    console.show("Keys and values")
    for text, key in [("many/2099", "many/2099"), ("y/2098", "many/2098"), ("VALUE 2097.", "many/2097")]:
        console.search(text)
        expect(console.first_cells).to_have_text([key])
        expect(console.main).to_contain_text("1 match among all 2,1")
    expect(console.page.get_by_role("searchbox")).to_be_focused()
    console.search("value")
    expect(console.main).to_contain_text("The search has paused after 1,000 keys")
    console.press("Look further")
    expect(console.main).to_contain_text("1 to 50 of 2,000")
    console.follow("Next page")
    expect(console.first_cells.first).to_have_text("many/0050")


def looking_further_outlasts_a_repeated_search(console, _):
    console.go(view="Keys and values", search="value")
    expect(console.main).to_contain_text("The search has paused after 1,000 keys")
    # The page repeats a search every second. The click comes while that waits for its answer.
    with console.holding("kv?prefix=value") as held:
        console.page.wait_for_event("request", lambda request: "kv?prefix=value" in request.url)
        console.press("Look further")
        expect(console.main).to_contain_text("1 to 50 of 2,000")
        with console.page.expect_response(lambda response: "kv?prefix=&" in response.url):
            held[0].continue_()
    # One round more has begun, so the one before has drawn its view.
    for _ in range(2):
        console.page.wait_for_event("request", lambda request: "whoami" in request.url)
    assert "1 to 50 of 2,000" in console.main.inner_text()


def lists_have_their_totals(console, _):
    for place, total in [
        ({"view": "Keys and values", "prefix": "many/"}, "50 of 2,100 keys"),
        ({"view": "Documents", "collection": "people", "search": "/age>=100"}, "50 of 2,000 documents"),
        ({"view": "Files", "prefix": "far/below/"}, "1 file with 4\u00a0B"),
        ({"view": "Users"}, "1 user."),
    ]:
        console.go(**place)
        expect(console.main).to_contain_text(total)


def documents_are_found_and_sorted(console, cloud):
    lines = (json.dumps({"_id": f"p{number:04}", "age": number, "home": {"city": f"City {number}."}}) for number in range(MANY))
    (cloud.home / "people.json").write_text("\n".join(lines))
    cloud("docs", "create", "people")
    cloud("docs", "import", "people", cloud.home / "people.json")
    console.show("Documents")
    console.follow("people")
    expect(console.main.locator("th")).to_have_text(["_id", "age", "home"])
    console.search("city 2050.")
    expect(console.first_cells).to_have_text(["p2050"])
    console.search("/age>=2098")
    expect(console.first_cells).to_have_count(2)
    for heading in ["age ↑", "age ↓"]:
        console.main.locator("th").get_by_role("link", name="age").click()
        expect(console.main.locator("th").nth(1)).to_have_text(heading)
    expect(console.first_cells).to_have_text(["p2099", "p2098"])


def the_rest_is_found(console, cloud):
    cloud.put("files", {"far/below/Needle.txt": "text"})
    cloud("user", "add", "passer-by")
    cloud("user", "remove", "passer-by")
    for view, text, found in [
        ("Files", "needle", "far/below/Needle.txt"),
        ("Tasks", "onerror", "Task 0"),
        ("Users", "shop/", "shop"),
    ]:
        console.show(view)
        console.search(text)
        expect(console.first_cells).to_have_text([found])
    for view, text, found, other in [
        ("Events", "connects with n1", "Connects with n1", "Connects with n2"),
        ("Audit log", "passer-by", "Remove the user passer-by", "shop"),
    ]:
        console.show(view)
        console.search(text)
        expect(console.main).to_contain_text(found)
        expect(console.main).not_to_contain_text(other)


def drive(console, cloud):
    keys_are_found(console, cloud)
    documents_are_found_and_sorted(console, cloud)
    the_rest_is_found(console, cloud)
    looking_further_outlasts_a_repeated_search(console, cloud)
    lists_have_their_totals(console, cloud)
