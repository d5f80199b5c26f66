/// What a recipe's handlers work with: validated paths, and one atomic transaction on the tree.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <capnp/generated-header-support.h>

#include <troupe/base/decision.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/metrics.hpp>

namespace troupe::sdk {

namespace leader {
class line_place;
}

/// The path of a znode at or below a recipe's mount.
class znode {
public:
  static constexpr std::size_t max_name_bytes = 255;

  /// `path` is trusted. Append the names that come from callers with `/`.
  explicit znode(std::string path) : path_(std::move(path)) {}

  /// Returns the child `name`. Refuses the call with `bad_arguments` if that is no valid name.
  [[nodiscard]] znode operator/(std::string_view name) const;
  /// The same for a Cap'n Proto text.
  template <class Text>
    requires requires(const Text& text) { text.cStr(); }
  [[nodiscard]] znode operator/(const Text& name) const {
    return *this / std::string_view{name.cStr(), name.size()};
  }

  [[nodiscard]] const std::string& path() const noexcept { return path_; }
  [[nodiscard]] std::string name() const;

private:
  std::string path_;
};

/// Returns a znode name for a number, with leading zeros, so that names sort like their numbers.
[[nodiscard]] std::string sortable_name(std::uint64_t number, std::size_t digits = 20);
/// Returns a znode name of 32 characters for any key, by a cryptographic hash.
[[nodiscard]] std::string hashed_name(std::string_view key);

/// The identity of the server, which has every grant and passes every ACL. Use it as the sender of
/// a message only if no caller chooses the target.
extern const identities as_server;

/// A refusal that tells the caller which limit it has exceeded.
class limit_refusal : public decision_refused {
public:
  limit_refusal(const std::string& why, std::string at, std::uint64_t allowed, std::uint64_t found)
      : decision_refused(error_code::limit_exceeded, why, {at, allowed, found}),
        path(std::move(at)), limit(allowed), size(found) {}

  std::string path;
  std::uint64_t limit, size;
};

/// A refusal with an error code of the recipe's own schema.
class coded_refusal : public decision_refused {
public:
  coded_refusal(std::uint64_t type_id, std::uint16_t value, const std::string& why)
      : decision_refused(error_code::bad_arguments, why), enum_id(type_id), code(value) {}

  std::uint64_t enum_id;  ///< Cap'n Proto's id of the enum.
  std::uint16_t code;
};

/// Which waiting calls a change runs again. They run in the order of their first arrival at a
/// member, also after a leader change.
enum class wake : std::uint8_t {
  all,
  /// The head of the znode's line. When that call ends, for any reason, the next one runs.
  one,
  /// The oldest, for each new child and for each change of the znode's own data. The next one runs
  /// only if that call ends without changing anything. For queues.
  one_per_child,
};

/// One run of a handler on the leader. Its changes take effect together, or not at all if it
/// throws. It sees all earlier transactions, also those still in flight. An operation that the tree
/// rejects refuses the whole call with the tree's error.
///
/// Operations bypass ACLs, so a handler begins with `require`. If it checks nothing, and access
/// control is on, the caller needs permission on the deepest znode above all that it has used.
class txn {
public:
  /// `tree` must outlive it. Recipes get a txn from the server; tests may put one on a memory_tree.
  txn(decision_tree& tree, std::string mount, session_id session = {}, identities caller = {})
      : tree_(tree), mount_(std::move(mount)), session_(session), caller_(std::move(caller)) {}

  [[nodiscard]] const znode& mount() const noexcept { return mount_; }
  /// The caller's session. Zero for a call without one, and in handlers of timers and changes.
  [[nodiscard]] session_id session() const noexcept { return session_; }
  /// The caller's identities. Null in handlers of timers and changes, which have no caller.
  [[nodiscard]] const identities& caller() const noexcept { return caller_; }
  /// The caller as a text for later work. Store it below `private_data()`, where no client can
  /// read or forge it.
  [[nodiscard]] std::string stored_caller() const;
  /// The identities with which to act now for a `stored_caller`. They outlive a token that expires
  /// or is rotated. Refuses with `no_auth` if the token, certificate or user has been revoked.
  [[nodiscard]] identities acting_caller(std::string_view stored) const;
  /// Calendar time, for dates. It steps when the servers' clocks are set.
  [[nodiscard]] wall_time now() const { return tree_.now(); }
  /// Calendar time without its steps. Use it for stored deadlines and for ages.
  [[nodiscard]] wall_time elapsed() const { return tree_.elapsed(); }
  /// Converts the time of transaction `at`, such as a znode's `ctime` and `czxid`.
  [[nodiscard]] wall_time elapsed_at(zxid at, wall_time time) const {
    return tree_.elapsed_at(at, time);
  }
  /// These convert with the steps so far: a caller's date to a deadline, and a deadline to a date.
  [[nodiscard]] wall_time to_elapsed(wall_time date) const { return tree_.to_elapsed(date); }
  [[nodiscard]] wall_time to_calendar(wall_time deadline) const {
    return tree_.to_calendar(deadline);
  }
  /// The zxid that this transaction gets if it changes something. It can serve as a fencing token.
  [[nodiscard]] zxid id() const { return tree_.next_zxid(); }
  /// The `restore_info::token_floor` of the newest restore, or 0 if there was none. A counter that
  /// continues above it repeats no number of a lost history.
  [[nodiscard]] std::uint64_t token_floor();
  /// Whether the handler must write the layout of this `recipe::data_version`. While that version's
  /// upgrade runs, it still finds records of the previous layout.
  [[nodiscard]] bool has_data_version(std::uint32_t version);

