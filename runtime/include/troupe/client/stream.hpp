/// Streams of changes with their data, and a copy of a subtree that is kept from one.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <kj/async.h>

#include <troupe/client/session.hpp>

namespace troupe::client {

enum class change_kind : std::uint8_t {
  unknown,
  present,  ///< a part of the contents
  created,
  deleted,
  data_changed,
  acl_changed,  ///< without data; what is opened to the session is told so
  skipped,      ///< Only a path: the session may not list it, so its subtree is left out.
};

struct change {
  change_kind kind = change_kind::unknown;
  std::string path;
  troupe::zxid zxid;         ///< of the transaction; of `present` the mzxid
  std::int64_t time_ms = 0;  ///< of the transaction; of `present` the mtime
  blob data;                 ///< of that moment
  troupe::stat stat;         ///< of that moment; nothing of `deleted`
  bool last = false;         ///< of those that the stream tells of the transaction
};

struct change_batch {
  /// The contents begin with this batch, perhaps again: what was told of them before does not
  /// count.
  bool begins = false;
  std::vector<change> changes;  ///< may be none
  /// Everything up to it is told. Zero: the contents go on.
  zxid through;
};

/// What to stream.
struct stream_wish {
  enum class beginning : std::uint8_t {
    now,       ///< with what is committed from now on
    contents,  ///< with everything that is there, all of one zxid, and then what comes after
    after,     ///< with what was committed after `zxid`, at whatever server that was seen
  };
  std::string path;  ///< need not exist
  beginning from = beginning::now;
  troupe::zxid zxid = {};
  bool data = true;
  /// A znode that an ACL closes to the session arrives as `skipped`. Release 0.3.0 ignores this.
  bool reports_closed = false;
};

/// Why nothing more comes.
struct stream_end {
  /// `limit_exceeded` of an overrun: what comes after `through` is not kept any more, and a new
  /// stream can begin after `oldest`. `too_large`: the contents are, list them page by page.
  /// `session_lost`: with the session.
  problem why;
  bool overrun = false;
  zxid through;
  zxid oldest;
};

/// Whom a stream tells, on the session's thread, never from inside a call to it. A stream must not
/// be destroyed in these calls.
struct stream_receiver {
  /// One after the other: the next comes when the promise is fulfilled. Meanwhile the server waits,
  /// and keeps what there is to tell as long as it can. One that fails ends the stream.
  std::function<kj::Promise<void>(change_batch&&)> on_changes;
  std::function<void(const stream_end&)> on_end = {};
};

/// Changes of a subtree, in the order of the history, over lost connections and at whatever server:
/// nothing is missing and nothing comes twice, inside the window that servers keep
/// (`change_window` of `tree.znode`). On the thread of its session; may outlive it.
class stream {
public:
  stream(session& of, stream_wish what, stream_receiver told);
  /// Ends it.
  ~stream() noexcept;
  stream(const stream&) = delete;
  stream& operator=(const stream&) = delete;

  /// Up to which everything was told: where another stream may begin. Zero: not yet.
  [[nodiscard]] zxid through() const noexcept;
  /// Whether a server has accepted the stream, and its connection still stands.
  [[nodiscard]] bool is_open() const noexcept;

private:
  class follower;
  std::shared_ptr<follower> follower_;
};

/// A copy of a subtree in memory, kept from a stream. After an overrun it begins anew by itself. On
/// the thread of its session.
class mirror {
public:
  struct node {
    blob data;
    troupe::stat stat;
  };
  /// @param changed called after each change, with its path, when the copy has it; also for each
  ///        path that is different when the copy was made anew. Must not destroy the mirror.
  mirror(session& of, std::string path, std::function<void(const std::string&)> changed = {});
  ~mirror() noexcept;
  mirror(const mirror&) = delete;
  mirror& operator=(const mirror&) = delete;

  /// Null if there is none, or this session may not read it.
  [[nodiscard]] const node* find(const std::string& path) const;
  [[nodiscard]] const std::map<std::string, node>& nodes() const noexcept { return nodes_; }
  /// The state that the copy shows. Zero: there is none yet.
  [[nodiscard]] zxid through() const noexcept { return through_; }
  /// Whether the copy gets no updates now: during an outage or a new read, and after its end.
  [[nodiscard]] bool is_stale() const noexcept;
  /// Why the copy is not kept any more, if it is not.
  [[nodiscard]] const problem& why_ended() const noexcept { return why_ended_; }

private:
  void follow();
  void take(change_batch&& batch);
  void apply(change&& one);
  void show(std::map<std::string, node>&& all);
  void ended(const stream_end& how);

  session& of_;
  const std::string path_;
  const std::function<void(const std::string&)> changed_;
  std::map<std::string, node> nodes_, coming_;
  bool gathers_ = false;      ///< the contents come, into `coming_`
  bool has_skipped_ = false;  ///< The stream has left out a subtree, which an ACL change may open.
  zxid through_;
  problem why_ended_;
  std::unique_ptr<stream> stream_;
  kj::Promise<void> again_ = nullptr;
};

}  // namespace troupe::client
