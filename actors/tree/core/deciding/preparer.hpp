/// The prepare stage: turns requests into transactions, on the leader.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <troupe/base/acl.hpp>
#include <troupe/base/membership.hpp>
#include <troupe/base/txn.hpp>

#include "actors/tree/core/deciding/kept_replies.hpp"
#include "actors/tree/core/deciding/mount_guards.hpp"
#include "actors/tree/core/deciding/overlay.hpp"
#include "actors/tree/core/deciding/pending_level.hpp"
#include "actors/tree/core/deciding/pending_retries.hpp"
#include "actors/tree/core/deciding/prepare_deadline.hpp"
#include "actors/tree/core/deciding/revert_tracker.hpp"
#include "actors/tree/core/deciding/room_ledger.hpp"
#include "actors/tree/core/deciding/session_owners.hpp"
#include "actors/tree/core/deciding/size_budget.hpp"
#include "actors/tree/core/options.hpp"
#include "actors/tree/core/state/state.hpp"

namespace troupe::tree {

/// A write as it came from a client or a component.
struct write_request {
  troupe::origin origin;
  session_id session;
  identities who;
  std::uint64_t request_id = 0;
  write_op op;
  zxid since{};  ///< as in troupe::write_request
  const member_ruling* ruling = nullptr;  ///< Of a `member_request` in an ensemble.
  session_id required_session{};          ///< As in `troupe::write_request`.
};

/// Checks each request against the committed state plus everything prepared before, in the order
/// that ZooKeeper checks. A request that passes becomes a transaction with the next zxid; one that
/// fails becomes a verdict and leaves no trace. The zxids of a leader have no gaps. Of time it
/// knows only what it is told.
///
/// Decisions and scripts run here, too, against the same draft (preparer_decisions.cpp). A request
/// whose id is not above that of its session's newest change, in flight or not, is not done.
class preparer {
public:
  preparer(const state& committed, const tree_options& options)
      : committed_(committed), options_(options), overlay_(committed),
        guards_(committed, options, overlay_), budget_(committed, options.max_bytes),
        level_(committed.level()), retries_(committed, options) {}
  preparer(const preparer&) = delete;
  preparer& operator=(const preparer&) = delete;

  /// This server leads with `epoch`, which is newer than everything applied. `secret` becomes the
  /// key of passwords with the first transaction, if the state has none. In an `ensemble`, writes
  /// through other servers than their session's owner are refused.
  void lead(std::uint32_t epoch, std::string secret, bool ensemble = false);
  void stop();
  [[nodiscard]] bool leading() const noexcept { return epoch_ != 0; }
  [[nodiscard]] std::uint32_t epoch() const noexcept { return epoch_; }
  /// The epoch has no zxid left: every write is refused with not_read_only until another epoch.
  [[nodiscard]] bool exhausted() const noexcept;

  /// Only while leading.
  std::variant<txn, verdict> prepare(write_request request, wall_time now);
  /// Whether nobody waits for the transaction that `prepare` gave last.
  [[nodiscard]] bool lingers() const noexcept { return lingers_; }
  /// The session has moved to this server.
  void own(session_id session, server_id server) {
    if (overlay_.is_open(session)) owners_.own(session, server, last_);
  }
  /// A transaction that removes the node, if it is an unused container or an aged TTL node also
  /// after everything in flight.
  std::optional<txn> reap(const std::string& path, wall_time now);

  /// Whether a session is ending in steps, and its previous step is applied.
  [[nodiscard]] bool session_end_due() const noexcept;
  /// Deletes the next ephemeral znodes of that session. The last step removes the session.
  txn continue_session_end(wall_time now);

  /// A transaction that only sets the key of passwords, if the tree has a history but no key. Only
  /// an import from ZooKeeper leaves such a tree.
  std::optional<txn> complete_import(wall_time now);
  /// A transaction that turns access control on, if `initial_access_control` asks for one.
  std::optional<txn> start_access_control(wall_time now);

  /// What decisions said, and what people should hear of them and of guards.
  [[nodiscard]] kept_replies& replies() noexcept { return replies_; }
  [[nodiscard]] mount_guards& guards() noexcept { return guards_; }
  [[nodiscard]] prepare_deadline& deadline() noexcept { return deadline_; }
  [[nodiscard]] pending_level& level() noexcept { return level_; }
  [[nodiscard]] const pending_level& level() const noexcept { return level_; }
  [[nodiscard]] size_budget& budget() noexcept { return budget_; }
  [[nodiscard]] const size_budget& budget() const noexcept { return budget_; }
  [[nodiscard]] room_ledger& room() noexcept { return room_; }
  [[nodiscard]] const room_ledger& room() const noexcept { return room_; }

  /// A transaction that only records the feature level, if that has changed. An empty history
  /// leaves it to its first transaction.
  std::optional<txn> record_level(wall_time now);
  /// The clock steps, with those in flight.
  [[nodiscard]] const clock_steps& steps() const noexcept { return overlay_.steps(); }
  /// False for an empty history, and for one from below level 4 until its next transaction. Its
  /// writer did not record the time while idle, so a gap since its last transaction is no step.
  [[nodiscard]] bool records_time() const noexcept {
    return level_.recorded().required() >= feature_level::v0_4;
  }
  /// A transaction that only records the time, and the `step` that this time includes.
  std::optional<txn> record_time(wall_time now, milliseconds step);
  /// Whether no transaction is in flight.
  [[nodiscard]] bool is_idle() const noexcept { return last_proposed_ == committed_.applied(); }
  /// Returns `role::tree::prepared::required_level`.
  [[nodiscard]] feature_level required_level() const noexcept {
    return level_.recorded().required();
  }

