// What a deployment says about itself: status, overview, metrics.
#include <algorithm>
#include <chrono>
#include <limits>
#include <variant>

#include <troupe/sdk/named_options.hpp>

#include "runtime/server/compose/describe.hpp"
#include "runtime/server/compose/health/own_verdict.hpp"
#include "runtime/server/compose/live_members.hpp"
#include "runtime/server/compose/members/own_report.hpp"
#include "runtime/server/compose/port_status.hpp"
#include "runtime/server/compose/supervisor.hpp"
#include "runtime/server/compose/versions.hpp"
#include "runtime/base/config/option_scalar.hpp"

namespace troupe::compose {

namespace component = role::component;
using namespace std::chrono_literals;

namespace {

/// How long an answer about all components waits for one that does not answer. Longer than a turn
/// of any component, shorter than what asks has patience.
constexpr auto status_deadline = 2s;

double seconds(nanoseconds length) { return std::chrono::duration<double>(length).count(); }

std::string text_of(const sdk::option_value& value) {
  if (const auto* text = std::get_if<std::string>(&value)) return *text;
  if (const auto* where = std::get_if<sdk::address>(&value)) return sdk::to_string(*where);
  return config::format_option(value);
}

role::overview::values options_of(const planned_component& from) {
  role::overview::values shown;
  for (const auto& spec : sdk::expand_entries(from.type->options, from.options)) {
    const auto found = from.options.all().find(spec.name);
    const bool has_value =
        found != from.options.all().end() && !std::holds_alternative<std::monostate>(found->second);
    if (!has_value) continue;
    shown.emplace_back(spec.name, spec.is_secret ? "(not shown)" : text_of(found->second));
  }
  return shown;
}

role::overview::values agreed_options_of(const planned_component& from) {
  role::overview::values agreed;
  for (const auto& spec : sdk::expand_entries(from.type->options, from.options)) {
    if (!spec.is_agreed || spec.is_secret) continue;
    auto value = spec.former_default;
    if (from.options.has(spec.name)) value = from.options.all().at(spec.name);
    agreed.emplace_back(spec.name, value ? text_of(*value) : "not set");
  }
  // Members compare only the options that both have, which would hide a missing entry.
  for (const auto& spec : from.type->options) {
    const auto group = spec.name.substr(0, spec.name.find('.'));
    if (!spec.is_agreed || !sdk::is_per_entry(spec)) continue;
    if (!agreed.empty() && agreed.back().first == group) continue;
    const auto names = sdk::entry_names(from.options, group);
    agreed.emplace_back(group, text_of(std::vector<std::string>(names.begin(), names.end())));
  }
  return agreed;
}

}  // namespace

void supervisor::measure_deployment() {
  const auto all = metrics_.with_labels({});
  role::overview::values versions{{"version", info_.version}};
  for (const auto& [name, value] : library_versions()) {
    if (name == "CAF") versions.emplace_back("caf", value);
    if (name == "Cap'n Proto") versions.emplace_back("capnp", value);
  }
  all->gauge("troupe_build_info", "Always 1; the labels name the running versions.", versions)
      .set(1.0);
  uptime_ = all->gauge("troupe_uptime_seconds", "Time since the deployment was started.");
}

void supervisor::measure(std::size_t index) {
  auto& one = members_[index];
  const auto& planned = plan_.components[index];
  sdk::metric_labels labels{{"component", planned.name}, {"type", planned.type->name}};
  if (!planned.type->plugin.empty()) labels.emplace_back("plugin", planned.type->plugin);
  one.metrics = metrics_.with_labels(std::move(labels));
  one.restarts_total = one.metrics->counter("troupe_component_restarts_total",
                                            "Restarts of the component after a failure.");
  one.ready_now = one.metrics->gauge("troupe_component_ready", "1 if the component is ready.");
  one.answered_in_seconds =
      one.metrics->gauge("troupe_component_answer_seconds",
                         "Time that the component took to answer this scrape, which shows its "
                         "backlog. NaN if it did not answer in time.");
}

// ------------------------------------------------------------------ status

void supervisor::collect(std::function<void(std::vector<component_status>)> answer_with) {
  const auto token = next_token_++;
  auto& made = collections_[token];
  made.answer = std::move(answer_with);
  made.asked_at = places_.front().ports->clock.now();
  for (const auto& one : members_) {
    if (one.stopped) continue;
    made.waiting.insert(one.number);
    one.actor.send(component::report_status{token});
  }
  made.deadline =
      places_.front().ports->timers.after(status_deadline, [this, token] { answer(token); });
  answer_if_complete(token);
}

void supervisor::read_status(std::function<void(const member_report::values&)> then) {
  collect([then = std::move(then)](const std::vector<component_status>& statuses) {
    member_report::values facts;
    for (const auto& status : statuses)
      facts.insert(facts.end(), status.facts.begin(), status.facts.end());
    then(facts);
  });
}

void supervisor::add_status(const component::status_report& report) {
  const auto found = collections_.find(report.token);
  if (found == collections_.end()) return;
  auto& target = found->second;
  if (target.waiting.erase(report.component) == 0) return;
  target.facts[report.component] = report.facts;
  members_[*index_of(report.component)].answered_in_seconds.set(
      seconds(places_.front().ports->clock.now() - target.asked_at));
  answer_if_complete(report.token);
}

void supervisor::expect_no_status(std::uint32_t number) {
  std::vector<std::uint64_t> tokens;
  for (auto& [token, one] : collections_) {
    if (one.waiting.erase(number) > 0) tokens.push_back(token);
  }
  for (const auto token : tokens)
    answer_if_complete(token);
}

void supervisor::answer_if_complete(std::uint64_t token) {
  if (collections_.at(token).waiting.empty()) answer(token);
}

void supervisor::answer(std::uint64_t token) {
  auto complete = collections_.extract(token);
  // The list has the components of this moment, because a reload may have come in between.
  std::vector<component_status> statuses;
  for (const auto& one : members_) {
    auto facts = complete.mapped().facts.extract(one.number);
    if (!facts) one.answered_in_seconds.set(std::numeric_limits<double>::quiet_NaN());
    statuses.push_back({one.planned->name, one.planned->type->name, one.ready, one.restarts,
                        facts ? std::move(facts.mapped()) : role::overview::values{},
                        !facts.empty()});
  }
  complete.mapped().answer(std::move(statuses));
}

// ---------------------------------------------------------------- overview

void supervisor::give_overview(const role::overview::request& request) {
  collect([this, request](const std::vector<component_status>& statuses) {
    auto report = overview(request.token, statuses);
    report.verdict = own_verdict(report);
    if (request.metrics) {
      publish_findings(report, metrics_);
      report.metrics = metrics_text();
    }
    request.to.send(std::move(report));
  });
}

void supervisor::give_metrics(const collect_metrics& request) {
  collect([this, request](const std::vector<component_status>& statuses) {
    auto report = overview(0, statuses);
    report.verdict = own_verdict(report);
    publish_findings(report, metrics_);
    request.answer({metrics_text(), metrics_.families()});
  });
}

void supervisor::give_findings(const role::findings::request& request) {
  collect([this, request](const std::vector<component_status>& statuses) {
    auto own = overview(request.token, statuses);
    own.verdict = own_verdict(own);
    const auto own_report = report_from(own);
    auto reports = reports_.others();
    reports[info_.server] = &own_report;
    request.to.send(role::findings::report{std::move(own), health::combine(reports)});
  });
}

role::overview::report supervisor::overview(std::uint64_t token,
                                            const std::vector<component_status>& statuses) const {
  role::overview::report all;
  all.token = token;
  all.server = info_.server;
  all.source = plan_.source;
  all.data_dir = info_.data_dir;
  all.reactors = plan_.reactors;
  all.ready = ready_;
  all.stopping = stopping_;
  all.uptime =
      std::chrono::duration_cast<milliseconds>(places_.front().ports->clock.now() - started_);
  all.versions = library_versions();
  all.versions.emplace(all.versions.begin(), "troupe", info_.version);
  for (const auto& plugin : plan_.plugins)
    all.plugins.emplace_back(plugin.name, plugin.version);
  for (std::size_t i = 0; i < statuses.size(); ++i) {
    const auto& planned = plan_.components[i];
    const auto& status = statuses[i];
    role::overview::component one;
    one.name = planned.name;
    one.number = members_[i].number;
    one.type = planned.type->name;
    one.plugin = planned.type->plugin;
    one.role = planned.type->gives.name;
    one.on_failure = name_of(planned.type->on_failure);
    one.reactor = planned.reactor;
    one.ready = members_[i].ready;
    one.answered = status.answered;
    one.needed =
        planned.type->on_failure != sdk::failure_policy::dispensable && !members_[i].on_trial;
    one.restarts = status.restarts;
    one.facts = status.facts;
    if (auto reason = failures_.reason_of(planned); !reason.empty())
      one.facts.emplace_back("last_failure", std::move(reason));
    one.options = options_of(planned);
    one.agreed_options = agreed_options_of(planned);
    one.wires = {planned.wires.begin(), planned.wires.end()};
    all.components.push_back(std::move(one));
  }
  add_port_status(all, plan_, metrics_);
  if (owner_.process_status) all.status = owner_.process_status();
  reports_.add_status(all.status);
  if (const auto& errors = reloader_.file_errors(); !errors.empty())
    all.status.emplace_back("deployment_errors", errors);
  for (const auto& one : all.components) {
    if (one.role != "broadcast") continue;
    if (auto ids = unlisted_voters(plan_, one.facts); !ids.empty())
      all.status.emplace_back("unlisted_voters", std::move(ids));
  }
  return all;
}

std::string supervisor::metrics_text() {
  uptime_.set(seconds(places_.front().ports->clock.now() - started_));
  for (const auto& one : members_)
    one.ready_now.set(one.ready ? 1.0 : 0.0);
  return metrics_.text(owner_.process_facts ? owner_.process_facts()
                                            : std::vector<observe::sample>{});
}

}  // namespace troupe::compose
