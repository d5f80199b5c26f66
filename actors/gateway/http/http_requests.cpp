// From a request to its page.
#include <algorithm>
#include <utility>

#include "actors/gateway/http/http_actor.hpp"
#include "actors/gateway/http/zookeeper_series.hpp"

namespace troupe::http {
namespace {

constexpr std::string_view commands = "/commands";
/// With this argument a command runs even if it is disabled, so clients cannot pass it.
constexpr const char* for_metrics = "for_metrics";

/// Other unknown commands get status 200, as in ZooKeeper. A script would take that for success.
bool is_restore_command(std::string_view path) {
  return path == "/commands/restore" || path == "/commands/rest";
}

kj::Promise<page> at_once(page what) { return kj::Promise<page>{kj::mv(what)}; }

}  // namespace

kj::Promise<page> http_actor::ask(kj::HttpMethod method, kj::StringPtr url, identities caller) {
  auto what = parse_target({url.cStr(), url.size()});
  if (!what)
    return at_once(error_page(400, "invalid URL; begin the path with /, and write % as %25"));
  if (method != kj::HttpMethod::GET && method != kj::HttpMethod::HEAD) {
    return at_once(error_page(405, "only GET and HEAD are allowed, except below /v1 if the option "
                                   "api of gateway.http is true"));
  }
  const auto& path = what->path;
  if (is_recipe_page(path)) return ask_recipe(*what, std::move(caller));
  if (path == "/") return ask_overview(false, [](const auto& all) { return index_page(all); });
  if (path == "/health/live") return at_once(live_page());
  if (path == "/health" || path == "/health/ready") {
    const auto probe = path == "/health" ? health_probe::everything : health_probe::readiness;
    return ask_overview(
        false, [this, probe](const auto& all) { return health_page(all, probe, stopping_); });
  }
  if (path == "/status")
    return ask_overview(false, [](const auto& all) { return status_page(all); });
  if (path == "/metrics") {
    return ask_overview(true, [](const auto& all) { return metrics_page(all.metrics); });
  }
  if (path == "/metrics/zookeeper") {
    auto monitor = ask_command(target{"/commands/monitor", {{for_metrics, ""}}});
    return monitor.then([this](page&& answer) {
      return ask_overview(true, [shown = zookeeper_metrics_page(answer)](const auto& all) {
        return shown.status == 200 ? metrics_page(shown.body + zookeeper_series(all.metrics))
                                   : shown;
      });
    });
  }
  std::erase_if(what->arguments, [](const auto& one) { return one.first == for_metrics; });
  if (is_restore_command(path)) {
    return at_once(error_page(501, "restore is not supported over HTTP; stop the server and use "
                                   "'troupe backup restore', as docs/operate/backup.md describes"));
  }
  return ask_command(*what);
}

kj::Promise<page> http_actor::ask_overview(bool metrics, page_maker make) {
  auto& under_way = under_way_[metrics];
  if (!under_way) {
    under_way = next_number_++;
    overview_.send(role::overview::request{self<role::overview::asker>(), *under_way, metrics});
  }
  auto wait = kj::newPromiseAndFulfiller<page>();
  const auto token = *under_way;
  const auto number = next_number_++;
  questions_[token].push_back({number, std::move(make), kj::mv(wait.fulfiller)});
  // A client that leaves takes its question with it.
  return wait.promise.attach(kj::defer([this, token, number] {
    const auto found = questions_.find(token);
    if (found == questions_.end()) return;
    std::erase_if(found->second, [&](const auto& one) { return one.number == number; });
  }));
}

void http_actor::overview(role::overview::report& report) {
  for (auto& one : under_way_) {
    if (one == report.token) one.reset();
  }
  const auto found = questions_.find(report.token);
  if (found == questions_.end()) return;
  // Fulfilling runs nothing of the one who waits; it is only told in an event of its own.
  auto asked = std::move(found->second);
  questions_.erase(found);
  for (auto& one : asked)
    one.fulfiller->fulfill(one.make(report));
}

kj::Promise<page> http_actor::ask_command(const target& what) {
  if (!admin_) {
    return at_once(error_page(
        404, "this page needs a gateway.zookeeper component; add one to the deployment"));
  }
  role::admin::command command;
  command.to = self<role::admin::asker>();
  command.token = next_number_++;
  command.name = what.path.substr(std::min(commands.size() + 1, what.path.size()));
  command.arguments = what.arguments;
  command.most_entries = most_entries_;
  const auto number = command.token;
  admin_.send(std::move(command));
  return await_page(number);
}

kj::Promise<zookeeper_clients> http_actor::ask_zookeeper_clients(bool privileged) {
  target watches{"/commands/watches", {}};
  if (privileged) watches.arguments.emplace_back(for_metrics, "");
  return ask_command(watches).then(
      [](page&& answer) { return zookeeper_clients{std::move(answer.body)}; });
}

/// Whatever has no page here may be below a recipe's mount.
kj::Promise<page> http_actor::ask_recipe(const target& what, identities caller) {
  if (!recipes_) return at_once(nothing_page());
  const auto number = next_number_++;
  role::recipe::show request{self<role::recipe::caller>(), number, what.path, std::move(caller)};
  for (const auto& [name, value] : what.arguments)
    if (value.empty() || value == "true") request.flags.push_back(name);
  recipes_.send(std::move(request));
  return await_page(number);
}

/// The page that comes with this number. A client that leaves takes its question with it.
kj::Promise<page> http_actor::await_page(std::uint64_t number) {
  auto wait = kj::newPromiseAndFulfiller<page>();
  awaited_.emplace(number, kj::mv(wait.fulfiller));
  return wait.promise.attach(kj::defer([this, number] { awaited_.erase(number); }));
}

void http_actor::page_made(std::uint64_t number, page made) {
  const auto found = awaited_.find(number);
  if (found != awaited_.end()) found->second->fulfill(std::move(made));
}

kj::Promise<void> http_actor::handleClientProtocolError(kj::HttpHeaders::ProtocolError error,
                                                        kj::HttpService::Response& response) {
  const auto status = error.statusCode >= 400 && error.statusCode < 600 ? error.statusCode : 400;
  return send_page(error_page(status, error.description.cStr()), false,
                   static_cast<client_owner&>(*this), response);
}

kj::Promise<void>
http_actor::handleApplicationError(kj::Exception error,
                                   kj::Maybe<kj::HttpService::Response&> response) {
  KJ_IF_MAYBE (to, response) {
    if (error.getType() != kj::Exception::Type::DISCONNECTED) {
      return send_page(error_page(500, error.getDescription().cStr()), false,
                       static_cast<client_owner&>(*this), *to);
    }
  }
  return kj::READY_NOW;
}

}  // namespace troupe::http
