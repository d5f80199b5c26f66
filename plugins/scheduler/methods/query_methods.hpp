/// The handlers of the calls that describe and list jobs, runs, tasks, workers and pools.
#pragma once

#include <schemas/scheduler.capnp.h>

#include <troupe/sdk/typed_recipe.hpp>

#include "methods/call_context.hpp"

namespace scheduler {

void serve_describe_run(call_context& in, wire::Scheduler::DescribeRunParams::Reader params,
                        wire::Scheduler::DescribeRunResults::Builder results);
void serve_describe_task(call_context& in, wire::Scheduler::DescribeTaskParams::Reader params,
                         wire::Scheduler::DescribeTaskResults::Builder results);
void serve_describe_job(call_context& in, wire::Scheduler::DescribeJobParams::Reader params,
                        wire::Scheduler::DescribeJobResults::Builder results);
void serve_list_runs(call_context& in, wire::Scheduler::ListRunsParams::Reader params,
                     wire::Scheduler::ListRunsResults::Builder results);
void serve_list_jobs(call_context& in, wire::Scheduler::ListJobsParams::Reader params,
                     wire::Scheduler::ListJobsResults::Builder results);
void serve_list_workers(call_context& in, wire::Scheduler::ListWorkersParams::Reader params,
                        wire::Scheduler::ListWorkersResults::Builder results);
void serve_list_waiting(call_context& in, wire::Scheduler::ListWaitingParams::Reader params,
                        wire::Scheduler::ListWaitingResults::Builder results);
void serve_list_pools(call_context& in, wire::Scheduler::ListPoolsParams::Reader params,
                      wire::Scheduler::ListPoolsResults::Builder results);
void serve_read_results(call_context& in, wire::Scheduler::ReadResultsParams::Reader params,
                        wire::Scheduler::ReadResultsResults::Builder results);
void serve_list_tasks(call_context& in, wire::Scheduler::ListTasksParams::Reader params,
                      wire::Scheduler::ListTasksResults::Builder results);
void serve_read_log(call_context& in, wire::Scheduler::ReadLogParams::Reader params,
                    wire::Scheduler::ReadLogResults::Builder results);

}  // namespace scheduler
