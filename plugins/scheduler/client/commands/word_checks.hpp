/// Checks of the arguments of `troupe tasks`. Each returns an error, or "" for a valid word.
#pragma once

#include <string>

namespace troupe::cli {

/// An unset shell variable must not count as an omitted argument, which can mean the whole job in
/// place of one run.
std::string not_empty_word(const std::string& word);
std::string problem_of_prefix(const std::string& word);
std::string problem_of_key(const std::string& word);
std::string problem_of_time(const std::string& word);
/// Accepts a time or an empty word.
std::string problem_of_bound(const std::string& word);
std::string problem_of_time_or_date(const std::string& word);

}  // namespace troupe::cli
