#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <random>
#include <string>
#include <vector>

#include <capnp/serialize.h>
#include <catch2/catch.hpp>
#include <kj/encoding.h>
#include <nlohmann/json.hpp>

#include <troupe/schemas/recipe.capnp.h>
#include <troupe/sdk/embedded_schema.hpp>
#include <troupe/sdk/recipe_codec.hpp>

#include "test/clients/http/json/sample.hpp"

namespace troupe::json_tests {
namespace {

using Catch::Contains;
using nlohmann::json;

const sdk::json_method& method(std::string_view name) { return **sample().find(name); }

json echoed(const std::string& params) {
  const auto message = sample().encode(method("echo"), params, 1);
  if (!message) FAIL(message.error().message);
  return json::parse(*sample().decode(method("echo"), message->message));
}

sdk::json_error error_for(const std::string& params) {
  const auto message = sample().encode(method("echo"), params, 1);
  REQUIRE_FALSE(message.ok());
  return message.error();
}

std::string repeated(const std::string& text, std::size_t times) {
  std::string all;
  for (std::size_t i = 0; i < times; ++i)
    all += text;
  return all;
}

void fuzz(std::string_view input) {
  LLVMFuzzerTestOneInput(reinterpret_cast<const std::uint8_t*>(input.data()), input.size());
}

/// Makes values of `Everything` in the form that decoding gives.
class sample_generator {
public:
  explicit sample_generator(unsigned seed) : random_(seed) {}

  json everything(int depth) {
    json made{{"flag", below(2) == 0},
              {"small", static_cast<std::int8_t>(random_())},
              {"signed", static_cast<std::int64_t>(random_())},
              {"count", static_cast<std::uint32_t>(random_())},
              {"token", std::to_string(random_())},
              {"single", static_cast<float>(below(1000)) / 3},
              {"real", below(5) == 0 ? json("-Infinity") : json(1e300 / double(1 + below(999)))},
              {"text", text()},
              {"colour", json{"red", "dark_blue", "verdant", 9}[below(4)]},
              {"level", json{"low", "high", 200}[below(3)]},
              {"grid", {{below(65536)}, json::array()}},
              {"children", json::array()}};
    if (below(2) == 0)
      made.update({{"data", text()}, {"chunks", json::array({text(), text()})}});
    else
      made.update({{"data_base64", binary()}, {"chunks_base64", json::array({"YQ==", binary()})}});
    if (below(2) == 0) made.update({{"x", -1}, {"y", below(9)}});
    if (below(2) == 0) made["box"]["value"] = text();
    const json members{{{"nothing", nullptr}},
                       {{"full_name", text()}},
                       {{"range", {{"from", below(9)}, {"until", below(9)}}}}};
    made.update(members[below(3)]);
    for (auto count = depth > 0 ? below(3) : 0; count > 0; --count)
      made["children"].push_back(everything(depth - 1));
    if (depth > 0 && below(2) == 0) made["next"] = everything(depth - 1);
    return made;
  }

  std::string mutated(std::string bytes) {
    bytes[below(bytes.size())] = static_cast<char>(random_());
    return bytes;
  }

private:
  std::size_t below(std::size_t bound) { return random_() % bound; }
  std::string text() {
    const std::string pieces[] = {"a", "\"", "\\", "[{", "\n", {'\0'}, "é", "€", "😀"};
    std::string made;
    for (auto count = below(6); count > 0; --count)
      made += pieces[below(std::size(pieces))];
    return made;
  }
  std::string binary() {
    const char* const invalid[] = {"\xff", "\xc0\x80", "\xed\xa0\x80", "\xf4\x90\x80\x80", "\xe2"};
    const auto bytes = text() + invalid[below(std::size(invalid))];
    return kj::encodeBase64(kj::arrayPtr(bytes.data(), bytes.size()).asBytes()).cStr();
  }

