#include <algorithm>

#include <troupe/base/check.hpp>

#include "client/commands/yaml_documents.hpp"
#include "targets.hpp"

void scheduler_tests::fuzz_yaml_documents(std::string_view input) {
  std::size_t end = 0;
  for (const auto& document : troupe::cli::yaml_documents(input)) {
    const auto begin = static_cast<std::size_t>(document.text.data() - input.data());
    TROUPE_CHECK(begin >= end && !document.text.empty(), "documents are in order, and not empty");
    const auto lines = static_cast<std::size_t>(std::ranges::count(input.substr(0, begin), '\n'));
    TROUPE_CHECK(lines == document.lines_before, "a document knows its line");
    end = begin + document.text.size();
  }
}
