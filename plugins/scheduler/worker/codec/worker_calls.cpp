#include "worker/codec/worker_calls.hpp"

#include <algorithm>
#include <utility>

#include <kj/debug.h>
#include <schemas/scheduler.capnp.h>

#include <troupe/client/recipe.hpp>

#include "codec/capnp_bytes.hpp"

namespace scheduler::worker {
namespace {

assignment_text parse_assignment(wire::Assignment::Reader received) {
  auto assignment = read_assignment(string_of(received.getText()));
  if (!assignment)
    kj::throwFatalException(
        kj::Exception{kj::Exception::Type::FAILED, __FILE__, __LINE__,
                      kj::str("the worker cannot parse the assignment ", received.getName().cStr(),
                              "; upgrade the worker, or report this as a bug")});
  return std::move(*assignment);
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
  if (!takeover_key.empty()) request.setTakeoverKey(text_of(takeover_key));
  return request.send().ignoreResult();
}

kj::Promise<std::vector<assignment_text>> worker_calls::poll(const std::vector<std::string>& known,
                                                             duration timeout) {
  auto request = scheduler_.castAs<wire::Scheduler>().pollRequest();
  request.initCall().setTimeoutMs(timeout);
  request.setWorker(text_of(worker_));
  auto names = request.initKnown(static_cast<unsigned>(known.size()));
  for (unsigned i = 0; i < names.size(); ++i)
    names.set(i, text_of(known[i]));
  return request.send().then([](auto&& response) {
    std::vector<assignment_text> inbox;
    for (const auto each : response.getAssignments())
      inbox.push_back(parse_assignment(each));
    return inbox;
  });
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
      reply.next.push_back(parse_assignment(each.getAssignment()));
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
