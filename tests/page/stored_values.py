"""The views show what is stored: line breaks, spaces and types, whole documents, and what tasks run and answer."""

import json

from playwright.sync_api import expect

# Each name, and how the page shows it.
NAMES = {"a b": "a b", "a  b": '"a  b"', "a b ": '"a b "', "a\u00a0b": '"a\\u00a0b"',
         "a\nb": '"a\\nb"', "e\u0301": '"e\\u0301"', "é❤️": "é❤️"}


def shown_names(console):
    expect(console.first_cells).to_have_count(len(NAMES))
    return sorted(console.first_cells.all_inner_texts())


def names_that_differ_look_different(console, cloud):
    cloud.put("kv", {f"~{name}": "" for name in NAMES})
    cloud.put("files", {f"spaces/{name}": "" for name in NAMES})
    console.go(view="Files", prefix="spaces/")
    assert shown_names(console) == sorted(NAMES.values())
    console.go(view="Keys and values", prefix="~")
    expect(console.first_cells.first).to_contain_text("~")
    assert sorted(name.replace("~", "") for name in shown_names(console)) == sorted(NAMES.values())


def values_keep_their_lines(console, cloud):
    values = {"lines/empty": "", "lines/long": "line\t \r\n" * 30, "lines/short": "a:\n  b: 1"}
    cloud.put("kv", values)
    console.go(view="Keys and values", prefix="lines/")
    expect(console.first_cells).to_have_text(list(values))
    assert console.row("lines/short").locator("td").nth(1).inner_text() == values["lines/short"]
    expect(console.row("lines/empty").locator("td").nth(1)).to_have_text('""')
    console.row("lines/long").locator("summary").click()
    assert console.row("lines/long").locator("pre").text_content() == values["lines/long"]
    console.photograph("lines")


def documents_keep_their_types(console, cloud):
    values = ["37", '"37"', '""', "null", '"null"', "0.5", '"a  b"', '{"b":[1]}']
    lines = [f'{{"_id":"d{nth}","v":{value}}}' for nth, value in enumerate(values)] + ['{"_id":"missing"}']
    (cloud.home / "types.json").write_text("\n".join(lines))
    cloud("docs", "create", "types")
    cloud("docs", "import", "types", cloud.home / "types.json")
    console.go(view="Documents", collection="types", sort="_id")
    expect(console.main).to_contain_text("missing")
    shown = console.main.locator("td:nth-child(2)").all_inner_texts()
    assert shown == [*values, ""], shown
    console.photograph("types")
    console.press("d7")
    assert json.loads(console.dialog.locator("pre").inner_text()) == json.loads(cloud.get("collections/types/documents/d7"))
    console.photograph("document")
    console.answer("Close")


def tasks_have_their_programs_and_answers(console, cloud):
    tasks = cloud.home / "more-tasks.json"
    task = {"service": "primes", "argument": "100"}
    tasks.write_text(json.dumps([{**task, "name": "2026"}] + [task] * 60))
    first = json.loads(cloud.get("summary"))["submitted"]
    cloud("task", "submit", "--file", tasks)
    answer = json.loads(cloud.get(f"tasks/{first}?wait=true"))["answer"]
    console.go(view="Tasks")
    expect(console.main).to_contain_text(f"50 of {first + 61} tasks")
    console.follow("Older tasks")
    for column, text in [("name", "2026"), ("program", "primes"), ("answer", answer)]:
        expect(console.row(f"Task {first}").locator(f"[data-name={column}]")).to_have_text(text)
    console.photograph("tasks")
    for text, column, found in [("primes", "program", "primes"), ("validated", "state", "done")]:
        console.go(view="Tasks", search=text)
        expect(console.main.locator(f"[data-name={column}]").first).to_have_text(found)


def a_worker_leads_to_the_hubs(console, cloud):
    apis = [node["api"] for node in json.loads(cloud.get("cloud"))["nodes"]]
    with console.in_new_tab(f"{apis[-1]}/#view=Tasks") as worker:
        worker.sign_in(cloud.token)
        expect(worker.main.get_by_role("link")).to_have_count(3)
        expect(worker.main.get_by_role("link").first).to_have_attribute("href", f"{apis[0]}/#view=Tasks")
        worker.photograph("worker")


TESTS = [names_that_differ_look_different, values_keep_their_lines, documents_keep_their_types]
FULL_TESTS = [tasks_have_their_programs_and_answers, a_worker_leads_to_the_hubs]
