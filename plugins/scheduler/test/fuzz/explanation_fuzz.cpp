/// The fuzz target for the parser of `describeRun` texts. explanation_test.cpp runs it too.
#include <algorithm>
#include <cstddef>
#include <cstdint>

#include <troupe/base/check.hpp>

#include "client/commands/explanation.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  using namespace troupe::cli;
  const auto lines = parse_explanation({reinterpret_cast<const char*>(bytes), size});
  const auto text = readable_text(lines);
  TROUPE_CHECK(std::count(text.begin(), text.end(), '\n') == std::ssize(lines),
               "no value forges a line");
  TROUPE_CHECK(text.find('\x1b') == std::string::npos, "no value controls the terminal");
  TROUPE_CHECK(json_value::accept(json_line(explanation_fields(lines))), "the JSON is valid");
  return 0;
}
