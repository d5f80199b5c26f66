#include "decisions/sources/equal_parameters.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>

namespace scheduler {
namespace {

/// Returns one spelling for all JSON numbers of a value, such as "15e1" for 150 and 1.50E+2.
std::string canonical_json_number(std::string_view number) {
  const auto mantissa = number.substr(0, number.find_first_of("eE"));
  auto written_exponent = number.substr(std::min(mantissa.size() + 1, number.size()));
  if (written_exponent.starts_with('+')) written_exponent.remove_prefix(1);
  const auto parsed =
      troupe::parse_number<std::int32_t>(written_exponent.empty() ? "0" : written_exponent);
  if (!parsed) return std::string{number};
  std::int64_t exponent = *parsed;
  std::string digits;
  bool is_fraction = false;
  for (const char character : mantissa) {
    if (character == '-') continue;
    if (character < '0' || character > '9') {  // The parser writes the locale's decimal point.
      is_fraction = true;
      continue;
    }
    if (character != '0' || !digits.empty()) digits += character;
    if (is_fraction) --exponent;
  }
  if (digits.empty()) return "0";
  for (; digits.back() == '0'; ++exponent)
    digits.pop_back();
  return (number.starts_with('-') ? "-" : "") + digits + "e" + std::to_string(exponent);
}

/// Builds a text that only equal JSON values share. A parsed document would not do: it rounds
/// long numbers to doubles, and its comparison is recursive.
class canonical_json_builder final : public nlohmann::json::json_sax_t {
public:
  [[nodiscard]] std::string take_text() { return std::move(text_); }

  bool null() override { return add("null"); }
  bool boolean(bool value) override { return add(value ? "true" : "false"); }
  bool number_integer(std::int64_t value) override {
    return add(canonical_json_number(std::to_string(value)));
  }
  bool number_unsigned(std::uint64_t value) override {
    return add(canonical_json_number(std::to_string(value)));
  }
  bool number_float(double /*rounded*/, const std::string& written) override {
    return add(canonical_json_number(written));
  }
  bool string(std::string& value) override { return add('"' + value); }
  bool binary(nlohmann::json::binary_t& /*value*/) override { return false; }
  bool start_object(std::size_t /*size*/) override { return begin_container(); }
  bool key(std::string& name) override {
    open_.back().next_key = name;
    return true;
  }
  bool end_object() override { return end_container("{"); }
  bool start_array(std::size_t /*size*/) override { return begin_container(); }
  bool end_array() override { return end_container("["); }
  bool parse_error(std::size_t /*position*/, const std::string& /*token*/,
                   const nlohmann::json::exception& /*error*/) override {
    return false;
  }

private:
  /// Each level copies the text of its members, so this limit bounds the work.
  static constexpr std::size_t max_depth = 64;

  /// An array's elements all have the empty key, so they keep their order.
  struct container {
    std::multimap<std::string, std::string> members;
    std::string next_key;
  };

  bool add(std::string value) {
    if (open_.empty())
      text_ = std::move(value);
    else
      open_.back().members.emplace(std::exchange(open_.back().next_key, {}), std::move(value));
    return true;
  }

  bool begin_container() {
    open_.emplace_back();
    return open_.size() <= max_depth;
  }

  bool end_container(std::string text) {
    for (const auto& [name, value] : open_.back().members) {
      text.append(std::to_string(name.size())).append(":").append(name);
      text.append(std::to_string(value.size())).append(":").append(value);
    }
    open_.pop_back();
    return add(std::move(text));
  }

  std::vector<container> open_;
  std::string text_;
};

std::optional<std::string> canonical_json_text(std::string_view bytes) {
  canonical_json_builder builder;
  // The parser would take a zero byte for the end of the input.
  if (bytes.contains('\0') || !nlohmann::json::sax_parse(bytes, &builder)) return std::nullopt;
  return builder.take_text();
}

}  // namespace

bool are_equal_parameters(std::string_view left, std::string_view right) {
  if (left == right) return true;
  const auto canonical = canonical_json_text(left);
  return canonical && canonical == canonical_json_text(right);
}

}  // namespace scheduler
