#include "client/tasks.hpp"

#include <algorithm>

#include <schemas/scheduler.capnp.h>

#include <troupe/base/text.hpp>
#include <troupe/client/codec/struct_codec.hpp>
#include <troupe/commands/session.hpp>

#include "client/codec/message_bytes.hpp"

namespace troupe::cli {
namespace {

using scheduler_calls = scheduler::wire::Scheduler;

/// Encodes `request` with the encoded definition `job` as its parameter of that name.
template <class Params, class Request>
encoded_call encode_with_job(const Request& request, const std::string& job) {
  auto encoded = *request_traits<Request>::encode(request);
  capnp::MallocMessageBuilder message;
  read_message<Params>(encoded.params.view(), [&](auto params) { message.setRoot(params); });
  read_message<scheduler::wire::Job>(
      job, [&](auto definition) { message.getRoot<Params>().setJob(definition); });
  const auto words = capnp::messageToFlatArray(message);
  encoded.params = blob{std::string_view{words.asChars().begin(), words.asChars().size()}};
  return encoded;
}

/// Returns the definition in the results of `describe_job` as a message of its own. A leader of
/// 0.8.0 has no `webhook_url`, and does not mask the definition's.
std::string described_definition(std::string_view results) {
  capnp::MallocMessageBuilder message;
  const auto copy = [&](scheduler_calls::DescribeJobResults::Reader described) {
    message.setRoot(described.getDefinition());
    if (const auto url = described.getWebhookUrl(); url.size() > 0)
      message.getRoot<scheduler::wire::Job>().getOnFailure().setWebhook(url);
  };
  if (!read_message<scheduler_calls::DescribeJobResults>(results, copy)) return {};
  const auto words = capnp::messageToFlatArray(message);
  return {words.asChars().begin(), words.asChars().size()};
}

}  // namespace

std::chrono::system_clock::time_point time_at(std::int64_t ms) {
  return client::codec::structs::time_point_at(milliseconds{ms});
}

std::int64_t epoch_ms(const std::optional<std::chrono::system_clock::time_point>& time) {
  return time ? std::chrono::floor<milliseconds>(time->time_since_epoch()).count() : 0;
}

std::vector<call_result<blob>> task_door::send_all(std::span<const encoded_call> calls) {
  std::vector<call_result<blob>> outcomes;
  outcomes.reserve(calls.size());
  while (!calls.empty()) {
    const auto window = calls.first(std::min(calls.size(), max_in_flight));
    by_.call([&](client::session& session) {
      auto sent = kj::heapArrayBuilder<kj::Promise<call_result<blob>>>(window.size());
      for (const auto& encoded : window)
        sent.add(client::send_call(session, encoded));
      return kj::joinPromises(sent.finish()).then([&outcomes](kj::Array<call_result<blob>> all) {
        for (auto& outcome : all)
          outcomes.push_back(std::move(outcome));
      });
    });
    calls = calls.subspan(window.size());
  }
  return outcomes;
}

encoded_call task_door::define_call(const std::string& mount, const std::string& definition) {
  return encode_with_job<scheduler_calls::DefineJobParams>(tasks::define_job{.mount = mount},
                                                           definition);
}

encoded_call task_door::check_call(const std::string& mount, const std::string& definition,
                                   const std::vector<std::string>& pending) {
  return encode_with_job<scheduler_calls::CheckJobParams>(
      tasks::check_job{.pending = pending, .mount = mount}, definition);
}

std::uint32_t task_door::define(const std::string& mount, const std::string& definition) {
  const auto results = value_of(send_encoded(define_call(mount, definition)), mount);
  return value_of(request_traits<tasks::define_job>::decode(results), mount).revision;
}

void task_door::check(const std::string& mount, const std::string& definition,
                      const std::vector<std::string>& pending) {
  const auto results = send_encoded(check_call(mount, definition, pending));
  if (!results) throw_error(results.error(), mount);
}

std::vector<std::string> task_door::definitions(const std::string& mount,
                                                const std::vector<std::string>& jobs) {
  using client::fault;
  std::vector<encoded_call> calls;
  calls.reserve(jobs.size());
  for (const auto& job : jobs) {
    const tasks::describe_job request{.job = job, .mount = mount};
    calls.push_back(value_of(request_traits<tasks::describe_job>::encode(request), mount));
  }
  std::vector<std::string> found;
  for (const auto& outcome : send_all(calls)) {
    found.push_back(outcome ? described_definition(outcome->view()) : "");
    if (outcome) continue;
    const auto& error = outcome.error();
    if (!error.is(fault::no_node) && !error.is(fault::no_auth)) throw_error(error, mount);
  }
  return found;
}

call_result<blob> task_door::send_encoded(const encoded_call& encoded) {
  return by_.call([&](client::session& session) { return client::send_call(session, encoded); });
}

void task_door::throw_error(const call_error& error, const std::string& mount) {
  using client::fault;
  const auto text = failure_text(error);
  switch (error.kind) {
  case fault::session_lost:
  case fault::connection_lost:
    throw not_connected(text);
  case fault::no_answer:
  case fault::throttled:
  case fault::not_leader:
  case fault::call_again:
  case fault::session_moved:
    throw not_connected(formatted("the scheduler at {} is unavailable: {}; if this recurs, check "
                                  "the servers with `troupe doctor`",
                                  mount, text));
  case fault::unimplemented:
    throw call_refused(
        formatted("{}; if {} is not a scheduler, name one with --mount", text, mount), error.kind);
  default:
    throw call_refused(text, error.kind, error.recipe_code);
  }
}

}  // namespace troupe::cli
