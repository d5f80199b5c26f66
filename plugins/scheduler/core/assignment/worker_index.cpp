#include "core/assignment/worker_index.hpp"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include <troupe/base/check.hpp>

#include "core/assignment/fallback.hpp"
#include "core/assignment/spreading.hpp"
#include "core/runs/job_inputs.hpp"

namespace scheduler {
namespace {

worker_index::change change_between(const indexed_worker& before, const indexed_worker& after) {
  const bool same_jobs =
      before.jobs && after.jobs ? *before.jobs == *after.jobs : before.jobs == after.jobs;
  if (!same_jobs || before.labels != after.labels || before.kind != after.kind)
    return worker_index::change::offer;
  const auto room = [](const indexed_worker& worker) {
    return std::tie(worker.all_slots, worker.tasks, worker.load, worker.capacity, worker.used,
                    worker.apart, worker.spread, worker.turn);
  };
  return room(before) == room(after) ? worker_index::change::none : worker_index::change::room;
}

}  // namespace

bool worker_index::by_load::operator()(const open_worker* left, const open_worker* right) const {
  if ((left->slots == 0) != (right->slots == 0)) return right->slots == 0;
  if (left->load != right->load) return left->load < right->load;
  const auto left_share = dominant_share(*left), right_share = dominant_share(*right);
  return std::tie(left_share, left->turn, left->id) < std::tie(right_share, right->turn, right->id);
}

worker_index::change worker_index::update(const std::string& id,
                                          std::optional<indexed_worker> worker) {
  const auto known = workers_.find(id);
  if (known == workers_.end() && !worker) return change::none;
  auto result = change::offer;
  if (known != workers_.end()) {
    if (worker) result = change_between(known->second, *worker);
    if (result == change::none) return result;
    set_listed(known->second, false);
    workers_.erase(known);
  }
  if (worker) set_listed(workers_.emplace(id, std::move(*worker)).first->second, true);
  TROUPE_CHECK(all_.size() == workers_.size(), "the ranking has each worker once");
  return result;
}

void worker_index::set_listed(const indexed_worker& worker, bool listed) {
  const auto rank = [&](ranking& workers) {
    if (listed)
      workers.insert(&worker);
    else
      workers.erase(&worker);
  };
  rank(all_);
  if (can_execute(worker.kind, worker_kind::shell)) rank(shells_);
  if (can_execute(worker.kind, worker_kind::handler)) rank(handlers_);
  if (can_execute(worker.kind, worker_kind::handler) && !is_general_handler(worker))
    rank(specific_handlers_);
  for (const auto& label : worker.labels) {
    const auto entry = by_label_.try_emplace(label).first;
    rank(entry->second);
    if (entry->second.empty()) by_label_.erase(entry);
  }
  const auto count = [listed](std::size_t& total, std::size_t amount) {
    total = listed ? total + amount : total - amount;
  };
  count(totals_.workers, 1);
  count(totals_.slots, worker.all_slots);
  count(totals_.free_slots, worker.slots);
  if (worker.slots == 0) count(totals_.full, 1);
  if (worker.slots > 0 && worker.tasks == 0) count(totals_.idle, 1);
}

const open_worker* worker_index::find(const std::string& id) const {
  const auto found = workers_.find(id);
  return found == workers_.end() ? nullptr : &found->second;
}

obstacle worker_index::compare(const open_task& task, const open_worker& worker) {
  ++comparisons;
  return obstacle_to(task, worker);
}

const worker_index::ranking& worker_index::with_label(const std::string& label) const {
  static const ranking empty;
  const auto found = by_label_.find(label);
  return found == by_label_.end() ? empty : found->second;
}

const worker_index::ranking& worker_index::able_to_execute(worker_kind needed) const {
  if (needed == worker_kind::any) return all_;
  return needed == worker_kind::shell ? shells_ : handlers_;
}

const worker_index::ranking& worker_index::candidates_for(const open_task& task) const {
  const auto* rarest = &able_to_execute(task.needs->kind);
  for (const auto& label : task.needs->labels)
    if (const auto& workers = with_label(label); workers.size() < rarest->size()) rarest = &workers;
  return *rarest;
}

closest_worker worker_index::closest(const open_task& task, std::size_t enough_slots,
                                     std::set<const open_worker*>* fitting) {
  closest_worker best;
  const auto consider = [&](const open_worker& worker) {
    const auto reason = compare(task, worker);
    if (is_closer(reason, best.reason)) best = {reason, worker.id};
    if (reason != obstacle::none) return;
    best.free_slots += worker.slots;
    if (fitting != nullptr) fitting->insert(&worker);
  };
  const auto best_if_full = task.needs->apart.empty() ? obstacle::slots : obstacle::apart;
  for (const auto* worker : candidates_for(task)) {
    if (worker->slots == 0 && !is_closer(best_if_full, best.reason)) break;
    consider(*worker);
    if (best.free_slots >= enough_slots) break;
  }
  // The other workers lack the kind or a label, but may still give a more precise reason.
  auto best_of_others = obstacle::no_worker;
  if (const auto& able = able_to_execute(task.needs->kind);
      &able == &candidates_for(task) && able.size() < all_.size())
    best_of_others = kind_obstacle(task.needs->kind);
  for (const auto& label : task.needs->labels) {
    const bool is_feature = label.starts_with(feature_label_prefix);
    best_of_others = std::max(best_of_others, is_feature ? obstacle::feature : obstacle::label);
  }
  for (const auto* worker : all_) {
    if (!is_closer(best_of_others, best.reason)) break;
    consider(*worker);
  }
  return best;
}

void worker_index::add_fitting(const open_task& task, const ranking& workers, std::size_t count,
                               id_set& ids) {
  bool has_fallback = false;
  const auto add = [&](const ranking& walked, const ranking& required) {
    auto missing = count;
    for (const auto* worker : walked) {
      if (missing == 0 || worker->slots == 0) break;
      if (&walked != &required && !required.contains(worker)) continue;
      if (compare(task, *worker) != obstacle::none) continue;
      ids.insert(worker->id);
      if (is_general_handler(*worker)) has_fallback = true;
      --missing;
    }
  };
  add(workers, workers);
  if (!has_fallback) return;
  // The workers that go before a fallback may have a higher load.
  if (specific_handlers_.size() < workers.size())
    add(specific_handlers_, workers);
  else
    add(workers, specific_handlers_);
}

worker_index::zone_counts worker_index::tasks_by_zone(const open_task& task) const {
  zone_counts counts;
  const auto group = spread_group(std::string{task.job}, *task.needs);
  for (const auto* worker : all_)
    if (const auto held = worker->spread.find(group); held != worker->spread.end())
      counts[zone_of(*worker, task.needs->spread)] += held->second;
  return counts;
}

void worker_index::copy_zone_counts(const open_task& task, std::vector<open_worker>& some) const {
  auto counts = tasks_by_zone(task);
  const auto group = spread_group(std::string{task.job}, *task.needs);
  for (auto& worker : some)
    worker.spread[group] = std::exchange(counts[zone_of(worker, task.needs->spread)], 0);
}

void worker_index::add_emptiest_zones(const open_task& task, std::size_t count, id_set& ids) {
  auto counts = tasks_by_zone(task);
  // A zone's next worker is needed only after those before it have got a task each.
  std::multimap<std::int64_t, const open_worker*> best;
  for (const bool takes_fallbacks : {false, true}) {
    for (const auto* worker : candidates_for(task)) {
      if (is_general_handler(*worker) != takes_fallbacks) continue;
      if (compare(task, *worker) != obstacle::none) continue;
      best.emplace(counts[zone_of(*worker, task.needs->spread)]++, worker);
      if (best.size() > count) best.erase(std::prev(best.end()));
    }
  }
  for (const auto& [tasks, worker] : best)
    ids.insert(worker->id);
}

void worker_index::shortlist(const open_task& task, std::size_t count, id_set& ids) {
  const auto& needs = *task.needs;
  if (needs.costs.empty() && !needs.spread.empty()) return add_emptiest_zones(task, count, ids);
  std::multimap<std::int64_t, std::string> by_cost;
  for (const auto& [label, cost] : needs.costs)
    by_cost.emplace(cost, label);
  id_set best;
  std::int64_t last_cost = -1;
  for (const auto& [cost, label] : by_cost) {
    // Workers with the same cost take turns, so more of them count.
    constexpr std::size_t max_tied = 64;
    if (best.size() >= count + (std::exchange(last_cost, cost) == cost ? max_tied : 0)) break;
    if (const auto* named = find(label)) add_fitting(task, ranking{named}, 1, best);
    add_fitting(task, with_label(label), count, best);
  }
  if (best.size() < count) add_fitting(task, candidates_for(task), count, best);
  ids.merge(best);
}

void worker_index::fill(std::size_t size, id_set& ids) const {
  for (auto worker = all_.begin(); worker != all_.end() && ids.size() < size; ++worker)
    ids.insert((*worker)->id);
}

}  // namespace scheduler
