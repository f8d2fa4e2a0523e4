"""For tests/runner_test.py and tests/machines/check.py, which import these names from here. Tests use the package harness."""

from harness.cluster import Record  # noqa: F401
from harness.traffic import DELIVERED, holes, order_faults, read_log  # noqa: F401
