// The commands of ZooKeeper's AdminServer: the same knowledge as the four-letter words, as JSON.
#include <set>

#include <troupe/base/text.hpp>

#include "actors/gateway/zookeeper/switchboard.hpp"

namespace troupe::zk {
namespace {

constexpr const char* json = "application/json";
constexpr std::string_view not_serving =
    "This ZooKeeper instance is not currently serving requests";
/// Commands whose answers have not come: more only pile up.
constexpr std::size_t most_waiting = 256;

std::optional<std::uint64_t> trace_mask_of(const role::admin::command& command) {
  for (const auto& [name, value] : command.arguments) {
    const auto mask = parse_number<std::uint64_t>(value);
    if (name == "traceMask" && mask) return mask;
  }
  return std::nullopt;
}

/// Returns the four-letter word that does the same as the command, if there is one.
std::optional<std::string_view> word_of(const admin_command& kind) {
  for (const auto name : {kind.name, kind.aliases[0], kind.aliases[1]})
    if (find_word(name) == name) return name;
  return std::nullopt;
}

/// The HTTP gateway builds /metrics/zookeeper from `monitor`, also where `mntr` is disabled.
bool is_for_metrics(const role::admin::command& command) {
  return !command.arguments.empty() && command.arguments.front().first == "for_metrics";
}

/// An HTTP gateway with the option `all_commands` appends an argument of that name.
bool is_always_enabled(const role::admin::command& command) {
  return is_for_metrics(command) ||
         (!command.arguments.empty() && command.arguments.back().first == "all_commands");
}

document watch_counts(const role::tree::inspection& tree) {
  std::set<std::string_view> paths;
  std::uint64_t total = 0;
  for (const auto& [watcher, watched] : tree.watches) {
    paths.insert(watched.begin(), watched.end());
    total += watched.size();
  }
  document shown;
  shown["num_connections"] = tree.truncated ? tree.watching_connections : tree.watches.size();
  shown["num_paths"] = tree.truncated ? tree.watched_paths : paths.size();
  shown["num_total_watches"] = tree.truncated ? tree.watch_count : total;
  return shown;
}

}  // namespace

void switchboard::reply(const role::admin::command& to, std::string media_type, std::string body) {
  turn_.admin_answers.emplace_back(
      to.to, role::admin::answer{to.token, std::move(media_type), std::move(body)});
  core_.want_turn();
}

void switchboard::on(role::admin::command& message) {
  if (message.name.empty()) return reply(message, "text/html; charset=utf-8", admin_index());
  const auto* const kind = find_admin_command(message.name);
  if (!kind) {
    return reply(message, json, admin_text({}, message.name, "Unknown command: " + message.name));
  }
  if (const auto word = word_of(*kind);
      word && !words_.allows(*word) && !is_always_enabled(message)) {
    const auto error = formatted(
        "this command is disabled: add {} to the option four_letter_words of gateway.zookeeper",
        *word);
    return reply(message, json, admin_text({}, kind->name, error));
  }
  // Scrapes keep failing in read-only mode, so that the mode does not hide a lost quorum.
  const bool answers = core_.server().serving || (read_only() && !is_for_metrics(message));
  if (kind->wants(need_serving) && !answers) {
    return reply(message, json, admin_text({}, kind->name, not_serving));
  }
  if ((kind->needs & ~need_serving) == 0) {
    return reply(message, json, do_at_once(kind->name, message));
  }
  if (commands_waiting_ >= most_waiting) {
    return reply(message, json,
                 admin_text({}, kind->name, "too many commands are waiting; retry later"));
  }
  ask(*kind, std::move(message));
}

void switchboard::ask(const admin_command& kind, role::admin::command&& command) {
  const auto token = core_.next_number();
  const auto most = command.most_entries;
  if (kind.wants(need_tree)) {
    turn_.tree_questions.push_back({settings_.lane, token, kind.wants(need_lists), most});
  }
  if (kind.wants(need_sessions)) turn_.session_questions.push_back({settings_.lane, token, most});
  if (kind.wants(need_size)) turn_.size_questions.push_back(token);
  if (kind.wants(need_ensemble)) turn_.ensemble_questions.push_back(token);
  question asked;
  asked.kind = &kind;
  asked.needs_tree = kind.wants(need_tree);
  asked.needs_sessions = kind.wants(need_sessions);
  asked.needs_size = kind.wants(need_size);
  asked.needs_ensemble = kind.wants(need_ensemble);
  asked.command = std::move(command);
  questions_.emplace(token, std::move(asked));
  ++commands_waiting_;
  core_.want_turn();
}

/// Commands that ask nobody else.
std::string switchboard::do_at_once(std::string_view name, const role::admin::command& command) {
  document shown = document::object();
  bounded room{command.most_entries};
  std::string_view error;
  if (name == "connections") {
    shown = admin_connections(connection_list(command.most_entries + 1), room);
  } else if (name == "connection_stat_reset") {
    for (const auto& [number, one] : connections_)
      one->reset_statistics();
  } else if (name == "stat_reset") {
    reset_statistics();
  } else if (name == "environment") {
    shown = admin_environment(settings_.environment());
  } else if (name == "system_properties") {
    shown = admin_environment(settings_.environment());
    for (const auto* other :
         {"zookeeper.version", "host.name", "os.memory.free", "os.memory.max", "os.memory.total"}) {
      shown.erase(other);
    }
  } else if (name == "set_trace_mask") {
    const auto mask = trace_mask_of(command);
    if (mask) shown["tracemask"] = trace_mask_ = *mask;
    if (!mask) error = "setTraceMask requires long traceMask argument";
  } else if (name == "get_trace_mask") {
    shown["tracemask"] = trace_mask_;
  } else if (name == "is_read_only") {
    shown["read_only"] = read_only();
  } else if (name == "initial_configuration") {
    error = "Troupe does not return its configuration file; GET /status shows the deployment";
  }
  if (room.truncated()) shown["truncated"] = true;
  return admin_text(std::move(shown), name, error);
}

document switchboard::admin_answer(const question& asked, bounded& room) const {
  const auto name = asked.kind->name;
  const auto& tree = asked.tree;
  document shown = document::object();
  if (asked.kind->wants(need_lists) && (tree.truncated || asked.sessions.truncated)) room.cut();
  if (name == "configuration") return admin_configuration(configuration(asked));
  if (name == "monitor") return admin_monitor(server(asked));
  if (name == "server_stats") return admin_server_stats(server(asked), asked.directory_bytes);
  if (name == "dump") return dump_document(asked, room);
  if (name == "last_snapshot") return admin_last_snapshot(tree);
  if (name == "watches") return admin_watches(watches(tree), room);
  if (name == "watches_by_path") return admin_watches_by_path(watches(tree), room);
  if (name == "watch_summary") return watch_counts(tree);
  if (name == "stats") {
    return admin_stats(server(asked), asked.directory_bytes,
                       connection_list(asked.command.most_entries + 1), room);
  }
  if (name == "leader") return admin_leader(asked.ensemble);
  if (name == "observers") return admin_observers(asked.ensemble, room);
  if (name == "voting_view") return admin_voting_view(asked.ensemble);
  if (name == "zabstate") return admin_zab_state(asked.ensemble);
  if (name == "dirs") {
    shown["datadir_size"] = asked.directory_bytes;
    shown["logdir_size"] = 0;
  }
  if (name == "hash") {
    shown["digests"] = {{{"zxid", tree.applied.value}, {"digest", tree.digest}}};
  }
  return shown;
}

document switchboard::dump_document(const question& asked, bounded& room) const {
  std::vector<std::pair<wall_time, session_id>> sessions;
  for (const auto& [session, left] : asked.sessions.deadlines) {
    const auto tick = std::max<std::int64_t>(asked.sessions.tick.count(), 1);
    sessions.emplace_back(wall_time{(wall_.ms + left.count() + tick - 1) / tick * tick}, session);
  }
  return admin_dump(sessions, asked.tree.ephemerals, room);
}

}  // namespace troupe::zk
