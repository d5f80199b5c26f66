/// Text for people.
#include <catch2/catch.hpp>

#include <sstream>

#include "runtime/program/cli/shell/printer.hpp"

using namespace troupe;

TEST_CASE("shell: what others wrote forges no lines, and steers no terminal", "[cli][shell]") {
  std::ostringstream out;
  cli::text_printer text{out};
  const std::string data = "é\x1b[2J\n\xc2\x9b", shown = R"(é\x1b[2J\x0a\xc2\x9b)";
  text.told({"created", "/a", {}, blob{data}});
  text.lines("claims", {"data"}, {{data}});
  CHECK(out.str() == "created /a " + shown + "\ndata\n" + shown + "\n");
}

TEST_CASE("a table aligns the escaped cells, and does not pad the last column", "[cli]") {
  CHECK(cli::aligned_table({"key", "value"}, {{"a\tb", "1"}, {"", "long value"}}) ==
        "key     value\na\\x09b  1\n        long value\n");
  CHECK(cli::aligned_table({}, {{"", "a", "1"}, {"", "bcd", "2"}}) == "  a    1\n  bcd  2\n");
  CHECK(cli::aligned_table({}, {}).empty());
}
