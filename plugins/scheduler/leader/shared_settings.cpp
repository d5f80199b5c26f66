#include "leader/shared_settings.hpp"

#include <algorithm>
#include <utility>

namespace scheduler {
namespace {

/// Logs must leave most of a limited mount to the runs.
std::size_t log_budget_of(const troupe::sdk::option_values& options) {
  const std::size_t logs = options.bytes("max_log_bytes"), mount = options.bytes("max_mount_bytes");
  return mount == 0 ? logs : std::min(logs, mount / 4);
}

zone_finder finder_of_zones(const zone_table& table) {
  return [zones = std::make_shared<const zone_table>(table)](std::string_view name) {
    const auto found = zones->find(name);
    return found == zones->end() ? nullptr : &found->second;
  };
}

}  // namespace

duration milliseconds_option(const troupe::sdk::option_values& options, const char* name) {
  return std::chrono::duration_cast<troupe::milliseconds>(options.duration(name)).count();
}

shared_settings::shared_settings(const std::string& mount, troupe::sdk::component_context& context,
                                 zone_reader::deferrer defer)
    : reader_(context.ports.workers, std::move(defer)) {
  const ageing growth{100, milliseconds_option(context.options, "ageing")};
  settings initial{layout{mount}, finder_of_zones(zones_), growth};
  initial.max_log_bytes = log_budget_of(context.options);
  initial.keep_runs = milliseconds_option(context.options, "keep_runs");
  current_ = std::make_shared<const settings>(std::move(initial));
}

void shared_settings::update(const std::function<void(settings&)>& change) {
  auto next = std::make_shared<settings>(*current_);
  change(*next);
  current_ = std::move(next);
}

void shared_settings::end_term() {
  update([](settings& next) { next.retention = std::make_shared<retention_hints>(); });
  reader_.cancel();
  update([](settings& next) { next.aside = {}; });
}

void shared_settings::load_zones(std::vector<std::string> names, zones_callback done) {
  std::erase_if(names, [this](const std::string& name) { return has_zone(name); });
  if (names.empty()) return done({});
  reader_.read(std::move(names), [this, done = std::move(done)](const zone_reader::outcome& found) {
    zones_.insert(found.zones.begin(), found.zones.end());
    update([this](settings& next) { next.zones = finder_of_zones(zones_); });
    done(found.problems);
  });
}

}  // namespace scheduler
