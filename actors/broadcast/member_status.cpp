#include "actors/broadcast/member_status.hpp"

#include <algorithm>
#include <chrono>

#include <troupe/base/history_origin.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

#include "actors/broadcast/member_links.hpp"

namespace troupe::broadcast {
namespace {

using role::broadcast::server_mode;

const char* mode_name(server_mode mode) {
  if (mode == server_mode::leader) return "leader";
  if (mode == server_mode::follower) return "follower";
  return mode == server_mode::observer ? "observer" : "starting";
}

const char* bool_text(bool value) { return value ? "true" : "false"; }

milliseconds whole_ms(nanoseconds time) { return std::chrono::duration_cast<milliseconds>(time); }

/// For example `2 synced, lag 0; 3 catching_up, lag 1200`.
std::string learners_text(const role::broadcast::inspection& view) {
  return joined(view.learners, "; ", [](const auto& learner) {
    return formatted("{} {}{}, lag {}", learner.server.value, learner.stage,
                     learner.votes ? "" : " observer", learner.lag);
  });
}

}  // namespace

void member_status::show(const role::peer::membership& members) {
  members_ = members.list;
  voters_.clear();
  observers_.clear();
  for (const auto& [id, address] : members.addresses)
    (members.voters.is_voter(id) ? voters_ : observers_).emplace_back(id, address);
}

bool member_status::show_committed(const zab::roster& members) {
  const auto& current = members.current();
  if (std::exchange(version_, current.version) == current.version) return false;
  show(to_membership(self_, current, members.current_voters()));
  auto text = current.text();
  std::replace(text.begin(), text.end(), '\n', ' ');
  sdk::log::info("members_changed", {{"config", text}});
  if (!current.members.contains(self_))
    sdk::log::warning("not_a_member", {{"reason", "this server was removed from the ensemble"},
                                       {"do", "stop this server, or add it to the ensemble"}});
  return true;
}

std::string member_status::waiting_for(const zab::overview& overview) const {
  if (!overview.founding_awaits.empty()) {
    return "all voters, because the founding of the ensemble was interrupted: start server " +
           joined(overview.founding_awaits, " and server ", &server_id::value);
  }
  if (!overview.leader) return obstacle_.empty() ? "an election" : "an election: " + obstacle_;
  if (overview.leader == self_)
    return "its followers to join and synchronise (the event leading_given_up names any obstacle)";
  return formatted("the synchronisation with server {}", overview.leader->value);
}

role::broadcast::inspection member_status::inspect(std::uint64_t token, const zab::member* core,
                                                   const serving_state& serving,
                                                   monotonic_time now) const {
  role::broadcast::inspection view;
  view.token = token;
  view.ensemble = true;
  view.self = self_;
  view.mode = serving.mode(core);
  view.voters = voters_;
  view.observers = observers_;
  if (!core) {
    view.waiting_for = "the recovery of its data";
    return view;
  }
  const auto overview = core->look_around();
  if (!serving.announced()) view.waiting_for = waiting_for(overview);
  view.phase = overview.phase;
  view.leader = overview.leader;
  view.epoch = overview.epoch;
  if (serving.serves()) view.leader_for = whole_ms(now - serving.since());
  view.leader_silence = whole_ms(overview.leader_silence);
  view.last = core->log().last();
  view.committed = core->log().committed();
  view.lag = overview.lag;
  view.pending_syncs = overview.pending_syncs;
  view.last_proposal = overview.sizes.last;
  view.smallest_proposal = overview.sizes.smallest;
  view.largest_proposal = overview.sizes.largest;
  for (const auto& learner : overview.learners) {
    view.learners.push_back({learner.server, learner.votes, learner.synced,
                             std::string{learner.stage}, learner.durable, learner.lag,
                             whole_ms(learner.silence), whole_ms(learner.synced_for),
                             std::chrono::ceil<milliseconds>(learner.ping_age)});
  }
  for (const auto& host : overview.hosts)
    view.session_hosts.push_back({host.server, host.heard_at, host.forgotten_until});
  return view;
}

member_status::entries member_status::report(const role::broadcast::inspection& view,
                                             const zab::member* core, const serving_state& serving,
                                             const zab::ensemble_tag& tag,
                                             std::size_t unresolved_writes) const {
  entries all;
  const auto add = [&](const char* key, std::string value) {
    all.emplace_back(key, std::move(value));
  };
  add("mode", mode_name(view.mode));
  add("serving", bool_text(serving.serves()));
  add("leading", bool_text(serving.leads()));
  if (core) {
    const auto overview = core->look_around();
    add("ensemble_id", tag.id == 0 ? "none" : ensemble_id_text(tag.id));
    add("ensemble_strict", bool_text(tag.strict));
    add("phase", view.phase);
    if (!view.waiting_for.empty()) add("waiting_for", view.waiting_for);
    add("logging", bool_text(overview.logs));
    add("space_available", bool_text(overview.has_space));
    add("commit_pending_ms", std::to_string(whole_ms(overview.commit_pending).count()));
    add("leader", view.leader ? std::to_string(view.leader->value) : "none");
    add("leader_for_ms", std::to_string(view.leader_for.count()));
    add("leader_silence_ms", std::to_string(view.leader_silence.count()));
    if (overview.slow_leader != server_id{})
      add("slow_leader", std::to_string(overview.slow_leader.value));
    if (uses_lease_) add("lease", overview.holds_lease ? "held" : "not held");
    add("accepted_epoch", std::to_string(core->on_disk().accepted));
    add("epoch", std::to_string(view.epoch));
    add("last_zxid", to_string(view.last));
    add("durable_zxid", to_string(core->log().durable()));
    add("committed_zxid", to_string(view.committed));
    add("lag", std::to_string(view.lag));
    add("learners", learners_text(view));
    for (const auto& learner : view.learners) {
      const auto id = std::to_string(learner.server.value);
      all.emplace_back("learner_synced:" + id, bool_text(learner.synced));
      all.emplace_back("learner_lag:" + id, std::to_string(learner.lag));
      if (learner.synced && learner.ping_age > core->proof_length())
        all.emplace_back("learner_too_slow_ms:" + id, std::to_string(learner.ping_age.count()));
    }
  }
  add("unresolved_writes", std::to_string(unresolved_writes));
  for (const auto& [server, entry] : members_.members) {
    const auto id = std::to_string(server.value);
    all.emplace_back("member_address:" + id, entry.address());
    all.emplace_back("member_weight:" + id, std::to_string(entry.observer ? 0 : entry.weight));
    if (entry.group != 0) all.emplace_back("member_group:" + id, std::to_string(entry.group));
  }
  return all;
}

}  // namespace troupe::broadcast
