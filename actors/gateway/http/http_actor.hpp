/// The actor of `gateway.http`: KJ's HTTP server on one side, the overview and the administrative
/// commands on the other.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <kj/async-io.h>
#include <kj/compat/http.h>

#include <troupe/roles/admin.hpp>
#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/overview.hpp>
#include <troupe/roles/recipe.hpp>
#include <troupe/sdk/client_usage.hpp>
#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/listener.hpp>

#include "actors/gateway/http/core/target.hpp"
#include "actors/gateway/http/http_client.hpp"
#include "actors/gateway/http/pages.hpp"
#include "actors/gateway/sessions/quorum_probe.hpp"

namespace troupe::http {

/// To itself: this connection has ended. A message, because nothing of KJ's may be destroyed from
/// inside its own callback.
struct client_gone {
  std::uint64_t number = 0;
};
/// To itself: nobody can connect any more, for this reason.
struct listening_failed {
  std::string reason;
};

/// To itself: a worker has looked up the names in `local_admins`.
struct local_admins_resolved {
  local_user_ids users;
};

/// Serves HTTP on one address.
class http_actor final : public sdk::pinned_actor,
                         private client_owner,
                         private kj::HttpServerErrorHandler,
                         private kj::HttpServerCallbacks {
public:
  http_actor(caf::actor_config& config, sdk::reactor_unit& home, sdk::component_context& context);
  /// KJ's objects are gone by then; only their types could throw.
  ~http_actor() noexcept override {}

  caf::behavior make_behavior() override;
  void on_exit() override;
  const char* name() const override { return "gateway.http"; }

private:
  using page_fulfiller = kj::Own<kj::PromiseFulfiller<page>>;
  /// Makes a page from an overview.
  using page_maker = std::function<page(role::overview::report&)>;
  struct question {
    std::uint64_t number = 0;
    page_maker make;
    page_fulfiller fulfiller;
  };

  void make_server();
  void start();
  void stop();
  void take_options(const sdk::option_values& options);
  void take_policy(role::access::changed& message);
  void resolve_local_admins();
  void take_local_admins(const local_user_ids& users);
  void listen_if_prepared();
  kj::Promise<bool> sync_policy() override;
  void finish_if_silent();
  void listen();
  void log_console_address() const;
  void accepted(sdk::accepted_connection incoming);
  bool make_room(const kj::AsyncIoStream& socket);
  void refuse(kj::AsyncIoStream& socket);
  void report_status(std::uint64_t token);

  // http_requests.cpp
  kj::Promise<page> ask(kj::HttpMethod method, kj::StringPtr url, identities caller) override;
  kj::Promise<zookeeper_clients> ask_zookeeper_clients(bool privileged) override;
  kj::Promise<page> ask_overview(bool metrics, page_maker make);
  kj::Promise<page> ask_command(const target& what);
  kj::Promise<page> ask_recipe(const target& what, identities caller);
  kj::Promise<page> await_page(std::uint64_t number);
  void overview(role::overview::report& report);
  void page_made(std::uint64_t number, page made);
  kj::Promise<void> handleClientProtocolError(kj::HttpHeaders::ProtocolError error,
                                              kj::HttpService::Response& response) override;
  kj::Promise<void> handleApplicationError(kj::Exception error,
                                           kj::Maybe<kj::HttpService::Response&> response) override;

  void answered(http_client& by, unsigned status) override;
  traffic_meter& traffic() override { return usage_.clients(); }
  kj::Timer& timer() override { return ports_.kj_timer; }
  monotonic_time now() override { return ports_.clock.now(); }
  const std::string& date() override;
  kj::HttpHeaders new_headers(bool for_api) override;
  [[nodiscard]] bool is_behind_proxy() const override { return proxy_.has_value(); }
  [[nodiscard]] kj::HttpHeaderId allow_header() const override { return allow_; }

  void end_with_answer(bool ends) override { answer_is_last_ = ends; }
  api_context* api() override { return api_ ? &*api_ : nullptr; }
  snapshot_route& snapshots() override { return *snapshots_; }
  [[nodiscard]] const access_control& access() const override { return access_; }
  bool shouldClose() override { return answer_is_last_; }

  const role::broadcast::actor broadcast_;
  const role::admin::actor admin_;
  const role::recipe::host recipes_;
  const role::overview::actor overview_;
  /// The native gateway, or else the ZooKeeper gateway; empty if the deployment has neither.
  role::access::source policy_source_;
  bool awaits_policy_ = false;  ///< The port opens when the first policy has arrived.
  bool awaits_admins_ = false;  ///< It also waits for the first lookup of `local_admins`.
  std::optional<std::uint32_t> lookup_lane_;
  /// A lookup that ends after the actor's exit finds this expired.
  std::shared_ptr<const bool> alive_ = std::make_shared<const bool>(true);
  /// The callers of `sync_policy`, by the number of their request.
  std::map<std::uint64_t, kj::Own<kj::PromiseFulfiller<bool>>> syncs_;
  sdk::ports& ports_;
  const std::string component_;
  const sdk::address address_;
  std::size_t most_clients_;
  const nanoseconds request_timeout_, idle_timeout_;
  std::size_t most_entries_;
  const std::uint64_t file_limit_;
  const std::optional<public_url> proxy_;
  const std::optional<api_settings> api_settings_;  ///< Empty unless the option `api` is set.
  /// Exists from the start to the exit, if the API is switched on. It outlives `clients_`.
  std::optional<api_context> api_;
  std::unique_ptr<snapshot_route> snapshots_;  ///< Exists from the start to the exit.

  const std::shared_ptr<sdk::auditor> audit_;  ///< Null without an audit log.
  access_control access_;
  sdk::client_usage usage_;
  bool stopping_ = false;
  bool answer_is_last_ = false;
  std::uint64_t next_number_ = 1;
  std::string date_;               ///< The header Date for the second `date_seconds_`.
  std::int64_t date_seconds_ = -1;
  sdk::timer stop_timer_;
  gateways::quorum_probe quorum_probe_{ports_.timers};

  /// Questions by the number of the overview that will answer them; and the number of the overview
  /// that is under way, without and with metrics: who asks meanwhile shares it.
  std::map<std::uint64_t, std::vector<question>> questions_;
  std::array<std::optional<std::uint64_t>, 2> under_way_;
  std::map<std::uint64_t, page_fulfiller> awaited_;  ///< pages that others make, by number

  kj::HttpHeaderTable::Builder header_builder_;
  const kj::HttpHeaderId allow_;
  const kj::Own<kj::HttpHeaderTable> header_table_;
  /// Each response of the API starts with a copy, because KJ checks a header whenever it is added.
  kj::HttpHeaders api_headers_{*header_table_};
  kj::Own<kj::HttpServer> server_;
  http_client* accepting_ = nullptr;  ///< whose connection the server is told of right now
  std::map<std::uint64_t, std::unique_ptr<http_client>> clients_;
  sdk::listener listener_;

  const std::shared_ptr<sdk::metrics> metrics_;
  sdk::gauge connections_, held_bytes_;
  sdk::counter closed_for_room_;
  std::array<sdk::counter, 6> answers_;  ///< by the first digit of the status; 0: not sent
};

}  // namespace troupe::http

TROUPE_MESSAGE(troupe::http::client_gone)
TROUPE_MESSAGE(troupe::http::listening_failed)
TROUPE_MESSAGE(troupe::http::local_admins_resolved)
