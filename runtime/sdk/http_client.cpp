#include <troupe/sdk/http_client.hpp>

#include <stdexcept>
#include <utility>

#include <troupe/client/tls_stream.hpp>
#include <troupe/sdk/file_option.hpp>

#include "runtime/client/host_name.hpp"

namespace troupe::sdk {
namespace {

[[noreturn]] void only_outgoing() { throw std::logic_error("HTTPS clients only dial host names"); }

class https_address final : public kj::NetworkAddress {
public:
  https_address(kj::Own<kj::NetworkAddress> plain, std::string host, ports& around,
                tls::shared_context trusted)
      : plain_(kj::mv(plain)), host_(std::move(host)), ports_(around),
        trusted_(std::move(trusted)) {}

  kj::Promise<kj::Own<kj::AsyncIoStream>> connect() override {
    return plain_->connect()
        .then([engine = tls::engine::client(*trusted_, host_, ports_.clock.wall())](
                  kj::Own<kj::AsyncIoStream>&& socket) mutable {
          return tls::handshake(kj::mv(socket), std::move(engine));
        })
        .then([](kj::Own<tls::stream>&& secured) -> kj::Own<kj::AsyncIoStream> {
          return kj::mv(secured);
        });
  }
  kj::Own<kj::ConnectionReceiver> listen() override { only_outgoing(); }
  kj::Own<kj::NetworkAddress> clone() override {
    return kj::heap<https_address>(plain_->clone(), host_, ports_, trusted_);
  }
  kj::String toString() override { return plain_->toString(); }

private:
  kj::Own<kj::NetworkAddress> plain_;
  const std::string host_;  ///< The name that the server's certificate must contain.
  ports& ports_;
  const tls::shared_context trusted_;
};

class https_network final : public kj::Network {
public:
  https_network(ports& around, tls::shared_context trusted)
      : ports_(around), trusted_(std::move(trusted)) {}

  kj::Promise<kj::Own<kj::NetworkAddress>> parseAddress(kj::StringPtr address,
                                                        kj::uint default_port) override {
    return ports_.network.parseAddress(address, default_port)
        .then([this, host = client::host_name_of(address.cStr())](
                  kj::Own<kj::NetworkAddress>&& plain) -> kj::Own<kj::NetworkAddress> {
          return kj::heap<https_address>(kj::mv(plain), host, ports_, trusted_);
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
  if (!loaded) throw std::runtime_error(option + ": " + loaded.error().message);
  return *std::move(loaded);
}

std::optional<option_problem> check_trusted_cas(const option_values& values,
                                                const std::string& option) {
  // The examined contents end after 64 KiB, and a bundle of CAs can be longer.
  if (!examined_file(values, option)) return std::nullopt;
  const auto loaded = read_trusted_cas(values, option);
  if (loaded) return std::nullopt;
  return {{option, option + ": " + loaded.error().message,
           "name a PEM file with the receiver's CA, or omit the option to trust the system's CAs"}};
}

kj::Own<kj::HttpClient> new_http_client(ports& around, const kj::HttpHeaderTable& headers,
                                        tls::shared_context trusted) {
  if (!trusted) return kj::newHttpClient(around.kj_timer, headers, around.network, nullptr);
  kj::Own<kj::Network> secure = kj::heap<https_network>(around, std::move(trusted));
  auto client = kj::newHttpClient(around.kj_timer, headers, around.network, *secure);
  return client.attach(kj::mv(secure));
}

}  // namespace troupe::sdk
