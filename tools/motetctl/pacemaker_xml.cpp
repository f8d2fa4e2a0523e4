#include "tools/motetctl/pacemaker_xml.h"

#include <libxml/parser.h>
#include <libxml/tree.h>

#include <strings.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdlib>
#include <limits>
#include <memory>
#include <ranges>
#include <set>

#include "libs/base/format.h"
#include "libs/base/text.h"

namespace motet::ctl::pacemaker {
namespace {

using Element = const xmlNode*;
using Elements = std::vector<Element>;
using Document = std::unique_ptr<xmlDoc, decltype(&xmlFreeDoc)>;

constexpr const char* kToolResult = "pacemaker-result";
// References and templates copy pairs, so a short text could stand for very many.
constexpr std::size_t kPairBytesMax = std::size_t{128} << 20, kBytesPerPair = 128;

bool is_named(Element element, std::string_view name) { return name == reinterpret_cast<const char*>(element->name); }

std::string take_text(xmlChar* text) {
    const std::unique_ptr<xmlChar, xmlFreeFunc> owned(text, xmlFree);
    return owned ? reinterpret_cast<const char*>(text) : "";
}

std::string property(Element element, const char* name) {
    return element == nullptr ? "" : take_text(xmlGetProp(element, reinterpret_cast<const xmlChar*>(name)));
}

// An empty name stands for all elements. A parent that is missing has no children.
Elements children(Element parent, std::string_view name = {}) {
    Elements out;
    for (Element one = parent == nullptr ? nullptr : parent->children; one != nullptr; one = one->next)
        if (one->type == XML_ELEMENT_NODE && (name.empty() || is_named(one, name))) out.push_back(one);
    return out;
}

Element first_child(Element parent, std::string_view name) {
    const Elements all = children(parent, name);
    return all.empty() ? nullptr : all.front();
}

// In the order of the document. The parser has limited the depth.
Elements descendants(Element parent, std::string_view name = {}) {
    Elements out;
    for (const Element one : children(parent)) {
        if (name.empty() || is_named(one, name)) out.push_back(one);
        std::ranges::copy(descendants(one, name), std::back_inserter(out));
    }
    return out;
}

// These options load no DTD and no entity, from a file or the network. Pacemaker declares none, so a document that does
// is refused before any entity is expanded.
Result<Document> parse_xml(std::string_view xml, std::string_view root) {
    constexpr int kOptions = XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING | XML_PARSE_IGNORE_ENC;
    if (xml.empty()) return Error{"it is empty"};
    const std::unique_ptr<xmlParserCtxt, decltype(&xmlFreeParserCtxt)> parser(xmlNewParserCtxt(), xmlFreeParserCtxt);
    if (!parser || xml.size() > std::numeric_limits<int>::max()) return Error{"it does not fit into memory"};
    Document document(xmlCtxtReadMemory(parser.get(), xml.data(), static_cast<int>(xml.size()), nullptr, "UTF-8", kOptions),
                      xmlFreeDoc);
    const Element top = document ? xmlDocGetRootElement(document.get()) : nullptr;
    if (top == nullptr) {
        const xmlError* const fault = xmlCtxtGetLastError(parser.get());
        return error("it is not well-formed XML in line %d", fault == nullptr ? 1 : fault->line);
    }
    if (xmlGetIntSubset(document.get()) != nullptr) return Error{"it declares a document type"};
    if (!root.empty() && !is_named(top, root)) return Error{"its root is not the element " + std::string(root)};
    return document;
}

Element root_of(const Result<Document>& document) { return xmlDocGetRootElement(document->get()); }

// The functions above only read, but each document is ours.
xmlNode* writable(Element element) { return const_cast<xmlNode*>(element); }

void set_property(Element element, const char* name, const std::string& value) {
    xmlSetProp(writable(element), reinterpret_cast<const xmlChar*>(name), reinterpret_cast<const xmlChar*>(value.c_str()));
}

// The last one first, as an element may be within an earlier one.
void erase(const Elements& elements) {
    for (const Element one : std::views::reverse(elements)) xmlUnlinkNode(writable(one)), xmlFreeNode(writable(one));
}

// Rules have no negation, so the worst is that every date fits in a ban, and none in a preference.
void assume_worst_dates(Element location, Element rule) {
    const bool bans = property(property(location, "score").empty() ? rule : location, "score").starts_with('-');
    const Elements dates = descendants(rule, "date_expression");
    for (const Element one : dates) {
        const Element constant = xmlNewChild(one->parent, nullptr, reinterpret_cast<const xmlChar*>("expression"), nullptr);
        set_property(constant, "id", property(one, "id"));
        set_property(constant, "attribute", "#uname");
        set_property(constant, "operation", bans ? "defined" : "not_defined");
    }
    erase(dates);
}

// A synapse fires when the actions of all its inputs are done. Orders that form a loop leave some waiting.
Elements actions_that_fire(Element graph) {
    std::multimap<std::string, Element> waiting;
    std::map<Element, std::size_t> inputs;
    Elements fired;
    for (const Element synapse : children(graph, "synapse")) {
        for (const Element trigger : children(first_child(synapse, "inputs")))
            waiting.emplace(property(first_child(trigger, {}), "id"), synapse), ++inputs[synapse];
        if (!inputs.contains(synapse)) fired.append_range(children(first_child(synapse, "action_set")));
    }
    for (std::size_t i = 0; i < fired.size(); ++i)
        while (const auto next = waiting.extract(property(fired[i], "id")))
            if (--inputs[next.mapped()] == 0) fired.append_range(children(first_child(next.mapped(), "action_set")));
    return fired;
}

std::string text_of(const Result<Document>& document) {
    xmlChar* text = nullptr;
    int size = 0;
    xmlDocDumpMemory(document->get(), &text, &size);
    return take_text(text);
}

bool is_monitored(Element resource) {
    return std::ranges::any_of(children(first_child(resource, "operations"), "op"), [](Element op) {
        return property(op, "name") == "monitor" && property(op, "enabled") != "false" &&
               property(op, "interval").find_first_of("123456789") != std::string::npos;
    });
}

// Reads the sets of name-value pairs of one configuration, in which a set or a pair may refer to another by id-ref.
class PairReader {
public:
    explicit PairReader(Element configuration) {
        for (const Element one : descendants(configuration))
            if (is_named(one, "nvpair") || first_child(one, "nvpair") != nullptr) by_id_.emplace(property(one, "id"), one);
    }

