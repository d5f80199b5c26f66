/// The operations that clients and components ask for, free of any wire format.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <troupe/base/acl.hpp>
#include <troupe/base/blob.hpp>
#include <troupe/base/error_code.hpp>
#include <troupe/base/ids.hpp>
#include <troupe/base/name_list.hpp>
#include <troupe/base/stat.hpp>
#include <troupe/base/time.hpp>

namespace troupe {

/// Matches every version in a conditional operation.
inline constexpr std::int32_t any_version = -1;

enum class node_kind : std::uint8_t { persistent, ephemeral, container, ttl };

/// Why a session ended. Recorded with the closing transaction, so that no loss is silent.
enum class close_cause : std::uint8_t { client, expired, administrator };
std::string_view to_string(close_cause cause) noexcept;

// ---------------------------------------------------------------- writes

struct create_op {
  std::string path;  ///< for sequential nodes the prefix of the final path
  blob data;
  troupe::acl acl;
  node_kind kind = node_kind::persistent;
  bool sequential = false;
  std::int64_t ttl_ms = -1;  ///< only for node_kind::ttl
};
struct delete_op {
  std::string path;
  std::int32_t version = any_version;
};
struct set_data_op {
  std::string path;
  blob data;
  std::int32_t version = any_version;
};
struct set_acl_op {
  std::string path;
  troupe::acl acl;
  std::int32_t version = any_version;  ///< compared with aversion
};
/// Only inside a multi.
struct check_op {
  std::string path;
  std::int32_t version = any_version;
};
using multi_item = std::variant<create_op, delete_op, set_data_op, check_op>;
/// All or nothing, all with one zxid.
struct multi_op {
  std::vector<multi_item> items;
};
/// Makes the request's session exist.
struct create_session_op {
  milliseconds timeout{0};  ///< already negotiated
};
/// Ends the request's session and deletes its ephemeral nodes, in one transaction up to 10,000.
struct close_session_op {
  close_cause cause = close_cause::client;
};
/// Completes when everything that the leader had committed is applied on the asking server. Takes
/// no zxid; its outcome is a verdict. The path is only echoed.
struct sync_op {
  std::string path;
};

// Operations that ZooKeeper does not have. They stand in a script.

/// Passes if there is no such node; else `node_exists`.
struct check_absent_op {
  std::string path;
};
/// Gives the node that is there already, or makes it. Not for sequential nodes.
struct create_if_absent_op {
  create_op node;
};
/// Makes the ancestors that are missing, too: persistent, empty, with `ancestors` as their list.
struct create_with_parents_op {
  create_op node;
  acl ancestors;
};
/// Deletes the node with everything below it, if that is `most` nodes at most; else
/// `limit_exceeded`.
struct delete_tree_op {
  std::string path;
  std::uint32_t most = 0;
};
/// The node's data is a decimal number, or empty, which counts as 0. Adds to it. `bad_arguments` if
/// it is something else; `limit_exceeded` if the sum is no signed number of 64 bits.
struct add_op {
  std::string path;
  std::int64_t amount = 0;
};
/// Passes if `token` is that of a holder: of the lock, or with the node, `path`; else `fenced`.
struct guard_op {
  std::string path;
  zxid token;
  /// `token` must be the czxid of the znode itself, also below a lock's mount; else `no_node` or
  /// `bad_version`. The native protocol ignores this flag.
  bool checks_creation = false;
  /// With `checks_creation`: the epoch that the znode's mzxid must have; else `bad_version`. A
  /// restore repeats versions, but only in a later epoch.
  std::optional<std::uint32_t> mzxid_epoch = {};
};
struct script_step;
/// If every step of `when` (check, check_absent or guard) passes, `then` is done, else `otherwise`.
struct choose_op {
  std::vector<script_step> when, then, otherwise;
};
struct script_step {
  std::variant<create_op, delete_op, set_data_op, set_acl_op, check_op, check_absent_op,
               create_if_absent_op, create_with_parents_op, delete_tree_op, add_op, guard_op,
               choose_op>
      what;
};
/// The multi of the native protocol: steps in order, each upon what those before it did; all or
/// nothing, all with one zxid. Its results are those of the steps that were done: that of a choice
/// comes before those of the steps that it chose, and of a refused script the last one is the
/// error.
struct script_op {
  static constexpr std::size_t deepest = 8;  ///< choices within choices
  std::vector<script_step> steps;
  /// If not zero, the script takes effect once for this key, and a retry gets the first results.
  std::uint64_t key = 0;
  /// A hash of the request, which a retry must repeat. Without `key`, a mask of the bits of
  /// `write_request::request_id` that hold such a hash.
  std::uint64_t fingerprint = 0;
  bool is_repeated = false;  ///< An earlier attempt with this key or request id may still arrive.
};

class decision;
/// Code for the prepare stage (base/decision.hpp). It never leaves its process: where this server
/// does not lead, it is refused with `not_leader`.
struct decide_op {
  std::shared_ptr<const decision> what;
};

/// The permissions that the ACL of `/` must give the caller of an administrative operation.
enum class root_requirement : std::uint8_t {
  none,            ///< The caller is an administrator.
  all,             ///< The caller has all permissions.
  exclusive_grant  ///< The caller has all permissions, and `world:anyone` does not.
};

/// One change of a `revert_op`.
struct revert_step {
  enum class action : std::uint8_t {
    create,
    create_ancestor,  ///< Creates an ancestor of the subtree, unless it exists.
    set_data,
    set_acl,
    remove,  ///< Also succeeds if the znode is gone, as a container may be.
  };
  action what = action::create;
  create_op node;  ///< The path, and the fields that the action writes. Never sequential.
  /// The version that the znode must have; for `set_acl`, its aversion. Creations ignore it.
  std::int32_t version = any_version;
  /// The highest values that any znode at this path has had. What the step writes gets higher ones.
  std::int32_t last_version = 0, last_aversion = 0;
  /// For a creation: the counters of sequential names go on above these. Zero: no requirement.
  std::int32_t last_sequence = 0, parent_last_sequence = 0;
};
/// For administrators: one atomic batch of `troupe undo`, which ignores ACLs. Without steps, it
/// makes the leader track the changes at and below `path` for this session; batches need that. It
/// has one result.
struct revert_op {
  /// `write_result::number` of a refusal that the error code alone does not explain. The numbers
  /// travel between members, and 2 is retired.
  enum class refusal : std::uint8_t {
    not_admin = 1,        ///< `no_auth`
    subtree_changed = 3,  ///< `fenced`; the result has the znode's path.
    not_tracked = 4,      ///< `fenced`: the leader is another one, or has refused an earlier batch.
  };
  /// No step may be in these subtrees, or in a mount.
  static constexpr std::string_view reserved[] = {"/zookeeper", "/troupe"};

