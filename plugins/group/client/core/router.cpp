#include "router.hpp"

#include <utility>

#include <troupe/base/check.hpp>

namespace troupe::groups::routing {
namespace {

constexpr duration reconnect_pause{500};

}  // namespace

std::uint64_t key_hash(std::string_view key) noexcept {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char byte : key)
    hash = (hash ^ static_cast<unsigned char>(byte)) * 0x100000001b3;
  // The low bits of FNV-1a depend only on the low bits of each byte.
  return hash ^ (hash >> 32U);
}

router::router(const limits& options, effects& out)
    : limits_(options), out_(out), partitions_(options.partitions) {
  TROUPE_CHECK(options.partitions > 0, "a router has no partitions");
}

std::uint32_t router::partition_for(std::string_view key) const noexcept {
  return static_cast<std::uint32_t>(key_hash(key) % limits_.partitions);
}

// ---------------------------------------------------------------- requests

void router::on_request(request_id id, std::string key, std::uint64_t token) {
  TROUPE_CHECK(requests_.empty() || requests_.rbegin()->first < id, "request ids must grow");
  const auto number = partition_for(key);
  requests_.emplace_hint(
      requests_.end(), id,
      request_state{std::move(key), number, token, token != 0, now_ + limits_.request_timeout});
  dispatch_or_buffer(id);
}

void router::on_answer(request_id id) {
  const auto& request = requests_.at(id);
  TROUPE_CHECK(request.actor != nullptr || request.peer != 0, "a buffered request has an answer");
  forget(id);
}

void router::on_returned(request_id id) {
  auto& request = requests_.at(id);
  TROUPE_CHECK(request.peer != 0, "a request that was not forwarded has returned");
  request.peer = 0;
  dispatch_or_buffer(id);
}

void router::dispatch_or_buffer(request_id id) {
  if (dispatch(id)) return;
  if (buffered_ >= limits_.max_buffered) return reject(id, failure::buffer_full);
  partitions_[requests_.at(id).partition].buffer.insert(id);
  ++buffered_;
}

bool router::dispatch(request_id id) {
  auto& request = requests_.at(id);
  TROUPE_CHECK(request.actor == nullptr && request.peer == 0, "a request is sent twice");
  const auto& partition = partitions_[request.partition];
  if (is_stopping_) {
    reject(id, request.is_from_peer ? failure::returned : failure::member_stopped);
    return true;
  }
  if (partition.grant.token < request.token) return false;  // The sender knows a newer grant.
  if (partition.phase == partition_phase::serving) return deliver(id, request);
  if (!request.is_from_peer) return forward(id, request);
  const bool will_serve =
      self_ != 0 && partition.grant.owner == self_ && partition.grant.token != partition.used_token;
  if (!will_serve) reject(id, failure::returned);
  return !will_serve;
}

bool router::deliver(request_id id, request_state& request) {
  auto& partition = partitions_[request.partition];
  TROUPE_CHECK(partition.grant.owner == self_ && partition.grant.token == partition.used_token,
               "a partition is served without its grant");
  auto found = partition.entities.find(request.key);
  if (found == partition.entities.end()) {
    const auto spawned = out_.spawn_actor(request.key, request.partition, partition.used_token);
    if (spawned.actor == nullptr || actors_.contains(spawned.actor)) {
      reject(id, failure::spawn_failed,
             spawned.actor == nullptr ? spawned.error : "it returned the actor of another key");
      return true;
    }
    found = partition.entities.emplace(request.key, entity_state{spawned.actor, now_}).first;
    actors_.emplace(spawned.actor, &*found);
  }
  auto& entity = found->second;
  if (entity.phase != entity_phase::running) return false;
  ++entity.unanswered;
  request.actor = entity.actor;
  out_.deliver(id, entity.actor);
  return true;
}

bool router::forward(request_id id, request_state& request) {
  const auto& grant = partitions_[request.partition].grant;
  const auto found = links_.find(grant.owner);
  if (found == links_.end() || grant.is_revoked || grant.token == request.token) return false;
  TROUPE_CHECK(grant.owner != self_ && grant.token > request.token, "a request would circle");
  auto& owner = found->second;
  if (owner.phase == link_phase::closed) {
    owner.phase = link_phase::connecting;
    out_.connect(grant.owner, owner.address);
  }
  if (owner.phase != link_phase::open) return false;
  request.peer = grant.owner;
  request.token = grant.token;
  out_.forward(id, grant.owner, grant.token);
  return true;
}