    enum class Rules : std::uint8_t { may_hold, do_not_hold };

    void add(Pairs& out, Element owner, Rules rules = Rules::may_hold) {
        std::multimap<long, Element, std::greater<>> sets;
        for (const Element one : children(owner))
            if (const Element set = resolved(one); set != nullptr && !overflowed()) {
                bytes_ += (1 + children(set).size()) * kBytesPerPair;
                sets.emplace(rank(set), set);
            }
        for (const auto& [ignored, set] : sets) {
            if (is_named(set, "utilization") || (rules == Rules::do_not_hold && first_child(set, "rule") != nullptr))
                continue;
            for (const Element one : children(set, "nvpair")) {
                if (overflowed()) return;
                // The fencer reads these only among the parameters.
                if (is_named(set, "meta_attributes") && property(resolved(one), "name").starts_with("pcmk_")) continue;
                const auto pair = out.emplace(property(resolved(one), "name"), property(resolved(one), "value"));
                bytes_ += pair->first.size() + pair->second.size();
            }
        }
    }

    bool overflowed() const { return bytes_ > kPairBytesMax; }

private:
    static long rank(Element set) {
        constexpr long kInfinity = 1'000'000;
        if (property(set, "id") == "cib-bootstrap-options") return kInfinity + 1;
        const std::string score = property(set, "score");
        if (score.ends_with("INFINITY")) return score.starts_with('-') ? -kInfinity : kInfinity;
        return std::clamp(std::strtol(score.c_str(), nullptr, 10), -kInfinity, kInfinity);
    }

    Element resolved(Element element) const {
        const std::string id = property(element, "id-ref");
        return id.empty() ? element : by_id_.contains(id) ? by_id_.at(id) : nullptr;
    }

