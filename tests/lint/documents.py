#!/usr/bin/env python3
"""The manual has no dead link or anchor, and only its page about upgrades speaks of commits and of other releases."""
import re
import sys
from collections.abc import Iterator
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
UPGRADING = TOP / "docs/guide/upgrading.md"
LINK = re.compile(r"\]\(([^)\s]+)\)")
# Both digits and letters, or every long number would be one.
HASH = re.compile(r"(?<![\w-])g?(?=[0-9a-f]*[0-9])(?=[0-9a-f]*[a-f])[0-9a-f]{7,40}(?![\w-])")
RELEASE_ROW = re.compile(r"^\| [0-9.]+ \| [0-9a-f]+ \|$", re.M)
RELATIVE = re.compile(r"\b(?:this|older)\s+releases?\b", re.I)


def prose(page: Path) -> str:
    """A page without its fenced examples."""
    return re.sub(r"^```.*?^```", "", page.read_text(), flags=re.M | re.S)


def anchors(page: Path) -> set[str]:
    """Those that the usual renderers make of its headings."""
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in re.findall(r"^#+ (.*)", prose(page), re.M)}


def dead_links(page: Path) -> Iterator[str]:
    """Relative links that lead nowhere."""
    for link in LINK.findall(prose(page)):
        name, _, anchor = link.partition("#")
        target = page.parent / name if name else page
        if "://" not in link and (not target.exists() or (anchor and anchor not in anchors(target))):
            yield link


def hashes(page: Path) -> list[str]:
    """Commits that are named outside the table of releases."""
    return HASH.findall(RELEASE_ROW.sub("", page.read_text()) if page == UPGRADING else page.read_text())


def main() -> int:
    """A line for each rule."""
    pages = sorted([*TOP.glob("*.md"), *TOP.glob("docs/**/*.md")])
    everything = pages + sorted(TOP.glob("docs/man/*"))
    found = {
        "every relative link leads somewhere": [(page, link) for page in pages for link in dead_links(page)],
        "only the table of releases names commits": [(page, word) for page in everything for word in hashes(page)],
        "only upgrading.md speaks of this or an older release": [
            (page, words) for page in everything if page != UPGRADING for words in RELATIVE.findall(page.read_text())
        ],
    }
    for rule, faults in found.items():
        places = "; ".join(f"{page.relative_to(TOP)}: {what}" for page, what in faults)
        print(f"not ok - {rule}: {places}" if faults else f"ok - {rule}")
    return int(any(found.values()))


if __name__ == "__main__":
    sys.exit(main())
