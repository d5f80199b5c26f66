#include "decisions/nodes/backlog_cutoffs.hpp"

#include <algorithm>

#include "decisions/nodes/job_state.hpp"

namespace scheduler {
namespace {

template <class Cutoffs>
auto find_cutoff(Cutoffs& cutoffs, const std::string& tenant, std::uint64_t sequence) {
  return std::ranges::find_if(cutoffs, [&](const backlog_cutoff& cutoff) {
    return sequence <= cutoff.sequence && (!cutoff.tenant || cutoff.tenant == tenant);
  });
}

}  // namespace

bool is_cut_off(const backlog_deletion& deletion, const std::string& tenant,
                std::uint64_t sequence) {
  return find_cutoff(deletion.cutoffs, tenant, sequence) != deletion.cutoffs.end();
}

bool is_cut_off(book& with, const std::string& job, const backlog_run& run) {
  const auto* trigger = with.trigger(job);
  return trigger != nullptr && is_cut_off(trigger->deletion, run.inputs.tenant, run.sequence);
}

bool is_cut_off(book& with, const std::string& job, const run_record& run) {
  const auto* trigger = run.is_postponed() ? with.trigger(job) : nullptr;
  return trigger != nullptr && is_cut_off(trigger->deletion, run.tenant, run.postponed.sequence);
}

void count_against_cutoff(book& with, const std::string& job, const std::string& tenant,
                          std::uint64_t sequence) {
  auto& deletion = trigger_of(with, job).deletion;
  const auto cutoff = find_cutoff(deletion.cutoffs, tenant, sequence);
  if (cutoff == deletion.cutoffs.end()) return;
  if (cutoff->runs == 0) refuse_unreadable(with.paths().trigger(job));
  if (--cutoff->runs == 0) deletion.cutoffs.erase(cutoff);
  if (deletion.cutoffs.empty()) deletion = {};
}

std::uint32_t runs_cut_off(const trigger_record& trigger) {
  std::uint32_t runs = 0;
  for (const auto& cutoff : trigger.deletion.cutoffs)
    runs += cutoff.runs;
  return std::min(runs, trigger.backlog.total());
}

}  // namespace scheduler
