#include <troupe/sdk/listener.hpp>

#include <cerrno>
#include <cstring>
#include <optional>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/log.hpp>

#include "runtime/sdk/listener/open_certificates.hpp"
#include "runtime/sdk/listener/tls_acceptor.hpp"

namespace troupe::sdk {

/// Everything that belongs to the reactor's event loop.
class listener::running {
public:
  /// `credentials` is null if TLS is off.
  running(listener& owner, listener_events events, std::unique_ptr<tls_credentials> credentials)
      : owner_(owner), ports_(owner.ports_), settings_(owner.settings_), events_(std::move(events)),
        credentials_(std::move(credentials)), handshaker_(ports_.workers),
        accept_log_(ports_, owner.component_, "accept_failed", 1) {
    if (settings_.only_connects) return;
    if (credentials_) {
      acceptor_.emplace(ports_, *owner.metrics_,
                        tls_acceptor::settings{owner.component_, owner.tls_,
                                               settings_.handshake_timeout,
                                               events_.handshake_failed},
                        *credentials_, handshaker_,
                        [this](accepted_connection connection) { secured(kj::mv(connection)); });
      credentials_->on_reload = [this] {
        certificates.notify_revoked(credentials_->current());
        report_revocations();
      };
      report_revocations();
    }
    task_ = bind(settings_.all_addresses)
                .then([this](kj::Own<kj::ConnectionReceiver>&& receiver) {
                  opened(kj::mv(receiver));
                  return accept_next();
                })
                .eagerlyEvaluate([this](kj::Exception&& error) { cannot_listen(error); });
  }
  ~running() noexcept {}  // NOLINT: KJ's destructors may throw, and must not here

  [[nodiscard]] tls::shared_context tls_context() const {
    return credentials_ ? credentials_->shared() : nullptr;
  }

  kj::Promise<kj::Own<kj::AsyncIoStream>> connect_with_tls(kj::NetworkAddress& to,
                                                           std::string host) {
    using stream_promise = kj::Promise<kj::Own<kj::AsyncIoStream>>;
    return to.connect().then([this, &to, host = std::move(host)](kj::Own<kj::AsyncIoStream>&& raw) {
      auto session = tls::engine::client(credentials_->current(), host, ports_.clock.wall());
      return handshaker_.run(kj::mv(raw), std::move(session), true)
          .then(
              [](kj::Own<tls::stream>&& secured) -> stream_promise {
                return kj::Own<kj::AsyncIoStream>{kj::mv(secured)};
              },
              [this, &to](kj::Exception&& error) -> stream_promise {
                const bool is_plain = error.getType() == kj::Exception::Type::UNIMPLEMENTED;
                if (is_plain && owner_.tls_.mode == tls_mode::optional) return to.connect();
                return kj::Exception{error.getType(), __FILE__, __LINE__,
                                     kj::str("TLS: ", error.getDescription())};
              });
    });
  }

  open_certificates certificates;

private:
  static constexpr auto accept_pause = 100 * kj::MILLISECONDS;

  kj::Promise<kj::Own<kj::ConnectionReceiver>> bind(bool both_families) {
    const auto port = settings_.where.port;
    const auto text =
        both_families ? "*:" + std::to_string(port) : to_string({owner_.bound_.host, port});
    auto bound = kj::evalNow([&] {
                   return ports_.network.parseAddress(text.c_str());
                 }).then([](kj::Own<kj::NetworkAddress>&& parsed) { return parsed->listen(); });
    if (!both_families && owner_.bound_.host != "::") return bound;
    return bound.catch_([this, both_families](kj::Exception&& error) {
      const std::string_view reason = error.getDescription().cStr();
      if (!both_families && reason.find(std::strerror(EAFNOSUPPORT)) == reason.npos)
        return kj::Promise<kj::Own<kj::ConnectionReceiver>>{kj::mv(error)};
      owner_.bound_.host = "0.0.0.0";  // The kernel may lack IPv6.
      return bind(false);
    });
  }

  void report_revocations() {
    if (events_.revocations_loaded && !owner_.tls_.files.crl.empty())
      events_.revocations_loaded(credentials_->current().revoked_ids());
  }

  void opened(kj::Own<kj::ConnectionReceiver> receiver) {
    receiver_ = kj::mv(receiver);
    if (settings_.keepalive) keep_alive(*receiver_);
    owner_.bound_.port = static_cast<std::uint16_t>(receiver_->getPort());
    const auto mode = owner_.tls_.mode;
    std::string scheme;
    if (settings_.protocol == "http") scheme = mode == tls_mode::required ? "https://" : "http://";
    std::vector<log::field> fields{{"component", owner_.component_},
                                   {"protocol", settings_.protocol},
                                   {"address", scheme + to_string(owner_.bound_)},
                                   {"port", owner_.bound_.port}};
    if (credentials_)
      fields.emplace_back("tls", mode == tls_mode::required ? "required" : "optional");
    if (settings_.member_host.empty() && is_loopback(owner_.bound_)) {
      fields.emplace_back(
          "scope", formatted("this host only; set {}.listen to serve others", owner_.component_));
    }
    log::write(log::level::info, "listening", fields);
    events_.ready();
  }

