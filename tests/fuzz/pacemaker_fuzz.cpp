// The readers of Pacemaker's XML. The fencing history may come from the report of another site.
#include "tests/fuzz/driver.h"
#include "tools/motetctl/pacemaker_xml.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace motet::ctl::pacemaker;
    const std::string_view xml(reinterpret_cast<const char*>(data), size);
    const bool cib = static_cast<bool>(read_cib(xml)), status = static_cast<bool>(read_status(xml));
    const bool operations = static_cast<bool>(read_operations(xml));
    MOTET_ASSERT(cib + status + operations <= 1, "one text is several kinds of document");
    (void)read_matches(xml);
    (void)read_devices(xml);
    (void)read_steps(xml);
    (void)as_fencers_read(xml);
    Cib with_device;
    with_device.primitives = {{"power", "stonith", "", "", {}}};
    (void)read_allowed_nodes(xml, with_device);
    (void)read_fence_events(xml);
    return 0;
}
