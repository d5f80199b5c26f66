#include "decisions/archive/hang_notes.hpp"

#include <algorithm>
#include <set>

#include <troupe/base/text.hpp>

#include "core/runs/attempt.hpp"
#include "core/znodes/text.hpp"

namespace scheduler {
namespace {

void extend_note(attempt_record& attempt, const std::string& text) {
  attempt.note += (attempt.note.empty() ? "" : "; ") + text;
}

}  // namespace

void hang_notes::add(const task_name& name, task_state state,
                     std::vector<attempt_record>& attempts) {
  if (attempts.empty()) return;
  if (auto& last = attempts.back();
      state == task_state::assigned && state_of(last.worker).is_stalled)
    extend_note(last, troupe::formatted("the worker {} {}", last.worker, hang_problem({}, true)));
  std::set<std::string>
      noted;  // A worker names only the task, so its newest attempt gets the note.
  for (auto attempt = attempts.rbegin(); attempt != attempts.rend(); ++attempt) {
    if (!may_outlive(*attempt)) continue;
    if (std::ranges::count(state_of(attempt->worker).hung, entry_of(name)) == 0) continue;
    if (!noted.insert(attempt->worker).second) continue;
    extend_note(*attempt, "the handler is hung, and takes a slot of the worker " + attempt->worker);
  }
}

const hang_notes::worker_state& hang_notes::state_of(const std::string& worker) {
  constexpr std::size_t max_workers = 256;
  const auto [known, is_new] = workers_.try_emplace(worker);
  auto& state = known->second;
  if (!is_new || workers_.size() > max_workers) return state;
  const auto registration = with_.tree().node(with_.paths().worker(worker));
  if (!registration || with_.aside().has(with_.paths().inbox(worker))) return state;
  if (const auto record = read_worker(registration->data.view())) state.hung = record->hung;
  const auto* const holding = with_.holding(worker);
  state.is_stalled = holding != nullptr && holding->stalled_at != 0;
  return state;
}

}  // namespace scheduler
