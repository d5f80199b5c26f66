#include <troupe/sdk/http_client.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <ctime>
#include <stdexcept>
#include <utility>

#include <absl/strings/match.h>
#include <absl/strings/numbers.h>

#include <troupe/base/text.hpp>
#include <troupe/client/tls_stream.hpp>
#include <troupe/sdk/file_option.hpp>
#include <troupe/version.hpp>

#include "runtime/base/internal/c_locale.hpp"
#include "runtime/client/cpp/host_name.hpp"

namespace troupe::sdk {
namespace {

/// The current form of RFC 9110, and its two obsolete ones.
constexpr std::array http_date_formats{"%a, %d %b %Y %H:%M:%S GMT", "%A, %d-%b-%y %H:%M:%S GMT",
                                       "%a %b %d %H:%M:%S %Y"};

[[noreturn]] void only_outgoing() {
  throw std::logic_error("an HTTP client supports only outgoing connections to host names; change "
                         "the calling code to connect by host name");
}

class outgoing_address final : public kj::NetworkAddress {
public:
  outgoing_address(kj::Own<kj::NetworkAddress> plain, std::string host, ports& around,
                   tls::shared_context trusted)
      : plain_(kj::mv(plain)), host_(std::move(host)), ports_(around),
        trusted_(std::move(trusted)) {}

  kj::Promise<kj::Own<kj::AsyncIoStream>> connect() override {
    if (!trusted_) {
      return plain_->connect().then([](kj::Own<kj::AsyncIoStream>&& socket) {
        return skip_interim_responses(kj::mv(socket));
      });
    }
    return plain_->connect()
        .then([engine = tls::engine::client(*trusted_, host_, ports_.clock.wall())](
                  kj::Own<kj::AsyncIoStream>&& socket) mutable {
          return tls::handshake(kj::mv(socket), std::move(engine));
        })
        .then([](kj::Own<tls::stream>&& secured) -> kj::Own<kj::AsyncIoStream> {
          return skip_interim_responses(kj::mv(secured));
        });
  }
  kj::Own<kj::ConnectionReceiver> listen() override { only_outgoing(); }
  kj::Own<kj::NetworkAddress> clone() override {
    return kj::heap<outgoing_address>(plain_->clone(), host_, ports_, trusted_);
  }
  kj::String toString() override { return plain_->toString(); }

private:
  kj::Own<kj::NetworkAddress> plain_;
  const std::string host_;  ///< The name that the server's certificate must contain.
  ports& ports_;
  const tls::shared_context trusted_;  ///< Null for plain HTTP.
};

class outgoing_network final : public kj::Network {
public:
  outgoing_network(ports& around, tls::shared_context trusted)
      : ports_(around), trusted_(std::move(trusted)) {}

  kj::Promise<kj::Own<kj::NetworkAddress>> parseAddress(kj::StringPtr address,
                                                        kj::uint default_port) override {
    return ports_.network.parseAddress(address, default_port)
        .then([this, host = client::host_name_of(address.cStr())](
                  kj::Own<kj::NetworkAddress>&& plain) -> kj::Own<kj::NetworkAddress> {
          return kj::heap<outgoing_address>(kj::mv(plain), host, ports_, trusted_);
        });
  }
  kj::Own<kj::NetworkAddress> getSockaddr(const void*, kj::uint) override { only_outgoing(); }
  kj::Own<kj::Network> restrictPeers(kj::ArrayPtr<const kj::StringPtr>,
                                     kj::ArrayPtr<const kj::StringPtr>) override {
    only_outgoing();
  }

private:
  ports& ports_;
  const tls::shared_context trusted_;
};

result<tls::shared_context> read_trusted_cas(const option_values& values,
                                             const std::string& option) {
  if (!values.has(option)) return tls::context::load_for_client({});
  // An empty name must not fall back to the system's CAs.
  if (values.text(option).empty()) return failure{"the file name is empty"};
  return tls::context::load_for_client({.ca = values.text(option)});
}

}  // namespace

tls::shared_context load_trusted_cas(const option_values& values, const std::string& option) {
  auto loaded = read_trusted_cas(values, option);
  if (!loaded) throw std::runtime_error(formatted("{}: {}", option, loaded.error().message));
  return *std::move(loaded);
}

std::optional<option_problem> check_trusted_cas(const option_values& values,
                                                const std::string& option) {
  // The examined contents end after 64 KiB, and a bundle of CAs can be longer.
  if (!examined_file(values, option)) return std::nullopt;
  const auto loaded = read_trusted_cas(values, option);
  if (loaded) return std::nullopt;
  return {{option, formatted("{}: {}", option, loaded.error().message),
           "name a PEM file with the receiver's CA, or omit the option to trust the system's CAs"}};
}

kj::Own<kj::HttpClient> new_http_client(ports& around, const kj::HttpHeaderTable& headers,
                                        tls::shared_context trusted) {
  kj::HttpClientSettings settings;
  settings.idleTimeout = 0 * kj::SECONDS;  // No connection serves a second request.
  kj::Own<kj::Network> plain = kj::heap<outgoing_network>(around, nullptr);
  if (!trusted) {
    auto client = kj::newHttpClient(around.kj_timer, headers, *plain, nullptr, settings);
    return client.attach(kj::mv(plain));
  }
  kj::Own<kj::Network> secure = kj::heap<outgoing_network>(around, std::move(trusted));
  auto client = kj::newHttpClient(around.kj_timer, headers, *plain, *secure, settings);
  return client.attach(kj::mv(plain), kj::mv(secure));
}

kj::HttpHeaders request_headers(const kj::HttpHeaderTable& table) {
  kj::HttpHeaders headers{table};
  headers.add("User-Agent", kj::str("Troupe/", std::string{troupe::version}.c_str()));
  return headers;
}

milliseconds retry_after(const kj::HttpHeaders& response, wall_time now) {
  constexpr std::int64_t max_seconds = 3600;
  std::string text;
  response.forEach([&](kj::StringPtr name, kj::StringPtr value) {
    if (absl::EqualsIgnoreCase(name.cStr(), "Retry-After")) text = value.cStr();
  });
  std::int64_t seconds = 0;
  if (!absl::SimpleAtoi(text, &seconds)) {
    seconds = 0;
    for (const auto* const format : http_date_formats) {
      std::tm fields{};
      if (::strptime_l(text.c_str(), format, &fields, internal::c_locale()) != nullptr)
        seconds = ::timegm(&fields) - now.ms / 1000;
    }
  }
  return std::chrono::seconds{std::clamp<std::int64_t>(seconds, 0, max_seconds)};
}

std::string http_date(std::int64_t unix_seconds) {
  return internal::format_utc("%a, %d %b %04Y %H:%M:%S GMT", unix_seconds);
}

}  // namespace troupe::sdk
