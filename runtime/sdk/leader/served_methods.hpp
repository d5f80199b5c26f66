/// The methods that one recipe serves.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "runtime/sdk/leader/recipe_report.hpp"
#include "runtime/sdk/schema/served_schemas.hpp"

namespace troupe::sdk::leader {

class served_methods {
public:
  struct method {
    std::string name;
    std::function<void(const recipe_call&)> handler;
    recipe_report::method_counters counters;
  };

  /// `schema` is the plugin's compiled schema. It may be null.
  explicit served_methods(blob schema) : schemas_(std::move(schema)) {}

  void add(recipe_method what, std::function<void(const recipe_call&)> handler,
           recipe_report::method_counters counters) {
    schemas_.add(what);
    methods_[{what.interface_id, what.ordinal}] = {std::move(what.name), std::move(handler),
                                                   std::move(counters)};
  }

  /// A client's session cannot call the method that serves pages.
  [[nodiscard]] bool serves(const role::recipe::call& call) const {
    if (call.interface_id == role::recipe::page_interface && call.session.value != 0) return false;
    return methods_.contains({call.interface_id, call.method});
  }
  /// Returns why a handler must not get these parameters.
  [[nodiscard]] std::optional<served_schemas::problem> check(const role::recipe::call& call) {
    return schemas_.check(call);
  }
  [[nodiscard]] const method& at(std::uint64_t interface_id, std::uint16_t ordinal) const {
    return methods_.at({interface_id, ordinal});
  }

  /// The ids of the interfaces that clients can call, in ascending order.
  [[nodiscard]] std::vector<std::uint64_t> interfaces() const {
    std::vector<std::uint64_t> ids;
    for (const auto& [key, served] : methods_) {
      if (key.first != role::recipe::page_interface && (ids.empty() || ids.back() != key.first))
        ids.push_back(key.first);
    }
    return ids;
  }
  [[nodiscard]] bool has_page() const {
    return methods_.contains({role::recipe::page_interface, 0});
  }
  [[nodiscard]] const std::string& schema_hash() { return schemas_.hash(); }

private:
  std::map<std::pair<std::uint64_t, std::uint16_t>, method>
      methods_;  ///< By interface and ordinal.
  served_schemas schemas_;
};

}  // namespace troupe::sdk::leader