  // ---------------------------------------------------------------- refusals

  /// Discards all changes, and answers the call with an error.
  [[noreturn]] static void refuse(error_code error, const std::string& why);
  /// Discards all changes, and answers with an error code of the recipe's schema. The method's
  /// results need a `$jsonError` struct whose first enum has this type; only that struct is set.
  /// Without one, as in a timer, this is a refusal with `bad_arguments`.
  template <class Code, std::uint64_t EnumId = capnp::schemas::EnumInfo<Code>::typeId>
  [[noreturn]] static void refuse(Code code, const std::string& why) {
    throw coded_refusal{EnumId, static_cast<std::uint16_t>(code), why};
  }
  /// Refuses the call if the tree, the mount or a quota is full. Use it in methods that accept new
  /// work. Other handlers may exceed those limits, so that they can finish accepted work.
  void require_room() { tree_.spare_reserve(); }
  /// Whether `require_room` would pass if the mount grew by `bytes` more.
  [[nodiscard]] bool has_room(std::size_t bytes) { return tree_.has_room(mount_.path(), bytes); }
  /// The same if `object` grew, so that its quotas count too.
  [[nodiscard]] bool has_room(const znode& object, std::size_t bytes) {
    return tree_.has_room(object.path(), bytes);
  }
  /// The hard limits that apply to `object`, for defaults that must fit them.
  [[nodiscard]] quota_capacity quota_at(const znode& object) {
    return tree_.quota_at(object.path());
  }
  /// Refuses with `limit_exceeded` if `size` is above `limit`. `name` is the limit's option.
  static void check_limit(std::string_view name, std::uint64_t size, std::uint64_t limit,
                          const znode& at);
  /// Refuses with `bad_arguments` if `object`, or an ancestor, is missing and has a name that
  /// begins or ends with a space. Lists would show it like the name without the space.
  void require_trimmed_name(const znode& object);

  // ---------------------------------------------------------------- permissions

  /// Refuses with `no_auth` unless the caller has a grant on `node`, and the permission in the ACL
  /// of `node` or of its nearest existing ancestor, whose ACL it would inherit. The first `node`
  /// names the call in the audit log.
  void require(const znode& node, permission wanted);
  /// The same with the ACL of the parent, which governs creating and deleting `node`.
  void require_at_parent(const znode& node, permission wanted);
  /// Asks only for a grant, with any of these bits. For a method that acts only on what the
  /// caller's session holds. A method that redefines or destroys an object asks for `grant_admin`
  /// before its `require`; the audit log then records the call.
  void require_grant(const znode& node, std::int32_t wanted);
  /// Whether `require` would pass for these identities.
  [[nodiscard]] bool allows(const znode& node, permission wanted, const identities& who);
  /// Asks only the ACL. With null, it tells whether the znode is open to every client.
  [[nodiscard]] bool acl_allows(const znode& node, permission wanted, const identities& who);
  /// Whether a list of the objects below `parent` may show `node` to the caller. Below a closed
  /// parent, an open znode stays hidden.
  [[nodiscard]] bool may_list(const znode& parent, const znode& node);
  /// For a page that shows nothing. If it is the first, so that `after` is empty, refuses unless
  /// the caller may read `parent` or has a grant below it.
  void require_list(const znode& parent, std::string_view after = {});
  [[nodiscard]] const access_policy& policy() const { return tree_.policy(); }

  // ---------------------------------------------------------------- reading

