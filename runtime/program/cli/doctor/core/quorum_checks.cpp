#include "runtime/program/cli/doctor/core/quorum_checks.hpp"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include <troupe/base/quorum.hpp>
#include <troupe/base/text.hpp>

#include "runtime/program/cli/doctor/core/wording.hpp"
#include "runtime/server/compose/health/judge.hpp"

namespace troupe::cli::doctor {
namespace {

class quorum_judge {
public:
  quorum_judge(const ensemble_state& state, std::vector<finding>& findings)
      : state_(state), findings_(findings), leader_(state.leader()) {
    // The leader's list of members is the one in force.
    const auto* const source = leader_ != nullptr ? leader_ : state.find(state.asked->id);
    if (const auto* const broadcast = source != nullptr ? source->component("broadcast") : nullptr)
      view_ = broadcast->status;
  }

  bool run() {
    const auto& asked = *state_.asked;
    const bool has_leader = leader_ != nullptr || asked.waiting_for.empty();
    if (text_in(view_, "follows") == "zookeeper") {
      if (!has_leader) {
        add(severity::critical, check::member, {asked.id},
            "does not serve, and waits for " + asked.waiting_for, health::trial_advice,
            "not_serving");
      }
      return true;
    }
    if (!has_leader && add_exclusion()) return true;
    if (!has_leader) add_no_leader();
    if (asked.mode == "standalone") return true;
    if (state_.members.empty()) return false;

    const auto quorum = health::voters_in(view_);
    std::vector<server_id> working;
    for (const auto& member : state_.members)
      if (check_member(member, has_leader) && quorum.is_voter(member.id))
        working.push_back(member.id);
    if (!has_leader) return false;
    if (quorum.voters().empty()) {
      add(severity::unknown, check::quorum, {},
          "the quorum's failure tolerance was not checked: no member has reported the voters",
          "ask another member with --server");
      return false;
    }
    if (working.size() == quorum.voters().size()) {
      check_voters(quorum);
      return true;
    }
    check_margin(quorum, working);
    return false;
  }

private:
  void add(severity level, check source, std::vector<server_id> members, std::string message,
           std::string advice, const char* name = "") {
    findings_.push_back(
        {level, source, std::move(members), std::move(message), std::move(advice), false, name});
  }

  static std::string key_of(const char* name, server_id member) {
    return name + (":" + std::to_string(member.value));
  }

  /// A removed server has no links, which says nothing about the members or their quorum.
  bool add_exclusion() {
    const auto* const asked = state_.find(state_.asked->id);
    const auto reason =
        asked != nullptr && asked->report ? health::exclusion_of(*asked->report) : "";
    if (reason.empty()) return false;
    add(severity::critical, check::member, {state_.asked->id}, reason, health::exclusion_advice,
        "not_serving");
    return true;
  }

  void add_no_leader() {
    if (health::awaits_timely_answer(state_.asked->waiting_for)) return;  // It has its own finding.
    add(severity::critical, check::quorum, {state_.asked->id},
        "accepts no writes, and waits for " + state_.asked->waiting_for,
        "if it is still starting, wait. Otherwise start the members that are down. If all run, ask "
        "each with --server, and look for `no_leader` in their logs. Do not delete any data "
        "directory. See "
        "docs/operate/troubleshooting.md#no-leader",
        "not_serving");
  }

  /// Returns whether the member acknowledges writes, as far as is known.
  bool check_member(const member_state& member, bool has_leader) {
    const bool is_synced = text_in(view_, key_of("learner_synced", member.id)) == "true";
    if (!member.connected) {
      add_unreachable(member, is_synced);
      return is_synced;
    }
    if (!has_leader) return false;
    const bool reports = member.component("broadcast") != nullptr;
    // Only the leader knows about a member without a report.
    if (reports ? member.status("broadcast", "serving") == "true" : is_synced || leader_ == nullptr)
      return !member.report || health::can_store(*member.report);
    const auto awaited = member.status("broadcast", "waiting_for");
    add(severity::warning, check::member, {member.id},
        "runs, but accepts no writes" + (awaited.empty() ? "" : ", and waits for " + awaited),
        "let it catch up. If this lasts, read its log", "not_serving");
    return false;
  }

