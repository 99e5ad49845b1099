"""Reads what `seedbed explain` writes with other programs: `python incident.py SEEDBED MERMAID.JS`.

Needs Chromium, tshark, and the packages playwright and perfetto.
"""

import json
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

from perfetto.protos.perfetto.trace.perfetto_trace_pb2 import Trace
from playwright.sync_api import expect, sync_playwright

MARKUP = "</script><img src=x>;#"
SCENARIO = f"""
protocol = "kv"
cluster.nodes = 3
run.duration = "1200ms"
fault = [{{ kind = "crash", target = "2", at = "900ms", lasts = "50ms" }}]
command = [{{ at = "1150ms", to = 0, what.Query.Get.key = "{MARKUP}" }}]
"""


def output(*words):
    return subprocess.run(words, check=True, stdout=subprocess.PIPE, text=True).stdout


def exports_hold_all_events(home, events):
    messages = [event for event in events if event["from"] is not None]
    assert messages and all(events[event["origin"]]["node"] == event["from"] for event in messages)
    fields = ["-Tfields", "-eip.src", "-eip.checksum.status", "-eudp.payload", "-oip.check_checksum:true"]
    packets = output("tshark", "-r", home / "pcapng", *fields).splitlines()
    assert packets == [f"10.0.0.{event['from'] + 1}\t1\t{event['text'].encode().hex()}" for event in messages]

    instants = Trace.FromString((home / "perfetto").read_bytes()).packet[3:]
    assert [(it.timestamp, it.track_event.name) for it in instants] == [(it["at"], it["text"]) for it in events]

    pattern, _, log = (home / "shiviz").read_text().split("\n", 2)
    clocks = [json.loads(found["clock"]) for found in re.finditer(pattern.replace("(?<", "(?P<"), log)]
    for event, clock, instant in zip(events, clocks, instants, strict=True):
        if event in messages:
            assert all(clock[node] >= count for node, count in clocks[event["origin"]].items())
            assert set(instant.track_event.flow_ids) & set(instants[event["origin"]].track_event.flow_ids)


def the_page_steps_and_keeps_text_as_text(page, url, events):
    seen = []
    page.on("request", lambda request: seen.append(request.url))
    page.on("pageerror", lambda error: seen.append(error))
    page.goto(url)
    expect(page.locator("#diagram")).to_contain_text("routine event")
    page.get_by_label("Show routine events").check()
    for _ in range([event["sort"] for event in reversed(events)].index("command")):
        page.keyboard.press("ArrowUp")
    expect(page.locator("#input")).to_contain_text(MARKUP)
    page.get_by_text("Next fault").click()
    expect(page.locator("#input")).to_have_text("fault: crash, until 0.950000s")
    assert seen == [url], seen


def main():
    with tempfile.TemporaryDirectory() as folder, sync_playwright() as playwright:
        home = pathlib.Path(folder)
        (home / "kv.toml").write_text(SCENARIO)
        files = [f"--{name}={home / name}" for name in ["trace", "pcapng", "perfetto", "shiviz"]]
        diagram = output(sys.argv[1], "explain", home / "kv.toml", "--mermaid", "--out", home / "kv.html", *files)
        events = json.loads((home / "trace").read_text())["events"]
        exports_hold_all_events(home, events)
        browser = playwright.chromium.launch(executable_path=shutil.which("chromium"))
        the_page_steps_and_keeps_text_as_text(browser.new_page(), (home / "kv.html").as_uri(), events)
        page = browser.new_page()
        page.add_script_tag(path=sys.argv[2])
        assert page.evaluate("text => mermaid.parse(text)", diagram)["diagramType"] == "sequence"
    print("all formats are read")


if __name__ == "__main__":
    main()
