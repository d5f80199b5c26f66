#include "decisions/workers/match_cache.hpp"

#include <algorithm>
#include <iterator>
#include <limits>
#include <ranges>
#include <tuple>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/znode_path.hpp>

namespace scheduler {

std::optional<known_queue> queue_of(const waiting_class& kind) {
  known_queue queue;
  const waiting_class::one* head = nullptr;
  for (const auto& work : kind.first) {
    if (head == nullptr || head->priority != work.priority || head->lanes != work.lanes) {
      head = &work;
      queue.heads.push_back({work.priority, work.since, work.waits});
    }
    if (work.since < head->since || work.waits < head->waits) return std::nullopt;
  }
  return queue;
}

std::set<std::string_view> cheaper_kinds(const std::vector<const cached_kind*>& kinds,
                                         const open_worker& worker, std::int32_t priority,
                                         std::int64_t cost, std::size_t count) {
  std::vector<std::tuple<std::int64_t, wait_rank, std::string_view>> found;
  for (const auto* kind : kinds) {
    const auto price = cost_on(kind->record.needs, worker);
    if (price >= cost || obstacle_to(task_of_kind(kind->record), worker) != obstacle::none)
      continue;
    for (const auto& head : kind->queue.value().heads)
      if (head.priority == priority) found.emplace_back(price, head.waits, kind->name);
  }
  std::ranges::sort(found);
  std::set<std::string_view> names;
  for (const auto& entry : std::views::take(found, static_cast<std::ptrdiff_t>(count)))
    names.insert(std::get<std::string_view>(entry));
  return names;
}

std::uint64_t match_cache::begin_batch(book& with, change_set changes, std::uint64_t confirmed) {
  TROUPE_CHECK(confirmed <= batches_, "a confirmed batch has used this cache");
  if (confirmed != batches_) changes.add(std::move(numbered_read_ ? *numbered_read_ : last_read_));
  numbered_read_.reset();
  if (batches_++ == 0) changes.everything = true;
  take_changes(with, std::move(changes));
  return batches_;
}

void match_cache::begin_unnumbered_batch(book& with, change_set changes) {
  TROUPE_CHECK(batches_ > 0, "the first batch has a number");
  if (!numbered_read_) numbered_read_ = std::move(last_read_);
  take_changes(with, std::move(changes));
}

void match_cache::take_changes(book& with, change_set changes) {
  changes.add(std::exchange(*with.common().touched, {}));
  note_quarantines(with, changes);
  last_read_ = {.everything = changes.everything};
  workers_.comparisons = 0;
  if (changes.everything) list_everything(with, changes);
  next_round_.merge(changes.workers);
  queue_kinds(changes);
}

void match_cache::note_quarantines(book& with, change_set& changes) {
  const auto& scopes = with.aside().scopes();
  std::vector<std::string> changed;
  std::ranges::set_symmetric_difference(quarantined_, scopes, std::back_inserter(changed));
  for (const auto& scope : changed) {
    const std::string name{troupe::base_name(scope)};
    if (scope == with.paths().inbox(name)) changes.workers.insert(name);
    if (scope == with.paths().job(name)) changes.jobs.insert(name);
    if (scope == with.paths().pool(name)) changes.everything = true;
    if (troupe::parent_path(scope) == with.paths().folder("ready")) changes.kinds.insert(name);
  }
  if (!changed.empty()) quarantined_ = scopes;
}

void match_cache::list_everything(book& with, change_set& changes) {
  workers_.fill(std::numeric_limits<std::size_t>::max(), changes.workers);
  for (const auto& [name, kind] : kinds_)
    changes.kinds.insert(name);
  for (auto& id : with.tree().children(with.paths().folder("workers")))
    changes.workers.insert(std::move(id));
  for (auto& name : with.tree().children(with.paths().folder("ready")))
    changes.kinds.insert(std::move(name));
}

auto match_cache::kinds_of_job(const std::string& job) {
  // The names begin with the job's name and a dot, which is the character before the slash.
  return std::pair{kinds_.lower_bound(job + "."), kinds_.lower_bound(job + "/")};
}

void match_cache::queue_kinds(const change_set& changes) {
  const auto queue_anew = [this](cached_kind& kind) {
    kind.queue.reset();
    queue_.emplace(kind.turn, &kind);
  };
  for (const auto& name : changes.kinds)
    queue_anew(kinds_.try_emplace(name, cached_kind{name, ++turns_}).first->second);
  for (const auto& job : changes.jobs)
    for (auto [kind, end] = kinds_of_job(job); kind != end; ++kind)
      queue_anew(kind->second);
  for (const auto& job : changes.queues)
    for (auto [kind, end] = kinds_of_job(job); kind != end; ++kind)
      kind->second.queue.reset();
  if (changes.pools.empty()) return;
  for (const auto& [turn, kind] : by_state_[kind_state::pool_full])
    if (changes.pools.contains(kind->verdict.full_pool)) queue_.emplace(turn, kind);
}

bool match_cache::read_changed_workers(book& with, std::size_t limit) {
  if (this_round_.empty()) this_round_.swap(next_round_);
  for (; limit > 0 && !this_round_.empty() && !is_exhausted(); --limit)
    refresh_worker(with, this_round_.extract(this_round_.begin()).value());
  return this_round_.empty();
}

bool match_cache::verify_worker(book& with, const std::string& id) {
  return !last_read_.workers.contains(id) && refresh_worker(with, id);
}

bool match_cache::refresh_worker(book& with, const std::string& id) {
  last_read_.workers.insert(id);  // First, because reading may refuse the decision.
  const auto change = workers_.update(id, available_worker(with, id));
  if (change == worker_index::change::none) return false;
  if (change == worker_index::change::offer) queue_affected(kind_state::unmatched, id);
  for (const auto state : {kind_state::crowded, kind_state::pool_full, kind_state::fitting})
    queue_affected(state, id);
  return true;
}

/// A verdict holds until its closest worker gives another reason, or another worker comes closer.
void match_cache::queue_affected(kind_state state, const std::string& worker_id) {
  const auto* const worker = workers_.find(worker_id);
  for (const auto& [turn, kind] : by_state_[state]) {
    const auto& closest = kind->verdict.closest;
    const bool was_closest = closest.id == worker_id;
    if (!was_closest && closest.reason == obstacle::none) continue;
    const auto reason = worker != nullptr ? workers_.compare(task_of_kind(kind->record), *worker)
                                          : obstacle::no_worker;
    if (was_closest ? reason != closest.reason : is_closer(reason, closest.reason))
      queue_.emplace(turn, kind);
  }
}

void match_cache::queue_fitting_kinds() {
  const auto& fitting = by_state_[kind_state::fitting];
  queue_.insert(fitting.begin(), fitting.end());
}

std::vector<const cached_kind*> match_cache::queued_kinds(std::size_t limit) const {
  std::vector<const cached_kind*> kinds;
  for (auto kind = queue_.begin(); kind != queue_.end() && kinds.size() < limit; ++kind)
    kinds.push_back(kind->second);
  return kinds;
}

void match_cache::unlist(const cached_kind& kind) {
  const auto removed = queue_.erase(kind.turn);
  TROUPE_CHECK(removed == 1, "only a queued kind is examined");
  by_state_[kind.verdict.state].erase(kind.turn);
}

void match_cache::record(const std::string& name, const class_record& kind, kind_verdict verdict,
                         bool queued) {
  last_read_.kinds.insert(name);
  auto& cached = kinds_.at(name);
  unlist(cached);
  if (verdict.state == kind_state::inactive) cached.queue.reset();
  cached.record = kind;
  cached.verdict = std::move(verdict);
  if (queued) {
    cached.turn = ++turns_;
    queue_.emplace(cached.turn, &cached);
  }
  by_state_[cached.verdict.state].emplace(cached.turn, &cached);
}

void match_cache::keep_waiting(const cached_kind& kind, kind_verdict verdict, bool ends_turn) {
  TROUPE_CHECK(kind.queue && verdict.state != kind_state::fitting,
               "only an unchanged kind waits without being read");
  // The other verdicts rest on the workers alone, which `last_read_` already has.
  if (verdict.state == kind_state::pool_full) last_read_.kinds.insert(kind.name);
  unlist(kind);
  auto& cached = kinds_.at(kind.name);
  cached.verdict = std::move(verdict);
  if (ends_turn) cached.turn = ++turns_;
  by_state_[cached.verdict.state].emplace(cached.turn, &cached);
}

void match_cache::set_queue(const std::string& name, std::optional<known_queue> queue) {
  kinds_.at(name).queue = std::move(queue);
}

void match_cache::forget(const std::string& name) {
  last_read_.kinds.insert(name);
  const auto kind = kinds_.find(name);
  unlist(kind->second);
  kinds_.erase(kind);
}

bool match_cache::has_work() const noexcept {
  return !(queue_.empty() && this_round_.empty() && next_round_.empty());
}

}  // namespace scheduler
