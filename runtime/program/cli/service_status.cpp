#include "runtime/program/cli/service_status.hpp"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>

#include "runtime/program/cli/readiness.hpp"

namespace troupe::cli {
namespace {

constexpr std::chrono::seconds status_interval{1};

std::string describe_broadcast(const compose::component_status& broadcast) {
  if (!broadcast.answered) return "Not serving";
  const std::string mode{reported(broadcast, "mode")};
  if (reported(broadcast, "serving") == "false") {
    return "Not serving: waiting for a quorum or loading data; check the log and the other members";
  }
  if (reported(broadcast, "space_available") == "false")
    return "Read-only: the disk is full; free up space";
  auto line = mode.empty() ? std::string{"Serving"} : formatted("Serving ({})", mode);
  if (reported(broadcast, "logging") == "false")
    line += "; this member cannot write its log, so check its disk";
  return line;
}

}  // namespace

std::string_view reported(const compose::component_status& component, std::string_view key) {
  const auto found = std::find_if(component.facts.begin(), component.facts.end(),
                                  [key](const auto& fact) { return fact.first == key; });
  return found == component.facts.end() ? std::string_view{} : found->second;
}

std::string describe_service(std::span<const compose::component_status> components) {
  std::string line = "Running";
  for (const auto& component : components) {
    if (component.type.starts_with("broadcast.")) line = describe_broadcast(component);
  }
  for (const auto& component : components) {
    if (!component.ready) {
      line += formatted("; component {} is down", component.name);
    } else if (!component.answered) {
      line += formatted("; component {} does not answer", component.name);
    }
  }
  const auto is_faulty = [](const auto& component) {
    return !component.ready || !component.answered;
  };
  if (std::any_of(components.begin(), components.end(), is_faulty))
    line += "; run `troupe doctor` for details";
  return line;
}

status_notifier::status_notifier(compose::deployment& target, sdk::timers& timers)
    : target_(target), timers_(timers) {
  if (has_service_manager()) check();
}

void status_notifier::stop() {
  stopped_ = true;
  next_check_.reset();
  if (!std::exchange(last_sent_, {}).empty()) notify_service_manager("STATUS=");
}

void status_notifier::check() {
  target_.collect_status([this](const std::vector<compose::component_status>& components) {
    if (stopped_) return;
    auto line = describe_service(components);
    if (line != last_sent_) notify_service_manager("STATUS=" + line);
    last_sent_ = std::move(line);
    next_check_ = timers_.after(status_interval, [this] { check(); });
  });
}

}  // namespace troupe::cli
