# tests/lint
dist_check_SCRIPTS += tests/lint/layers.sh
EXTRA_DIST += tests/lint/layers.py tests/lint/layers.txt tests/lint/distribution.py tests/lint/new_files.py tests/lint/root_lines.py
TESTS += tests/lint/layers.sh

# The goals of make that no other test reaches.
dist_check_SCRIPTS += tests/lint/goals.py
cluster_tests += tests/lint/goals.py

dist_check_SCRIPTS += tests/lint/compilers.py tests/lint/documents.py tests/lint/pools.py
TESTS += tests/lint/compilers.py tests/lint/documents.py tests/lint/pools.py

# The test of tests/run.py and tests/summary.py.
dist_check_SCRIPTS += tests/runner_test.py
cluster_tests += tests/runner_test.py
EXTRA_DIST += tests/lint/results.py
dist_check_SCRIPTS += tests/lint/results_test.py
cluster_tests += tests/lint/results_test.py

# The program needs only the types, and so no library.
check_PROGRAMS += tests/lint/inner_shapes
tests_lint_inner_shapes_SOURCES = tests/lint/inner_shapes.cpp
dist_check_SCRIPTS += tests/lint/inner_formats.py
EXTRA_DIST += tests/lint/inner_formats.txt
TESTS += tests/lint/inner_formats.py
