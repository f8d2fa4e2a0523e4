// The confdb worker: cmap, cfg and the 1.x object database over one store, with the gate for keys of the running
// configuration, versions and reloads between nodes, and a daemon that answers. See engine_rig.h.
#include <sys/mman.h>
#include <unistd.h>

#include "libs/wire/cfg_reload.h"
#include "libs/wire/client_cfg.h"
#include "libs/wire/client_objects.h"
#include "libs/wire/cmap.h"
#include "tests/fuzz/engine_rig.h"
#include "workers/confdb/cfg_output.h"
#include "workers/confdb/engine.h"

namespace {

using namespace motet;
using namespace motet::fuzz;
namespace cmap = wire::cmap_client;
namespace objects = wire::objects_client;
namespace cfg_client = wire::cfg_client;

std::string key(Draw& draw) {
    constexpr const char* kKeys[] = {"totem.token",
                                     "totem.interface.0.knet_pong_count",
                                     "totem.interface.0.mcastport",
                                     "totem.config_version",
                                     "totem.token_coefficient",
                                     "totem.downcheck",
                                     "totem.netmtu",
                                     "totem.hold",
                                     "totem.x",
                                     "logging.debug",
                                     "logging.logger_subsys.QUORUM.debug",
                                     "quorum.expected_votes",
                                     "quorum.cancel_wait_for_all",
                                     "quorum.device.model",
                                     "quorum.device.votes",
                                     "uidgid.uid.5",
                                     "uidgid.gid.7",
                                     "uidgid.config.uid.5",
                                     "nodelist.node.0.name",
                                     "nodelist.node.1.quorum_votes",
                                     "resources.watchdog_timeout",
                                     "resources.system.memory_used.max",
                                     "resources.system.memory_used.poll_period",
                                     "cfg.shutdown_timeout",
                                     "stats.clear.all",
                                     "runtime.members.2.status",
                                     "a.b",
                                     "a.b.c",
                                     "a.1.b",
                                     "a.node.0.x",
                                     "..",
                                     "...",
                                     "a..",
                                     "aa",
                                     "aaa",
                                     "nodelist.node.9.x",
                                     "logging.logger_subsys.",
                                     "totem.interface.0."};
    const std::uint32_t which = draw.below(48);
    if (which < std::size(kKeys)) return kKeys[which];
    std::string out(draw.text(48));
    if (which == 47) out.resize(draw.below(2) == 0 ? 255 : 256, 'k');
    return out;
}
std::string value(Draw& draw, std::uint32_t type) {
    constexpr std::size_t kSizes[] = {0, 1, 1, 2, 2, 4, 4, 8, 8, 4, 8};
    if (type >= 1 && type <= 10 && !draw.one_in(8)) {
        const std::uint64_t number = draw.number();
        return std::string(reinterpret_cast<const char*>(&number), kSizes[type]);
    }
    if (draw.one_in(3)) return std::to_string(draw.number());
    std::string out(draw.text(32));
    if (draw.one_in(32)) out.resize(draw.below(2) == 0 ? cmap::kValueMax : 4097, 'v');
    return out;
}
std::uint32_t type_of_value(Draw& draw) { return draw.one_in(2) ? 6 : draw.below(14); }

void cmap_request(Rig& rig, ConnId conn) {
    Draw& draw = rig.draw;
    constexpr std::uint8_t kTypes[] = {1, 2, 2, 2, 2, 3, 4, 5, 6, 7, 7, 8, 9, 2, 4, 10};
    const std::uint8_t type = kTypes[draw.below(16)];
    Bytes payload;
    const std::string k = key(draw);
    switch (static_cast<cmap::Request>(type)) {
        case cmap::Request::open: payload = record(std::uint32_t{draw.one_in(4) ? 1u : 0u}); break;
        case cmap::Request::set: {
            const std::uint32_t t = type_of_value(draw);
            payload =
                record(cmap::SetRequest{static_cast<std::uint32_t>(k.size()), t}, as_bytes(k)) + as_bytes(value(draw, t));
            break;
        }
        case cmap::Request::get: payload = record(cmap::GetRequest{draw.below(2)}, as_bytes(k)); break;
        case cmap::Request::erase: payload = Bytes() + as_bytes(k); break;
        case cmap::Request::add: payload = record(static_cast<std::int64_t>(draw.number()), as_bytes(k)); break;
        case cmap::Request::next:
            payload = record(cmap::NextRequest{static_cast<std::uint32_t>(k.size()), draw.u8()}, as_bytes(k)) +
                      as_bytes(key(draw));
            break;
        case cmap::Request::track:
            payload = record(cmap::TrackRequest{draw.below(8), draw.one_in(8) ? draw.u8() : draw.below(16), 0},
                             draw.one_in(4) ? ByteView() : as_bytes(k));
            break;
        case cmap::Request::untrack: payload = record(std::uint64_t{draw.below(8)}); break;
        default: break;
    }
    rig.request(conn, wire::confdb_client::request_type(wire::confdb_client::Part::cmap, type),
                draw.damaged(std::move(payload)));
}

void objects_request(Rig& rig, ConnId conn) {
    Draw& draw = rig.draw;
    const std::uint8_t type = static_cast<std::uint8_t>(draw.one_in(4) ? 1 + draw.below(17) : 2 + draw.below(12));
    // Ids begin at 1 and rise; those of the configuration come first.
    const std::uint64_t object = draw.one_in(4) ? confdb::kRoot : draw.u8();
    const std::string k = key(draw);
    const std::string name = k.substr(k.rfind('.') + 1);
    Bytes payload;
    switch (static_cast<objects::Request>(type)) {
        case objects::Request::create: payload = record(object, as_bytes(draw.one_in(2) ? name : k)); break;
        case objects::Request::destroy:
        case objects::Request::parent:
        case objects::Request::name: payload = record(object); break;
        case objects::Request::put:
        case objects::Request::replace:
        case objects::Request::erase: {
            const std::uint32_t t = type_of_value(draw);
            payload = record(objects::KeyRequest{object, static_cast<std::uint32_t>(name.size()), t}, as_bytes(name));
            if (static_cast<objects::Request>(type) != objects::Request::erase)
                payload = std::move(payload) + as_bytes(value(draw, t));
            break;
        }
        case objects::Request::add:
            payload = record(objects::KeyRequest{object, static_cast<std::uint32_t>(name.size()), 0}, as_bytes(name)) +
                      record(static_cast<std::int64_t>(draw.number()));
            break;
        case objects::Request::get:
            payload = record(objects::ReadRequest{object, draw.one_in(8) ? draw.number() : 0,
                                                  static_cast<std::uint32_t>(draw.one_in(8) ? draw.number() : 0), 0},
                             as_bytes(name));
            break;
        case objects::Request::key_at: payload = record(objects::ReadRequest{object, 0, 0, draw.below(8)}); break;
        case objects::Request::children:
            payload = record(objects::ChildrenRequest{object, draw.below(32), draw.below(2), 0}, as_bytes(name));
            break;
        case objects::Request::track: payload = record(objects::TrackRequest{object, draw.below(2), 0}); break;
        default: break;
    }
    rig.request(conn, wire::confdb_client::request_type(wire::confdb_client::Part::objects, type),
                draw.damaged(std::move(payload)));
}

void cfg_request(Rig& rig, ConnId conn) {
    Draw& draw = rig.draw;
    const std::uint16_t type = cfg_client::kTypesBegin + draw.below(14);
    Bytes payload;
    switch (static_cast<cfg_client::Request>(type)) {
        case cfg_client::Request::addresses:
        case cfg_client::Request::node_status:
        case cfg_client::Request::try_shutdown:
        case cfg_client::Request::reply_shutdown: payload = record(draw.below(5)); break;
        case cfg_client::Request::kill: {
            cfg_client::KillRequest kill;
            kill.nodeid = draw.below(5);
            kill.length = draw.one_in(8) ? static_cast<std::uint32_t>(draw.number()) : 4;
            payload = record(kill);
            break;
        }
        default: break;
    }
    rig.request(conn, type, draw.damaged(std::move(payload)));
}

void peer(Rig& rig) {
    Draw& draw = rig.draw;
    Bytes out;
    switch (draw.below(10)) {
        case 0:
            wire::cmap::encode_config_version(static_cast<wire::cmap::Reason>(draw.below(2)), draw.number(), out);
            break;
        case 1: wire::cfg::encode_kill({draw.below(5), draw.text(40)}, out); break;
        case 2: wire::cfg::encode_shutdown(out); break;
        case 3: wire::cfg::encode_reload({{draw.below(4), draw.u8()}}, out); break;
        case 4: wire::cfg::encode_crypto({draw.below(4)}, out); break;
        default:
            wire::cfg::encode_reload_message({.step = static_cast<wire::cfg::ReloadStep>(0x40 + draw.below(6)),
                                              .asker = 1 + draw.below(4),
                                              .number = (draw.one_in(2) ? std::uint64_t{1} << 32 : 0) + draw.below(4),
                                              .good = !draw.one_in(4),
                                              .rekeyed = draw.one_in(4),
                                              .key_check = draw.below(3),
                                              .text = draw.one_in(2) ? "totem.token=3000\n" : draw.text(40)},
                                             out);
    }
    rig.message(2 + draw.below(3), draw.damaged(std::move(out)), draw.one_in(32));
}

constexpr std::uint32_t kTaken = 1000, kNotTaken = 1001;  // what the daemon still has to say

// Two configurations in memory files, as the supervisor has them.
struct File {
    explicit File(const char* token) : snapshot(base_configuration()) {
        if (token != nullptr) snapshot.set("totem.token", token);
        const Bytes bytes = snapshot.encode();
        fd = memfd_create("configuration", 0);
        MOTET_ASSERT(write(fd, bytes.data(), bytes.size()) == static_cast<ssize_t>(bytes.size()));
    }
    config::Snapshot snapshot;
    int fd;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    static const File kFiles[] = {File(nullptr), File("4000")};
    Draw draw({data, size});
    worker::Settings settings{
        .self = kSelf, .incarnation = 1, .services = service_set(0) | service_set(1), .config = kFiles[0].snapshot};
    Rig rig([&](worker::Host& host) { return std::make_unique<confdb::Engine>(settings, host); }, {0, 1}, draw);
    rig.form_ring();
    const auto say = [&](control::Type type, std::uint64_t number, bool good, int fd, std::uint64_t c = 0) {
        control::Message message;
        message.header.type = static_cast<std::uint32_t>(type);
        message.header.words[0] = number;
        message.header.words[1] = good ? 1 : 0;
        message.header.words[2] = c;
        if (fd >= 0) message.fds.push_back(fd);
        rig.told(message);
    };
    std::set<ConnId> opened;
    while (draw.more()) {
        const std::uint8_t choice = draw.u8() % 48;
        if (rig.common(choice)) continue;
        if (choice == 9) {
            // The daemon answers: it has read the file, or it has put it into force and gives it to everybody.
            if (rig.operations.empty()) continue;
            const auto [what, number] = rig.operations.front();
            rig.operations.erase(rig.operations.begin());
            const File& file = kFiles[draw.below(2)];
            const bool good = !draw.one_in(4);
            if (what == static_cast<std::uint32_t>(motet::cfg::Operation::prepare))
                say(control::Type::prepared, number, good, good ? file.fd : -1, draw.below(4));
            if (what == static_cast<std::uint32_t>(motet::cfg::Operation::commit)) {
                // Everybody gets it, a successor with its start; when membership has taken it, the answer follows.
                if (good) say(control::Type::config, number, false, file.fd);
                if (good) settings.config = file.snapshot;
                rig.operations.emplace_back(good ? kTaken : kNotTaken, number);
            }
            if (what == kTaken || what == kNotTaken) say(control::Type::applied, number, what == kTaken, -1);
        } else if (choice == 10) {
            say(control::Type::reload, 0, false, -1);
        } else if (choice < 16) {
            peer(rig);
        } else {
            const ConnId conn = rig.any_client();
            // A connection belongs to the part of its first request.
            const std::uint32_t part = draw.one_in(32) ? draw.below(3) : conn % 3;
            if (opened.insert(conn).second && part != 0 && !draw.one_in(16)) {
                if (part == 1)
                    rig.request(conn, cmap::type_of(cmap::Request::open), record(std::uint32_t{draw.one_in(8) ? 1u : 0u}));
                else
                    rig.request(conn, objects::type_of(objects::Request::open), {});
            }
            if (part == 0)
                cfg_request(rig, conn);
            else if (part == 1)
                cmap_request(rig, conn);
            else
                objects_request(rig, conn);
        }
    }
    rig.take_over();
    rig.look();
    return 0;
}
