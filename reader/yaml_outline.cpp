#include "reader/yaml_outline.h"

#include <algorithm>

namespace motet::reader {
namespace {

class Outliner {
public:
    Outliner(std::string_view text, std::vector<YamlNode>& nodes) : text_(text), nodes_(nodes) {}

    std::vector<Element> run() {
        out_.emplace_back();
        measure(0, nodes_[0], 0);
        return std::move(out_);
    }

private:
    static constexpr std::string_view kBlanks = " \t\r\n";

    std::size_t within(std::size_t at) const { return std::min(at, text_.size()); }
    bool is(std::size_t at, char c) const { return at < text_.size() && text_[at] == c; }
    std::size_t behind_blanks(std::size_t at) const { return within(text_.find_first_not_of(kBlanks, at)); }

    std::size_t next_token(std::size_t at) const {
        for (at = behind_blanks(at); is(at, '#');) at = behind_blanks(text_.find('\n', at));
        return at;
    }

    std::size_t end_of_quoted(std::size_t at) const {
        const char quote = text_[at];
        for (++at; at < text_.size(); ++at) {
            if (quote == '"' ? is(at, '\\') : is(at, quote) && is(at + 1, quote))
                ++at;
            else if (is(at, quote))
                break;
        }
        return within(at + 1);
    }

    // Without quotes the parser changes nothing but blanks, so the text has the value's other bytes.
    std::size_t end_of_scalar(const YamlNode& node) const {
        std::size_t end = within(node.offset), at = end;
        if (is(at, '"') || is(at, '\'')) return end_of_quoted(at);
        if (is(at, '|') || is(at, '>')) {
            end = within(text_.find_first_not_of("+-0123456789", at + 1));
            at = within(text_.find('\n', at));
        }
        for (const char c : node.text)
            if (kBlanks.find(c) == kBlanks.npos) end = at = within(behind_blanks(at) + 1);
        return end;
    }

    // The parser's mark is at the word for it, or else at whatever comes next.
    std::size_t end_of_nothing(std::size_t from) const {
        const std::size_t at = next_token(from);
        const std::string_view word = text_.substr(at, text_.find_first_of(" \t\r\n,]}", at) - at);
        return word == "~" || word == "null" || word == "Null" || word == "NULL" ? at + word.size() : from;
    }

    // `from`: behind the colon or dash.
    void measure(std::size_t index, const YamlNode& node, std::size_t from) {
        Element& element = out_[index];
        element.inside = node.kind == YamlNode::Kind::nothing ? from : within(node.offset);
        if (node.kind == YamlNode::Kind::nothing) {
            element.kind = Element::Kind::nothing;
            element.end = end_of_nothing(from);
        } else if (node.kind == YamlNode::Kind::scalar) {
            element.kind = Element::Kind::value;
            element.value = node.text;
            element.end = end_of_scalar(node);
        } else {
            const bool brackets = is(element.inside, '{') || is(element.inside, '[');
            element.kind = !node.flow ? Element::Kind::lines : brackets ? Element::Kind::brackets : Element::Kind::pair;
            entries(index, node);
        }
    }

    void entries(std::size_t parent, const YamlNode& node) {
        const bool brackets = out_[parent].kind == Element::Kind::brackets, list = node.kind == YamlNode::Kind::list;
        const std::size_t step = list ? 1 : 2;
        std::size_t at = out_[parent].inside + (brackets ? 1 : 0);
        for (std::size_t i = 0; i + step <= node.items.size(); i += step) {
            const std::size_t index = out_.size();
            YamlNode& first = nodes_[node.items[i]];
            first.element = index;
            out_[parent].children.push_back(index);
            out_.emplace_back().parent = parent;
            at = out_[index].begin = next_token(at);
            if (!list) {
                out_[index].name = first.text;
                at = end_of_scalar(first);
            }
            if (!(list && brackets) && is(next_token(at), list ? '-' : ':')) at = next_token(at) + 1;
            measure(index, nodes_[node.items[i + step - 1]], at);
            at = out_[index].end;
            if (!brackets || !is(next_token(at), ',')) continue;
            out_[index].comma = next_token(at);
            at = next_token(at) + 1;
        }
        out_[parent].end = brackets ? within(next_token(at) + 1) : at;
    }

    std::string_view text_;
    std::vector<YamlNode>& nodes_;
    std::vector<Element> out_;
};

}  // namespace

std::vector<Element> yaml_outline(std::string_view text, std::vector<YamlNode>& nodes) {
    return Outliner(text, nodes).run();
}

}  // namespace motet::reader
