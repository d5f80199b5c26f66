/// Tests the rules of `groups::stateful` without a server (docs/use/embedding.md#entities).
/// Link `Troupe::entities`.
#pragma once

#include <cstddef>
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
class entity_tester {
public:
  explicit entity_tester(entity_rules rules) : rules_(std::move(rules)) {}

  /// Returns the answer to a request, after the messages that it has caused have been handled.
  /// @throws std::invalid_argument if the answer is no `Answer`. With `void`, any answer will do.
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
  /// wake repeats after 1 s, and that pause doubles up to a minute.
  void advance(milliseconds duration);

  /// The next save of this key fails with `quota_exceeded`, and stores nothing.
  void fail_next_save(const std::string& key) { failing_keys_.insert(key); }

  /// Stores bytes, such as those of an earlier version of the program.
  void set_state(const std::string& key, std::string bytes);
  /// The stored bytes. Empty if the key has none.
  [[nodiscard]] std::string state(const std::string& key) const;
  /// The number of successful saves of all keys.
  [[nodiscard]] std::size_t saves() const noexcept { return saves_; }
  /// The errors that no caller has received: those of wakes, `send` and `after_save`.
  [[nodiscard]] const std::vector<call_error>& errors() const noexcept { return errors_; }

private:
  struct alarm {
    milliseconds due{0};
    milliseconds retry_pause{1'000};
  };

  /// These return the answer's value, or one `caf::error`.
  caf::message run(const std::string& key, caf::message content);
  caf::message handle(const std::string& key, caf::message content,
                      std::vector<caf::message>& outbox);
  std::optional<call_error> store(const std::string& key, const save& changes);
  void record_error(const caf::message& answer);

  entity_rules rules_;
  milliseconds now_{0};
  std::map<std::string, std::string> states_;
  std::map<std::string, alarm> alarms_;
  std::set<std::string> failing_keys_;
  std::size_t saves_ = 0;
  std::vector<call_error> errors_;
};

}  // namespace troupe::groups
