#include <troupe/patterns/entity_tester.hpp>

#include <algorithm>
#include <iterator>

#include <troupe/adapter/serialization.hpp>
#include <troupe/base/text.hpp>

#include "../failures.hpp"
#include "saved_entity.hpp"

namespace troupe::groups {
namespace {

constexpr milliseconds max_retry_pause{60'000};
constexpr std::chrono::sys_days tester_start{std::chrono::year{2026} / 1 / 1};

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

void entity_tester::alarm::defer() {
  due += retry_pause;
  retry_pause = std::min(retry_pause * 2, max_retry_pause);
}

std::chrono::system_clock::time_point entity_tester::now() const { return tester_start + now_; }

void entity_tester::advance(milliseconds duration) {
  if (duration < milliseconds{0})
    throw std::invalid_argument{"entity_tester::advance: the duration cannot be negative"};
  const auto end = now_ + duration;
  for (;;) {
    const auto next =
        std::ranges::min_element(alarms_, {}, [](const auto& entry) { return entry.second.due; });
    auto due = next == alarms_.end() ? milliseconds::max() : next->second.due;
    for (const auto& [key, waiting] : mailboxes_)
      due = std::min(due, waiting.next_delivery.due);
    if (due > end || due == milliseconds::max()) break;
    now_ = due;
    if (next != alarms_.end() && next->second.due == due) {
      const auto key = next->first;
      next->second.defer();  // The save of a successful wake replaces this.
      record_error(handle(key, caf::make_message(wake{})));
    }
    deliver_due_messages();
  }
  now_ = end;
}

caf::message entity_tester::serialised(const caf::message& content) const {
  if (content.empty() || content.match_elements<caf::error>()) return content;
  auto copy = adapter::deserialize(*rules_.system, adapter::serialize(*rules_.system, content));
  if (!copy)
    throw std::invalid_argument{
        formatted("entity_tester: CAF cannot read the message {} back; check the `inspect` "
                  "functions of its types",
                  to_string(content))};
  return *std::move(copy);
}

caf::message entity_tester::run(const std::string& key, const caf::message& content) {
  const auto answer = handle(key, serialised(content));
  deliver_due_messages();
  return serialised(answer);
}

void entity_tester::post(const sent_message& posted) {
  sent_.push_back(posted);
  auto content = serialised(posted.content);
  if (!posted.receiver.group.empty() && posted.receiver.group != group_) return;
  const auto entry = mailboxes_.try_emplace(posted.receiver.key, mailbox{alarm{now_}}).first;
  entry->second.messages.push_back(std::move(content));
}

void entity_tester::deliver_due_messages() {
  for (;;) {
    const auto next = std::ranges::find_if(
        mailboxes_, [this](const auto& entry) { return entry.second.next_delivery.due <= now_; });
    if (next == mailboxes_.end()) return;
    auto& waiting = next->second;
    waiting.next_delivery.defer();  // The removal replaces this.
    record_error(handle(next->first, waiting.messages.front(), true));
    if (waiting.messages.empty()) mailboxes_.erase(next);
  }
}

caf::message entity_tester::handle(const std::string& key, caf::message content, bool is_message) {
  std::optional<saved_entity> loaded;
  try {
    if (const auto error = check_size(key_limit, key.size()))
      throw std::length_error{error->message};
    loaded.emplace(rules_, key, state(key));
  } catch (const std::exception& error) {
    return failed_answer(
        {troupe::client::fault::refused, std::string{name_of(entity_error::spawn_failed)},
         formatted("the entity {} cannot start: {}", key_as_text(key), error.what())});
  }
  const auto prepared = loaded->prepare(std::move(content), now());
  const auto& call = prepared->call;
  if (call.error && !(is_message && prepared->is_refused)) return caf::make_message(*call.error);
  if (prepared->changes || is_message) {
    if (const auto error = store(key, prepared->changes.value_or(save{})))
      return failed_answer(*error);
  }
  if (is_message) {
    auto& waiting = mailboxes_.at(key);
    waiting.messages.pop_front();
    waiting.next_delivery = alarm{now_};
  }
  if (call.error) return caf::make_message(*call.error);
  std::ranges::copy(prepared->extras.writes, std::back_inserter(committed_));
  for (const auto& posted : call.effects.messages)
    post(posted);
  std::ranges::move(loaded->commit(*prepared), std::back_inserter(errors_));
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
