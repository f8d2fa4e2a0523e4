#include "reader/defaults.h"

#include "libs/config/key_file.h"
#include "libs/config/keys.h"

namespace motet::reader {

namespace {

std::string keyfile_of(const config::Snapshot& snapshot) {
    const std::string named(snapshot.value("totem.keyfile"_key));
    return named.empty() ? default_keyfile("", false) : named;
}

}  // namespace

bool is_silent(const config::Snapshot& snapshot) {
    return snapshot.value("totem.transport"_key) == "knet" && !snapshot.get("totem.crypto_cipher") &&
           !snapshot.get("totem.crypto_hash") && !snapshot.get("totem.secauth");
}

std::string deciding_keyfile(const Document& document) {
    config::Snapshot written;
    for (const Part& part : document.parts)
        for (const Setting& one : part.settings)
            if (part.path == "totem" && !one.value.empty()) written.set("totem." + one.name, one.value);
    return document.yaml ? "" : keyfile_of(written);
}

void set_encryption_defaults(config::Snapshot& snapshot, bool yaml, bool has_key) {
    const std::string_view transport = snapshot.value("totem.transport"_key);
    if (!yaml) {
        if (is_silent(snapshot)) {
            snapshot.set(std::string(config::kDecidingKey), snapshot.get("totem.key") ? "totem.key" : keyfile_of(snapshot));
            if (has_key) snapshot.set("totem.crypto_cipher", "aes256");
        }
        // Corosync 3.1 refuses a cipher alone, so only 3.2's default counts.
        if (transport == "knet" && snapshot.get_or("totem.crypto_cipher", "none") != "none" &&
            !snapshot.get("totem.crypto_hash") && !snapshot.get("totem.secauth"))
            snapshot.set("totem.crypto_hash", "sha256");
        // Corosync has no rdma, so there a file has to ask for clear text.
        if ((transport == "rdma" || transport == "iba") && !snapshot.get("totem.crypto_cipher") &&
            !snapshot.get("totem.secauth") && !snapshot.value("allow_unencrypted"_key)) {
            snapshot.set("totem.crypto_cipher", "aes256");
            if (!snapshot.get("totem.crypto_hash")) snapshot.set("totem.crypto_hash", "sha256");
            return;
        }
        // Nothing switches the encryption of udps off, so there is nothing to allow.
        if (!snapshot.get("allow_unencrypted") && transport != "udps") snapshot.set("allow_unencrypted", "yes");
        return;
    }
    if ((transport != "knet" && transport != "rdma" && transport != "iba") || snapshot.value("totem.secauth"_key)) return;
    if (snapshot.get("totem.crypto_cipher") || snapshot.get("totem.crypto_hash")) return;
    snapshot.set("totem.crypto_cipher", "aes256");
    snapshot.set("totem.crypto_hash", "sha256");
}

std::string default_keyfile(const std::string& file, bool yaml) {
    if (!yaml) return "/etc/corosync/authkey";
    const std::size_t slash = file.rfind('/');
    return (slash == std::string::npos ? "" : file.substr(0, slash + 1)) + "authkey";
}

}  // namespace motet::reader
