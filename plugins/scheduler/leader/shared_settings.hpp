/// The `settings` that decisions share.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <troupe/sdk/component_context.hpp>

#include "decisions/nodes/book.hpp"
#include "zones/zone_reader.hpp"

namespace scheduler {

/// A decision may run on another thread, so it gets an immutable snapshot.
class shared_settings {
public:
  using zones_callback = std::function<void(const std::vector<std::string>& problems)>;

  shared_settings(const std::string& mount, troupe::sdk::component_context& context,
                  zone_reader::deferrer defer);

  [[nodiscard]] std::shared_ptr<const settings> snapshot() const noexcept { return current_; }
  void update(const std::function<void(settings&)>& change);
  /// Drops the state that is valid for only one term, and the callbacks of `load_zones`.
  void end_term();

  [[nodiscard]] bool has_zone(const std::string& name) const { return zones_.contains(name); }
  /// Reads the zones that are not loaded yet. If there are none, it calls `done` at once.
  void load_zones(std::vector<std::string> names, zones_callback done);

private:
  zone_table zones_{{"", time_zone{}}};
  zone_reader reader_;
  std::shared_ptr<const settings> current_;
};

/// Returns the value of an option that is a duration.
duration milliseconds_option(const troupe::sdk::option_values& options, const char* name);

}  // namespace scheduler
