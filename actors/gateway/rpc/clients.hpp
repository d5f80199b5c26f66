/// Whom the desk answers. Batches and sinks stand for calls that are not answered yet, and for
/// capabilities of the client; the codec makes them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/roles/tree.hpp>

#include "actors/gateway/rpc/core/operation.hpp"

namespace troupe::rpc {

/// A batch from when it is asked for until it is answered. Whoever asks derives from it what the
/// answer needs. Let go unanswered when its connection is gone.
class pending_batch {
public:
  virtual ~pending_batch() = default;
  /// The result is whole. `self` is this batch, which may be used again.
  virtual void done(std::unique_ptr<pending_batch> self) = 0;

  finished_batch result;

  // Notes of the desk.
  std::size_t missing = 0;  ///< outcomes that have not come
  std::size_t place = 0;    ///< among the batches of its session
};

/// A session that a client got. `number` is what the desk calls it in this connection.
struct granted_session {
  std::uint64_t number = 0;
  session_id session;
  milliseconds timeout{0};
  std::string password;
  zxid at;
};

/// Waits for a session.
class opening_sink {
public:
  virtual ~opening_sink() = default;
  /// See `session_wish::wants_notice`.
  virtual void verified() {}
  virtual void granted(granted_session&& session) = 0;
  virtual void refused(problem&& why) = 0;
};

/// Why no more events come.
enum class session_end : std::uint8_t { client, expired, administrator, moved };

/// The client's side of a session's watches.
class watcher_sink {
public:
  virtual ~watcher_sink() = default;
  virtual void happened(const std::vector<event>& events) = 0;
  virtual void ended(session_end cause) = 0;
};

/// What is asked for in a session that is not in its connection any more.
problem ended_as(session_end cause);

/// What a client wants to follow.
struct stream_wish {
  enum class start : std::uint8_t { now, contents, after };
  std::string path;
  start from = start::now;
  zxid after;
  bool data = true;
  bool reports_closed = false;  ///< A znode that an ACL closes to the client arrives as `skipped`.
  bool linearizable = false;    ///< The contents include every write that has been acknowledged.
  /// The contents are refused while the streams of the same link hold so much. Zero is no limit.
  std::size_t max_link_bytes = 0;
};

/// Why a stream tells no more: with its session, or, without a `session`, because what follows
/// `through` is not kept, only what follows `oldest`; or for the reason `failed`.
struct stream_end {
  std::optional<session_end> session;
  zxid through;
  zxid oldest;
  std::optional<problem> failed;
};

/// The client's side of a stream: first it is opened or refused, once.
class stream_sink {
public:
  virtual ~stream_sink() = default;
  virtual void opened(std::uint64_t number, zxid at) = 0;
  virtual void refused(problem&& why) = 0;
  /// To be answered with `desk::stream_taken`, and these `bytes`. `through` is zero within the
  /// contents.
  virtual void happened(const std::vector<role::tree::tree_change>& changes, zxid through,
                        std::size_t bytes) = 0;
  virtual void ended(const stream_end& why) = 0;
};

/// What a client asks for when it wants a session.
struct session_wish {
  std::uint64_t link = 0;  ///< the connection
  milliseconds timeout{0};
  identities who;
  session_id resumes;  ///< zero: a new session
  std::string password;
  zxid seen;  ///< the newest zxid that the client knows of
  std::unique_ptr<watcher_sink> watcher;
  std::string client_name;
  /// Like `seen`, these expire the session if a restore has lost one. This server may be behind.
  std::vector<zxid> seen_elsewhere = {};
  bool wants_notice = false;  ///< As in `role::session::resume`.
  bool is_local_admin = false;  ///< As in `admin_policy::decide`.
  bool is_heartbeat = false;    ///< As in `role::session::resume`.
};

}  // namespace troupe::rpc
