#include <troupe/patterns/entity_tester.hpp>

#include <algorithm>
#include <iterator>

#include <troupe/adapter/relay.hpp>
#include <troupe/base/text.hpp>

#include "../failures.hpp"
#include "saved_entity.hpp"

namespace troupe::groups {
namespace {

constexpr milliseconds max_wake_retry_pause{60'000};

caf::message failed_answer(const call_error& error) {
  return caf::make_message(to_caf_error(error));
}

}  // namespace

void entity_tester::set_state(const std::string& key, std::string bytes) {
  states_[key] = std::move(bytes);
}

std::string entity_tester::state(const std::string& key) const {
  const auto found = states_.find(key);
  return found == states_.end() ? std::string{} : found->second;
}

void entity_tester::advance(milliseconds duration) {
  if (duration < milliseconds{0})
    throw std::invalid_argument{"entity_tester::advance: the duration cannot be negative"};
  const auto end = now_ + duration;
  for (;;) {
    const auto next =
        std::ranges::min_element(alarms_, {}, [](const auto& entry) { return entry.second.due; });
    if (next == alarms_.end() || next->second.due > end) break;
    const auto key = next->first;
    auto& fired = next->second;
    now_ = fired.due;
    fired.due += fired.retry_pause;  // The save of a successful wake replaces this.
    fired.retry_pause = std::min(fired.retry_pause * 2, max_wake_retry_pause);
    record_error(run(key, caf::make_message(wake{})));
  }
  now_ = end;
}

caf::message entity_tester::run(const std::string& key, caf::message content) {
  std::vector<caf::message> outbox;
  auto answer = handle(key, std::move(content), outbox);
  while (!outbox.empty()) {
    for (const auto& sent : std::exchange(outbox, {}))
      record_error(handle(sent.get_as<std::string>(0), adapter::without_first(sent), outbox));
  }
  return answer;
}

caf::message entity_tester::handle(const std::string& key, caf::message content,
                                   std::vector<caf::message>& outbox) {
  std::optional<saved_entity> loaded;
  try {
    if (const auto error = check_size(key_limit, key.size()))
      throw std::length_error{error->message};
    loaded.emplace(rules_.erased, key, state(key));
  } catch (const std::exception& error) {
    return failed_answer(
        {troupe::client::fault::refused, std::string{name_of(entity_error::spawn_failed)},
         formatted("the entity {} cannot start: {}", key_as_text(key), error.what())});
  }
  const auto prepared = loaded->prepare(std::move(content));
  const auto& call = prepared->call;
  if (call.error) return caf::make_message(*call.error);
  if (prepared->changes) {
    if (const auto error = store(key, *prepared->changes)) return failed_answer(*error);
  }
  std::ranges::move(loaded->commit(*prepared), std::back_inserter(errors_));
  std::ranges::copy(call.effects.messages, std::back_inserter(outbox));
  return call.answer;
}

std::optional<call_error> entity_tester::store(const std::string& key, const save& changes) {
  if (failing_keys_.erase(key) > 0)
    return to_call_error({.what = troupe::client::fault::quota_exceeded,
                          .text = "the test has failed this save with fail_next_save"});
  ++saves_;
  if (changes.state) set_state(key, *changes.state);
  if (changes.cancel_wake) alarms_.erase(key);
  // Time must pass between two wakes, or an entity that always wakes at once would stall `advance`.
  if (changes.wake_after) alarms_[key] = {now_ + std::max(*changes.wake_after, milliseconds{1})};
  return std::nullopt;
}

void entity_tester::record_error(const caf::message& answer) {
  if (answer.match_elements<caf::error>())
    errors_.push_back(to_call_error(answer.get_as<caf::error>(0)));
}

}  // namespace troupe::groups
