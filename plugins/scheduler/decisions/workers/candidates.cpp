#include "decisions/workers/candidates.hpp"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <ranges>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/base/check.hpp>

#include "core/assignment/start_order.hpp"
#include "decisions/nodes/tenant_counts.hpp"
#include "decisions/runs/backlog_offers.hpp"
#include "decisions/workers/match_cache.hpp"
#include "decisions/workers/roster.hpp"

namespace scheduler {
namespace {

/// Counts the planned starts against their pools, and placeholders against the limits of their
/// jobs and tenants.
class start_room {
public:
  explicit start_room(book& with) : with_(with) {}

  bool has_room(const candidate& work) {
    return in_pool(work) > 0 && (!work.which->lanes || (in_job(work) > 0 && in_tenant(work) > 0));
  }
  bool is_tenant_full(const candidate& work) { return work.which->lanes && in_tenant(work) <= 0; }
  void take_room(const candidate& work) { add_room(work, -1); }
  void release_room(const candidate& work) { add_room(work, 1); }

private:
  void add_room(const candidate& work, std::int64_t count) {
    in_pool(work) += count;
    if (!work.which->lanes) return;
    in_job(work) += count;
    in_tenant(work) += count;
  }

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
  std::int64_t& in_tenant(const candidate& work) {
    const auto& job = work.of->what.job;
    const auto [room, is_new] = tenants_.try_emplace({job, work.which->tenant}, 0);
    if (is_new) {
      room->second = static_cast<std::int64_t>(
          std::min(room_of_tenant(with_, job, work.which->tenant), work.of->places));
    }
    return room->second;
  }

  book& with_;
  std::map<std::string_view, std::int64_t> pools_, jobs_;
  std::map<std::pair<std::string_view, std::string_view>, std::int64_t> tenants_;  ///< By job.
};

/// The work of one class and priority. The members point into one vector, so they keep its order.
struct class_line {
  std::set<const candidate*> placed, unplaced;

  [[nodiscard]] const candidate& last_placed() const { return **placed.rbegin(); }

