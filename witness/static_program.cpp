// Linked into the static program only. It must load nothing of the machine that it runs on: modules of that machine's C
// library or OpenSSL would not fit the copies inside it.
#include <nss.h>
#include <openssl/crypto.h>

namespace {

[[gnu::constructor]] void load_no_modules() {
    __nss_configure_lookup("passwd", "files");
    __nss_configure_lookup("group", "files");
    OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, nullptr);
}

}  // namespace