  void cannot_listen(const kj::Exception& error) {
    const auto& component = owner_.component_;
    events_.failed(formatted(
        "{} cannot listen on {}: {}{}. Give {} another address with the option `listen`, or free "
        "the port if it is in use.",
        component, to_string(settings_.where), reason_of(error),
        settings_.dispensable ? ". The server continues without it, and retries" : "", component));
  }

  kj::Promise<void> accept_next() {
    return kj::evalNow([this] { return receiver_->accept(); })
        .then(
            [this](kj::Own<kj::AsyncIoStream>&& socket) {
              accepted(kj::mv(socket));
              return accept_next();
            },
            [this](kj::Exception&& error) {
              accept_failed(error);
              return ports_.kj_timer.afterDelay(accept_pause).then([this] {
                return accept_next();
              });
            });
  }

  void accepted(kj::Own<kj::AsyncIoStream> socket) {
    auto peer = peer_of(*socket);
    if (!peer) return;
    accepted_connection connection{kj::mv(socket), std::move(*peer)};
    if (acceptor_) return acceptor_->add(kj::mv(connection));
    events_.accepted(kj::mv(connection));
  }

  /// The handshake may have begun before the newest revocation list was loaded.
  void secured(accepted_connection connection) {
    const auto chain = connection.session ? connection.session->verified_chain().lock() : nullptr;
    if (!chain || !credentials_->current().revokes(*chain))
      return events_.accepted(kj::mv(connection));
    if (events_.handshake_failed) events_.handshake_failed(connection.peer);
  }

  void accept_failed(const kj::Exception& error) {
    if (events_.accept_failed) events_.accept_failed();
    const auto left_out = accept_log_.take();
    if (!left_out) return;
    log::write(settings_.dispensable ? log::level::warning : log::level::error, "accept_failed",
               {{"component", owner_.component_},
                {"reason", reason_of(error)},
                {"left_out", *left_out},
                {"do", "if file descriptors ran out, raise the limit of open files or lower "
                       "max_connections of the gateways; otherwise check memory and the network"}});
  }

  listener& owner_;
  sdk::ports& ports_;
  const listener_settings& settings_;
  const listener_events events_;
  const std::unique_ptr<tls_credentials> credentials_;
  tls_handshaker handshaker_;
  std::optional<tls_acceptor> acceptor_;
  bounded_log accept_log_;
  kj::Own<kj::ConnectionReceiver> receiver_;
  kj::Promise<void> task_ = nullptr;
};

listener::listener(const component_context& context, listener_settings settings)
    : ports_(context.ports), component_(context.name), metrics_(context.metrics),
      settings_(std::move(settings)), tls_(tls_options::of(context.options)),
      bound_{settings_.where.host, 0} {}

listener::~listener() = default;

void listener::start(listener_events events) {
  TROUPE_CHECK(!running_, "a listener starts once");
  std::unique_ptr<tls_credentials> credentials;
  if (tls_.mode != tls_mode::off) {
    auto loaded = tls_credentials::load(ports_, *metrics_, component_, tls_.files);
    if (!loaded)
      return events.failed(
          formatted("{} cannot start TLS: {}", component_, loaded.error().message));
    credentials = std::move(*loaded);
  } else if (!tls_.files.certificate.empty()) {
    log::warning("tls_not_enabled", {{"component", component_},
                                     {"do", "set tls to required or optional; without that, "
                                            "tls_certificate has no effect"}});
  }
  running_ = std::make_unique<running>(*this, std::move(events), std::move(credentials));
}

void listener::stop() { running_.reset(); }

void listener::on_revocation(const accepted_connection& connection, std::function<void()> revoked) {
  if (connection.session != nullptr && !tls_.files.crl.empty())
    running_->certificates.add(connection.session->verified_chain(), std::move(revoked));
}

tls::shared_context listener::tls_context() const {
  return running_ ? running_->tls_context() : nullptr;
}

listener::status listener::with_tls_status(status facts) const {
  const auto context = tls_context();
  if (!context) return facts;
  const auto subject = formatted("component '{}': ", component_);
  if (const auto error = context->expiry_error(ports_.clock.wall()))
    facts.emplace_back("tls_expired", subject + *error);
  if (settings_.member_host.empty()) return facts;
  const bool as_client = tls_.client_certificates != tls::client_certificates::none;
  if (const auto error = context->member_error(settings_.member_host, as_client))
    facts.emplace_back("warning", subject + *error);
  return facts;
}

kj::Promise<kj::Own<kj::AsyncIoStream>> listener::connect(kj::Own<kj::NetworkAddress> to,
                                                          std::string host) {
  if (tls_.mode != tls_mode::off && !running_) {
    return kj::Exception{kj::Exception::Type::FAILED, __FILE__, __LINE__,
                         kj::str("TLS: no certificate is loaded; check tls_certificate")};
  }
  auto connected =
      tls_.mode == tls_mode::off ? to->connect() : running_->connect_with_tls(*to, std::move(host));
  return connected.attach(kj::mv(to));
}

}  // namespace troupe::sdk
