#include "dns_actor.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include <kj/debug.h>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/sockets.hpp>

namespace dns {
namespace {

namespace role = troupe::role;

constexpr std::size_t max_connections = 128, max_cached_services = 10'000;
constexpr auto idle_timeout = 10 * kj::SECONDS, error_pause = 100 * kj::MILLISECONDS;
constexpr std::chrono::milliseconds max_cache_age{100};
constexpr std::size_t max_service_bytes = std::size_t{64} << 20U;

bool is_wildcard(const sdk::address& address) {
  return address.host == "0.0.0.0" || address.host == "::" || address.host == "*";
}

sdk::counter queries(sdk::component_context& context, const char* outcome) {
  return context.metrics->counter("dns_queries_total",
                                  "DNS messages, by outcome: answered, or ignored for an invalid "
                                  "query or a UDP error.",
                                  {{"outcome", outcome}});
}

}  // namespace

dns_actor::dns_actor(caf::actor_config& config, sdk::reactor_unit& home,
                     sdk::component_context& context)
    : pinned_actor(config, home, context.number, context.supervisor),
      tree_(context.wire<role::tree::actor>("tree")),
      broadcast_(context.wire<role::broadcast::actor>("broadcast")), ports_(context.ports),
      component_(context.name), mount_(context.options.text("services")),
      address_(context.options.address("listen")),
      zone_{context.options.text("domain"),
            static_cast<std::uint32_t>(context.options.milliseconds("ttl").count() / 1000),
            static_cast<std::uint32_t>(context.options.integer("weight_scale")),
            is_wildcard(address_) ? "" : address_.host},
      answered_(queries(context, "answered")), ignored_(queries(context, "ignored")) {}

caf::behavior dns_actor::make_behavior() {
  return handlers<role::component::actor, role::broadcast::listener>(
      [this](const role::tree::changes& subtree) { take_znodes(subtree); },
      [this](const role::broadcast::serving_changed& state) { serving_ = state.serving; },
      [this](const socket_failed& failure) { fail(failure.reason); },
      [this](const role::component::start&) { listen(); },
      [this](const role::component::stop&) { finish(); },
      [this](const role::component::report_status& request) {
        supervisor_.send(role::component::status_report{
            request.token, number_, {{"connections", std::to_string(connections_)}}});
      });
}

void dns_actor::on_exit() {
  tasks_ = nullptr;
  udp_ = nullptr;
  hosts_ = nullptr;
  reads_.clear();
  waiting_.clear();
  tcp_ = nullptr;
}

// ---------------------------------------------------------------- sockets

void dns_actor::listen() {
  broadcast_.send(role::broadcast::attach{self<role::broadcast::listener>()});
  hosts_ = kj::heap<host_cache>(ports_.clock, ports_.network, ports_.kj_timer);
  tasks_ = kj::heap<kj::TaskSet>(static_cast<kj::TaskSet::ErrorHandler&>(*this));
  tasks_->add(kj::evalNow([this] {
                return ports_.network.parseAddress(sdk::to_string(address_).c_str());
              }).then([this](kj::Own<kj::NetworkAddress>&& address) {
    tcp_ = address->listen();
    tasks_->add(accept_next());
    try {
      udp_ = kj::heap<udp_server>(
          ports_, address->bindDatagramPort(), is_wildcard(address_),
          [this](std::string_view bytes) { return answer(bytes, true); }, ignored_);
    } catch (const kj::Exception& error) {
      // The simulator's network has no UDP.
      if (error.getType() != kj::Exception::Type::UNIMPLEMENTED) throw;
    }
    std::vector<sdk::log::field> fields{{"component", component_},
                                        {"protocol", "dns"},
                                        {"address", sdk::to_string(address_)},
                                        {"port", address_.port}};
    if (sdk::is_loopback(address_))
      fields.emplace_back(
          "scope", troupe::formatted("this host only; set {}.listen to serve others", component_));
    sdk::log::write(sdk::log::level::info, "listening", fields);
    report_ready();
  }));
}

void dns_actor::taskFailed(kj::Exception&& error) {
  self<troupe::handle<socket_failed>>().send(socket_failed{
      troupe::formatted("{} cannot listen on {}: {}. Free the UDP and TCP port, or set another "
                        "address with the option `listen`.",
                        component_, sdk::to_string(address_), sdk::reason_of(error))});
}

kj::Promise<void> dns_actor::accept_next() {
  return kj::evalNow([this] { return tcp_->accept(); })
      .then(
          [this](kj::Own<kj::AsyncIoStream>&& stream) {
            if (connections_ < max_connections) {
              ++connections_;
              auto served = kj::evalNow([&] { return serve_stream(*stream); });
              // A connection ends with an error when the client closes it or stays silent.
              tasks_->add(served.attach(kj::mv(stream)).catch_([this](kj::Exception&&) {
                --connections_;
              }));
            }
            return accept_next();
          },
          [this](kj::Exception&&) {
            return ports_.kj_timer.afterDelay(error_pause).then([this] { return accept_next(); });
          });
}

kj::Promise<void> dns_actor::serve_stream(kj::AsyncIoStream& stream) {
  auto buffer = kj::heap<std::string>(2, '\0');
  auto& bytes = *buffer;
  auto exchange = stream.read(bytes.data(), bytes.size())
                      .then([&stream, &bytes] {
                        bytes.resize(static_cast<unsigned char>(bytes[0]) * std::size_t{256} +
                                     static_cast<unsigned char>(bytes[1]));
                        return stream.read(bytes.data(), bytes.size());
                      })
                      .then([this, &bytes] { return answer(bytes, false); })
                      .then([&stream, &bytes](const std::string& response) -> kj::Promise<void> {
                        if (response.empty()) return KJ_EXCEPTION(DISCONNECTED, "no query");
                        bytes = std::string{static_cast<char>(response.size() >> 8U),
                                            static_cast<char>(response.size())} +
                                response;
                        return stream.write(bytes.data(), bytes.size());
                      });
  return ports_.kj_timer.timeoutAfter(idle_timeout, exchange.attach(kj::mv(buffer)))
      .then([this] { return ports_.kj_timer.afterDelay(0 * kj::NANOSECONDS); })
      .then([this, &stream] { return serve_stream(stream); });
}

// ---------------------------------------------------------------- answers

kj::Promise<std::string> dns_actor::answer(std::string_view bytes, bool over_udp) {
  const auto asked = query::parse(bytes, zone_, over_udp);
  (asked ? answered_ : ignored_).add();
  if (!asked) return std::string{};
  if (asked->service().empty()) return asked->respond({});
  return refresh({}).then([this, asked = *asked] {
    const auto service = names_.znode_of(asked.service());
    return refresh(service).then([this, asked, service] { return respond(asked, service); });
  });
}

kj::Promise<std::string> dns_actor::respond(const query& asked, const std::string& service) {
  const auto found = services_.find(service);
  if (found == services_.end()) {
    // After NXDOMAIN, a resolver denies all names below this one (RFC 8020).
    if (names_.has_descendants(asked.relative_name()))
      return asked.respond({lookup::outcome::found});
    return asked.respond({serving_ ? lookup::outcome::missing : lookup::outcome::failed});
  }
  const auto& known = found->second;
  if (!known.has_host_names || !asked.wants_addresses())
    return asked.respond({known.result, known.endpoints, ports_.entropy.number()});
  return hosts_->refresh(known.endpoints).then([this, asked, endpoints = known.endpoints] {
    const auto resolved = hosts_->resolve(endpoints);
    return asked.respond({resolved.empty() ? lookup::outcome::failed : lookup::outcome::found,
                          resolved, ports_.entropy.number()});
  });
}

kj::Promise<void> dns_actor::refresh(const std::string& service) {
  auto read_at = service.empty() ? names_read_at_ : std::nullopt;
  if (const auto known = services_.find(service); known != services_.end())
    read_at = known->second.read_at;
  if (!serving_ || (read_at && ports_.clock.now() - *read_at < max_cache_age)) return kj::READY_NOW;
  auto read = kj::newPromiseAndFulfiller<void>();
  auto& queries_of_service = waiting_[service];
  queries_of_service.push_back(kj::mv(read.fulfiller));
  if (queries_of_service.size() > 1) return kj::mv(read.promise);
  reads_.emplace(++last_token_, service);
  // Without identities, the read sees only what everybody may read.
  tree_.send(role::tree::read_changes{.to = self<troupe::handle<role::tree::changes>>(),
                                      .token = last_token_,
                                      .prefix = service.empty() ? mount_ : mount_ + "/" + service,
                                      .after = {},
                                      .who = {},
                                      .most_bytes = max_service_bytes,
                                      .from = role::tree::read_changes::start::contents,
                                      .children_only = true});
  return kj::mv(read.promise);
}

void dns_actor::take_znodes(const role::tree::changes& subtree) {
  auto read = reads_.extract(subtree.token);
  if (read.empty()) return;
  const auto& service = read.mapped();
  if (service.empty()) {
    names_ = service_names{mount_, subtree.changes};
    names_read_at_ = ports_.clock.now();
  } else {
    update_service(service, subtree);
  }
  auto waiting = waiting_.extract(service);
  for (auto& done : waiting.mapped())
    done->fulfill();
}

void dns_actor::update_service(const std::string& service, const role::tree::changes& subtree) {
  const auto path = mount_ + "/" + service;
  const auto now = ports_.clock.now();
  if (subtree.too_large) {
    services_[service] = {lookup::outcome::failed, {}, now};
  } else if (subtree.changes.empty() || subtree.changes.front().path != path ||
             subtree.changes.front().what == role::tree::tree_change::kind::skipped) {
    services_.erase(service);
  } else {
    auto instances = std::move(services_[service].instances);
    auto endpoints = instances.available(path, subtree.changes);
    const bool has_host_names = std::ranges::any_of(
        endpoints, [](const endpoint& instance) { return ip_bytes(instance.address).empty(); });
    services_[service] = {lookup::outcome::found, std::move(endpoints), now, has_host_names,
                          std::move(instances)};
  }
  if (services_.size() > max_cached_services)
    std::erase_if(services_, [&](const auto& entry) { return entry.first != service; });
}

}  // namespace dns
