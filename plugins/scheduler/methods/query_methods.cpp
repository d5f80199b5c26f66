#include "methods/query_methods.hpp"

#include <ranges>
#include <string>
#include <vector>

#include <troupe/base/masked_url.hpp>

#include "codec/job_reader.hpp"
#include "codec/name_params.hpp"
#include "decisions/calls/backlog_position.hpp"
#include "decisions/calls/explaining.hpp"
#include "decisions/calls/logs.hpp"
#include "decisions/calls/overview.hpp"
#include "decisions/calls/results.hpp"
#include "decisions/calls/run_status.hpp"
#include "decisions/calls/task_list.hpp"
#include "decisions/sources/jobs.hpp"
#include "methods/codec/result_fields.hpp"

namespace scheduler {
namespace {

using calls = wire::Scheduler;
using troupe::sdk::bad_call;

}  // namespace

void serve_describe_run(call_context& in, calls::DescribeRunParams::Reader params,
                        calls::DescribeRunResults::Builder results) {
  const auto job = job_param(params);
  const auto run = params.getRun().size() > 0 ? run_param(params) : "";
  auto outcome = load_outcome(in.with, job, run);
  results.setText(text_of(outcome.text));
  if (!outcome.summary) return;
  outcome.summary->archived = !outcome.summary->in_backlog && in.with.run(job, run) == nullptr;
  put_fields(*outcome.summary, results.initSummary());
  const auto obstacles =
      std::ranges::to<std::vector<std::string>>(explain_ready_tasks(in.with, job, outcome));
  put_texts(results.initObstacles(list_size(obstacles)), obstacles);
  put_each(outcome.tasks, results.initTasks(list_size(outcome.tasks)));
  const auto status = status_of_run(in.with, job, outcome, in.call.who);
  results.setWaiting(text_of(status.waiting));
  if (const auto ahead =
          outcome.summary->in_backlog ? runs_ahead_of(in.with, job, run) : std::nullopt)
    results.setRunsAhead(static_cast<std::int32_t>(*ahead));
  results.setProgress(data_of(status.progress));
  results.setParameters(data_of(status.parameters));
}

void serve_describe_task(call_context& in, calls::DescribeTaskParams::Reader params,
                         calls::DescribeTaskResults::Builder results) {
  const auto name = task_param(params);
  auto details = details_of(in.with, name, in.call.who);
  if (params.getWithoutResult()) details.record.result.clear();
  require_whole_result(in.with, name, details.record);
  put_fields(details, results.initDetails());
}

void serve_describe_job(call_context& in, calls::DescribeJobParams::Reader params,
                        calls::DescribeJobResults::Builder results) {
  const auto details = describe_job(in.with, job_param(params), params.getRevision(), in.call.who);
  put_fields(details.status, results.initSummary());
  put(details.definition, results.initDefinition());
  if (const auto& url = details.definition.on_failure.webhook; !url.empty()) {
    results.getDefinition().getOnFailure().setWebhook(troupe::masked_url(url));
    results.setWebhookUrl(text_of(url));
  }
}

void serve_list_runs(call_context& in, calls::ListRunsParams::Reader params,
                     calls::ListRunsResults::Builder results) {
  run_query query;
  if (params.getJob().size() > 0) query.job = job_param(params);
  if (params.getState() != 255 && !read_enum(params.getState(), 4, query.state.emplace()))
    throw bad_call("this server does not know the run state; pass another, or 255 for all states");
  query.from = params.getFromMs();
  query.until = params.getUntilMs();
  query.limit = params.getLimit();
  query.after = string_of(params.getAfter());
  query.caller = in.call.who;
  query.skip_history = params.getSkipHistory();
  query.backlog = params.getBacklog();
  query.newest_first = params.getNewestFirst();
  if (params.getTenant().size() > 0 || params.getWithoutTenant())
    query.tenant = string_of(params.getTenant());
  if (query.tenant && (!query.backlog || query.tenant->empty() != params.getWithoutTenant()))
    throw bad_call("`tenant` and `without_tenant` need `backlog`; give only one of the two");
  if (query.tenant) check_tenant(*query.tenant);
  const auto page = list_runs(in.with, query);
  put_each(page.runs, results.initRuns(list_size(page.runs)));
  results.setNext(text_of(page.next));
}

void serve_list_jobs(call_context& in, calls::ListJobsParams::Reader params,
                     calls::ListJobsResults::Builder results) {
  const auto page = list_jobs(in.with, string_of(params.getAfter()), in.call.who,
                              string_of(params.getSearch()), params.getFailing());
  put_each(page.jobs, results.initJobs(list_size(page.jobs)));
  results.setNext(text_of(page.next));
  results.setAllPaused(page.all_paused);
  put_each(page.deleted_jobs, results.initDeletedJobs(list_size(page.deleted_jobs)));
}

void serve_list_workers(call_context& in, calls::ListWorkersParams::Reader params,
                        calls::ListWorkersResults::Builder results) {
  const auto page = list_workers(in.with, string_of(params.getAfter()), in.call.who);
  results.setComplete(page.is_complete);
  put_each(page.workers, results.initWorkers(list_size(page.workers)));
  put_each(page.invalid_workers, results.initInvalidWorkers(list_size(page.invalid_workers)));
  results.setNext(text_of(page.next));
}

void serve_list_waiting(call_context& in, calls::ListWaitingParams::Reader params,
                        calls::ListWaitingResults::Builder results) {
  const auto page = list_waiting(in.with, string_of(params.getAfter()), in.call.who);
  put_each(page.kinds, results.initKinds(list_size(page.kinds)));
  results.setNext(text_of(page.next));
}

void serve_list_pools(call_context& in, calls::ListPoolsParams::Reader params,
                      calls::ListPoolsResults::Builder results) {
  const auto page = list_pools(in.with, string_of(params.getAfter()), in.call.who);
  put_each(page.pools, results.initPools(list_size(page.pools)));
  results.setNext(text_of(page.next));
}

void serve_list_tasks(call_context& in, calls::ListTasksParams::Reader params,
                      calls::ListTasksResults::Builder results) {
  const auto page = list_tasks(in.with, {job_param(params), run_param(params)},
                               string_of(params.getAfter()), in.call.who);
  put_each(page.tasks, results.initTasks(list_size(page.tasks)));
  results.setNext(text_of(page.next));
}

void serve_read_results(call_context& in, calls::ReadResultsParams::Reader params,
                        calls::ReadResultsResults::Builder results) {
  constexpr unsigned max_runs = 1'000;
  if (params.getRuns().size() > max_runs)
    throw bad_call(troupe::formatted("`runs` may have at most {} runs; split the call", max_runs));
  if (params.getItems() && params.getRuns().size() != 1)
    throw bad_call("`items` needs exactly one name in `runs`; make one call for each run");
  if (params.getUpstream() && params.getTask().size() == 0)
    throw bad_call("`upstream` needs a `task`; name the task whose result you want");
  result_query query{.job = job_param(params),
                     .task = string_of(params.getTask()),
                     .items = params.getItems(),
                     .upstream = params.getUpstream(),
                     .offset = params.getOffset(),
                     .caller = in.call.who};
  for (const auto run : params.getRuns())
    query.runs.push_back(checked_run(run));
  if (!query.task.empty() && !query.runs.empty())
    checked_task({query.job, query.runs.front(), query.task});
  const auto page = read_results(in.with, query);
  put_each(page.outcomes, results.initOutcomes(list_size(page.outcomes)));
  results.setTotal(static_cast<std::uint32_t>(page.total));
}

void serve_read_log(call_context& in, calls::ReadLogParams::Reader params,
                    calls::ReadLogResults::Builder results) {
  constexpr std::size_t max_pages = 100, max_bytes = std::size_t{512} << 10U;
  const auto name = task_param(params);
  put_fields(read_log(in.with, name, params.getAttempt(), params.getOffset(), in.call.who),
             results.initPage());
  std::vector<log_page> pages;
  std::size_t bytes = 0;
  for (const auto task : params.getMoreTasks()) {
    if (pages.size() == max_pages || bytes >= max_bytes) break;
    const auto other = checked_task({name.job, name.run, string_of(task)});
    pages.push_back(read_log(in.with, other, 0, 0, in.call.who));
    bytes += pages.back().text.size();
  }
  put_each(pages, results.initMorePages(list_size(pages)));
}

}  // namespace scheduler
