// Validates deployment files against the output of `troupe describe --json-schema`, with valijson.
#include <absl/strings/str_replace.h>
#include <catch2/catch.hpp>

#include <filesystem>
#include <fstream>
#include <random>
#include <sstream>

#include <nlohmann/json.hpp>
#include <valijson/schema.hpp>
#include <valijson/schema_parser.hpp>
#include <valijson/validator.hpp>

#include <troupe/config/scalars.hpp>
#include <troupe/config/yaml_reader.hpp>
#include <troupe/embed/deployment.hpp>

#include "plugins/config/core/json_adapter.hpp"
#include "runtime/program/cli/commands.hpp"
#include "runtime/server/compose/plan_load.hpp"

using namespace troupe;
using Catch::Matchers::Contains;

namespace {

using document = nlohmann::json;

std::optional<std::string> unset_variable(const std::string& /*name*/) { return std::nullopt; }

document printed_schema(std::vector<const char*> words = {}) {
  words.insert(words.begin(),
               {"troupe", "describe", "--json-schema", "--plugin-path", TROUPE_PLUGINS});
  const auto types = embed::builtin_types();
  std::ostringstream out, err;
  const int code =
      cli::main_program(static_cast<int>(words.size()), words.data(),
                        {types, {}, {}, unset_variable, out, err, cli::connect_native});
  REQUIRE(err.str().empty());
  REQUIRE(code == 0);
  return document::parse(out.str());
}

/// Gives scalars the types that an editor sees if they have no quotes.
document document_of(const config::located_value& value) {
  document result;
  if (value.is_scalar()) {
    result = document::parse(value.text, nullptr, false);
    return result.is_number() || result.is_boolean() ? result : document(value.text);
  }
  if (value.is_sequence()) result = document::array();
  if (value.is_mapping()) result = document::object();
  for (const auto& item : value.items)
    result.push_back(document_of(item));
  for (const auto& entry : value.entries)
    result[entry.key.text] = document_of(entry.value);
  return result;
}

document parse_yaml(std::string text) {
  config::report errors;
  return document_of(config::read_yaml(errors.add_source({"f", std::move(text)}), errors).value());
}

class schema_validator {
public:
  explicit schema_validator(const document& schema) {
    valijson::SchemaParser{}.populateSchema(valijson::adapters::NlohmannJsonAdapter{schema},
                                            schema_);
  }

