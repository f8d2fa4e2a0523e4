#include "libs/wire/terms.h"

#include "libs/wire/votequorum.h"

namespace motet::wire {
namespace {

constexpr auto kFunction = static_cast<std::uint32_t>(votequorum::Function::reconfigure);
constexpr std::uint8_t kParameter = 65;
constexpr std::size_t kBeforeParameter = 8, kBehindParameter = 7;

void write_terms(Writer& out, const Terms& terms) {
    out.u64(terms.version);
    for (const std::string* text : {&terms.quorum, &terms.other}) {
        out.u32(static_cast<std::uint32_t>(text->size()));
        out.bytes(as_bytes(*text));
    }
}

bool read_terms(Reader& in, Terms& terms) {
    terms.version = in.u64();
    for (std::string* text : {&terms.quorum, &terms.other}) {
        const std::uint32_t size = in.u32();
        if (size > kTermsTextMax) return false;
        *text = as_text(in.bytes(size));
    }
    return in.ok();
}

void write_files(Writer& out, const std::vector<FileRule>& files) {
    out.u32(static_cast<std::uint32_t>(files.size()));
    for (const FileRule& file : files) write_file_rule(out, file);
}

bool read_files(Reader& in, std::vector<FileRule>& files) {
    const std::uint32_t count = in.u32();
    if (count > kBindingFilesMax) return false;
    files.resize(count);
    return std::ranges::all_of(files, [&](FileRule& file) { return read_file_rule(in, file); }) && in.ok();
}

void write_statement(Writer& out, const Statement& statement) {
    out.u64(statement.serial);
    out.u8(statement.quorate ? 1 : 0);
    out.u8(0);  // reserved
    write_terms(out, statement.terms);
    write_file_rule(out, statement.file);
    write_files(out, statement.binding);
    out.u32(statement.members);
    out.u64(statement.counted_ring);
    out.u8(statement.heard ? 1 : 0);
    if (statement.heard) write_file_rule(out, *statement.heard);
    if (statement.preferred != 0) out.u32(statement.preferred);
}

bool read_statement(Reader& in, Statement& statement) {
    statement.serial = in.u64();
    statement.quorate = in.u8() != 0;
    in.skip(1);
    if (!read_terms(in, statement.terms)) return false;
    if (!read_file_rule(in, statement.file) || !read_files(in, statement.binding)) return false;
    statement.members = in.u32();
    statement.counted_ring = in.u64();
    if (in.u8() != 0 && !read_file_rule(in, statement.heard.emplace())) return false;
    if (in.remaining() != 0) statement.preferred = in.u32();
    return in.ok();
}

}  // namespace

void encode_statement(Service service, const Statement& statement, Bytes& out) {
    Bytes body;
    Writer w(body);
    w.zeros(kBeforeParameter);
    w.u8(kParameter);
    w.zeros(kBehindParameter);
    write_statement(w, statement);
    encode_service_header(message_id(service, kFunction), static_cast<std::uint32_t>(kRequestHeaderSize + body.size()),
                          out);
    out.insert(out.end(), body.begin(), body.end());
}

std::optional<Statement> decode_statement(ByteView message, bool swap) {
    const auto header = decode_service_header(message, swap);
    if (!header || header->function() != kFunction) return std::nullopt;
    Reader in(message.first(header->size).subspan(kRequestHeaderSize), swap);
    in.skip(kBeforeParameter);
    if (in.u8() != kParameter) return std::nullopt;
    in.skip(kBehindParameter);
    Statement statement;
    if (!read_statement(in, statement)) return std::nullopt;
    return statement;
}

}  // namespace motet::wire
