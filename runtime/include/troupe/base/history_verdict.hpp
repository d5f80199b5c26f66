/// Decides whether a server may found, join or serve a history (docs/internals/history-checks.md).
///
/// A server never starts an empty or older history while it can see evidence of a newer one. The
/// importer, storage, the broadcast, the peer links and the election gather that evidence and carry
/// out the verdict.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <troupe/base/history_origin.hpp>
#include <troupe/base/ids.hpp>

namespace troupe {

/// What a server tells other servers about its history.
struct history_info {
  std::uint64_t ensemble = 0;  ///< The ensemble id, or 0 if the server has none yet.
  bool empty = false;          ///< The server has claimed no epoch.
  bool strict = false;  ///< Every member has stored the id, so a history without an id is foreign.
  std::uint64_t lineage = 0;  ///< Equal in all copies of one history, or 0 if unknown.
  bool founder = false;       ///< No other server has this history yet.
  history_origin origin;
  bool operator==(const history_info&) const = default;
};

namespace evidence {

/// How far a ZooKeeper server had come.
struct zookeeper_position {
  zxid newest;
  std::uint32_t epoch = 0;
  bool operator==(const zookeeper_position&) const = default;
};

/// At a start with `node.zookeeper_data_dir`, before the import.
struct migration {
  std::string data_dir;
  bool is_new = false;       ///< No server has used `data_dir`.
  bool has_history = false;  ///< `data_dir` has a claimed epoch.
  bool standalone = false;   ///< The server is configured to run alone.
  /// A place where this server has run before, with newer data than `data_dir`; or empty.
  std::string newer_directory;
  std::string missing_log_dir;  ///< The `dataLogDir` around `data_dir`, if it does not exist.
  std::string zookeeper_dirs;   ///< The `version-2` directories, for messages.
  std::optional<zookeeper_position> files;  ///< Nothing without snapshots and logs.
  std::string member_myid;  ///< The file `myid`, if ZooKeeper's files are a member's.
  std::string marker_path;  ///< The file `troupe-imported`, whether or not it exists.
  bool has_marker = false;
  bool expects_data = false;                   ///< The option `node.zookeeper_has_data`.
  std::optional<zookeeper_position> marker;    ///< The marker's content; only with `files`.
  std::optional<zookeeper_position> imported;  ///< The import into `data_dir`; only with `files`.
};

/// Before storage opens the data directory.
struct directory {
  std::string path;
  bool is_new = false;              ///< No server has used the directory.
  bool has_history = false;         ///< The directory has a claimed epoch.
  bool superseded = false;          ///< The directory has the file `superseded`.
  std::string nearby_data;          ///< The parent or a child, if it is a data directory; or empty.
  std::string zookeeper_files;      ///< A list of ZooKeeper's files in the directory.
  bool has_zookeeper_data = false;  ///< They include more than `myid`.
};

/// Before a server without peers takes an epoch.
struct single_server {
  std::string path;
  bool has_history = false;     ///< The directory has a claimed epoch.
  bool quarantined = false;     ///< That history was corrupt, and no leader has replaced it.
  bool is_member = false;       ///< The directory belongs to a member of an ensemble.
  std::uint64_t ensemble = 0;   ///< The ensemble that the server leaves or has left; 0 if unknown.
  bool leave_ensemble = false;  ///< The option of that name.
  std::uint64_t supersede = 0;  ///< The option of that name, or 0.
};

/// Before a server uses a history that may be a copy of a live ZooKeeper, or makes such a copy.
struct trial {
  std::string path;
  bool has_history = false;
  std::uint64_t ensemble = 0;      ///< The id in the directory; 0 for none.
  bool follows_zookeeper = false;  ///< The deployment has `broadcast.zookeeper`.
};

/// Before two servers exchange messages.
struct link {
  history_info own, other;
  /// `other` is from an earlier handshake. That server may have stored an id since.
  bool is_open = false;
};

/// The result of the latest attempt to reach a member.
enum class contact : std::uint8_t { untried, unreachable, loading, answered, linked };

struct member {
  server_id server;
  evidence::contact contact = contact::untried;
  std::optional<history_info> history;  ///< From its latest answer, which may be an earlier one.
  bool authenticated = false;           ///< A secret or a certificate has proven that answer.
  bool operator==(const member&) const = default;
};

/// Whenever a member learns something about the other members.
struct ensemble {
  server_id self;
  history_info own;
  std::vector<member> others;
  std::vector<server_id> observers = {};
};

/// While an election finds no leader.
struct election {
  bool all_reachable = false;
  bool quorum_reachable = false;
  bool quorum_can_vote = false;         ///< The reachable voters that may vote form a quorum.
  bool has_data = false;                ///< A reachable voter has a history.
  std::vector<server_id> empty_voters;  ///< The reachable voters that may not vote yet.
};

}  // namespace evidence

using history_evidence =
    std::variant<evidence::migration, evidence::directory, evidence::single_server, evidence::link,
                 evidence::ensemble, evidence::election, evidence::trial>;

enum class history_action : std::uint8_t {
  proceed,
  warn,    ///< Proceed, and report the reason.
  delay,   ///< Serve nothing until the evidence is complete.
  wait,    ///< Serve nothing until the evidence changes, and report the reason.
  refuse,  ///< End the server, or the link.
};

struct history_verdict {
  history_action action = history_action::proceed;
  std::string_view rule;  ///< The name of the case in the manual; empty for `proceed`.
  std::string reason;     ///< The finding and what to do; empty for `proceed`.

  [[nodiscard]] bool allows() const noexcept { return action <= history_action::warn; }
  bool operator==(const history_verdict&) const = default;
};

/// Pure. No reason advises deleting data, or changing a member that has its ensemble's history.
[[nodiscard]] history_verdict judge_history(const history_evidence& found);

}  // namespace troupe
