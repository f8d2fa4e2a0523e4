"""The earlier releases, the oldest first: the version and its commit. All suites that upgrade or compare take them from here.

As a program it prints the version that a commit was released as, or an empty line."""

import sys

RELEASES = {
    "0.1": "397fc09",
    "0.2": "355fe9d",
    "0.3": "596c320",
    "0.4": "3b21c64",
    "0.5": "d4d12ea",
    "0.6": "9a2e559",
    "0.7": "ae8d315",
    "0.8": "73f5c6e",
}
LAST_RELEASE = list(RELEASES)[-1]


if __name__ == "__main__":
    print(*(release for release, commit in RELEASES.items() if sys.argv[1].startswith(commit)))
