/// Decides which of the due health checks runs next.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>

#include <troupe/base/check.hpp>

namespace services {

/// The team with the fewest running probes goes first, and within it the service with the fewest.
/// A hung probe keeps its slot until its timeout, so turns alone would still delay the others:
/// services with few running probes can also use a reserve, of which one team gets half.
class probe_turns {
public:
  using key = std::pair<std::string, std::string>;  ///< The service and the instance's id.
  static constexpr std::size_t shared_slots = 64, reserved_slots = 64, reserved_per_service = 4;

  /// The probe must neither wait nor run.
  void add(const key& probe, const std::string& team) {
    auto& service = services_[probe.first];
    TROUPE_CHECK(!service.running.contains(probe.second), "an instance has one probe at a time");
    if (service.running.empty()) service.team = team;
    service.due.emplace_back(++last_ticket_, probe.second);
  }

  /// Returns the probe that runs from now on, if one may.
  std::optional<key> start_next() {
    auto next = services_.end();
    for (auto at = services_.begin(); at != services_.end(); ++at)
      if (may_start(at->second) &&
          (next == services_.end() || rank(at->second) < rank(next->second)))
        next = at;
    if (next == services_.end()) return std::nullopt;
    auto& service = next->second;
    key started{next->first, std::move(service.due.front().second)};
    service.due.pop_front();
    service.running.insert(started.second);
    ++running_by_team_[service.team];
    ++running_;
    return started;
  }

  /// The probe has ended, or is no longer wanted.
  void remove(const key& probe) {
    const auto found = services_.find(probe.first);
    if (found == services_.end()) return;
    auto& service = found->second;
    if (service.running.erase(probe.second) > 0) {
      --running_;
      if (--running_by_team_.at(service.team) == 0) running_by_team_.erase(service.team);
    } else {
      std::erase_if(service.due, [&](const auto& due) { return due.second == probe.second; });
    }
    if (service.running.empty() && service.due.empty()) services_.erase(found);
  }

private:
  struct service_probes {
    std::string team;
    std::deque<std::pair<std::uint64_t, std::string>> due;  ///< Tickets and ids, the oldest first.
    std::set<std::string> running;
  };

  [[nodiscard]] std::size_t running_of(const std::string& team) const {
    const auto found = running_by_team_.find(team);
    return found == running_by_team_.end() ? 0 : found->second;
  }
  [[nodiscard]] bool may_start(const service_probes& service) const {
    if (service.due.empty() || running_ == shared_slots + reserved_slots) return false;
    return running_ < shared_slots ||
           (service.running.size() < reserved_per_service &&
            running_of(service.team) < shared_slots + reserved_slots / 2);
  }
  [[nodiscard]] std::tuple<std::size_t, std::size_t, std::uint64_t>
  rank(const service_probes& service) const {
    return {running_of(service.team), service.running.size(), service.due.front().first};
  }

  std::map<std::string, service_probes> services_;  ///< Those with a due or running probe.
  std::map<std::string, std::size_t> running_by_team_;
  std::size_t running_ = 0;
  std::uint64_t last_ticket_ = 0;
};

}  // namespace services
