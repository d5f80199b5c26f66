/// What a native client asks for, and what it is answered.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <troupe/base/history_transfer.hpp>
#include <troupe/base/operation.hpp>

namespace troupe::client {

/// How new what a read sees must be. Writes are always done by the leader.
struct freshness {
  enum class kind : std::uint8_t {
    local,         ///< what the server has applied; everything that this session was told included
    at_least,      ///< everything up to `wanted`
    linearizable,  ///< everything that anybody was answered before this was asked
    max_lag,       ///< everything that anybody was answered `lag` before
  };
  kind what = kind::linearizable;
  zxid wanted{};
  milliseconds lag{0};

  static freshness local() { return {kind::local, {}, {}}; }
  static freshness at_least(zxid wanted) { return {kind::at_least, wanted, {}}; }
  static freshness linearizable() { return {kind::linearizable, {}, {}}; }
  static freshness max_lag(milliseconds lag) { return {kind::max_lag, {}, lag}; }
};

/// A page of the children of a node, in the order of their names.
struct list_op {
  std::string path;
  std::string prefix = {};  ///< of the names
  std::string after = {};   ///< names behind this one; empty: from the beginning
  std::uint32_t limit = 0;  ///< at most so many; 0: as many as the server gives
  bool stats = false;
  bool data = false;
};

/// Sessions begin and end by other ways, and decisions never leave their process; so
/// `create_session_op`, `close_session_op` and `decide_op` are refused.
using operation = std::variant<write_op, read_op, list_op>;

/// What went wrong. Numbers are those of the protocol (schemas/coordination.capnp), but for those
/// that the client itself gives, from 1000.
enum class fault : std::uint16_t {
  none = 0xffff,
  unknown = 0,
  system_error = 1,
  bad_arguments = 2,
  unimplemented = 3,
  no_node = 4,
  no_auth = 5,
  bad_version = 6,
  no_children_for_ephemerals = 7,
  node_exists = 8,
  not_empty = 9,
  session_expired = 10,
  session_moved = 11,
  invalid_acl = 12,
  auth_failed = 13,
  no_watcher = 14,
  quota_exceeded = 15,
  throttled = 16,
  not_writable = 17,
  too_large = 18,
  too_many = 19,
  behind = 20,
  rolled_back = 21,
  not_tried = 22,
  limit_exceeded = 23,
  fenced = 24,
  not_leader = 25,
  decision_failed = 26,
  overrun = 27,
  call_again = 28,
  quarantined = 30,
  key_taken = 31,
  incomplete_result = 32,
  /// The connection was lost while the write was under way: it may or may not have been done.
  connection_lost = 1000,
  /// The session is lost; nothing of it goes on.
  session_lost = 1001,
  /// The client has `settings::max_waiting` operations already.
  too_many_waiting = 1002,
  /// The recipe has refused the call with one of its own codes (`call_error::code`).
  refused = 1003,
  /// A recipe did not answer within the call's wait plus the session's timeout. The call may or may
  /// not have taken effect.
  no_answer = 1004,
  /// The call's `std::stop_token` has ended its wait. The call may or may not have taken effect.
  cancelled = 1005,
};

/// The nearest of ZooKeeper's codes.
error_code to_error_code(fault what) noexcept;

/// What went wrong, with the fields that it has.
struct problem {
  fault what = fault::none;
  std::string path = {};
  std::uint64_t limit = 0;
  std::uint64_t size = 0;
  std::string text = {};  ///< for people; may be empty
  /// A recipe's own name for the error, such as "job_full", if it has one.
  std::string recipe_code = {};
};

/// A page of children. `data` and `stat` of an entry are there if they were asked for.
struct page {
  struct entry {
    std::string name;
    troupe::stat stat;
    blob data;
    bool denied = false;  ///< this client may not read it
  };
  std::vector<entry> entries;
  bool more = false;  ///< go on with `after` the last entry
  troupe::stat parent;
};

/// The answer to one operation: to a write one result, or one for each operation of a multi, or
/// those of a script (see `script_op`); to a read its result, to a list a page. If `why` says
/// something, nothing else counts but the results of a multi, of which one failed.
struct answer {
  troupe::zxid zxid;
  problem why;
  std::vector<write_result> writes;
  read_result read;
  client::page page;

  [[nodiscard]] bool ok() const noexcept { return why.what == fault::none; }
};

/// A watch that fired.
struct event {
  event_kind kind = event_kind::node_created;
  std::string path;
  troupe::zxid zxid;
};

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
  /// A znode that an ACL closes to the session arrives as `skipped`.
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

/// A recipe that a server has mounted.
struct mount {
  std::string path;
  std::string component;  ///< The component's name in the deployment file.
  std::string type;       ///< The component's type, such as "recipe.lock".

  friend bool operator==(const mount&, const mount&) = default;
};

/// What a server accepts in one request.
struct request_limits {
  std::size_t max_operations = 0;  ///< Also of the steps within one operation.
  std::size_t max_bytes = 0;
};

/// Takes the next bytes of a backup file. Returns false to cancel the backup.
using backup_writer = std::function<bool(std::string_view)>;
/// Takes the list of files of a history transfer, before their bytes.
using manifest_reader = std::function<void(const history_manifest&)>;

}  // namespace troupe::client
