#include "actors/gateway/rpc/gateway_metrics.hpp"

#include <utility>

namespace troupe::rpc {

gateway_metrics::gateway_metrics(std::shared_ptr<sdk::metrics> all) : all_(std::move(all)) {
  batches_ = all_->counter("troupe_rpc_batches_total", "Batches of operations for native and HTTP "
                                                       "clients.");
  const auto operations = [&](const char* kind) {
    return all_->counter("troupe_rpc_operations_total",
                         "Operations for native and HTTP clients, by kind.", {{"kind", kind}});
  };
  reads_ = operations("read");
  writes_ = operations("write");
  recipe_calls_ = all_->counter("troupe_rpc_recipe_calls_total",
                                "Recipe calls of this server's native and HTTP clients.");
  events_ = all_->counter("troupe_rpc_events_total", "Watch events for native clients.");
  listed_names_ = all_->counter("troupe_rpc_listed_names_total",
                                "Child names read from the tree for paginated listings.");
  changes_ =
      all_->counter("troupe_rpc_changes_total", "Changes streamed to native and HTTP clients.");
  const auto begun = [&](const char* how) {
    return all_->counter("troupe_rpc_sessions_total",
                         "Sessions opened or resumed for native and HTTP clients.", {{"how", how}});
  };
  opened_ = begun("opened");
  resumed_ = begun("resumed");
  bytes_received_ =
      all_->counter("troupe_rpc_received_bytes_total", "Bytes received from native clients.");
  const auto rejected = [&](const char* reason) {
    return all_->counter("troupe_rpc_rejected_total",
                         "Native connections rejected, or closed because of an error, by reason.",
                         {{"reason", reason}});
  };
  refused_ = rejected("connection_limit");
  accepts_failed_ = rejected("accept_failed");
  ended_ = rejected("ended");
  connections_ = all_->gauge("troupe_rpc_connections", "Open connections of native clients.");
  sessions_ = all_->gauge("troupe_rpc_sessions",
                          "Sessions of native clients on this server, plus HTTP requests that are "
                          "using the tree.");
  streams_ = all_->gauge("troupe_rpc_streams", "Open change streams of native and HTTP clients.");
  outstanding_ = all_->gauge("troupe_rpc_outstanding_operations",
                             "Unanswered operations of native and HTTP clients.");
  held_bytes_ = all_->gauge("troupe_rpc_held_bytes",
                            "Bytes of memory held for calls, replies and events of native "
                            "clients.");
}

void gateway_metrics::publish(const connection_counters& connections, const desk_counters& desk,
                              std::size_t sessions, const streams& following,
                              std::uint64_t recipe_calls) {
  recipe_calls_.advance_to(recipe_calls);
  batches_.advance_to(desk.batches);
  reads_.advance_to(desk.reads);
  writes_.advance_to(desk.writes);
  events_.advance_to(desk.events);
  listed_names_.advance_to(desk.listed_names);
  opened_.advance_to(desk.sessions_opened);
  resumed_.advance_to(desk.sessions_resumed);
  bytes_received_.advance_to(connections.bytes_received);
  refused_.advance_to(connections.refused);
  accepts_failed_.advance_to(connections.accepts_failed);
  ended_.advance_to(connections.ended_for_cause);
  connections_.set(connections.connections);
  sessions_.set(static_cast<std::uint64_t>(sessions));
  changes_.advance_to(following.changes_told());
  streams_.set(static_cast<std::uint64_t>(following.size()));
  outstanding_.set(desk.outstanding);
  held_bytes_.set(connections.held_bytes);
}

}  // namespace troupe::rpc
