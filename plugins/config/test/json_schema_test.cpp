/// The validation of values: verdicts, reasons and limits.
#include <catch2/catch.hpp>

#include <cstdint>
#include <random>
#include <string>
#include <vector>

#include "core/decimal.hpp"
#include "core/json_schema.hpp"
#include "core/schema_references.hpp"
#include "schema_mistakes.hpp"

namespace {

using Catch::Contains;
using configuration::decimal;

/// Returns why a value is refused, or "valid".
std::string verdict(const std::string& schema, const std::string& value) {
  try {
    configuration::check_schema(schema);
    configuration::work_budget budget;
    configuration::validate(schema, value, budget);
    return "valid";
  } catch (const configuration::validation_error& error) {
    return error.what();
  }
}

void check_verdicts(const std::string& schema, const std::string& good, const std::string& bad) {
  INFO(schema << " with " << good << " and " << bad);
  CHECK(verdict(schema, good) == "valid");
  CHECK_THAT(verdict(schema, bad), Contains("the value does not match"));
}

std::string repeated(const std::string& text, int count) {
  std::string all;
  for (int i = 0; i < count; ++i)
    all += text;
  return all;
}

}  // namespace

TEST_CASE("a mismatch has a place and a reason") {
  const std::string schema = R"({"definitions": {"port": {"type": "integer", "maximum": 65535}},
      "properties": {"ports": {"items": {"$ref": "#/definitions/port"}}},
      "additionalProperties": false, "required": ["ports"]})";
  CHECK(verdict(schema, R"({"ports": [80, 80.0]})") == "valid");
  CHECK_THAT(verdict(schema, R"({"ports": [80, 70000]})"),
             Contains("<root>[ports][1]: the number violates maximum 65535"));
  CHECK_THAT(verdict(schema, R"({"ports": ["80"]})"), Contains("[0]: the type is not integer"));
  CHECK_THAT(verdict(schema, R"({"ports": [], "port": 1})"), Contains("[port]: no value"));
  CHECK_THAT(verdict(schema, "{}"), Contains("required property ports"));
  CHECK_THAT(verdict(schema, "{"), Contains("not JSON: parse error at line 1"));
  CHECK_THAT(verdict(R"({"anyOf": [true, {"not": {"type": "Number"}}]})", "1"),
             Contains("at #/anyOf/1/not: type in the schema must be"));
  CHECK_THAT(verdict(R"({"allOf": [{"minimum": 5}, {"not": {"type": "null"}}]})", "1"),
             Contains("minimum 5"));
}

TEST_CASE("each keyword tells a matching value from another") {
  check_verdicts(R"({"type": ["null", "array"]})", "[]", "{}");
  check_verdicts(R"({"const": {"a": [1, "1"]}})", R"({"a": [1.0, "1"]})", R"({"a": [1, 1]})");
  check_verdicts(R"({"uniqueItems": true})", "[1, true, [1], 1.5]", "[[1], [1.0]]");
  check_verdicts(R"({"maxLength": 2})", R"("\u00e9\ud83d\ude00")", R"("a\u0000b")");
  check_verdicts(R"({"minLength": 1, "minItems": 1})", R"("a")", "[]");
  check_verdicts(R"({"maxProperties": 1})", R"({"a": 1})", R"({"a": 1, "b": 1})");
  check_verdicts(R"({"items": [true], "additionalItems": false})", "[1]", "[1, 2]");
  check_verdicts(R"({"contains": {"const": 2}})", "[1, 2]", "[1]");
  check_verdicts(R"({"dependencies": {"a": ["b"]}})", R"({"b": 1})", R"({"a": 1})");
  check_verdicts(R"({"dependencies": {"a": false}})", R"({"b": 1})", R"({"a": 1})");
  check_verdicts(R"({"propertyNames": {"enum": ["a"]}})", R"({"a": 1})", R"({"b": 1})");
  check_verdicts(R"({"oneOf": [{"minimum": 1}, {"maximum": 2}]})", "3", "2");
  check_verdicts(R"({"anyOf": [{"const": 1}, {"const": 2}]})", "2", "3");
  check_verdicts(R"({"if": {"minimum": 0}, "then": {"const": 1}, "else": false})", "1", "-1");
}

