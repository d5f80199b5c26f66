#include "actors/learner/trial_status.hpp"

#include <chrono>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

namespace troupe::zk_learner {
namespace {

milliseconds rounded_down(nanoseconds time) { return std::chrono::floor<milliseconds>(time); }

const char* phase_of(const observer& core) {
  using state = observer::state;
  const auto now = core.current();
  if (now <= state::backing_off && !core.is_verified() && core.counters().snapshots > 0)
    return "backing_off";
  if (now <= state::connecting) return "searching";
  if (now <= state::negotiation) return "discovery";
  if (now == state::copying) return "copying";
  if (now <= state::catching_up) return "synchronization";
  if (now <= state::verifying) return "verifying";
  return now == state::serving ? "serving" : "loading";
}

}  // namespace

trial_status::trial_status(server_id self, sdk::metrics& metrics, const observer& core)
    : self_(self), core_(core),
      serving_(metrics.gauge("troupe_follow_serving",
                             "1 while the copy of ZooKeeper is verified and its link is up.")),
      lag_(metrics.gauge("troupe_follow_lag_transactions",
                         "Transactions of ZooKeeper that have arrived, and wait for the tree.")),
      lag_seconds_(metrics.gauge("troupe_follow_lag_seconds",
                                 "How long the newest sync with ZooKeeper's leader has taken.")),
      verified_(metrics.counter("troupe_follow_verified_transactions_total",
                                "Transactions after which the copy matched ZooKeeper's digest.")),
      mismatches_(metrics.counter("troupe_follow_digest_mismatches_total",
                                  "Copies that were dropped because they differed.")),
      snapshots_(metrics.counter("troupe_follow_snapshots_total",
                                 "Snapshots that ZooKeeper's leader has begun to send.")),
      connections_(metrics.counter("troupe_follow_leader_connections_total",
                                   "Connections that a ZooKeeper leader has accepted.")),
      forwarded_(metrics.counter("troupe_follow_forwarded_requests_total",
                                 "Requests of clients that were sent to ZooKeeper's leader.")) {
  metrics.gauge("troupe_broadcast_leading", "1 if this server is the leader.").set(0.0);
}

void trial_status::update(
    const std::vector<std::pair<observer_effects::event, std::string>>& events,
    monotonic_time now) {
  namespace log = sdk::log;
  using event = observer_effects::event;
  for (const auto& [kind, text] : events) {
    if (kind == event::leader_found) {
      logged_obstacle_.clear();
      log::info("zookeeper_leader_found", {{"address", text}, {"epoch", core_.epoch()}});
    } else if (kind == event::verified) {
      if (!first_verified_) first_verified_ = now;
      log::info("zookeeper_copy_verified", {{"zxid", text}});
    } else if (kind == event::link_lost) {
      log::warning("zookeeper_link_lost",
                   {{"reason", text}, {"do", "if this recurs, check ZooKeeper and the network"}});
    } else if (kind == event::stalled) {
      log::warning("zookeeper_leader_stalled",
                   {{"address", text},
                    {"effect", "the clients with the shortest session timeouts are disconnected"},
                    {"do", "if this recurs, check ZooKeeper and the network"}});
    } else if (kind == event::mismatch) {
      log::error("zookeeper_digest_mismatch",
                 {{"reason", text},
                  {"effect", "no client is served until a new copy has matched"},
                  {"do", "unless ZooKeeper's own log shows digest mismatches, report a bug"}});
    } else if (std::exchange(logged_obstacle_, text) != text) {
      log::warning("zookeeper_unreachable",
                   {{"reason", text},
                    {"do", "if this lasts, check the ensemble's leader and the option members"}});
    }
  }
  const auto& counted = core_.counters();
  const auto lag_ms = static_cast<std::uint64_t>(rounded_down(core_.lag_time()).count());
  progress_->lag_ms.store(lag_ms, std::memory_order_relaxed);
  progress_->verified.store(counted.verified, std::memory_order_relaxed);
  progress_->mismatch_zxid.store(counted.mismatch_at.value, std::memory_order_relaxed);
  progress_->mismatches.store(counted.mismatches, std::memory_order_relaxed);
}

role::broadcast::inspection trial_status::inspect(bool is_recovered) const {
  role::broadcast::inspection view;
  view.ensemble = true;
  view.self = self_;
  if (core_.current() == observer::state::serving)
    view.mode = role::broadcast::server_mode::observer;
  view.phase = is_recovered ? phase_of(core_) : "recovering";
  view.waiting_for = is_recovered ? core_.waiting_for() : "the recovery of its data";
  view.epoch = core_.epoch();
  view.last = core_.last();
  view.committed = core_.delivered();
  view.lag = core_.lag();
  view.lacks_quorum = core_.current() != observer::state::serving;
  const bool has_leader = core_.current() >= observer::state::negotiation;
  if (has_leader) view.leader_silence = rounded_down(core_.silence());
  for (const auto& member : core_.search().members()) {
    const server_id id{static_cast<std::uint32_t>(member.id)};
    (member.is_observer ? view.observers : view.voters).emplace_back(id, member.address);
    if (has_leader && member.address == core_.search().address()) view.leader = id;
  }
  return view;
}

std::vector<std::pair<std::string, std::string>>
trial_status::report(bool is_recovered, const copy_store& store, monotonic_time now) const {
  const auto view = inspect(is_recovered);
  const auto& counted = core_.counters();
  const bool serves = view.waiting_for.empty();
  serving_.set(serves ? 1.0 : 0.0);
  lag_.set(view.lag);
  lag_seconds_.set(std::chrono::duration<double>{core_.lag_time()}.count());
  verified_.advance_to(counted.verified);
  mismatches_.advance_to(counted.mismatches);
  snapshots_.advance_to(counted.snapshots);
  connections_.advance_to(counted.connections);
  forwarded_.advance_to(counted.forwarded);
  const auto flag = [](bool value) { return value ? "true" : "false"; };
  const auto ms = [](nanoseconds time) { return std::to_string(rounded_down(time).count()); };
  const auto members = joined(core_.search().members(), " ", [](const zookeeper_member& member) {
    return formatted("{}={}", member.id, member.address);
  });
  const bool has_leader = core_.current() >= observer::state::negotiation;
  std::vector<std::pair<std::string, std::string>> facts{
      {"mode", serves ? "observer" : "starting"},
      {"serving", flag(serves)},
      {"leading", "false"},
      {"follows", "zookeeper"},
      {"phase", view.phase},
      {"leader_address", has_leader ? core_.search().address() : "none"},
      {"epoch", std::to_string(view.epoch)},
      {"leader_silence_ms", ms(view.leader_silence)},
      {"last_zxid", to_string(view.last)},
      {"committed_zxid", to_string(view.committed)},
      {"durable_zxid", to_string(store.durable())},
      {"lag", std::to_string(view.lag)},
      {"lag_ms", ms(core_.lag_time())},
      {"verified", flag(core_.is_verified())},
      {"verified_transactions", std::to_string(counted.verified)},
      {"digest_mismatches", std::to_string(counted.mismatches)},
      {"snapshots_received", std::to_string(counted.snapshots)},
      {"leader_connections", std::to_string(counted.connections)},
      {"forwarded_requests", std::to_string(counted.forwarded)},
      {"unresolved_writes", std::to_string(core_.unresolved())},
      {"logging", flag(store.is_logging() || !first_verified_)},
      {"zookeeper_members", members},
      {"following_for_ms", ms(now - first_verified_.value_or(now))}};
  if (!serves) facts.emplace_back("waiting_for", view.waiting_for);
  if (counted.mismatches > 0) facts.emplace_back("last_mismatch", counted.last_mismatch);
  return facts;
}

}  // namespace troupe::zk_learner
