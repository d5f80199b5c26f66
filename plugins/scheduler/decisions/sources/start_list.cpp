#include "decisions/sources/start_list.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>

#include "decisions/nodes/job_state.hpp"

namespace scheduler {
namespace {

/// A created task costs so many units of `work_kind::listed_start`. Its run costs one more.
constexpr std::size_t units_per_created_task = 7;
/// This limit covers index chunks and copies of the job's own parameters. Each further tenant
/// changes several chunks.
constexpr std::size_t max_bytes_beside_list = 512 << 10;

bool may_start_further_run(book& with, const std::string& job, std::size_t listed_bytes) {
  const auto tasks = tasks_at_first(newest_definition(with, job));
  const auto& budget = with.budget;
  return budget.allows(work_kind::listed_start) && budget.allows(work_kind::run_task, tasks) &&
         budget.bytes() < listed_bytes + max_bytes_beside_list;
}

}  // namespace

std::vector<run_reply> request_runs(book& with, std::span<const run_request> requests,
                                    list_attempt& attempt) {
  TROUPE_CHECK(attempt.max_runs() > 0, "an attempt has at least one run");
  std::vector<run_reply> replies;
  manual_offers offers;
  std::size_t listed_bytes = 0;
  for (const auto& request : requests.first(std::min(requests.size(), attempt.max_runs()))) {
    if (!replies.empty() && !may_start_further_run(with, request.job, listed_bytes)) break;
    listed_bytes += request.inputs.parameters.size();
    attempt.begin_run(replies.size());
    const auto tasks_before = with.budget.spent(work_kind::run_task);
    replies.push_back(request_run(with, request, offers));
    const auto tasks = with.budget.spent(work_kind::run_task) - tasks_before;
    with.budget.spend(work_kind::listed_start, 1 + units_per_created_task * tasks);
  }
  attempt.end_list(replies.size());
  return replies;
}

std::vector<run_reply> recall_starts(book& with, std::span<const run_request> requests) {
  std::vector<run_reply> replies;
  for (const auto& request : requests) {
    auto reply = recall_start(with, request);
    if (!reply) break;
    replies.push_back(std::move(*reply));
  }
  // The call may have stopped before another start's runs, which `now` has yet to release.
  const bool may_release = !replies.empty() && (requests[0].now || requests[0].from_task);
  while (may_release && replies.size() > 1 && !replies.back().begun)
    replies.pop_back();
  return replies;
}

}  // namespace scheduler
