#include "decisions/nodes/backlog_lanes.hpp"

#include <algorithm>
#include <utility>

#include "decisions/nodes/backlog_cutoffs.hpp"
#include "decisions/nodes/backlog_orders.hpp"
#include "decisions/nodes/backlog_placements.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/tenant_counts.hpp"

namespace scheduler {
namespace {

/// Bounds the search of a ring for the lanes of one group. The lanes that it passes are about to be
/// deleted, or are served by the other group.
constexpr std::size_t max_passed_lanes = 128;

}  // namespace

backlog_lanes::backlog_lanes(book& with, std::string job)
    : with_(with), job_(std::move(job)), index_(index_of_backlog(with, job_)) {}

std::vector<std::int32_t> backlog_lanes::priorities(backlog_keys::placement_id placement) {
  std::vector<std::int32_t> found;
  for (auto rank = most_priority; rank >= least_priority; --rank) {
    const auto next = index_.scan_from(backlog_keys::ring{{rank, placement}}, 1);
    if (next.empty() || next.front().key.rank.placement != placement) break;
    rank = next.front().key.rank.value;  // The priorities in between have no lanes.
    found.push_back(rank);
  }
  return found;
}

std::vector<lane_run> backlog_lanes::runs_of(const lane_group& group,
                                             const backlog_keys::lane& owner, std::size_t limit) {
  std::vector<lane_run> runs;
  limit = std::min(limit, room_of_tenant(with_, job_, owner.tenant));
  if (limit == 0) {
    limited_.push_back(owner);
    return runs;
  }
  const auto& trigger = trigger_of(with_, job_);
  if (trigger.backlog.due_lanes > 0 && backlog_orders{with_, job_}.is_due(owner)) {
    for (auto& [key, run] : index_.scan<backlog_keys::postponed>(limit, owner))
      if (key.due.time <= with_.elapsed()) runs.push_back({owner, key.due, std::move(run), true});
  }
  for (auto& [key, run] : index_.scan<backlog_keys::in_line>(limit - runs.size(), owner))
    runs.push_back({owner, key.since, std::move(run)});
  const auto ends_group = [&](const lane_run& run) {
    const bool is_late = run.since.time + group.patience <= with_.elapsed();
    return (group.patience > 0 && is_late != group.is_late) ||
           is_cut_off(trigger.deletion, owner.tenant, run.since.sequence);
  };
  runs.erase(std::ranges::find_if(runs, ends_group), runs.end());
  return runs;
}

std::vector<backlog_lanes::open_lane> backlog_lanes::first_lanes(const lane_group& group,
                                                                 backlog_keys::priority rank,
                                                                 std::size_t limit) {
  std::vector<open_lane> lanes;
  std::size_t passed = 0;
  for (backlog_keys::ring from{rank}; lanes.size() < limit && passed < max_passed_lanes;) {
    const auto page = index_.scan_from(from, limit - lanes.size());
    for (const auto& [key, owner] : page) {
      if (key.rank != rank) return lanes;
      from.turn = key.turn + 1;
      const auto limited = limited_.size();
      if (auto runs = runs_of(group, owner, 1); !runs.empty())
        lanes.push_back({key.turn, std::move(runs)});
      else if (limited_.size() == limited)
        ++passed;
    }
    if (page.empty()) return lanes;
  }
  if (lanes.empty() && group.is_late) add_oldest_lanes(group, rank, limit, lanes);
  return lanes;
}

void backlog_lanes::add_oldest_lanes(const lane_group& group, backlog_keys::priority rank,
                                     std::size_t limit, std::vector<open_lane>& lanes) {
  for (const auto& [key, owner] : index_.scan<backlog_keys::patient_head>(max_passed_lanes, rank)) {
    if (key.since.time + group.patience > with_.elapsed()) break;
    if (auto runs = runs_of(group, owner, 1); !runs.empty())
      lanes.push_back(
          {index_.find(backlog_keys::turn_of_lane{owner}).value_or(0), std::move(runs)});
  }
  std::ranges::sort(lanes, {}, &open_lane::turn);
  lanes.resize(std::min(lanes.size(), limit));
}

void backlog_lanes::read_further_runs(const lane_group& group, std::vector<open_lane>& lanes,
                                      std::size_t limit) {
  std::size_t depth = 1;
  const auto may_have_more = [&](const open_lane& lane) { return lane.runs.size() == depth; };
  for (auto total = lanes.size(); total < limit;) {
    const auto count = static_cast<std::size_t>(std::ranges::count_if(lanes, may_have_more));
    if (count == 0) return;
    const auto deeper = depth + (limit - total + count - 1) / count;
    for (auto& lane : lanes) {
      if (!may_have_more(lane)) continue;
      lane.runs = runs_of(group, lane.runs.front().owner, deeper);
      total += lane.runs.size() - depth;
    }
    depth = deeper;
  }
}

std::vector<lane_run> backlog_lanes::next_runs(const lane_group& group, std::int32_t priority,
                                               std::size_t limit) {
  if (trigger_of(with_, job_).backlog.is_being_held()) return {};
  auto lanes = first_lanes(group, {priority, group.placement}, limit);
  read_further_runs(group, lanes, limit);
  const auto now = with_.elapsed();
  std::vector<lane_run> runs;
  instant since = 0;  // It never decreases, so the ranks keep the order of the ring.
  for (std::uint32_t round = 1; !lanes.empty(); ++round) {
    for (auto& lane : lanes) {
      if (runs.size() == limit) return runs;
      auto& run = runs.emplace_back(std::move(lane.runs[round - 1]));
      const auto last_start = static_cast<instant>(lane.turn >> backlog_keys::turn_time_shift);
      since = round > 1 ? now : std::min(now, std::max({since, last_start, run.since.time}));
      run.waits = {since, round, lane.turn};
    }
    std::erase_if(lanes, [round](const open_lane& lane) { return lane.runs.size() == round; });
  }
  return runs;
}

std::optional<lane_run> backlog_lanes::next_run(const lane_group& group, std::int32_t priority) {
  auto runs = next_runs(group, priority, 1);
  if (runs.empty()) return std::nullopt;
  return std::move(runs.front());
}

std::vector<lane_run> backlog_lanes::all_heads() {
  std::vector<lane_run> heads;
  if (!trigger_of(with_, job_).backlog.has_line()) return heads;
  for (const auto placement : waiting_placements(with_, job_))
    for (const auto priority : priorities(placement))
      if (auto head = next_run({placement}, priority)) heads.push_back(std::move(*head));
  if (heads.empty()) require_lane();
  return heads;
}

std::optional<lane_run> backlog_lanes::choose_without_slot() {
  const auto heads = all_heads();
  park_limited_lanes();
  if (heads.empty()) return std::nullopt;
  std::vector<ranked_head> ranked;
  ranked.reserve(heads.size());
  for (const auto& head : heads) {
    const auto priority = head.owner.rank.value;
    const auto waited = with_.elapsed() - head.since.time;
    ranked.push_back({{},
                      importance_of(priority, waited, with_.common().growth),
                      head.since.time,
                      priority,
                      head.waits});
  }
  auto& overtook = trigger_of(with_, job_).backlog.overtook;
  const auto first = order_of_starts(ranked, overtook).front();
  overtook = first.overtakes.has_value();
  return heads[first.task];
}

std::optional<instant> backlog_lanes::next_end_of_patience(const lane_group& group,
                                                           std::int32_t priority) {
  const backlog_keys::priority rank{priority, group.placement};
  const auto first_patient = std::max<instant>(with_.elapsed() - group.patience + 1, 0);
  const auto next = index_.scan_from(backlog_keys::patient_head{rank, {first_patient}}, 1);
  if (next.empty() || next.front().key.rank != rank) return std::nullopt;
  return next.front().key.since.time + group.patience;
}

void backlog_lanes::park_limited_lanes() {
  for (const auto& owner : std::exchange(limited_, {}))
    park_lane(with_, job_, owner);
}

void backlog_lanes::require_lane() {
  if (!index_.first<backlog_keys::ring>() && !index_.first<backlog_keys::parked_lane>())
    refuse_unreadable(index_.path());
}

}  // namespace scheduler
