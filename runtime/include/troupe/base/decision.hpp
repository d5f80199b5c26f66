/// Decisions: code that the leader runs in its prepare stage, against the tree and everything that
/// is in flight. Recipes are made of them.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/feature_level.hpp>
#include <troupe/base/operation.hpp>
#include <troupe/base/retry.hpp>
#include <troupe/base/text.hpp>

namespace troupe {

class room_access;

/// The fields of an error that programs read. Each is empty or 0 if the error has no such value.
struct refusal_facts {
  std::string path = {};    ///< The znode or mount that the error is about.
  std::uint64_t limit = 0;  ///< The limit that was exceeded.
  std::uint64_t size = 0;   ///< The value that exceeded it.
  /// If not empty, the typed SDK answers the call with these results in place of the error.
  blob results = {};
  /// For the audit log: the path of the queue, job or other object that a recipe's call is about.
  std::string object = {};
  /// With `operation_timeout`: the request is a retry whose first result is no longer stored, so
  /// every further retry gets the same error.
  bool result_gone = false;
  /// The recipe has looked for the call's retry record before this refusal, and has found none.
  bool after_lookup = false;
  /// For the audit log: the call has required the grant `admin`. A successful answer has it too.
  bool needs_admin = false;
  /// The recipe's own name for the refusal, such as `job_full`, if the error code is too general.
  std::string recipe_code = {};
};

/// A call needs a grant of at least one of the `permission` bits `wanted` on `path`.
struct required_grant {
  std::string path;
  std::int32_t wanted = 0;
};

/// The decision looked at, or did, more than its budget allows. A decision lets it pass; whatever
/// it did is taken back also if it does not, and its request is answered `limit_exceeded`.
class decision_over_budget : public std::runtime_error {
public:
  explicit decision_over_budget(const std::string& why, refusal_facts about = {})
      : std::runtime_error(why), about_(std::move(about)) {}
  [[nodiscard]] const refusal_facts& about() const noexcept { return about_; }

private:
  refusal_facts about_;
};

/// Thrown by a decision to take back everything that it did, and to answer with an error. This is
/// no fault: nothing is logged, and `why` is the reply, for people.
class decision_refused : public std::runtime_error {
public:
  decision_refused(error_code error, const std::string& why, refusal_facts about = {})
      : std::runtime_error(why), error_(error), about_(std::move(about)) {}
  [[nodiscard]] error_code error() const noexcept { return error_; }
  [[nodiscard]] const refusal_facts& about() const noexcept { return about_; }

private:
  error_code error_;
  refusal_facts about_;
};

/// The tree as it will be when everything in flight is applied, and what this decision has done so
/// far. Valid only while the decision runs, on the tree's thread. Every call counts against the
/// budget; over it, `decision_over_budget` is thrown.
class tree_view {
public:
  /// A node as the decision sees it. Of one that is in flight the zxids and times are those that it
  /// will have.
  struct node_facts {
    blob data;
    troupe::stat stat;
    node_kind kind = node_kind::persistent;
  };

  tree_view() = default;
  tree_view(const tree_view&) = delete;
  tree_view& operator=(const tree_view&) = delete;
  virtual ~tree_view() = default;

  /// Nothing if there is no such node. Recipes read as the server does: no ACL is asked.
  virtual std::optional<node_facts> node(std::string_view path) = 0;
  /// The bare names of the node's children, sorted; none if there is no such node. Each name counts
  /// as one access.
  virtual std::vector<std::string> children(std::string_view path) = 0;
  /// Returns some of the node's children, sorted; none only if it has none. In the server, the cost
  /// does not depend on the number of children.
  virtual std::vector<std::string> sample_children(std::string_view path) { return children(path); }
  /// Whether the session exists and does not end with what is in flight.
  virtual bool is_open(session_id session) = 0;
  /// Whether somebody with the identities `who` has at least one of the permissions `wanted` (bits
  /// of `permission`) at a node; false if there is none. That takes a grant and the node's ACL.
  virtual bool allows(std::string_view path, std::int32_t wanted, const identities& who) = 0;
  /// Like `allows`, but with the grant on `object`, which need not exist, and the ACL of `node`.
  /// An empty `object` asks only the ACL, and an empty `node` only the grant. A view that wraps
  /// another one must forward this function and `policy`.
  virtual bool allows_object(std::string_view /*object*/, std::string_view node,
                             std::int32_t wanted, const identities& who) {
    return node.empty() || allows(node, wanted, who);
  }
  /// Throws `decision_refused` with `no_auth` and the policy's `denial`, unless `allows_object`.
  void require(std::string_view object, std::string_view node, std::int32_t wanted,
               const identities& caller) {
    if (allows_object(object, node, wanted, caller)) return;
    auto reason = policy().denial(caller, wanted, object);
    if (node != object && policy().grants(caller, wanted, object))
      reason.append("; see the ACL of ").append(node);
    throw decision_refused{error_code::no_auth, reason, {.object = std::string{object}}};
  }
  /// Empty if there is no such node, or if the tree has no ACLs. A wrapping view must forward it.
  virtual acl acl_of(std::string_view /*path*/) { return {}; }
  /// The users, roles and grants, with the changes in flight: for `is_admin`, `is_revoked` and the
  /// text of a `denial`.
  [[nodiscard]] virtual const access_policy& policy() const { return *access_policy::none(); }

