"""Uses the site in Chromium, from its files, as a reader does: `browse.py SITE SEEDBED`."""

import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import tomllib
from pathlib import Path

from playwright.sync_api import Page, expect, sync_playwright

HERE = Path(__file__).resolve().parent
SCENARIOS = HERE.parents[1] / "scenarios"
HITS = "#mdbook-searchresults a"
# Any edit of the manual moves the ranks a little.
SHARE_FOUND_MIN = 0.9


def the_gallery_has_each_scenario(page: Page, site: str, seedbed: Path) -> None:
    page.goto(f"{site}/index.html")
    cores = ["Scheduler", "Leader election", "Database sync", "Chunked storage"]
    assert page.locator("main h2").all_inner_texts()[:4] == cores
    names = page.locator("main h3").evaluate_all("headings => headings.map(heading => heading.id)")
    assert sorted(names) == sorted({file.stem for file in SCENARIOS.glob("*.toml")} - {"Cargo", "template"})
    widths = page.locator("figure img").evaluate_all("charts => charts.map(chart => chart.naturalWidth)")
    assert len(widths) == len(names) and all(widths), widths
    # This long scenario is shortened in every build.
    expect(page.locator("figure:has([src$='files-codes.svg'])")).to_contain_text("Preview, not the result")

    with tempfile.TemporaryDirectory() as folder:
        copies = []
        for name, block in zip(names, page.locator("main pre code").all_inner_texts(), strict=True):
            new, run = map(shlex.split, block.splitlines())
            subprocess.run(new, executable=seedbed, cwd=folder, stdout=subprocess.DEVNULL, check=True)
            assert question(Path(folder, run[-1])) == question(SCENARIOS / f"{name}.toml"), name
            copies.append(run[-1])
        subprocess.run([seedbed, "check", *copies], cwd=folder, stdout=subprocess.DEVNULL, check=True)

    # Its preview covers twelve days, so neither the title nor the formula for a year may remain.
    page.goto(f"{site}/charts/files-year.svg")
    expect(page.locator("svg")).to_contain_text("shortened run")
    expect(page.locator("svg")).not_to_contain_text(re.compile("year|formula"))


def question(scenario: Path) -> object:
    return tomllib.loads(scenario.read_text(encoding="utf-8"))["question"]


def search(page: Page, term: str) -> list[str]:
    """The pages of the hits, in their order."""
    page.locator("#mdbook-searchbar").fill(term)
    # mdBook searches when a key is released.
    page.keyboard.press("End")
    expect(page.locator("#mdbook-searchresults-header")).to_contain_text(f"'{term}'")
    addresses = page.locator(HITS).evaluate_all("hits => hits.map(hit => hit.getAttribute('href'))")
    return [address.removeprefix("../").partition(".html")[0] for address in addresses]


def the_search_finds_the_terms_of_the_field(page: Page, site: str) -> None:
    page.goto(f"{site}/tutorial/install.html")
    page.keyboard.press("/")
    terms = tomllib.loads((HERE / "terms.toml").read_text(encoding="utf-8"))
    found = 0
    for term, right_page in terms.items():
        first = search(page, term)[:3]
        if right_page in first:
            found += 1
        else:
            print(f"'{term}' finds {first}, and not {right_page}")
    print(f"{found} of {len(terms)} terms have their page among the first three hits")
    assert found >= SHARE_FOUND_MIN * len(terms), "use these terms in their pages, or add them to docs/site/subjects.toml"

    assert search(page, "linearisability") == search(page, "Linearizability")
    assert search(page, "pre_vote")[0] == search(page, "prevote")[0] == "cores/elections"
    assert search(page, "byzan")[0] == "simulate/byzantine"
    assert search(page, "(*") == search(page, "xylophone") == []
    search(page, "fencing token")
    page.locator(HITS).first.click()
    expect(page.locator("#fencing-tokens")).to_be_in_viewport()


def links_lead_to_pages_and_sources(page: Page, site: str) -> None:
    page.goto(f"{site}/contents.html")
    page.locator("#mdbook-sidebar a[href$='policies/index.html']").click()
    expect(page.locator("main h1")).to_have_text("Policies")
    page.locator("#mdbook-sidebar a[href$='reference/library.html']").click()
    page.locator("main").get_by_role("link", name="scenarios/", exact=True).click()
    page.get_by_role("link", name="quickstart.toml").click()
    expect(page.locator("pre")).to_have_text((SCENARIOS / "quickstart.toml").read_text(encoding="utf-8"))


def the_references_explain_and_search(page: Page, site: str) -> None:
    page.goto(f"{site}/api.html")
    page.locator("main a[href='python/seedbed.html']").click()
    # Names that are imported on use, and members that come from a private class.
    for name in ["run", "hunt", "Results", "Context.send", "Check.not_judged"]:
        expect(page.locator(f"[id='{name}'] > .docstring")).not_to_be_empty()
    page.get_by_role("searchbox").fill("reputation")
    page.locator(".search-result a[href$='#Worker.reputation']").click()
    expect(page.locator("[id='Worker.reputation']")).to_contain_text("Its beta reputation")

    page.goto(f"{site}/api.html")
    page.get_by_role("link", name="seedbed-contract", exact=True).click()
    page.get_by_role("link", name="Search", exact=True).click()
    page.locator(".search-input").fill("Protocol")
    page.locator(".search-results a[href$='/trait.Protocol.html']").first.click()
    expect(page.locator("#main-content h1")).to_contain_text("Trait Protocol")


def main() -> None:
    site = Path(sys.argv[1]).resolve().as_uri()
    seedbed = Path(sys.argv[2]).resolve()
    expect.set_options(timeout=30_000)
    chromium = shutil.which("chromium") or sys.exit("`chromium` is not installed")
    with sync_playwright() as playwright:
        page = playwright.chromium.launch(executable_path=chromium).new_page(offline=True)
        errors: list[str] = []
        page.on("pageerror", lambda error: errors.append(f"{page.url}: {error}"))
        if "--no-charts" not in sys.argv:
            the_gallery_has_each_scenario(page, site, seedbed)
        the_search_finds_the_terms_of_the_field(page, site)
        links_lead_to_pages_and_sources(page, site)
        the_references_explain_and_search(page, site)
        assert not errors, errors
    print("the site works")


if __name__ == "__main__":
    main()
