#include "decisions/nodes/backlog_orders.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/znode_path.hpp>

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

backlog_keys::booked_of_tenant booked_key(const backlog_run& run) {
  return {{run.inputs.tenant}, run.sequence};
}

backlog_keys::in_line key_in_line(const backlog_run& run) {
  return {{{run.rank, backlog_keys::id_of(run.inputs.placement)}, run.inputs.tenant},
          {run.time, run.sequence}};
}

void create_closed_parents(book& with, const std::string& path) {
  if (with.tree().node(path)) return;
  create_closed_parents(with, std::string{troupe::parent_path(path)});
  create_closed_node(with.tree(), path);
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

void create_backlog(book& with, const std::string& job) {
  create_closed_parents(with, with.paths().backlog(job) + "/runs");
  create_closed_parents(with, with.paths().backlog(job) + "/index");
}

backlog_orders::backlog_orders(book& with, const std::string& job)
    : with_(with), index_(index_of_backlog(with, job)), record_(trigger_of(with, job).backlog) {
  notice_restore(with, record_);
}

void backlog_orders::insert(const backlog_run& run) {
  ++count_of(run.state);
  if (run.was_in_line) ++record_.held_in_line;
  if (run.state != backlog_state::in_line) {
    if (with_.tree().has_level(troupe::feature_level::v0_9)) index_.set(booked_key(run), run.run);
    return use_start_key(run, [&](const auto& key) { index_.set(key, run.run); });
  }
  const auto key = key_in_line(run);
  const auto head = first_age(key.owner);
  index_.set(key, run.run);
  if (!head && !is_due(key.owner)) enter_ring(key.owner);
  if (!head || key.since < *head) replace_head(key.owner, head, key.since);
}

void backlog_orders::erase(const backlog_run& run) {
  if (count_of(run.state)-- == 0) refuse_unreadable(index_.path());
  if (run.was_in_line && record_.held_in_line > 0) --record_.held_in_line;
  if (run.state != backlog_state::in_line) {
    index_.try_erase(booked_key(run));
    return use_start_key(run, [&](const auto& key) { index_.erase(key); });
  }
  const auto key = key_in_line(run);
  index_.erase(key);
  const auto head = first_age(key.owner);
  if (!head || key.since < *head) replace_head(key.owner, key.since, head);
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

void backlog_orders::end_turn(const backlog_keys::lane& owner) {
  const auto turn = index_.find(backlog_keys::turn_of_lane{owner});
  if (!turn) return;  // That was the lane's last run.
  const auto now = static_cast<std::uint64_t>(with_.elapsed()) << backlog_keys::turn_time_shift;
  record_.sequence = std::max(record_.sequence, now);
  erase_turn(owner, *turn);
  enter_ring(owner);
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

void backlog_orders::replace_head(const lane& owner, std::optional<age> before,
                                  std::optional<age> after) {
  if (after) index_.set(backlog_keys::lane_head{*after});
  if (before) index_.erase(backlog_keys::lane_head{*before});
  if (!backlog_keys::has_patience(owner.rank.placement)) return;
  if (after) index_.set(backlog_keys::patient_head{owner.rank, *after}, owner);
  if (before) index_.erase(backlog_keys::patient_head{owner.rank, *before});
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

void backlog_orders::enter_ring(const lane& owner) {
  const auto turn = ++record_.sequence;
  index_.set(backlog_keys::turn_of_lane{owner}, turn);
  index_.set(backlog_keys::ring{owner.rank, turn}, owner);
}

void backlog_orders::leave_ring(const lane& owner) {
  const backlog_keys::turn_of_lane key{owner};
  erase_turn(owner, index_.find(key).value_or(0));
  index_.erase(key);
}

void backlog_orders::erase_turn(const lane& owner, std::uint64_t turn) {
  if (!index_.try_erase(backlog_keys::ring{owner.rank, turn}))
    index_.erase(backlog_keys::parked_lane{{owner.tenant}, owner.rank});
}

}  // namespace scheduler