  [[nodiscard]] std::optional<tree_view::node_facts> find(const znode& node);
  /// Empty if there is no such znode.
  [[nodiscard]] acl acl_of(const znode& node) { return tree_.acl_of(node.path()); }
  /// Zero if there is no such znode.
  [[nodiscard]] std::size_t child_count(const znode& parent);
  /// Returns up to `limit` names in order, starting behind `after`. The cost does not depend on the
  /// number of children.
  [[nodiscard]] std::vector<std::string> children(const znode& parent, std::size_t limit,
                                                  std::string_view after = {});
  struct name_page {
    std::vector<std::string> names;  ///< Empty only on the last page.
    std::string next;                ///< The `after` of the next page. Empty on the last one.
  };
  /// The same for a listing, with `may_list` and `require_list`.
  [[nodiscard]] name_page readable_page(const znode& parent, std::size_t limit,
                                        std::string_view after = {});
  /// Returns the names of `readable_page`.
  [[nodiscard]] std::vector<std::string> readable_children(const znode& parent, std::size_t limit,
                                                           std::string_view after = {}) {
    return readable_page(parent, limit, after).names;
  }

  // ---------------------------------------------------------------- writing

  /// Creates `node` and its ancestors where they are missing. New znodes inherit their parent's
  /// ACL, here and below.
  znode ensure(const znode& node);
  void create(const znode& node, std::string_view data = {});
  /// Gives the znode an ACL of its own, unless `list` is empty.
  void create(const znode& node, std::string_view data, acl list);
  /// The znode belongs to the caller's session.
  void create_ephemeral(const znode& node, std::string_view data = {});
  /// Appends a growing number to the name of `prefix`, and returns the new znode.
  znode create_sequential(const znode& prefix, std::string_view data = {});
  /// Sets the data, or creates the znode and its ancestors.
  void put(const znode& node, std::string_view data);
  /// Returns false if there is no such znode.
  bool remove(const znode& node);
  /// Removes up to `limit` znodes of a subtree. Returns true when `top` is gone. For a batch.
  bool remove_some(const znode& top, std::size_t limit = 1000);
  /// A parent for znodes that no client may read or write. `ensure` and `put` create it.
  [[nodiscard]] znode private_data() const;
  /// Returns what `remember` has stored for `key`, unless its lifetime is over.
  [[nodiscard]] std::optional<std::string> recall(std::string_view key);
  /// Stores a small value for at least `lifetime`, such as the result for a deduplication id. The
  /// key must be new.
  void remember(std::string_view key, std::string_view value, milliseconds lifetime);
  /// Stores the call's results for its retries even if the call changes nothing, at the cost of a
  /// write. For a call whose delayed copy could do harm after the caller's next call.
  void keep_results() noexcept { keeps_results_ = true; }
  /// Hands a message to another recipe in this transaction. The receiver's refusal refuses the
  /// call; a message that commits takes effect. Always set its `sender`.
  void send(recipe_message message);

  // ---------------------------------------------------------------- later work

  /// Runs `action` on the recipe's thread after this run has committed, and never otherwise.
  void after_commit(std::function<void()> action) { after_commit_.push_back(std::move(action)); }
  /// Adds to a counter after the commit.
  void count(const counter& series, std::uint64_t amount = 1) {
    after_commit([series, amount] { series.add(amount); });
  }
  /// Writes an event to the server's log after the commit: `txn.log("sold", {{"seats", 2}})`.
  void log(std::string_view event, std::initializer_list<sdk::log::field> fields = {}) {
    log(sdk::log::level::info, event, fields);
  }
  void log(sdk::log::level level, std::string_view event,
           std::initializer_list<sdk::log::field> fields = {});
  /// Commits the changes so far, and runs the call's handler again at once. Each run must make
  /// progress. For a call that has to clear away more than one transaction can.
  /// A handler that only reads passes its position to the next run as `note`.
  void run_again(std::string note = {}) { next_note_ = std::move(note); }
  /// The `note` from the previous run of this call. Empty in the first run at each leader.
  [[nodiscard]] const std::string& previous_note() const noexcept { return previous_note_; }
  /// Switches the handler `on_tree_changes` on, from this transaction onwards, or off. Call it
  /// again whenever the result of that handler's `subtrees` changes.
  void follow_tree(bool wanted);

  /// Commits the changes so far, and runs the handler again when `node` or one of its children
  /// changes, also at a new leader. The handler must therefore find what its earlier runs did. When
  /// the call's time is over, or if it may not wait, the caller gets the results of the last run.
  /// `amount` is what the call needs, for the `amount_ahead` of later calls.
  void wait_for(const znode& node, wake how = wake::all, std::uint64_t amount = 1) {
    wait_ = {node.path(), how, amount};
  }
  /// Whether a call that arrived before this one waits for `node` with `wake::one`. A handler that
  /// then waits too lets no call overtake. For a timer or a message, every waiting call is earlier.
  [[nodiscard]] bool has_earlier_waiter(const znode& node) const;
  /// The sum of the amounts that those calls wait for; by default, their number.
  [[nodiscard]] std::uint64_t amount_ahead(const znode& node) const;
  /// Stores a timer for the handler `on_timer(name)`, which commits exactly once, after the time
  /// from `now()` to `at` has elapsed. A clock step does not move the timer. Returns an id for
  /// `cancel_timer`. The quotas of `MOUNT/key` count the timer.
  std::string set_timer(std::string_view name, std::string_view key, wall_time at);
  /// The same for a deadline on the scale of `elapsed`.
  std::string set_elapsed_timer(std::string_view name, std::string_view key, wall_time deadline);
  /// Returns false if the timer has fired or was cancelled.
  bool cancel_timer(std::string_view id);
  /// Starts the handler `on_batch(name)`, which runs step by step until it is done.
  void start_batch(std::string_view name, std::string_view key) { set_timer(name, key, now()); }
  /// Has the handler `on_session_end` run once after the caller's session has ended.
  void watch_session();

