#include "reader/defaults.h"

#include "libs/config/keys.h"

namespace motet::reader {

void set_encryption_defaults(config::Snapshot& snapshot, bool yaml) {
    const std::string_view transport = snapshot.value("totem.transport"_key);
    if (!yaml) {
        // Clear text by default is Corosync's way, and Corosync has no rdma: there the file has to ask for it.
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
