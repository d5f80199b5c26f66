#include "dns_actor.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include <kj/debug.h>

#include <troupe/base/prng.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/sockets.hpp>

namespace dns {
namespace {

namespace role = troupe::role;

constexpr std::size_t max_connections = 128, max_cached_services = 10'000;
constexpr auto idle_timeout = 10 * kj::SECONDS, error_pause = 100 * kj::MILLISECONDS;
constexpr std::chrono::milliseconds max_cache_age{100};
constexpr std::size_t max_service_bytes = std::size_t{64} << 20U;

sdk::counter queries(sdk::component_context& context, const char* outcome) {
  return context.metrics->counter("dns_queries_total",
                                  "DNS messages; ignored ones were no valid query.",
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
            static_cast<std::uint32_t>(context.options.integer("weight_scale"))},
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
  reads_.clear();
  datagrams_ = nullptr;
  udp_ = nullptr;
  tcp_ = nullptr;
}

// ---------------------------------------------------------------- sockets

void dns_actor::listen() {
  broadcast_.send(role::broadcast::attach{self<role::broadcast::listener>()});
  tasks_ = kj::heap<kj::TaskSet>(static_cast<kj::TaskSet::ErrorHandler&>(*this));
  tasks_->add(kj::evalNow([this] {
                return ports_.network.parseAddress(sdk::to_string(address_).c_str());
              }).then([this](kj::Own<kj::NetworkAddress>&& address) {
    tcp_ = address->listen();
    tasks_->add(accept_next());
    try {
      udp_ = address->bindDatagramPort();
      datagrams_ = udp_->makeReceiver();
      tasks_->add(serve_datagrams());
    } catch (const kj::Exception& error) {
      // The simulator's network has no UDP.
      if (error.getType() != kj::Exception::Type::UNIMPLEMENTED) throw;
    }
    sdk::log::info("listening", {{"component", component_},
                                 {"protocol", "dns"},
                                 {"address", sdk::to_string(address_)},
                                 {"port", address_.port}});
    report_ready();
  }));
}

void dns_actor::taskFailed(kj::Exception&& error) {
  self<troupe::handle<socket_failed>>().send(socket_failed{
      component_ + " cannot listen on " + sdk::to_string(address_) + ": " + sdk::reason_of(error) +
      ". Free the UDP and TCP port, or set another address with the option `listen`."});
}

/// An error concerns one datagram, such as one whose sender cannot be reached.
kj::Promise<void> dns_actor::serve_datagrams() {
  return kj::evalLater([this] { return datagrams_->receive(); })
      .then([this] {
        const auto bytes = datagrams_->getContent().value.asChars();
        return answer({bytes.begin(), bytes.size()}, true);
      })
      .then([this](const std::string& response) -> kj::Promise<void> {
        if (response.empty()) return kj::READY_NOW;
        auto bytes = kj::heapString(response.data(), response.size());
        return udp_->send(bytes.begin(), bytes.size(), datagrams_->getSource())
            .attach(kj::mv(bytes))
            .ignoreResult();
      })
      .catch_([this](kj::Exception&&) { ignored_.add(); })
      // A timer lets the loop serve its other sockets during a flood.
      .then([this] { return ports_.kj_timer.afterDelay(0 * kj::NANOSECONDS); })
      .then([this] { return serve_datagrams(); });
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
  return refresh(asked->service()).then([this, asked = *asked] {
    const auto found = services_.find(asked.service());
    if (found == services_.end())
      return asked.respond({serving_ ? lookup::outcome::missing : lookup::outcome::failed});
    // Many clients use the first address, and a long list is cut.
    auto& [result, endpoints, read_at] = found->second;
    std::shuffle(endpoints.begin(), endpoints.end(), troupe::prng{ports_.entropy.number()});
    return asked.respond({result, endpoints});
  });
}

kj::Promise<void> dns_actor::refresh(const std::string& service) {
  const auto known = services_.find(service);
  if (!serving_ ||
      (known != services_.end() && ports_.clock.now() - known->second.read_at < max_cache_age))
    return kj::READY_NOW;
  auto read = kj::newPromiseAndFulfiller<void>();
  reads_.emplace(++last_token_, open_read{service, kj::mv(read.fulfiller)});
  // Without identities, the read sees only what everybody may read.
  tree_.send(role::tree::read_changes{self<troupe::handle<role::tree::changes>>(),
                                      last_token_,
                                      mount_ + "/" + service,
                                      {},
                                      {},
                                      max_service_bytes,
                                      role::tree::read_changes::start::contents});
  return kj::mv(read.promise);
}

void dns_actor::take_znodes(const role::tree::changes& subtree) {
  auto read = reads_.extract(subtree.token);
  if (read.empty()) return;
  const auto& service = read.mapped().service;
  const auto path = mount_ + "/" + service;
  const auto now = ports_.clock.now();
  if (subtree.too_large)
    services_[service] = {lookup::outcome::failed, {}, now};
  else if (subtree.changes.empty() || subtree.changes.front().path != path ||
           subtree.changes.front().what == role::tree::tree_change::kind::skipped)
    services_.erase(service);
  else
    services_[service] = {lookup::outcome::found, available_endpoints(path, subtree.changes), now};
  if (services_.size() > max_cached_services)
    std::erase_if(services_, [&](const auto& entry) { return entry.first != service; });
  read.mapped().done->fulfill();
}

}  // namespace dns
