#!/usr/bin/env python3
"""Manual pages of section 3 from the comments of the public headers.

  function_pages.py --output DIR --version TEXT --expect "NAME.3 ..." HEADER...    writes the pages; fails if the names are others
  function_pages.py --list HEADER...                                              prints the names

A block of declarations without an empty line between them shares the comment in front of it and one page; the other names lead
there. The first comment of a header is its overview, with the rules that all of its calls have; a paragraph "## Title"
there begins a subsection. The overview page of NAME.h shows etc/examples/overview/NAME.c.
"""
import argparse
import re
import sys
import textwrap
from dataclasses import dataclass, field
from pathlib import Path

EXAMPLES = Path(__file__).resolve().parent.parent / "examples/overview"
CODE = re.compile(r"^(CS_[A-Z_]+(?:, CS_[A-Z_]+)*) {1,}(?=\S)")
COMMENT = re.compile(r"/\*(\*?)(.*?)\*/", re.S)
PROTOTYPE = re.compile(r"^(?!typedef|static|struct|enum|extern)[a-z_]+ (?:char )?\*?([a-z0-9_]+)\([^;{}]*\);", re.M | re.S)
TYPE = re.compile(r"^(?:typedef (?:struct|enum) \{.*?^\} \w+;|typedef [^;{]*;|struct \w+ \{.*?^\};)", re.M | re.S)


@dataclass
class Item:
    """A row of a list: an argument or an error, and what is said of it."""

    name: str
    text: str


@dataclass
class Text:
    """A comment taken apart."""

    paragraphs: list[str] = field(default_factory=list)
    arguments: list[Item] = field(default_factory=list)
    errors: list[Item] = field(default_factory=list)
    result: str = ""


@dataclass
class Page:
    """Declarations that share a comment."""

    names: list[str]
    declarations: str
    text: Text


@dataclass
class Header:
    """What a header offers, in its order."""

    include: str
    name: str
    library: str
    overview: list[str]
    rules: list[Item]
    notes: list[str]
    types: dict[str, tuple[str, str]]  # name: comment, declaration
    pages: list[Page]


def lines_of(comment: str) -> list[str]:
    """The comment's lines without their stars; indentation beyond one blank stays, it continues a row."""
    return [
        re.sub(r"^\s*\* ?", "", line).rstrip() if re.match(r"\s*\*", line) else line.strip() for line in comment.strip("\n").split("\n")
    ]


def joined(parts: list[str]) -> str:
    """One paragraph of several lines."""
    return " ".join(part.strip() for part in parts if part.strip())


def parse_text(comment: str) -> Text:
    """Paragraphs, @param, @retval and @return of a comment."""
    out = Text()
    prepared = re.sub(r"(\S) (@retval|@return)", r"\1\n\2", "\n".join(lines_of(comment)))
    paragraph: list[str] = []
    row: Item | None = None

    def close() -> None:
        if paragraph:
            out.paragraphs.append(joined(paragraph))
            paragraph.clear()

    for line in prepared.split("\n"):
        tag = re.match(r"@(param|retval|return)\s+(.*)", line)
        if tag:
            close()
            row = None
            kind, rest = tag[1], tag[2]
            code = CODE.match(rest)
            if kind == "param":
                name, _, said = rest.partition(" ")
                row = Item(name, said.strip())
                out.arguments.append(row)
            elif kind == "retval" and code and not re.search(r"[;,(] ?(?:CS_|neither)", rest[code.end() :]):
                row = Item(code[1], rest[code.end() :].strip())
                out.errors.append(row)
            else:
                out.result = joined([out.result, rest])
        elif not line:
            close()
            row = None
        elif line.startswith("  ") and row is not None:
            row.text += " " + line.strip()
        elif line.startswith("  ") and out.result and not paragraph:
            out.result = joined([out.result, line])
        else:
            row = None
            paragraph.append(line)
    close()
    return out


def parse_overview(comment: str) -> tuple[list[str], list[Item], list[str]]:
    """The paragraphs before the rules of all calls, the rules, and what follows them."""
    before: list[str] = []
    after: list[str] = []
    rules: list[Item] = []
    current: list[str] = []
    seen = False

    def close() -> None:
        if current:
            (after if seen else before).append(joined(current))
            current.clear()

    for line in lines_of(comment):
        if line.startswith("Rules of all calls"):
            close()
            seen = True
        elif seen and (code := re.match(r"\s+(CS_[A-Z_]+(?:, CS_[A-Z_]+)*)\s+(.*)", line)):
            rules.append(Item(code[1], code[2]))
        elif seen and line.startswith("   ") and rules and not current:
            rules[-1].text += " " + line.strip()
        elif not line:
            close()
        else:
            current.append(line)
    close()
    return before, rules, after


def name_of_type(declaration: str) -> str:
    """The name a type declaration introduces."""
    match = re.search(r"\(\*(\w+)\)", declaration) or re.search(r"^struct (\w+) \{", declaration) or re.search(r"(\w+);$", declaration)
    return match[1] if match else ""


