/// The record of which messages of one queue were put and acknowledged.
#pragma once

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <fstream>
#include <iterator>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

namespace bench {

/// Numbers the messages, and verifies that each one is acknowledged once. The file has one
/// character per message, so several runs can use one queue in turn.
class ledger {
public:
  static constexpr std::size_t message_bytes = 100;

  /// A missing file stands for an empty queue.
  explicit ledger(std::string path) : path_(std::move(path)) {
    std::ifstream file{path_};
    states_.assign(std::istreambuf_iterator<char>{file}, {});
    backlog_ = static_cast<std::size_t>(std::ranges::count(states_, unacknowledged));
  }

  /// Returns the number of messages that were put and are not acknowledged.
  [[nodiscard]] std::size_t backlog() const noexcept { return backlog_; }
  /// Returns the number of acknowledgements in this run.
  [[nodiscard]] std::size_t cycles() const noexcept { return cycles_; }

  /// Records a put, and returns the data of the new message.
  std::string next_message() {
    auto data = data_of(states_.size());
    states_.push_back(unacknowledged);
    ++backlog_;
    return data;
  }

  /// Records that the server has confirmed the acknowledgement of the message with `data`.
  void record_ack(std::string_view data) {
    std::size_t number = states_.size();
    std::from_chars(data.data(), data.data() + data.size(), number);
    if (number >= states_.size() || data != data_of(number))
      throw std::runtime_error("verify: this message was never put: " + std::string{data});
    if (std::exchange(states_[number], acknowledged) == acknowledged)
      throw std::runtime_error("verify: message " + std::to_string(number) +
                               " was acknowledged twice");
    --backlog_;
    ++cycles_;
  }

  void require_empty() const {
    if (backlog_ > 0)
      throw std::runtime_error("verify: " + std::to_string(backlog_) +
                               " messages were lost; the first is message " +
                               std::to_string(states_.find(unacknowledged)));
  }

  void save() const {
    if (std::ofstream file{path_}; !(file << states_ << std::flush))
      throw std::runtime_error("cannot write " + path_);
  }

private:
  static constexpr char unacknowledged = '0', acknowledged = '1';

  static std::string data_of(std::size_t number) {
    auto data = std::to_string(number);
    data.resize(message_bytes, 'x');
    return data;
  }

  std::string path_;
  std::string states_;       ///< The state of each message, by its number.
  std::size_t backlog_ = 0;  ///< Equals the count of `unacknowledged` in `states_`.
  std::size_t cycles_ = 0;
};

}  // namespace bench