  bool accepts(const document& value) {
    return validator_.validate(schema_, valijson::adapters::NlohmannJsonAdapter{value}, nullptr);
  }

private:
  valijson::Schema schema_;
  valijson::Validator validator_;
};

document options_of_type(const document& schema, const std::string& type) {
  const auto& components = schema.at("properties").at("components").at("patternProperties");
  for (const auto& rule : components.front().at("allOf")) {
    if (rule.at("if").at("properties").at("type").at("const") == type)
      return rule.at("then").at("properties");
  }
  return nullptr;
}

TEST_CASE("the JSON Schema accepts every shipped deployment file", "[cli][schema]") {
  schema_validator validator{printed_schema()};
  int count = 0;
  for (const auto* folder : {"configs", "runtime/tooling/packaging", "test/frozen"}) {
    for (const auto& entry : std::filesystem::recursive_directory_iterator{folder}) {
      if (entry.path().extension() != ".yaml") continue;
      if (entry.path() == "configs/kubernetes/chart/troupe.yaml") continue;  // Helm adds `members`.
      std::ostringstream text;
      text << '\n' << std::ifstream{entry.path()}.rdbuf();
      if (text.str().find("\ntroupe: 1") == std::string::npos) continue;
      CAPTURE(entry.path());
      // The server still accepts these retired options, but an editor should mark them.
      const auto current = absl::StrReplaceAll(
          text.str(), {{", inherit_acl: true", ""}, {", remembered_bytes: 8MiB", ""}});
      CHECK(validator.accepts(parse_yaml(current)));
      ++count;
    }
  }
  CHECK(count >= 15);
}

TEST_CASE("the JSON Schema tells typical mistakes from valid forms", "[cli][schema]") {
  schema_validator validator{printed_schema()};
  const auto accepts = [&](const std::string& component, const std::string& more = {}) {
    return validator.accepts(parse_yaml("troupe: 1\nnode: { data_dir: d }\ncomponents: { a: { " +
                                        component + " } }\n" + more));
  };
  for (const auto* valid :
       {"type: storage.wal, segment_bytes: 1.5GiB, retain: 1h30m, on: 0",
        "type: storage.wal, damage: '${D:-stop}', snapshots_kept: '${N}', direct_writes: '${B}'",
        "type: gateway.rpc, listen: '[::1]:219${node.id}', wires: { tree: t }, tls: off",
        "type: session.replicated, timeout: { min: 4s }", "type: '${TYPE}', anything: 1",
        "type: peer.tcp, members: { 254: 'a:1' }, secret: 123, groups: [ [ 254 ] ]",
        "type: recipe.queue, mount: /q"}) {
    CAPTURE(valid);
    CHECK(accepts(valid));
  }
  for (const auto* mistake : {"type: storage.wall",
                              "segment_bytes: 1MiB",
                              "type: storage.wal, segment_byte: 1MiB",
                              "type: storage.wal, segment_bytes: 64MB",
                              "type: storage.wal, retain: 60",
                              "type: storage.wal, damage: repair",
                              "type: storage.wal, direct_writes: yes",
                              "type: storage.wal, snapshots_kept: 0",
                              "type: storage.wal, snapshots_kept: $N",
                              "type: storage.memory, segment_bytes: 1MiB",
                              "type: gateway.rpc, listen: 2190",
                              "type: gateway.rpc, listen: 'a:65536'",
                              "type: gateway.rpc, wires: { three: t }",
                              "type: gateway.rpc, super_users: ann",
                              "type: session.replicated, timeout.min: 4s",
                              "type: session.replicated, timeout: { least: 4s }",
                              "type: peer.tcp",
                              "type: peer.tcp, members: [ 'a:1' ]",
                              "type: peer.tcp, members: { 255: 'a:1' }",
                              "type: recipe.queue"}) {
    CAPTURE(mistake);
    CHECK_FALSE(accepts(mistake));
  }
  CHECK(accepts("type: tree.znode", "x-tls: { a: 1 }\nplugins: [ mine, { path: ./libmine.so } ]"));
  for (const auto* mistake : {"plugin: [ lock ]", "plugins: [ ./libmine.so ]", "plugins: lock",
                              "runtime: { reactors: 0 }", "runtime: { threads: 2 }"}) {
    CAPTURE(mistake);
    CHECK_FALSE(accepts("type: tree.znode", mistake));
  }
}

TEST_CASE("the JSON Schema has descriptions, defaults and the named plugins", "[cli][schema]") {
  const auto schema = printed_schema({"--plugin", "lock"});
  CHECK(options_of_type(schema, "recipe.queue").is_null());
  const auto dialect = options_of_type(schema, "recipe.lock").at("dialect");
  CHECK(dialect.at("default") == "curator");
  CHECK(dialect.at("anyOf").at(0).at("enum") == document{"curator", "kazoo", "native"});
  const auto segment = options_of_type(schema, "storage.wal").at("segment_bytes");
  CHECK(segment.at("default") == "64MiB");
  CHECK_THAT(segment.at("description").get<std::string>(),
             Contains("Usual size of a log segment") && Contains("from 4KiB to 4GiB"));
}

TEST_CASE("the JSON Schema has the keys that the reader knows", "[cli][schema]") {
  const auto schema = printed_schema();
  for (const std::string section : {"", "node", "runtime"}) {
    const auto text = section.empty() ? "zzzzzzzz: 1" : section + ": { zzzzzzzz: 1 }";
    const auto errors = compose::load_text("f", text, {}, unset_variable, {}).errors;
    const auto start = errors.find("known keys: ");
    REQUIRE(start != std::string::npos);
    std::istringstream words{errors.substr(start + 12, errors.find('\n', start) - start - 12)};
    const auto& object = section.empty() ? schema : schema.at("properties").at(section);
    auto keys = object.at("properties");
    for (std::string word; words >> word;) {
      if (word.ends_with(',')) word.pop_back();
      CAPTURE(word);
      if (word != "and") CHECK(keys.erase(word) == 1);
    }
    CHECK(keys.empty());
  }
}

TEST_CASE("the JSON Schema reads durations, sizes and addresses as the server does",
          "[cli][schema]") {
  const auto options = options_of_type(printed_schema(), "gateway.rpc");
  schema_validator duration{options.at("handshake_timeout")}, size{options.at("max_data_bytes")},
      address{options.at("listen")};
  const std::vector<std::string> parts{"0", "1",   "65", ".",  "+",  "s",     "ms", "h",
                                       "B", "KiB", "MB", "a:", ":1", "[::1]", " ",  "-"};
  const auto seed = GENERATE(1U, 2U);
  std::mt19937 random{seed};
  for (int round = 0; round < 2000; ++round) {
    std::string text;
    for (auto count = 1 + random() % 4; count > 0; --count)
      text += parts[random() % parts.size()];
    CAPTURE(seed, text);
    REQUIRE(duration.accepts(text) == config::parse_duration(text).value.has_value());
    REQUIRE(size.accepts(text) == config::parse_size(text).value.has_value());
    // The server also reads the port -0.
    if (!text.ends_with(":-0"))
      REQUIRE(address.accepts(text) == config::parse_address(text).value.has_value());
  }
}

}  // namespace