def parse_header(path: Path) -> Header:
    """Reads one public header."""
    source = path.read_text()
    first = COMMENT.search(source)
    if first is None:
        sys.exit(f"{path}: begins without a comment")
    overview, rules, notes = parse_overview(first[2])
    link = re.search(r"\s-(l[a-z_]+)", joined(lines_of(first[2]))) or re.search(r"(libcorosync_common)", first[2])
    library = "-" + link[1] if link and link[1].startswith("l") and not link[1].startswith("lib") else "-lcorosync_common"
    types: dict[str, tuple[str, str]] = {}
    pages: list[Page] = []
    for match in TYPE.finditer(source):
        before = source[: match.start()].rstrip(" \t")
        said = ""
        if before.endswith("*/\n"):
            said = before[before.rindex("/*") :].strip()
            said = joined(lines_of(COMMENT.sub(r"\2", said)))
        types[name_of_type(match[0])] = (said, match[0])
    # Each comment and what stands below it up to the next empty line or comment.
    for match in re.finditer(r"/\*\*(?!<)((?:(?!\*/).)*)\*/\n((?:(?!/\*\*)[^\n]+\n)+)", source, re.S):
        names = PROTOTYPE.findall(match[2])
        if names:
            pages.append(Page(names, match[2].strip(), parse_text(match[1])))
    documented = {name for page in pages for name in page.names}
    for name in PROTOTYPE.findall(source):
        if name not in documented:
            sys.exit(f"{path}: {name}() has no comment")
    return Header(f"{path.parent.name}/{path.name}", path.stem, library, overview, rules, notes, types, pages)


def roff(text: str) -> str:
    """Text for the page: names of functions and arguments stand out."""
    text = text.replace("\\", "\\e").replace("-", "\\-")
    text = re.sub(r"@p (\w+)", r"\\fI\1\\fP", text)
    text = re.sub(r"`([^`]+)`", r"\\fI\1\\fP", text)
    text = re.sub(r"\b([a-z][a-z0-9_]+)\(\)", r"\\fB\1\\fP()", text)
    text = re.sub(r"\b(CS_[A-Z_]+|[A-Z]+_[A-Z0-9_]+)\b", r"\\fB\1\\fP", text)
    folded = textwrap.wrap(text, 110, break_long_words=False, break_on_hyphens=False)
    return "\n".join("\\&" + line if line[:1] in ".'" else line for line in folded)


def code(text: str) -> list[str]:
    """Declarations as they stand in the header."""
    lines = [line.replace("/**<", "/*").replace("\\", "\\e").replace("-", "\\-") for line in text.split("\n")]
    return [".nf", *("\\&" + line if line[:1] in ".'" else line for line in lines), ".fi"]


def rows(items: list[Item]) -> list[str]:
    """A list of names with their texts."""
    out: list[str] = []
    for item in items:
        out += [
            ".TP",
            ".B " + item.name.replace("-", "\\-"),
            roff(item.text[:1].upper() + item.text[1:] + ("" if item.text.endswith(".") else ".")),
        ]
    return out


def errors_of(page: Page, rules: list[Item]) -> list[Item]:
    """The page's own errors, then those of all calls; one row for each."""
    out = [Item(error.name, error.text) for error in page.text.errors]
    for rule in rules:
        if rule.text.startswith("where named"):
            for error in out:
                if error.name == rule.name and not error.text:
                    error.text = rule.text.partition(": ")[2]
            continue
        general = re.sub(r"^also for ", "", rule.text)
        own = next((error for error in out if error.name == rule.name), None)
        if own is None:
            out.append(Item(rule.name, general))
        elif rule.name == "CS_ERR_INVALID_PARAM":
            own.text = re.sub(r"^also: ", "", own.text).rstrip(".") + "; " + general
    return out


def summary(text: Text) -> str:
    """The first clause, as a manual page's one line has it."""
    said = text.paragraphs[0] if text.paragraphs else text.result
    ends = [
        match.start()
        for match in re.finditer(r"[.;:](?:\s|$)", said)
        if said.count("(", 0, match.start()) == said.count(")", 0, match.start())
    ]
    first = said[: ends[0]] if ends else said
    first = re.sub(r"[`@]p? ?", "", first).replace("-", "\\-")
    return first[:1].lower() + first[1:] if not re.match(r"[A-Z]{2}|CS_", first) else first


def used_types(declarations: str, headers: list[Header]) -> list[tuple[str, str]]:
    """The types that the declarations name, and those that these name, as far as the headers define them."""
    known = {name: value for header in headers for name, value in header.types.items()}
    wanted = [name for name in known if re.search(rf"\b{name}\b", declarations) and name != "cs_error_t"]
    for name in wanted:
        wanted += [other for other in known if other not in wanted and other != "cs_error_t" and re.search(rf"\b{other}\b", known[name][1])]
    return [known[name] for name in wanted if not name.endswith("handle_t")]


def described_types(types: list[tuple[str, str]]) -> list[str]:
    """Type declarations, each below what is said of it."""
    out: list[str] = []
    for said, declaration in types:
        out += [".PP"] + ([roff(said), ".PP"] if said else []) + code(declaration)
    return out


