/// The client connections of a native gateway.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <absl/container/btree_map.h>
#include <absl/container/flat_hash_map.h>

#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/listener.hpp>
#include <troupe/sdk/log_budget.hpp>

#include "actors/gateway/rpc/gateway_metrics.hpp"
#include "actors/gateway/rpc/link.hpp"

namespace troupe::rpc {

/// Owns the links and their shared buffers, and enforces the limits on all links together.
class link_table final : private link_owner {
public:
  using link_map = absl::btree_map<std::uint64_t, std::unique_ptr<link>>;
  /// The parts of the gateway that the links use. They outlive every link.
  struct services {
    const link_limits& limits;
    desk& sessions;
    std::shared_ptr<call_router> recipes;
    backup_service& backups;
    session_admin& admin;
    reload_relay& reloads;
    sdk::pacer& pacer;
    traffic_meter& traffic;
    std::function<void()> schedule_turn;  ///< Must lead to a call of `take_turn`.
  };

  link_table(const sdk::component_context& context, services gateway);

  void take_options(const sdk::option_values& options);
  /// Returns false if the connection exceeds a limit. The refusal is counted and logged.
  [[nodiscard]] bool admit(const sdk::accepted_connection& incoming);
  /// Creates the link with the number `next_number()`.
  void add(sdk::accepted_connection incoming);
  void count_failed_accept() noexcept { ++counters_.accepts_failed; }
  /// Does nothing if the link is gone.
  void end(std::uint64_t number, std::string reason, bool warn);
  void clear() { links_.clear(); }
  /// Ends the loopback links whose privileges have changed, so that their clients reconnect.
  void end_outdated();

  /// The link takes part in the next turn.
  void link_changed(link& changed) override;
  void all_changed();
  /// Advances the changed links, and removes those that are done.
  void take_turn();
  /// Must be called regularly. With `removes_all`, every link is closed at once.
  void tick(monotonic_time now, bool removes_all);

  [[nodiscard]] const link_map& all() const noexcept { return links_; }
  [[nodiscard]] std::uint64_t next_number() const noexcept { return next_number_; }
  [[nodiscard]] const connection_counters& counters() const noexcept { return counters_; }
  [[nodiscard]] bool under_pressure() const noexcept override {
    return counters_.held_bytes > gateway_.limits.held_bytes / 2;
  }

private:
  std::span<char> read_buffer() override;
  void received(std::size_t bytes) override;
  std::span<std::uint64_t> answer_buffer() override { return answer_buffer_; }
  backup_service* backups() override { return &gateway_.backups; }
  session_admin* administration() override { return &gateway_.admin; }
  reload_relay* reloads() override { return &gateway_.reloads; }
  sdk::pacer* result_pacer() override { return &gateway_.pacer; }

  /// Returns the name and value of the limit that the connection exceeds, or nothing.
  [[nodiscard]] std::optional<std::string>
  exceeded_limit(const sdk::accepted_connection& incoming) const;
  void write_together();
  void advance(link& changed);
  void remove(link& gone);
  void end_largest();
  void recount(link& changed);
  void log_closing(const link& gone);
  void log_left_out(sdk::log_budget& budget, const char* event, monotonic_time now);

  const services gateway_;
  sdk::ports& ports_;
  const std::string component_;
  const std::uint64_t file_limit_;
  std::size_t max_connections_ = 0;
  std::size_t max_connections_per_address_ = 0;
  connection_counters counters_;
  std::uint64_t next_number_ = 1;
  // Any client can cause these log lines, so their rate is limited.
  sdk::log_budget refusals_{1, std::chrono::seconds{10}};
  sdk::log_budget closings_{20, std::chrono::seconds{1}};

  std::vector<char> read_buffer_ = std::vector<char>(256 * 1024);
  std::size_t read_bytes_ = 0;  ///< The part of `read_buffer_` used since the last turn began.
  std::vector<char> last_read_buffer_ = std::vector<char>(256 * 1024);  ///< Of the turn before.
  std::vector<std::uint64_t> answer_buffer_ = std::vector<std::uint64_t>(8 * 1024);
  std::vector<link*> changed_;  ///< The links of the next turn.
  // These three are valid only inside `take_turn`.
  std::vector<link*> in_turn_;
  std::vector<sdk::joint_write> writes_;
  std::vector<link*> writers_;  ///< The link of each element of `writes_`.
  absl::flat_hash_map<std::string, std::size_t> per_address_;
  local_links local_;
  link_map links_;
};

}  // namespace troupe::rpc
