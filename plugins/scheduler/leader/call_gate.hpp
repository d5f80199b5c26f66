/// Holds calls back until the settings have what their decisions need.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include <troupe/roles/overview.hpp>

#include "leader/call_decision.hpp"

namespace scheduler {

/// A decision can neither read a time zone's file nor ask for the trigger component's mount.
class call_gate {
public:
  /// `pass` gets each call when it can be decided.
  call_gate(const term_context& term, std::function<void(const planned_call&)> pass)
      : term_(term), pass_(std::move(pass)) {}

  void add(const troupe::sdk::recipe_call& call, const served_call& served);
  /// Does not answer the call. Returns false if it does not wait here.
  bool remove(std::uint64_t number);
  /// The zones of all stored jobs are loaded. Only the first use has an effect.
  void on_started();
  void on_overview(const troupe::role::overview::report& report);

private:
  enum class gate_state : std::uint8_t {
    starting,      ///< All calls are held, because any of them may need a stored job's zone.
    open,          ///< No call is held.
    loading_zone,  ///< A call needs a new zone. Later calls are held too, to keep their order.
  };

  void become_open();
  void become_loading_zone(const planned_call& planned);
  void find_route(const planned_call& planned);

  const term_context& term_;
  const std::function<void(const planned_call&)> pass_;
  gate_state state_ = gate_state::starting;
  std::vector<planned_call> held_;
  std::map<std::uint64_t, planned_call> awaiting_route_;  ///< By the number of the call.
  troupe::monotonic_time route_expiry_ = {};              ///< Until then, the route is reused.
};

}  // namespace scheduler