void router::flush(partition_state& partition) {
  buffered_ -= partition.buffer.size();
  for (const auto id : std::exchange(partition.buffer, {}))
    dispatch_or_buffer(id);
}

void router::forget(request_id id) {
  const auto entry = requests_.extract(id);
  TROUPE_CHECK(!entry.empty(), "a request ends twice");
  const auto& request = entry.mapped();
  buffered_ -= partitions_[request.partition].buffer.erase(id);
  if (request.actor == nullptr) return;
  auto& entity = actors_.at(request.actor)->second;
  TROUPE_CHECK(entity.unanswered > 0, "an entity has more answers than requests");
  --entity.unanswered;
  if (entity.phase == entity_phase::running) entity.since = now_;
  if (entity.phase == entity_phase::draining && entity.unanswered == 0) send_exit(entity);
}

void router::reject(request_id id, failure reason, const std::string& detail) {
  forget(id);
  out_.reject(id, reason, detail);
}

template <class Predicate>
void router::reject_if(Predicate matches, failure reason, const std::string& detail) {
  for (auto next = requests_.begin(); next != requests_.end();) {
    const auto current = next++;
    if (matches(current->second)) reject(current->first, reason, detail);
  }
}

// ---------------------------------------------------------------- partitions

void router::on_group(const group_state& group) {
  TROUPE_CHECK(group.partitions.size() == partitions_.size(), "the partitions have changed");
  TROUPE_CHECK(group.self != 0 && (self_ == 0 || self_ == group.self),
               "a membership begins before the last one has ended");
  self_ = group.self;
  for (const auto& entry : links_)
    if (!group.addresses.contains(entry.first)) on_disconnected(entry.first);
  std::erase_if(links_, [&](const auto& entry) { return !group.addresses.contains(entry.first); });
  for (const auto& [peer, address] : group.addresses)
    if (peer != self_) links_.try_emplace(peer, link{address});
  for (std::size_t i = 0; i < partitions_.size(); ++i) {
    auto& grant = partitions_[i].grant;
    grant = group.partitions[i].owner != 0 ? group.partitions[i] : ownership{0, grant.token};
  }
  reconcile_all();
}

void router::on_membership_lost() {
  self_ = 0;
  reconcile_all();
}

void router::stop() {
  is_stopping_ = true;
  reconcile_all();
}

void router::reconcile_all() {
  for (std::uint32_t number = 0; number < limits_.partitions; ++number)
    reconcile(number);
}

void router::reconcile(std::uint32_t number) {
  auto& partition = partitions_[number];
  const auto& grant = partition.grant;
  const bool is_mine = self_ != 0 && grant.owner == self_;
  const bool holds_token = is_mine && grant.token == partition.used_token;
  if (partition.phase == partition_phase::serving &&
      (!holds_token || grant.is_revoked || is_stopping_)) {
    partition.phase = partition_phase::stopping;
    partition.next_sweep = now_;
    for (auto& [key, entity] : partition.entities)
      if (entity.phase == entity_phase::running) begin_stop(entity, holds_token);
  }
  if (partition.phase == partition_phase::stopping && partition.entities.empty())
    partition.phase = partition_phase::vacant;
  if (partition.phase == partition_phase::vacant && is_mine && !is_stopping_) {
    TROUPE_CHECK(partition.entities.empty(), "an entity outlives its partition's token");
    partition.used_token = grant.token;
    // A withdrawn revocation also ends in a release, because returned requests need a new token.
    if (!holds_token && !grant.is_revoked)
      partition.phase = partition_phase::serving;
    else if (std::exchange(partition.released_token, grant.token) != grant.token)
      out_.release_partition(number, grant.token);
  }
  flush(partition);
}

// ---------------------------------------------------------------- entities

void router::begin_stop(entity_state& entity, bool may_drain) {
  TROUPE_CHECK(entity.phase == entity_phase::running, "an entity is stopped twice");
  entity.phase = entity_phase::draining;
  entity.since = now_;
  if (!may_drain || entity.unanswered == 0) send_exit(entity);
}

