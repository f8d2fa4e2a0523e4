"""The releases, the oldest first: the version and its commit. Suites upgrade from the last one; the lint exempts files of the first."""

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