  std::string path;
  zxid since{};  ///< The batch is refused if another session has changed the subtree after this.
  std::vector<revert_step> steps = {};
  std::vector<std::string> untracked = {};  ///< Without steps: subtrees whose changes do not count.
  root_requirement required = root_requirement::exclusive_grant;  ///< The gateway sets it.
};

enum class access_mode : std::uint8_t {
  off,         ///< Only ACLs apply.
  audit_only,  ///< Only ACLs apply, and each server logs the requests that lack a grant.
  on,          ///< A request needs a grant and the znode's ACL.
};

/// For administrators: changes or shows the access policy (base/access_policy.hpp). The leader
/// answers it, and a change is one transaction. Repeating a change that adds something succeeds.
/// Any other user may list itself and its roles, and explain its own access.
///
/// It has one result, whose `path` is the JSON of a query (docs/internals/native-protocol.md), or
/// the reason for an error: `no_auth`, `no_node` (no such user, role, token or grant),
/// `node_exists` (another user has the identity), `not_empty` (a user has the role),
/// `bad_arguments` or `limit_exceeded`.
struct access_op {
  /// Each comment names the fields that the action reads.
  enum class action : std::uint8_t {
    /// Answers `{"mode", "users", "roles", "grants", "tokens"}`; the last four are counts.
    status,
    /// `user`, or empty for all. Answers `{"users": [{"name", "admin", "identities": [TEXT],
    /// "roles": [NAME], "tokens": [{"id", "created_ms", "expires_ms" or null, "expired"}]}]}`.
    list_users,
    /// `role`, or empty for all. Answers `{"roles": [{"name", "users": [NAME],
    /// "grants": [{"path", "permissions": ["read", ...]}]}]}`.
    list_roles,
    /// `user`, one of `permissions`, `path`. Answers `{"allowed", "mode", "reason",
    /// "grant": {"user", "role", "path", "permissions"} or null,
    /// "acl": {"path", "allowed", "entry": TEXT or null}}`. `allowed` assumes the mode `on`.
    explain,
    add_user,           ///< `user`, `subjects`. Adds the identities if the user exists.
    remove_user,        ///< `user`. Also revokes the user's tokens.
    remove_identities,  ///< `user`, `subjects`
    assign_role,        ///< `user`, `role`
    unassign_role,      ///< `user`, `role`
    create_token,       ///< `user`, `token` (the result of `token_hash`), `lifetime`
    revoke_token,       ///< `token` (the result of `token_id`)
    grant,              ///< `role`, `permissions`, `path`. Creates the role if necessary.
    revoke,             ///< `role`, `permissions`, `path`
    remove_role,        ///< `role`
    set_mode,           ///< `mode`. `on` is refused unless the caller stays an administrator.
    /// Answers a document of the users, roles and quotas (actors/gateway/rpc/README.md).
    export_document,
    /// `document`. Answers `{"problems": [{"at", "message", "hint"}], "changes": [TEXT], "id",
    /// "warnings": [TEXT]}`, and changes nothing.
    plan,
    /// `document`, `token` (the `id` of its plan). `bad_version` if the plan is outdated.
    apply,
    /// `path`, or empty for all. Open to every caller, which gets the quotas within its grants
    /// (docs/operate/quotas.md).
    list_quotas,
  };

