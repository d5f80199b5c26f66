/// Escapes and aliases, which Troupe resolves itself.
#include <catch2/catch.hpp>

#include <troupe/base/prng.hpp>
#include <troupe/config/yaml_reader.hpp>

TEST_CASE("escapes are decoded in double quotes only", "[config]") {
  using namespace troupe::config;
  const std::pair<std::string, std::string> spellings[] = {{R"(\ud83c\udf89)", "\xF0\x9F\x8E\x89"},
                                                           {R"(\uD83D\uDE00)", "\xF0\x9F\x98\x80"},
                                                           {R"(\_)", "\xC2\xA0"},
                                                           {R"(\N)", "\xC2\x85"},
                                                           {R"(\\)", "\\"},
                                                           {R"(\")", "\""},
                                                           {"ud83c", "ud83c"},
                                                           {"_", "_"},
                                                           {"\xC3\xA9", "\xC3\xA9"}};
  for (std::uint64_t seed = 0; seed < 500; ++seed) {
    troupe::prng random{seed};
    std::string typed = "x", meant = "x";
    for (auto parts = random.below(8); parts > 0; --parts) {
      const auto& [spelling, meaning] = spellings[random.below(std::size(spellings))];
      typed += spelling;
      meant += meaning;
    }
    const auto text = "plain: " + typed + "\nsingle: '" + typed + "'\nlist: [ &a \"" + typed +
                      "\", *a, { \"" + typed + "\":1 } ]\nblock: |\n  \"" + typed + "\"\n";
    INFO("seed " << seed << ": " << text);
    report errors;
    const auto root = read_yaml(errors.add_source({"f", text}), errors);
    INFO(errors.text());
    REQUIRE(errors.empty());
    CHECK(root->find("plain")->value.text == typed);
    CHECK(root->find("single")->value.text == typed);
    CHECK(root->find("block")->value.text == '"' + typed + "\"\n");
    const auto& list = root->find("list")->value.items;
    CHECK(list.at(0).text == meant);
    CHECK(list.at(1).text == meant);
    CHECK(list.at(2).find(meant) != nullptr);
  }
}

TEST_CASE("a typing mistake is an error with a position and a remedy", "[config]") {
  using namespace troupe::config;
  const auto [line, position, remedy] = GENERATE(table<std::string, std::string, std::string>(
      {{"path: \"/etc", "f:5:7: ", "close a quote in an earlier line"},
       {"path: '/etc", "f:3:9: ", "add the closing quote"},
       {"path:/etc", "f:4:4: ", "also in the previous line"},
       {"path=/etc", "f:4:4: ", "also in the previous line"},
       {"path:\u00A0/etc", "f:3:8: ", "type an ordinary space"},
       {"path: \"C:\\data\"", "f:3:14: ", "use single quotes"},
       {"run: echo [x]: y", "f:3:16: ", "a colon and a space needs quotes"},
       {"listen: [::1]:2190", "f:3:16: ", "an IPv6 address needs quotes"},
       {"schedule: */5 * * * *", "f:3:13: ", "starts with * needs quotes"},
       {"schedule: @daily", "f:3:13: ", "starts with @"}}));
  report errors;
  const auto text = "a:\n  b: 1\n  " + line + "\n  c: 2\n  d: \"x\"\n";
  CHECK_FALSE(read_yaml(errors.add_source({"f", text}), errors));
  CHECK_THAT(errors.text(), Catch::StartsWith(position) && Catch::Contains(remedy));
}

TEST_CASE("aliases count towards every limit", "[config]") {
  using namespace troupe::config;
  const auto error_of = [](const std::string& text, yaml_limits limits) {
    report errors;
    CHECK_FALSE(read_yaml(errors.add_source({"f", text}), errors, limits));
    return errors.sorted().at(0).message;
  };
  using Catch::EndsWith;
  CHECK_THAT(error_of("[&a [1, 2], *a]", {.max_values = 6}), EndsWith("more than 6 values"));
  CHECK_THAT(error_of("[&a 0123456789,*a,*a,*a]", {.max_bytes = 29}), EndsWith("than 29 bytes"));
  CHECK_THAT(error_of("[&a [1], [*a]]", {.max_depth = 2}), EndsWith("more than 2 levels"));
  CHECK_THAT(error_of("&a [*a]", {}), EndsWith("the value that it refers to"));
}
