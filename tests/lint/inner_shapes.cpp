// Prints the layout of every saved state, for inner_formats.py.
#include <cstdio>

#include "supervisor/supervisor.h"
#include "tests/unit/workers/shapes.h"

int main() {
    const std::string all =
        motet::test::shapes_of_workers() + "supervisor: " + motet::shape_of<motet::supervisor::Supervisor>();
    return std::puts(all.c_str()) < 0 ? 1 : 0;
}
