#include <unistd.h>

#include <charconv>

#include "queue_client.hpp"

namespace bench {
namespace {

/// Returns the strings under `key` in compact JSON. The benchmark's strings have no escapes.
std::vector<std::string_view> strings_at(std::string_view json, const std::string& key) {
  const auto prefix = '"' + key + "\":\"";
  std::vector<std::string_view> found;
  for (auto at = json.find(prefix); at != json.npos; at = json.find(prefix)) {
    json.remove_prefix(at + prefix.size());
    found.push_back(json.substr(0, json.find('"')));
  }
  return found;
}

std::string unique_key() {
  static const auto process = std::to_string(::getpid()) + "-";
  static std::size_t count = 0;
  return process + std::to_string(++count);
}

class http_client final : public queue_client {
public:
  explicit http_client(bool request_ids) : request_ids_(request_ids) {}

  void put(const std::vector<std::string>& messages) override {
    std::string list;
    for (const auto& data : messages)
      list.append(list.empty() ? "" : ",").append(R"({"data":")").append(data).append("\"}");
    post("put", R"("messages":[)" + list + "]");
  }

  void take(std::size_t max) override { post("take", R"("max":)" + std::to_string(max)); }

  void ack() override {
    std::string list;
    for (const auto& message : taken)
      list.append(list.empty() ? "\"" : ",\"").append(message.receipt).append("\"");
    post("ack", R"("receipts":[)" + list + "]");
  }

  std::size_t receive(std::string_view input) override {
    const auto head_end = input.find("\r\n\r\n");
    if (head_end == input.npos) return 0;
    const auto body_start = head_end + 4, body_size = content_length(input.substr(0, head_end));
    if (input.size() < body_start + body_size) return 0;
    const auto body = input.substr(body_start, body_size);
    if (!input.starts_with("HTTP/1.1 200") || body.find(R"("stale":[")") != body.npos)
      throw bench_error(std::string{method_} + " failed: " + std::string{body});
    if (method_ == "take") read_messages(body);
    --unanswered_;
    return body_start + body_size;
  }

private:
  static std::size_t content_length(std::string_view head) {
    constexpr std::string_view name = "\r\nContent-Length: ";
    const auto at = head.find(name);
    if (at == head.npos) throw bench_error("a response has no length: " + std::string{head});
    std::size_t length = 0;
    std::from_chars(head.data() + at + name.size(), head.data() + head.size(), length);
    return length;
  }

  void post(std::string_view method, const std::string& fields) {
    const auto body = R"({"queue":"bench",)" + fields + "}";
    out.raw("POST /v1/recipes/queues/");
    out.raw(method);
    out.raw(" HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\n");
    if (request_ids_) out.raw("Idempotency-Key: " + unique_key() + "\r\n");
    out.raw("Content-Length: " + std::to_string(body.size()) + "\r\n\r\n");
    out.raw(body);
    method_ = method;
    ++unanswered_;
  }

  void read_messages(std::string_view body) {
    const auto receipts = strings_at(body, "receipt"), data = strings_at(body, "data");
    if (receipts.size() != data.size())
      throw bench_error("a message lacks its receipt or its data: " + std::string{body});
    for (std::size_t i = 0; i < data.size(); ++i)
      taken.push_back({std::string{receipts[i]}, std::string{data[i]}});
  }

  bool request_ids_;
  std::string_view method_;  ///< The method of the latest call; always a literal.
};

}  // namespace

std::unique_ptr<queue_client> make_http_client(bool request_ids) {
  return std::make_unique<http_client>(request_ids);
}

}  // namespace bench