  /// The zxid of everything that this decision does: czxid of what it creates.
  [[nodiscard]] virtual zxid next_zxid() const = 0;
  /// The time that its transaction will carry. Replays never ask a clock.
  /// This is calendar time, which can step. Count durations with `elapsed`.
  [[nodiscard]] virtual wall_time now() const = 0;
  /// The sum of the clock steps that the time of transaction `at` includes. A view that wraps
  /// another one must forward it.
  [[nodiscard]] virtual milliseconds clock_offset(zxid /*at*/) const { return {}; }
  /// Calendar time without its steps, for deadlines. It equals `now` until the first step.
  [[nodiscard]] wall_time elapsed() const { return to_elapsed(now()); }
  /// Converts the time of transaction `at`, such as a znode's `mtime` and `mzxid`.
  [[nodiscard]] wall_time elapsed_at(zxid at, wall_time time) const {
    return time - clock_offset(at);
  }
  /// These convert with the steps so far: a caller's date to a deadline, and a deadline to a date.
  [[nodiscard]] wall_time to_elapsed(wall_time date) const { return elapsed_at(next_zxid(), date); }
  [[nodiscard]] wall_time to_calendar(wall_time deadline) const {
    return deadline + clock_offset(next_zxid());
  }

  /// The ensemble's feature level, at least `min_level`. A wrapping view must forward it.
  [[nodiscard]] virtual level_status levels() { return {program_level}; }
  /// Whether the decision may store what only programs of `level` or higher understand.
  [[nodiscard]] bool has_level(feature_level level) { return levels().level >= level; }
  /// Throws `decision_refused` with `unimplemented`, unless `has_level`. The error begins with
  /// `feature`, and names the member to upgrade.
  void require_level(feature_level level, std::string_view feature) {
    if (const auto status = levels(); status.level < level)
      throw decision_refused{error_code::unimplemented, level_refusal(feature, level, status)};
  }
};

/// Data that one recipe hands to another within a single transaction: a message for a queue, or the
/// parameters of a job's run. The receiver either refuses it in that transaction, or acts on it.
/// The views are valid during the call.
struct recipe_message {
  std::string_view mount;   ///< Of the receiving recipe.
  std::string_view target;  ///< The name of the queue, topic, job or other object in that recipe.
  /// The key of a job's run: UTF-8 text of 1 to 256 bytes. All senders and clients share a job's
  /// keys, and a key that is in use starts no second run. Queues and topics ignore the id.
  std::string_view id = {};
  std::string_view data = {};
  /// The receiver checks its grants and ACLs against these: `txn.caller()`, `txn.acting_caller` or
  /// `sdk::as_server`. Null is an anonymous client, also in a timer.
  identities sender = {};
  bool check_only = false;  ///< The receiver only checks the target, the permission and the size.
  /// The receiver may add functions that run after the commit. May be null. `txn::send` sets it.
  std::vector<std::function<void()>>* after_commit = nullptr;
  /// A job with `overlap: forbid` drops the message while it is busy, instead of letting it wait.
  bool is_droppable = false;
  /// If set, only a recipe of this type gets the message, such as "recipe.queue". Set it when a
  /// client chooses the mount, because some recipes trust the data of their senders.
  std::string_view type = {};
};

/// The lowest hard limits among the quotas that are enforced at a path.
struct quota_capacity {
  std::optional<std::int64_t> bytes = {};
  std::optional<std::int64_t> znodes = {};
  bool counts_overhead = false;  ///< `bytes` also counts each znode's path and bookkeeping.
  std::string fullest = {};  ///< Names the fullest quota, as in "the quota of billing". Or empty.
};

/// What a decision is given: the tree to look at and to change.
class decision_tree : public tree_view {
public:
  /// The outcome of a creation; `path` is the final one.
  struct created {
    error_code error = error_code::ok;
    std::string path;
  };