    std::map<std::string, Element> by_id_;
    std::size_t bytes_ = 0;
};

void inherit(Pairs& own, Element from, PairReader& pairs, PairReader::Rules rules = PairReader::Rules::may_hold) {
    Pairs inherited;
    pairs.add(inherited, from, rules);
    std::erase_if(inherited, [&](const auto& pair) { return own.contains(pair.first); });
    own.merge(inherited);
}

std::vector<Cib::Primitive> primitives_in(Element resources, PairReader& pairs) {
    std::map<std::string, Element> templates;
    for (const Element one : children(resources, "template")) templates.emplace(property(one, "id"), one);
    std::vector<Cib::Primitive> out;
    for (const Element one : descendants(resources, "primitive")) {
        if (pairs.overflowed()) break;
        const auto found = templates.find(property(one, "template"));
        const Element agent = found == templates.end() ? one : found->second;
        Cib::Primitive primitive{
            property(one, "id"), property(agent, "class"), property(agent, "provider"), property(agent, "type"), {}};
        primitive.monitored = is_monitored(one) || is_monitored(agent);
        pairs.add(primitive.attributes, one);
        if (agent != one) inherit(primitive.attributes, agent, pairs);
        if (is_named(one->parent, "group")) primitive.group = property(one->parent, "id");
        if (primitive.standard == "stonith") {
            for (Element around = one->parent; around != resources; around = around->parent)
                inherit(primitive.attributes, around, pairs, PairReader::Rules::do_not_hold);
            inherit(primitive.attributes, first_child(resources->parent, "rsc_defaults"), pairs,
                    PairReader::Rules::do_not_hold);
        }
        out.push_back(std::move(primitive));
    }
    return out;
}

std::map<std::string, Cib::Copied> copied_in(Element resources, PairReader& pairs) {
    std::map<std::string, Cib::Copied> out;
    for (const Element top : children(resources)) {
        if (!is_named(top, "clone") && !is_named(top, "master") && !is_named(top, "bundle")) continue;
        Pairs meta;
        pairs.add(meta, top);
        inherit(meta, first_child(resources->parent, "rsc_defaults"), pairs);
        const auto promotes = [](Element one) { return std::atoi(property(one, "promoted-max").c_str()) > 0; };
        const Cib::Copied copied{
            property(top, "id"),
            is_named(top, "master") || is_true(meta, "promotable") || std::ranges::any_of(children(top), promotes),
            meta.contains("globally-unique")
                ? is_true(meta, "globally-unique")
                : meta.contains("clone-node-max") && std::atoi(meta.lower_bound("clone-node-max")->second.c_str()) > 1};
        out[copied.id] = copied;
        for (const Element one : descendants(top))
            if (is_named(one, "primitive") || is_named(one, "group")) out[property(one, "id")] = copied;
    }
    return out;
}

ClusterStatus::Resource resource_in(Element element, Element node) {
    const auto is = [&](const char* state) { return property(element, state) == "true"; };
    Element bundle = element;
    while (bundle->type == XML_ELEMENT_NODE && !is_named(bundle, "bundle")) bundle = bundle->parent;
    return {.id = property(element, "id"),
            .agent = property(element, "resource_agent"),
            .role = property(element, "role"),
            .target_role = property(element, "target_role"),
            .bundle = bundle->type == XML_ELEMENT_NODE ? property(bundle, "id") : "",
            .node_id = property(node, "id"),
            .node_name = property(node, "name"),
            .active = is("active"),
            .managed = is("managed"),
            .failed = is("failed"),
            .blocked = is("blocked"),
            .pending = !property(element, "pending").empty()};
}

}  // namespace

bool is_true(const Pairs& pairs, const std::string& name) {
    const auto found = pairs.lower_bound(name);
    const auto is_value = [&](const char* word) { return strcasecmp(found->second.c_str(), word) == 0; };
    return pairs.contains(name) && std::ranges::any_of(std::array{"true", "on", "yes", "y", "1"}, is_value);
}

Result<std::string> without_failures(std::string_view xml) {
    const Result<Document> document = parse_xml(xml, "cib");
    if (!document) return document.error();
    const auto is_failure = [](Element op) { return property(op, "id").ends_with("_last_failure_0"); };
    Elements failures = descendants(first_child(root_of(document), "status"));
    std::erase_if(failures, [&](Element one) {
        if (is_named(one, "lrm_resource")) return std::ranges::none_of(children(one), is_failure);
        return !is_named(one, "nvpair") || !property(one, "name").starts_with("fail-count-");
    });
    erase(failures);
    return text_of(document);
}

Result<std::string> as_fencers_read(std::string_view xml) {
    const Result<Document> document = parse_xml(xml, "cib");
    if (!document) return document.error();
    erase(children(first_child(root_of(document), "status")));
    erase(descendants(root_of(document), "rsc_colocation"));
    for (const Element location : descendants(root_of(document), "rsc_location"))
        for (const Element rule : children(location, "rule")) assume_worst_dates(location, rule);
    return text_of(document);
}

// The first score of a resource on a node is the sum of its locations. Later ones include what was decided meanwhile.
// A fencer looks at the first instance of a clone, and takes a negative score of the device or of its group for a ban.
Result<AllowedNodes> read_allowed_nodes(std::string_view xml, const Cib& cib) {
    const Result<Document> document = parse_xml(xml, kToolResult);
    if (!document) return document.error();
    std::map<std::string, std::map<std::string, bool>> allows;
    for (const Element one : descendants(root_of(document), "node_weight"))
        allows[property(one, "id")].emplace(property(one, "node"), !property(one, "score").starts_with('-'));
    std::set<std::string> stopped;
    for (const Element one : descendants(root_of(document), "resource"))
        if (const std::string id = property(one, "id"); strcasecmp(property(one, "target_role").c_str(), "stopped") == 0)
            stopped.insert(id.substr(0, id.find(':')));
    AllowedNodes out;
    for (const Cib::Primitive& device : cib.primitives) {
        if (device.standard != "stonith" || stopped.contains(device.id)) continue;
        // Without a start, the fencer adds the number of the instance to the name, and a level does not find it.
        const auto names_it = [&](const Cib::Level& level) { return std::ranges::contains(level.devices, device.id); };
        if (cib.copied.contains(device.id) && std::ranges::any_of(cib.levels, names_it)) continue;
        const std::string instance = cib.copied.contains(device.id) ? ":0" : "";
        const std::map<std::string, bool>& of_group = allows[device.group + instance];
        for (const auto& [node, allowed] : allows[device.id + instance])
            if (allowed && (!of_group.contains(node) || of_group.at(node))) out[device.id].insert(node);
    }
    return out;
}

// crm_simulate's own --node-down is an orderly stop, and its --node-fail leaves the node in the ring.
Result<std::string> without_nodes(std::string_view xml, const std::vector<std::string>& names, bool quorate) {
    const Result<Document> document = parse_xml(xml, "cib");
    if (!document) return document.error();
    const Element root = root_of(document);
    set_property(root, "have-quorum", quorate ? "1" : "0");
    for (const Element node : children(first_child(root, "status"), "node_state")) {
        if (!std::ranges::contains(names, property(node, "uname"))) {
            // The scheduler fences no coordinator, so one that is left has to be it.
            if (property(node, "join") == "member") set_property(root, "dc-uuid", property(node, "id"));
            continue;
        }
        set_property(node, "in_ccm", "false");
        set_property(node, "crmd", "offline");
        set_property(node, "join", "down");
        erase(children(node, "transient_attributes"));
    }
    return text_of(document);
}

Result<Cib> read_cib(std::string_view xml) {
    const Result<Document> document = parse_xml(xml, "cib");
    if (!document) return document.error();
    const Element root = root_of(document), configuration = first_child(root, "configuration");
    const Element options = first_child(configuration, "crm_config"), nodes = first_child(configuration, "nodes"),
                  resources = first_child(configuration, "resources");
    Cib out;
    out.complete = !property(root, "epoch").empty() && options != nullptr && nodes != nullptr && resources != nullptr;
    out.has_status = first_child(root, "status") != nullptr;
    PairReader pairs(configuration);
    pairs.add(out.options, options, PairReader::Rules::do_not_hold);
    for (const Element one : children(nodes, "node")) {
        out.nodes.push_back({property(one, "id"), property(one, "uname"), {}});
        pairs.add(out.nodes.back().attributes, one);
    }
    out.primitives = primitives_in(resources, pairs);
    for (const Element one : children(resources, "bundle")) out.bundles.push_back(property(one, "id"));
    out.copied = copied_in(resources, pairs);
    for (const Element one : children(first_child(configuration, "fencing-topology"), "fencing-level"))
        out.levels.push_back({property(one, "target"), property(one, "target-pattern"), property(one, "target-attribute"),
                              property(one, "target-value"), words_of(property(one, "devices"), ',')});
    if (pairs.overflowed()) return Error{"its references and templates stand for too many attributes"};
    return out;
}

Result<ClusterStatus> read_status(std::string_view xml) {
    const Result<Document> document = parse_xml(xml, kToolResult);
    if (!document) return document.error();
    const Element simulated = first_child(root_of(document), "cluster_status");
    const Element status = simulated != nullptr ? simulated : root_of(document);
    const Element summary = first_child(status, "summary");
    if (simulated == nullptr && summary == nullptr) return Error{"it has no status of the cluster"};
    ClusterStatus out;
    if (const Element coordinator = first_child(summary, "current_dc")) out.coordinator = property(coordinator, "name");
    for (const Element one : children(first_child(status, "nodes"), "node")) {
        const auto is = [&](const char* state) { return property(one, state) == "true"; };
        out.nodes.push_back({.id = property(one, "id"),
                             .name = property(one, "name"),
                             .online = is("online"),
                             .pending = is("pending"),
                             .standby = is("standby"),
                             .unclean = is("unclean")});
    }
    for (const Element one : descendants(first_child(status, "resources"), "resource")) {
        out.resources.push_back(resource_in(one, first_child(one, "node")));
        // Of a resource that runs several times, the scheduler may stop any.
        for (const Element node : children(simulated != nullptr ? one : nullptr, "node") | std::views::drop(1))
            out.resources.push_back(resource_in(one, node));
    }
    for (const Element one : children(first_child(status, "failures"), "failure")) {
        const std::string key = property(one, "op_key"), action = property(one, "task");  // as in db_start_0
        out.failures.push_back({key.substr(0, key.rfind(formatted("_{}_", action))), action});
    }
    return out;
}

// The fencing of a guest is only a pseudo event, and unfencing is a fencing with the action "on".
Result<std::vector<Step>> read_steps(std::string_view xml) {
    const Result<Document> document = parse_xml(xml, "transition_graph");
    if (!document) return document.error();
    std::vector<Step> out;
    for (const Element one : actions_that_fire(root_of(document))) {
        const std::string operation = property(one, "operation");
        const bool fences =
            operation == "stonith" && property(first_child(one, "attributes"), "CRM_meta_stonith_action") != "on";
        if (fences || is_named(one, "rsc_op"))
            out.push_back({operation, property(first_child(one, "primitive"), "id"), property(one, "on_node_uuid"),
                           property(one, "on_node")});
    }
    return out;
}

Result<OperationHistory> read_operations(std::string_view xml) {
    const Result<Document> document = parse_xml(xml, "status");
    if (!document) return document.error();
    OperationHistory out;
    for (const Element one : descendants(root_of(document), "lrm_rsc_op"))
        out.transitions[formatted("{} {}", property(one, "id"), property(one, "on_node"))] =
            property(one, "transition-key");
    for (const Element one : descendants(root_of(document), "nvpair"))
        out.attributes.emplace(property(one, "name"), property(one, "value"));
    return out;
}

// A single match is printed without an element around it.
Result<std::vector<std::string>> read_matches(std::string_view xml) {
    const Result<Document> document = parse_xml(xml, "");
    if (!document) return document.error();
    const Element root = root_of(document);
    std::vector<std::string> out;
    for (const Element one : is_named(root, "xpath-query") ? children(root) : Elements{root})
        out.push_back(property(one, "id"));
    return out;
}

Result<std::vector<std::string>> read_devices(std::string_view xml) {
    const Result<Document> document = parse_xml(xml, kToolResult);
    if (!document) return document.error();
    std::vector<std::string> out;
    for (const Element one : descendants(root_of(document), "item")) {
        const std::string id = take_text(xmlNodeGetContent(one));
        out.push_back(id.substr(0, id.find(':')));  // The instance of a clone has a number.
    }
    return out;
}

Result<std::vector<FenceEvent>> read_fence_events(std::string_view xml) {
    const Result<Document> document = parse_xml(xml, kToolResult);
    if (!document) return document.error();
    std::vector<FenceEvent> out;
    for (const Element one : descendants(root_of(document), "fence_event"))
        out.push_back({property(one, "action"), property(one, "target"), property(one, "status"), property(one, "client"),
                       property(one, "origin"), property(one, "completed"), property(one, "delegate")});
    return out;
}

}  // namespace motet::ctl::pacemaker
