/// The handlers of the methods that workers call, and of `drain_worker`.
#pragma once

#include <schemas/scheduler.capnp.h>

#include <troupe/sdk/typed_recipe.hpp>

#include "methods/call_context.hpp"

namespace scheduler {

void serve_register(call_context& in, wire::Scheduler::RegisterParams::Reader params,
                    wire::Scheduler::RegisterResults::Builder results);
void serve_poll(call_context& in, wire::Scheduler::PollParams::Reader params,
                wire::Scheduler::PollResults::Builder results);
void serve_report(call_context& in, wire::Scheduler::ReportParams::Reader params,
                  wire::Scheduler::ReportResults::Builder results);
void serve_append_logs(call_context& in, wire::Scheduler::AppendLogsParams::Reader params,
                       wire::Scheduler::AppendLogsResults::Builder results);

void serve_drain_worker(call_context& in, wire::Scheduler::DrainWorkerParams::Reader params,
                        wire::Scheduler::DrainWorkerResults::Builder results);

}  // namespace scheduler
