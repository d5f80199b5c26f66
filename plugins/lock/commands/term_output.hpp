/// The output of `troupe observe`.
#pragma once

#include <string>

#include <troupe/recipes/lock.hpp>

namespace troupe::cli {

// Both describe a change of the election at `path`. `event` is "elected" or "proclaimed".
std::string term_as_text(const std::string& event, const std::string& path,
                         const locks::observe_result& term);
std::string term_as_json(const std::string& event, const std::string& path,
                         const locks::observe_result& term);

}  // namespace troupe::cli
