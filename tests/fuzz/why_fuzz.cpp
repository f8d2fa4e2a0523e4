// motetctl why on the report of another site: its files, their readers, the diagnosis and both views.
#include "tests/fuzz/driver.h"
#include "tools/motetctl/incidents/reading.h"
#include "tools/motetctl/view/layout.h"
#include "tools/motetctl/view/why.h"

// Each file in `stream` is its size, a space, its name, a zero byte, and its contents.
static std::map<std::string, std::string_view> files_in(std::string_view stream) {
    std::map<std::string, std::string_view> files;
    for (std::size_t end = 0; (end = stream.find('\0')) != std::string_view::npos;) {
        const std::string head(stream.substr(0, end));
        const std::string_view contents = stream.substr(end + 1, std::strtoul(head.c_str(), nullptr, 10));
        files.emplace(head.substr(head.find(' ') + 1), contents);
        stream.remove_prefix(end + 1 + contents.size());
    }
    return files;
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace motet::ctl;
    const std::string_view stream(reinterpret_cast<const char*>(data), size);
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
