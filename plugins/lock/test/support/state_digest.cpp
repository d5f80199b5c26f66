#include "state_digest.hpp"

#include <algorithm>
#include <functional>

#include <troupe/base/text.hpp>

namespace locks::test {

void state_digest::add_number(std::uint64_t value) noexcept {
  hash_ = (hash_ + value + 1) * 0x9e3779b97f4a7c15ULL;
  hash_ ^= hash_ >> 29U;
}

void state_digest::add_name(std::string_view name) {
  constexpr std::size_t sequence_digits = 10;
  if (name.size() > sequence_digits) {
    const auto digits = name.substr(name.size() - sequence_digits);
    if (const auto place = troupe::parse_number<std::uint64_t>(digits)) {
      places_.push_back(*place);
      name.remove_suffix(sequence_digits);
    }
  }
  add_number(std::hash<std::string_view>{}(name));
}

void state_digest::add(const troupe::testing::memory_tree::state& tree,
                       const record_tree::records& records) {
  for (const auto& [path, node] : tree.nodes) {
    add_name(path);
    if (node.stat.ephemeral_owner) add_zxid(node.stat.czxid);
    const auto record = parse_floor(node.data.view());
    if (record) places_.push_back(static_cast<std::uint64_t>(record->place));
    add_number(record ? record->token.value : node.data.size());
  }
  for (const auto session : tree.sessions)
    add_number(session);
  for (const auto& record : records)
    add_number(record.first);
}

void state_digest::add(const call_decision& decision) {
  add_number(decision.index());
  if (const auto* const locks = std::get_if<acquire_ask>(&decision)) {
    add_number(locks->who.session.value);
  } else if (const auto* const permits = std::get_if<permits_ask>(&decision)) {
    add_number(permits->who.session.value);
  } else if (const auto* const removal = std::get_if<withdraw_ask>(&decision)) {
    add_number(removal->even_if_held ? 1 + removal->ask.locks.size() : 0);
    for (const auto& node : removal->nodes)
      add_name(node);
  } else if (const auto* const leaves = std::get_if<permits_withdrawal>(&decision)) {
    add_number(2 * leaves->ask.who.session.value + (leaves->even_if_held ? 1 : 0));
  } else if (const auto* const reads = std::get_if<look_request>(&decision)) {
    add_name(reads->path);
    for (const auto& candidate : reads->from)
      add_name(candidate.first);
  } else {
    add_name(std::get<lease_release>(decision).ask.path);
    add_zxid(std::get<lease_release>(decision).ask.token);
  }
}

void state_digest::add(const decision_outcome& outcome) {
  add_number(outcome.index());
  if (const auto* const error = std::get_if<refusal>(&outcome)) {
    add_number(static_cast<std::uint64_t>(error->kind));
  } else if (const auto* const locks = std::get_if<std::vector<taken>>(&outcome)) {
    for (const auto& lock : *locks)
      add_claim(lock);
  } else if (const auto* const permits = std::get_if<permits_taken>(&outcome)) {
    add_claim({{}, permits->queued, permits->token, permits->held, permits->made, false, {}});
  } else if (const auto* const removal = std::get_if<withdraw_done>(&outcome)) {
    add_number((removal->held ? 2 : 0) + (removal->withdrawn ? 1 : 0));
    for (const auto& after : removal->after)
      add_state(after);
  } else if (const auto* const state = std::get_if<lock_state>(&outcome)) {
    add_state(*state);
  } else {
    add_state(std::get<release_done>(outcome).after);
  }
}

void state_digest::add(const call_tracker& tracker) {
  for (const auto& entry : tracker.calls().all())
    add_call(entry.second, tracker.grants().leases());
  for (const auto& [path, lock] : tracker.turns().all()) {
    add_name(path);
    add_number((lock.has_priorities ? 4 : 0) + (lock.needs_look ? 2 : 0) + (lock.paused ? 1 : 0));
    add_zxid(lock.changed);
    for (const auto& deletion : lock.deferred) {
      add_name(deletion.node);
      add_zxid(deletion.at);
    }
  }
  add_number(tracker.grants().leases().size());
  for (const auto& pending : tracker.grants().releases())
    add_name(pending.node);
}

void state_digest::add_claim(const taken& lock) {
  add_name(lock.name);
  add_zxid(lock.token);
  add_number((lock.held ? 4 : 0) + (lock.made ? 2 : 0) + (lock.stale ? 1 : 0));
}

void state_digest::add_state(const lock_state& state) {
  for (const auto& current : state.holders)
    add_name(current.name);
  add_name(state.elected);
  add_number((state.more ? 2 : 0) + (state.vacant ? 1 : 0));
}

void state_digest::add_call(const lock_call& call, const lease_book& leases) {
  add_number(call.caller().session.value);
  add_number(static_cast<std::uint64_t>(call.state()));
  add_number((call.is_cancelled() ? 2 : 0) + (call.removes_singly() ? 1 : 0));
  add_number(call.error() ? 1 + static_cast<std::uint64_t>(call.error()->kind) : 0);
  add_number(call.attempts().size());
  for (const auto& own : call.owned()) {
    add_name(own.node);
    add_number((own.lock.held ? 4 : 0) + (own.removable ? 2 : 0) +
               (leases.covers(own.node) ? 1 : 0));
  }
}

void state_digest::add_ranks(const std::vector<std::uint64_t>& values) {
  auto sorted = values;
  std::ranges::sort(sorted);
  for (const auto value : values)
    add_number(
        static_cast<std::uint64_t>(std::ranges::lower_bound(sorted, value) - sorted.begin()));
}

std::uint64_t state_digest::finish() {
  add_zxid({});  // Zero means "none", and so differs from every other value.
  add_ranks(zxids_);
  add_ranks(places_);
  return hash_;
}

}  // namespace locks::test
