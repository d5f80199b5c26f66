// What the room tells of changes, of mistakes and of itself.
#include <utility>

#include <troupe/base/quarantine_path.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/fault_board.hpp>
#include <troupe/sdk/log.hpp>

#include "actors/tree/change_reader.hpp"
#include "actors/tree/core/state/largest_subtree.hpp"
#include "actors/tree/core/policy/quota_report.hpp"
#include "actors/tree/tree_actor.hpp"
#include "runtime/base/internal/backup_record.hpp"

namespace troupe::tree {
namespace {

void add_backup_facts(const state& committed, wall_time now,
                      std::vector<std::pair<std::string, std::string>>& facts) {
  if (committed.find(backup_copy_failure_path) != nullptr)
    facts.emplace_back("backup_copy_failed", "1");
  const auto* const record = committed.find(backup_record_path);
  if (record == nullptr) return;
  const auto data = committed.data_of(*record);
  auto text = data.view();
  const auto max_age_ms = take_number<std::int64_t>(text).value_or(0);
  facts.emplace_back("backup_max_age_ms", std::to_string(max_age_ms));
  facts.emplace_back("backup_age_ms", std::to_string(now.ms - committed.stat_of(*record).mtime_ms));
}

}  // namespace

void tree_actor::tell_changes(const role::tree::read_changes& asked) {
  using start = role::tree::read_changes::start;
  // While a snapshot loads, its own windows are still to come.
  if (asked.follows && !loader_) {
    const auto position = asked.from == start::after ? asked.after : zxid{};
    tree_.changes().follow(asked.prefix, position);
    for (const auto& prefix : asked.more_prefixes)
      tree_.changes().follow(prefix, position);
  }
  // The gateway passes these entries on only to the streams that keep a copy.
  const bool is_stream = asked.follows && !asked.for_others && !asked.children_only;
  const auto closed = is_stream ? closed_znodes::reported : closed_znodes::omitted;
  if (asked.from == start::contents)
    return asked.to.send(read_contents(tree_.committed(), asked, closed));
  auto question = asked;
  if (asked.from == start::now) question.after = tree_.committed().applied();
  asked.to.send(read_changes(tree_.committed(), tree_.changes(), question, closed));
}

/// Runs before the lanes learn of the state, so that a new leader's recipes obey it from the start.
void tree_actor::publish_quarantines() {
  const auto& state = tree_.committed();
  const auto* const stored = state.find(quarantine_path);
  const auto status = stored != nullptr ? state.stat_of(*stored) : stat{};
  if (!decision_owner_->board || status.mzxid == quarantines_published_) return;
  quarantines_published_ = status.mzxid;
  auto& board = decision_owner_->board->quarantine();
  if (stored == nullptr) return board.set_replicated({}, std::nullopt);
  board.set_replicated(state.data_of(*stored).view(), status.version);
}

/// Recipes and their callers can cause these as often as they like.
void tree_actor::tell_complaints() {
  for (const auto& one : tree_.preparing().guards().take_complaints()) {
    const bool of_share =
        one.what == complaint::kind::mount_full || one.what == complaint::kind::retries_full;
    auto& budget = one.what == complaint::kind::tree_full ? size_refusals_
                   : of_share                             ? share_refusals_
                                                          : complaints_;
    const auto left_out = budget.take(clock_.now());
    if (!left_out) continue;
    switch (one.what) {
    case complaint::kind::decision_failed:
      sdk::log::error("decision_failed", {{"decision", one.name},
                                          {"session", to_string(one.session)},
                                          {"reason", one.reason},
                                          {"do", "if the reason names no remedy, "
                                                 "report a bug in the recipe"},
                                          {"not_told", *left_out}});
      break;
    case complaint::kind::guard_failed:
      sdk::log::error("mount_guard_failed", {{"guard", one.name},
                                             {"session", to_string(one.session)},
                                             {"path", one.path},
                                             {"reason", one.reason},
                                             {"do", "if the reason names no remedy, "
                                                    "report a bug in the recipe"},
                                             {"not_told", *left_out}});
      break;
    case complaint::kind::guard_objected:
      sdk::log::warning("write_refused_by_mount", {{"guard", one.name},
                                                   {"session", to_string(one.session)},
                                                   {"path", one.path},
                                                   {"reason", one.reason},
                                                   {"do", "if the reason names no remedy, fix the "
                                                          "client that sent this write"},
                                                   {"not_told", *left_out}});
      break;
    case complaint::kind::too_slow:
      sdk::log::warning("write_too_slow",
                        {{"session", to_string(one.session)},
                         {"reason", "the write was rejected, as preparing its batch took over "
                                    "three quarters of sync_limit"},
                         {"do", "write less at once, or raise sync_limit"},
                         {"not_told", *left_out}});
      break;
    case complaint::kind::tree_full:
      sdk::log::error("tree_full", {{"session", to_string(one.session)},
                                    {"size_bytes", tree_.committed().size_bytes()},
                                    {"max_bytes", tree_.options().max_bytes},
                                    {"largest_subtree", largest_subtree(tree_.committed().nodes())},
                                    {"effect", "writes that make the tree grow are refused"},
                                    {"do", "find large subtrees with `troupe du` and delete "
                                           "znodes, or raise max_bytes if memory allows"},
                                    {"not_told", *left_out}});
      break;
    case complaint::kind::mount_full:
      sdk::log::warning("mount_full",
                        {{"mount", one.path}, {"reason", one.reason}, {"not_told", *left_out}});
      break;
    case complaint::kind::retries_full:
      sdk::log::warning("retry_store_full",
                        {{"session", to_string(one.session)},
                         {"max_retry_bytes", std::uint64_t{tree_.options().max_retry_bytes}},
                         {"effect", "requests that need a new retry record may be throttled"},
                         {"do", "raise max_retry_bytes, or shorten retry_window"},
                         {"not_told", *left_out}});
      break;
    case complaint::kind::too_long:
      sdk::log::warning(
          "write_too_long",
          {{"session", to_string(one.session)},
           {"reason", one.reason},
           {"do", "write less at once, and spread the ephemeral znodes over several sessions"},
           {"not_told", *left_out}});
      break;
    }
  }
}

void tree_actor::inspect(const role::tree::inspect& message) {
  const auto lane = lanes_.find(message.lane);
  if (lane == lanes_.end()) return;
  const auto& state = tree_.committed();
  role::tree::inspection answer;
  answer.token = message.token;
  answer.applied = state.applied();
  answer.node_count = state.nodes().size() + 1;
  answer.ephemeral_count = state.ephemeral_count();
  answer.approximate_data_bytes = state.approximate_bytes();
  answer.watch_count = tree_.watches().size();
  answer.watched_paths = tree_.watches().path_count();
  answer.watching_connections = tree_.watches().watcher_count();
  answer.session_count = state.sessions().size();
  answer.digest = state.digest();
  answer.last_snapshot = last_snapshot_;
  answer.last_snapshot_at = last_snapshot_at_;
  if (message.lists) {
    list_ephemerals(answer, message.most);
    answer.watches = tree_.watches().data_watches(message.most);
    answer.truncated = answer.truncated || answer.watch_count > message.most;
  }
  lane->second.send(std::move(answer));
}

void tree_actor::measure_subtree(role::usage::du_request& request) {
  if (ready_ && (!loader_ || loader_->complete())) return du_.add(std::move(request));
  request.to.send(
      role::usage::du_report{request.number, error_code::not_leader,
                             "this member is loading its tree; try again, or ask another member"});
}

/// Whoever asks for lists of everything must not hold up everybody else, so both what is shown and
/// what is looked at is bounded.
void tree_actor::list_ephemerals(role::tree::inspection& into, std::size_t most) const {
  std::size_t sessions = 0, paths = 0;
  for (const auto& [id, session] : tree_.committed().sessions().all()) {
    into.truncated = ++sessions > most || paths > most;
    if (into.truncated) return;
    if (session.ephemerals.empty()) continue;
    auto& mine = into.ephemerals.emplace_back(id, std::vector<std::string>{}).second;
    for (const auto& path : session.ephemerals) {
      into.truncated = ++paths > most;
      if (into.truncated) return;
      mine.push_back(path);
    }
  }
}

void tree_actor::report_status(std::uint64_t token) {
  const auto& state = tree_.committed();
  const auto& preparing = tree_.preparing();
  metrics_.znodes.set(std::uint64_t{state.nodes().size()});
  metrics_.ephemerals.set(std::uint64_t{state.ephemeral_count()});
  metrics_.watches.set(std::uint64_t{tree_.watches().size()});
  metrics_.data_bytes.set(std::uint64_t{state.approximate_bytes()});
  metrics_.sessions.set(std::uint64_t{state.sessions().size()});
  metrics_.applied_zxid.set(state.applied().value);
  metrics_.parked_reads.set(std::uint64_t{tree_.parked_reads()});
  metrics_.unfinished_lists.set(std::uint64_t{tree_.unfinished_lists()});
  role::component::status_report report{
      token,
      number_,
      {{"applied_zxid", to_string(state.applied())},
       {"nodes", std::to_string(state.nodes().size())},
       {"size_bytes", std::to_string(state.size_bytes())},
       {"max_bytes", std::to_string(tree_.options().max_bytes)},
       {"ephemerals", std::to_string(state.ephemeral_count())},
       {"sessions", std::to_string(state.sessions().size())},
       {"watches", std::to_string(tree_.watches().size())},
       {"parked_reads", std::to_string(tree_.parked_reads())},
       {"unfinished_lists", std::to_string(tree_.unfinished_lists())},
       {"digest", std::to_string(state.digest())},
       {"leading", preparing.leading() ? "true" : "false"},
       {"epoch_exhausted", preparing.exhausted() ? "true" : "false"},
       {"proposals_in_flight", std::to_string(own_.size())},
       {"snapshot_in_progress", snapshot_ ? "true" : "false"},
       {"last_snapshot_zxid", to_string(last_snapshot_)}}};
  if (const auto& policy = publisher_.published())
    report.facts.emplace_back("access_control", to_string(policy->mode()));
  if (const auto level = shown_level(); level != feature_level::none)
    report.facts.emplace_back("feature_level", to_string(level));
  if (const auto status = preparing.level().status();
      preparing.leading() && status.level < program_level) {
    report.facts.emplace_back("level_obstacle", level_obstacle(status));
    if (status.absent && status.limit == level_limit::none)
      report.facts.emplace_back("level_awaits", std::to_string(status.absent->value));
  }
  size_.observe(tree_);
  size_.report(tree_, report.facts);
  quota_monitor_.report(state, preparing.leading());
  add_quota_findings(state.quotas(), tree_.options().enforce_quota, preparing.leading(),
                     report.facts);
  add_acl_finding(state, tree_.options(), preparing.leading(), report.facts);
  add_room_findings(preparing.room().removals(), time_.clock().elapsed(clock_), report.facts);
  time_.report(report.facts);
  if (preparing.leading()) add_backup_facts(state, time_.now(), report.facts);
  watch_monitor_.report(report.facts);
  supervisor_.send(std::move(report));
}

}  // namespace troupe::tree
