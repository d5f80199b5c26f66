#include "router.hpp"

#include <utility>

#include <troupe/base/check.hpp>

namespace troupe::groups::routing {
namespace {

/// Further due alarms wait on the servers.
constexpr std::size_t max_wakes = 1'000;
/// The first turn of a draining partition is this fraction of `stop_timeout`.
constexpr int turn_divisor = 100;

}  // namespace

router::router(const limits& options, effects& out)
    : shared_{options, out}, partitions_(options.partitions) {
  TROUPE_CHECK(options.partitions > 0, "a router has no partitions");
}

// ---------------------------------------------------------------- requests

void router::on_request(request_id id, std::string key, actor_ref sender) {
  request added{.key = std::move(key), .deadline = shared_.now + shared_.options.request_timeout};
  if (const auto home = host_.partition_of(sender))
    added.caller = partitions_[*home].phase == partition_phase::serving
                       ? caller_kind::entity
                       : caller_kind::draining_entity;
  if (stopping_since_ && !added.is_call())
    return shared_.out.reject(id, failure::member_stopped, {});
  add(id, std::move(added));
}

void router::on_forwarded(request_id id, std::string key, std::uint64_t token,
                          forward_terms terms) {
  auto deadline = shared_.now + shared_.options.request_timeout;
  if (terms.deadline != duration{0}) deadline = std::min(deadline, terms.deadline);
  add(id, {.key = std::move(key),
           .token = token,
           .deadline = deadline,
           .caller = terms.caller,
           .is_from_peer = true});
}

void router::add(request_id id, request added) {
  const auto number = added.partition = host_.partition_for(added.key);
  requests_.add(id, std::move(added));
  dispatch(id);
  settle(number);
}

bool router::on_answer(request_id id, bool is_success) {
  if (requests_.at(id).where != place::peer) return host_.on_answer(id, is_success);
  requests_.erase(id);
  return true;
}

void router::on_returned(request_id id) {
  auto& returned = requests_.at(id);
  TROUPE_CHECK(returned.where == place::peer, "a request that was not forwarded has returned");
  requests_.move(returned, place::router);
  dispatch(id);
}

void router::dispatch(request_id id) {
  auto& next = requests_.at(id);
  TROUPE_CHECK(next.where == place::router, "a request is sent twice");
  if (next.deadline <= shared_.now) return expire(id);
  if (try_dispatch(id, next)) return;
  if (requests_.buffered() >= shared_.options.max_buffered)
    return requests_.reject(id, failure::buffer_full);
  requests_.move(next, place::partition);
  partitions_[next.partition].buffer.insert(id);
}

bool router::try_dispatch(request_id id, request& next) {
  auto& partition = partitions_[next.partition];
  const auto& grant = partition.grant;
  const bool knows_grant = grant.token >= next.token;
  const bool is_served = partition.phase == partition_phase::serving ||
                         (partition.phase == partition_phase::draining && next.is_call());
  if (knows_grant && is_served) {
    TROUPE_CHECK(grant.owner == self_ && grant.token == partition.used_token,
                 "a partition is served without its grant");
    if (partition.phase == partition_phase::draining) {
      if (next.caller == caller_kind::draining_entity)
        admit_held_calls(partition, next.key);
      else if (partition.turn % 2 == 0)
        return false;
    }
    host_.admit(id);
    return true;
  }
  const bool is_mine = self_ != 0 && grant.owner == self_;
  if (next.is_from_peer || next.alarm != 0) {
    const bool will_serve = next.is_from_peer && !is_alone_ &&
                            (!knows_grant || (is_mine && grant.token != partition.used_token));
    if (!will_serve) requests_.reject(id, failure::returned);
    return !will_serve;
  }
  if (!is_alone_ || (self_ != 0 && grant.owner != 0 && !is_mine)) return forward(id, next);
  requests_.reject(id, failure::member_stopped);
  return true;
}

/// An entity's call must not overtake one that it made before its own partition began to drain.
void router::admit_held_calls(partition_state& partition, const std::string& key) {
  for (auto next = partition.buffer.begin(); next != partition.buffer.end();) {
    const auto id = *next++;
    auto& held = requests_.at(id);
    if (!held.is_call() || held.key != key || held.token > partition.used_token ||
        held.deadline <= shared_.now)
      continue;
    partition.buffer.erase(id);
    requests_.move(held, place::router);
    host_.admit(id);
  }
}

bool router::forward(request_id id, request& next) {
  const auto& grant = partitions_[next.partition].grant;
  if (grant.token <= next.token || (grant.is_revoked && !next.is_call()) ||
      !links_.prepare(grant.owner))
    return false;
  TROUPE_CHECK(grant.owner != self_, "a request would circle");
  requests_.move(next, place::peer);
  next.peer = grant.owner;
  next.token = grant.token;
  shared_.out.forward(id, grant.owner, grant.token,
                      links_.terms_for(grant.owner, next.caller, next.deadline));
  return true;
}

void router::flush(partition_state& partition) {
  for (const auto id : std::exchange(partition.buffer, {})) {
    requests_.move(requests_.at(id), place::router);
    dispatch(id);
  }
}

void router::expire(request_id id) {
  const auto& expired = requests_.at(id);
  if (expired.where == place::key || expired.where == place::entity) return host_.expire(id);
  if (expired.where == place::peer) return requests_.reject(id, failure::unanswered);
  const auto obstacle =
      expired.is_from_peer ? "" : links_.obstacle(partitions_[expired.partition].grant.owner);
  reject_buffered(id, obstacle.empty() ? failure::no_owner : failure::connect_failed, obstacle);
}

void router::reject_buffered(request_id id, failure reason, const std::string& detail) {
  partitions_[requests_.at(id).partition].buffer.erase(id);
  requests_.reject(id, reason, detail);
}

void router::on_tick() {
  for (const auto id : requests_.take_expired())
    if (requests_.contains(id)) expire(id);
  for (const auto peer : links_.on_tick())
    flush_owned_by(peer);
  host_.on_tick();
  check_stop();
  for (std::uint32_t number = 0; number < partitions_.size(); ++number)
    check_deadlines(number);
  take_due_alarms();
  TROUPE_CHECK(requests_.buffered() <= shared_.options.max_buffered, "the buffer overflows");
}

bool router::needs_ticks() const {
  const auto needs_checks = [this](const partition_state& partition) {
    return partition.phase != partition_phase::vacant &&
           (partition.phase != partition_phase::serving || shared_.options.is_durable);
  };
  return !is_drained() || links_.needs_ticks() || !host_.killed().is_empty() ||
         std::ranges::any_of(partitions_, needs_checks);
}

// ---------------------------------------------------------------- partitions

void router::on_group(const group_state& group) {
  TROUPE_CHECK(group.partitions.size() == partitions_.size(), "the partitions have changed");
  TROUPE_CHECK(group.self != 0 && (self_ == 0 || self_ == group.self),
               "a membership begins before the last one has ended");
  self_ = group.self;
  has_successor_ = group.has_successor;
  if (stopping_since_ && !has_successor_) is_alone_ = true;
  for (const auto& [peer, address] : links_.update(group.addresses, self_))
    reject_forwarded(peer, address);
  for (std::size_t i = 0; i < partitions_.size(); ++i) {
    auto& grant = partitions_[i].grant;
    grant = group.partitions[i].owner != 0 ? group.partitions[i] : ownership{0, grant.token};
  }
  reconcile_all();
  take_due_alarms();
}

void router::on_membership_lost() {
  self_ = 0;
  if (stopping_since_) is_alone_ = true;
  alarms_.end_take();
  reconcile_all();
}

void router::stop() {
  stopping_since_ = stopping_since_.value_or(shared_.now);
  if (self_ == 0 || !has_successor_) stop_alone();
}

void router::stop_alone() {
  TROUPE_CHECK(stopping_since_.has_value(), "a member stops alone without `stop`");
  is_alone_ = true;
  reconcile_all();
}

void router::check_stop() {
  if (!stopping_since_) return;
  const auto age = shared_.now - *stopping_since_;
  const auto serves = [](const partition_state& partition) {
    return partition.phase == partition_phase::serving;
  };
  if (age >= shared_.options.stop_timeout / 4 && std::ranges::any_of(partitions_, serves))
    stop_alone();
  if (age < shared_.options.stop_timeout) return;
  stop_alone();
  for (const auto id : requests_.select([](const request&) { return true; })) {
    const auto where = requests_.at(id).where;
    if (where == place::partition) reject_buffered(id, failure::member_stopped);
    if (where == place::peer) requests_.reject(id, failure::member_lost, "this member has stopped");
  }
}

void router::reconcile_all() {
  for (std::uint32_t number = 0; number < partitions_.size(); ++number)
    reconcile(number);
}

void router::reconcile(std::uint32_t number) {
  auto& partition = partitions_[number];
  const auto& grant = partition.grant;
  const bool is_mine = self_ != 0 && grant.owner == self_;
  const bool holds_token = is_mine && grant.token == partition.used_token;
  if (!holds_token)
    close(number);
  else if (partition.phase == partition_phase::serving && (grant.is_revoked || is_alone_))
    begin_drain(number);
  // Without a successor, a partition stays for the calls of this member's other entities.
  const bool stays = is_alone_ && partition.phase == partition_phase::draining && !host_.is_empty();
  if (partition.phase != partition_phase::serving && host_.is_empty(number) && !stays)
    partition.phase = partition_phase::vacant;
  if (partition.phase == partition_phase::vacant && is_mine && !is_alone_) {
    partition.used_token = grant.token;
    // A withdrawn revocation also ends in a release, because returned requests need a new token.
    if (!holds_token && !grant.is_revoked) {
      partition.phase = partition_phase::serving;
      host_.open({number, grant.token});
      alarms_.expect(shared_.now);
    } else if (std::exchange(partition.released_token, grant.token) != grant.token) {
      shared_.out.release_partition({number, grant.token});
    }
  }
  flush(partition);
}

void router::settle(std::uint32_t number) {
  const auto phase = partitions_[number].phase;
  if (phase == partition_phase::serving || phase == partition_phase::vacant) return;
  if (is_alone_ && host_.is_empty()) return reconcile_all();
  if (host_.is_empty(number)) reconcile(number);
}

void router::begin_drain(std::uint32_t number) {
  auto& partition = partitions_[number];
  partition.phase = partition_phase::draining;
  partition.since = stopping_since_.value_or(shared_.now);
  partition.turn = 0;
  partition.turn_end = shared_.now + shared_.options.stop_timeout / turn_divisor;
  take_back(partition, host_.drain(number, partition.since));
}

void router::close(std::uint32_t number) {
  auto& partition = partitions_[number];
  if (partition.phase == partition_phase::vacant || partition.phase == partition_phase::closed)
    return;
  if (partition.phase == partition_phase::serving)
    partition.since = stopping_since_.value_or(shared_.now);
  partition.phase = partition_phase::closed;
  take_back(partition, host_.close(number));
}

void router::take_back(partition_state& partition, const std::vector<request_id>& recalled) {
  for (const auto id : recalled) {
    requests_.move(requests_.at(id), place::partition);
    partition.buffer.insert(id);
  }
}

void router::check_deadlines(std::uint32_t number) {
  auto& partition = partitions_[number];
  if (partition.phase == partition_phase::vacant || partition.phase == partition_phase::serving)
    return;
  const auto& options = shared_.options;
  const auto age = shared_.now - partition.since;
  if (age >= options.stop_timeout) {
    close(number);
    host_.abandon(number);
  } else if (partition.turn_end <= shared_.now) {
    const auto units = ++partition.turn % 2 == 0 ? 1 + partition.turn / 2 : 1;
    partition.turn_end = shared_.now + options.stop_timeout / turn_divisor * units;
  }
  reconcile(number);
}

// ---------------------------------------------------------------- entities

void router::on_actor_end(actor_ref actor, const std::string& reason) {
  const auto number = host_.partition_of(actor);
  host_.on_actor_end(actor, reason);
  if (number) settle(*number);
}

void router::on_loaded(operation_id operation, const std::string& key, stored_state loaded) {
  host_.on_loaded(operation, key, std::move(loaded));
  settle(host_.partition_for(key));
}

void router::on_written(operation_id operation, const std::string& key, const stored_state& written,
                        std::optional<duration> wake_after) {
  if (wake_after) alarms_.expect(shared_.now + *wake_after);
  host_.on_written(operation, key, written);
  settle(host_.partition_for(key));
}

std::vector<partition_grant> router::served_grants() const {
  std::vector<partition_grant> grants;
  if (!shared_.options.is_durable || stopping_since_) return grants;
  for (std::uint32_t number = 0; number < partitions_.size(); ++number)
    if (partitions_[number].phase == partition_phase::serving)
      grants.push_back({number, partitions_[number].used_token});
  return grants;
}

void router::take_due_alarms() {
  if (!alarms_.is_due(shared_.now) || requests_.wakes() >= max_wakes) return;
  const auto grants = served_grants();
  if (grants.empty()) return;
  alarms_.begin_take(shared_.now);
  shared_.out.take_alarms(grants);
}

void router::on_alarm(request_id id, std::string key, std::uint64_t alarm) {
  TROUPE_CHECK(shared_.options.is_durable && alarm != 0, "a wake has no alarm");
  add(id, {.key = std::move(key),
           .deadline = shared_.now + shared_.options.request_timeout,
           .alarm = alarm});
}

void router::on_alarms_taken(std::optional<duration> pause) {
  alarms_.end_take();
  if (pause) alarms_.expect(shared_.now + *pause);
  take_due_alarms();
}

// ---------------------------------------------------------------- links

void router::flush_owned_by(member_id peer) {
  for (auto& partition : partitions_)
    if (partition.grant.owner == peer) flush(partition);
}

void router::on_probe_answer(member_id peer, duration clock) {
  links_.on_probe_answer(peer, clock);
  flush_owned_by(peer);
}

void router::on_disconnected(member_id peer) {
  links_.on_failed(peer, "the connection has ended");
  reject_forwarded(peer, links_.address_of(peer));
}

void router::reject_forwarded(member_id peer, const std::string& address) {
  for (const auto id : requests_.select(
           [peer](const request& open) { return open.where == place::peer && open.peer == peer; }))
    requests_.reject(id, failure::member_lost, address);
}

}  // namespace troupe::groups::routing
