#include "decisions/workers/candidates.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "core/assignment/start_order.hpp"
#include "decisions/workers/match_cache.hpp"
#include "decisions/workers/roster.hpp"

namespace scheduler {
namespace {

/// Counts the planned starts against their pools, and placeholders against their jobs' places.
class start_room {
public:
  explicit start_room(book& with) : with_(with) {}

  bool has_room(const candidate& work) {
    return in_pool(work) > 0 && (!work.which->lanes || in_job(work) > 0);
  }
  void take_room(const candidate& work) {
    --in_pool(work);
    if (work.which->lanes) --in_job(work);
  }
  void release_room(const candidate& work) {
    ++in_pool(work);
    if (work.which->lanes) ++in_job(work);
  }

private:
  std::int64_t& in_pool(const candidate& work) {
    const auto& pool = work.of->what.needs.pool;
    const auto [room, is_new] = pools_.try_emplace(pool, 0);
    if (is_new) room->second = static_cast<std::int64_t>(room_in_pool(with_, pool, no_limit));
    return room->second;
  }
  std::int64_t& in_job(const candidate& work) {
    const auto places = static_cast<std::int64_t>(work.of->places);
    return jobs_.try_emplace(work.of->what.job, places).first->second;
  }

  book& with_;
  std::map<std::string_view, std::int64_t> pools_, jobs_;
};

/// The work of one class and priority, in its order. The first `placed` have slots.
struct class_line {
  std::vector<const candidate*> members;
  std::size_t placed = 0;

  [[nodiscard]] const candidate& last_placed() const { return *members[placed - 1]; }
  [[nodiscard]] const candidate& first_unplaced() const { return *members[placed]; }
};

/// Changes which line has each planned slot.
class slot_exchange {
public:
  slot_exchange(book& with, const std::vector<candidate>& all, start_plan& plan)
      : plan_(plan), period_(with.common().growth.period), room_(with),
        occupied_(workers_with(plan.tasks, plan.workers, plan.given)), owners_(plan.chosen.size()) {
    for (const auto& work : all)
      line_of(work).members.push_back(&work);
    for (std::size_t slot = 0; slot < owners_.size(); ++slot) {
      if (!plan.given[slot]) continue;
      auto& line = line_of(plan.chosen[slot]);
      owners_[slot] = &line;
      ++line.placed;
      room_.take_room(line.last_placed());
    }
  }

  bool run() {
    bool has_changed = false;
    for (std::size_t slot = 0; slot < owners_.size(); ++slot)
      if (owners_[slot] != nullptr && exchange(slot)) has_changed = true;
    if (has_changed) rewrite_plan();
    return has_changed;
  }

private:
  class_line& line_of(const candidate& work) { return lines_[work.which->priority][work.of]; }

  bool exchange(std::size_t slot) {
    auto& owner = *owners_[slot];
    const auto& planned = owner.last_placed();
    auto& worker = occupied_[plan_.given[slot].value()];
    const auto cost = cost_on(planned.of->what.needs, worker);
    if (cost == 0) return false;
    take(task_of_kind(planned.of->what), worker);
    room_.release_room(planned);
    auto* const cheaper = cheapest_line(planned, worker, cost);
    --owner.placed;
    auto& winner = cheaper != nullptr ? *cheaper : owner;
    ++winner.placed;
    owners_[slot] = &winner;
    put(task_of_kind(winner.last_placed().of->what), worker);
    room_.take_room(winner.last_placed());
    return cheaper != nullptr;
  }

  /// Returns null if no other work may have the slot for less than `cost`.
  class_line* cheapest_line(const candidate& planned, const open_worker& worker,
                            std::int64_t cost) {
    class_line* best = nullptr;
    for (auto& [kind, line] : lines_[planned.which->priority]) {
      if (line.placed == line.members.size()) continue;
      const auto& next = line.first_unplaced();
      if (period_ > 0 && planned.which->waits.since + period_ <= next.which->waits.since) continue;
      const auto price = cost_on(kind->what.needs, worker);
      const bool is_better =
          price < cost || (price == cost && best != nullptr &&
                           next.which->waits < best->first_unplaced().which->waits);
      if (!is_better || !room_.has_room(next) ||
          obstacle_to(task_of_kind(kind->what), worker) != obstacle::none)
        continue;
      best = &line;
      cost = price;
    }
    return best;
  }

  /// A slot keeps its importance, and the task that its priority overtakes.
  void rewrite_plan() {
    start_plan result{{}, {}, {}, std::move(plan_.workers)};
    std::map<const class_line*, std::size_t> next;
    for (std::size_t slot = 0; slot < owners_.size(); ++slot) {
      if (owners_[slot] == nullptr) continue;
      const auto& member = *owners_[slot]->members[next[owners_[slot]]++];
      auto& work = result.chosen.emplace_back(plan_.chosen[slot]);
      work.of = member.of;
      work.which = member.which;
      result.tasks.push_back(task_of_kind(work.of->what, work.matters));
      result.given.push_back(plan_.given[slot]);
    }
    plan_ = std::move(result);
  }

  start_plan& plan_;
  duration period_;
  start_room room_;
  std::vector<open_worker> occupied_;
  std::vector<class_line*> owners_;  ///< Null for chosen work without a slot.
  /// By priority and class. The classes are in one vector, so their order is that of their paths.
  std::map<std::int32_t, std::map<const waiting_class*, class_line>> lines_;
};

}  // namespace

std::vector<candidate> candidates_of(book& with, const std::vector<waiting_class>& classes) {
  std::vector<candidate> listed;
  std::vector<ranked_head> ranks;
  for (const auto& kind : classes) {
    for (const auto& work : kind.first) {
      const auto matters =
          importance_of(work.priority, with.elapsed() - work.since, with.common().growth);
      listed.push_back({&kind, &work, matters});
      ranks.push_back({{}, matters, work.since, work.priority, work.waits});
    }
  }
  const bool follows_overtaking =
      std::ranges::any_of(classes, [](const auto& kind) { return kind.what.is_overtaken; });
  std::vector<candidate> ordered;
  ordered.reserve(listed.size());
  for (const auto& start : order_of_starts(ranks, follows_overtaking)) {
    auto& work = ordered.emplace_back(listed[start.task]);
    work.matters = start.matters;
    if (!start.overtakes) continue;
    work.overtakes = listed[*start.overtakes].which;
    work.overtaken_class = listed[*start.overtakes].of;
  }
  return ordered;
}

std::vector<candidate> first_with_room(book& with, const std::vector<candidate>& all,
                                       std::size_t limit, std::size_t starts) {
  start_room room{with};
  std::vector<candidate> chosen;
  for (std::size_t i = 0; i < std::min(all.size(), starts) && chosen.size() < limit; ++i) {
    if (!room.has_room(all[i])) continue;
    room.take_room(all[i]);
    chosen.push_back(all[i]);
  }
  return chosen;
}

bool prefer_cheaper_work(book& with, const std::vector<candidate>& all, start_plan& plan) {
  const auto has_costs = [](const open_task& task) { return !task.needs->costs.empty(); };
  return std::ranges::any_of(plan.tasks, has_costs) && slot_exchange{with, all, plan}.run();
}

}  // namespace scheduler
