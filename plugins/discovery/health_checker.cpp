#include "health_checker.hpp"

#include <algorithm>
#include <chrono>
#include <vector>

#include <kj/async-io.h>

#include <troupe/base/text.hpp>
#include <troupe/base/tls_probe.hpp>
#include <troupe/client/tls_stream.hpp>
#include <troupe/sdk/http_client.hpp>
#include <troupe/sdk/sockets.hpp>

namespace services {
namespace {

constexpr std::size_t max_check_bytes = 1024, max_failure_bytes = 200;
constexpr std::int64_t max_starting_interval_ms = 1000;

/// The parts of `http:/PATH` or `http://NAME/PATH`, also with `https`. Other checks have none.
struct http_check {
  std::string name, path;
};

http_check http_check_of(const instance& target) {
  if (!target.check.starts_with("http:") && !target.has_https_check()) return {};
  const auto rest = target.check.substr(target.check.find(':') + 1);
  if (!target.check_names_host()) return {{}, rest};
  const auto slash = std::min(rest.find('/', 2), rest.size());
  return {rest.substr(2, slash - 2), rest.substr(slash)};
}

/// An address or a port would suggest that the check connects there.
bool is_dns_name(const std::string& name) {
  return is_host(name) && name.find_first_of(":%") == std::string::npos && !parse_ip(name);
}

std::string host_header(const instance& target) {
  const auto name = http_check_of(target).name;
  if (name.empty()) return host_and_port(target.endpoint);
  const auto port = target.endpoint.port;
  return port == (target.has_https_check() ? 443 : 80) ? name : name + ":" + std::to_string(port);
}

kj::Promise<std::string> get_status(const kj::HttpHeaderTable& table,
                                    kj::Own<kj::AsyncIoStream> stream, const instance& target) {
  auto filtered = sdk::skip_interim_responses(kj::mv(stream));
  auto client = kj::newHttpClient(table, *filtered).attach(kj::mv(filtered));
  auto headers = sdk::request_headers(table);
  headers.set(kj::HttpHeaderId::HOST, kj::str(host_header(target).c_str()));
  auto request = client->request(kj::HttpMethod::GET, http_check_of(target).path.c_str(), headers);
  return request.response
      .then([](kj::HttpClient::Response&& response) {
        return response.statusCode / 100 == 2
                   ? std::string{}
                   : troupe::formatted("the instance has answered with status {}",
                                       response.statusCode);
      })
      .attach(kj::mv(client));
}

}  // namespace

std::optional<std::string> check_objection(const settings& options, const instance& checked) {
  const auto& check = checked.check;
  const auto is_visible = [](char character) { return character > ' ' && character <= '~'; };
  const auto [name, path] = http_check_of(checked);
  if (checked.check_names_host() && !is_dns_name(name))
    return "a check connects to the instance's address and port, so it can name only a DNS name "
           "without a port; write https://NAME/PATH or https:/PATH, or the same with http";
  if (check != "tcp" &&
      !(path.starts_with('/') && !path.starts_with("//") && check.size() <= max_check_bytes &&
        std::ranges::all_of(check, is_visible)))
    return "a check must be tcp, ttl, http:/PATH or https:/PATH, such as http:/health or, with a "
           "host name, https://example.com/health; it has at most 1024 printable ASCII characters "
           "and no spaces";
  const auto address = parse_ip(checked.endpoint.address);
  if (!address) return "a tcp or http check needs an IP address; register one, or use a ttl check";
  if (std::ranges::any_of(options.check_ranges,
                          [&](const auto& range) { return range.contains(*address); }))
    return std::nullopt;
  return troupe::formatted(
      "checks of {} are not allowed; add its range to check_ranges in the deployment file",
      checked.endpoint.address);
}

void health_checker::track(const std::string& service, const std::string& team,
                           const instance& current) {
  const key name{service, current.endpoint.id};
  const auto known = probes_.find(name);
  if (known != probes_.end() && current.is_probed() &&
      known->second.target.token == current.token) {
    known->second.target = current;
    known->second.team = team;
    return;
  }
  forget(service, current.endpoint.id);
  if (!current.is_probed()) return;
  probes_[name].target = current;
  probes_[name].team = team;
  schedule(name, troupe::milliseconds{0});
}

void health_checker::forget(const std::string& service, const std::string& id) {
  if (probes_.erase({service, id}) == 0) return;
  turns_.remove({service, id});
  start_due_probes();
}

void health_checker::forget_all_except(const std::string& service,
                                       const std::set<std::string>& ids) {
  std::vector<std::string> gone;
  for (auto known = probes_.lower_bound({service, ""});
       known != probes_.end() && known->first.first == service; ++known)
    if (!ids.contains(known->first.second)) gone.push_back(known->first.second);
  for (const auto& id : gone)
    forget(service, id);
}

void health_checker::schedule(const key& name, troupe::milliseconds delay) {
  probes_.at(name).pause = context_.start_timer(delay, [this, name] {
    turns_.add(name, probes_.at(name).team);
    start_due_probes();
  });
}

void health_checker::start_due_probes() {
  while (const auto next = turns_.start_next()) {
    auto& due = probes_.at(*next);
    due.started = context_.ports().clock.uptime();
    due.attempt =
        context_.ports()
            .kj_timer
            .timeoutAfter(options_.check_timeout.count() * kj::MILLISECONDS,
                          kj::evalNow([&] { return connect(due.target); }))
            .catch_([](kj::Exception&& error) { return "no answer: " + sdk::reason_of(error); })
            .then([this, name = *next](const std::string& failure) {
              finished(name, std::string{troupe::utf8_prefix(failure, max_failure_bytes)});
            })
            .eagerlyEvaluate(nullptr);
  }
}

kj::Promise<std::string> health_checker::connect(const instance& target) {
  // A ZooKeeper client can write any check, and the deployment file may have changed.
  if (auto objection = check_objection(options_, target)) return *std::move(objection);
  return context_.ports()
      .network.parseAddress(host_and_port(target.endpoint).c_str())
      .then([](kj::Own<kj::NetworkAddress>&& address) {
        auto connected = address->connect();
        return connected.attach(kj::mv(address));
      })
      .then([this, target](kj::Own<kj::AsyncIoStream>&& stream) -> kj::Promise<std::string> {
        if (target.check == "tcp") return std::string{};
        if (target.has_https_check()) return get_status_over_tls(kj::mv(stream), target);
        return get_status(header_table_, kj::mv(stream), target);
      });
}

/// A probe goes to an IP address, which certificates rarely name, and it sends no secret. So it
/// accepts any certificate, as the probes of Kubernetes do.
kj::Promise<std::string> health_checker::get_status_over_tls(kj::Own<kj::AsyncIoStream> stream,
                                                             const instance& target) {
  namespace tls = troupe::tls;
  if (!tls_context_) {
    const auto loaded = tls::load_probe_context();
    if (!loaded) return std::string{loaded.error().message};
    tls_context_ = *loaded;
  }
  const auto name = http_check_of(target).name;
  return tls::handshake(kj::mv(stream), name.empty() ? tls::engine::unverified_client(*tls_context_)
                                                     : tls::engine::client(*tls_context_, name))
      .then([this, target](kj::Own<tls::stream>&& secured) {
        return get_status(header_table_, kj::mv(secured), target);
      });
}

bool health_checker::was_interrupted(const probe& failed) const {
  const auto age =
      std::chrono::ceil<troupe::milliseconds>(context_.ports().clock.uptime() - failed.started);
  return age >= options_.check_timeout &&
         outages_().extension(options_.check_timeout, age).count() > 0;
}

/// The result of a repeated attempt always counts, so that an overloaded server still finds
/// failures.
void health_checker::finished(const key& name, const std::string& failure) {
  auto& done = probes_.at(name);
  done.is_repeated = !failure.empty() && !done.is_repeated && was_interrupted(done);
  schedule(name,
           done.is_repeated ? troupe::milliseconds{0} : count_result(name.first, done, failure));
  turns_.remove(name);
  start_due_probes();
}

troupe::milliseconds health_checker::count_result(const std::string& service, probe& done,
                                                  const std::string& failure) {
  done.passes = failure.empty() ? done.passes + 1 : 0;
  done.failures = failure.empty() ? 0 : done.failures + 1;
  const auto stored = done.target.health;
  const bool starting = stored == state::starting;
  const auto interval_ms = done.target.interval_ms;
  const auto pause_ms =
      starting && !failure.empty() ? std::min(interval_ms, max_starting_interval_ms) : interval_ms;
  // An instance gets as long to start as a running one gets to fail.
  if ((stored != state::failing || failure != done.target.failure) &&
      done.failures * pause_ms >= options_.check_fall * interval_ms)
    on_verdict_(service, done.target, state::failing, failure);
  else if (stored != state::available && done.passes >= (starting ? 1 : options_.check_rise))
    on_verdict_(service, done.target, state::available, {});
  return troupe::milliseconds{pause_ms};
}

}  // namespace services
