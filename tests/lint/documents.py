#!/usr/bin/env python3
"""The manual has no dead link or anchor, also where it is installed, and only its page about versions speaks of commits and of
other releases."""
import posixpath
import re
import sys
from collections.abc import Iterator
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
VERSIONS = TOP / "docs/reference/versions.md"
PACKAGING = TOP / "etc/packaging"
DOCDIR = "usr/share/doc/motet/"
LINK = re.compile(r"\]\(([^)\s]+)\)")
# Both digits and letters, or every long number would be one.
HASH = re.compile(r"(?<![\w-])g?(?=[0-9a-f]*[0-9])(?=[0-9a-f]*[a-f])[0-9a-f]{7,40}(?![\w-])")
RELEASE_ROW = re.compile(r"^\| [0-9.]+ \| [0-9a-f]+ \|$", re.M)
RELATIVE = re.compile(r"\b(?:this|older)\s+releases?\b", re.I)

Copy = dict[str, Path]  # the name of each file in a copy of the manual, and its source


def prose(page: Path) -> str:
    """A page without its fenced examples."""
    return re.sub(r"^ *```.*?^ *```", "", page.read_text(), flags=re.M | re.S)


def anchors(page: Path) -> set[str]:
    """Those that the usual renderers make of its headings."""
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in re.findall(r"^#+ (.*)", prose(page), re.M)}


def dead_links(files: Copy) -> Iterator[tuple[Path, str]]:
    """Relative links that lead to no file or folder of this copy, or to no heading there."""
    for path, page in files.items():
        for link in LINK.findall(prose(page)) if path.endswith(".md") else ():
            name, _, anchor = link.partition("#")
            target = posixpath.normpath(posixpath.join(posixpath.dirname(path), name)) if name else path
            if target in files:
                found = not anchor or anchor in anchors(files[target])
            else:
                found = "://" in link or any(other.startswith(target + "/") for other in files)
            if not found:
                yield page, link


def words_after(beginning: str, *files: Path) -> list[str]:
    """The rest of each line that begins so."""
    return [word for file in files for rest in re.findall(rf"^{beginning}(.*)", file.read_text(), re.M) for word in rest.split()]


def installed() -> Copy:
    """What `make install` puts into the folder of documents. The rpm has the same."""
    makefiles = TOP / "GNUmakefile.am", PACKAGING / "module.mk"
    files = {posixpath.basename(name): TOP / name for name in words_after(r"dist_doc_DATA \+?=", *makefiles)}
    for name in words_after("manual =", *makefiles):
        files |= {str(file.relative_to(TOP)): file for file in (TOP / name, *(TOP / name).rglob("*")) if file.is_file()}
    return files


def packaged() -> Copy:
    """What Debian's package makes of that: it removes files, adds links, and compresses what has more than 4 KiB."""
    rules = PACKAGING / "debian/rules"
    removed = {word.removeprefix("debian/tmp/") for word in words_after(r"\trm ", rules)}
    spared = [word.removeprefix("-X") for word in words_after(r"\tdh_compress ", rules)]
    files = {}
    for name, file in installed().items():
        compressed = file.stat().st_size > 4096 and not any(part in DOCDIR + name for part in spared)
        if DOCDIR + name not in removed:
            files[name + (".gz" if compressed else "")] = file
    links = [word.removeprefix(DOCDIR) for word in words_after("(?!#)", PACKAGING / "debian/motet.links")]
    files["copyright"] = PACKAGING / "debian/copyright"
    return files | {link: files[target] for target, link in zip(links[::2], links[1::2]) if target in files}


def hashes(page: Path) -> list[str]:
    """Commits that are named outside the table of releases."""
    return HASH.findall(RELEASE_ROW.sub("", page.read_text()) if page == VERSIONS else page.read_text())


def foreign_code(page: Path) -> list[str]:
    """The first line of each piece of C that no example has, and that therefore no test compiles."""
    examples = "".join(file.read_text() for file in TOP.glob("etc/examples/**/*.c"))
    return [code.splitlines()[0] for code in re.findall(r"^```c\n(.*?)^```", page.read_text(), re.M | re.S) if code not in examples]


def main() -> int:
    """A line for each rule."""
    pages = sorted([*TOP.glob("*.md"), *TOP.glob("docs/**/*.md")])
    everything = pages + sorted(TOP.glob("docs/man/*"))
    in_tree = {str(file.relative_to(TOP)): file for file in installed().values() if file.parent != PACKAGING}
    found = {
        "every page is installed": [(page, "left out") for page in everything if page not in installed().values()],
        "every relative link leads somewhere": list(dead_links(in_tree)),
        "every link works after make install": list(dead_links(installed())),
        "every link works in Debian's package": list(dead_links(packaged())),
        "no link leads to troff": [(page, link) for page in pages for link in LINK.findall(prose(page)) if re.search(r"\bman/", link)],
        "code in C is quoted from an example": [(page, line) for page in pages for line in foreign_code(page)],
        "only the table of releases names commits": [(page, word) for page in everything for word in hashes(page)],
        "only versions.md speaks of this or an older release": [
            (page, words) for page in everything if page != VERSIONS for words in RELATIVE.findall(page.read_text())
        ],
    }
    for rule, faults in found.items():
        places = "; ".join(f"{page.relative_to(TOP)}: {what}" for page, what in faults)
        print(f"not ok - {rule}: {places}" if faults else f"ok - {rule}")
    return int(any(found.values()))


if __name__ == "__main__":
    sys.exit(main())
