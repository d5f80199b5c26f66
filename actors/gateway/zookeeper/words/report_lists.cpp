// The four-letter words that list sessions, ephemeral nodes and watches.

#include <troupe/base/znode_path.hpp>

#include <troupe/base/text.hpp>

#include "actors/gateway/zookeeper/words/reports.hpp"
#include "runtime/base/internal/c_locale.hpp"

namespace troupe::zk {
namespace {

/// For example "Mon Aug 25 13:31:02 UTC 2025".
std::string date(wall_time at) {
  return internal::format_utc("%a %b %d %H:%M:%S UTC %Y", at.ms / 1000);
}

/// A client can watch any text, so a watched path can contain control characters.
std::string escaped(std::string_view path) {
  if (is_valid_path(path)) return std::string{path};
  std::string text;
  for (const char byte : path) {
    if (byte >= ' ' && byte <= '~')
      text += byte;
    else
      text += "\\x" + to_hex({&byte, 1});
  }
  return text;
}

std::string expiry_sets(const std::vector<expiry_set>& sets) {
  std::size_t members = 0;
  for (const auto& set : sets)
    members += set.members.size();
  std::string text = formatted(" Sets ({})/({}):\n", sets.size(), members);
  for (const auto& set : sets) {
    text += formatted("{} expire at {}:\n", set.members.size(), date(set.at));
    for (const auto& member : set.members)
      text += "\t" + member + "\n";
  }
  return text;
}

}  // namespace

std::string render_dump(const std::vector<expiry_set>& sessions, const paths_by_session& ephemerals,
                        const std::vector<expiry_set>& connections) {
  std::string text = "SessionTracker dump:\nSession" + expiry_sets(sessions);
  text += formatted("ephemeral nodes dump:\nSessions with Ephemerals ({}):\n", ephemerals.size());
  for (const auto& [session, paths] : ephemerals) {
    text += hex(session.value) + ":\n";
    for (const auto& path : paths)
      text += "\t" + path + "\n";
  }
  return formatted("{}Connections dump:\nConnections{}", text, expiry_sets(connections));
}

std::string render_wchc(const paths_by_session& watches) {
  std::string text;
  for (const auto& [session, paths] : watches) {
    text += hex(session.value) + "\n";
    for (const auto& path : paths)
      text += "\t" + escaped(path) + "\n";
  }
  return text + "\n";
}

std::string render_wchp(const paths_by_session& watches) {
  std::map<std::string_view, std::vector<session_id>> by_path;
  for (const auto& [session, paths] : watches) {
    for (const auto& path : paths)
      by_path[path].push_back(session);
  }
  std::string text;
  for (const auto& [path, sessions] : by_path) {
    text += escaped(path) + "\n";
    for (const auto session : sessions)
      text += "\t" + hex(session.value) + "\n";
  }
  return text + "\n";
}

}  // namespace troupe::zk
