#include "client/tasks.hpp"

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

}  // namespace

std::chrono::system_clock::time_point time_at(std::int64_t ms) {
  return client::codec::structs::time_point_at(milliseconds{ms});
}

std::int64_t epoch_ms(const std::optional<std::chrono::system_clock::time_point>& time) {
  return time ? std::chrono::floor<milliseconds>(time->time_since_epoch()).count() : 0;
}

std::uint32_t task_door::define(const std::string& mount, const std::string& definition) {
  const auto encoded = encode_with_job<scheduler_calls::DefineJobParams>(
      tasks::define_job{.mount = mount}, definition);
  const auto results = value_of(send_encoded(encoded), mount);
  return value_of(request_traits<tasks::define_job>::decode(results), mount).revision;
}

void task_door::check(const std::string& mount, const std::string& definition,
                      const std::vector<std::string>& pending) {
  const auto results = send_encoded(encode_with_job<scheduler_calls::CheckJobParams>(
      tasks::check_job{.pending = pending, .mount = mount}, definition));
  if (!results) throw_error(results.error(), mount);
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
        formatted("{}; if {} is not a scheduler, name one with --mount", text, mount));
  default:
    throw call_refused(text);
  }
}

}  // namespace troupe::cli