void router::send_exit(entity_state& entity) {
  TROUPE_CHECK(entity.phase == entity_phase::draining, "an exit message is out of order");
  entity.phase = entity_phase::exiting;
  out_.stop_actor(entity.actor, false);
}

void router::on_actor_end(actor_ref actor, const std::string& reason) {
  auto& [key, entity] = *actors_.at(actor);
  entity.phase = entity_phase::killed;  // It must get no further exit message.
  if (entity.unanswered > 0)
    reject_if([actor](const request_state& request) { return request.actor == actor; },
              failure::entity_failed, reason);
  TROUPE_CHECK(entity.unanswered == 0, "a request outlives its entity");
  const auto number = partition_for(key);
  auto& partition = partitions_[number];
  partition.entities.erase(partition.entities.find(key));
  actors_.erase(actor);
  if (partition.phase == partition_phase::serving || partition.entities.empty()) reconcile(number);
}

void router::sweep(partition_state& partition) {
  partition.next_sweep = now_ + limits_.idle_timeout / 4;
  for (auto& [key, entity] : partition.entities) {
    const auto age = now_ - entity.since;
    if (entity.phase == entity_phase::running) {
      if (entity.unanswered > 0 || age < limits_.idle_timeout) continue;
      begin_stop(entity, false);
    } else if (entity.phase == entity_phase::draining && age >= limits_.stop_timeout / 2) {
      send_exit(entity);
    } else if (entity.phase == entity_phase::exiting && age >= limits_.stop_timeout) {
      entity.phase = entity_phase::killed;
      out_.stop_actor(entity.actor, true);
    }
    partition.next_sweep = now_;  // Each tick checks the deadlines of a stopping entity.
  }
}

void router::on_tick() {
  while (!requests_.empty() && requests_.begin()->second.deadline <= now_) {
    const auto& [id, request] = *requests_.begin();
    const bool was_sent = request.actor != nullptr || request.peer != 0;
    const auto owner = links_.find(partitions_[request.partition].grant.owner);
    if (!was_sent && owner != links_.end() && owner->second.phase == link_phase::connecting)
      reject(id, failure::connect_failed, owner->second.address + ": the call has not returned");
    else
      reject(id, was_sent ? failure::unanswered : failure::no_owner);
  }
  for (auto& [peer, state] : links_) {
    if (state.phase != link_phase::failed || now_ < state.retry_at) continue;
    state.phase = link_phase::closed;
    flush_owned_by(peer);
  }
  std::size_t buffered = 0, entities = 0;
  for (auto& partition : partitions_) {
    if (partition.next_sweep <= now_) sweep(partition);
    buffered += partition.buffer.size();
    entities += partition.entities.size();
  }
  TROUPE_CHECK(buffered == buffered_ && buffered <= limits_.max_buffered, "the buffer leaks");
  TROUPE_CHECK(entities == actors_.size(), "an actor has no key");
}

// ---------------------------------------------------------------- links

void router::flush_owned_by(member_id peer) {
  for (auto& partition : partitions_)
    if (partition.grant.owner == peer) flush(partition);
}

bool router::on_connected(member_id peer) {
  const auto found = links_.find(peer);
  if (found == links_.end()) return false;
  found->second.phase = link_phase::open;
  flush_owned_by(peer);
  return true;
}

void router::on_connect_failed(member_id peer, const std::string& reason) {
  const auto found = links_.find(peer);
  if (found == links_.end()) return;
  found->second.phase = link_phase::failed;
  found->second.retry_at = now_ + reconnect_pause;
  const auto waits_for_peer = [&](const request_state& request) {
    const auto& grant = partitions_[request.partition].grant;
    return request.actor == nullptr && request.peer == 0 && grant.owner == peer &&
           !grant.is_revoked && request.token < grant.token;
  };
  reject_if(waits_for_peer, failure::connect_failed, found->second.address + ": " + reason);
}

void router::on_disconnected(member_id peer) {
  const auto found = links_.find(peer);
  if (found == links_.end()) return;
  found->second.phase = link_phase::failed;
  found->second.retry_at = now_ + reconnect_pause;
  reject_if([peer](const request_state& request) { return request.peer == peer; },
            failure::member_lost, found->second.address);
}

}  // namespace troupe::groups::routing
