// The findings about the leader, the quorum and the other members.
#include <algorithm>
#include <utility>

#include <troupe/base/membership.hpp>
#include <troupe/base/text.hpp>

#include "runtime/server/compose/health/judgement.hpp"
#include "runtime/server/compose/health/wording.hpp"

namespace troupe::health {
namespace {

constexpr std::int64_t max_lag_transactions = 100'000;
constexpr std::int64_t max_staleness_ms = 30'000;

/// Reads the id from the name of a fact such as `learner_lag:2`.
server_id member_in(std::string_view fact) {
  fact.remove_prefix(fact.find(':') + 1);
  return {take_number<std::uint32_t>(fact).value_or(0)};
}

/// A removed server has no links and no current copy, so its removal is the only finding.
bool check_exclusion(judgement& judged) {
  const auto reason = exclusion_of(judged.report);
  if (reason.empty() || text_in(judged.broadcast, "mode") != "starting") return false;
  judged.add("not_serving", severity::warning, reason, exclusion_advice, impact::no_leader);
  return true;
}

void check_service(judgement& judged) {
  const auto awaited = text_in(judged.broadcast, "waiting_for");
  if (text_in(judged.broadcast, "mode") == "starting") {
    judged.add("not_serving", severity::warning,
               "the server is recovering its data or has no leader" +
                   (awaited.empty() ? "" : ", and waits for " + awaited),
               "if it is still starting, wait. Otherwise run `troupe doctor`. See "
               "docs/operate/troubleshooting.md#no-leader",
               impact::no_leader);
  } else if (!awaited.empty()) {
    const bool leads = text_in(judged.broadcast, "mode") == "leader";
    judged.add("quorum_unproven", leads ? severity::critical : severity::warning,
               formatted("{} waits for {}",
                         leads ? "no member takes requests, and the leader"
                               : "the server takes no requests, and",
                         awaited),
               slow_links_advice, impact::unready);
  } else if (amount_in(judged.broadcast, "commit_pending_ms") >= stall_ms &&
             can_store(judged.report)) {
    judged.add(
        "writes_stalled", severity::critical,
        "writes hang, because no quorum of the voters acknowledges them",
        "repair the other voters, whose disks may be full or hanging; `troupe doctor` names them",
        impact::degraded);
  }
}

/// A server that follows ZooKeeper has no quorum of its own.
void check_trial(judgement& judged) {
  const auto& facts = judged.broadcast;
  if (text_in(facts, "mode") == "starting") {
    judged.add("not_serving", severity::warning,
               "the trial does not serve, and waits for " + text_in(facts, "waiting_for"),
               trial_advice, impact::no_leader);
  } else if (const auto lag_ms = amount_in(facts, "lag_ms"); lag_ms >= stall_ms) {
    judged.add("trial_lagging", severity::warning,
               formatted("the trial is {} behind ZooKeeper's leader", period_text(lag_ms / 1000)),
               "check this machine's load and its network, and move its clients back to ZooKeeper");
  }
  if (const auto count = amount_in(facts, "digest_mismatches"); count > 0) {
    judged
        .add("trial_mismatch", severity::critical,
             "the trial's tree has differed from ZooKeeper's digest " + count_text(count, "time"),
             "do not switch to Troupe yet. See docs/start/migration.md#a-mismatch")
        .detail = "the last difference was at " + text_in(facts, "last_mismatch");
  }
}

/// Only an observer has these facts.
void check_staleness(judgement& judged) {
  const auto last_current = text_in(judged.broadcast, "last_current");
  const auto age_ms = number_in(judged.broadcast, "staleness_ms");
  if (last_current.empty() || (age_ms && *age_ms <= max_staleness_ms)) return;
  judged.add("observer_stale", severity::warning,
             age_ms ? formatted("the observer's copy was last current {} ago, at {}; promoting it "
                                "can lose all later writes",
                                period_text(*age_ms / 1000), last_current)
                    : "the observer does not know when its copy was last current, if ever",
             "if it is still copying the tree, wait. Otherwise check its link to the leader, and "
             "its disk. See docs/operate/second-site.md#watch-the-copy");
}

/// Only a leader has these facts.
void check_followers(judgement& judged) {
  if (text_in(judged.broadcast, "mode") != "leader") return;
  const auto self = text_in(judged.broadcast, "leader");
  for (const auto& [name, value] : judged.broadcast) {
    if (name.starts_with("member_weight:") && value != "0") {
      const auto id = std::to_string(member_in(name).value);
      if (id == self || text_in(judged.broadcast, "learner_synced:" + id) == "true") continue;
      judged
          .add("voter_missing", severity::warning, "is a voter, but does not follow the leader",
               "return it to service before you stop any other member")
          .member = member_in(name);
    } else if (name.starts_with("learner_lag:")) {
      const auto slow_ms =
          text_in(judged.broadcast, "learner_too_slow_ms:" + std::to_string(member_in(name).value));
      if (!slow_ms.empty()) {
        judged
            .add("member_lagging", severity::warning,
                 formatted("needs {} ms to answer the leader, so it cannot serve clients", slow_ms),
                 slow_links_advice)
            .member = member_in(name);
        continue;
      }
      const auto lag = amount_in(judged.broadcast, name);
      if (lag <= max_lag_transactions) continue;
      judged
          .add("member_lagging", severity::warning,
               formatted("is {} behind the leader", count_text(lag, "transaction")),
               "check its disk and its network; `slow_sync` in its log points to the disk")
          .member = member_in(name);
    }
  }
}

void check_members(judgement& judged) {
  for (const auto& fact : judged.report.status) {
    if (!fact.first.starts_with("member_unlinked:")) continue;
    judged
        .add(
            "link_down", severity::warning, "has no link to this server",
            "run `troupe doctor`. If that member runs, check the network; an election may need the "
            "link")
        .member = member_in(fact.first);
  }
  if (const auto count = amount_in(judged.report.status, "member_differences"); count > 0) {
    judged.add("members_differ", severity::warning,
               "the members differ in " + count_text(count, "point"),
               "run `troupe doctor`, which names each difference, and finish the rollout");
  }
  // An older release or an option holds the level on purpose. An absent member may be forgotten.
  if (const auto absent = number_in(judged.tree, "level_awaits")) {
    judged
        .add("level_blocked", severity::warning,
             "is absent, and keeps the feature level at " + text_in(judged.tree, "feature_level"),
             "start it with the release of the other members, or remove it from the ensemble. See "
             "docs/operate/upgrade.md#feature-level")
        .member = {static_cast<std::uint32_t>(*absent)};
  }
}

void check_listed_members(judgement& judged) {
  const auto ids = text_in(judged.report.status, "unlisted_voters");
  if (ids.empty()) return;
  judged.add("members_outdated", severity::warning,
             formatted("`members` in its deployment file lacks voters ({}), so with an empty data "
                       "directory it could found a second ensemble",
                       ids),
             "list the servers of `troupe member list` in that file, and run `troupe reload` on "
             "the member. See docs/operate/membership.md#files-and-the-stored-list");
}

void check_duplicate_ids(judgement& judged) {
  for (const auto& [name, host] : status_of_role(judged.report, "peer")) {
    if (!name.starts_with("duplicate_id:")) continue;
    auto& found = judged.add(
        "duplicate_id", severity::critical,
        "shares its id with another running server, and one of the two is refused",
        "stop the wrong server, such as a cloned host. If it has served in the member's place, it "
        "may have acknowledged writes that the real member lacks: while the other members serve, "
        "stop the real member, move its data directory away, and start it with an empty one. See "
        "docs/operate/membership.md#two-servers-with-one-id");
    found.member = member_in(name);
    if (!host.empty() && !judged.known.is_public)
      found.detail = "the refused server has connected from " + host;
  }
}

/// Only the leader's list of members is certainly in force.
void check_redundancy(judgement& judged) {
  if (text_in(judged.broadcast, "mode") != "leader") return;
  if (auto found = voters_finding(voters_in(judged.broadcast)))
    judged.add(*std::move(found), impact::none);
}

}  // namespace

void judge_ensemble(judgement& judged) {
  if (text_in(judged.broadcast, "follows") == "zookeeper") return check_trial(judged);
  if (check_exclusion(judged)) return;
  check_service(judged);
  check_staleness(judged);
  check_followers(judged);
  check_members(judged);
  check_listed_members(judged);
  check_duplicate_ids(judged);
  check_redundancy(judged);
}

std::string exclusion_of(const member_report& report) {
  return text_in(status_of_role(report, "peer"), "not_a_member");
}

quorum_system voters_in(const member_report::values& broadcast) {
  member_list list;
  for (const auto& fact : broadcast) {
    if (!fact.first.starts_with("member_weight:")) continue;
    const auto id = member_in(fact.first);
    const auto number = [&](const char* prefix) {
      return static_cast<std::uint32_t>(amount_in(broadcast, prefix + std::to_string(id.value)));
    };
    list.members[id] = {.weight = number("member_weight:"), .group = number("member_group:")};
  }
  return list.voters();
}

std::vector<server_id> indispensable(const quorum_system& quorum,
                                     const std::vector<server_id>& working) {
  std::vector<server_id> needed;
  for (const auto member : working) {
    auto others = working;
    std::erase(others, member);
    if (!quorum.is_quorum(others)) needed.push_back(member);
  }
  return needed;
}

std::optional<finding> voters_finding(const quorum_system& quorum) {
  const auto& voters = quorum.voters();
  // One voter is a choice that promises no redundancy.
  if (voters.size() <= 1) return std::nullopt;
  const std::string procedure = "; see docs/operate/ensembles.md#add-remove-or-move-a-member";
  const auto count = std::to_string(voters.size());
  if (!indispensable(quorum, voters).empty()) {
    return finding_named(
        "voters", severity::warning,
        formatted("the failure of one member can stop the ensemble, although it has {} voters",
                  count),
        "add voters, or change weights or groups, until a quorum remains after any one failure" +
            procedure);
  }
  if (voters.size() % 2 != 0 || quorum != quorum_system::majority(voters)) return std::nullopt;
  return finding_named(
      "voters", severity::warning,
      formatted("{} voters tolerate no more failures than {} would", count, voters.size() - 1),
      "add a voter, or make one an observer" + procedure);
}

}  // namespace troupe::health