  /// Returns null if no unplaced member has room.
  [[nodiscard]] const candidate* next(start_room& room) const {
    const auto found =
        std::ranges::find_if(unplaced, [&](const candidate* work) { return room.has_room(*work); });
    return found == unplaced.end() ? nullptr : *found;
  }
};

/// Changes which line has each planned slot.
class slot_exchange {
public:
  slot_exchange(book& with, const std::vector<candidate>& all, start_plan& plan)
      : plan_(plan), period_(with.common().growth.period), room_(with),
        occupied_(workers_with(plan.tasks, plan.workers, plan.given)), owners_(plan.chosen.size()) {
    for (const auto& work : all)
      line_of(work).unplaced.insert(&work);
    for (std::size_t slot = 0; slot < owners_.size(); ++slot) {
      if (!plan.given[slot]) continue;
      const auto& members = line_of(plan.chosen[slot]).unplaced;
      const auto member = std::ranges::find(members, plan.chosen[slot].which, &candidate::which);
      TROUPE_CHECK(member != members.end(), "the plan has each candidate at most once");
      give_slot(slot, **member);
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

  void give_slot(std::size_t slot, const candidate& work) {
    auto& line = line_of(work);
    line.placed.insert(line.unplaced.extract(&work));
    owners_[slot] = &line;
    room_.take_room(work);
  }

  /// The line's last member leaves the slot, or the last one of a tenant at its limit, whose place
  /// cheaper work may need.
  bool exchange(std::size_t slot) {
    auto& owner = *owners_[slot];
    const auto& last = owner.last_placed();
    auto& worker = occupied_[plan_.given[slot].value()];
    const auto cost = cost_on(last.of->what.needs, worker);
    if (cost == 0) return false;
    take(task_of_kind(last.of->what), worker);
    std::set<std::string_view> tenants;
    for (const auto* const planned : std::views::reverse(owner.placed)) {
      if (planned != &last && !room_.is_tenant_full(*planned)) continue;
      if (!tenants.insert(planned->which->tenant).second) continue;
      room_.release_room(*planned);
      if (const auto* const cheaper = cheapest_work(*planned, worker, cost)) {
        owner.unplaced.insert(owner.placed.extract(planned));
        give_slot(slot, *cheaper);
        put(task_of_kind(cheaper->of->what), worker);
        return true;
      }
      room_.take_room(*planned);
    }
    put(task_of_kind(last.of->what), worker);
    return false;
  }

  /// Returns null if no other work may have the slot for less than `cost`.
  const candidate* cheapest_work(const candidate& planned, const open_worker& worker,
                                 std::int64_t cost) {
    const candidate* best = nullptr;
    for (const auto& [kind, line] : lines_[planned.which->priority]) {
      const auto price = cost_on(kind->what.needs, worker);
      if (price > cost || (price == cost && best == nullptr)) continue;
      const auto* const next = line.next(room_);
      if (next == nullptr || obstacle_to(task_of_kind(kind->what), worker) != obstacle::none)
        continue;
      const auto& waits = next->which->waits;
      if (period_ > 0 && planned.which->waits.since + period_ <= waits.since) continue;
      if (price == cost && best->which->waits <= waits) continue;
      best = next;
      cost = price;
    }
    return best;
  }

  /// A slot keeps its importance, and the task that its priority overtakes.
  void rewrite_plan() {
    start_plan result{{}, {}, {}, std::move(plan_.workers)};
    for (std::size_t slot = 0; slot < owners_.size(); ++slot) {
      if (owners_[slot] == nullptr) continue;
      auto& members = owners_[slot]->placed;
      const auto& member = *members.extract(members.begin()).value();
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

void list_heads(book& with, waiting_class& which, std::size_t limit, std::size_t free_slots,
                std::size_t all_free_slots) {
  const auto& job = which.what.job;
  const auto& known = with.definition(job, with.job(job)->revision);
  const bool needs_all = free_slots >= limit || !with.aside().scopes().empty() || known.uses_near;
  const auto runs =
      std::min(limit, known.job.overlap.tenant_limit > 0 ? all_free_slots : free_slots);
  list_first(with, which, needs_all ? limit : free_slots);
  std::erase_if(which.first, [&](const auto& head) {
    return with.aside().has_run(with.paths(), head.name.job, head.name.run);
  });
  on_behalf_of(with.paths().job(job), [&] { list_offered_runs(with, which, runs); });
}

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

bool drop_work_without_slot(book& with, std::vector<candidate>& open, const start_plan& plan,
                            std::size_t free_slots) {
  start_room planned{with}, used{with};
  std::set<const waiting_class*> crowded;
  const auto has_no_slot = [&](const candidate& work) { return crowded.contains(work.of); };
  std::vector<candidate> kept;
  std::size_t next = 0;
  for (auto work = open.begin(); work != open.end() && kept.size() < free_slots; ++work) {
    if (next < plan.chosen.size() && plan.chosen[next].which == work->which) {
      planned.take_room(*work);
      if (plan.given[next++]) {
        used.take_room(*work);
        kept.push_back(*work);
      } else {
        crowded.insert(work->of);
      }
    } else if (!crowded.empty() && !has_no_slot(*work) && !planned.has_room(*work) &&
               used.has_room(*work)) {
      std::remove_copy_if(work, open.end(), std::back_inserter(kept), has_no_slot);
      open = std::move(kept);
      return true;
    }
  }
  return false;
}

bool prefer_cheaper_work(book& with, const std::vector<candidate>& all, start_plan& plan) {
  const auto has_costs = [](const open_task& task) { return !task.needs->costs.empty(); };
  return std::ranges::any_of(plan.tasks, has_costs) && slot_exchange{with, all, plan}.run();
}

std::vector<std::size_t> order_of_handing_out(const std::vector<candidate>& chosen,
                                              std::size_t count) {
  std::vector<std::size_t> order;
  order.reserve(count);
  for (const bool is_behind : {false, true})
    for (std::size_t i = 0; i < count; ++i)
      if (chosen[i].of->is_behind_late_runs == is_behind) order.push_back(i);
  return order;
}

}  // namespace scheduler
