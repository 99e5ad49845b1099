"""Measures reports, comparisons and incidents in Chromium: `python layout.py SEEDBED`."""

import pathlib
import shutil
import subprocess
import sys
import tempfile

from playwright.sync_api import expect, sync_playwright

LABELS = [
    "Wide area network between Frankfurt and Singapore, with retransmission",
    "Wide area network between Frankfurt and Singapore, without retransmission",
    "東京と大阪のデータセンター間の専用回線",
    "Сеть между Москвой и Новосибирском",
]
SIZES = {"Raft with pre-vote and check quorum (etcd defaults)": 3, "七个节点的集群配置方案": 7}
SWEEP = f"""
protocol = "raft"
run = {{ duration = "6s", seeds = 3 }}
fault = [{{ kind = "crash", target = "leader", every = "2s", lasts = "1s" }}]
chart = [
    {{ name = "bars", kind = "bars", x = "network", y = "failover_ms", group = "size" }},
    {{ name = "line", kind = "line", x = "network", y = "failover_ms", group = "size" }},
    {{ name = "cdf", kind = "cdf", y = "failover_ms", group = "network", panels = "size" }},
    {{ name = "scatter", kind = "scatter", x = "sent", y = "unavailable_total_ms", y_label = "リーダー不在の合計時間" }},
    {{ name = "timeline", kind = "timeline", group = "size" }},
]
[[sweep]]
name = "network"
cases = [{", ".join(f'{{ label = "{label}", set.network.latency = "{nth}ms" }}' for nth, label in enumerate(LABELS, 1))}]
[[sweep]]
name = "size"
cases = [{", ".join(f'{{ label = "{label}", set.cluster.nodes = {nodes} }}' for label, nodes in SIZES.items())}]
"""
INCIDENT = """
protocol = "raft"
cluster.nodes = 31
run.duration = "400ms"
"""
# The texts of the charts in view that leave their picture, or share more than a pixel in both directions with another one.
COLLISIONS = """() => [...document.querySelectorAll("figure svg")].filter((svg) => svg.checkVisibility()).flatMap((svg) => {
    const all = svg.getBoundingClientRect();
    const texts = [...svg.querySelectorAll("text")].map((text) => [text.textContent, text.getBoundingClientRect()]);
    const shared = (one, other, from, to) => Math.min(one[to], other[to]) - Math.max(one[from], other[from]);
    const meet = (one, other) => shared(one, other, "left", "right") > 1 && shared(one, other, "top", "bottom") > 1;
    const leaves = (box) => shared(box, all, "left", "right") < box.width - 1 ||
        shared(box, all, "top", "bottom") < box.height - 1;
    return texts.flatMap(([text, box], nth) => [
        ...(leaves(box) ? [[svg.closest("figure").id, text]] : []),
        ...texts.slice(nth + 1).filter(([, other]) => meet(box, other)).map(([other]) => [svg.closest("figure").id, text, other]),
    ]);
})"""
OVERFLOW = "() => document.documentElement.scrollWidth - document.documentElement.clientWidth"
PAPER_WIDTH = 700


def no_text_of_a_chart_collides(page, url):
    page.goto(url)
    for width in (1280, 390):
        page.set_viewport_size({"width": width, "height": 800})
        assert page.evaluate(COLLISIONS) == [], page.evaluate(COLLISIONS)
        assert page.evaluate(OVERFLOW) == 0, width


def print_has_all_tables_and_columns(page, url):
    page.goto(url)
    page.set_viewport_size({"width": PAPER_WIDTH, "height": 1000})
    page.emulate_media(media="print")
    assert page.evaluate(OVERFLOW) == 0
    assert page.evaluate("() => [...document.querySelectorAll('td')].every((cell) => cell.checkVisibility())")


def an_incident_shows_its_texts_on_a_telephone_and_all_rows_in_print(page, url):
    page.set_viewport_size({"width": 390, "height": 800})
    page.goto(url)
    assert page.evaluate("() => view.scrollWidth <= view.clientWidth")
    page.get_by_role("button", name="Previous").click()
    assert page.evaluate("() => document.activeElement === document.body"), "Enter would repeat the button"
    page.emulate_media(media="print")
    expect(page.locator("#all-rows")).to_contain_text("n0 Start")


def main():
    seedbed = pathlib.Path(sys.argv[1]).resolve()
    with tempfile.TemporaryDirectory() as folder, sync_playwright() as playwright:
        home = pathlib.Path(folder)
        (home / "sweep.toml").write_text(SWEEP)
        (home / "incident.toml").write_text(INCIDENT)
        runs = ["run sweep.toml --out a", "run sweep.toml --seeds 3..6 --out b"]
        for line in [*runs, "diff a b a b --out d", "explain incident.toml"]:
            subprocess.run([seedbed, *line.split()], cwd=home, check=True, stdout=subprocess.DEVNULL)
        browser = playwright.chromium.launch(executable_path=shutil.which("chromium"))
        for name in ("a/report.html", "d/diff.html"):
            no_text_of_a_chart_collides(browser.new_page(), (home / name).as_uri())
            print_has_all_tables_and_columns(browser.new_page(), (home / name).as_uri())
        an_incident_shows_its_texts_on_a_telephone_and_all_rows_in_print(browser.new_page(), (home / "incident.html").as_uri())
    print("no text collides, and print loses nothing")


if __name__ == "__main__":
    main()
