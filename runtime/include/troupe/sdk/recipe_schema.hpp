/// The JSON form of a recipe's interface, derived from its compiled schema
/// (docs/use/json-calls.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/blob.hpp>
#include <troupe/base/result.hpp>

namespace troupe::sdk {

/// Limits of the parameters of one JSON call.
inline constexpr std::size_t max_json_bytes = std::size_t{4} << 20;
inline constexpr std::size_t max_json_depth = 32;
inline constexpr std::size_t max_json_values = 100'000;
/// The size of the message that the parameters become.
inline constexpr std::size_t max_json_message_bytes = std::size_t{8} << 20;

/// Why a JSON call has no results.
struct json_error {
  /// A stable name: `invalid_json`, `unknown_field`, `invalid_value`, `limit_exceeded`,
  /// `unknown_method`, `invalid_results`, or the recipe's own code if `from_recipe` is set.
  std::string code;
  std::string message;
  std::string field = {};    ///< Where the mistake is, such as `locks[0].path`; may be empty.
  std::uint64_t limit = 0;   ///< Set with `limit_exceeded`.
  std::uint64_t size = 0;    ///< Set with `limit_exceeded`.
  bool from_recipe = false;  ///< The recipe answered with a struct that is marked `$jsonError`.
};

/// A parameter, a result, or a field of one.
struct json_field {
  std::string name;
  /// For help texts: `string`, `integer`, `list of object`, `read|write`, and so on.
  std::string type;
  std::string doc = {};
  bool is_string = false;  ///< The value is a JSON string, or with `is_list` each element is.
  bool is_list = false;
  std::vector<json_field> fields = {};  ///< Of an object, or of the objects in a list.
};

struct json_method {
  std::string name;  ///< In snake_case.
  std::string doc;
  std::uint64_t interface_id = 0;
  std::uint16_t ordinal = 0;
  bool has_options = false;    ///< The method takes a request id and `wait_ms`.
  bool needs_session = false;  ///< The method holds something for a session, or uses what it holds.
  bool sessionless = false;    ///< The method also works with session zero.
  std::vector<json_field> params = {};
  std::vector<json_field> results = {};
  bool is_audited = false;    ///< The audit log records every call.
  bool is_read_only = false;  ///< The method has the annotation `$Recipe.readOnly`.
};

/// The parameters of a call, ready for `role::recipe::call`.
struct encoded_params {
  blob message;
  std::int64_t wait_ms = 0;  ///< Negative: no limit.
};

/// Maps JSON to the messages of a recipe's methods and back. It does no I/O. It is immutable, cheap
/// to copy and safe to use from several threads. Loading takes milliseconds, so keep the object.
class recipe_schema {
public:
  /// Takes `schema` and `interfaces` of `role::recipe::mounted`. Fails if the plugin embeds no
  /// schema, or if two fields or methods have the same JSON name.
  static result<recipe_schema> load(const blob& schema,
                                    const std::vector<std::uint64_t>& interfaces);

  /// The doc comment of the interface.
  [[nodiscard]] const std::string& doc() const noexcept;
  [[nodiscard]] const std::vector<json_method>& methods() const noexcept;
  /// Accepts the JSON name and the schema's name. The method lives as long as any copy of this.
  [[nodiscard]] result<const json_method*, json_error> find(std::string_view method) const;

  /// Turns a JSON object into the method's parameters. Empty text stands for `{}`.
  /// @param method one of `methods()`.
  /// @param request_id identifies the call within its session, so that a retry is safe. Not zero.
  /// @param is_retry an earlier attempt got no response, and may still arrive.
  /// @param calling_job the job of the task that makes the call, for `$jsonSetByTask`; or empty.
  [[nodiscard]] result<encoded_params, json_error>
  encode(const json_method& method, std::string_view json, std::uint64_t request_id,
         bool is_retry = false, std::string_view calling_job = {}) const;
  /// Turns the results of a call into a JSON object. Capabilities are left out.
  [[nodiscard]] result<std::string, json_error> decode(const json_method& method,
                                                       const blob& results) const;

  /// Returns the JSON array of the methods, each with `name`, `doc`, `needs_session`, `params` and
  /// `results`.
  [[nodiscard]] std::string methods_json() const;
  /// Returns `{"paths":{...},"components":{"schemas":{...}}}` of OpenAPI 3.0 for the routes
  /// `/v1/recipes/COMPONENT/METHOD`. The names of the schemas begin with `COMPONENT.`.
  [[nodiscard]] std::string openapi(const std::string& component) const;

private:
  struct loaded;
  explicit recipe_schema(std::shared_ptr<const loaded> state) : state_(std::move(state)) {}
  std::shared_ptr<const loaded> state_;
};

}  // namespace troupe::sdk