TEST_CASE("numbers are exact") {
  check_verdicts(R"({"multipleOf": 0.01})", "19.99", "19.991");
  check_verdicts(R"({"multipleOf": 5})", "1e300", "10.5");
  check_verdicts(R"({"multipleOf": 0.1234567890123456789012})", "0.8641975230864197523084",
                 "0.8641975230864197523085");
  check_verdicts(R"({"multipleOf": 1180591620717411303424})", "1e70", "1e69");  // 2 to the 70th
  check_verdicts(R"({"enum": [1234567890123456789]})", "1234567890123456789",
                 "1234567890123456788");
  check_verdicts(R"({"const": 9876543210987654321})", "9876543210987654321", "9876543210987654320");
  check_verdicts(R"({"maximum": 9007199254740992})", "9007199254740992", "9007199254740993");
  check_verdicts(R"({"exclusiveMinimum": 0.1})", "0.10000000000000000001", "1e-1");
  check_verdicts(R"({"type": "integer"})", "1e30", "1.00000000000000000001");
  CHECK_THAT(verdict(R"({"multipleOf": 0})", "1"), Contains("multipleOf"));
  CHECK_THAT(verdict("{}", "1e-99999999999"), Contains("exponent"));
}

TEST_CASE("decimals compare and divide as scaled integers do") {
  std::mt19937_64 random{1};
  // Spells a number of thousandths in one of three ways.
  const auto spelled = [&](std::int64_t thousandths) {
    const auto whole = std::to_string(std::abs(thousandths) / 1000);
    const auto fraction = std::to_string(1000 + std::abs(thousandths) % 1000).substr(1);
    const std::string sign = thousandths < 0 ? "-" : "";
    if (random() % 2 == 0) return decimal{std::to_string(thousandths) + "e-3"};
    return decimal{sign + whole + "." + fraction + (random() % 2 == 0 ? "" : "00E+0")};
  };
  const auto number = [&] {
    const auto small = static_cast<std::int64_t>(random() % 61) - 30;
    return small * (random() % 2 == 0 ? 1 : 25) * (random() % 2 == 0 ? 1 : 100);
  };
  for (int round = 0; round < 3000; ++round) {
    const auto left = number(), right = number();
    INFO(left << " and " << right << " thousandths");
    REQUIRE((spelled(left) < spelled(right)) == (left < right));
    REQUIRE((spelled(left) == spelled(right)) == (left == right));
    REQUIRE(spelled(left).is_integer() == (left % 1000 == 0));
    if (right > 0) REQUIRE(spelled(left).is_multiple_of(spelled(right)) == (left % right == 0));
  }
}

TEST_CASE("patterns have the syntax of ECMA-262") {
  check_verdicts(R"({"pattern": "^[a-z]+-\\d{2}$"})", R"("eu-01")", R"("eu-01\n")");
  check_verdicts(R"({"pattern": "^(?<e>\\u00e9)\\ud83d\\ude00"})", R"("\u00e9\ud83d\ude00")",
                 R"("e")");
  check_verdicts(R"({"pattern": "^\\s[\\s[.].$"})", R"("\u00a0[x")", R"(" .\r")");
  check_verdicts(R"({"pattern": "^[^]\\\\s$"})", R"("\n\\s")", R"("\n ")");
  check_verdicts(R"({"patternProperties": {"^x-": {"type": "null"}}, "properties": {"a": true},
                     "additionalProperties": false})",
                 R"({"a": 1, "x-b": null})", R"({"x-b": 1})");
  CHECK_THAT(verdict(R"x({"pattern": "^(?!a)"})x", "1"), Contains("without lookarounds"));
}

TEST_CASE("any text as a pattern gives a verdict or an error") {
  const std::string parts[] = {"\\\\", "u", "c", "d83d", "{", "}", "[", "]", "^", "(?<", ">", ")"};
  std::mt19937_64 random{1};
  for (int round = 0; round < 1000; ++round) {
    std::string pattern;
    for (auto length = random() % 8; length > 0; --length)
      pattern += parts[random() % std::size(parts)];
    INFO(pattern);
    const auto result = verdict(R"({"pattern": ")" + pattern + "\"}", R"("uc")");
    REQUIRE((result == "valid" || result.find("the pattern") != std::string::npos));
  }
}

