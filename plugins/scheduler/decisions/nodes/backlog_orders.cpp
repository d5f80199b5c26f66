#include "decisions/nodes/backlog_orders.hpp"

#include <algorithm>
#include <utility>

#include "core/assignment/start_order.hpp"
#include "decisions/nodes/job_state.hpp"

namespace scheduler {
namespace {

/// Calls `use` with the key of a run that is not in line.
template <class Use>
void use_start_key(const backlog_run& run, Use use) {
  const backlog_keys::age start{run.time, run.sequence};
  if (run.state == backlog_state::held) return use(backlog_keys::held{start});
  if (run.is_date) return use(backlog_keys::dated{start});
  use(backlog_keys::delayed{start});
}

/// Returns, of each priority, the lane that had the last turn.
std::vector<backlog_keys::lane> last_turns(const backlog_record& record) {
  std::vector<backlog_keys::lane> lanes;
  std::string_view bytes = record.last_turn;
  for (backlog_keys::lane next; backlog_keys::take(bytes, next);)
    lanes.push_back(next);
  return lanes;
}

}  // namespace

backlog_keys::typed_index index_of_backlog(book& with, const std::string& job) {
  const auto path = with.paths().backlog(job) + "/index";
  return {with.index(path), path};
}

void notice_restore(book& with, backlog_record& record) {
  const auto& mount = with.mount_trigger();
  const auto epoch = troupe::zxid{mount.fence}.epoch();
  if (std::exchange(record.restore_epoch, epoch) == epoch) return;
  record.restored = record.in_line;
  record.restored_at = mount.lost_until - mount.gaps.clock_offset;
}

void set_last_turn(backlog_record& record, const backlog_keys::lane& lane) {
  std::string bytes;
  for (const auto& other : last_turns(record))
    if (other.rank != lane.rank) backlog_keys::append(bytes, other);
  backlog_keys::append(bytes, lane);
  record.last_turn = std::move(bytes);
}

backlog_orders::backlog_orders(book& with, const std::string& job)
    : with_(with), index_(index_of_backlog(with, job)), record_(trigger_of(with, job).backlog) {
  notice_restore(with, record_);
}

void backlog_orders::insert(const backlog_run& run) {
  ++count_of(run.state);
  if (run.was_in_line) ++record_.held_in_line;
  if (run.state != backlog_state::in_line)
    return use_start_key(run, [&](const auto& key) { index_.set(key, run.run); });
  const backlog_keys::in_line key{{{run.rank}, run.inputs.tenant}, {run.time, run.sequence}};
  const auto head = first_age(key.owner);
  index_.set(key, run.run);
  if (!head && !is_due(key.owner)) enter_ring(key.owner);
  if (!head || key.since < *head) replace_head(head, key.since);
}

void backlog_orders::erase(const backlog_run& run) {
  if (count_of(run.state)-- == 0) refuse_unreadable(index_.path());
  if (run.was_in_line && record_.held_in_line > 0) --record_.held_in_line;
  if (run.state != backlog_state::in_line)
    return use_start_key(run, [&](const auto& key) { index_.erase(key); });
  const backlog_keys::in_line key{{{run.rank}, run.inputs.tenant}, {run.time, run.sequence}};
  index_.erase(key);
  const auto head = first_age(key.owner);
  if (!head || key.since < *head) replace_head(key.since, head);
  if (!head && !is_due(key.owner)) leave_ring(key.owner);
  if (!record_.has_line()) record_.overtook = false;
}

void backlog_orders::resize_tenant(const std::string& tenant, int change) {
  const backlog_keys::size_of_tenant key{tenant};
  const auto before = index_.find(key).value_or(0);
  const auto after = change > 0 ? before + 1 : before - 1;
  if (after > 0) {
    index_.set(key, after);
    index_.set(backlog_keys::by_size{{after}, tenant});
  } else {
    index_.erase(key);
  }
  if (before > 0) index_.erase(backlog_keys::by_size{{before}, tenant});
}

void backlog_orders::insert(const backlog_keys::postponed& key, const std::string& run) {
  const auto before = first_postponed_age(key.owner);
  index_.set(key, run);
  ++record_.postponed;
  if (key.due.time >= backlog_keys::held_due_base) {
    index_.set(backlog_keys::held_postponed{key.due}, key.owner);
    count_held_postponed(1);
  }
  replace_postponed_head(key.owner, before);
}

bool backlog_orders::erase(const backlog_keys::postponed& key) {
  if (!index_.find(key)) return false;
  const auto before = first_postponed_age(key.owner);
  index_.erase(key);
  if (record_.postponed-- == 0) refuse_unreadable(index_.path());
  if (key.due.time >= backlog_keys::held_due_base) {
    index_.erase(backlog_keys::held_postponed{key.due});
    count_held_postponed(-1);
  }
  replace_postponed_head(key.owner, before);
  return true;
}

bool backlog_orders::wake_next_lane() {
  const auto first = index_.first<backlog_keys::sleeping_lane>();
  if (!first || first->key.due.time > with_.elapsed()) return false;
  index_.set(backlog_keys::due_lane{first->key.due}, first->value);
  index_.erase(first->key);
  ++record_.due_lanes;
  if (!first_age(first->value)) enter_ring(first->value);
  return true;
}

backlog_orders::candidate backlog_orders::take_turn() {
  auto heads = candidates();
  if (heads.empty()) refuse_unreadable(index_.path());
  std::ranges::stable_sort(
      heads, {}, [](const candidate& head) { return std::pair{-head.weight, head.since.time}; });
  std::vector<std::int32_t> ranks;
  ranks.reserve(heads.size());
  for (const auto& head : heads)
    ranks.push_back(head.owner.rank.value);
  const auto first = start_order(ranks, record_.overtook).front();
  const auto& chosen = heads[first.task];
  record_.overtook = first.overtakes.has_value();
  set_last_turn(record_, chosen.owner);
  leave_ring(chosen.owner);
  enter_ring(chosen.owner);
  return chosen;
}

std::uint32_t& backlog_orders::count_of(backlog_state state) {
  if (state == backlog_state::in_line) return record_.in_line;
  return state == backlog_state::held ? record_.held : record_.scheduled;
}

std::optional<backlog_keys::age> backlog_orders::first_age(const lane& owner) {
  const auto first = index_.first<backlog_keys::in_line>(owner);
  if (!first) return std::nullopt;
  return first->key.since;
}

void backlog_orders::replace_head(std::optional<age> before, std::optional<age> after) {
  if (after) index_.set(backlog_keys::lane_head{*after});
  if (before) index_.erase(backlog_keys::lane_head{*before});
}

std::optional<backlog_keys::age> backlog_orders::first_postponed_age(const lane& owner) {
  const auto first = index_.first<backlog_keys::postponed>(owner);
  if (!first || first->key.due.time >= backlog_keys::held_due_base) return std::nullopt;
  return first->key.due;
}

void backlog_orders::count_held_postponed(int change) {
  const backlog_keys::held_postponed_count key;
  const auto before = index_.find(key).value_or(0);
  if (change < 0 && before <= 1) return index_.erase(key);
  index_.set(key, change > 0 ? before + 1 : before - 1);
}

bool backlog_orders::is_due(const lane& owner) {
  const auto head = record_.due_lanes == 0 ? std::nullopt : first_postponed_age(owner);
  return head && index_.find(backlog_keys::due_lane{*head});
}

void backlog_orders::replace_postponed_head(const lane& owner, std::optional<age> before) {
  const auto after = first_postponed_age(owner);
  if (after == before) return;
  const bool was_due = before && index_.find(backlog_keys::due_lane{*before});
  const bool is_due_now = after && after->time <= with_.elapsed();
  if (is_due_now) {
    index_.set(backlog_keys::due_lane{*after}, owner);
    ++record_.due_lanes;
  } else if (after) {
    index_.set(backlog_keys::sleeping_lane{*after}, owner);
  }
  if (was_due) {
    index_.erase(backlog_keys::due_lane{*before});
    if (record_.due_lanes-- == 0) refuse_unreadable(index_.path());
  } else if (before) {
    index_.erase(backlog_keys::sleeping_lane{*before});
  }
  if (was_due == is_due_now || first_age(owner)) return;
  if (is_due_now) return enter_ring(owner);
  leave_ring(owner);
  if (!record_.has_line()) record_.overtook = false;
}

backlog_orders::candidate backlog_orders::first_of(const lane& owner) {
  if (is_due(owner)) {
    auto first = index_.first<backlog_keys::postponed>(owner).value();
    return {owner, first.key.due, std::move(first.value), true};
  }
  auto first = index_.first<backlog_keys::in_line>(owner);
  if (!first) refuse_unreadable(index_.path());
  return {owner, first->key.since, std::move(first->value)};
}

void backlog_orders::enter_ring(const lane& owner) {
  const auto turn = ++record_.sequence;
  index_.set(backlog_keys::turn_of_lane{owner}, turn);
  index_.set(backlog_keys::ring{owner.rank, turn}, owner);
}

void backlog_orders::leave_ring(const lane& owner) {
  const backlog_keys::turn_of_lane key{owner};
  index_.erase(backlog_keys::ring{owner.rank, index_.find(key).value_or(0)});
  index_.erase(key);
}

std::vector<backlog_orders::candidate> backlog_orders::candidates() {
  const auto last = last_turns(record_);
  std::vector<candidate> heads;
  for (auto rank = most_priority; rank >= least_priority; --rank) {
    auto lanes = index_.scan_from(backlog_keys::ring{{rank}}, 2);
    if (lanes.empty()) break;
    rank = lanes.front().key.rank.value;  // The priorities in between have no lanes.
    if (lanes.back().key.rank.value != rank) lanes.pop_back();
    // No lane gets two turns in a row, so a new tenant waits for no further run of a large one.
    const bool had_last_turn = std::ranges::count(last, lanes.front().value) > 0;
    auto& head = heads.emplace_back(first_of((had_last_turn ? lanes.back() : lanes.front()).value));
    head.weight = importance_of(rank, with_.elapsed() - head.since.time, with_.common().growth);
  }
  return heads;
}

}  // namespace scheduler
