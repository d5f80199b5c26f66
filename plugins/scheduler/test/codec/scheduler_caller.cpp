#include "scheduler_caller.hpp"

#include <stdexcept>

#include <troupe/sdk/recipe_codec.hpp>

#include "codec/capnp_bytes.hpp"
#include "codec/job_reader.hpp"
#include "schemas/scheduler.capnp.h"

namespace scheduler_tests {

using api = scheduler::wire::Scheduler;

namespace {

void put_inputs(const scheduler::run_request& request, auto to) {
  to.setKey(request.inputs.key);
  to.setPriority(request.inputs.priority);
  to.setTenant(request.inputs.tenant);
  to.setDelayMs(request.delay);
}

}  // namespace

std::uint64_t scheduler_caller::send(std::uint32_t server, std::uint16_t method,
                                     troupe::blob params, troupe::session_id session) {
  return host_.begin(server,
                     {"/tasks", {capnp::typeId<api>(), method, ""}, std::move(params), session});
}

const troupe::blob& scheduler_caller::results_of(std::uint64_t call) const {
  const auto* const answer = host_.find(call);
  if (answer == nullptr) throw std::logic_error{"call " + std::to_string(call) + " has no answer"};
  return answer->results;
}

std::uint64_t scheduler_caller::define(std::uint32_t server, const scheduler::job_definition& job) {
  return send(server, 0, scheduler::encoded<api::DefineJobParams>([&](auto root) {
                scheduler::put(job, root.initJob());
              }));
}

std::uint64_t scheduler_caller::start(std::uint32_t server, const std::string& job,
                                      const std::string& key) {
  return submit(server, {job, {key}});
}

std::uint64_t scheduler_caller::submit(std::uint32_t server,
                                       const scheduler::run_request& request) {
  return send(server, 1, scheduler::encoded<api::StartRunParams>([&](auto root) {
                root.setJob(request.job);
                put_inputs(request, root);
              }));
}

std::uint64_t scheduler_caller::start_as(std::uint32_t server, const call_origin& origin,
                                         const std::string& key) {
  auto params = scheduler::encoded<api::StartRunParams>([&](auto root) {
    root.initCall().setRequestId(origin.native_id + origin.http_id);
    root.setJob("j");
    root.setKey(key);
  });
  return host_.begin(server, {.mount = "/tasks",
                              .method = {capnp::typeId<api>(), 1, ""},
                              .params = std::move(params),
                              .session = origin.session,
                              .request_id = origin.http_id});
}

std::uint64_t scheduler_caller::start_list(std::uint32_t server, const list_params& params) {
  const auto& origin = params.origin;
  auto bytes = scheduler::encoded<api::StartRunsParams>([&](auto root) {
    root.initCall().setRequestId(origin.native_id + origin.http_id);
    root.setJob("j");
    auto runs = root.initRuns(static_cast<unsigned>(params.requests.size()));
    for (unsigned i = 0; i < runs.size(); ++i)
      put_inputs(params.requests[i], runs[i]);
  });
  return host_.begin(server, {.mount = "/tasks",
                              .method = {capnp::typeId<api>(), 25, ""},
                              .params = std::move(bytes),
                              .session = origin.session,
                              .who = params.caller,
                              .request_id = origin.http_id});
}

std::vector<bool> scheduler_caller::started_of(const troupe::blob& results) {
  return troupe::sdk::read_params<api::StartRunsResults>(results, [](auto root) {
    std::vector<bool> started;
    for (const bool is_new : root.getStarted())
      started.push_back(is_new);
    return started;
  });
}

bool scheduler_caller::has_started(const troupe::blob& results) {
  return troupe::sdk::read_params<api::StartRunResults>(results,
                                                        [](auto root) { return root.getBegun(); });
}

std::uint64_t scheduler_caller::enlist(std::uint32_t server, troupe::session_id session,
                                       const std::string& worker, const std::string& record) {
  return send(server, 6, scheduler::encoded<api::RegisterParams>([&](auto root) {
                root.setWorker(worker);
                root.setRecord(record);
              }),
              session);
}

std::uint64_t scheduler_caller::poll(std::uint32_t server, troupe::session_id session,
                                     const std::string& worker, std::int64_t timeout_ms) {
  return send(server, 7, scheduler::encoded<api::PollParams>([&](auto root) {
                root.setWorker(worker);
                root.initCall().setTimeoutMs(timeout_ms);
              }),
              session);
}

std::uint64_t scheduler_caller::report(std::uint32_t server, troupe::session_id session,
                                       const std::string& worker, const std::string& name,
                                       const std::string& text, std::uint32_t start_next) {
  return send(server, 8, scheduler::encoded<api::ReportParams>([&](auto root) {
                root.setWorker(worker);
                root.setStartNext(start_next);
                auto reports = root.initReports(1);
                reports[0].setName(name);
                reports[0].setText(scheduler::data_of(text));
              }),
              session);
}

std::uint64_t scheduler_caller::control(std::uint32_t server, troupe::session_id session,
                                        std::uint64_t request, std::uint16_t action,
                                        const scheduler::task_name& on) {
  return send(server, 3, scheduler::encoded<api::ControlParams>([&](auto root) {
                root.initCall().setRequestId(request);
                root.setAction(static_cast<scheduler::wire::Action>(action));
                root.setJob(on.job);
                root.setRun(on.run);
                root.setTask(on.task);
              }),
              session);
}

std::uint32_t scheduler_caller::controlled(std::uint64_t call) const {
  return troupe::sdk::read_params<api::ControlResults>(
      results_of(call), [](api::ControlResults::Reader root) { return root.getTasks(); });
}

std::optional<scheduler::hearing> scheduler_caller::heard(std::uint64_t call) const {
  const auto* const answer = host_.find(call);
  if (answer == nullptr || answer->error != troupe::error_code::ok) return std::nullopt;
  return troupe::sdk::read_params<api::ReportResults>(
      answer->results, [](api::ReportResults::Reader root) {
        return static_cast<scheduler::hearing>(root.getHearings()[0]);
      });
}

std::map<std::string, bool> scheduler_caller::next_tasks(std::uint64_t call) const {
  return troupe::sdk::read_params<api::ReportResults>(
      results_of(call), [](api::ReportResults::Reader root) {
        std::map<std::string, bool> tasks;
        for (const auto next : root.getNext())
          tasks[scheduler::string_of(next.getAssignment().getName())] = next.getStarted();
        return tasks;
      });
}

std::uint64_t scheduler_caller::once(std::uint32_t server, troupe::session_id session,
                                     const std::string& name, std::int64_t slot) {
  return send(server, 10, scheduler::encoded<api::RunOnceParams>([&](auto root) {
                root.setName(name);
                root.setSlot(slot);
              }),
              session);
}

std::pair<bool, std::int64_t> scheduler_caller::granted(std::uint64_t call) const {
  return troupe::sdk::read_params<api::RunOnceResults>(
      results_of(call), [](api::RunOnceResults::Reader root) {
        return std::pair{root.getMine(), root.getNewest()};
      });
}

std::uint64_t scheduler_caller::await_runs(std::uint32_t server, const await_params& params) {
  const auto put_runs = [](const std::vector<std::string>& runs, auto list) {
    for (unsigned i = 0; i < list.size(); ++i) {
      list[i].setJob("j");
      list[i].setRun(runs[i]);
    }
  };
  return send(server, 22, scheduler::encoded<api::AwaitRunsParams>([&](auto root) {
                root.setWaiter(params.waiter);
                root.setSerial(params.serial);
                root.setReset(params.reset);
                root.initCall().setTimeoutMs(params.timeout_ms);
                put_runs(params.add, root.initAdd(static_cast<unsigned>(params.add.size())));
                put_runs(params.remove,
                         root.initRemove(static_cast<unsigned>(params.remove.size())));
              }));
}

std::string scheduler_caller::awaited(std::uint64_t call) const {
  const std::vector<std::string> states{"active", "succeeded", "failed", "cancelled"};
  const auto lines = [&](api::AwaitRunsResults::Reader results) {
    std::string text = results.getUnknownWaiter() ? "unknown waiter\n" : "";
    for (const auto run : results.getEnded()) {
      text += scheduler::string_of(run.getRun());
      if (run.hasSummary()) text += " " + states.at(run.getSummary().getState());
      if (run.hasOutcome() && run.getOutcome().getCode() == scheduler::wire::OutcomeCode::OK)
        text += " " + scheduler::string_of(run.getOutcome().getResult());
      text += "\n";
    }
    return std::optional{text};
  };
  return scheduler::decoded<api::AwaitRunsResults>(results_of(call).view(), lines).value();
}

std::uint64_t scheduler_caller::garbage(std::uint32_t server, std::uint16_t method) {
  return send(server, method, troupe::blob{std::string_view{"no message at all"}});
}

std::map<std::string, std::string> scheduler_caller::polled(std::uint64_t call) const {
  std::map<std::string, std::string> found;
  return troupe::sdk::read_params<api::PollResults>(
      results_of(call), [&](api::PollResults::Reader root) {
        for (const auto one : root.getAssignments())
          found[scheduler::string_of(one.getName())] = scheduler::string_of(one.getText());
        return found;
      });
}

std::set<std::string> scheduler_caller::polled_with_details(std::uint64_t call) const {
  return troupe::sdk::read_params<api::PollResults>(
      results_of(call), [](api::PollResults::Reader root) {
        std::set<std::string> names;
        for (const auto assignment : root.getAssignments())
          if (assignment.hasDetails()) names.insert(scheduler::string_of(assignment.getName()));
        return names;
      });
}

}  // namespace scheduler_tests