  std::mt19937_64 random_;
};

TEST_CASE("JSON survives the trip through a message, and mutations of both are harmless") {
  for (unsigned seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    sample_generator generate{seed};
    const auto value = generate.everything(2);
    const auto text = value.dump(-1, ' ', seed % 2 == 0);  // every other one with \u escapes
    REQUIRE(echoed(text) == value);
    const std::string message{sample().encode(method("echo"), text, 1)->message.view()};
    for (int i = 0; i < 5; ++i) {
      fuzz(generate.mutated(text));
      fuzz(generate.mutated(message));
    }
  }
}

TEST_CASE("the fuzz target of the JSON mapping passes its corpus") {
  int files = 0;
  for (const auto& entry : std::filesystem::directory_iterator{"test/fuzz/corpus/recipe_json"}) {
    std::ifstream file{entry.path(), std::ios::binary};
    fuzz(std::string{std::istreambuf_iterator<char>{file}, {}});
    ++files;
  }
  CHECK(files > 0);
}

TEST_CASE("JSON input accepts camelCase, schema names, null and both forms of integers") {
  const auto value = echoed(R"({"fullName":"n","dataBase64":"YQ==","colour":"green","token":5,
                                "count":"6","text":null,"x":2})");
  CHECK(value["full_name"] == "n");
  CHECK(value["data"] == "a");
  CHECK(value["colour"] == "verdant");
  CHECK(value["token"] == "5");
  CHECK(value["count"] == 6);
  CHECK(value["y"] == 7);
  CHECK(echoed("") == echoed("{}"));
}

TEST_CASE("a mistake in JSON names its code, its field and the remedy") {
  const auto [params, code, message] = GENERATE(table<std::string, std::string, std::string>({
      {"{\"text\":\"\xff\"}", "invalid_json", "not valid JSON at byte 10"},
      {"[]", "invalid_json", "must be a JSON object"},
      {R"({"real":1e999})", "invalid_json", "too large"},
      {R"({"children":[{},{"tokn":1}]})", "unknown_field",
       R"(children[1]: unknown field "tokn"; did you mean "token"?)"},
      {R"({"text_base64":""})", "unknown_field", "text_base64"},
      {R"({"anything":1})", "unknown_field", "anything"},
      {R"({"wait_ms":1})", "unknown_field", "wait_ms"},
      {R"({"small":128})", "invalid_value", "small: expected an integer from -128 to 127"},
      {R"({"token":-1})", "invalid_value", "token: expected an integer from 0"},
      {R"({"count":1.5})", "invalid_value", "count: expected an integer"},
      {R"({"single":1e39})", "invalid_value", "single: the number is too large"},
      {R"({"grid":[[1],[2,"x"]]})", "invalid_value", "grid[1][1]: expected an integer"},
      {R"({"colour":"darkblue"})", "invalid_value", R"(did you mean "dark_blue"?)"},
      {R"({"data_base64":"a"})", "invalid_value", "expected base64"},
      {R"({"data":"","data_base64":""})", "invalid_value", "this field conflicts with"},
      {R"({"full_name":"","range":{}})", "invalid_value", "this field conflicts with"},
  }));
  const auto error = error_for(params);
  CHECK(error.code == code);
  CHECK_THAT(error.message, Contains(message));
}

TEST_CASE("JSON parameters have limits of size, nesting, values and message size") {
  const auto nested = [](std::size_t depth) {
    return repeated(R"({"next":)", depth - 1) + "{}" + repeated("}", depth - 1);
  };
  CHECK(echoed(nested(sdk::max_json_depth)).contains("next"));
  CHECK(error_for(nested(sdk::max_json_depth + 1)).limit == sdk::max_json_depth);
  CHECK(echoed(R"({"text":"\")" + repeated("[", 99) + "\"}")["text"] == '"' + repeated("[", 99));
  CHECK(error_for(R"({"text":"\\","grid":)" + repeated("[", 99)).limit == sdk::max_json_depth);
  CHECK(error_for(std::string(sdk::max_json_bytes + 1, ' ')).limit == sdk::max_json_bytes);
  CHECK(error_for(R"({"grid":[[)" + repeated("1,", sdk::max_json_values) + "1]]}").limit ==
        sdk::max_json_values);
  const auto large = error_for(R"({"children":[)" + repeated("null,", 90'000) + "null]}");
  CHECK(large.code == "limit_exceeded");
  CHECK(large.limit == sdk::max_json_message_bytes);
}

TEST_CASE("the order of keys does not matter") {
  CHECK(echoed(R"({"count":2,"te\u0078t":"b"})") == echoed(R"({"text":"b","count":2})"));
  CHECK(error_for(R"({"token":-1,"count":-1})").field == "count");
  CHECK(error_for(R"({"count":-1,"token":})").code == "invalid_json");
  CHECK(sample().encode(method("take_ticket"), R"({"wait_ms":2,"waitMs":3})", 1)->wait_ms == 2);
}

TEST_CASE("a repeated key is refused, and the error names its place") {
  const auto error = error_for(R"({"text":"a","count":2,"te\u0078t":"a"})");
  CHECK(error.code == "invalid_json");
  CHECK(error.message == R"(the JSON has the key "text" twice; remove one of the two)");
  CHECK(error_for(R"({"children":[{},{"count":1,"count":null}]})").field == "children[1].count");
  // These two need the second parser.
  CHECK(error_for("\xef\xbb\xbf{\"count\":1,\"count\":2}").field == "count");
  CHECK(error_for(R"({"real":100000000000000000000,"real":1})").field == "real");
  CHECK(echoed(R"({"count":1,"children":[{"count":1},{"count":1}]})")["count"] == 1);
}

TEST_CASE("JSON parameters may have a byte order mark, and numbers of any length") {
  CHECK(echoed("\xef\xbb\xbf{\"count\":2}")["count"] == 2);
  CHECK(echoed(R"({"real":100000000000000000000})")["real"] == 1e20);
  CHECK(echoed(R"({"count":5.0})")["count"] == 5);
  CHECK(echoed(R"({"count":1e3})")["count"] == 1000);
  CHECK(error_for(R"({"small":128.0})").code == "invalid_value");
  CHECK(error_for(R"({"token":9007199254740993.0})").code == "invalid_value");
  CHECK(echoed(R"({"token":18446744073709551615})")["token"] == "18446744073709551615");
  CHECK(error_for(R"({"token":18446744073709551616})").code == "invalid_value");
  CHECK(echoed(R"({"text":"a\u0000b\ud83d\ude00"})")["text"] ==
        std::string{"a\0b\xf0\x9f\x98\x80", 7});
  CHECK(error_for(R"({"text":"\ud800"})").code == "invalid_json");
  CHECK(error_for(R"({"text":"\udc00"})").code == "invalid_json");
}

TEST_CASE("long strings give the bytes that Cap'n Proto's builder writes") {
  const auto size = GENERATE(as<std::size_t>{}, 4095, 4096, 4099, 300'000);
  const std::string text(size, 't'), data(size, 'd');
  const std::vector<std::string> chunks{std::string(20'000, 'a'), "b", repeated("é\n", 3000),
                                        repeated("€", size / 3), std::string(4096, 'c')};
  const json params{{"text", text}, {"data", data}, {"chunks", chunks}};
  const auto encoded = sample().encode(method("echo"), params.dump(), 1);
  REQUIRE(encoded.ok());

  capnp::FlatArrayMessageReader reader{sdk::detail::words_of(encoded->message)};
  auto layout = reader.getRoot<capnp::AnyStruct>();
  std::array<capnp::word, 128> scratch{};
  capnp::MallocMessageBuilder builder{kj::arrayPtr(scratch.data(), scratch.size())};
  auto root = builder.getRoot<capnp::AnyPointer>().initAsAnyStruct(
      static_cast<unsigned>(layout.getDataSection().size() / sizeof(capnp::word)),
      layout.getPointerSection().size());
  const auto bytes_of = [](const std::string& bytes) {
    return capnp::Data::Reader{kj::arrayPtr(bytes.data(), bytes.size()).asBytes()};
  };
  // The mapping sets the fields in the order of their names.
  auto fields = root.getPointerSection();
  auto list = fields[2].initAs<capnp::List<capnp::Data>>(static_cast<unsigned>(chunks.size()));
  for (unsigned i = 0; i < chunks.size(); ++i)
    list.set(i, bytes_of(chunks[i]));
  fields[1].setAs<capnp::Data>(bytes_of(data));
  fields[0].setAs<capnp::Text>(text.c_str());
  CHECK(bool{encoded->message == sdk::detail::flat_blob(builder)});
}

TEST_CASE("a long string has the meaning of a short one") {
  const auto zeros = repeated("0", 5000), quoted = '"' + zeros + '"';
  CHECK(echoed(R"({"count":")" + zeros + R"(7"})")["count"] == 7);
  CHECK(echoed(R"({"box":{"value":)" + quoted + "}}")["box"]["value"] == zeros);
  CHECK(echoed(R"({"full_name":)" + quoted + "}")["full_name"] == zeros);
  CHECK(echoed(R"({"data_base64":")" + repeated("YWJj", 2000) + "\"}")["data"] ==
        repeated("abc", 2000));
  CHECK(echoed("\xef\xbb\xbf{\"text\":" + quoted + "}")["text"] == zeros);
  // The short string looks like the parser's placeholder for the long one.
  const auto both = echoed(R"({"data":)" + quoted + R"(,"text":"\u00000"})");
  CHECK(both["data"] == zeros);
  CHECK(both["text"] == std::string{'\0', '0'});

  CHECK_THAT(error_for("{" + quoted + " :1}").message, Contains("unknown field \"0000"));
  CHECK_THAT(error_for(R"({"colour":)" + quoted + "}").message, Contains("unknown value \"0000"));
  CHECK(error_for(R"({"text":)" + quoted + R"(,"text":""})").field == "text");
  CHECK_THAT(error_for(R"({"text":)" + quoted + ",}").message, Contains("at byte 5012"));
  CHECK(error_for(R"({"text":")" + zeros).code == "invalid_json");
  for (const std::string invalid : {"\n", "\x1f", "\xff", "\xe2\x82", "\\x"}) {
    CHECK(error_for(R"({"text":")" + invalid + zeros + "\"}").code == "invalid_json");
    CHECK(error_for(R"({"text":")" + zeros + invalid + "\"}").code == "invalid_json");
  }
}

TEST_CASE("the options of a JSON call come from the request id and wait_ms") {
  const auto params = sample().encode(method("takeTicket"), R"({"mostTries":2,"wait_ms":50})", 77);
  REQUIRE(params.ok());
  CHECK(params->wait_ms == 50);
  auto words = kj::heapArray<capnp::word>(params->message.size() / sizeof(capnp::word));
  std::copy_n(params->message.view().data(), params->message.size(), words.asChars().begin());
  capnp::FlatArrayMessageReader message{words};
  auto root = message.getRoot<capnp::AnyStruct>();
  CHECK(root.getDataSection()[0] == 2);
  const auto options = root.getPointerSection()[0].getAs<api::CallOptions>();
  CHECK(options.getRequestId() == 77);
  CHECK(options.getTimeoutMs() == 50);
  CHECK(options.getDetached());
  CHECK(sample().encode(method("take_ticket"), R"({"call":{}})", 1).error().code ==
        "unknown_field");
}

TEST_CASE("a result that is marked as an error fails the JSON call") {
  const auto& refuse = method("refuse");
  const auto answer = [&](const char* params) {
    return sample().decode(refuse, sample().encode(refuse, params, 1)->message);
  };
  CHECK(*answer(R"({"count":1})") == R"({"count":1})");
  const auto error = answer(R"({"failure":{"kind":"dark_blue","why":"too dark"}})").error();
  CHECK(error.from_recipe);
  CHECK(error.code == "dark_blue");
  CHECK(error.message == "too dark");
}

TEST_CASE("the list of methods has the doc comments, and no hidden or capability methods") {
  CHECK(sample().doc() == "A sample.");
  const auto methods = json::parse(sample().methods_json());
  REQUIRE(methods.size() == 3);
  CHECK(methods[0]["doc"] == "Returns its parameters.");
  CHECK(methods[0]["params"][0] == json{{"name", "flag"}, {"type", "boolean"}, {"doc", "A flag."}});
  CHECK(methods[1]["name"] == "take_ticket");
  CHECK(methods[1]["needs_session"] == true);
  CHECK(methods[1]["results"].size() == 1);
  CHECK(method("refuse").sessionless);
  CHECK_FALSE(method("echo").sessionless);
  CHECK_THAT(sample().find("take_tiket").error().message, Contains("mean \"take_ticket\""));
}

TEST_CASE("the OpenAPI document of a recipe defines every schema that it refers to") {
  const auto document = json::parse(sample().openapi("demo"));
  int references = 0;
  const auto leaves = document.flatten();
  for (auto leaf = leaves.begin(); leaf != leaves.end(); ++leaf) {
    if (!leaf.key().ends_with("/$ref")) continue;
    CHECK(document.at(json::json_pointer{leaf->get<std::string>().substr(1)})["type"] == "object");
    ++references;
  }
  CHECK(references > 0);
  const auto& take = document.at("paths").at("/v1/recipes/demo/take_ticket").at("post");
  const auto& body = take.at("requestBody").at("content").at("application/json").at("schema");
  CHECK(body.at("properties").at("max_tries").at("type") == "integer");
  CHECK(body.at("properties").contains("wait_ms"));
  const auto& fields = document.at("components").at("schemas").at("demo.Everything");
  CHECK(fields.at("properties").at("level").at("enum") == json::array({"low", "high"}));
  CHECK(fields.at("properties").at("token").at("type") == "string");
  const auto& error = document.at("paths").at("/v1/recipes/demo/refuse").at("post").at("responses");
  const auto& problem = error.at("default").at("content").at("application/problem+json");
  CHECK(problem.at("schema").at("x-troupe-codes") == json::array({"red", "dark_blue", "verdant"}));
}

TEST_CASE("a schema without a JSON form is refused with the reason") {
  const auto reason = [](const blob& schema, std::uint64_t id) {
    return sdk::recipe_schema::load(schema, {id}).error().message;
  };
  CHECK_THAT(reason({}, sample_id), Contains("embeds no schema"));
  CHECK_THAT(reason(blob{std::string_view{"no schema at all"}}, sample_id),
             Contains("cannot be read"));
  CHECK_THAT(reason(sdk::embedded_schema(), 0xa7c3e91f5b2d8003), Contains("\"data_base64\""));
  CHECK_THAT(reason(sdk::embedded_schema(), 0xa7c3e91f5b2d8004), Contains("levels deep"));
}

}  // namespace
}  // namespace troupe::json_tests
