/// A byte stream whose input and whose room for output a test controls.
#pragma once

#include <cstddef>
#include <deque>
#include <string>

#include <troupe/sdk/byte_stream.hpp>

namespace troupe::http::test {

/// Returns at most one of `arrivals` for each read, and takes `room` bytes of output.
struct narrow_stream final : sdk::byte_stream {
  [[nodiscard]] bool may_read() const noexcept override { return is_reset || !arrivals.empty(); }
  outcome read(std::span<char> to) override {
    if (is_reset) return {status::broken};
    const auto size = arrivals.front().copy(to.data(), to.size());
    if (arrivals.front().erase(0, size).empty()) arrivals.pop_front();
    return {size == 0 ? status::end : status::done, size};
  }
  outcome write(std::string_view bytes) override {
    if (is_reset) return {status::broken};
    ++writes;
    const auto taken = bytes.substr(0, room);
    written += taken;
    room -= taken.size();
    return {taken.empty() ? status::wait : status::done, taken.size()};
  }
  bool end_output() override { return true; }
  [[nodiscard]] std::string error() const override { return {}; }

  std::deque<std::string> arrivals;  ///< An empty one is the end.
  bool is_reset = false;
  std::size_t room = 0;
  std::string written;
  int writes = 0;
};

}  // namespace troupe::http::test
