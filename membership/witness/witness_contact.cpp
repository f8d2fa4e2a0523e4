#include "membership/witness/witness_contact.h"

#include <algorithm>

#include "libs/base/log.h"

namespace motet {
namespace {

// For an address that is added to the name, while the others work.
constexpr Duration kLookUpEvery = seconds(600);
// The first lookup may take so long.
constexpr Duration kLookupMax = seconds(6);

std::uint64_t label_of(const config::TotemSettings& settings) {
    const std::string label = witness::key_label(settings.cluster_name, settings.witness.id);
    return settings.witness.host.empty() ? 0 : transport::sealed::hash_of(label) | 1;
}

}  // namespace

void WitnessContact::take_key(ByteView cluster_key) {
    if (Result<witness::KeySource> source = witness::KeySource::make(cluster_key)) keys_ = std::move(*source);
}

leases::WitnessChoice::Choice WitnessContact::stored_choice(const config::TotemSettings& settings) const {
    const WitnessFile::Contents stored = file_->stored();
    return stored.label == label_of(settings) ? stored.choice : leases::WitnessChoice::Choice();
}

void WitnessContact::configure(const config::TotemSettings& settings, loop::Poller& poller, std::uint64_t tag,
                               Instant now) {
    const config::WitnessSettings& wanted = settings.witness;
    const std::uint64_t label = label_of(settings);
    if (wanted.host != where_.host || wanted.port != where_.port || label != label_) {
        const WitnessFile::Contents stored = file_->stored();
        const std::string kept = caller_ && label == label_ ? caller_->routes().kept()
                                 : label == stored.label    ? stored.key
                                                            : "";
        for (const int fd : caller_ ? caller_->descriptors() : std::vector<int>()) poller.remove(fd);
        if (label != 0 && keys_)
            caller_.emplace(wanted.port, kept);
        else
            caller_.reset();
        for (const int fd : caller_ ? caller_->descriptors() : std::vector<int>()) (void)!poller.add(fd, tag);
        named_at_ = now;
        looked_up_at_ = now - kLookUpEvery;
    }
    where_ = wanted;
    label_ = label;
    timeout_ = settings.token + settings.consensus;
    runs_on_ = 0;
    for (const config::NodeSettings& node : settings.nodes)
        if (std::ranges::find_first_of(node.addresses, wanted.addresses) != node.addresses.end()) runs_on_ = node.id;
    if (!caller_ || !keys_) return;
    const Result<std::string> key = keys_->key_for(witness::key_label(settings.cluster_name, wanted.id));
    if (const Status aimed = key ? caller_->aim(wanted.addresses, *key) : key.error(); !aimed)
        MOTET_LOG(error, "the witness cannot be asked: %s", aimed.error().text.c_str());
}

void WitnessContact::send(ByteView request) {
    if (caller_) caller_->send(request);
}

// The text has a fixed length and the hash is cut short, so a key in front of it is enough.
std::uint64_t WitnessContact::sign(std::uint64_t session, std::uint64_t number) {
    if (signing_key_.empty()) {
        signing_key_.resize(32);
        transport::sealed::fill_randomly(signing_key_);
    }
    Bytes text = signing_key_;
    Writer out(text);
    out.u64(session);
    out.u64(number);
    return transport::sealed::hash_of(as_text(text));
}

void WitnessContact::read(node::Node* node, Instant now) {
    if (!caller_) return;
    for (const witness::Caller::Received& one : caller_->receive())
        caller_->routes().on_answer(one.address, one.key, node != nullptr && node->on_witness(one.answer, now));
}

void WitnessContact::follow(node::Node& node, Instant now) {
    const leases::WitnessChoice& choice = node.leases().choice();
    file_->store(caller_ ? WitnessFile::Contents{label_, caller_->routes().kept(), choice.choice()}
                         : WitnessFile::Contents());
    if (const WitnessFile::Contents stored = file_->stored(); stored.label == label_) node.on_stored_choice(stored.choice);

    const bool heard = node.hears_witness(now);
    if (std::exchange(heard_, heard) != heard && caller_) {
        const std::string text = "the witness " + where_.host + (heard ? " answers" : " does not answer");
        log::write(heard ? log::Level::notice : log::Level::warning, "%s", text.c_str());
    }
    other_since_ = !heard && choice.hears_other(now) ? std::min(other_since_, now) : kNever;
    Troubles troubles = caller_ ? find_troubles(node, now) : Troubles();
    for (const Trouble& one : troubles)
        if (std::ranges::count(troubles_, one.text, &Trouble::text) == 0) MOTET_LOG(warning, "%s", one.text.c_str());
    troubles_ = std::move(troubles);
}

// While a lease still runs, a new address may save it.
WitnessContact::Lookup WitnessContact::lookup(const node::Node& node, Instant now) {
    if (!caller_ || where_.addresses == std::vector{where_.host}) return Lookup::no;
    const Duration left = node.leases().witness().heard_until() - now;
    const bool silent = left < timeout_ * 13 / 16, urgent = silent && left > Duration{};
    if (now - looked_up_at_ < (urgent ? timeout_ / 8 : kLookUpEvery)) return silent ? Lookup::in_turn : Lookup::no;
    looked_up_at_ = now;
    return Lookup::now;
}

Troubles WitnessContact::find_troubles(const node::Node& node, Instant now) const {
    const std::string& host = where_.host;
    const witness::Answer last = node.hears_witness(now) ? node.witness().last_answer() : witness::Answer();
    Troubles out;
    const auto say = [&out](TroubleName name, bool holds, const std::string& text) {
        if (holds) out.push_back({name, text});
    };
    say("witness-unresolved", where_.addresses.empty() && now - named_at_ > kLookupMax,
        "the name of the witness, " + host +
            ", does not resolve, so the next failure may cost quorum; correct the name or the name server");
    say("witness-replaced", other_since_ != kNever && now - other_since_ > timeout_,
        "another witness answers as " + host +
            " than the one that the nodes agreed on, and has no vote until all nodes are in the ring and hear it; bring "
            "the old one back, or the missing nodes");
    say("witness-twice", node.leases().choice().hears_several(),
        "the members hear several witnesses as " + host +
            ", so a split may leave two quorate halves or none; switch off all but one");
    say("witness-cluster-copy", last.cluster_copy,
        "a copy of this cluster also calls the witness " + host +
            ", so the next failure may cost quorum; stop the copy, or run motetctl witness remove there");
    const bool lacks_key = caller_->routes().kept() != caller_->routes().key() || last.earlier_key;
    say("witness-lacks-key", node.hears_witness(now) && lacks_key,
        "the witness " + host +
            " lacks the cluster's new key, and the earlier key still has access there; run motetctl witness add " + host);
    say("witness-old-key", last.several_keys && !lacks_key,
        "another key of this cluster still has access to the witness " + host +
            "; that ends when all members of a quorate ring reach it with the newest key");
    say("witness-disk", last.failing_disk,
        "the witness " + host + " cannot write to its disk, so a node that is behind may start alone; look at its log");
    say("witness-disk", last.slow_disk && !last.failing_disk,
        "the disk of the witness " + host +
            " is slow, and the ring will wait for it when a node fails; give it a disk that does not sleep");
    say("witness-on-node", runs_on_ != 0,
        "the witness " + host + " is node " + std::to_string(runs_on_) +
            ", whose failure would take two votes; run motetctl witness add with another machine");
    const std::string failure = file_->failure();
    say("witness-not-stored", !failure.empty(),
        failure + "; after a restart this node may lose the witness's vote, or take that of another");
    return out;
}

std::optional<status::Membership::Witness> WitnessContact::state(const node::Node& node, Instant now) const {
    if (!caller_) return std::nullopt;
    const leases::WitnessChoice::Choice choice = node.leases().choice().choice();
    const witness::Routes& routes = caller_->routes();
    status::Membership::Witness out;
    if (choice.identity > witness::kAnonymous) out.identity = witness::in_digits(choice.identity);
    out.key = witness::fingerprint(routes.kept());
    out.lacks_key = routes.kept() != routes.key();
    out.cluster_copy = node.hears_witness(now) && node.witness().last_answer().cluster_copy;
    out.heeds_serving = node.hears_witness(now) && node.witness().last_answer().heeds_serving;
    for (const witness::Routes::Route& route : routes.all())
        if (route.key == routes.kept()) out.addresses.push_back({route.address, route.answers()});
    out.troubles = {troubles_};
    return out;
}

}  // namespace motet
