// Errors of the YAML reader never contain the value of a key that names a secret.
#include <string>

#include <catch2/catch.hpp>
#include <rapidcheck.h>

#include <troupe/config/yaml_reader.hpp>

namespace {

TEST_CASE("no punctuation makes an error quote a secret", "[config]") {
  REQUIRE(rc::check([] {
    const auto character = rc::gen::elementOf(std::string{"abc @*&!%|>#`'\"\\,:[]{}-?"});
    for (const std::string key : {"secret: ", "secrte: ", "secret:", "\tsecret: ", "secret = "}) {
      const auto start = *rc::gen::resize(4, rc::gen::container<std::string>(character));
      const auto line = key + start + "hunter2hunter2";
      for (const auto& text : {"peers:\n  type: peer.tcp\n  " + line + "\n  id: 1\n",
                               "peers: { type: peer.tcp, " + line + " }\n"}) {
        troupe::config::report errors;
        troupe::config::read_yaml(errors.add_source({"f", text}), errors);
        if (errors.text().find("hunter2") != std::string::npos) RC_FAIL(text + errors.text());
      }
    }
  }));
}

}  // namespace
