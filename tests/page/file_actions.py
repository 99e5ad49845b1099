"""What a user does with files on the page."""

import json
from urllib.parse import quote

from console import MARKUP, WIDE
from playwright.sync_api import expect

SVG = '<svg xmlns="http://www.w3.org/2000/svg" onload="alert(1)"/>'
# Only S3 can write such names.
ODD_NAMES = ["b/", "b/a", "b/a//c", "b/../x"]


def upload(console, name, content):
    with console.page.expect_file_chooser() as chooser:
        console.press("Upload files")
    chooser.value.set_files({"name": name, "mimeType": "text/html", "buffer": content})


def a_new_folder_takes_uploads(console, cloud):
    console.show("Files")
    console.press("New folder")
    console.answer("Open it", {"Name": ".."})
    expect(console.dialog.get_by_role("alert")).to_contain_text("dots")
    console.answer("Open it", {"Name": "trip"})
    expect(console.main.get_by_label("Path")).to_contain_text("All files / trip")
    upload(console, "a.txt", b"the first")
    expect(console.outcome).to_contain_text("Uploaded “a.txt”")
    for verb, outcome, content in [("Cancel", "Uploaded nothing", "the first"), ("Replace", "Uploaded “a.txt”", "the second")]:
        upload(console, "a.txt", b"the second")
        console.answer(verb)
        expect(console.outcome).to_contain_text(outcome)
        cloud("files", "get", "trip/a.txt", cloud.home / verb)
        assert (cloud.home / verb).read_text() == content
    dropped = console.page.evaluate_handle("() => new DataTransfer()")
    dropped.evaluate("it => it.items.add(new File(['b'], 'b.txt'))")
    console.page.dispatch_event("main", "drop", {"dataTransfer": dropped})
    expect(console.first_cells).to_have_text(["a.txt", "b.txt"])


def files_are_sorted(console):
    for order in [["b.txt", "a.txt"], ["a.txt", "b.txt"]]:
        console.follow("size")
        expect(console.first_cells).to_have_text(order)


def renaming_replaces_nothing(console):
    console.press("Rename a.txt")
    console.answer("Rename", {"New name": "trip/b.txt"})
    expect(console.dialog.get_by_role("alert")).to_contain_text("exists already")
    console.answer("Rename", {"New name": "trip/deep/c ?#%.txt"})
    expect(console.first_cells).to_have_text(["deep/", "b.txt"])
    console.follow("All files")
    console.press("Rename trip/")
    console.answer("Rename", {"New name": "journey"})
    expect(console.outcome).to_contain_text("Moved 2 files")
    console.follow("journey/")


def deleting_asks_first(console, cloud):
    console.press("Delete b.txt")
    console.photograph("delete")
    # The focus is on the harmless answer.
    console.page.keyboard.press("Enter")
    expect(console.dialog).to_be_hidden()
    console.press("Delete b.txt")
    cloud.put("files", {"journey/b.txt": "somebody's new text"})
    console.answer("Delete")
    expect(console.dialog.get_by_role("alert")).to_contain_text("meanwhile")
    console.page.keyboard.press("Escape")
    expect(console.main).to_contain_text("19\u00a0B")
    console.press("Delete b.txt")
    console.answer("Delete")
    expect(console.first_cells).to_have_text(["deep/"])
    console.press("Delete deep/")
    expect(console.dialog).to_contain_text("1 file with 10\u00a0B")
    console.answer("Delete")
    expect(console.main).to_contain_text("No files here")
    assert "journey" not in cloud("files", "ls")


