// Changes the text of a configuration, in either syntax, and leaves every other line and every comment as it is. Pure.
// It goes by lines and does not judge them: whoever uses it has motet-config read the result.
#pragma once
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace motet::ctl {

bool is_yaml(std::string_view text);

class FileEdit {
public:
    using Settings = std::vector<std::pair<std::string, std::string>>;

    explicit FileEdit(std::string_view text);

    // Each is false where the section is missing, or is written on one line in YAML.
    bool set(std::string_view section, std::string_view key, std::string_view value);
    bool erase(std::string_view section, std::string_view key);
    bool add_node(const Settings& settings);
    bool remove_node(std::size_t position);
    void add_comment(std::string_view comment);

    std::size_t nodes() const { return items().size(); }
    std::string text() const;

private:
    struct Range {
        std::size_t first = 0, end = 0;  // of lines; `first` opens it
        bool empty() const { return first == end; }
    };
    Range block(std::size_t first) const;
    std::vector<Range> children(Range parent) const;
    Range find(const std::vector<Range>& among, std::string_view name) const;
    Range section(std::string_view name) const;
    std::vector<Range> items() const;
    std::string indent_inside(Range range) const;

    bool yaml_;
    std::string mark_, line_end_;
    std::vector<std::string> lines_;
};

}  // namespace motet::ctl
