#include "failures.hpp"

#include <array>
#include <chrono>
#include <utility>

#include <caf/sec.hpp>

#include <troupe/adapter/messages.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

namespace troupe::groups {
namespace {

using routing::failure;

struct failure_text {
  std::string_view code, cause, remedy;
};
constexpr std::string_view check_outcome =
    "it may have taken effect, so check that before you repeat it";
/// In the order of `failure`. Members exchange these codes, so they never change.
constexpr std::array<failure_text, 10> failure_texts{{
    {"buffer_full", "the buffer has reached max_buffered", "repeat it later, or raise that option"},
    {"no_owner", "no member has served the key within request_timeout",
     "see `troupe group show` and the members' logs, and repeat it"},
    {"connect_failed", "`connect` has not reached the key's owner",
     "check that the owner publishes its actor at that address, and repeat it"},
    {"spawn_failed", "the entity could not be started",
     "correct that cause, the key or the function that spawns the entity, and repeat it"},
    {"member_stopped", "this member is stopping", "send it to another member"},
    {"entity_failed", "the entity has failed or ended before its answer", check_outcome},
    {"member_lost", "the connection to the key's owner has ended", check_outcome},
    {"unanswered", "the entity has not answered within request_timeout", check_outcome},
    {"entity_moved", "the partition has moved", "send it to the next owner"},
    {"no_owner",
     "the key is overloaded, and its entity was busy with other requests until request_timeout",
     "repeat it later, and send fewer requests to this key or make its handlers faster"},
}};
static_assert(static_cast<int>(failure::unanswered) == static_cast<int>(entity_error::unanswered));

const failure_text& text_of(failure reason) {
  return failure_texts.at(static_cast<std::size_t>(reason));
}

template <class Code>
bool is_broken_promise([[maybe_unused]] const caf::error& error) {
  if constexpr (requires { Code::broken_promise; })
    return error == Code::broken_promise;
  else
    return false;
}

}  // namespace

std::string_view name_of(entity_error error) noexcept {
  return text_of(static_cast<failure>(error)).code;
}

bool is_over_quota(const call_error& error) noexcept {
  return error.is(troupe::client::fault::quota_exceeded) ||
         (error.is(entity_error::entity_failed) && !error.path.empty());
}

call_error bad_request(std::string message) {
  return {troupe::client::fault::bad_arguments, "bad_arguments", std::move(message)};
}

std::optional<call_error> check_size(const size_limit& limit, std::size_t size) {
  if (size <= limit.max_bytes) return std::nullopt;
  return call_error{.kind = troupe::client::fault::limit_exceeded,
                    .code = "limit_exceeded",
                    .message = formatted("{} is more than {} ({}); stay within this limit", size,
                                         limit.name, limit.max_bytes),
                    .limit = limit.max_bytes,
                    .size = size};
}

std::optional<call_error> check_save(const save& changes) {
  if (changes.wake_after > std::chrono::years{100})
    return bad_request(formatted(
        "wake_after is {} ms, which is more than 100 years; for no alarm, use cancel_wake",
        changes.wake_after->count()));
  return check_size(state_limit, changes.state ? changes.state->size() : 0);
}

std::optional<call_error> check_extras(const save_extras& extras) {
  if (auto error = check_size(sent_count_limit, extras.messages.size() + extras.writes.size()))
    return error;
  std::size_t bytes = 0;
  for (const auto& sent : extras.messages)
    bytes += sent.key.size() + sent.content.size();
  for (const auto& written : extras.writes)
    bytes += written.key.size() + written.data.size();
  return check_size(sent_limit, bytes);
}

std::string key_as_text(std::string_view key) {
  constexpr std::size_t max_bytes = 100;
  std::string text;
  for (const char byte : key.substr(0, max_bytes))
    text += byte >= ' ' && byte <= '~' ? byte : '?';
  return text;
}

call_error failure_error(const entities_options& options, const std::string& subject,
                         failure reason, const std::string& detail) {
  const auto& text = text_of(reason);
  auto message = formatted("{} of the group {} has failed", subject, options.group);
  // A member has no address until it listens.
  if (!options.address.empty()) message += " at " + options.address;
  message.append(": ").append(text.cause);
  if (!detail.empty()) message += formatted(" ({})", detail);
  return {.kind = troupe::client::fault::refused,
          .code = std::string{text.code},
          .message = message.append("; ").append(text.remedy),
          .limit = reason == failure::buffer_full ? options.max_buffered : 0};
}

call_error failed_save_error(const entities_options& options, const std::string& subject,
                             const call_error& save_error) {
  auto error = failure_error(options, subject, failure::entity_failed,
                             "one of its saves has failed: " + to_string(save_error));
  // The code stays, because an earlier save of the request may be committed. Only a quota sets the
  // path, which `is_over_quota` tests. The limit of the whole tree may name no znode.
  if (save_error.is(troupe::client::fault::quota_exceeded)) {
    error.path = save_error.path.empty() ? "/" : save_error.path;
    error.limit = save_error.limit;
    error.size = save_error.size;
  }
  return error;
}

call_error wake_error(const entities_options& options, std::string_view key,
                      const std::string& cause, bool lacks_handler) {
  return {
      troupe::client::fault::refused, "entity_failed",
      formatted("the wake of the key {} of the group {} has failed ({}), so its alarm repeats; {}",
                key_as_text(key), options.group, cause,
                lacks_handler ? "give the entity a handler for groups::wake"
                              : "correct that cause, or delete the key's state")};
}

call_error message_error(const entities_options& options, std::string_view key,
                         const std::string& cause) {
  return {troupe::client::fault::refused, "entity_failed",
          formatted("a message to the key {} of the group {} has failed ({}), so it repeats; "
                    "correct that cause, or run `troupe group drop-message`",
                    key_as_text(key), options.group, cause)};
}

void log_refusal(std::string_view key, const std::string& sender, const std::string& reason) {
  sdk::log::warning("entity_message_refused",
                    {{"key", key_as_text(key)}, {"sender", sender}, {"reason", reason}});
}

call_error plain_message_error(const entities_options& options, call_error cause) {
  cause.message = formatted("an entity of the group {} has answered with an error, but the "
                            "message's sender awaits no answer: {}",
                            options.group, cause.message);
  return cause;
}

call_error unreadable_request_error(const entities_options& options) {
  return bad_request(formatted(
      "a request to the entities {} has arrived empty at {}, because one of its types has other "
      "fields in that process than in the sender, or is not registered there; instead of changing "
      "the fields of a deployed message, add a new type, and upgrade all hosts before a caller "
      "sends it; for any request, register each of its types with CAF in every process",
      options.group, options.address));
}

bool is_returned(const caf::error& error) {
  return error == caf::sec::runtime_error &&
         to_call_error(error).code == text_of(failure::returned).code;
}

bool is_receiver_failure(const caf::error& error) {
  if (error != caf::sec::runtime_error) return error == caf::sec::request_receiver_down;
  // On CAF 0.17, only an actor with `keep_exception_text` describes its exception.
  return error.context().empty() || adapter::error_text(error).starts_with("unhandled exception");
}

std::string exception_of(const caf::error& receiver_failure) {
  const bool has_text =
      receiver_failure == caf::sec::runtime_error && !receiver_failure.context().empty();
  return has_text ? adapter::error_text(receiver_failure) : std::string{};
}

bool is_dropped_promise(const caf::error& error) { return is_broken_promise<caf::sec>(error); }

}  // namespace troupe::groups
