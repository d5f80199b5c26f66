#include "runtime/sdk/quarantine/keeper.hpp"

#include <algorithm>

#include <troupe/sdk/log.hpp>
#include <troupe/sdk/txn.hpp>

#include "runtime/sdk/quarantine/documents.hpp"
#include "runtime/sdk/quarantine/wording.hpp"

namespace troupe::sdk::quarantine {
namespace {

constexpr nanoseconds reconcile_period = std::chrono::seconds{1};

bool needs_operator(const restriction& found) { return found.state >= restriction_state::parked; }

std::vector<log::field> log_fields(const restriction& found, const recipe_profile& recipe) {
  return {{"plugin", recipe.plugin},
          {"version", recipe.version},
          {"component", recipe.component},
          {"mount", recipe.mount},
          {"kind", std::string{kind_name(found.fault)}},
          {"handler", found.fault.name},
          {"state", std::string{state_name(found.state)}}};
}

}  // namespace

keeper::keeper(component_context& context, std::shared_ptr<const recipe_profile> profile,
               connection link, const handle<quarantine_changed>& listener,
               std::function<void()> on_change)
    : ports_(context.ports), faults_(context.deployment.faults), board_(faults_->quarantine()),
      profile_(std::move(profile)), link_(std::move(link)), on_change_(std::move(on_change)),
      restricted_(
          context.metrics->gauge("troupe_recipe_quarantines",
                                 "Suspended or quarantined handlers and parked timers of a recipe.",
                                 {{"mount", profile_->mount}})) {
  board_.attach(profile_, listener);
  reconcile();
}

keeper::~keeper() { board_.detach(*profile_); }

void keeper::on(const quarantine_changed& /*message*/) {
  reconcile();
  on_change_();
}

void keeper::on(const role::broadcast::serving_changed& message) {
  serving_ = message.serving;
  standalone_ = message.mode == role::broadcast::server_mode::standalone;
  probe_token_ = write_token_ = 0;
  if (reconcile()) on_change_();
}

void keeper::on(const role::coordinator::read_done& message) {
  if (probe_token_ == 0 || message.token != probe_token_) return;
  probe_token_ = 0;
  mount_exists_ = message.result.error == error_code::ok;
  if (!mount_exists_ && message.result.error != error_code::no_node) return;
  for (auto& record : std::exchange(probed_, {})) {
    record.member_back = true;
    record.blocks_restart = standalone_ && record.is_fatal() && !record.names_one_run();
    board_.add(record);
  }
}

/// After a conflict the board has the newer data. The tick repeats a write that failed otherwise.
void keeper::on(const role::coordinator::wrote& message) {
  if (write_token_ == 0 || message.token != write_token_) return;
  write_token_ = 0;
  const auto error = message.results.empty() ? error_code::ok : message.results.front().error;
  const bool is_conflict = error == error_code::bad_version || error == error_code::node_exists;
  if ((error == error_code::ok || is_conflict) && reconcile()) on_change_();
}

bool keeper::reconcile() {
  const auto now = ports_.clock.wall();
  expire_stalls(now);
  probe_own_faults();
  replicate();
  acknowledge_notices();
  const auto history = board_.history();
  const bool has_stalls = std::ranges::any_of(history->records(), [](const fault_record& record) {
    return !record.ended && !record.is_fatal();
  });
  tick_.reset();
  if (has_stalls || probe_token_ != 0 || write_token_ != 0) {
    tick_ = ports_.timers.after(reconcile_period, [this] {
      const auto running = std::move(tick_);
      if (reconcile()) on_change_();
    });
  }
  return report(policy{*history, *profile_, now}.all());
}

/// A single server has no next leader that could repeat a slow handler.
void keeper::expire_stalls(wall_time now) {
  const auto history = board_.history();
  const policy rules{*history, *profile_, now};
  for (auto record : history->records()) {
    const bool is_harmless = standalone_ && !record.is_fatal();
    if (record.ended || !(is_harmless || rules.has_expired(record))) continue;
    record.ended = true;
    board_.add(record);
  }
}

/// The answer to a read proves that this server serves, and that the threads of the recipe and of
/// the tree run. A process that is about to end for one of these faults never gets it.
void keeper::probe_own_faults() {
  if (!serving_ || probe_token_ != 0) return;
  probed_.clear();
  const auto history = board_.history();
  for (const auto& record : history->records()) {
    if (!record.ended && !record.member_back && record.notice.mount == profile_->mount &&
        record.notice.server == profile_->server)
      probed_.push_back(record);
  }
  if (probed_.empty()) return;
  probe_token_ = link_.next_token();
  link_.coordinator.send(role::coordinator::read{
      link_.client, probe_token_, {}, as_server, exists_op{profile_->mount}});
}

/// A stall in a recipe that no client uses leaves the tree unchanged.
void keeper::replicate() {
  if (!serving_ || write_token_ != 0) return;
  auto write = board_.plan_replication([this](const fault_record& record, bool is_stored) {
    if (record.notice.mount != profile_->mount) return false;
    if (is_stored || record.is_fatal()) return true;
    return !record.ended &&
           (record.busy || record.names_one_run() || (record.member_back && mount_exists_));
  });
  if (!write) return;
  write_token_ = link_.next_token();
  link_.coordinator.send(
      role::coordinator::write{link_.client, write_token_, {}, as_server, *std::move(write)});
}

/// The reporter keeps the file of a fatal fault until the znode has the fault.
void keeper::acknowledge_notices() {
  std::set<std::uint64_t> deleting;
  for (const auto& notice : faults_->pending()) {
    if (notice.mount != profile_->mount) continue;
    if (notice.outcome == fault_outcome::slow) {
      faults_->acknowledge(notice.id);
    } else if (board_.is_replicated(notice)) {
      deleting.insert(notice.id);
      if (deleting_.contains(notice.id)) continue;
      if (!lane_) lane_ = ports_.workers.new_lane("fault_notices", priority::normal);
      ports_.workers.run(
          *lane_, [faults = faults_, id = notice.id] { faults->acknowledge(id); }, [] {});
    }
  }
  deleting_ = std::move(deleting);
}

bool keeper::report(std::vector<restriction> current) {
  const auto previous = std::exchange(restrictions_, std::move(current));
  for (const auto& found : previous) {
    const auto continues = [&found](const restriction& now) {
      const bool covers_handler = now.state >= restriction_state::suspended &&
                                  now.fault.kind == found.fault.kind &&
                                  now.fault.name == found.fault.name;
      return now == found || covers_handler;
    };
    if (std::ranges::none_of(restrictions_, continues))
      log::write(log::level::info, "quarantine_ended", log_fields(found, *profile_));
  }
  for (const auto& found : restrictions_) {
    if (std::ranges::count(previous, found) > 0) continue;
    auto fields = log_fields(found, *profile_);
    fields.emplace_back("reason", explain(found, *profile_));
    log::write(log::level::warning, "quarantine_began", fields);
  }
  restricted_.set(static_cast<std::uint64_t>(std::ranges::count_if(restrictions_, needs_operator)));
  return previous != restrictions_;
}

void keeper::add_facts(std::vector<std::pair<std::string, std::string>>& facts) const {
  for (const auto& found : restrictions_)
    if (needs_operator(found)) facts.emplace_back("warning", explain(found, *profile_));
  if (!board_.has_open_faults()) return;
  for (auto& fact : restriction_facts(*board_.history(), *profile_, ports_.clock.wall()))
    facts.push_back(std::move(fact));
}

}  // namespace troupe::sdk::quarantine