def function_page(header: Header, page: Page, headers: list[Header], version: str) -> str:
    """The page of a function or of several that belong together."""
    text = page.text
    see = {
        name
        for line in [*text.paragraphs, *(item.text for item in text.errors + text.arguments)]
        for name in re.findall(r"\b([a-z0-9_]+)\(\)", line)
    }
    known = {name for one in headers for other in one.pages for name in other.names}
    out = [
        f'.TH "{page.names[0].upper()}" 3 "" "Motet {version}" "Motet"',
        ".nh",
        ".ad l",
        ".SH NAME",
        f"{', '.join(page.names)} \\- {summary(text)}",
        ".SH SYNOPSIS",
        f".B #include <{header.include}>",
        ".PP",
        *code(page.declarations),
        ".PP",
        f"Link with \\fI{header.library.replace('-', chr(92) + '-')}\\fP.",
        ".SH DESCRIPTION",
    ]
    for paragraph in text.paragraphs:
        out += [".PP", roff(paragraph)]
    if text.arguments:
        out += [".SH ARGUMENTS", *rows(text.arguments)]
    types = used_types(page.declarations, headers)
    if types:
        out += [".SH TYPES", *described_types(types)]
    out.append(".SH RETURN VALUE")
    if text.result:
        out.append(roff(text.result[:1].upper() + text.result[1:]))
    elif page.declarations.startswith("cs_error_t"):
        good = next((": " + error.text for error in text.errors if error.name == "CS_OK"), "")
        out.append(roff(f"CS_OK{good}; or one of the errors below." if header.rules else "An error code."))
    if header.rules and page.declarations.startswith("cs_error_t"):
        out += [".SH ERRORS", *rows([error for error in errors_of(page, header.rules) if error.name != "CS_OK"])]
    if header.notes:
        out += [".SH NOTES"]
        for note in header.notes:
            out += [".PP", roff(note)]
    others = sorted((see & known) - set(page.names))
    out += [".SH SEE ALSO", ",\n".join(f".BR {name} (3)" for name in [f"{header.name}_overview", *others]).replace(",\n", " ,\n")]
    return "\n".join(line for line in out if line) + "\n"


def overview_page(header: Header, version: str) -> str:
    """What a library is for, its functions, types and common rules."""
    what = re.split(r"[.:](?:\s|$)", header.overview[0], maxsplit=1)[0]
    out = [
        f'.TH "{header.name.upper()}_OVERVIEW" 3 "" "Motet {version}" "Motet"',
        ".nh",
        ".ad l",
        ".SH NAME",
        f"{header.name}_overview \\- {(what[:1].lower() + what[1:]).replace('-', chr(92) + '-')}",
        ".SH SYNOPSIS",
        f".B #include <{header.include}>",
        ".SH DESCRIPTION",
    ]
    for paragraph in header.overview:
        out += [".SS " + paragraph[3:]] if paragraph.startswith("## ") else [".PP", roff(paragraph)]
    out.append(".SH FUNCTIONS")
    for page in header.pages:
        for name in page.names:
            out += [".TP", f".BR {name} (3)", roff(summary(page.text).replace("\\-", "-")) + "."]
    if header.types:
        out += [".SH TYPES", *described_types(list(header.types.values()))]
    if header.rules:
        out += [".SH ERRORS OF ALL CALLS", *rows(header.rules)]
    if header.notes:
        out.append(".SH NOTES")
        for note in header.notes:
            out += [".PP", roff(note)]
    example = EXAMPLES / f"{header.name}.c"
    if example.exists():
        out += [".SH EXAMPLES", *code(example.read_text().rstrip())]
    others = dict.fromkeys(re.findall(r"\b(\w+_overview)\(3\)", " ".join(header.overview)))
    out += [".SH SEE ALSO", *(f".BR {name} (3)," for name in others), ".BR motet (8)"]
    return "\n".join(line for line in out if line) + "\n"


def main() -> int:
    """Reads the headers and writes what was asked for."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--list", action="store_true")
    parser.add_argument("--output", type=Path)
    parser.add_argument("--version", default="")
    parser.add_argument("--expect", default="")
    parser.add_argument("headers", nargs="+", type=Path)
    options = parser.parse_args()
    headers = [parse_header(path) for path in options.headers]
    pages: dict[str, str] = {}
    for header in headers:
        pages[f"{header.name}_overview.3"] = overview_page(header, options.version)
        for page in header.pages:
            pages[page.names[0] + ".3"] = function_page(header, page, headers, options.version)
            for name in page.names[1:]:
                pages[name + ".3"] = f".so man3/{page.names[0]}.3\n"
    if options.list:
        print("\n".join(sorted(pages)))
        return 0
    expected = {Path(name).name for name in options.expect.split()}
    if expected and expected != set(pages):
        different = " ".join(sorted(expected ^ set(pages)))
        print(
            f"function_pages.py: not in both headers and list: {different}; correct function_pages in etc/packaging/module.mk",
            file=sys.stderr,
        )
        return 1
    options.output.mkdir(parents=True, exist_ok=True)
    for name, text in pages.items():
        (options.output / name).write_text(text)
    return 0


if __name__ == "__main__":
    sys.exit(main())