  void add_unreachable(const member_state& member, bool follows_leader) {
    const auto address = text_in(view_, key_of("member_address", member.id));
    const auto link = formatted("{} has no link to it{}", members_text({state_.asked->id}),
                                address.empty() ? "" : " at " + address);
    if (follows_leader) {
      add(severity::warning, check::member, {member.id}, "follows the leader, but " + link,
          "check the network between these two members; an election may need that link",
          "link_down");
      add(severity::unknown, check::report, {member.id},
          "was not checked, because the queried member has no link to it",
          "run `troupe doctor --server` with the leader's address");
      return;
    }
    const auto stall = std::ranges::find(state_.open_stalls, member.id, &quarantine::member);
    if (stall != state_.open_stalls.end()) {
      add(severity::warning, check::member, {member.id},
          formatted("has stalled in {} ({}), so {}", handler_text(*stall), plugin_text(*stall),
                    link),
          "wait: it rejoins when the handler returns. If its process has ended, start it with its "
          "own data directory",
          "link_down");
      return;
    }
    const auto* const asked = state_.find(state_.asked->id);
    const auto awaited =
        asked != nullptr
            ? asked->status("peer", "member_waiting:" + std::to_string(member.id.value))
            : "";
    if (!awaited.empty()) {
      add(severity::warning, check::member, {member.id},
          formatted("runs, but {}, so {}", awaited, link),
          "read its /health or its log, which say what it needs. Keep its data directory, unless "
          "another finding says to move it away",
          "member_waiting");
      return;
    }
    if (number_in(view_, "slow_leader") == member.id.value) {
      add(severity::warning, check::member, {member.id},
          "was replaced as the leader because it was slow, and " + link,
          "look for a congested link to that member, and check that it runs. See "
          "docs/concepts/guarantees.md#a-slow-leader",
          "link_down");
      return;
    }
    add(severity::warning, check::member, {member.id}, "is down or cut off: " + link,
        "start it with its own data directory. If it runs, check the network, and look for "
        "`peer_not_reached` and `peer_refused` in the logs of both members",
        "link_down");
  }

  void check_margin(const quorum_system& quorum, const std::vector<server_id>& working) {
    std::vector<server_id> missing;
    std::ranges::copy_if(quorum.voters(), std::back_inserter(missing), [&](server_id voter) {
      return std::ranges::find(working, voter) == working.end();
    });
    const auto share = formatted("only {} of {} voters can acknowledge writes", working.size(),
                                 quorum.voters().size());
    const auto advice =
        formatted("return {} to service before you stop any other member", members_text(missing));
    if (!quorum.is_quorum(working)) {
      add(severity::critical, check::quorum, {}, share + ", which is not a quorum", advice,
          "voter_missing");
    } else if (!health::indispensable(quorum, working).empty()) {
      add(severity::warning, check::quorum, {},
          formatted("{} (not {}); one more failure can stop the ensemble", share,
                    members_text(missing)),
          advice, "voter_missing");
    }
  }

  void check_voters(const quorum_system& quorum) {
    if (auto found = health::voters_finding(quorum)) {
      add(found->level, check::voters, health::indispensable(quorum, quorum.voters()),
          std::move(found->message), std::move(found->advice), "voters");
    }
  }

  const ensemble_state& state_;
  std::vector<finding>& findings_;
  const member_state* const leader_;  ///< Null also if the leader has sent no report.
  member_report::values view_;  ///< The broadcast's status on `leader_`, else on the asked member.
};

}  // namespace

bool check_quorum(const ensemble_state& state, std::vector<finding>& findings) {
  return quorum_judge{state, findings}.run();
}

}  // namespace troupe::cli::doctor
