#include "client/worker/codec/worker_calls.hpp"

#include <algorithm>
#include <utility>

#include <kj/debug.h>
#include <schemas/scheduler.capnp.h>

#include <troupe/client/recipe.hpp>

#include "codec/capnp_bytes.hpp"

namespace scheduler::worker {
namespace {

std::vector<std::string> strings_in(capnp::List<capnp::Text>::Reader texts) {
  std::vector<std::string> strings;
  for (const auto text : texts)
    strings.push_back(string_of(text));
  return strings;
}

assignment_text parse_assignment(wire::Assignment::Reader received) {
  if (!received.hasJob())
    kj::throwFatalException(kj::Exception{
        kj::Exception::Type::FAILED, __FILE__, __LINE__,
        kj::str("the assignment ", received.getName().cStr(), " is corrupt; cancel its task")});
  variables env;
  for (const auto variable : received.getEnv())
    env[string_of(variable.getName())] = string_of(variable.getValue());
  return {.task = {string_of(received.getJob()), string_of(received.getRun()),
                   string_of(received.getTask())},
          .attempt = received.getAttempt(),
          .fence = received.getFence(),
          .cancelled = received.getCancelled(),
          .limits = {.start_to_close = received.getTimeoutMs(),
                     .heartbeat = received.getHeartbeatTimeoutMs()},
          .payload = string_of(received.getPayload()),
          .item = string_of(received.getItem()),
          .env = std::move(env),
          .secrets = strings_in(received.getSecrets()),
          .fire_time = string_of(received.getFireTime()),
          .date = string_of(received.getDate()),
          .is_brief = received.getBrief()};
}

task_inputs parse_details(wire::TaskDetails::Reader details) {
  const auto use = string_of(details.getResultUse());
  const auto kept_result = use == "cut" ? result_use::may_be_cut : result_use::whole;
  return {.command = string_of(details.getCommand()),
          .parameters = string_of(details.getParameters()),
          .upstream = {},
          .grace = details.getWorkerGraceMs(),
          .is_lost = details.getState() == "lost",
          .was_started = details.getStarted(),
          .result = use == "none" ? result_use::discarded : kept_result,
          .cron_environment = details.getCronEnvironment(),
          .key = string_of(details.getKey()),
          .tenant = string_of(details.getTenant()),
          .unread_upstream = strings_in(details.getDependsOn())};
}

received_task parse_received(wire::Assignment::Reader assignment, wire::TaskDetails::Reader details,
                             bool is_started) {
  received_task task{parse_assignment(assignment), std::nullopt, is_started};
  if (details.hasState()) task.details = parse_details(details);
  return task;
}

}  // namespace

worker_calls::worker_calls(troupe::client::session& session, std::string mount, std::string worker)
    : scheduler_(troupe::client::recipe_access::call(session, std::move(mount),
                                                     capnp::Schema::from<wire::Scheduler>())),
      worker_(std::move(worker)) {}

kj::Promise<void> worker_calls::register_worker(const register_call& call,
                                                const std::string& takeover_key) {
  auto request = scheduler_.castAs<wire::Scheduler>().registerRequest();
  request.setWorker(text_of(worker_));
  request.setRecord(text_of(write_worker(call.record)));
  request.setTakeoverKey(text_of(takeover_key));
  return request.send().ignoreResult();
}

kj::Promise<std::vector<received_task>> worker_calls::poll(const poll_call& call) {
  auto request = scheduler_.castAs<wire::Scheduler>().pollRequest();
  request.initCall().setTimeoutMs(call.timeout);
  request.setWorker(text_of(worker_));
  auto names = request.initKnown(static_cast<unsigned>(call.known.size()));
  for (unsigned i = 0; i < names.size(); ++i)
    names.set(i, text_of(call.known[i]));
  return request.send().then([](auto&& response) {
    std::vector<received_task> inbox;
    for (const auto each : response.getAssignments())
      inbox.push_back(parse_received(each, each.getDetails(), false));
    return inbox;
  });
}

kj::Promise<described_task> worker_calls::describe(const task_name& task) {
  auto request = scheduler_.castAs<wire::Scheduler>().describeTaskRequest();
  request.setJob(text_of(task.job));
  request.setRun(text_of(task.run));
  request.setTask(text_of(task.task));
  return request.send().then([](auto&& response) {
    const auto details = response.getDetails();
    described_task described{.inputs = parse_details(details),
                             .is_masked = details.getResultMasked()};
    if (details.getFannedOut())
      described.items = details.getItems();
    else if (details.getState() == "succeeded")
      described.result = string_of(details.getResult());
    return described;
  });
}

kj::Promise<report_reply> worker_calls::report(const report_call& call) {
  const auto& reports = call.reports;
  auto request = scheduler_.castAs<wire::Scheduler>().reportRequest();
  request.setWorker(text_of(worker_));
  request.setStartNext(call.start_next);
  auto list = request.initReports(static_cast<unsigned>(reports.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    list[i].setName(text_of(reports[i].name));
    list[i].setText(data_of(write_report(reports[i].report)));
  }
  return request.send().then([count = reports.size()](auto&& response) {
    std::vector<report_response> responses;
    for (const auto each : response.getHearings())
      responses.push_back(
          static_cast<report_response>(std::min(each, wire::Hearing::NOT_UNDERSTOOD)));
    responses.resize(count, report_response::not_understood);
    report_reply reply{std::move(responses), {}};
    for (const auto each : response.getNext())
      reply.next.push_back(
          parse_received(each.getAssignment(), each.getDetails(), each.getStarted()));
    return reply;
  });
}

kj::Promise<void> worker_calls::append_logs(const logs_call& call) {
  const auto& batch = call.chunks;
  auto request = scheduler_.castAs<wire::Scheduler>().appendLogsRequest();
  request.setWorker(text_of(worker_));
  auto list = request.initChunks(static_cast<unsigned>(batch.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    const auto& chunk = batch[i].chunk;
    list[i].setName(text_of(entry_of(chunk.task)));
    list[i].setAttempt(chunk.attempt);
    list[i].setFence(chunk.fence);
    list[i].setOffset(chunk.offset);
    list[i].setData(data_of(chunk.data));
  }
  return request.send().ignoreResult();
}

}  // namespace scheduler::worker
