#include "actors/gateway/http/http_actor.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <troupe/roles/reload.hpp>
#include <troupe/sdk/available_memory.hpp>
#include <troupe/sdk/gateway_auditor.hpp>
#include <troupe/sdk/file_option.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/reconfigure.hpp>
#include <troupe/sdk/sockets.hpp>

#include "actors/gateway/http/connection/responses.hpp"
#include "actors/gateway/sessions/access_change.hpp"

namespace troupe::http {

using namespace std::chrono_literals;

namespace {

/// How long a stop waits for answers that are being sent.
constexpr auto drain_time = 1s;
/// This many connections may use the descriptors that the process reserves, so that monitoring
/// still works when clients have taken all others.
constexpr std::size_t privileged_connections = 64;

/// The default is a small share, because a body is copied several times on its way to the log.
std::size_t max_held_bytes_of(const sdk::option_values& options, sdk::disk& disk) {
  if (options.has("max_held_bytes")) return options.bytes("max_held_bytes");
  constexpr std::uint64_t min_default = 16 << 20, max_default = 512 << 20;
  const auto memory = sdk::available_memory(disk);
  return memory ? std::clamp(*memory / 8, min_default, max_default) : max_default;
}

std::optional<api_settings> api_settings_of(const sdk::option_values& options, sdk::disk& disk) {
  if (!options.boolean("api")) return std::nullopt;
  // A quarter of the connections stays free for keepalives, releases and health checks.
  return api_settings{{options.bytes("max_body_bytes"), options.bytes("max_data_bytes")},
                      static_cast<std::size_t>(options.integer("max_connections")) * 3 / 4,
                      max_held_bytes_of(options, disk),
                      public_url_of(options).value_or(public_url{})};
}

}  // namespace

http_actor::http_actor(caf::actor_config& config, sdk::reactor_unit& home,
                       sdk::component_context& context)
    : sdk::pinned_actor(config, home, context.number, context.supervisor),
      broadcast_(context.wire<role::broadcast::actor>("broadcast")),
      admin_(context.wire<role::admin::actor>("admin")),
      recipes_(context.wire<role::recipe::host>("recipes")), overview_(context.overview),
      local_admins_(context.deployment.admins),
      ports_(context.ports), component_(context.name), address_(context.options.address("listen")),
      most_clients_(static_cast<std::size_t>(context.options.integer("max_connections"))),
      request_timeout_(context.options.duration("request_timeout")),
      idle_timeout_(context.options.duration("idle_timeout")),
      most_entries_(static_cast<std::size_t>(context.options.integer("max_list_entries"))),
      file_limit_(sdk::file_limit()), proxy_(public_url_of(context.options)),
      api_settings_(api_settings_of(context.options, ports_.disk)),
      audit_(sdk::gateway_auditor::create(context)),
      access_(context.options, audit_, local_admins_), usage_(context, "http"),
      listener_(context, {.protocol = "http",
                          .where = address_,
                          .handshake_timeout = request_timeout_,
                          .dispensable = true}),
      metrics_(context.metrics) {
  connections_ = metrics_->gauge("troupe_http_connections", "Open connections of HTTP clients.");
  held_bytes_ = metrics_->gauge("troupe_http_held_bytes",
                                "Bytes of request bodies and unsent output that count towards "
                                "max_held_bytes.");
  closed_for_room_ =
      metrics_->counter("troupe_http_connections_closed_for_room_total",
                        "HTTP connections closed or refused at max_connections or near the "
                        "limit of open files.");
  for (std::size_t i = 0; i < answers_.size(); ++i) {
    answers_[i] = metrics_->counter("troupe_http_requests_total",
                                    "HTTP requests by status class. The class is none if the "
                                    "request ended without a response.",
                                    {{"status", i == 0 ? "none" : std::to_string(i) + "xx"}});
  }
}

template <class Handler>
void http_actor::deliver(std::uint64_t token, const Handler& handler) {
  if (auto* const request = gateway_ ? gateway_->requests.find(token) : nullptr)
    request->deliver([&] { handler(*request); });
}

caf::behavior http_actor::make_behavior() {
  return handlers<role::component::actor, role::overview::asker, role::findings::asker,
                  role::admin::asker, role::recipe::caller, role::api::client,
                  role::broadcast::asker, role::access::follower>(
      [this](role::access::changed& m) { take_policy(m); },
      [this](const role::access::synced& m) {
        deliver(m.number, [&](request_record& request) { request.on_synced(m.succeeded); });
      },
      [this](role::api::reply& m) {
        deliver(m.number, [&](request_record& request) { request.on_reply(m); });
      },
      [this](const role::api::changes& m) {
        deliver(m.number, [&](request_record& request) { request.on_changes(m); });
      },
      [this](role::backup::reply& m) {
        deliver(m.token, [&](request_record& request) { request.on_backup(m); });
      },
      [this](role::overview::report& m) { take_overview({std::move(m), {}}); },
      [this](const role::findings::report& m) { take_overview(m); },
      [this](role::admin::answer& m) {
        take_page(m.token, page{200, std::move(m.media_type), std::move(m.body)});
      },
      [this](const role::recipe::answered& m) { take_page(m.call, recipe_page(m)); },
      [this](const role::broadcast::inspection& m) {
        if (!gateways::quorum_probe::found_no_quorum(m)) return;
        clients_.clear();
        finish();
      },
      [this](const client_gone& m) {
        clients_.erase(m.number);
        finish_if_silent();
      },
      [this](const sdk::reconfigure& m) { take_options(m.options); },
      [this](const role::reload::mount_removed& m) { api_->recipes.remove(m.component); },
      [this](const listening_failed& m) { fail(m.reason); },
      [this](const role::component::start&) { start(); },
      [this](const role::component::stop&) { stop(); },
      [this](const role::component::report_status& m) { report_status(m.token); });
}

void http_actor::on_exit() {
  stop_timer_.reset();
  quorum_probe_.stop();
  listener_.stop();
  clients_.clear();
  gateway_.reset();
  api_.reset();
}

void http_actor::take_page(std::uint64_t token, page made) {
  deliver(token, [&](request_record& request) { request.on_page(made); });
}

void http_actor::take_overview(const role::findings::report& report) {
  if (!gateway_) return;
  for (auto& token : gateway_->overviews)
    if (token == report.own.token) token.reset();
  const auto is_waiting = [](const request_record& request) {
    return request.state() == request_state::awaiting_overview;
  };
  for (const auto token : gateway_->requests.tokens_if(is_waiting))
    deliver(token, [&](request_record& request) { request.on_overview(report); });
}

// ---------------------------------------------------------------- life

void http_actor::start() {
  // First, so that the native port is guarded even if this gateway cannot start.
  if (!access_.admins().empty())
    role::api::host{recipes_.pointer()}.send(role::api::set_admins{access_.admins()});
  if (auto error = access_.load_tokens(ports_.disk)) return fail(std::move(error->message));
  // Requests are slower than one a nanosecond, so a restarted gateway reuses no number.
  const auto first = static_cast<std::uint64_t>(ports_.clock.now().since_start.count());
  const auto policy_source =
      role::access::source_of(recipes_ ? recipes_.pointer() : admin_.pointer());
  gateway_.emplace(gateway_context{.ports = ports_,
                                   .access = access_,
                                   .traffic = usage_.clients(),
                                   .answers = answers_,
                                   .self = self<handle<client_gone>>().pointer(),
                                   .component = number_,
                                   .admin = admin_,
                                   .recipes = recipes_,
                                   .overview = overview_,
                                   .policy_source = policy_source,
                                   .request_timeout = request_timeout_,
                                   .idle_timeout = idle_timeout_,
                                   .is_behind_proxy = proxy_.has_value(),
                                   .max_list_entries = most_entries_,
                                   .requests = request_table{first}});
  if (api_settings_) {
    gateway_->api = &api_.emplace(*api_settings_, ports_, *metrics_);
    role::reload::actor{overview_.pointer()}.send(
        role::reload::subscribe{number_, self<role::reload::listener>()});
  }
  if (!policy_source) return listen();
  awaits_policy_ = true;
  policy_source.send(role::access::follow{number_, self<role::access::follower>()});
}

/// The native gateway ends watches and waiting calls. Only a backup passes it by.
void http_actor::take_policy(role::access::changed& message) {
  const gateways::access_change change{access_.state().policy, message.policy};
  access_.use(std::move(message));
  if (std::exchange(awaits_policy_, false) && !stopping_) listen();
  if (!change.is_restrictive()) return;
  for (const auto& [number, client] : clients_) {
    const auto caller = client->backup_caller();
    if (caller && change.loss_of(caller) != gateways::access_loss::none)
      self<handle<client_gone>>().send(client_gone{number});
  }
}

void http_actor::take_options(const sdk::option_values& options) {
  access_control changed{options, audit_, local_admins_};
  if (changed.admins() != access_.admins())
    role::api::host{recipes_.pointer()}.send(role::api::set_admins{changed.admins()});
  // The file was valid a moment ago. Keeping the old tokens could keep a revoked one.
  if (auto error = changed.load_tokens(ports_.disk, sdk::examined_file(options, "tokens_file")))
    return fail(std::move(error->message));
  changed.use(access_.state());
  access_ = std::move(changed);
  // A watch, a waiting call or a backup must not outlive its token.
  std::erase_if(clients_, [](const auto& one) { return one.second->uses_withdrawn_token(); });
  most_clients_ = static_cast<std::size_t>(options.integer("max_connections"));
  most_entries_ = static_cast<std::size_t>(options.integer("max_list_entries"));
  if (gateway_) gateway_->max_list_entries = most_entries_;
  if (!api_) return;
  const auto settings = api_settings_of(options, ports_.disk);
  api_->settings.limits = settings->limits;
  api_->waiting.set_limit(api_->settings.max_waiting = settings->max_waiting);
}

void http_actor::stop() {
  if (std::exchange(stopping_, true)) return;
  listener_.stop();
  std::erase_if(clients_, [](const auto& one) { return !one.second->is_busy(); });
  if (gateway_) {
    gateway_->is_stopping = true;
    for (const auto token : gateway_->requests.tokens_if([](const auto&) { return true; }))
      deliver(token, [](request_record& request) { request.on_stop(); });
  }
  // An actor can finish only while it handles a message.
  stop_timer_ = ports_.timers.after(drain_time, [this] {
    for (const auto& [number, client] : clients_)
      self<handle<client_gone>>().send(client_gone{number});
  });
  quorum_probe_.start(broadcast_, self<role::broadcast::asker>());
  finish_if_silent();
}

void http_actor::finish_if_silent() {
  if (stopping_ && clients_.empty()) finish();
}

void http_actor::listen() {
  listener_.start({
      .ready =
          [this] {
            if (api_) log_console_address();
            report_ready();
          },
      .failed =
          [this](std::string reason) {
            self<handle<listening_failed>>().send(listening_failed{std::move(reason)});
          },
      .accepted = [this](sdk::accepted_connection incoming) { accepted(kj::mv(incoming)); },
      .handshake_failed =
          [this](const sdk::peer_name& peer) {
            if (audit_) audit_->handshake_failed(audit_protocol::http, peer.address);
          },
      .revocations_loaded =
          [this](tls::certificate_set revoked) {
            if (!api_) return;
            role::api::host{recipes_.pointer()}.send(
                role::api::set_revoked_certificates{number_, std::move(revoked)});
          },
  });
}

void http_actor::log_console_address() const {
  if (proxy_)
    return sdk::log::info("web_console", {{"url", proxy_->origin + proxy_->prefix + "/ui/"}});
  auto bound = listener_.bound();
  if (bound.host == "127.0.0.1" || bound.host == "0.0.0.0" || bound.host == "::")
    bound.host = "localhost";
  const std::string scheme = listener_.tls().mode == sdk::tls_mode::off ? "http://" : "https://";
  sdk::log::info("web_console", {{"url", scheme + sdk::to_string(bound) + "/ui/"}});
}

/// Whether there is room for one more connection. A client that dawdles over its request loses its
/// place to the next that comes, so nobody can keep others out by being slow.
bool http_actor::make_room(const kj::AsyncIoStream& socket) {
  const bool lacks_files =
      clients_.size() >= privileged_connections && sdk::is_among_last_files(socket, file_limit_);
  if (clients_.size() < most_clients_ && !lacks_files) return true;
  closed_for_room_.add();
  auto longest = clients_.end();
  for (auto one = clients_.begin(); one != clients_.end(); ++one) {
    if (one->second->is_busy()) continue;
    const bool longer =
        longest == clients_.end() || one->second->silent_since() < longest->second->silent_since();
    if (longer) longest = one;
  }
  if (longest == clients_.end()) return false;
  clients_.erase(longest);
  return true;
}

/// An empty socket takes a short response at once, so the gateway does not wait for the write.
void http_actor::refuse(kj::AsyncIoStream& socket) {
  if (!api_) return;
  const auto response = closing_response(api_error{429, "throttled",
                                          "the server has reached max_connections of gateway.http "
                                          "or its limit of open files; retry later, or raise that "
                                          "limit", {},
                                          most_clients_, most_clients_ + 1},
                                         gateway_->date());
  const auto written = kj::evalNow([&] { return socket.write(response.data(), response.size()); });
}

void http_actor::accepted(sdk::accepted_connection incoming) {
  auto& socket = incoming.stream;
  if (!make_room(*socket)) return refuse(*socket);
  const auto number = next_number_++;
  const auto gone = [this, number] { self<handle<client_gone>>().send(client_gone{number}); };
  listener_.on_revocation(incoming, gone);
  auto client = std::make_unique<http_connection>(number, *gateway_, kj::mv(incoming));
  clients_.emplace(number, std::move(client)).first->second->advance();
}

void http_actor::report_status(std::uint64_t token) {
  usage_.publish();
  connections_.set(static_cast<std::uint64_t>(clients_.size()));
  if (api_) held_bytes_.set(api_->input.held() + api_->output.held());
  auto facts =
      listener_.with_tls_status({{"listen", sdk::to_string(address_)},
                                 {"port", std::to_string(listener_.bound().port)},
                                 {"connections", std::to_string(clients_.size())},
                                 {"api_waiting", std::to_string(api_ ? api_->waiting.size() : 0)}});
  if (api_) api_->waiting.report(facts);
  supervisor_.send(role::component::status_report{token, number_, std::move(facts)});
}

}  // namespace troupe::http
