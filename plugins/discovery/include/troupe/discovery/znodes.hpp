/// Parses the znodes of service discovery (docs/recipes/discovery.md), for the recipe and for
/// gateways.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>

namespace troupe::discovery {

inline constexpr std::uint32_t max_weight = 65'535;

namespace documents {

using nlohmann::json;

inline constexpr std::size_t max_document_bytes = std::size_t{64} << 10U;
inline constexpr std::string_view own_key = R"(,"troupe":)";

/// Returns null for anything but an object. Writing a value is recursive, hence the depth limit.
inline json parse_object(std::string_view text) {
  bool too_deep = false;
  const auto watch_depth = [&](int depth, json::parse_event_t, json&) {
    too_deep = too_deep || depth > 64;
    return !too_deep;
  };
  // The parser would take a null byte for the end of the text.
  if (text.find('\0') != std::string_view::npos) return {};
  auto parsed = json::parse(text, watch_depth, false);
  if (too_deep || !parsed.is_object()) return {};
  return parsed;
}

inline std::string dump(const json& value) {
  return value.dump(-1, ' ', false, json::error_handler_t::replace);
}

inline const json& member(const json& object, const char* key) {
  static const json missing;
  const auto found = object.find(key);
  return found == object.end() ? missing : *found;
}

inline std::string text_at(const json& object, const char* key) {
  const auto& value = member(object, key);
  return value.is_string() ? value.get<std::string>() : std::string{};
}

/// The maximum leaves room for arithmetic.
template <class Number>
Number number_at(const json& object, const char* key, Number otherwise = 0) {
  const auto& value = member(object, key);
  if (!value.is_number_unsigned()) return otherwise;
  return static_cast<Number>(
      std::min<std::uint64_t>(value.get<std::uint64_t>(), std::numeric_limits<Number>::max() / 2));
}

inline std::vector<std::string> texts_at(const json& object, const char* key) {
  std::vector<std::string> all;
  if (const auto& list = member(object, key); list.is_array()) {
    for (const auto& element : list)
      if (element.is_string()) all.push_back(element.get<std::string>());
  }
  return all;
}

/// Returns the document without the fields that the recipe appends.
inline std::string owners_part(std::string_view document) {
  if (const auto cut = document.rfind(own_key); cut != std::string_view::npos) {
    auto head = std::string{document.substr(0, cut)} + "}";
    auto tail = parse_object("{" + std::string{document.substr(cut + 1)});
    if (tail.is_object() && member(tail, "enabled") == false) tail.erase("enabled");
    if (tail.size() == 1 && parse_object(head).is_object()) return head;
  }
  auto whole = parse_object(document);
  if (!whole.is_object()) return "{}";
  return whole.erase("troupe") == 0 ? std::string{document} : dump(whole);
}

/// Spring Cloud sends traffic to an instance whose status is missing, empty or UP.
inline bool is_out_of_service(const json& instance) {
  auto status = text_at(member(member(instance, "payload"), "metadata"), "instance_status");
  std::erase(status, ' ');
  for (auto& character : status)
    character = ascii::to_upper(character);
  return !status.empty() && status != "UP";
}

}  // namespace documents

/// Whether the text can be an IP address or a host name.
[[nodiscard]] inline bool is_host(std::string_view address) {
  constexpr std::size_t max_name_bytes = 253;
  constexpr std::string_view punctuation = "._-:%";  // Java writes IPv6 addresses with a scope.
  return !address.empty() && address.size() <= max_name_bytes && !address.starts_with('.') &&
         address.find("..") == std::string_view::npos &&
         std::ranges::all_of(address, [&](unsigned char byte) {
           return ascii::is_alnum(byte) ||
                  punctuation.find(static_cast<char>(byte)) != std::string_view::npos;
         });
}

/// The part of an instance's znode that decides whether it can get traffic, and where.
struct instance_znode {
  std::string address;     ///< An IPv6 address has no brackets.
  std::uint16_t port = 0;  ///< Zero unless the instance is valid.
  std::uint32_t weight = 1;
  bool valid = false;            ///< The znode holds an address and a port.
  bool enabled = true;           ///< As the owner has written it.
  bool out_of_service = false;   ///< By Spring's `instance_status`.
  bool marked_disabled = false;  ///< The owner or the recipe has set `enabled` to false.
  nlohmann::json recipe_fields;  ///< The field `troupe`, or null.

  /// An instance must also be absent from its service's list `unavailable`.
  [[nodiscard]] bool may_get_traffic() const {
    return valid && enabled && !out_of_service && !marked_disabled && weight > 0;
  }
};

/// Accepts any bytes. A field of the wrong type has its default.
[[nodiscard]] inline instance_znode parse_instance(std::string_view data) {
  using documents::member;
  using documents::number_at;
  instance_znode found;
  if (data.size() > 2 * documents::max_document_bytes) return found;
  const auto whole = documents::parse_object(data);
  if (!whole.is_object()) return found;
  // The limit applies to the owner's part, so that Troupe's fields cannot invalidate an instance.
  const auto owned = documents::owners_part(data);
  const auto owner = documents::parse_object(owned);
  auto port = number_at<std::uint32_t>(owner, "port");
  if (port == 0) port = number_at<std::uint32_t>(owner, "sslPort");
  auto& address = found.address = documents::text_at(owner, "address");
  if (address.starts_with('[') && address.ends_with(']') && address.find(':') != std::string::npos)
    address = address.substr(1, address.size() - 2);
  found.valid = owned.size() <= documents::max_document_bytes && is_host(address) && port > 0 &&
                port <= std::numeric_limits<std::uint16_t>::max();
  found.port = found.valid ? static_cast<std::uint16_t>(port) : 0;
  found.enabled = member(owner, "enabled") != false;
  found.out_of_service = documents::is_out_of_service(owner);
  found.marked_disabled = member(whole, "enabled") == false;
  found.recipe_fields = member(whole, "troupe");
  found.weight = std::min(number_at<std::uint32_t>(found.recipe_fields, "weight", 1), max_weight);
  return found;
}

/// Returns the ids of the instances that the data of a service's znode withholds.
[[nodiscard]] inline std::set<std::string> decode_unavailable(std::string_view service_data) {
  const auto ids = documents::texts_at(documents::parse_object(service_data), "unavailable");
  return {ids.begin(), ids.end()};
}

}  // namespace troupe::discovery