  /// Each takes effect at once for later calls of this decision. One that is refused leaves no
  /// trace, and the decision goes on. Ephemeral nodes belong to `owner`, which must be open; it is
  /// zero for nodes of other kinds. All are done as the server does them: no ACL is asked, so a
  /// decision for a client checks what it lets the client do (`allows`). What a decision does may
  /// have `most_bytes` of data and paths together.
  /// A znode that is created with an empty ACL gets the ACL of its parent.
  virtual created create(create_op op, session_id owner) = 0;
  virtual error_code remove(std::string_view path, std::int32_t version) = 0;
  virtual error_code set_data(std::string_view path, blob data, std::int32_t version) = 0;

  /// Nobody waits for what this decision does: it may reach the disk a moment later, together with
  /// what comes next. All that is decided meanwhile sees it. A hint, which nobody has to heed.
  virtual void let_linger() noexcept {}

  /// Returns the first `limit` children whose names sort after `after`, in order. In the server the
  /// cost depends on `limit` and on the changes in flight, but not on the number of children.
  virtual std::vector<std::string> children_after(std::string_view path, std::string_view after,
                                                  std::size_t limit) {
    auto names = children(path);
    std::erase_if(names, [after](const std::string& name) { return name <= after; });
    if (names.size() > limit) names.resize(limit);
    return names;
  }

  /// Lets the recipe at `message.mount` act on the message as a part of this decision.
  /// @throws decision_refused if no such recipe is mounted, or if it refuses.
  virtual void send(const recipe_message& message) {
    if (!message.type.empty())
      throw decision_refused{
          error_code::bad_arguments,
          formatted("no recipe of the type {} is at {}; set the request's `mount` to the one in "
                    "the deployment file",
                    message.type, message.mount)};
    throw decision_refused{
        error_code::unimplemented,
        formatted("no recipe at {} accepts messages; check the path and the deployment file",
                  message.mount)};
  }

  /// The decision accepts new work. It is refused at `tree.max_bytes`, at the limits of its mount
  /// and at hard quotas, and so leaves the reserve above them to the decisions that finish work.
  virtual void spare_reserve() noexcept {}
  /// The same for hard quotas only. A view that wraps another one must forward it.
  virtual void respect_quotas() noexcept {}
  /// Whether new work of `bytes` at `path` would stay within those limits.
  [[nodiscard]] virtual bool has_room(std::string_view /*path*/, std::size_t /*bytes*/) {
    return true;
  }
  /// Whether a hard quota would refuse new work at `path`. A wrapping view must forward it.
  [[nodiscard]] virtual bool is_quota_full(std::string_view /*path*/) { return false; }
  /// For defaults that must fit the quotas of `path`. A wrapping view must forward it.
  [[nodiscard]] virtual quota_capacity quota_at(std::string_view /*path*/) { return {}; }
  /// The list of data that may go when room is short. Null on a tree for tests. A wrapping view
  /// must forward it.
  [[nodiscard]] virtual room_access* room() noexcept { return nullptr; }
  /// The retry store. Null on a tree for tests.
  [[nodiscard]] virtual retry_access* retries() noexcept { return nullptr; }

  static constexpr std::size_t most_bytes = 4 << 20;
};

/// A client's call, as it is known again when it is made again.
struct call_identity {
  session_id session;
  std::uint64_t number = 0;  ///< the client's, or what comes of the call's content
  friend bool operator==(const call_identity&, const call_identity&) = default;
};

/// A decision. It owns what it needs, never leaves its process, and may run again if the first run
/// did not come to pass: so it changes nothing but the tree it is given. What it throws takes back
/// all it did; only its own request is answered with an error.
class decision {
public:
  decision() = default;
  decision(const decision&) = delete;
  decision& operator=(const decision&) = delete;
  virtual ~decision() = default;