def names_from_s3_are_deleted_as_they_are(console):
    files = [{"name": name, "size": 0, "version": 1, "modified": "2026-01-01T00:00:00Z", "blake3": None} for name in ODD_NAMES]
    deleted = []

    def store(route):
        if route.request.method == "DELETE":
            deleted.append(route.request.url.split("/api/v1/files/")[1].rstrip("?"))
            return route.fulfill(status=204)
        is_top = "folders=true" in route.request.url
        return route.fulfill(json={"files": [] if is_top else files, "folders": ["b/"] if is_top else [], "next": None})

    def is_about_files(url):
        return "/api/v1/files" in url

    console.page.route(is_about_files, store)
    console.follow("All files")
    console.press("Delete b/")
    console.answer("Delete")
    expect(console.outcome).to_contain_text("Deleted 4 files")
    console.page.unroute(is_about_files)
    assert deleted == [quote(name, safe="") for name in ODD_NAMES], deleted


def folder_markers_follow_their_folder(console, cloud):
    def names(prefix):
        return [file["name"] for file in json.loads(cloud.get(f"files?prefix={prefix}"))["files"]]

    cloud.put_through_s3("album/", "album/old/", "album/old/a", "album/old/empty/", "album/spare/")
    console.follow("album/")
    console.press("Rename old/")
    console.answer("Rename", {"New name": "album/new"})
    expect(console.outcome).to_contain_text("Moved 3 files")
    assert names("album/") == ["album/new/", "album/new/a", "album/new/empty/", "album/spare/"]
    console.press("Delete spare/")
    console.answer("Delete")
    expect(console.first_cells).to_have_text(["new/"])
    console.press("Rename new/")
    console.answer("Rename", {"New name": "outside"})
    expect(console.outcome).to_contain_text("markers of S3 were dropped")
    assert names("album/") == []
    assert names("outside/") == ["outside/a"]
    cloud("files", "rm", "outside/a")
    console.follow("All files")


def previews_go_by_content_and_run_nothing(console, cloud):
    cloud.put("files", {"page.png": MARKUP, "drawing.svg": SVG, "zeros": bytes(100)}, "image/svg+xml")
    cloud.put("files", {"shot.html": console.page.screenshot()}, "text/html")
    for name, text in [("page.png", MARKUP), ("drawing.svg", SVG), ("zeros", "Only text and pictures")]:
        console.press(name)
        expect(console.dialog).to_contain_text(text)
        expect(console.dialog.locator("img, svg")).to_have_count(0)
        console.answer("Close")
    console.press("shot.html")
    expect(console.dialog.get_by_alt_text("shot.html")).to_have_js_property("naturalWidth", WIDE)
    console.photograph("preview")
    console.answer("Close")


def a_share_is_made_and_removed(console):
    console.press("Share drawing.svg")
    console.answer("Share", {"For the user": "nobody"})
    expect(console.dialog.get_by_role("alert")).not_to_be_empty()
    console.answer("Share", {"For the user": "shop", "Number of views": "3"})
    expect(console.dialog).to_contain_text("shop can view the file 3 times")
    console.answer("Close")
    console.show("Shares")
    console.press("Remove the share of drawing.svg")
    console.answer("Remove")
    expect(console.first_cells).to_have_text([MARKUP])


def a_link_counts_clicks_only(console):
    console.show("Files")
    console.press("Share shot.html")
    console.answer("Share")
    link = console.dialog.get_by_label("Link").input_value()
    console.answer("Close")
    console.page.goto(link)
    console.page.reload()
    console.press("Use one view")
    expect(console.page.get_by_alt_text("shot.html")).to_have_js_property("naturalWidth", WIDE)
    console.photograph("share")
    console.page.reload()
    expect(console.main.get_by_role("button", name="Use one view")).to_be_disabled()
    console.expect_sentence("bad", "no views left")


def drive(console, cloud):
    a_new_folder_takes_uploads(console, cloud)
    files_are_sorted(console)
    renaming_replaces_nothing(console)
    deleting_asks_first(console, cloud)
    names_from_s3_are_deleted_as_they_are(console)
    folder_markers_follow_their_folder(console, cloud)
    previews_go_by_content_and_run_nothing(console, cloud)
    a_share_is_made_and_removed(console)
    a_link_counts_clicks_only(console)
    console.page.goto(cloud.api)
