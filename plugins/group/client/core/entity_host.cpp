#include "entity_host.hpp"

#include <troupe/base/check.hpp>

#include "../../core/key_hash.hpp"

namespace troupe::groups::routing {
namespace {

/// An actor may never answer a wake, so it is replaced after this many times `request_timeout`.
constexpr int max_wake_timeouts = 10;

}  // namespace

entity_host::entity_host(environment& shared, request_table& requests)
    : shared_(shared), requests_(requests), partitions_(shared.options.partitions) {}

std::uint32_t entity_host::partition_for(std::string_view key) const noexcept {
  return static_cast<std::uint32_t>(key_hash(key) % partitions_.size());
}

std::optional<std::uint32_t> entity_host::partition_of(actor_ref actor) const {
  const auto found = actors_.find(actor);
  if (found == actors_.end()) return std::nullopt;
  return partition_for(found->second->first);
}

// ---------------------------------------------------------------- partitions

void entity_host::open(partition_grant grant) {
  auto& partition = partitions_[grant.partition];
  TROUPE_CHECK(partition.entities.empty(), "an entity outlives its partition's token");
  partition.grant = grant;
  partition.draining_since.reset();
}

std::vector<request_id> entity_host::recall(partition_state& partition, bool with_calls) {
  std::vector<request_id> recalled;
  for (auto& [key, entity] : partition.entities) {
    if (!entity.has_waiting()) continue;
    for (const auto& [order, id] : std::set{entity.details->waiting}) {
      if (order == rank::call && !with_calls) continue;
      withdraw(entity, id);
      if (order == rank::wake)
        requests_.reject(id, failure::returned);
      else
        recalled.push_back(id);
    }
  }
  return recalled;
}

std::vector<request_id> entity_host::drain(std::uint32_t partition, duration since) {
  auto& state = partitions_[partition];
  state.draining_since = since;
  auto recalled = recall(state, false);
  advance_all(state);
  return recalled;
}

std::vector<request_id> entity_host::close(std::uint32_t partition) {
  auto& state = partitions_[partition];
  auto recalled = recall(state, true);
  for (auto& [key, entity] : state.entities) {
    fail_saves(entity, "the member has lost the key's partition, or stop_timeout has passed");
    send_exit(state, entity);
  }
  advance_all(state);
  return recalled;
}

void entity_host::abandon(std::uint32_t partition) {
  auto& entities = partitions_[partition].entities;
  for (auto& target : entities) {
    TROUPE_CHECK(target.second.actor != nullptr && !target.second.has_waiting(),
                 "a partition is abandoned before it is closed");
    kill(target);
    reject_delivered(target, "it has not stopped within stop_timeout");
    actors_.erase(target.second.actor);
  }
  keys_ -= entities.size();
  entities.clear();
}

// ---------------------------------------------------------------- requests

entity_host::rank entity_host::rank_of(const request& waiting) noexcept {
  if (waiting.alarm != 0) return rank::wake;
  return waiting.is_call() ? rank::call : rank::outside;
}

void entity_host::admit(request_id id) {
  auto& added = requests_.at(id);
  const auto& options = shared_.options;
  auto& partition = partitions_[added.partition];
  const bool is_wake = added.alarm != 0;
  const bool is_full = !is_wake && requests_.buffered() >= options.max_buffered;
  if (is_full && options.is_durable && !partition.entities.contains(added.key))
    return requests_.reject(id, failure::buffer_full);
  const auto [found, is_new] = partition.entities.try_emplace(added.key);
  if (is_new) ++keys_;
  auto& entity = found->second;
  if (!is_wake && !entity.has_waiting() && takes(partition, entity, added))
    return deliver(id, added, entity);

  if (!entity.details) entity.details = std::make_unique<entity_details>();
  if (is_wake && !make_way_for_wake(entity, added.alarm))
    return requests_.reject(id, failure::returned);
  const bool is_key_full = !is_wake && entity.details->waiting.size() >= options.max_per_key();
  entity.details->waiting.emplace(rank_of(added), id);
  requests_.move(added, place::key);
  advance(*found);
  if (!(is_full || is_key_full) || !requests_.contains(id) || added.where != place::key) return;
  withdraw(entity, id);
  requests_.reject(id, failure::buffer_full, is_full ? "" : "one key may take a tenth of it");
  advance(*found);
}

bool entity_host::takes(const partition_state& partition, const entity_state& entity,
                        const request& next) const {
  const auto& options = shared_.options;
  // A draining entity may wait for a request that leads back to it.
  const bool takes_call =
      entity.phase == entity_phase::draining && next.is_call() &&
      (partition.draining_since || shared_.now - entity.since < options.stop_timeout / 2);
  if (entity.phase != entity_phase::running && !takes_call) return false;
  // Two entities with full mailboxes must still be able to call each other.
  const auto reserve = rank_of(next) == rank::outside ? 0 : options.max_per_key();
  return entity.unanswered + entity.overdue < options.max_unanswered + reserve;
}

void entity_host::deliver(request_id id, request& next, entity_state& entity) {
  TROUPE_CHECK(shared_.now < next.deadline, "an expired request is handed over");
  ++entity.unanswered;
  requests_.move(next, place::entity);
  shared_.out.deliver(id, entity.actor);
}

void entity_host::hand_over(const partition_state& partition, entry& target) {
  auto& entity = target.second;
  if (!entity.has_waiting()) return;
  auto& waiting = entity.details->waiting;
  if (const auto [order, id] = *waiting.begin();
      order == rank::wake && advance_wake(partition, target, id))
    return;
  for (auto position = waiting.lower_bound({rank::call, 0}); position != waiting.end();) {
    const auto id = (position++)->second;
    auto& next = requests_.at(id);
    if (!takes(partition, entity, next)) return;
    withdraw(entity, id);
    if (next.deadline <= shared_.now)
      requests_.reject(id, failure::overloaded);
    else
      deliver(id, next, entity);
  }
}

void entity_host::withdraw(entity_state& entity, request_id id) {
  auto& ended = requests_.at(id);
  if (ended.where == place::key) {
    if (ended.alarm != 0) entity.details->wakes.end_check();
    entity.details->waiting.erase({rank_of(ended), id});
    return requests_.move(ended, place::router);
  }
  TROUPE_CHECK(ended.where == place::entity && entity.unanswered > 0,
               "an entity has more answers than requests");
  --entity.unanswered;
  if (entity.phase == entity_phase::running) entity.since = shared_.now;
}

bool entity_host::on_answer(request_id id, bool is_success) {
  const auto& answered = requests_.at(id);
  TROUPE_CHECK(answered.where == place::entity, "a waiting request has an answer");
  auto& target = *partitions_[answered.partition].entities.find(answered.key);
  auto& entity = target.second;
  const bool is_valid = !is_success || !entity.details || !entity.details->has_unsaved_state;
  end_wake(entity, id, is_success);
  withdraw(entity, id);
  if (is_valid)
    requests_.erase(id);
  else
    requests_.reject(id, failure::entity_failed, "one of its saves has failed");
  if (entity.details || entity.phase != entity_phase::running) advance(target);
  return is_valid;
}

void entity_host::on_late_answer(request_id id, bool is_success) {
  const auto late = overdue_.extract(id);
  if (late.empty()) return;
  auto& target = *actors_.at(late.mapped());
  --target.second.overdue;
  end_wake(target.second, id, is_success);
  if (target.second.phase == entity_phase::running) target.second.since = shared_.now;
  advance(target);
}

void entity_host::expire(request_id id) {
  const auto& expired = requests_.at(id);
  auto& partition = partitions_[expired.partition];
  auto& target = *partition.entities.find(expired.key);
  auto& entity = target.second;
  const bool was_delivered = expired.where == place::entity;
  withdraw(entity, id);
  if (was_delivered) {
    overdue_.emplace(id, entity.actor);
    ++entity.overdue;
    partition.next_sweep = shared_.now;
    requests_.reject(id, failure::unanswered);
  } else if (entity.actor == nullptr) {
    requests_.reject(id, failure::spawn_failed,
                     "the key's state has not been loaded within request_timeout");
  } else if (entity.phase == entity_phase::running) {
    requests_.reject(id, failure::overloaded);
  } else {
    requests_.reject(id, failure::no_owner, "its last actor has not ended");
  }
  advance(target);
}

void entity_host::reject_waiting(entity_state& entity, const std::string& detail) {
  while (entity.has_waiting()) {
    const auto id = entity.details->waiting.begin()->second;
    withdraw(entity, id);
    requests_.reject(id, failure::spawn_failed, detail);
  }
}

void entity_host::reject_delivered(entry& target, const std::string& detail) {
  auto& entity = target.second;
  if (std::exchange(entity.overdue, 0) > 0)
    std::erase_if(overdue_, [&](const auto& late) { return late.second == entity.actor; });
  if (entity.unanswered == 0) return;
  for (const auto id : requests_.select([&](const request& open) {
         return open.where == place::entity && open.key == target.first;
       })) {
    withdraw(entity, id);
    requests_.reject(id, failure::entity_failed, detail);
  }
  TROUPE_CHECK(entity.unanswered == 0, "a request outlives its entity");
}

// ---------------------------------------------------------------- wakes

bool entity_host::make_way_for_wake(entity_state& entity, std::uint64_t alarm) {
  if (entity.is_waking() && entity.details->wakes.running()->alarm == alarm) return false;
  if (!entity.has_waiting()) return true;
  const auto [order, id] = *entity.details->waiting.begin();
  if (order != rank::wake) return true;
  if (requests_.at(id).alarm == alarm) return false;
  withdraw(entity, id);
  requests_.reject(id, failure::returned);
  return true;
}

bool entity_host::advance_wake(const partition_state& partition, entry& target, request_id id) {
  auto& entity = target.second;
  auto& gate = entity.details->wakes;
  const auto& saves = entity.details->saves;
  auto& wake = requests_.at(id);
  // The running wake, or the end of this actor, may depend on the other requests.
  if (entity.is_waking() || !takes(partition, entity, wake)) {
    gate.end_check();
    return false;
  }
  if (saves.has_replaced(wake.alarm)) {
    withdraw(entity, id);
    requests_.reject(id, failure::returned);
    return false;
  }
  if (wake.deadline <= shared_.now) return true;  // The next tick ends it.
  const auto step = gate.next_step(saves, entity.unanswered);
  if (step == wake_gate::step::probe) {
    gate.on_probe_sent(++last_operation_);
    shared_.out.probe_mailbox(last_operation_, target.first, entity.actor);
  }
  if (step != wake_gate::step::deliver) return true;
  TROUPE_CHECK(wake.alarm == saves.alarm(), "a wake is not for the current alarm");
  withdraw(entity, id);
  gate.on_delivered(
      {id, wake.alarm, shared_.now + shared_.options.request_timeout * max_wake_timeouts});
  deliver(id, wake, entity);
  return false;
}

void entity_host::on_mailbox_probed(operation_id operation, const std::string& key) {
  auto& entities = partitions_[partition_for(key)].entities;
  const auto found = entities.find(key);
  if (found == entities.end() || found->second.actor == nullptr) return;
  found->second.details->wakes.on_probe_answer(operation, shared_.now);
  advance(*found);
}

void entity_host::end_wake(entity_state& entity, request_id id, bool is_success) {
  const auto alarm = entity.details ? entity.details->wakes.on_answer(id) : 0;
  if (alarm != 0 && is_success && !entity.details->saves.has_failed())
    entity.details->saves.push({std::nullopt, true, alarm});
}

// ---------------------------------------------------------------- actors

void entity_host::advance(entry& target) {
  auto& entity = target.second;
  auto& partition = partitions_[partition_for(target.first)];
  write_next(partition, target);
  if (entity.phase == entity_phase::absent && !entity.is_saving() && entity.has_waiting()) {
    if (shared_.options.is_durable) {
      entity.phase = entity_phase::loading;
      entity.details->operation = ++last_operation_;
      return shared_.out.load(last_operation_, target.first, partition.grant.token);
    }
    spawn(partition, target, {});
  }
  if (entity.actor == nullptr) {
    if (entity.is_saving() || entity.has_waiting()) return;
    partition.entities.erase(partition.entities.find(target.first));
    --keys_;
    return;
  }
  hand_over(partition, target);
  if (partition.draining_since) begin_stop(partition, entity, *partition.draining_since);
  if (entity.phase == entity_phase::draining && !entity.is_busy(shared_.now))
    send_exit(partition, entity);
  if (!shared_.options.is_durable && !entity.has_waiting()) entity.details.reset();
}

void entity_host::advance_all(partition_state& partition) {
  for (auto next = partition.entities.begin(); next != partition.entities.end();)
    advance(*next++);
}

void entity_host::spawn(partition_state& partition, entry& target, std::string state) {
  auto& entity = target.second;
  TROUPE_CHECK(entity.actor == nullptr && !entity.is_saving(), "a key gets a second actor");
  const auto spawned = shared_.out.spawn_actor(target.first, partition.grant, std::move(state));
  if (spawned.actor == nullptr) return reject_waiting(entity, spawned.error);
  if (!actors_.emplace(spawned.actor, &target).second)
    return reject_waiting(entity, "it returned the actor of another key");
  entity.details->wakes = wake_gate{spawned.answers_probes};
  entity.details->has_unsaved_state = false;
  entity.actor = spawned.actor;
  entity.phase = entity_phase::running;
  entity.since = shared_.now;
}

void entity_host::begin_stop(partition_state& partition, entity_state& entity, duration since) {
  if (entity.phase != entity_phase::running) return;
  entity.phase = entity_phase::draining;
  entity.since = since;
  partition.next_sweep = shared_.now;
}

void entity_host::send_exit(partition_state& partition, entity_state& entity) {
  begin_stop(partition, entity, shared_.now);
  if (entity.phase != entity_phase::draining) return;
  entity.phase = entity_phase::exiting;
  shared_.out.stop_actor(entity.actor, false);
}

void entity_host::kill(entry& target) {
  auto& entity = target.second;
  if (std::exchange(entity.phase, entity_phase::killed) == entity_phase::killed) return;
  killed_.add(entity.actor, target.first, shared_.now);
  shared_.out.stop_actor(entity.actor, true);
}

void entity_host::on_passivate(actor_ref actor) {
  auto& target = *actors_.at(actor);
  begin_stop(partitions_[partition_for(target.first)], target.second, shared_.now);
  advance(target);
}

void entity_host::on_actor_end(actor_ref actor, const std::string& reason) {
  killed_.erase(actor);
  if (!actors_.contains(actor)) return;
  auto& target = *actors_.at(actor);
  reject_delivered(target, reason);
  if (target.second.details) target.second.details->wakes = {};
  actors_.erase(actor);
  target.second.actor = nullptr;
  target.second.phase = entity_phase::absent;
  advance(target);
}

void entity_host::sweep(partition_state& partition) {
  const auto& options = shared_.options;
  partition.next_sweep = shared_.now + options.idle_timeout / 4;
  for (auto& target : partition.entities) {
    auto& entity = target.second;
    if (entity.actor == nullptr) continue;
    if (entity.is_waking()) {
      const auto limit = entity.details->wakes.running()->limit;
      partition.next_sweep = std::min(partition.next_sweep, limit);
      if (limit <= shared_.now) begin_stop(partition, entity, shared_.now);
    }
    if (entity.has_waiting() || entity.is_waking()) advance(target);
    const auto age = shared_.now - entity.since;
    // An entity that never answers its expired requests would block its key for ever.
    const bool is_clogged = entity.overdue >= options.max_unanswered;
    if (entity.phase == entity_phase::running) {
      if (!entity.is_busy(shared_.now) &&
          age >= (is_clogged ? options.request_timeout : options.idle_timeout))
        send_exit(partition, entity);
    } else if (age >= options.stop_timeout) {
      kill(target);
    }
    if (is_clogged || entity.phase != entity_phase::running) partition.next_sweep = shared_.now;
  }
}

void entity_host::on_tick() {
  std::size_t keys = 0;
  for (auto& partition : partitions_) {
    if (partition.next_sweep <= shared_.now) sweep(partition);
    keys += partition.entities.size();
  }
  TROUPE_CHECK(keys == keys_ && actors_.size() <= keys, "an actor has no key");
}

// ---------------------------------------------------------------- states

entity_host::entry* entity_host::find_awaiting(operation_id operation, const std::string& key) {
  auto& entities = partitions_[partition_for(key)].entities;
  const auto found = entities.find(key);
  if (found == entities.end() || found->second.details->operation != operation) return nullptr;
  found->second.details->operation = 0;
  return &*found;
}

void entity_host::on_loaded(operation_id operation, const std::string& key, stored_state loaded) {
  auto* const target = find_awaiting(operation, key);
  if (target == nullptr) return;
  auto& entity = target->second;
  TROUPE_CHECK(entity.phase == entity_phase::loading, "a state is loaded for a running entity");
  entity.details->saves = save_queue{loaded};
  if (loaded.error.empty())
    spawn(partitions_[partition_for(key)], *target, std::move(loaded.bytes));
  else
    reject_waiting(entity, "the key's state could not be loaded: " + loaded.error);
  advance(*target);
}

void entity_host::on_save(request_id id, actor_ref actor, bool changes_alarm) {
  TROUPE_CHECK(shared_.options.is_durable, "an entity without a state saves");
  auto& target = *actors_.at(actor);
  auto& details = *target.second.details;
  if (details.saves.has_failed()) {
    details.has_unsaved_state = true;
    return shared_.out.finish_save(id, "an earlier save has failed, or the partition is lost");
  }
  details.saves.push({id, changes_alarm});
  details.wakes.on_save_begin(changes_alarm, shared_.now);
  advance(target);
}

void entity_host::write_next(const partition_state& partition, entry& target) {
  auto* const details = target.second.details.get();
  const auto* const next = details != nullptr ? details->saves.begin_next() : nullptr;
  if (next == nullptr) return;
  details->operation = ++last_operation_;
  shared_.out.write(last_operation_, target.first, partition.grant.token, details->saves.version(),
                    next->save);
}

void entity_host::on_written(operation_id operation, const std::string& key,
                             const stored_state& written) {
  auto* const target = find_awaiting(operation, key);
  if (target == nullptr) return;
  auto& entity = target->second;
  if (!written.error.empty()) {
    fail_saves(entity, written.error);
    send_exit(partitions_[partition_for(key)], entity);
  } else if (const auto committed = entity.details->saves.commit(written); committed.save) {
    entity.details->wakes.on_save_end(committed.changes_alarm);
    shared_.out.finish_save(*committed.save, {});
  }
  advance(*target);
}

void entity_host::fail_saves(entity_state& entity, const std::string& reason) {
  if (!entity.details) return;
  entity.details->operation = 0;
  for (const auto& failed : entity.details->saves.fail()) {
    if (!failed.save) continue;
    entity.details->has_unsaved_state = true;
    shared_.out.finish_save(*failed.save, reason);
  }
}

}  // namespace troupe::groups::routing
