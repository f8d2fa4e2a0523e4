// For comparing a configuration with its conversion to the other syntax.
#pragma once
#include <map>
#include <string>

#include "libs/config/schema.h"
#include "libs/config/totem_settings.h"

namespace motet::reader {

// What is in force, without what follows from the file's name, and with the defaults that both files may or may not write.
inline std::map<std::string, std::string> in_force(const config::Snapshot& snapshot) {
    std::map<std::string, std::string> out;
    const config::TotemSettings totem = config::derive(snapshot);
    for (const auto& [key, value] : snapshot.entries()) {
        const config::Key* known = config::find_key(key);
        const bool of_syntax = key == "motet.file" || key == "motet.syntax" || key == "allow_unencrypted" ||
                               key == "totem.keyfile" || key == "totem.crypto_cipher" || key == "totem.crypto_hash";
        if (!of_syntax && !(known != nullptr && value == known->fallback)) out[key] = value;
    }
    out["in force"] = std::string(config::name(totem.transport)) + " " + totem.knet.crypto.cipher + " " +
                      totem.knet.crypto.hash + (totem.encrypted ? " encrypted" : " clear") +
                      (totem.needs_key() ? " key" : "") + " token " + std::to_string(totem.token.ms());
    return out;
}

}  // namespace motet::reader
