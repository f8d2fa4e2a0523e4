"""For tests/runner_test.py, which imports these names from here. Tests use harness.verdict."""

from harness.verdict import LATE, Checks, before_teardown, seed, wait_for  # noqa: F401
