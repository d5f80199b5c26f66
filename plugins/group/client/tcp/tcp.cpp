// CAF's `publish` and `remote_actor` share one actor, which connects without a deadline and caches
// its handles by name. This network opens the sockets itself, and gives them to CAF's broker.
#include <troupe/patterns/entities_tcp.hpp>

#include <array>
#include <atomic>
#include <climits>
#include <optional>
#include <set>
#include <stdexcept>
#include <utility>

#include <unistd.h>

#include <caf/after.hpp>
#include <caf/io/doorman.hpp>
#include <caf/io/network/multiplexer.hpp>
#include <caf/io/scribe.hpp>
#include <caf/node_id.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>
#include <caf/system_messages.hpp>

#include <troupe/base/text.hpp>
#include <troupe/config/scalars.hpp>

#include "broker_adapter.hpp"
#include "sockets.hpp"

namespace troupe::groups {
namespace {

using interface_names = std::set<std::string>;

caf::error network_error(std::string message) {
  return to_caf_error({client::fault::system_error, "system_error", std::move(message)});
}

/// A wildcard is the same on all machines, and reaches no other.
std::string advertised_host(const std::string& host) {
  if (host != "0.0.0.0" && host != "::") return host;
  std::array<char, HOST_NAME_MAX + 1> name{};
  return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : host;
}

/// Gives `socket` to the broker, and returns the actor that its other end has published.
result<caf::actor, std::string> shake_hands(caf::actor_system& system, sockets::handle socket,
                                            std::uint16_t port) {
  caf::actor member;
  std::string reason = "that port has no actor";
  const caf::scoped_actor self{system};
  self->request(broker_of(system), sockets::connect_timeout, caf::connect_atom_v,
                system.middleman().backend().new_scribe(socket.release()), port)
      .receive([&](const caf::node_id&, const caf::strong_actor_ptr& published,
                   const interface_names&) { member = caf::actor_cast<caf::actor>(published); },
               [&](const caf::error& error) {
                 reason = error == caf::sec::request_timeout
                              ? "the process accepts connections, but does not answer"
                              : "CAF's handshake has failed; check that a member has that port, "
                                "and that both have the same version of CAF";
               });
  if (!member) return reason;
  return member;
}

/// A handshake does not prove that a route exists. The broker keeps one connection to each node, so
/// it can prefer a dead one, and two nodes that connect at once can each choose the other's.
bool answers(caf::actor_system& system, const caf::actor& member) {
  bool has_answered = false;
  const caf::scoped_actor self{system};
  self->monitor(member);
  // CAF itself answers this message. A request would not notice the end of the connection.
  self->send(member, caf::sys_atom_v, caf::get_atom_v, std::string{"info"});
  self->receive([&](caf::ok_atom, const std::string&, const caf::strong_actor_ptr&,
                    const std::string&) { has_answered = true; },
                [](const caf::down_msg&) { /* no answer */ },
                caf::after(sockets::connect_timeout) >> [] { /* no answer */ });
  return has_answered;
}

result<caf::actor, std::string> reach(caf::actor_system& system, const std::string& text) {
  const auto address = config::parse_address(text);
  if (!address.value) return std::string{"that address is not HOST:PORT"};
  const auto socket = sockets::connect(*address.value);
  if (!socket) return socket.error();
  // The broker has no message that closes a connection, so this function keeps a descriptor.
  auto copy = sockets::duplicate(*socket);
  if (!copy) return copy.error();
  auto member = shake_hands(system, std::move(*copy), address.value->port);
  if (member && answers(system, *member)) return member;
  sockets::shut_down(*socket);
  return member ? "the member does not answer on the new connection" : member.error();
}

class tcp_network final : public network {
public:
  tcp_network(caf::actor_system& system, std::optional<sdk::address> own)
      : system_(system), own_(std::move(own)) {
    if (!system.has_middleman())
      throw std::invalid_argument{"groups::tcp needs CAF's middleman; load it with "
                                  "CAF_MAIN(caf::io::middleman), or in the actor_system_config"};
  }

  caf::expected<std::string> listen(const caf::actor& member) override {
    if (!own_) return network_error("a member must listen; give groups::tcp a host and a port");
    const auto refuse = [this](const std::string& reason) {
      return network_error(formatted("cannot listen at {}: {}", to_string(*own_), reason));
    };
    auto socket = sockets::listen(*own_);
    if (!socket) return refuse(socket.error());
    auto doorman = system_.middleman().backend().new_doorman(socket->release());
    const std::uint16_t port = doorman->port();
    if (std::uint16_t none = 0; !open_port_.compare_exchange_strong(none, port))
      return refuse("another member has this network; call groups::tcp for each group");
    caf::anon_send(broker_of(system_), caf::publish_atom_v, std::move(doorman), port,
                   caf::actor_cast<caf::strong_actor_ptr>(member), interface_names{});
    return to_string(sdk::address{advertised_host(own_->host), port});
  }

  void close() noexcept override {
    if (const std::uint16_t port = open_port_.exchange(0))
      caf::anon_send(broker_of(system_), caf::close_atom_v, port);
  }

  caf::expected<caf::actor> connect(const std::string& address) override {
    auto member = reach(system_, address);
    if (!member)
      return network_error(formatted("cannot connect to {}: {}", address, member.error()));
    return std::move(*member);
  }

private:
  caf::actor_system& system_;
  const std::optional<sdk::address> own_;
  std::atomic<std::uint16_t> open_port_ = 0;  ///< Zero unless a member listens.
};

}  // namespace

std::shared_ptr<network> tcp(caf::actor_system& system, std::string host, std::uint16_t port,
                             tcp_settings settings) {
  if (host.empty())
    throw std::invalid_argument{"groups::tcp needs a host; \"0.0.0.0\" stands for all addresses"};
  sdk::address own{std::move(host), port};
  if (!sdk::is_loopback(own) && !settings.trusted_network) {
    throw std::invalid_argument{
        formatted("groups::tcp refuses to listen at {}, because any host that reaches this port "
                  "could call the entities. Listen at 127.0.0.1, or let only your own hosts reach "
                  "the port and pass {{.trusted_network = true}}",
                  to_string(own))};
  }
  return std::make_shared<tcp_network>(system, std::move(own));
}

std::shared_ptr<network> tcp(caf::actor_system& system) {
  return std::make_shared<tcp_network>(system, std::nullopt);
}

}  // namespace troupe::groups