TEST_CASE("references stay within the schema, and may be recursive") {
  check_verdicts(R"({"type": "array", "items": {"$ref": "#"}})", "[[], [[]]]", "[[], [[1]]]");
  check_verdicts(R"({"$ref": "#/definitions/a%20b", "type": "null",
                     "definitions": {"a b": {"type": "integer"}}})",
                 "1", "null");
  check_verdicts(R"({"$id": "https://example.com/a/main.json", "items": {"$ref": "../a/b#port"},
                     "definitions": {"b": {"$id": "b", "not": {"$id": "#port", "maximum": 9}}}})",
                 "[9]", "[10]");
  CHECK(configuration::resolve_uri("http://host", "a?b#c") == "http://host/a?b#c");
  CHECK(configuration::resolve_uri("http://host/a/b?c", "/d") == "http://host/d");
  CHECK_THAT(verdict(R"({"$ref": "other.json"})", "1"), Contains("another document"));
  CHECK_THAT(verdict(R"({"$ref": "#/missing"})", "1"), Contains("not valid"));
  CHECK_THAT(verdict(R"({"not": {"$ref": "#"}})", "1"), Contains("leads back to itself"));
}

TEST_CASE("unknown keywords check nothing, unless a later draft defines them") {
  CHECK(verdict(R"({"x-order": 1, "format": "date"})", R"("soon")") == "valid");
  CHECK_THAT(verdict(R"({"$schema": "https://json-schema.org/draft/2020-12/schema",
                         "prefixItems": [false]})",
                     "[1]"),
             Contains("prefixItems is not a keyword of draft 7"));
}

TEST_CASE("a keyword that checks nothing is a mistake, unless it is an annotation") {
  const auto mistake = [](const std::string& schema) {
    return configuration::first_mistake_in(configuration::check_schema(schema)).value_or("");
  };
  CHECK_THAT(mistake(R"({"items": {"requierd": ["a"]}})"),
             Contains(R"("requierd" checks nothing; did you mean "required"?)"));
  CHECK_THAT(mistake(R"({"connections": {"type": "integer"}})"), Contains(R"("properties")"));
  CHECK_THAT(mistake(R"({"dependentRequired": {}})"), Contains("rewrite it for draft 7"));
  CHECK_THAT(mistake(R"({"$ref": "#/$defs/a", "minimum": 1, "$defs": {"a": true}})"),
             Contains(R"("minimum" beside a $ref)"));
  CHECK(mistake(R"({"id": "a", "x-order": 1, "contentEncoding": "base64", "title": "",
                    "properties": {"requierd": {"const": {"typ": 1}}}})")
            .empty());
}

TEST_CASE("the loose forms that release 0.2.0 accepts keep their meaning") {
  check_verdicts(R"({"minimum": "5", "type": "any", "dependencies": [], "allOf": {}})", "7", "1");
  check_verdicts(R"({"minLength": "3"})", R"("abc")", R"("ab")");
  check_verdicts(R"({"uniqueItems": "true"})", "[1, 2]", "[1, 1]");
  check_verdicts(R"({"items": {"$id": "a.json", "items": {"$ref": "#/definitions/a%20b"}},
                     "definitions": {"a%20b": {"const": 1}}})",
                 "[[1]]", "[[2]]");
  CHECK_THAT(verdict(R"({"minimum": "five"})", "1"), Contains("must be a number"));
}

TEST_CASE("only the work that is done counts") {
  std::string properties = R"("p0": {"type": "integer"})", numbers = "[0";
  for (int number = 1; number < 300; ++number)
    properties += ", \"p" + std::to_string(number) + R"(": {"enum": [1, 2, 3, 4, 5, 6, 7, 8]})";
  for (int number = 1; number < 5000; ++number)
    numbers += "," + std::to_string(number);
  CHECK(verdict(R"({"items": {"properties": {)" + properties + "}}}",
                "[" + repeated(R"({"p0": 1, "p1": 2},)", 999) + "{}]") == "valid");
  CHECK(verdict(R"({"uniqueItems": true})", numbers + "]") == "valid");
  CHECK_THAT(verdict(R"({"pattern": "(a+)+$"})", '"' + repeated("a", 100'000) + "!\""),
             Contains("does not match the pattern"));
}

TEST_CASE("a schema or value that could stall or crash the server is refused") {
  CHECK_THAT(verdict("{}", repeated("[", 50'000) + repeated("]", 50'000)), Contains("levels"));
  CHECK_THAT(verdict(R"({"pattern": "a[ab]{900}c"})", '"' + repeated("ab", 100'000) + '"'),
             Contains("steps"));
  const auto chain = [](int length, int fan_out) {
    std::string schema = R"({"$ref": "#/$defs/0", "$defs": [)";
    for (int level = 1; level <= length; ++level) {
      const auto next = R"({"$ref": "#/$defs/)" + std::to_string(level) + "\"}";
      schema += R"({"allOf": [)" + next + repeated("," + next, fan_out - 1) + "]},";
    }
    return schema + "{}]}";
  };
  CHECK_THAT(verdict(chain(40, 2), "1"), Contains("steps"));
  CHECK_THAT(verdict(chain(1500, 1), "1"), Contains("256 subschemas"));
}
