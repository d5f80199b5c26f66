/// The replicated side of sessions: that they exist, their timeouts, and what they own.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>

#include "actors/tree/core/state/path_set.hpp"
#include "actors/tree/core/state/request_window.hpp"
#include "actors/tree/core/state/session_end.hpp"

namespace troupe::tree {

/// The newest transaction of a session that a client asked for: part of the history, so every
/// leader knows it. Not part of the digest, because it decides only what is done with a write that
/// came too late.
struct last_write {
  server_id server;  ///< through which it came; 0: none is known
  zxid at;
};

/// All sessions that exist in the committed state. Ordered containers throughout: their order shows
/// in transactions and replies.
class session_table {
public:
  struct entry {
    milliseconds timeout{0};
    path_set ephemerals;
    last_write newest;
    std::unique_ptr<request_window> requests;  ///< null: none was ever remembered
    bool imported = false;  ///< ZooKeeper opened it, so its client has ZooKeeper's password.
    std::string user;       ///< The first `txn::user` of the session. The digest omits it.

    /// The cause, if the session has ended and only its ephemeral znodes are left to delete.
    [[nodiscard]] std::optional<close_cause> ending() const noexcept {
      return ending_cause(timeout);
    }
  };

  [[nodiscard]] const entry* find(session_id session) const {
    const auto found = sessions_.find(session);
    return found == sessions_.end() ? nullptr : &found->second;
  }
  /// Makes the session exist, or gives it another timeout.
  void open(session_id session, milliseconds timeout) {
    sessions_[session].timeout = timeout;
    if (ending_cause(timeout))
      ending_.insert(session);
    else
      ending_.erase(session);
  }
  void mark_imported(session_id session, bool imported = true) {
    sessions_.at(session).imported = imported;
  }
  /// The session has written through `server`. Unknown sessions are left alone.
  void wrote(session_id session, server_id server, zxid at, const std::string& user) {
    const auto found = sessions_.find(session);
    if (found == sessions_.end()) return;
    found->second.newest = {server, at};
    if (!user.empty() && found->second.user.empty()) found->second.user = user;
  }
  /// The session remembers a request from now on; null if there is no such session.
  request_window* window(session_id session) {
    const auto found = sessions_.find(session);
    if (found == sessions_.end()) return nullptr;
    auto& requests = found->second.requests;
    if (!requests) requests = std::make_unique<request_window>();
    return requests.get();
  }
  /// Forgets the session. Its ephemeral nodes are deleted before.
  void close(session_id session) {
    sessions_.erase(session);
    ending_.erase(session);
  }

  /// False if there is no such session.
  bool own(session_id session, std::string path) {
    const auto found = sessions_.find(session);
    if (found == sessions_.end()) return false;
    return found->second.ephemerals.insert(std::move(path));
  }
  /// False if the session did not own `path`.
  bool disown(session_id session, const std::string& path) {
    const auto found = sessions_.find(session);
    if (found == sessions_.end()) return false;
    const auto before = found->second.ephemerals.size();
    found->second.ephemerals.erase(path);
    return found->second.ephemerals.size() < before;
  }

  [[nodiscard]] const absl::btree_map<session_id, entry>& all() const noexcept { return sessions_; }
  [[nodiscard]] std::size_t size() const noexcept { return sessions_.size(); }
  /// The sessions for which `entry::ending` holds.
  [[nodiscard]] const absl::btree_set<session_id>& ending() const noexcept { return ending_; }
  void clear() {
    sessions_.clear();
    ending_.clear();
  }

private:
  absl::btree_map<session_id, entry> sessions_;
  absl::btree_set<session_id> ending_;
};

}  // namespace troupe::tree
