"""Nothing that the page does with files loses a newer version, makes a folder unreadable, or hides what has happened."""

import json
import re

from file_actions import upload
from playwright.sync_api import expect


def names(cloud, prefix):
    return [file["name"] for file in json.loads(cloud.get(f"files?prefix={prefix}"))["files"]]


def replacing_keeps_a_newer_version(console, cloud):
    cloud.put("files", {"replace/a": "old"})
    console.go(view="Files", prefix="replace/")
    upload(console, "a", b"mine")
    expect(console.dialog).to_contain_text("exists already")
    cloud.put("files", {"replace/a": "newer"})
    console.answer("Replace")
    expect(console.outcome).to_contain_text("changed or deleted “replace/a” meanwhile")
    assert cloud.get("files/replace/a") == "newer"


def a_cancelled_upload_is_not_green(console, cloud):
    cloud.put("files", {"cancel/a": "old"})
    console.go(view="Files", prefix="cancel/")
    upload(console, "a", b"mine")
    console.answer("Cancel")
    expect(console.outcome).to_contain_text("Uploaded nothing")
    expect(console.outcome).not_to_have_class("good")


def no_name_becomes_a_file_and_a_folder(console, cloud):
    stored = ["pairs/file", "pairs/folder/a", "pairs/other"]
    cloud.put("files", dict.fromkeys(stored, "text"))
    console.go(view="Files", prefix="pairs/")
    upload(console, "folder", b"text")
    expect(console.outcome).to_contain_text("is a folder in the store")
    for button, verb, field, text, refusal in [
        ("Rename other", "Rename", "New name", "pairs/folder", "is a folder in the store"),
        ("Rename other", "Rename", "New name", "pairs/file/deep/a", "is a file in the store"),
        ("Rename folder/", "Rename", "New name", "pairs/file", "is a file in the store"),
        ("Rename folder/", "Rename", "New name", "pairs/" + "ü" * 128, "255 bytes"),
        ("New folder", "Open it", "Name", "file/deep", "is a file in the store"),
    ]:
        console.press(button)
        console.answer(verb, {field: text})
        expect(console.dialog.get_by_role("alert")).to_contain_text(refusal)
        console.answer("Cancel")
    assert names(cloud, "pairs/") == stored


def drop(console, *paths):
    devtools = console.page.context.new_cdp_session(console.page)
    data = {"items": [], "files": [str(path) for path in paths], "dragOperationsMask": 1}
    for event in ["dragEnter", "dragOver", "drop"]:
        devtools.send("Input.dispatchDragEvent", {"type": event, "x": 200, "y": 300, "data": data})


def a_dropped_folder_is_uploaded(console, cloud):
    local = cloud.home / "dropped"
    (local / "tree/deep").mkdir(parents=True)
    for name in ["tree/a", "tree/b", "tree/deep/c", "z"]:
        (local / name).write_text("mine")
    cloud.put("files", {"drop/tree/a": "old", "drop/tree/b": "old"})
    console.go(view="Files", prefix="drop/")
    expect(console.first_cells).to_have_text(["tree/"])
    drop(console, local / "tree", local / "z")
    console.dialog.get_by_label("tree/b").uncheck()
    console.photograph("replace-some")
    console.answer("Replace")
    expect(console.outcome).to_contain_text("Uploaded 3 of 4 files. Kept 1 stored file.")
    contents = {name: cloud.get(f"files/{name}") for name in names(cloud, "drop/")}
    assert contents == {"drop/tree/a": "mine", "drop/tree/b": "old", "drop/tree/deep/c": "mine", "drop/z": "mine"}


def an_interrupted_rename_can_be_finished(console, cloud):
    cloud.put("files", {f"rename/old/{name}": name for name in "abc"})
    console.go(view="Files", prefix="rename/")
    with console.holding("moves/rename%2Fold%2Fb"):
        console.press("Rename old/")
        console.answer("Rename", {"New name": "rename/new"})
        expect(console.outcome).to_contain_text("2 of 3")
        with console.page.expect_event("dialog") as warning:
            console.page.evaluate("setTimeout(() => location.reload())")
        with console.page.expect_event("load"):
            warning.value.accept()
    expect(console.main).to_contain_text("was interrupted")
    console.photograph("interrupted")
    console.press("Finish the rename")
    expect(console.first_cells).to_have_text(["new/"])
    assert names(cloud, "rename/") == [f"rename/new/{name}" for name in "abc"]


def merging_folders_replaces_nothing(console, cloud):
    cloud.put("files", {"merge/from/a": "from", "merge/from/b": "from", "merge/to/a": "to"})
    console.go(view="Files", prefix="merge/")
    console.press("Rename from/")
    console.answer("Rename", {"New name": "merge/to"})
    console.answer("Merge")
    expect(console.outcome).to_contain_text("Moved 1 of 2 files")
    assert names(cloud, "merge/") == ["merge/from/a", "merge/to/a", "merge/to/b"]
    assert cloud.get("files/merge/to/a") == "to"


def a_question_waits_for_an_open_dialog(console, cloud):
    cloud.put("files", {"wait/a": "old"})
    console.go(view="Files", prefix="wait/")
    console.press("Share a")
    console.answer("Share")
    link = console.dialog.get_by_label("Link").input_value()
    console.page.locator("#chooser").set_input_files({"name": "a", "mimeType": "text/plain", "buffer": b"mine"})
    expect(console.outcome).to_contain_text("waits for your answer")
    expect(console.dialog.get_by_label("Link")).to_have_value(link)
    console.answer("Close")
    console.answer("Replace")
    expect(console.outcome).to_contain_text("Uploaded “a”")


def dead_shares_say_so(console, cloud):
    ends = {"kept": "live", "deleted": "deleted or renamed", "renamed": "deleted or renamed", "replaced": "was replaced"}
    cloud.put("files", {f"shared/{name}": "text" for name in ends})
    links = {name: cloud("share", f"shared/{name}").strip() for name in ends}
    console.page.goto(links["deleted"])
    console.expect_sentence("good", "has been shared")
    cloud("files", "rm", "shared/deleted")
    console.expect_sentence("bad", "This share has ended")
    cloud("files", "mv", "shared/renamed", "shared/elsewhere")
    cloud.put("files", {"shared/replaced": "other text"})
    console.go(view="Shares")
    for name, end in ends.items():
        expect(console.row(f"shared/{name}")).to_contain_text(re.compile(end))
    console.photograph("dead-shares")


TESTS = [replacing_keeps_a_newer_version, no_name_becomes_a_file_and_a_folder, dead_shares_say_so]
FULL_TESTS = [
    a_cancelled_upload_is_not_green,
    a_dropped_folder_is_uploaded,
    an_interrupted_rename_can_be_finished,
    merging_folders_replaces_nothing,
    a_question_waits_for_an_open_dialog,
]