  /// Returns the reply, in any form; nobody looks into it but who asked. If nothing was changed,
  /// nothing is logged, and the reply leaves once what the decision saw is applied.
  [[nodiscard]] virtual blob decide(decision_tree& tree) const = 0;
  /// For logs: which recipe, mount and call this is. Valid as long as the decision.
  [[nodiscard]] virtual std::string_view name() const noexcept = 0;
  /// The call that this is for; empty without a session. The notice of a crash or hang in the
  /// decision names it.
  [[nodiscard]] virtual call_identity asked_by() const noexcept { return {}; }
  /// The tree calls this after a run that it refuses, before it sends the outcome.
  virtual void refused(const refusal_facts& /*about*/) const {}
};

/// Each child of `parent` is a part of an object. A quota on that object also counts the part, with
/// its subtree. Both paths are relative to the mount.
struct object_parts {
  std::string parent;        ///< A last name `*` stands for every child.
  std::string objects = {};  ///< The part NAME belongs to `objects/NAME`.
  char slash = '/';          ///< The character that stands for a slash in NAME.
  /// NAME is the last line of the part's data, and not its name.
  bool named_by_data = false;
  /// Clients write in these parts only to finish work, so no quota refuses them.
  bool finish_work = false;
  bool operator==(const object_parts&) const = default;
};

/// The rules that the tree enforces for the znodes at and below a mount.
struct mount_limits {
  std::uint64_t max_bytes = 0;  ///< Zero: no limit.
  bool bulk = false;            ///< The mount holds messages, which must leave room for the rest.
  std::vector<path_alias> aliases = {};
  /// A child of the mount that lists and `num_children` omit for callers that cannot read it.
  std::string hidden_child = {};
  /// The children of the mount whose children are the named objects. Empty: the mount itself.
  std::vector<std::string> object_parents = {};
  /// If several of them contain a znode, the outermost part counts, and then the first.
  std::vector<object_parts> parts = {};
  /// Quotas refuse only the decisions that call `spare_reserve` or `respect_quotas`.
  bool marks_new_work = false;
};

/// Looks at writes at and below a mount that are no decisions, on the leader, before they are done:
/// so a recipe keeps plain clients from breaking what it relies on. And answers what only the
/// recipe knows of its nodes. Everything that it is asked has the budget of a decision.
class mount_guard {
public:
  /// What somebody wants to do, and what nothing else speaks against.
  struct write {
    enum class kind : std::uint8_t { create, remove, set_data, set_acl };
    kind what = kind::create;
    std::string_view path;    ///< of a node to be created the final one
    bool sequential = false;  ///< the server has appended a number to the path
    node_kind node = node_kind::persistent;
    /// Zero: the server itself. A client without a session, as over HTTP, has an id that belongs to
    /// no session.
    session_id session;
    /// The guards that the same script has passed before it; null: it is no script.
    const std::vector<guard_op>* passed = nullptr;
    identities writer = {};
    std::string_view data = {};  ///< The new data of `create` and `set_data`.
    bool compares_version = false;  ///< A `set_data` names the version that it replaces.
  };
  /// What stands in the place of a node that went with its session.
  struct remnant {
    std::string path;  ///< another one, in the same folder
    milliseconds lifetime{0};
  };

  mount_guard() = default;
  mount_guard(const mount_guard&) = delete;
  mount_guard& operator=(const mount_guard&) = delete;
  virtual ~mount_guard() = default;

  /// Nothing lets the write pass; else it is refused with `no_auth`, and this text, which says why
  /// and what to do, is logged with session and path. What it throws refuses, too. Ephemeral nodes
  /// of sessions that end are not asked about. If the write redefines or destroys an object, call
  /// `tree.require(object, {}, grant_admin, what.writer)`: the audit log then records the write.
  [[nodiscard]] virtual std::optional<std::string> objection(tree_view& tree,
                                                             const write& what) const = 0;
  /// Whether this is the token of a present holder of the lock at `path`, or of the holder with the
  /// node `path`. Nothing: the recipe gives no tokens, and that node's czxid is what counts. This
  /// alone has the budget of the script that asks; `decision_over_budget` must pass.
  [[nodiscard]] virtual std::optional<bool>
  is_holder(tree_view& /*tree*/, std::string_view /*path*/, zxid /*token*/) const {
    return std::nullopt;
  }
  /// Asked about each ephemeral node below the mount whose session has expired, which goes in this
  /// very transaction. A remnant is an ephemeral node too, with the same list and no data, of a
  /// session that nobody has and that lives so long; a new leader gives it its time again.
  [[nodiscard]] virtual std::optional<remnant> remains(tree_view& /*tree*/,
                                                       std::string_view /*path*/) const {
    return std::nullopt;
  }
  /// Acts on a message from another recipe's decision, and writes only at and below the mount.
  /// Returns false if the recipe takes no messages.
  [[nodiscard]] virtual bool receive(decision_tree& /*tree*/,
                                     const recipe_message& /*message*/) const {
    return false;
  }
  /// Subtrees elsewhere about whose writes it is asked as well.
  [[nodiscard]] virtual std::vector<std::string> elsewhere() const { return {}; }
  /// For logs: which recipe and mount this is.
  [[nodiscard]] virtual std::string_view name() const noexcept = 0;
};

}  // namespace troupe
