#include "client/commands/foreign_formats.hpp"

#include <string>
#include <vector>

#include <catch2/catch.hpp>
#include <rapidcheck.h>

TEST_CASE("a foreign file is recognised among any other lines", "[job_file]") {
  using troupe::cli::foreign_format_error;
  CHECK(rc::check([](const std::vector<std::string>& lines, const std::string& comment) {
    std::string text;
    for (const auto& line : lines)
      text += line + "\n";
    RC_PRE(comment.find_first_of("\r\n") == std::string::npos);
    RC_ASSERT(!foreign_format_error("f", text + "# [Timer] " + comment, {}));
    text += "[Timer]\nOnCalendar=daily\n";
    RC_ASSERT(foreign_format_error("f", text, {}).value().find("OnCalendar") != std::string::npos);
    RC_ASSERT(!foreign_format_error("f", text, {"tasks"}));
  }));
}
