#include "client/tasks.hpp"

#include <schemas/scheduler.capnp.h>

#include <troupe/client/codec/struct_codec.hpp>
#include <troupe/commands/session.hpp>

#include "client/codec/message_bytes.hpp"
#include "codec/job_codec.hpp"
#include "core/runs/key_levels.hpp"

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

/// Throws if an older leader has stored `job` incompletely. The result struct cannot show that,
/// because `keepsResultModes` is hidden.
void require_complete(const std::string& job, const blob& results) {
  bool drops_commands = false, drops_result_modes = false;
  std::string dropped_key;
  read_message<scheduler_calls::DefineJobResults>(results.view(), [&](auto stored) {
    read_message<scheduler::wire::Job>(job, [&](auto definition) {
      if (const auto decoded = scheduler::decode_job(job); decoded && !stored.getKeepsUniqueKeys())
        dropped_key = scheduler::first_key_of_level(*decoded, feature_level::v0_5);
      for (const auto task : definition.getTasks()) {
        drops_commands |= task.getCommand().size() > 0 && !stored.getKeepsCommands();
        drops_result_modes |=
            task.getResult() != scheduler::wire::ResultMode::KEEP && !stored.getKeepsResultModes();
      }
    });
  });
  if (drops_commands)
    throw call_refused("the leader runs release 0.1.0 and stored the job without its commands; "
                       "upgrade it, and define the job again");
  if (!dropped_key.empty())
    throw call_refused("the leader predates 0.5.0 and stored the job without `" + dropped_key +
                       "`; upgrade it, and define the job again");
  if (drops_result_modes)
    throw call_refused("the leader predates 0.3.0 and stored the job without `result: none`; "
                       "upgrade it, and define the job again");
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
  require_complete(definition, results);
  return value_of(request_traits<tasks::define_job>::decode(results), mount).revision;
}

bool task_door::check(const std::string& mount, const std::string& definition,
                      const std::vector<std::string>& pending) {
  const auto results = send_encoded(encode_with_job<scheduler_calls::CheckJobParams>(
      tasks::check_job{.pending = pending, .mount = mount}, definition));
  if (!results && !results.error().is(client::fault::unimplemented))
    throw_error(results.error(), mount);
  return results.ok();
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
    throw not_connected("the scheduler at " + mount + " is unavailable: " + text +
                        "; if this recurs, check the servers with `troupe doctor`");
  case fault::unimplemented:
    throw call_refused(text + "; if " + mount + " is not a scheduler, name one with --mount");
  default:
    throw call_refused(text);
  }
}

}  // namespace troupe::cli
