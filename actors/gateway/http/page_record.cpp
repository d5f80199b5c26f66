#include "actors/gateway/http/page_record.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "actors/gateway/http/api/headers.hpp"
#include "actors/gateway/http/backup_record.hpp"
#include "actors/gateway/http/console/assets.hpp"
#include "actors/gateway/http/page_reader.hpp"
#include "actors/gateway/http/zookeeper_series.hpp"
#include "actors/gateway/sessions/logins.hpp"

namespace troupe::http {
namespace {

constexpr std::string_view zookeeper_metrics_path = "/metrics/zookeeper";

/// Other unknown commands get status 200, as in ZooKeeper. A script would take that for success.
bool is_restore_command(std::string_view path) {
  return path == "/commands/restore" || path == "/commands/rest";
}

/// A request for the API or the console arrives here only if the option `api` is off.
page missing_page(std::string_view path) {
  if (!is_api_path(path)) return nothing_page();
  return error_page(404, "the console and the API are off; set `api: true` in the component of "
                         "type gateway.http");
}

/// These pages need no login, so invalid credentials count as none.
page_reader reader_of_page(const access_control& access, connection_identity& connection,
                           const api_headers& headers) {
  using enum page_reader::clearance;
  const auto& state = access.state();
  const bool has_grants = state.policy->mode() == access_mode::on;
  const auto anonymous = has_grants || state.logins.require_authentication ? none : client;
  api_caller caller;
  try {
    caller = connection.identify(headers);
  } catch (const api_error&) {
    return {anonymous};
  }
  const auto all = gateways::http_caller(connection.address(), caller.verified, caller.digest,
                                         *state.policy, state.logins, state.super_digest);
  if (!all || !state.logins.admits(*all)) return {anonymous};
  // Where no administrators are named, `is_admin` of the gateway accepts every caller.
  if (access.requires_admin() ? access.is_admin(caller) : state.policy->is_admin(all->current()))
    return {admin};
  return {has_grants ? grants : client, all->current(), state.policy};
}

}  // namespace

result<identities, page> guard_page(connection_identity& identity, api_request& request) {
  if (is_snapshot_path(request.target.path)) {
    translate_digest_authorization(request.headers);
    identity.note_missing_privileges();
  }
  const auto caller = identity.admit_to_page(request);
  if (caller) return *caller;
  auto error = caller.error();
  identity.explain_denial(error);
  auto refusal = error_page(error.status, error.detail);
  refusal.for_script = request.headers.requested_with.has_value();
  return refusal;
}

page_record::page_record(connection_parts& connection, request_head& head,
                         std::optional<target> requested)
    : request_record(connection, head, std::move(requested).value_or(target{})) {}

void page_record::route() {
  // A parsed path is never empty.
  if (request_.target.path.empty())
    return send_page(error_page(400, "invalid URL; begin the path with /, and write % as %25"));
  if (gateway_.api && is_browser_at_root(request_))
    return send_page({302, "text/plain", "The console is at /ui/\n", "ui/"});
  const auto caller = guard_page(connection_.identity, request_);
  if (!caller) return send_page(caller.error());
  if (request_.method != "GET" && request_.method != "HEAD") {
    return send_page(error_page(405, "only GET and HEAD are allowed, except below /v1 if the "
                                     "option api of gateway.http is true"));
  }
  connection_.timeout.set(page_timeout);
  if (is_recipe_page(request_.target.path)) return ask_recipe(*caller);
  serve_own_page();
}

void page_record::serve_own_page() {
  const auto& path = request_.target.path;
  if (path == "/") {
    return ask_overview(overview_kind::plain,
                        [](const auto& report) { return index_page(report.own); });
  }
  if (path == "/health/live") return send_page(live_page());
  const auto identify = [this] {
    return reader_of_page(gateway_.access, connection_.identity, request_.headers);
  };
  if (path == "/health" || path == "/health/ready") {
    const bool is_full = path == "/health";
    return ask_overview(is_full ? overview_kind::findings : overview_kind::plain,
                        [this, is_full, reader = identify()](const auto& report) {
                          const auto shown = reader.with_names(report);
                          return health_page(shown.own,
                                             is_full ? health_probe::everything
                                                     : health_probe::readiness,
                                             gateway_.is_stopping, shown.all);
                        });
  }
  if (path == "/status") {
    return ask_overview(overview_kind::plain, [reader = identify()](const auto& report) {
      return status_page(reader.visible_facts(report.own));
    });
  }
  if (path == "/metrics") {
    return ask_overview(overview_kind::metrics, [reader = identify()](const auto& report) {
      return metrics_page(reader.visible_series(report.own.metrics));
    });
  }
  if (path == zookeeper_metrics_path)
    return ask_command({"/commands/monitor", {{for_metrics, ""}}});
  if (is_restore_command(path)) {
    return send_page(error_page(501,
                                "restore is not supported over HTTP; stop the server and use "
                                "'troupe backup restore', as docs/operate/backup.md describes"));
  }
  // Only the gateway may pass the arguments that enable a command.
  constexpr const char* all_commands = "all_commands";
  auto& arguments = request_.target.arguments;
  std::erase_if(arguments, [&](const auto& argument) {
    return argument.first == for_metrics || argument.first == all_commands;
  });
  if (gateway_.access.serves_all_commands()) arguments.emplace_back(all_commands, "");
  ask_command(request_.target);
}

void page_record::ask_overview(overview_kind kind, page_maker make) {
  auto& in_progress = gateway_.overviews.at(static_cast<std::size_t>(kind));
  if (!in_progress) {
    in_progress = gateway_.requests.new_token();
    if (kind == overview_kind::findings) {
      role::findings::actor{gateway_.overview.pointer()}.send(
          role::findings::request{role::findings::asker{gateway_.self}, *in_progress});
    } else {
      gateway_.overview.send(role::overview::request{role::overview::asker{gateway_.self},
                                                     *in_progress, kind == overview_kind::metrics});
    }
  }
  overview_ = *in_progress;
  make_ = std::move(make);
  new_token();
  enter(request_state::awaiting_overview);
}

void page_record::ask_command(const target& command) {
  if (!gateway_.admin) {
    return send_page(error_page(
        404, "this page needs a gateway.zookeeper component; add one to the deployment"));
  }
  send_command(command);
  enter(request_state::awaiting_page);
}

/// A path without a page of the gateway may be below a recipe's mount.
void page_record::ask_recipe(identities caller) {
  if (!gateway_.recipes) return send_page(missing_page(request_.target.path));
  role::recipe::show message{role::recipe::caller{gateway_.self}, new_token(), request_.target.path,
                             std::move(caller)};
  for (const auto& [name, value] : request_.target.arguments)
    if (value.empty() || value == "true") message.flags.push_back(name);
  gateway_.recipes.send(std::move(message));
  enter(request_state::awaiting_page);
}

void page_record::on_page(page& made) {
  if (state() != request_state::awaiting_page) return;
  if (made.status == 404 && is_api_path(request_.target.path))
    return send_page(missing_page(request_.target.path));
  if (request_.target.path != zookeeper_metrics_path) return send_page(std::move(made));
  auto shown = zookeeper_metrics_page(made);
  if (shown.status != 200) return send_page(std::move(shown));
  ask_overview(overview_kind::metrics, [series = std::move(shown.body)](const auto& report) {
    return metrics_page(series + zookeeper_series(report.own.metrics));
  });
}

void page_record::on_overview(const role::findings::report& report) {
  if (report.own.token == overview_) send_page(make_(report));
}

void page_record::on_timeout() {
  send_page(error_page(504, "timed out: a component did not answer; check /health and the log"));
}

}  // namespace troupe::http
