// The rules for what a member learns from other servers.
#include <algorithm>
#include <tuple>

#include <troupe/base/text.hpp>

#include "runtime/base/history/rules.hpp"
#include "runtime/base/internal/c_locale.hpp"

namespace troupe::history_rules {
namespace {

using evidence::contact;
using member_pointers = std::vector<const evidence::member*>;

// ---------------------------------------------------------------- comparing histories

bool has_other_id(const history_info& a, const history_info& b) {
  return a.ensemble != 0 && b.ensemble != 0 && a.ensemble != b.ensemble;
}

bool supersedes(const history_info& newer, const history_info& older) {
  return older.ensemble != 0 && newer.origin.supersedes == older.ensemble;
}

/// Whether `older` stems from a migration that was abandoned before `newer` was imported.
bool is_leftover(const history_info& older, const history_info& newer) {
  const auto &first = older.origin, &second = newer.origin;
  return first.kind == origin_kind::imported && second.kind == origin_kind::imported &&
         (older.ensemble == 0 || older.ensemble != newer.ensemble) && second.replaced_epoch != 0 &&
         first.import_epoch <= second.replaced_epoch &&
         first.replaced_epoch < second.replaced_epoch &&
         std::tie(first.import_epoch, first.last) < std::tie(second.import_epoch, second.last);
}

/// Whether the history is an import that no ensemble with an id has taken up yet.
bool is_fresh_import(const history_info& info) {
  return info.origin.kind == origin_kind::imported && info.ensemble == 0 && !info.founder;
}

/// Whether every server that has the history of `info` also has its ensemble id.
bool requires_id(const history_info& info) {
  const auto kind = info.origin.kind;
  return info.strict ||
         (info.founder && (kind == origin_kind::restored || kind == origin_kind::recovered));
}

bool are_foreign(const history_info& a, const history_info& b) {
  if (has_other_id(a, b)) return true;
  if (a.empty || b.empty) return false;
  // Lineages protect ensembles that have no id yet, and those whose id file was copied.
  return (a.lineage != 0 && b.lineage != 0 && a.lineage != b.lineage) ||
         (requires_id(a) && b.ensemble == 0) || (requires_id(b) && a.ensemble == 0) ||
         is_leftover(a, b) || is_leftover(b, a);
}

// ---------------------------------------------------------------- describing them

std::string server_name(server_id server) { return formatted("server {}", server.value); }

std::string at_time(wall_time time) {
  return time.ms <= 0 ? "" : internal::format_utc(" at %Y-%m-%dT%H:%M:%SZ", time.ms / 1000);
}

std::string describe_id(const history_info& info) {
  if (info.ensemble == 0) return "has data but no ensemble id";
  return "belongs to ensemble " + ensemble_id_text(info.ensemble);
}

std::string describe_history(const std::string& subject, const history_info& info) {
  const auto& origin = info.origin;
  const auto source =
      origin.source == 0 ? "an ensemble" : "ensemble " + ensemble_id_text(origin.source);
  std::string event;
  if (origin.kind == origin_kind::restored) {
    event = formatted("was restored{} from a backup{} (zxid {})", at_time(origin.time),
                      origin.source == 0 ? "" : " of " + source, to_string(origin.last));
  } else if (origin.kind == origin_kind::recovered) {
    event = formatted("was recovered{} from {}", at_time(origin.time), source);
  } else if (info.founder) {
    event = "has run as a single server";
  } else if (is_fresh_import(info)) {
    return formatted("{} has imported ZooKeeper's data at zxid {}", subject,
                     to_string(origin.last));
  }
  if (info.founder) return formatted("{} {}", subject, event);
  return formatted("{} {}{}", subject, event.empty() ? "" : event + " and ", describe_id(info));
}

/// One of the two histories in a conflict.
struct conflict_side {
  server_id server;
  const history_info& info;
};

std::string rejoin_advice(server_id server) {
  return formatted(
      "stop {}, move its data directory away, and start it with an empty data directory",
      server_name(server));
}

std::string later_writes_note(const history_info& superseding) {
  return formatted("Keep the old directory: only the old members have the writes after zxid {}, "
                   "and `troupe tree-export --from` reads them",
                   to_string(superseding.origin.last));
}

history_verdict founder_conflict(const conflict_side& founder, const conflict_side& member) {
  const auto name = server_name(founder.server);
  auto advice = formatted("Leave the data of {} as it is. ", server_name(member.server));
  if (founder.info.origin.kind == origin_kind::restored) {
    advice += formatted("A restore begins a new ensemble, which only empty members can join. To "
                        "undo the restore, {}.",
                        rejoin_advice(founder.server));
  } else {
    advice += formatted(
        "If the ensemble of {} still serves, and the writes that only {} has are not needed, {}.",
        server_name(member.server), name, rejoin_advice(founder.server));
  }
  const auto id = member.info.ensemble;
  advice += formatted(
      " If you want to replace the other members' data with the data of {} instead, ", name);
  advice += id == 0
                ? "stop them, move their data directories away, and start them again"
                : formatted("run {} alone once with --supersede {}", name, ensemble_id_text(id));
  advice += "; see docs/internals/history-checks.md";
  return {history_action::wait, "founder_meets_ensemble", advice};
}

/// All servers give the same advice: it depends on the two histories, not on the reporter.
history_verdict explain_conflict(const conflict_side& a, const conflict_side& b) {
  for (const auto& [newer, older] : {std::tie(a, b), std::tie(b, a)}) {
    if (supersedes(newer.info, older.info)) {
      return {
          history_action::wait, "superseded_member",
          formatted(
              "The older ensemble was superseded: {} and the new ensemble's deployment file. {}",
              rejoin_advice(older.server), later_writes_note(newer.info))};
    }
    if (is_leftover(older.info, newer.info)) {
      return {history_action::wait, "leftover_import",
              formatted(
                  "The data of {} is left over from an earlier migration, and {} has imported "
                  "ZooKeeper's later data: stop {}, move its data directory and ZooKeeper's "
                  "version-2 directories away, and start it again. Keep the old data directory: "
                  "the later import lacks every write that Troupe accepted after the earlier one",
                  server_name(older.server), server_name(newer.server), server_name(older.server))};
    }
  }
  if (a.info.founder && b.info.founder) {
    const auto rank = [](const conflict_side& side) {
      const bool is_restored = side.info.origin.kind == origin_kind::restored;
      return std::tuple{!is_restored, side.info.origin.last, ~side.server.value};
    };
    const bool keeps_a = rank(a) > rank(b);
    return {
        history_action::wait, "several_founders",
        formatted("Only one member may bring data to a new ensemble. To keep the data of {}, {}",
                  server_name((keeps_a ? a : b).server), rejoin_advice((keeps_a ? b : a).server))};
  }
  if (a.info.founder) return founder_conflict(a, b);
  if (b.info.founder) return founder_conflict(b, a);
  for (const auto& [fresh, member] : {std::tie(a, b), std::tie(b, a)}) {
    if (!is_fresh_import(fresh.info) || member.info.ensemble == 0) continue;
    return {
        history_action::wait, "import_meets_ensemble",
        formatted(
            "The import lacks that ensemble's writes. Leave the data of {} as it is. Stop {}, move "
            "its data directory and ZooKeeper's version-2 directories away, and start it again",
            server_name(member.server), server_name(fresh.server))};
  }
  return {history_action::wait, "two_ensembles",
          "The servers have two histories, and both may accept writes. Change no data directory. "
          "Stop the servers that clients should not use, and correct their member list or "
          "node.data_dir; see docs/internals/history-checks.md"};
}

history_verdict conflict(history_action action, server_id self, const conflict_side& a,
                         const conflict_side& b) {
  const auto describe_side = [self](const conflict_side& side) {
    const bool is_self = side.server == self;
    return describe_history(server_name(side.server) + (is_self ? " (this server)" : ""),
                            side.info);
  };
  auto verdict = explain_conflict(a, b);
  verdict.action = action;
  verdict.reason = formatted("{}, but {}. {}", describe_side(a), describe_side(b), verdict.reason);
  return verdict;
}

// ---------------------------------------------------------------- the rules

conflict_side side_of(const evidence::member& member) { return {member.server, *member.history}; }

bool shows_data(const evidence::member& member) {
  return member.contact >= contact::answered && member.history && !member.history->empty;
}

/// Only a member that took part in both migrations can tell that an import is left over. The others
/// report that member's conflict instead of their own, so that all give the same advice.
history_verdict clearest_conflict(history_action action, const evidence::ensemble& found,
                                  const conflict_side& a, const conflict_side& b) {
  auto verdict = conflict(action, found.self, a, b);
  if (verdict.rule != "two_ensembles") return verdict;
  for (const auto& witness : found.others) {
    if (!shows_data(witness)) continue;
    for (const auto& [newer, older] : {std::tie(a, b), std::tie(b, a)}) {
      if (is_leftover(older.info, *witness.history) && !are_foreign(newer.info, *witness.history))
        return conflict(action, found.self, side_of(witness), older);
    }
  }
  return verdict;
}

history_verdict delay_for_answers(const evidence::ensemble& found) {
  for (const auto& other : found.others) {
    if (other.contact != contact::untried && other.contact != contact::loading) continue;
    return {history_action::delay, "incomplete_survey",
            formatted("the server waits to learn whether {} has data; that server has not answered "
                      "yet, or is still reading its history",
                      server_name(other.server))};
  }
  return {};
}

/// Empty voters begin a new ensemble without asking observers, which may have the only copy. A
/// server that the list of members lacks counts as an observer.
history_verdict judge_observers(const evidence::ensemble& found, const member_pointers& with_data) {
  const auto observes = [&found](const evidence::member* other) {
    return std::ranges::find(found.observers, other->server) != found.observers.end();
  };
  if (found.observers.empty() || !std::ranges::all_of(with_data, observes)) return {};
  if (auto delay = delay_for_answers(found); !delay.allows() || with_data.empty()) return delay;
  const auto name = server_name(with_data.front()->server);
  return {history_action::wait, "only_observer_has_data",
          formatted("no reachable voter has data, but the observer or unlisted {} does. Leave its "
                    "data as it is. Start the other voters, mount their disks, or correct "
                    "node.data_dir and the option members. If their data is lost, follow "
                    "docs/operate/ensembles.md, \"Recover from the loss of a majority\", with {} "
                    "as the survivor. To begin with an empty tree instead, stop {}",
                    name, name, name)};
}

history_verdict judge_empty_member(const evidence::ensemble& found) {
  member_pointers with_data;
  for (const auto& other : found.others) {
    if (!shows_data(other)) continue;
    for (const auto* earlier : with_data) {
      if (are_foreign(*earlier->history, *other.history))
        return clearest_conflict(history_action::wait, found, side_of(*earlier), side_of(other));
    }
    with_data.push_back(&other);
  }
  // Only a founder can form a quorum with empty members.
  if (std::ranges::any_of(with_data, [](const auto* other) { return other->history->founder; }))
    return delay_for_answers(found);
  if (auto verdict = judge_observers(found, with_data); !verdict.allows()) return verdict;
  if (!with_data.empty() || found.own.origin.kind != origin_kind::lost) return {};
  if (auto delay = delay_for_answers(found); !delay.allows()) return delay;
  return {history_action::wait, "no_member_has_data",
          "this server expects data, but neither it nor any reachable member has any, and the "
          "ensemble would serve an empty tree. Start the other members, mount the missing disks, "
          "or change node.data_dir or dataLogDir back. If the data is lost, restore a backup. To "
          "begin with an empty tree, set node.zookeeper_has_data to false on every member "
          "(after a migration, also remove the file troupe-imported in ZooKeeper's dataDir), and "
          "restart them"};
}

/// A founder also counts a member of an ensemble that has gone away since it answered, because that
/// member may only be restarting.
history_verdict judge_founder(const evidence::ensemble& found) {
  const conflict_side own{found.self, found.own};
  for (const bool founders : {false, true}) {
    for (const auto& other : found.others) {
      if (!other.history || other.history->founder != founders) continue;
      if (other.contact == contact::linked || (founders && !shows_data(other))) continue;
      if (!are_foreign(found.own, *other.history) || supersedes(found.own, *other.history))
        continue;
      auto verdict = conflict(history_action::wait, found.self, own, side_of(other));
      if (!shows_data(other)) {
        verdict.reason +=
            formatted(". If {} is gone for good and its data is not needed, restart this server",
                      server_name(other.server));
      }
      return verdict;
    }
  }
  return delay_for_answers(found);
}

/// Members that import ZooKeeper's files again could outvote a member that has every later write.
/// A member that has gone away since it answered still counts, as for a founder.
history_verdict judge_fresh_import(const evidence::ensemble& found) {
  for (const auto& other : found.others) {
    if (!other.history || other.contact == contact::linked) continue;
    const auto& theirs = *other.history;
    if (theirs.ensemble == 0 || theirs.founder || is_leftover(theirs, found.own)) continue;
    if (are_foreign(found.own, theirs))
      return conflict(history_action::wait, found.self, {found.self, found.own}, side_of(other));
  }
  // Without an id this server may be serving already, so a restarting member must not delay it.
  const auto is_untried = [](const auto& other) { return other.contact == contact::untried; };
  return std::ranges::any_of(found.others, is_untried) ? delay_for_answers(found)
                                                       : history_verdict{};
}

}  // namespace

history_verdict judge(const evidence::link& found) {
  const auto &own = found.own, &other = found.other;
  if (!(found.is_open ? has_other_id(own, other) : are_foreign(own, other))) return {};
  const auto difference = own.ensemble == other.ensemble
                              ? "the two servers' histories have different origins"
                              : formatted("the other server {}, and this server {}",
                                          describe_id(other), describe_id(own));
  return {history_action::refuse, "foreign_peer",
          difference + ". Change no data directory before you have read history_conflict in the "
                       "log, or the reason in /health"};
}

history_verdict judge(const evidence::ensemble& found) {
  if (found.own.empty) return judge_empty_member(found);
  for (const auto& other : found.others) {
    if (!shows_data(other) || !other.authenticated || !supersedes(*other.history, found.own))
      continue;
    return {history_action::refuse, "superseded",
            formatted("{}. It supersedes ensemble {}, so this server stops; its data is unchanged. "
                      "To join the new ensemble, move the data directory away, and start with that "
                      "ensemble's deployment file. {}",
                      describe_history(server_name(other.server), *other.history),
                      ensemble_id_text(found.own.ensemble), later_writes_note(*other.history))};
  }
  for (const auto& other : found.others) {
    // Without an id, a leftover could still win an election among members that never migrated.
    if (found.own.ensemble == 0 && shows_data(other) && is_leftover(found.own, *other.history))
      return conflict(history_action::wait, found.self, {found.self, found.own}, side_of(other));
  }
  if (found.own.founder) {
    if (auto verdict = judge_founder(found); !verdict.allows()) return verdict;
  } else if (is_fresh_import(found.own)) {
    if (auto verdict = judge_fresh_import(found); !verdict.allows()) return verdict;
  }
  for (const auto& other : found.others) {
    // A linked member has passed the rule for links, and its answer may be outdated.
    if (other.contact == contact::linked || !shows_data(other)) continue;
    if (are_foreign(found.own, *other.history))
      return clearest_conflict(history_action::warn, found, {found.self, found.own},
                               side_of(other));
  }
  return {};
}

history_verdict judge(const evidence::election& found) {
  if (!found.has_data && !found.all_reachable) {
    return {history_action::wait, "first_start",
            "no reachable voter has data, and a new ensemble begins with all its voters; start the "
            "missing members, or check the network"};
  }
  if (!found.quorum_reachable)
    return {history_action::wait, "no_quorum",
            "no majority of the voters is reachable; start the other voters, or check the network"};
  if (found.quorum_can_vote) return {};
  const auto servers = joined(found.empty_voters, ", ", server_name);
  return {history_action::wait, "empty_voters",
          formatted("no quorum: a member with a new data directory cannot vote yet ({}), and the "
                    "others are not a majority. Start the missing members. If a majority has lost "
                    "its data, keep the other data directories, and follow "
                    "docs/operate/ensembles.md, \"Recover from the loss of a majority\"",
                    servers)};
}

}  // namespace troupe::history_rules
