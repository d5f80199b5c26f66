#include "saved_entity.hpp"

#include <exception>
#include <stdexcept>
#include <utility>

#include <troupe/adapter/serialization.hpp>
#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "../failures.hpp"

namespace troupe::groups {
namespace {

/// Requires an exception in flight.
std::string text_of_thrown() {
  try {
    throw;
  } catch (const std::exception& error) {
    return error.what();
  } catch (...) {
    return "an exception that is no std::exception";
  }
}

call_error rules_failure(std::string message) {
  return {troupe::client::fault::refused, std::string{name_of(entity_error::entity_failed)},
          std::move(message)};
}

}  // namespace

saved_entity::saved_entity(entity_rules rules, std::string key, const std::string& stored)
    : system_(rules.system), rules_(std::move(rules.erased)), key_(std::move(key)) {
  try {
    state_ = rules_->decode(stored);
    encoding_ = rules_->encode(state_.get());
  } catch (...) {
    throw std::runtime_error{formatted("its stored state cannot be decoded, and stays as it is: "
                                       "{}; `troupe group state` prints it",
                                       text_of_thrown())};
  }
}

call_error saved_entity::refusal(const std::string& reason) const {
  return bad_request(formatted("the entity {} {}", key_as_text(key_), reason));
}

std::unique_ptr<saved_entity::prepared_request>
saved_entity::prepare(caf::message request,
                      std::optional<std::chrono::system_clock::time_point> now) const {
  auto prepared = std::make_unique<prepared_request>();
  auto& call = prepared->call;
  call.request = std::move(request);
  call.effects.now = now;
  const char* step = "the handler";
  try {
    rules_->handle(key_, state_.get(), call);
    call.effects.has_returned = true;
    prepared->is_refused = call.error.has_value();
    step = "a `send`";
    if (!call.error && !(call.effects.messages.empty() && call.effects.writes.empty()))
      plan_messages(*prepared);
    step = "the codec";
    if (!call.new_state)
      call.error = to_caf_error(refusal(
          "has no handler for the types of this request; send exactly the types of a "
          "handler's parameters, and deploy a new handler to all hosts before its callers"));
    else if (!call.error && call.effects.changes.wake_after && !rules_->handles_wake())
      call.error = to_caf_error(refusal("calls wake_after; add a handler for groups::wake"));
    else if (!call.error)
      plan_save(*prepared);
  } catch (...) {
    call.error = to_caf_error(
        rules_failure(formatted("{} of the entity {} has failed, so nothing is saved: {}", step,
                                key_as_text(key_), text_of_thrown())));
  }
  return prepared;
}

void saved_entity::plan_messages(prepared_request& prepared) const {
  auto& effects = prepared.call.effects;
  prepared.extras.writes = std::move(effects.writes);
  for (const auto& sent : effects.messages)
    prepared.extras.messages.push_back({.group = sent.receiver.group,
                                        .key = sent.receiver.key,
                                        .content = adapter::serialize(*system_, sent.content)});
  if (const auto error = check_extras(prepared.extras)) prepared.call.error = to_caf_error(*error);
}

void saved_entity::plan_save(prepared_request& prepared) const {
  const auto& call = prepared.call;
  auto changes = call.effects.changes;
  if (call.request.match_elements<wake>() && !changes.wake_after) changes.cancel_wake = true;

  auto bytes = rules_->encode(call.new_state.get());
  if (call.effects.erases || bytes != encoding_) {
    if (call.effects.erases || bytes.empty()) {
      if (bytes == rules_->encode(rules_->decode({}).get()))
        bytes.clear();
      else if (bytes.empty())
        throw std::length_error{"only the state of a new key may have an empty encoding"};
    }
    // Later requests see what a restarted entity would, and no undecodable state is stored.
    prepared.state = rules_->decode(bytes);
    prepared.encoding = rules_->encode(prepared.state.get());
    changes.state = std::move(bytes);
  }
  // A save that the host refuses would stop the entity, and fail the requests in its mailbox.
  if (const auto error = check_save(changes))
    prepared.call.error = to_caf_error(*error);
  else if (changes.state || changes.wake_after || changes.cancel_wake ||
           !prepared.extras.is_empty())
    prepared.changes = std::move(changes);
}

std::vector<call_error> saved_entity::commit(prepared_request& saved) {
  TROUPE_CHECK(!saved.call.error, "a failed request changes its entity");
  if (saved.state) {
    state_ = std::move(saved.state);
    encoding_ = std::move(saved.encoding);
  }
  std::vector<call_error> errors;
  auto& functions = saved.call.effects.after_save;
  while (!functions.empty()) {  // A function may add another.
    for (const auto& function : std::exchange(functions, {})) {
      try {
        function();
      } catch (...) {
        errors.push_back(
            rules_failure(formatted("an after_save function of the entity {} has thrown: {}",
                                    key_as_text(key_), text_of_thrown())));
      }
    }
  }
  return errors;
}

}  // namespace troupe::groups
