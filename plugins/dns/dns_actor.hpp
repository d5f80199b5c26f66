/// `gateway.dns`: answers from this member's own copy of the tree.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <kj/async-io.h>

#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/tree.hpp>
#include <troupe/sdk/component_context.hpp>

#include "dns_message.hpp"
#include "host_cache.hpp"
#include "udp_server.hpp"

namespace dns {

namespace sdk = troupe::sdk;

struct socket_failed {
  std::string reason;
};

/// While its server has no leader, the gateway repeats its last answers, so that an election stops
/// no traffic.
class dns_actor final : public sdk::pinned_actor, private kj::TaskSet::ErrorHandler {
public:
  dns_actor(caf::actor_config& config, sdk::reactor_unit& home, sdk::component_context& context);
  /// Only KJ's types could throw.
  ~dns_actor() noexcept override {}  // NOLINT(modernize-use-equals-default)

  caf::behavior make_behavior() override;
  void on_exit() override;
  const char* name() const override { return "gateway.dns"; }

private:
  struct known_service {
    lookup::outcome result = lookup::outcome::failed;
    std::vector<endpoint> endpoints = {};
    troupe::monotonic_time read_at = {};
    bool has_host_names = false;
    service_instances instances = {};
  };

  void listen();
  kj::Promise<void> accept_next();
  kj::Promise<void> serve_stream(kj::AsyncIoStream& stream);
  void taskFailed(kj::Exception&& error) override;

  /// The response is empty if the bytes get none.
  kj::Promise<std::string> answer(std::string_view bytes, bool over_udp);
  kj::Promise<std::string> respond(const query& asked, const std::string& service);
  /// Reads the service again unless its entry is recent; for an empty name, `names_`.
  kj::Promise<void> refresh(const std::string& service);
  void update_service(const std::string& service, const troupe::role::tree::changes& subtree);
  void take_znodes(const troupe::role::tree::changes& subtree);

  const troupe::role::tree::actor tree_;
  const troupe::role::broadcast::actor broadcast_;
  sdk::ports& ports_;
  const std::string component_, mount_;
  const sdk::address address_;
  const zone zone_;
  const sdk::counter answered_, ignored_;

  bool serving_ = false;
  service_names names_;
  std::optional<troupe::monotonic_time> names_read_at_;
  /// Only the services that exist, by their znode's name.
  std::map<std::string, known_service> services_;
  /// The service of each open read, by token. An empty name stands for the names of all services.
  std::map<std::uint64_t, std::string> reads_;
  /// The queries that share each open read, by its service.
  std::map<std::string, std::vector<kj::Own<kj::PromiseFulfiller<void>>>> waiting_;
  std::uint64_t last_token_ = 0;
  std::size_t connections_ = 0;
  kj::Own<kj::ConnectionReceiver> tcp_;
  kj::Own<host_cache> hosts_;
  kj::Own<udp_server> udp_;
  kj::Own<kj::TaskSet> tasks_;
};

}  // namespace dns

TROUPE_MESSAGE(dns::socket_failed)
