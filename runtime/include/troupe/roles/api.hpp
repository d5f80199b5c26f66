/// Requests that belong to no connection, such as those of the HTTP API. A `recipe_host` executes
/// them with the same session and ordering code as the requests of its own clients.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include <troupe/base/client_info.hpp>
#include <troupe/base/membership.hpp>
#include <troupe/base/mount_requests.hpp>
#include <troupe/base/operation.hpp>
#include <troupe/roles/handle.hpp>
#include <troupe/roles/recipe.hpp>
#include <troupe/roles/tree.hpp>

namespace troupe::role::api {

/// Everything that a member needs to resume a session.
struct session_token {
  session_id session;
  milliseconds timeout{0};
  std::string password;
  std::vector<zxid> seen = {};  ///< As in `session::resume`.
};

// Actions. Each comment names the `reply::value` of a successful action.

/// Gives a `session_token`.
struct open_session {
  milliseconds timeout{0};
};
/// Only resumes the request's session. Gives its `session_token`.
struct keep_alive {};
/// Gives the `write_result`s, which may contain an error.
struct write {
  write_op op;
  std::uint64_t request_id = 0;  ///< As in `write_request`.
  /// The write is made in the request's session. Other writes do not depend on which member owns
  /// the session.
  bool in_session = false;
};
/// Gives a `read_result`. The operation must not set a watch.
struct read {
  read_op op;
  bool linearizable = true;
};
/// Gives a `child_page`.
struct list {
  std::string path;
  std::string prefix;
  std::string after;
  std::uint32_t limit = 0;  ///< At least one.
  bool linearizable = true;
};
/// Streams the `changes` of a subtree. A `reply` comes only with an error. The client must `cancel`
/// every watch, also after that reply.
struct watch {
  std::string path;
  std::optional<zxid> after;
  /// The client keeps a copy. Without `after`, the watch starts with the subtree's znodes. It also
  /// reports each znode that an ACL closes to the caller, as `skipped`.
  bool contents = false;
};
/// Calls a recipe and gives its results as a `blob`. The host never releases the capabilities in
/// the results.
struct call {
  std::string mount;
  std::uint64_t interface_id = 0;
  std::uint16_t method = 0;
  blob params;
  std::uint64_t request_id = 0;
  /// The request has no session, so the host opens one for the duration of the call.
  bool temporary_session = false;
  std::optional<retry_scope> scope = {};  ///< As in `recipe::call`.
  bool is_repeated = false;               ///< As in `recipe::call`.
};
/// Gives the mounted recipes.
struct list_mounts {};
/// Gives one `write_result`, whose path is the leader's answer or the reason of its error.
struct ask_leader {
  member_request request;
};
/// Inspects or ends other clients' sessions. Gives a `session_report`.
struct manage_sessions {
  enum class kind : std::uint8_t {
    list,            ///< Reports up to `limit` sessions with ids above `session`.
    list_ended,      ///< Reports the sessions that have recently ended against their client's will.
    describe,        ///< Reports `session` with its ephemerals. Needs the privilege.
    close,           ///< Ends `session`. Needs the privilege.
    member_reports,  ///< Gives a `blob` instead: the JSON of a `members::document`.
    quarantines,     ///< Gives a `blob` instead: the JSON of `quarantine_board::list`.
    resume_recipe,   ///< Ends the quarantines of `recipe`, and gives JSON. Needs the privilege.
    top,             ///< Gives a `blob` instead: the document of a `usage::report`.
    manage_mount,    ///< Carries out `mount`, and gives JSON. Needs the privilege.
    top_of_members,  ///< As `top`, for every member. Needs the privilege.
    du               ///< Gives JSON: the `limit` largest children of `path`. Needs the privilege.
  };
  kind what = kind::list;
  session_id session = {};
  std::uint32_t limit = 0;
  std::string recipe = {};  ///< A component's name or a mount.
  bool force = false;       ///< `resume_recipe` ignores the `quorum_risk` of the members' reports.
  mount_request mount = {};
  std::string path = {};
};

using action = std::variant<list_mounts, open_session, keep_alive, write, read, list, watch, call,
                            ask_leader, manage_sessions>;

struct session_report {
  struct open {
    session_facts facts;
    std::optional<client_info> client = {};  ///< Unless it is unknown or hidden from the caller.
    bool is_local = false;                   ///< The client uses this member.
  };
  struct ended {
    session_id session;
    close_cause cause = close_cause::expired;
    wall_time at;
    std::string user = {};  ///< Empty unless the caller is privileged.
  };
  std::vector<open> sessions = {};
  bool more = false;
  /// The caller may describe and close sessions.
  bool privileged = false;
  std::vector<std::string> ephemerals = {};  ///< At most `manage_sessions::limit`.
  std::vector<ended> recently_ended = {};    ///< The newest is first.
  std::vector<server_id> unanswered = {};    ///< The members whose clients are missing.
};

struct child_page {
  std::vector<std::string> names;
  bool more = false;
  stat parent;
};

/// The end of a request. `not_leader` means that the member does not serve and has changed nothing.
/// `operation_timeout` means that the outcome is unknown.
struct reply {
  std::uint64_t number = 0;
  error_code error = error_code::ok;
  std::string reason = {};  ///< May be empty.
  recipe::refusal_facts about = {};
  /// The changes that a watch needs are no longer kept. `error` is `limit_exceeded`.
  bool overrun = false;
  troupe::zxid zxid = {};  ///< The state that the reply shows; zero if it shows none.
  std::variant<std::monostate, session_token, std::vector<write_result>, read_result, child_page,
               blob, std::vector<recipe::mounted>, session_report>
      value = {};
};
/// Whole transactions of a watch. The first message has no changes and tells where the watch
/// begins. Contents come in its place, and only their last message has a `through`.
struct changes {
  std::uint64_t number = 0;
  std::vector<tree::tree_change> items;
  zxid through;           ///< The watch has reported everything up to this transaction.
  std::size_t bytes = 0;  ///< The value for `changes_sent`.
};
using client = handle<reply, changes>;

/// Identifies a request. A restarted component must not reuse a number.
struct request_key {
  std::uint32_t component = 0;
  std::uint64_t number = 0;
  auto operator<=>(const request_key&) const = default;
};

struct request {
  client from;
  request_key key;
  std::string address;                ///< The caller's IP address, which is an identity.
  std::optional<std::string> digest;  ///< `user:password`.
  /// The host resumes this session before the action, which restarts the session's timeout.
  std::optional<session_token> session;
  api::action action;
  std::size_t bytes = 0;  ///< The approximate size of the action.
  /// The identities of a client certificate and of a bearer token, which the sender has verified.
  std::vector<identity> verified = {};
  std::vector<std::string> certificate_ids = {};  ///< For `with_certificates`.
  std::string client_name = {};                   ///< A result of `shown_client_name`.
  bool is_local_admin = false;  ///< The client's socket belongs to a user in `node.local_admins`.
};
/// The host passes it to the tree, as `role::tree::set_revoked_certificates`.
struct set_revoked_certificates {
  std::uint32_t component = 0;
  std::shared_ptr<const std::set<std::string>> ids;
};
/// From now on, the host lists sessions only for callers with one of these identities.
struct set_admins {
  std::vector<identity> admins;
};
/// The client no longer wants a reply. A recipe call stops waiting; a write may still commit.
struct cancel {
  request_key key;
};
/// The client has passed `changes` on. A watch pauses while too many bytes are unacknowledged.
struct changes_sent {
  request_key key;
  std::size_t bytes = 0;
};

using host = handle<request, cancel, changes_sent, set_admins, set_revoked_certificates>;

}  // namespace troupe::role::api

TROUPE_MESSAGE(troupe::role::api::reply)
TROUPE_MESSAGE(troupe::role::api::changes)
TROUPE_MESSAGE(troupe::role::api::request)
TROUPE_MESSAGE(troupe::role::api::set_admins)
TROUPE_MESSAGE(troupe::role::api::set_revoked_certificates)
TROUPE_MESSAGE(troupe::role::api::cancel)
TROUPE_MESSAGE(troupe::role::api::changes_sent)
