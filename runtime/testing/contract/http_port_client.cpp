#include <stdexcept>
#include <utility>

#include <kj/compat/http.h>
#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>

#include "runtime/testing/contract/port_client.hpp"

namespace troupe::testing {
namespace {

class http_port_connection final : public port_connection {
public:
  /// @param token of the session; empty if there is none yet.
  http_port_connection(sim_ensemble& ensemble, const std::string& from, std::uint32_t member,
                       std::string token)
      : token_(std::move(token)),
        opened_(ensemble.world()
                    .network()
                    .connect(from, ensemble.server(member).host(), contract_world::http_port)
                    .then([this](kj::Own<kj::AsyncIoStream> stream) {
                      stream_ = kj::mv(stream);
                      http_ = kj::newHttpClient(header_table_, *stream_);
                      is_open_ = true;
                    })
                    .fork()) {}
  ~http_port_connection() noexcept override {}  // NOLINT: KJ's destructors may throw.

  void send(const contract_call& call) override {
    post("/v1/recipes/recipe/" + call.method->name, params_with_wait(call),
         "call-" + std::to_string(call.request_id));
  }

  void cancel() override {
    exchange_ = nullptr;
    opened_ = nullptr;
    http_ = nullptr;
    stream_ = nullptr;
  }

  void post(const std::string& target, std::string body, const std::string& key) {
    body_ = std::move(body);
    exchange_ = opened_.addBranch()
                    .then([this, target, key] { return request(target, key); })
                    .then([this](kj::HttpClient::Response head) { return read(kj::mv(head)); })
                    .eagerlyEvaluate([this](kj::Exception&& error) {
                      reply_ = contract_reply{false, error_code::operation_timeout,
                                              error.getDescription().cStr()};
                    });
  }

private:
  kj::Promise<kj::HttpClient::Response> request(const std::string& target, const std::string& key) {
    kj::HttpHeaders headers{header_table_};
    headers.set(kj::HttpHeaderId::HOST, "localhost");
    headers.set(kj::HttpHeaderId::CONTENT_TYPE, "application/json");
    headers.add("Authorization", "Basic b3duZXI6b3duZXI=");  // owner:owner
    if (!key.empty()) headers.add("Idempotency-Key", key.c_str());
    if (!token_.empty()) headers.add("Troupe-Session", token_.c_str());
    auto sent = http_->request(kj::HttpMethod::POST, target.c_str(), headers, body_.size());
    auto written = sent.body->write(body_.data(), body_.size());
    return written.attach(kj::mv(sent.body)).then([head = kj::mv(sent.response)]() mutable {
      return kj::mv(head);
    });
  }

  kj::Promise<void> read(kj::HttpClient::Response head) {
    auto text = head.body->readAllText();
    return text.attach(kj::mv(head.body)).then([this, status = head.statusCode](kj::String body) {
      contract_reply reply{status / 100 == 2, error_code::ok, body.cStr()};
      if (status == 403) reply.error = error_code::no_auth;
      if (reply.text.ends_with('\n')) reply.text.pop_back();
      reply_ = std::move(reply);
    });
  }

  const std::string token_;
  std::string body_;
  kj::HttpHeaderTable header_table_;
  kj::Own<kj::AsyncIoStream> stream_;
  kj::Own<kj::HttpClient> http_;
  kj::ForkedPromise<void> opened_;
  kj::Promise<void> exchange_ = nullptr;
};

class http_port_client final : public port_client {
public:
  explicit http_port_client(sim_ensemble& ensemble) : ensemble_(ensemble) {
    http_port_connection opening{ensemble_, "client", 1, {}};
    opening.post("/v1/sessions", R"({"timeout_ms": 40000})", {});
    const auto& reply = opening.reply();
    if (!ensemble_.run_until([&] { return reply.has_value(); }) || !reply->succeeded)
      throw std::runtime_error{"the HTTP port gives no session: " + (reply ? reply->text : "")};
    const auto opened = nlohmann::json::parse(reply->text);
    session_ = session_id{std::stoull(opened.at("id").get<std::string>())};
    token_ = opened.at("token").get<std::string>();
  }

  [[nodiscard]] session_id session() const override { return session_; }
  std::unique_ptr<port_connection> connect(const std::string& from, std::uint32_t member) override {
    return std::make_unique<http_port_connection>(ensemble_, from, member, token_);
  }

private:
  sim_ensemble& ensemble_;
  session_id session_;
  std::string token_;
};

}  // namespace

void play_setup(contract_world& world) {
  for (const auto& [component, method, params] : world.take_setup()) {
    const auto route = std::string{"/v1/recipes/"}.append(component).append("/").append(method);
    http_port_connection connection{world.ensemble(), "client", 1, {}};
    connection.post(route, params, {});
    const auto& reply = connection.reply();
    if (!world.ensemble().run_until([&] { return reply.has_value(); }) || !reply->succeeded)
      throw std::runtime_error{formatted("{} fails: {}", route, reply ? reply->text : "no answer")};
  }
}

std::unique_ptr<port_client> make_http_port_client(contract_world& world) {
  play_setup(world);
  return std::make_unique<http_port_client>(world.ensemble());
}

}  // namespace troupe::testing
