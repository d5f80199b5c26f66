#include "webhook.hpp"

#include <algorithm>
#include <utility>

#include <kj/compat/url.h>

#include <troupe/base/text.hpp>
#include <troupe/sdk/http_client.hpp>
#include <troupe/sdk/sockets.hpp>

namespace triggers {
namespace {

constexpr std::size_t max_url_bytes = 2048;

/// In lower case, and without port 80.
std::string canonical_host(std::string host) {
  for (auto& character : host)
    character = troupe::ascii::to_lower(character);
  if (host.ends_with(":80")) host.resize(host.size() - 3);
  return host;
}

}  // namespace

/// The client uses the same parser, so it connects to the host that is checked here.
std::optional<std::string> webhook_objection(const settings& options, const std::string& url) {
  const auto is_invisible = [](unsigned char character) { return character <= ' '; };
  if (url.size() > max_url_bytes || std::ranges::any_of(url, is_invisible))
    return "a webhook's URL must have at most 2,048 bytes, and no spaces or control characters";
  const auto parsed = kj::Url::tryParse(url.c_str(), kj::Url::HTTP_PROXY_REQUEST,
                                        {.percentDecode = false, .allowEmpty = true});
  KJ_IF_MAYBE (parts, parsed) {
    const std::string_view scheme = parts->scheme.cStr();
    if (scheme != "http" && scheme != "https")
      return "a webhook's URL must begin with http:// or https://";
    const bool has_port = parts->host.findFirst(':') != nullptr && !parts->host.endsWith("]");
    const auto* const port = scheme == "https" && !has_port ? ":443" : "";
    const auto host = canonical_host(parts->host.cStr() + std::string{port});
    if (std::ranges::any_of(options.webhook_hosts,
                            [&](const auto& allowed) { return canonical_host(allowed) == host; }))
      return std::nullopt;
    return "the host " + host +
           " is not allowed; add it to webhook_hosts of recipe.trigger in the deployment file";
  }
  return "a webhook must be a URL such as http://hooks.example.com:8080/path, without a user name "
         "or a #fragment";
}

std::string webhook_origin(const std::string& url) {
  return url.substr(0, url.find_first_of("/?", url.find("//") + 2));
}

kj::Promise<action_outcome> webhook_client::post(const std::string& url, const std::string& id,
                                                 const std::string& event) {
  // The deployment file may have changed since the rule was defined.
  if (auto objection = webhook_objection(options_, url))
    return action_outcome{*std::move(objection)};
  auto answered = kj::evalNow([&] { return send(url, id, event); });
  return context_.ports()
      .kj_timer.timeoutAfter(options_.webhook_timeout.count() * kj::MILLISECONDS, kj::mv(answered))
      .catch_([](kj::Exception&& error) {
        return action_outcome{"the webhook has failed: " + sdk::reason_of(error)};
      });
}

kj::Promise<action_outcome> webhook_client::send(const std::string& url, const std::string& id,
                                                 const std::string& event) {
  auto client = sdk::new_http_client(context_.ports(), header_table_, options_.webhook_cas);
  auto headers = sdk::request_headers(header_table_);
  headers.set(kj::HttpHeaderId::CONTENT_TYPE, "application/json");
  headers.add("Idempotency-Key", kj::str(id.c_str()));
  const auto timestamp = std::to_string(context_.calendar_now().ms / 1000);
  headers.add("webhook-id", kj::str(id.c_str()));
  headers.add("webhook-timestamp", kj::str(timestamp.c_str()));
  if (const auto signature = options_.signer.sign(id, timestamp, event); !signature.empty())
    headers.add("webhook-signature", kj::str(signature.c_str()));
  auto body = kj::heapString(event.data(), event.size());
  auto request = client->request(kj::HttpMethod::POST, url.c_str(), headers, body.size());
  auto written = request.body->write(body.begin(), body.size());
  return written.attach(kj::mv(request.body), kj::mv(body))
      .then([response = kj::mv(request.response)]() mutable { return kj::mv(response); })
      .then([this](kj::HttpClient::Response&& response) {
        if (response.statusCode / 100 == 2) return action_outcome{};
        return action_outcome{"the webhook has answered with status " +
                                  std::to_string(response.statusCode),
                              sdk::retry_after(*response.headers, context_.calendar_now())};
      })
      .attach(kj::mv(client));
}

}  // namespace triggers
