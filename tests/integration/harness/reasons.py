"""The product's list of reasons for a lack of quorum."""

from __future__ import annotations

import pathlib
import re

HEADER = pathlib.Path(__file__).resolve().parents[3] / "libs/quorum/reasons.h"
# The sentence and the remedy of each name.
REASONS = {name: (sentence, remedy) for name, sentence, remedy in re.findall(r'\{"(.+)",\s*"(.+)",\s*"(.+)"\}', HEADER.read_text())}
