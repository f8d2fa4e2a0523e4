// motetctl why on the report of another site: the files as tar prints them, their readers, the diagnosis and both views.
#include "tests/fuzz/driver.h"
#include "tools/motetctl/incidents/reading.h"
#include "tools/motetctl/view/layout.h"
#include "tools/motetctl/view/why.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace motet::ctl;
    const std::string_view stream(reinterpret_cast<const char*>(data), size);
    (void)is_archive(stream);
    Reader reader;
    if (!reader.add_report(files_in(stream))) reader.add({"file", stream});
    if (reader.histories.front().events.empty()) MOTET_ASSERT(!reader.faults.empty(), "nothing was read, in silence");
    (void)dumped(explain_as_json(reader.histories, reader.names, {}));
    const std::string text = explain(reader.histories, reader.names);
    MOTET_ASSERT(motet::printable_lines(text) == text, "a control character reaches the terminal");
    std::size_t columns = 0;
    for (const char c : text) {
        columns = c == '\n' ? 0 : columns + ((c & 0xc0) != 0x80 ? 1 : 0);
        MOTET_ASSERT(columns <= kTerminalWidth, "%s", text.c_str());
    }
    return 0;
}
