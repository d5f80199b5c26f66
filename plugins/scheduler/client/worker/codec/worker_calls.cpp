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

std::optional<described_task> parse_details(wire::TaskDetails::Reader details) {
  const auto use = string_of(details.getResultUse());
  if (use.empty()) return std::nullopt;  // The reply has no details.
  const auto kept_result = use == "cut" ? result_use::may_be_cut : result_use::whole;
  return described_task{
      {.command = string_of(details.getCommand()),
       .parameters = string_of(details.getParameters()),
       .upstream = {},
       .grace = details.getWorkerGraceMs(),
       .state = details.getState() == "lost" ? task_state::lost : task_state::assigned,
       .was_started = details.getStarted(),
       .result = use == "none" ? result_use::discarded : kept_result,
       .cron_environment = details.getCronEnvironment(),
       .key = string_of(details.getKey()),
       .tenant = string_of(details.getTenant())},
      strings_in(details.getDependsOn())};
}

void add_received(wire::Assignment::Reader assignment, wire::TaskDetails::Reader details,
                  received_tasks& to) {
  const auto& added = to.assignments.emplace_back(parse_assignment(assignment));
  if (auto described = parse_details(details))
    to.details[{entry_of(added.task), added.fence}] = std::move(*described);
}

}  // namespace

worker_calls::worker_calls(troupe::client::session& session, std::string mount, std::string worker)
    : scheduler_(troupe::client::recipe_access::call(session, std::move(mount),
                                                     capnp::Schema::from<wire::Scheduler>())),
      worker_(std::move(worker)) {}

kj::Promise<void> worker_calls::register_worker(const worker_record& record,
                                                const std::string& takeover_key) {
  auto request = scheduler_.castAs<wire::Scheduler>().registerRequest();
  request.setWorker(text_of(worker_));
  request.setRecord(text_of(write_worker(record)));
  request.setTakeoverKey(text_of(takeover_key));
  return request.send().ignoreResult();
}

kj::Promise<received_tasks> worker_calls::poll(const std::vector<std::string>& known,
                                               duration timeout) {
  auto request = scheduler_.castAs<wire::Scheduler>().pollRequest();
  request.initCall().setTimeoutMs(timeout);
  request.setWorker(text_of(worker_));
  auto names = request.initKnown(static_cast<unsigned>(known.size()));
  for (unsigned i = 0; i < names.size(); ++i)
    names.set(i, text_of(known[i]));
  return request.send().then([](auto&& response) {
    received_tasks inbox;
    for (const auto each : response.getAssignments())
      add_received(each, each.getDetails(), inbox);
    return inbox;
  });
}

kj::Promise<std::optional<described_task>> worker_calls::describe(const task_name& task) {
  auto request = scheduler_.castAs<wire::Scheduler>().describeTaskRequest();
  request.setJob(text_of(task.job));
  request.setRun(text_of(task.run));
  request.setTask(text_of(task.task));
  // If the cause of a failure lasts, the reads of the znodes report it.
  return request.send().then([](auto&& response) { return parse_details(response.getDetails()); },
                             [](kj::Exception&&) { return std::optional<described_task>{}; });
}

kj::Promise<report_reply> worker_calls::report(const std::vector<outgoing_report>& reports) {
  auto request = scheduler_.castAs<wire::Scheduler>().reportRequest();
  request.setWorker(text_of(worker_));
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
      add_received(each.getAssignment(), each.getDetails(), reply.next);
    return reply;
  });
}

kj::Promise<void> worker_calls::append_logs(const std::vector<outgoing_log>& batch) {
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
