#include "runtime/program/cli/temporary_server.hpp"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <ostream>
#include <string_view>
#include <utility>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>

#include "runtime/base/observe/error_output.hpp"
#include "runtime/program/cli/service_status.hpp"

namespace troupe::cli {
namespace {

constexpr std::chrono::milliseconds parent_check_interval{100};
constexpr std::chrono::milliseconds service_check_interval{2};
constexpr std::chrono::seconds max_wait_for_service{20};

/// A process inherits its session or leads a new one. A parent in another session has therefore
/// only adopted this process, after the real parent ended.
pid_t original_parent() {
  const auto parent = ::getppid();
  const auto own_session = ::getsid(0);
  return own_session == ::getpid() || ::getsid(parent) == own_session ? parent : -1;
}

/// Gateways and the broadcast report `serving`, and recipes report `leads`.
bool component_serves(const compose::component_status& component) {
  return component.ready && component.answered && reported(component, "serving") != "false" &&
         reported(component, "leads") != "false";
}

/// Returns HOST:PORT with the port that the gateway has bound, or an empty text.
std::string bound_address(const std::vector<compose::component_status>& components,
                          std::string_view type) {
  for (const auto& component : components) {
    const auto listen = reported(component, "listen");
    const auto colon = listen.rfind(':');
    if (component.type == type && colon != std::string_view::npos)
      return std::string{listen.substr(0, colon + 1)}.append(reported(component, "port"));
  }
  return {};
}

}  // namespace

temporary_server::temporary_server(std::ostream& out) : out_(out), parent_(original_parent()) {}

void temporary_server::start(compose::deployment& target, sdk::timers& timers) {
  target_ = &target;
  timers_ = &timers;
  service_deadline_ = timers.after(max_wait_for_service, [this] {
    stop(formatted("component {} does not serve after {} s; see the log above", awaited_,
                   max_wait_for_service.count()));
  });
  check_service();
  check_parent();
}

void temporary_server::cancel() {
  target_ = nullptr;
  next_parent_check_.reset();
  next_service_check_.reset();
  service_deadline_.reset();
}

/// PR_SET_PDEATHSIG would also fire when only the parent's starting thread ends, as threads do in
/// Go and Java. The parent's process id changes only when the whole process has ended.
void temporary_server::check_parent() {
  if (::getppid() == parent_) {
    next_parent_check_ = timers_->after(parent_check_interval, [this] { check_parent(); });
    return;
  }
  observe::error_output().write("troupe: the temporary server stops, because its parent ended\n");
  stop({});
}

void temporary_server::check_service() {
  target_->collect_status([this](const std::vector<compose::component_status>& components) {
    if (target_ == nullptr) return;
    const auto awaited = std::ranges::find_if_not(components, component_serves);
    if (awaited == components.end()) return announce(components);
    awaited_ = awaited->name;
    if (awaited->restarts > 0)
      return stop(formatted("component {} failed; see the log above", awaited_));
    next_service_check_ = timers_->after(service_check_interval, [this] { check_service(); });
  });
}

void temporary_server::announce(const std::vector<compose::component_status>& components) {
  service_deadline_.reset();
  const nlohmann::ordered_json addresses{
      {"zookeeper", bound_address(components, "gateway.zookeeper")},
      {"native", bound_address(components, "gateway.rpc")},
      {"http", bound_address(components, "gateway.http")}};
  out_ << addresses.dump() << '\n' << std::flush;
  if (!out_) stop("the server's addresses could not be printed");
}

void temporary_server::stop(std::string reason) {
  failure_ = std::move(reason);
  target_->stop();
  cancel();
}

}  // namespace troupe::cli
