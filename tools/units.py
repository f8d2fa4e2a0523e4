#!/usr/bin/env python3
"""Groups the C++ sources of each library and program into units that are compiled at once (see units.mk).

units.py SOURCE-DIR OUTPUT-DIR < LIST      LIST: for each target its canonical name, its sources, its objects and a semicolon

Writes the units, and rules.mk, which puts their objects in the place of those of their sources. Two files that define the
same private name never share a unit, so no file has to know what its neighbours call their helpers. Only an alias may be repeated, in
the same words.
"""

from __future__ import annotations

import dataclasses
import pathlib
import re
import sys

# A longer unit saves little more, and is compiled whole after an edit of any of its files.
UNIT_LINES_MAX = 2500

COMMENT_OR_LITERAL = re.compile(r"""//[^\n]*|/\*.*?\*/|R"(\w*)\(.*?\)\1"|"(?:\\.|[^"\\\n])*"|(?<!\w)'(?:\\.|[^'\\\n])+'""", re.S)
# The sources do not indent the contents of a namespace, so what a file defines begins in the first column.
DEFINITIONS = [
    re.compile(r"^(?:template *<.*> *)?(?:struct|class|union|enum(?: class)?|using|namespace(?= \w+ =)|#define) +(\w+)\b(?!::)", re.M),
    re.compile(r"\b(k[A-Z]\w*) =[^=]"),  # constants, also several in a line, and local ones, which would shadow them
    re.compile(r"^using +[\w:]+::(\w+);", re.M),
    re.compile(r"^(?!namespace|using|struct|class|enum|#)[\w\[][^(={;\n]*?[ *&](\w+|operator\W+?) *[(={;\[]", re.M),
]
ALIAS = re.compile(r"^(?:using +[\w:]+::|namespace +(?=\w+ =))(\w+)[^;]*;", re.M)


@dataclasses.dataclass
class Unit:
    sources: list[str]
    names: dict[str, str]  # for an alias its declaration, for any other name its file
    lines: int

    def takes(self, other: Unit) -> bool:
        same_part = self.sources[0].split("/")[0] == other.sources[0].split("/")[0]
        agree = all(self.names.get(name, meaning) == meaning for name, meaning in other.names.items())
        return same_part and agree and self.lines + other.lines <= UNIT_LINES_MAX


def read(root: pathlib.Path, source: str) -> Unit:
    text = (root / source).read_text()
    code = COMMENT_OR_LITERAL.sub("", text)
    names = {name for pattern in DEFINITIONS for name in pattern.findall(code)} - {"namespace"}
    aliases = {found[1]: found[0] for found in ALIAS.finditer(code)}
    return Unit([source], dict.fromkeys(names, source) | aliases, text.count("\n"))


def group(files: list[Unit]) -> list[Unit]:
    units: list[Unit] = []
    for file in files:
        unit = next((unit for unit in units if unit.takes(file)), None)
        if unit is None:
            units.append(file)
        else:
            unit.sources += file.sources
            unit.names |= file.names
            unit.lines += file.lines
    return [unit for unit in units if len(unit.sources) > 1]


def source_of(object_file: str) -> str:
    """Automake puts the target's name and a hyphen before an object that has flags of its own."""
    return re.sub(r"(?:[^/]*-)?([^/-]+)\.l?o$", r"\1.cpp", object_file)


def write_if_changed(path: pathlib.Path, text: str) -> None:
    if not path.exists() or path.read_text() != text:
        path.write_text(text)


def rules_of(target: str, files: list[str], root: pathlib.Path, output: pathlib.Path) -> list[str]:
    objects = [name for name in files if name.endswith((".o", ".lo"))]
    units = group([read(root, name) for name in files if name.endswith(".cpp") and (root / name).exists()])
    rules = []
    for number, unit in enumerate(units, 1):
        path = output / f"{target}-{number}.cpp"
        write_if_changed(path, "".join(f'#include "{source}"\n' for source in unit.sources))
        unit_object = path.with_suffix(pathlib.Path(objects[0]).suffix)
        objects = [name for name in objects if source_of(name) not in unit.sources] + [str(unit_object)]
        rules.append(f"{unit_object}: unit_of = {target}")
    return [*rules, f"{target}_OBJECTS = {' '.join(objects)}"] if units else []


def main() -> None:
    root, output = pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2])
    targets = [part.split() for part in sys.stdin.read().split(";") if part.strip()]
    rules = [rule for target, *files in targets for rule in rules_of(target, files, root, output)]
    (output / "rules.mk").write_text("\n".join(rules) + "\n")


if __name__ == "__main__":
    main()
