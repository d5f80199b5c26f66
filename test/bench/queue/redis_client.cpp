#include <charconv>
#include <utility>

#include "queue_client.hpp"

namespace bench {
namespace {

using words = std::vector<std::string_view>;

/// Appends the scalars of the first RESP value in `input` to `scalars`, and leaves out nulls.
/// Returns the size of the value, or 0 if it is incomplete.
std::size_t flatten(std::string_view input, words& scalars) {
  std::size_t used = 0;
  for (long missing = 1; missing > 0; --missing) {
    const auto end = input.find("\r\n", used);
    if (end == input.npos) return 0;
    const char type = input[used];
    const auto line = input.substr(used + 1, end - used - 1);
    used = end + 2;
    long count = -1;
    std::from_chars(line.data(), line.data() + line.size(), count);
    if (type != '*' && type != '$') {
      scalars.push_back(line);
    } else if (type == '*' && count > 0) {
      missing += count;
    } else if (type == '$' && count >= 0) {
      const auto size = static_cast<std::size_t>(count);
      if (input.size() < used + size + 2) return 0;
      scalars.push_back(input.substr(used, size));
      used += size + 2;
    }
  }
  return used;
}

class redis_client final : public queue_client {
public:
  redis_client(std::string consumer, bool is_topic)
      : consumer_(std::move(consumer)), is_topic_(is_topic) {}

  void open() override { send({"XGROUP", "CREATE", "bench", "group", "0", "MKSTREAM"}); }

  void put(const std::vector<std::string>& messages) override {
    for (const auto& data : messages)
      send({"XADD", "bench", "*", "data", data});
  }

  void take(std::size_t max) override {
    send({"XREADGROUP", "GROUP", "group", consumer_, "COUNT", std::to_string(max), "STREAMS",
          "bench", ">"});
  }

  /// Both commands go out together, so they cost one round trip and one sync, as Troupe's ack does.
  void ack() override {
    send_with_receipts({"XACK", "bench", "group"});
    if (!is_topic_) send_with_receipts({"XDEL", "bench"});
  }

  std::size_t receive(std::string_view input) override {
    words scalars;
    const auto size = flatten(input, scalars);
    if (size == 0) return 0;
    if (input[0] == '-' && !input.starts_with("-BUSYGROUP"))
      throw bench_error("Redis answers " + std::string{scalars.at(0)});
    if (input[0] == ':' && scalars.at(0) != std::to_string(taken.size()))
      throw bench_error("verify: XACK or XDEL did not find each message");
    // XREADGROUP returns the stream's name, then the id, the field and the value of each entry.
    for (std::size_t i = 1; i + 2 < scalars.size(); i += 3)
      taken.push_back({std::string{scalars[i]}, std::string{scalars[i + 2]}});
    --unanswered_;
    return size;
  }

private:
  void send_with_receipts(words command) {
    for (const auto& message : taken)
      command.emplace_back(message.receipt);
    send(command);
  }

  void send(const words& command) {
    out.raw("*" + std::to_string(command.size()) + "\r\n");
    for (const auto word : command) {
      out.raw("$" + std::to_string(word.size()) + "\r\n");
      out.raw(word);
      out.raw("\r\n");
    }
    ++unanswered_;
  }

  std::string consumer_;
  bool is_topic_;
};

}  // namespace

std::unique_ptr<queue_client> make_redis_client(std::string consumer, bool is_topic) {
  return std::make_unique<redis_client>(std::move(consumer), is_topic);
}

}  // namespace bench
