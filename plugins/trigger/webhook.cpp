#include "webhook.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/http_client.hpp>
#include <troupe/sdk/sockets.hpp>

#include "core/discord_limit.hpp"
#include "proxy_client.hpp"
#include "receivers.hpp"

namespace triggers {
namespace {

/// A secret that begins within the excerpt is recognised only if all of it is read.
constexpr std::size_t max_response_bytes = max_excerpt_bytes + max_header_bytes;

/// In lower case, and without port 80.
std::string canonical_host(std::string host) {
  for (auto& character : host)
    character = troupe::ascii::to_lower(character);
  if (host.ends_with(":80")) host.resize(host.size() - 3);
  return host;
}

action_outcome outcome_of(unsigned status, troupe::milliseconds pause, const std::string& excerpt) {
  const auto answer =
      troupe::formatted("status {}{}", status, excerpt.empty() ? "" : ": " + excerpt);
  return {status / 100 == 2 ? "" : "the webhook has answered with " + answer, pause, answer,
          status == 429};
}

}  // namespace

std::optional<std::string> webhook_objection(const settings& options, const std::string& url) {
  const auto parsed = http_url::parse(url);
  if (!parsed) return parsed.error().message;
  const auto host = canonical_host(parsed->host_and_port());
  if (std::ranges::any_of(options.webhook_hosts,
                          [&](const auto& allowed) { return canonical_host(allowed) == host; }))
    return std::nullopt;
  return troupe::formatted("the host {} is not allowed; add it to webhook_hosts of recipe.trigger "
                           "in the deployment file",
                           host);
}

kj::Promise<action_outcome> webhook_client::post(const std::string& url, const std::string& id,
                                                 const std::string& event) {
  // The deployment file may have changed since the rule was defined.
  if (auto objection = webhook_objection(options_, url))
    return action_outcome{*std::move(objection)};
  return run({{http_url::parse(url).value()}, id, event});
}

kj::Promise<action_outcome> webhook_client::post_to_receiver(const std::string& name,
                                                             const std::string& id,
                                                             const std::string& body,
                                                             bool wants_answer) {
  const auto found = options_.receivers.find(name);
  if (found == options_.receivers.end()) return action_outcome{unknown_receiver(name)};
  return run({found->second, id, body, true, wants_answer});
}

kj::Promise<action_outcome> webhook_client::run(request posted) {
  // The last continuation owns the request, and so outlives the others.
  const auto kept = std::make_shared<const request>(std::move(posted));
  auto answered = kj::evalNow([&] {
                    return connect(kept->to);
                  }).then([this, kept](kj::Own<kj::HttpClient>&& client) {
    auto outcome = send(*client, *kept);
    return outcome.attach(kj::mv(client));
  });
  return context_.ports()
      .kj_timer.timeoutAfter(options_.webhook_timeout.count() * kj::MILLISECONDS, kj::mv(answered))
      .catch_([this, kept](kj::Exception&& error) {
        auto reason = sdk::reason_of(error);
        if (kept->is_named) reason = safe_excerpt(reason, kept->to.url, kept->to.headers);
        const std::string route = proxy_for(kept->to) != nullptr ? " through the proxy" : "";
        return action_outcome{troupe::formatted("the webhook has failed{}: {}", route, reason)};
      });
}

kj::Promise<kj::Own<kj::HttpClient>> webhook_client::connect(const receiver& to) {
  if (proxy_for(to) == nullptr)
    return sdk::new_http_client(context_.ports(), header_table_, options_.webhook_cas);
  return connect_through_proxy(context_.ports(), options_, to.url)
      .then([this](kj::Own<kj::AsyncIoStream>&& socket) {
        auto stream = sdk::skip_interim_responses(kj::mv(socket));
        auto client = kj::newHttpClient(header_table_, *stream);
        return client.attach(kj::mv(stream));
      });
}

kj::HttpHeaders webhook_client::headers_of(const request& posted) {
  auto headers = sdk::request_headers(header_table_);
  headers.set(kj::HttpHeaderId::CONTENT_TYPE, "application/json");
  headers.add("Idempotency-Key", posted.id.c_str());
  const auto timestamp = std::to_string(context_.calendar_now().ms / 1000);
  headers.add("webhook-id", posted.id.c_str());
  headers.add("webhook-timestamp", kj::str(timestamp.c_str()));
  const auto signature = options_.signer.sign(posted.id, timestamp, posted.body);
  if (!signature.empty()) headers.add("webhook-signature", kj::str(signature.c_str()));
  for (const auto& [name, value] : posted.to.headers)
    headers.add(name.c_str(), value.c_str());
  const auto* const proxy = proxy_for(posted.to);
  if (proxy == nullptr) return headers;
  headers.set(kj::HttpHeaderId::HOST, posted.to.url.host.c_str());
  if (!posted.to.url.is_secure && !proxy->authorization.empty())
    headers.add("Proxy-Authorization", proxy->authorization.c_str());
  return headers;
}

kj::Promise<action_outcome> webhook_client::send(kj::HttpClient& client, const request& posted) {
  const auto& url = posted.to.url;
  const auto& target = proxy_for(posted.to) != nullptr && url.is_secure ? url.target : url.text;
  auto sent =
      client.request(kj::HttpMethod::POST, target.c_str(), headers_of(posted), posted.body.size());
  auto written = sent.body->write(posted.body.data(), posted.body.size());
  return written.attach(kj::mv(sent.body))
      .then([response = kj::mv(sent.response)]() mutable { return kj::mv(response); })
      .then([this, &posted](kj::HttpClient::Response&& response) {
        return read_outcome(kj::mv(response), posted);
      });
}

kj::Promise<action_outcome> webhook_client::read_outcome(kj::HttpClient::Response response,
                                                         const request& posted) {
  const auto status = response.statusCode;
  if (status / 100 == 2 && !posted.wants_answer) return action_outcome{};
  const auto pause = sdk::retry_after(*response.headers, context_.calendar_now());
  const auto body = std::make_shared<std::string>(max_response_bytes, '\0');
  auto read = response.body->tryRead(body->data(), body->size(), body->size());
  return context_.ports()
      .kj_timer.timeoutAfter(1 * kj::SECONDS, read.attach(kj::mv(response.body)))
      .then(
          [body, status, pause, &posted](std::size_t size) {
            const std::string_view text{body->data(), size};
            const auto& to = posted.to;
            const auto wait =
                status == 429 ? discord_wait(to.format, to.url.target, text) : std::nullopt;
            return outcome_of(status, wait.value_or(pause), safe_excerpt(text, to.url, to.headers));
          },
          [status, pause](kj::Exception&&) {
            return outcome_of(status, pause, "(an incomplete body)");
          });
}

}  // namespace triggers
