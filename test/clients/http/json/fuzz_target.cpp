#include <troupe/base/check.hpp>
#include <troupe/sdk/embedded_schema.hpp>

#include "runtime/sdk/schema/served_schemas.hpp"
#include "test/clients/http/json/sample.hpp"

const troupe::sdk::recipe_schema& troupe::json_tests::sample() {
  static const auto schema =
      sdk::recipe_schema::load(sdk::embedded_schema(), {sample_id, ticket_id});
  return *schema;
}

namespace {

/// Returns the leader's objection to these parameters of `echo`.
auto leader_objection(const troupe::sdk::json_method& echo, troupe::blob params) {
  static troupe::sdk::served_schemas served{troupe::sdk::embedded_schema()};
  served.add({echo.interface_id, echo.ordinal, echo.name});
  troupe::role::recipe::call call;
  call.interface_id = echo.interface_id;
  call.method = echo.ordinal;
  call.params = std::move(params);
  return served.check(call);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  const std::string_view input{reinterpret_cast<const char*>(bytes), size};
  const auto& schema = troupe::json_tests::sample();
  const auto& echo = **schema.find("echo");

  const auto as_results = schema.decode(echo, troupe::blob{input});
  TROUPE_CHECK(as_results || as_results.error().code == "invalid_results", "errors have a code");
  const auto with_options = schema.encode(**schema.find("take_ticket"), input, 1);
  TROUPE_CHECK(with_options || !with_options.error().message.empty(), "errors have a message");

  const auto as_params = leader_objection(echo, troupe::blob{input});
  TROUPE_CHECK(!as_params || !as_params->reason.empty(), "an objection has a reason");

  const auto params = schema.encode(echo, input, 1);
  if (!params) return 0;
  // JSON can give an enum any number.
  const auto objection = leader_objection(echo, params->message);
  TROUPE_CHECK(!objection || objection->reason.find("enum value") != std::string::npos,
               "a leader knows the fields of its own schema");
  const auto shown = schema.decode(echo, params->message);
  TROUPE_CHECK(shown.ok(), "an encoded message can be decoded");
  // The decoded form names every field, so it can be larger and one level deeper.
  const auto again = schema.encode(echo, *shown, 1);
  if (!again && again.error().code == "limit_exceeded") return 0;
  TROUPE_CHECK(again.ok(), "results are valid parameters");
  TROUPE_CHECK(*schema.decode(echo, again->message) == *shown, "a round trip changes nothing");
  return 0;
}
