// The configurations through which a command leads the cluster. Nothing records how far a change has come: they are worked
// out from what is found, so the same command finishes one that was interrupted. Pure.
#pragma once
#include "tools/motetctl/change/survey.h"

namespace motet::change {

// What all nodes are to have after one reload.
struct Wanted {
    Settings settings;
    std::string key;          // empty: the cluster has none
    bool rotated = false;     // the key is made by this command
    std::vector<Node> named;  // the command is about them, so they must be reached and run afterwards
};

// A line in the mark of an unfinished change. Without it, knet with udps beside it is what the administrator wants.
inline constexpr std::string_view kMovesToUdps = "\nIt moves the cluster from knet to udps.";

// The file that the settings come from, and whose text a new node gets.
const File& source_of(const Survey& survey, const Request& request);

using Course = Result<std::vector<Wanted>>;
Course course_of_create(const Survey& survey, const Request& request);
Course course_of_apply(const Survey& survey, const Request& request);
Course course_of_add(const Survey& survey, const Request& request);
Course course_of_remove(const Survey& survey, const Request& request);
Course course_of_replace(const Survey& survey, const Request& request);
Course course_of_rotate(const Survey& survey, const Request& request);
Course course_of_witness(const Survey& survey, const Request& request);

// The nodes of `before` whose machines are not the same nodes of `after`.
std::vector<Node> leaving_between(const Survey& survey, const Settings& before, const Wanted& after);
// Removed nodes whose machines still have the cluster's files.
Indexes left_over(const Survey& survey, const Request& request, const Settings& before);
// The key of that fingerprint, if a disk has it.
std::string key_on_a_disk(const Survey& survey, const std::string& fingerprint);
std::string fingerprint_of(const std::string& key);

}  // namespace motet::change
