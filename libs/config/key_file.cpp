#include "libs/config/key_file.h"

#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>

#include "libs/base/sha256.h"
#include "libs/base/text.h"

namespace motet::config {

std::string key_file_fault(const std::string& path, const struct stat& file, bool strict) {
    const char* const remedy = "; copy it from another node, or, in a new cluster, make it with corosync-keygen";
    if (!S_ISREG(file.st_mode)) return path + ": the cluster's key must be a regular file" + remedy;
    if (file.st_size < static_cast<off_t>(kKeyBytesMin))
        return path + ": " + std::to_string(file.st_size) + " bytes, but a key has at least " +
               std::to_string(kKeyBytesMin) + remedy;
    if ((file.st_mode & (strict ? 027 : 022)) != 0) {
        char mode[8];
        std::snprintf(mode, sizeof mode, "%03o", static_cast<unsigned>(file.st_mode & 0777));
        return path + ": mode " + mode + " lets others " + ((file.st_mode & 022) != 0 ? "change" : "read") +
               " the cluster's key; chmod 400 " + path + ", and make a new key if somebody may have read it";
    }
    if (file.st_uid != 0 && file.st_uid != geteuid())
        return path + ": owned by user " + std::to_string(file.st_uid) +
               ", who could change the cluster's key; chown root " + path;
    return "";
}

std::string key_file_missing(const std::string& path, int failure) {
    return path + ": the cluster's key cannot be read: " + std::strerror(failure) + "; " +
           (failure == ENOENT ? "copy it from another node, or, in a new cluster, make it with corosync-keygen -k " + path +
                                    " and copy it to all nodes"
                              : std::string("correct its owner and permissions"));
}

std::string key_fingerprint(ByteView key) {
    const Digest digest = hmac_sha256(key, {as_bytes("motet key fingerprint")});
    return hex(as_text(ByteView(digest).first(8)));
}

}  // namespace motet::config
