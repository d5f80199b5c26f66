/// Tests the rules of `groups::stateful` without a server (docs/use/embedding.md#entities).
/// Link `Troupe::entities`.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <troupe/patterns/stateful.hpp>

namespace troupe::groups {

/// Runs all keys of one group on the calling thread, with a clock that only `advance` moves. Each
/// request starts from the stored bytes, as after a restart, so a test also covers the codec.
/// Each request, message and answer is serialised, as between two hosts.
class entity_tester {
public:
  /// The tester delivers the messages to bare keys, and those to `group`.
  explicit entity_tester(entity_rules rules, std::string group = {})
      : rules_(std::move(rules)), group_(std::move(group)) {}

  /// Returns the answer to a request, after the messages that it has caused have been handled.
  /// @throws std::invalid_argument if the answer is no `Answer`. With `void`, any answer will do.
  /// It also throws that, and names the type, if CAF cannot serialise the request or its answer.
  template <class Answer = void, class Value, class... Values>
  caf::expected<Answer> request(const std::string& key, Value value, Values... values) {
    const auto answer = run(key, caf::make_message(std::move(value), std::move(values)...));
    if (answer.template match_elements<caf::error>()) return answer.template get_as<caf::error>(0);
    if constexpr (std::is_void_v<Answer>) {
      return {};
    } else {
      if (!answer.template match_elements<Answer>())
        throw std::invalid_argument{"entity_tester::request: the handler returns another type"};
      return answer.template get_as<Answer>(0);
    }
  }

  /// Moves the clock, and fires the alarms in the order of their times. As on a server, a failed
  /// wake or message repeats after 1 s, and that pause doubles up to a minute.
  void advance(milliseconds duration);
  /// The time that `context::now` returns. It starts at 2026-01-01 00:00 UTC.
  [[nodiscard]] std::chrono::system_clock::time_point now() const;

  /// The next save of this key fails with `quota_exceeded`, and stores nothing.
  void fail_next_save(const std::string& key) { failing_keys_.insert(key); }

  /// Stores bytes, such as those of an earlier version of the program.
  void set_state(const std::string& key, std::string bytes);
  /// The stored bytes. Empty if the key has none.
  [[nodiscard]] std::string state(const std::string& key) const;
  /// The number of successful saves of all keys.
  [[nodiscard]] std::size_t saves() const noexcept { return saves_; }
  /// The requests that the successful saves have passed to `context::commit`, in order.
  [[nodiscard]] const std::vector<recipe_write>& committed() const noexcept { return committed_; }
  /// The same for `context::send`. It includes the messages to other groups.
  [[nodiscard]] const std::vector<sent_message>& sent() const noexcept { return sent_; }
  /// The errors that no caller has received: those of wakes, messages and `after_save`.
  [[nodiscard]] const std::vector<call_error>& errors() const noexcept { return errors_; }

private:
  struct alarm {
    milliseconds due{0};
    milliseconds retry_pause{1'000};

    void defer();
  };
  /// An empty one is erased after its last delivery.
  struct mailbox {
    alarm next_delivery;
    std::deque<caf::message> messages = {};
  };

  /// These two return the answer's value, or one `caf::error`. A message's success or refusal
  /// removes it from its mailbox.
  caf::message run(const std::string& key, const caf::message& content);
  caf::message handle(const std::string& key, caf::message content, bool is_message = false);
  void deliver_due_messages();
  void post(const sent_message& posted);
  [[nodiscard]] caf::message serialised(const caf::message& content) const;
  std::optional<call_error> store(const std::string& key, const save& changes);
  void record_error(const caf::message& answer);

  entity_rules rules_;
  std::string group_;
  milliseconds now_{0};
  std::map<std::string, std::string> states_;
  std::map<std::string, alarm> alarms_;
  std::map<std::string, mailbox> mailboxes_;
  std::vector<recipe_write> committed_;
  std::vector<sent_message> sent_;
  std::set<std::string> failing_keys_;
  std::size_t saves_ = 0;
  std::vector<call_error> errors_;
};

}  // namespace troupe::groups
