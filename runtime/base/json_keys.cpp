#include <troupe/base/json_keys.hpp>

#include <cstddef>
#include <set>
#include <vector>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>

namespace troupe {
namespace {

/// Stops the parser at the first repeated key.
class repeated_key_finder final : public nlohmann::json::json_sax_t {
public:
  bool null() override { return begin_value(); }
  bool boolean(bool /*value*/) override { return begin_value(); }
  bool number_integer(number_integer_t /*value*/) override { return begin_value(); }
  bool number_unsigned(number_unsigned_t /*value*/) override { return begin_value(); }
  bool number_float(number_float_t /*value*/, const string_t& /*text*/) override {
    return begin_value();
  }
  bool string(string_t& /*value*/) override { return begin_value(); }
  bool binary(binary_t& /*value*/) override { return begin_value(); }
  bool start_object(std::size_t /*size*/) override { return enter(); }
  bool start_array(std::size_t /*size*/) override { return enter(); }
  bool end_object() override { return leave(); }
  bool end_array() override { return leave(); }
  bool parse_error(std::size_t /*position*/, const std::string& /*token*/,
                   const nlohmann::json::exception& /*error*/) override {
    return false;
  }

  bool key(string_t& name) override {
    auto& object = open_.back();
    object.key = name;
    if (object.keys.insert(name).second) return true;
    field = place();
    return false;
  }

  std::optional<std::string> field;

private:
  /// An object or an array whose end has not been read.
  struct container {
    std::set<std::string> keys;  ///< Empty for an array.
    std::string key;             ///< The newest of `keys`.
    std::size_t values = 0;
  };

  bool begin_value() {
    if (!open_.empty()) ++open_.back().values;
    return true;
  }
  bool enter() {
    begin_value();
    open_.emplace_back();
    return true;
  }
  bool leave() {
    open_.pop_back();
    return true;
  }

  [[nodiscard]] std::string place() const {
    constexpr std::size_t max_key_bytes = 80;
    std::string text;
    for (const auto& level : open_) {
      if (level.keys.empty()) {
        text.append("[").append(std::to_string(level.values - 1)).append("]");
        continue;
      }
      if (!text.empty()) text += '.';
      for (const char c : std::string_view{level.key}.substr(0, max_key_bytes))
        text += c < ' ' || c > '~' ? '?' : c;
      if (level.key.size() > max_key_bytes) text += "...";
    }
    return text;
  }

  std::vector<container> open_;
};

}  // namespace

std::optional<repeated_key> find_repeated_key(std::string_view json) {
  repeated_key_finder finder;
  nlohmann::json::sax_parse(json.begin(), json.end(), &finder);
  if (!finder.field) return std::nullopt;
  return repeated_key{
      *finder.field,
      formatted("the JSON has the key \"{}\" twice; remove one of the two", *finder.field)};
}

std::string json_string(std::string_view text) {
  return nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace troupe
