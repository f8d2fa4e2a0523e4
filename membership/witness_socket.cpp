// The membership process as a caller of the witness.
#include "libs/base/log.h"
#include "membership/process.h"
#include "membership/transport/key.h"

namespace motet {

// Also without a witness: a reload that brings one does not bring the cluster's key again.
void Process::derive_witness_keys() {
    const Result<transport::Key> key = transport::Key::read(key_);
    if (!key) return;
    if (Result<witness::KeySource> source = witness::KeySource::make(key->bytes())) witness_keys_ = std::move(*source);
}

void Process::open_witness() {
    if (witness_) poller_->remove(witness_->descriptor());
    witness_.reset();
    const config::WitnessSettings& wanted = settings_.witness;
    if (wanted.address.empty() || !witness_keys_) return;
    Result<witness::Caller> caller = witness::Caller::open(
        *witness_keys_, witness::key_label(settings_.cluster_name, wanted.id), wanted.address, wanted.port);
    if (!caller) {
        MOTET_LOG(error, "the witness cannot be asked: %s", caller.error().text.c_str());
        return;
    }
    (void)!poller_->add(caller->descriptor(), kTagWitness);
    witness_ = std::move(*caller);
}

void Process::to_witness(ByteView request) {
    if (witness_) witness_->send(request);
}

void Process::read_witness() {
    const std::optional<Bytes> answer = witness_ ? witness_->receive() : std::nullopt;
    now_ = loop::monotonic_now();
    if (answer) witness_over_ipv6_ = settings_.witness.address.find('.') == std::string::npos;
    if (answer && lifecycle_->phase() < node::Lifecycle::Phase::leaving) node_->on_witness(*answer, now_);
}

void Process::tell_of_witness() {
    const bool heard = node_->hears_witness(now_);
    if (std::exchange(witness_heard_, heard) == heard || settings_.witness.host.empty() || stop_) return;
    const std::string text = "the witness " + settings_.witness.host + (heard ? " answers" : " does not answer");
    log::write(heard ? log::Level::notice : log::Level::warning, "%s", text.c_str());
}

}  // namespace motet
