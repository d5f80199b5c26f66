#include "runtime/server/compose/members/member_board.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <set>
#include <string>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

#include "runtime/server/compose/members/core/quorum_risk.hpp"
#include "runtime/server/compose/members/own_report.hpp"
#include "runtime/server/compose/members/reports_document.hpp"

namespace troupe::compose {
namespace {

/// Components become ready and links come up in bursts, which then share one overview.
constexpr milliseconds report_delay{100};
/// Longer than a member's overview waits for a component that does not answer.
constexpr milliseconds round_deadline{2500};
/// Any client can cause a poll through `/health`, and a member that hangs must not hold that up.
constexpr milliseconds poll_interval{1000}, poll_wait{300};
/// The last report of a member that has yet to answer a poll counts within these limits.
constexpr milliseconds max_poll_silence{5000}, max_polled_report_age{120'000};

bool is_version_offer(const member_report::values::value_type& fact) {
  return fact.first == "data_version_supported" || fact.first == "data_version_offered";
}

sdk::mount_offer mount_offer_of(const member_report::component& recipe) {
  sdk::mount_offer offer{recipe.type, recipe.ready};
  for (const auto& [name, text] : recipe.status) {
    std::string_view digits = text;
    const auto version = take_number<std::uint32_t>(digits);
    if (version && name == "data_version_supported") offer.supported = *version;
    if (version && name == "data_version_offered") offer.offered = *version;
  }
  return offer;
}

member_report compared_part(member_report report) {
  report.status.clear();
  for (auto& component : report.components) {
    component.ready = component.ready && !component.mount.empty();
    component.answered = false;
    component.restarts = 0;
    std::erase_if(component.status, std::not_fn(is_version_offer));
  }
  return report;
}

/// An overview lacks the hash and the data versions of a recipe that was too busy to answer.
void keep_recipe_facts(member_report& report, const member_report& previous) {
  for (auto& component : report.components) {
    if (component.mount.empty() || component.answered) continue;
    const auto same =
        std::ranges::find(previous.components, component.mount, &member_report::component::mount);
    if (same == previous.components.end() || same->type != component.type) continue;
    component.schema_hash = same->schema_hash;
    std::ranges::copy_if(same->status, std::back_inserter(component.status), is_version_offer);
  }
}

using difference_keys = std::set<std::pair<difference_kind, std::string>>;

difference_keys keys_of(const std::vector<member_difference>& differences) {
  difference_keys keys;
  for (const auto& difference : differences)
    keys.emplace(difference.kind, difference.subject);
  return keys;
}

}  // namespace

member_board::member_board(server_id self, sdk::ports& ports, sdk::metrics& metrics,
                           sdk::mount_board& mounts, std::function<void()> request_overview)
    : self_(self), ports_(ports), mounts_(mounts), request_overview_(std::move(request_overview)),
      known_{{self, std::nullopt}}, exchanges_{{self, {}}} {
  for (const auto kind : difference_kinds) {
    gauges_[kind] = metrics.gauge("troupe_member_differences",
                                  "Number of differences between the members, by kind: version, "
                                  "plugin, mount, schema or option.",
                                  {{"kind", std::string{name_of(kind)}}});
  }
}

void member_board::deployment_changed() {
  if (!carrier_ || refresh_timer_) return;
  refresh_timer_ = ports_.timers.after(report_delay, [this] {
    refresh_timer_.reset();
    stale_ = collecting_;
    refresh();
  });
}

void member_board::refresh() {
  if (!std::exchange(collecting_, true)) request_overview_();
}

void member_board::on(const role::overview::report& overview) {
  collecting_ = false;
  auto report = report_from(overview);
  const auto& previous = known_.at(self_);
  if (previous) keep_recipe_facts(report, *previous);
  const bool changed = !previous || compared_part(*previous) != compared_part(report);
  for (auto& [member, state] : exchanges_) {
    if ((std::exchange(state.report_due, false) || changed) && state.link != 0)
      carrier_.send(role::members::send{member, report});
  }
  store(self_, std::move(report));
  if (std::exchange(stale_, false)) deployment_changed();
}

void member_board::on(const role::members::links& message) {
  carrier_ = message.carrier;
  const auto has_left = [&](const auto& entry) {
    return entry.first != self_ &&
           std::ranges::find(message.all, entry.first, &role::members::link::member) ==
               message.all.end();
  };
  std::erase_if(known_, has_left);
  std::erase_if(exchanges_, has_left);
  for (const auto& link : message.all) {
    known_.try_emplace(link.member);
    auto& state = exchanges_[link.member];
    if (state.link == link.number) continue;
    state = {.link = link.number, .report_due = link.number != 0, .reported_at = state.reported_at};
    if (link.number != 0) deployment_changed();
  }
  publish_mounts();
  compare();
  answer_if_complete();
}

void member_board::on(role::members::received& message) {
  const auto found = exchanges_.find(message.from);
  if (found == exchanges_.end() || message.from == self_) return;
  if (message.report) return store(message.from, *std::move(message.report));
  found->second.report_due = true;
  refresh();
}

void member_board::on(const role::members::request& message) {
  askers_.push_back(message.to);
  if (askers_.size() > 1) return;
  round_began_ = ports_.clock.now();
  for (auto& [member, state] : exchanges_) {
    state.awaited = member == self_ || state.link != 0;
    if (state.link != 0) carrier_.send(role::members::send{member, std::nullopt});
  }
  answer_deadline_ = ports_.timers.after(round_deadline, [this] { answer(); });
  refresh();
}

void member_board::poll(std::function<void()> then) {
  if (const auto now = ports_.clock.now(); now >= next_poll_) {
    next_poll_ = now + poll_interval;
    for (auto& [member, state] : exchanges_) {
      if (state.link == 0) continue;
      carrier_.send(role::members::send{member, std::nullopt});
      if (!state.polled_at) state.polled_at = now;
    }
  }
  if (!awaits_poll()) return then();
  pollers_.push_back(std::move(then));
  if (pollers_.size() == 1) poll_deadline_ = ports_.timers.after(poll_wait, [this] { end_poll(); });
}

bool member_board::awaits_poll() const {
  return std::ranges::any_of(exchanges_, [now = ports_.clock.now()](const auto& entry) {
    return entry.second.polled_at && now - *entry.second.polled_at < poll_wait;
  });
}

void member_board::end_poll() {
  poll_deadline_.reset();
  for (const auto& then : std::exchange(pollers_, {}))
    then();
}

health::current_reports member_board::others() const {
  const auto now = ports_.clock.now();
  health::current_reports reports;
  for (const auto& [member, state] : exchanges_) {
    if (member == self_ || state.link == 0) continue;
    const auto& report = known_.at(member);
    const bool is_current = report && now - state.reported_at < max_polled_report_age &&
                            now - state.polled_at.value_or(now) < max_poll_silence;
    reports[member] = is_current ? &*report : nullptr;
  }
  return reports;
}

void member_board::add_status(role::overview::values& status) const {
  for (const auto& [member, state] : exchanges_) {
    if (member != self_ && state.link == 0)
      status.emplace_back("member_unlinked:" + std::to_string(member.value), "true");
  }
  if (!differences_.empty())
    status.emplace_back("member_differences", std::to_string(differences_.size()));
}

void member_board::close() {
  carrier_.reset();
  askers_.clear();
  pollers_.clear();
  poll_deadline_.reset();
  refresh_timer_.reset();
  answer_deadline_.reset();
}

void member_board::store(server_id member, member_report report) {
  known_.at(member) = std::move(report);
  auto& state = exchanges_.at(member);
  state.reported_at = ports_.clock.now();
  state.awaited = false;
  state.polled_at.reset();
  state.has_reported = true;
  publish_mounts();
  compare();
  answer_if_complete();
  if (!awaits_poll()) end_poll();
}

void member_board::publish_mounts() {
  sdk::mount_board::members all;
  for (const auto& [member, report] : known_) {
    if (member == self_) continue;
    auto& entry = all[member];
    if (!report) continue;
    const auto& state = exchanges_.at(member);
    entry.is_current = state.link != 0 && state.has_reported && !report->truncated;
    for (const auto& component : report->components)
      if (!component.mount.empty()) entry.mounts[component.mount] = mount_offer_of(component);
  }
  mounts_.set_others(std::move(all));
}

void member_board::compare() {
  const auto before = keys_of(differences_);
  differences_ = compare_members(known_);
  for (const auto& difference : differences_) {
    if (before.contains({difference.kind, difference.subject})) continue;
    sdk::log::warning("members_differ", {{"kind", name_of(difference.kind)},
                                         {"subject", difference.subject},
                                         {"difference", difference.message()},
                                         {"do", advice_for(difference.kind)}});
  }
  const auto now = keys_of(differences_);
  for (const auto& [kind, subject] : before) {
    if (!now.contains({kind, subject}))
      sdk::log::info("members_agree", {{"kind", name_of(kind)}, {"subject", subject}});
  }
  for (auto& [kind, gauge] : gauges_)
    gauge.set(
        static_cast<double>(std::ranges::count(differences_, kind, &member_difference::kind)));
}

void member_board::answer_if_complete() {
  const auto is_awaited = [](const auto& entry) { return entry.second.awaited; };
  if (!askers_.empty() && std::ranges::none_of(exchanges_, is_awaited)) answer();
}

std::string member_board::present_risk() const {
  if (exchanges_.size() == 1) return {};
  std::vector<server_id> working;
  for (const auto& [member, state] : exchanges_) {
    const auto& report = known_.at(member);
    if (report && state.reported_at >= round_began_ && acknowledges_writes(*report))
      working.push_back(member);
  }
  return quorum_risk(known_.at(self_).value_or(member_report{}), working);
}

void member_board::answer() {
  answer_deadline_.reset();
  std::vector<listed_member> listed;
  for (const auto& [member, state] : exchanges_) {
    const auto age = ports_.clock.now() - state.reported_at;
    const auto& report = known_.at(member);
    listed.push_back({member, member == self_ || state.link != 0,
                      std::chrono::duration_cast<milliseconds>(age), report ? &*report : nullptr});
  }
  const role::members::document document{
      reports_document(self_, listed, differences_, present_risk())};
  for (const auto& asker : std::exchange(askers_, {}))
    asker.send(document);
}

}  // namespace troupe::compose