  // ---------------------------------------------------------------- for the server

  struct wait {
    std::string path;
    wake how = wake::all;
    std::uint64_t amount = 1;
  };
  /// `place` must outlive the run. Without one, no call is earlier.
  void set_place(const leader::line_place& place) noexcept { place_ = &place; }
  [[nodiscard]] const std::optional<wait>& waits() const noexcept { return wait_; }
  [[nodiscard]] bool runs_again() const noexcept { return next_note_.has_value(); }
  [[nodiscard]] std::string next_note() const { return next_note_.value_or(""); }
  void set_previous_note(std::string note) { previous_note_ = std::move(note); }
  using actions = std::vector<std::function<void()>>;
  [[nodiscard]] actions take_after_commit() { return std::move(after_commit_); }
  [[nodiscard]] room_access* room() noexcept { return tree_.room(); }
  [[nodiscard]] bool has_changes() const noexcept { return writes_ > 0; }
  [[nodiscard]] bool keeps_results() const noexcept { return keeps_results_; }
  [[nodiscard]] std::size_t writes() const noexcept { return writes_; }
  /// The znode `.sdk` below the mount, which holds timers and remembered keys. `create` makes it,
  /// with an ACL that allows clients nothing.
  znode private_root(bool create);
  /// Long data that this run has read or written.
  struct payload {
    static constexpr std::size_t min_bytes = 256;
    std::string path;
    blob data;
  };
  [[nodiscard]] const std::vector<payload>& payloads() const noexcept { return payloads_; }
  /// Whether the handler may store what only programs of `level` or higher understand.
  [[nodiscard]] bool has_level(feature_level level) { return tree_.has_level(level); }
  /// Refuses the call unless `has_level`. The error begins with `feature`, and names the member to
  /// upgrade.
  void require_level(feature_level level, std::string_view feature);
  /// Runs `handler` for a caller, and then applies the default check if it has checked nothing.
  /// `writes` says that the call counts as a write even if it changes nothing.
  void run_for_caller(const std::function<void()>& handler, bool writes = false);
  /// The grants that this run has required. The first path is the call's object.
  [[nodiscard]] std::vector<required_grant> take_grants() { return std::move(grants_); }

private:
  void require_object(const znode& object, std::string_view acl_node, std::int32_t wanted);
  void note_use(std::string_view path, permission how);
  void require_for_uses();
  void note_payload(const std::string& path, const blob& data);
  std::string make(const znode& node, std::string_view data, node_kind kind, bool sequential,
                   acl list = {});
  znode make_missing(const znode& node);
  std::string_view nearest_existing(std::string_view path);
  void must_succeed(error_code error, const char* action, const znode& node);

  decision_tree& tree_;
  znode mount_;
  session_id session_;
  identities caller_;
  std::optional<wait> wait_;
  const leader::line_place* place_ = nullptr;
  actions after_commit_;
  std::vector<payload> payloads_;
  std::size_t writes_ = 0;
  std::optional<std::string> next_note_;  ///< Set by `run_again`.
  std::string previous_note_;
  std::uint32_t timers_set_ = 0;
  std::vector<required_grant> grants_;
  /// Set while a handler runs for a caller, with access control, and has checked no permission.
  bool is_unchecked_ = false;
  std::string used_root_;              ///< The deepest znode above all uses while `is_unchecked_`.
  std::int32_t used_permissions_ = 0;  ///< `permission_read` and `permission_write`, of those uses.
  std::optional<std::pair<std::string, bool>> listed_parent_;  ///< And whether its ACL gives READ.
  bool keeps_results_ = false;
};

/// Whether the error of a transaction says nothing about its handler, so that a retry may succeed.
[[nodiscard]] constexpr bool is_temporary(error_code error) noexcept {
  return error == error_code::throttled || error == error_code::not_leader ||
         error == error_code::operation_timeout;
}

}  // namespace troupe::sdk