  action what = action::status;
  std::string user = {};
  std::string role = {};
  std::vector<identity> subjects = {};
  std::string path = {};
  std::int32_t permissions = 0;  ///< From `parse_grant_permissions`.
  std::string token = {};
  milliseconds lifetime{0};  ///< Zero: the token never expires.
  access_mode mode = access_mode::off;
  /// The gateway sets it. It admits a caller that is no administrator, unless `requires_admin`.
  root_requirement required = root_requirement::exclusive_grant;
  std::string document = {};  ///< JSON.

  [[nodiscard]] bool is_query() const noexcept {
    return what <= action::explain || (what >= action::export_document && what != action::apply);
  }
};

using write_op =
    std::variant<create_op, delete_op, set_data_op, set_acl_op, multi_op, create_session_op,
                 close_session_op, sync_op, script_op, decide_op, revert_op, access_op>;

/// What became of one operation of a write. `path` and `stat` are set where the operation gives
/// them: create (final path and Stat), set_data and set_acl (Stat), sync (path). In a script also:
/// the checks (path and Stat of what is there); `number` of add (the sum), delete_tree (how many
/// nodes), create_with_parents (how many ancestors), choose (1: `then`, 0: `otherwise`), and of a
/// refusal with `limit_exceeded` (the limit).
struct write_result {
  error_code error = error_code::ok;
  std::string path;
  troupe::stat stat;
  std::int64_t number = 0;
};

// ----------------------------------------------------------------- reads

struct exists_op {
  std::string path;
  bool watch = false;
  /// If false, any grant at or below `path` shows that the znode exists, with an empty Stat.
  bool needs_read_grant = false;
};
struct get_data_op {
  std::string path;
  bool watch = false;
};
struct get_acl_op {
  std::string path;
};
/// Selects children by their kind. The numbers are those of ClickHouse Keeper's protocol.
enum class child_filter : std::uint8_t { all = 0, not_ephemeral = 1, ephemeral = 2 };
struct get_children_op {
  std::string path;
  bool watch = false;
  /// A filter needs `read` on every child. The native protocol cannot carry it.
  child_filter filter = child_filter::all;
  static constexpr std::uint8_t with_stats = 1, with_data = 2;
  /// If not zero, the result's `items` describe the children, and its `number` repeats these bits.
  /// They have the same requirements as a filter.
  std::uint8_t details = 0;
};
struct get_all_children_number_op {
  std::string path;
};
struct get_ephemerals_op {
  std::string prefix;  ///< empty or "/" gives all
};
/// The sessions that exist, in the order of their ids.
struct list_sessions_op {
  session_id after;         ///< those behind this one
  std::uint32_t limit = 0;  ///< at most so many; zero: as many as are given at once
};
/// The native protocol refuses `exists_op` here.
using multi_read_item = std::variant<get_data_op, get_children_op, exists_op>;
/// Every item succeeds or fails by itself; watch flags are ignored.
struct multi_read_op {
  std::vector<multi_read_item> items;
  /// Raises the tree's limit for the size of all results. The native protocol cannot carry it.
  std::uint64_t max_bytes = 0;
};
/// Re-registration after a reconnect.
struct set_watches_op {
  zxid relative;
  std::vector<std::string> data, exist, child, persistent, persistent_recursive;
};
enum class watch_mode : std::uint8_t { persistent, persistent_recursive };
struct add_watch_op {
  std::string path;
  watch_mode mode = watch_mode::persistent;
};
/// Selects watches of a connection at one exact path, numbers as on the wire.
enum class watch_selector : std::uint8_t {
  children = 1,
  data = 2,
  any = 3,
  persistent = 4,
  persistent_recursive = 5,
};
struct check_watches_op {
  std::string path;
  watch_selector selector = watch_selector::any;
};
struct remove_watches_op {
  std::string path;
  watch_selector selector = watch_selector::any;
};

using read_op =
    std::variant<exists_op, get_data_op, get_acl_op, get_children_op, get_all_children_number_op,
                 get_ephemerals_op, multi_read_op, set_watches_op, add_watch_op, check_watches_op,
                 remove_watches_op, list_sessions_op>;

/// What the history says of a session.
struct session_facts {
  session_id session;
  milliseconds timeout{0};
  std::uint32_t ephemerals = 0;  ///< nodes
  server_id server;              ///< through which it wrote last; zero: none is known
  zxid wrote;                    ///< then
  std::string user = {};         ///< The first `txn::user` of the session, if any.
};

/// The outcome of a read. Only the fields that the operation gives are set: Stat (exists, get_data,
/// get_acl, get_children), data, acl, names (get_children: bare names, get_ephemerals: full paths),
/// number (get_all_children_number; list_sessions: 1 if there are more), items (multi_read),
/// sessions (list_sessions).
struct read_result {
  error_code error = error_code::ok;
  troupe::stat stat;
  blob data;
  troupe::acl acl;
  name_list names;
  std::int32_t number = 0;
  std::vector<read_result> items;
  std::vector<session_facts> sessions;
  /// Of a list of names that is made in steps: so many bytes of `names.bytes()` come later, piece
  /// by piece; their number is `stat.num_children`, and `names` is empty. Zero if all is here.
  std::uint64_t names_to_come = 0;
  /// With `quota_exceeded`: the memory limit that has refused the watch. `data` has the reason.
  std::uint64_t limit = 0;
  std::int64_t ttl_ms = -1;            ///< Of get_acl, for a TTL znode.
  std::optional<node_kind> kind = {};  ///< Of get_acl. A server of release 0.8.0 reports none.
};

// ---------------------------------------------------------------- events

/// What happened to a watched node, numbers as on the wire.
enum class event_kind : std::int32_t {
  node_created = 1,
  node_deleted = 2,
  node_data_changed = 3,
  node_children_changed = 4,
};

}  // namespace troupe
