#include "client/commands/word_checks.hpp"

#include <troupe/base/text.hpp>
#include <troupe/commands/times.hpp>

#include "client/commands/date_range.hpp"
#include "core/runs/job.hpp"
#include "core/runs/names.hpp"

namespace troupe::cli {

std::string not_empty_word(const std::string& word) {
  return word.empty() ? "it is empty; check for an unset shell variable" : "";
}

std::string problem_of_prefix(const std::string& word) {
  const bool is_valid = scheduler::is_name(word) && word.size() <= 40;
  return is_valid ? "" : "write 1 to 40 of the characters a-z A-Z 0-9 _ -";
}

std::string problem_of_key(const std::string& word) {
  if (word.empty() || scheduler::is_key(word)) return not_empty_word(word);
  return formatted("write UTF-8 text of at most {} bytes", scheduler::max_key_bytes);
}

std::string problem_of_time(const std::string& word) {
  const auto time = read_time(word);
  return time ? "" : time.error().message(word);
}

std::string problem_of_bound(const std::string& word) {
  return word.empty() ? "" : problem_of_time(word);
}

std::string problem_of_time_or_date(const std::string& word) {
  if (is_date_word(word) || read_time(word)) return "";
  return problem_of_time(word) + ", or a date such as 2026-11-22";
}

}  // namespace troupe::cli