  /// Transactions up to `at` are in the committed state.
  void applied(zxid at);
  /// Keeps the memory of an applied transaction for a later one.
  void recycle(txn&& applied);

  /// For tests of limits: the last zxid given in this epoch was `counter`.
  void skip_to(std::uint32_t counter) noexcept { last_ = zxid::of(epoch_, counter); }

private:
  using outcome = error_code;

  [[nodiscard]] bool has_moved(const write_request& request);
  [[nodiscard]] static bool is_left_behind(const write_request& request,
                                           const last_write& newest) noexcept;
  [[nodiscard]] check_context context_of(const write_request& request) {
    return {committed_,      options_,    overlay_,
            request.session, request.who, guards_.empty() ? nullptr : &guards_};
  }
  [[nodiscard]] txn begin(const write_request& request, txn_kind kind, wall_time now);
  [[nodiscard]] static std::string user_of(const write_request& request);
  std::variant<txn, verdict> prepare_empty(const write_request& request, wall_time now);
  [[nodiscard]] bool is_repeated(const write_request& request) const;
  outcome prepare_op(const write_request& request, txn& into, write_op& op);
  outcome prepare_multi(const write_request& request, txn& into, multi_op& op);
  [[nodiscard]] outcome refuse_too_long(const write_request& request);
  [[nodiscard]] outcome refuse_too_slow(const write_request& request);
  /// Returns and reports the limit that the draft exceeds, if any.
  [[nodiscard]] std::optional<size_budget::excess> find_excess(const write_request& request,
                                                               size_budget::writer who);
  /// Drops the draft. The first result carries the limit, and the mount if the limit is its own.
  verdict refuse_for_size(const write_request& request, txn_kind kind,
                          const size_budget::excess& over);
  verdict refuse(const write_request& request, outcome error, std::size_t failed_at,
                 txn_kind kind) const;
  void finish(txn& decided);

  // preparer_sessions.cpp
  outcome close_session(session_id session, close_cause cause, txn& into);
  void delete_ephemerals(session_id session, close_cause cause, std::vector<std::string> ephemerals,
                         txn& into);
  struct remains;
  [[nodiscard]] std::vector<remains> remains_of(session_id session,
                                                const std::vector<std::string>& ephemerals);
  void leave(std::vector<remains> what, txn& into);

  std::variant<txn, verdict> prepare_revert(const write_request& request, revert_op& revert,
                                            wall_time now);

  std::variant<txn, verdict> prepare_access(const write_request& request, const access_op& op,
                                            wall_time now);

  // preparer_members.cpp
  std::variant<txn, verdict> prepare_members(const write_request& request, wall_time now);

  // preparer_decisions.cpp
  std::variant<txn, verdict> decide(const write_request& request, const decision& what,
                                    wall_time now);
  /// Runs it into the draft; the reply is kept under the request's origin.
  outcome run(const write_request& request, const decision& what, txn& into);
  /// Whether the retry store has room for a record of the draft. If not, that is reported.
  [[nodiscard]] bool has_retry_room(const retry_key& key, bool is_new_work);
  /// Returns the answer to a script with a key, unless the script is to run. Sets `is_spent` if it
  /// may run but not change anything, because another attempt was answered without an effect.
  std::optional<verdict> check_key(const write_request& request, const retry_key& key,
                                   std::uint64_t fingerprint, bool& is_spent);
  /// Turns the answer to a repeated script without an effect into a transaction that records it.
  /// `decided` and `told` come from the script's run. Its draft must have been dropped.
  std::variant<txn, verdict> record_no_effect(const write_request& request, verdict answer,
                                              txn decided,
                                              std::vector<change::answered::result> told,
                                              wall_time now);
  std::variant<txn, verdict> prepare_script(const write_request& request, script_op& script,
                                            wall_time now);

  const state& committed_;
  const tree_options& options_;
  overlay overlay_;
  mount_guards guards_;
  size_budget budget_;
  room_ledger room_{committed_, options_, overlay_, budget_};
  pending_level level_;
  pending_retries retries_;
  prepare_deadline deadline_;
  kept_replies replies_;
  session_owners owners_;
  revert_tracker reverts_;
  std::vector<std::vector<txn_change>> spare_changes_;  ///< All are empty.
  std::uint32_t epoch_ = 0;
  zxid last_;           ///< the last zxid given, or (epoch, 0)
  zxid last_proposed_;  ///< what verdicts come after
  std::string secret_;  ///< to be set by the next transaction, or empty
  zxid session_end_step_;  ///< The newest result of `continue_session_end` in this epoch.
  bool lingers_ = false;
  /// What scripts that came together have looked at, and were refused then.
  struct {
    wall_time when;
    std::size_t accesses = 0;
  } in_vain_;
};

}  // namespace troupe::tree
