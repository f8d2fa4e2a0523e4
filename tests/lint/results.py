"""Remembers which analyses have found nothing, by the content of all their inputs. A complaint is never remembered.

The results lie outside the tree, in motet/lint below $XDG_CACHE_HOME or ~/.cache. Without that folder everything is analysed.
"""

from __future__ import annotations

import contextlib
import functools
import hashlib
import os
import time
from collections.abc import Iterable
from pathlib import Path

FOLDER = Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "motet/lint")
UNUSED_DAYS_MAX = 30


@functools.cache
def content(file: str) -> str:
    return hashlib.sha256(Path(file).read_bytes()).hexdigest()


def key_of(words: Iterable[str], files: Iterable[str]) -> str:
    return hashlib.sha256(repr([*words, *((file, content(file)) for file in sorted(files))]).encode()).hexdigest()


def is_clean(key: str) -> bool:
    try:
        os.utime(FOLDER / key)
    except OSError:
        return False
    return True


def note_clean(key: str) -> None:
    with contextlib.suppress(OSError):
        FOLDER.mkdir(parents=True, exist_ok=True)
        (FOLDER / key).touch()


def forget_unused() -> None:
    with contextlib.suppress(OSError):
        for result in FOLDER.iterdir():
            if time.time() - result.stat().st_mtime > UNUSED_DAYS_MAX * 86400:
                result.unlink()
