#include "failures.hpp"

#include <array>
#include <utility>

#include <caf/sec.hpp>

#include <troupe/adapter/messages.hpp>

namespace troupe::groups {
namespace {

using routing::failure;

struct failure_text {
  std::string_view code, cause, remedy;
};
constexpr std::string_view check_outcome =
    "it may have taken effect, so check that before you repeat it";
/// In the order of `failure`. Members exchange these codes, so they never change.
constexpr std::array<failure_text, 9> failure_texts{{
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

call_error bad_request(std::string message) {
  return {troupe::client::fault::bad_arguments, "bad_arguments", std::move(message)};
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
  auto message = subject + " of the group " + options.group + " has failed";
  // A member has no address until it listens.
  if (!options.address.empty()) message += " at " + options.address;
  message.append(": ").append(text.cause);
  if (!detail.empty()) message += " (" + detail + ")";
  return {.kind = troupe::client::fault::refused,
          .code = std::string{text.code},
          .message = message.append("; ").append(text.remedy),
          .limit = reason == failure::buffer_full ? options.max_buffered : 0};
}

bool is_returned(const caf::error& error) {
  return error == caf::sec::runtime_error &&
         to_call_error(error).code == text_of(failure::returned).code;
}

bool is_receiver_failure(const caf::error& error) {
  if (error != caf::sec::runtime_error) return error == caf::sec::request_receiver_down;
  // Only CAF 1.1 describes the exception.
  return error.context().empty() || adapter::error_text(error).starts_with("unhandled exception");
}

bool is_dropped_promise(const caf::error& error) { return is_broken_promise<caf::sec>(error); }

}  // namespace troupe::groups
