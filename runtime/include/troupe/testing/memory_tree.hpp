/// A tree of nodes and sessions in memory, for unit tests of decisions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/clock_steps.hpp>
#include <troupe/base/decision.hpp>

namespace troupe::testing {

/// The limits of one transaction, counted as the server counts them. The default has none.
struct decision_budget {
  std::size_t accesses = std::numeric_limits<std::size_t>::max();
  std::size_t bytes = std::numeric_limits<std::size_t>::max();  ///< Written paths and data.
};

/// As a decision sees the tree: with the server's errors, sequence numbers, ephemeral nodes,
/// versions and budgets, but without ACLs and quotas. A transaction that changes a node takes a
/// zxid. If it throws, its changes to nodes are rolled back.
class memory_tree final : public decision_tree {
public:
  struct entry {
    blob data;
    troupe::stat stat;
    node_kind kind = node_kind::persistent;
    std::int32_t children_created = 0;  ///< The next sequence number.
  };
  struct state {
    std::map<std::string, entry, std::less<>> nodes{{"/", {}}};
    std::set<std::uint64_t> sessions;
    std::uint64_t last_zxid = 0;
  };
  struct change {
    bool deleted = false;
    std::string path;
    bool operator==(const change&) const = default;
  };
  /// Measures the cost of decisions. A test may reset the fields.
  struct statistics {
    std::size_t max_accesses = 0;  ///< Of the costliest transaction.
    std::size_t names_listed = 0;  ///< The names that `children` has returned.
    std::size_t changes = 0;
  };

  std::optional<node_facts> node(std::string_view path) override;
  std::vector<std::string> children(std::string_view path) override;
  std::vector<std::string> sample_children(std::string_view path) override;
  std::vector<std::string> children_after(std::string_view path, std::string_view after,
                                          std::size_t limit) override;
  bool is_open(session_id session) override;
  bool allows(std::string_view path, std::int32_t wanted, const identities& who) override;
  [[nodiscard]] zxid next_zxid() const override { return {now_.last_zxid + 1}; }
  [[nodiscard]] wall_time now() const override { return time_; }
  [[nodiscard]] milliseconds clock_offset(zxid at) const override { return steps_.offset(at); }
  created create(create_op op, session_id owner) override;
  error_code remove(std::string_view path, std::int32_t version) override;
  error_code set_data(std::string_view path, blob data, std::int32_t version) override;
  void let_linger() noexcept override { lingers_ = true; }
  [[nodiscard]] level_status levels() override { return ensemble_level; }

  /// Runs `f(*this)` as one transaction, and gives what it returns. A nested call joins the outer
  /// transaction.
  /// @throws decision_over_budget
  template <class F>
  auto run(F f, const decision_budget& budget = {}) {
    const transaction scope{*this, budget};
    return f(*this);
  }
  /// The changes of the last transaction in order, as a watch of the whole tree reports them.
  [[nodiscard]] const std::vector<change>& changes() const noexcept { return changes_; }
  /// The paths of `changes()`.
  [[nodiscard]] const std::vector<std::string>& changed() const noexcept { return changed_; }
  /// Whether the last transaction changed a node and called `let_linger`.
  [[nodiscard]] bool lingers() const noexcept { return lingers_ && !changes_.empty(); }

  /// A new session; closing it deletes its ephemeral nodes.
  session_id open();
  /// Opens the session with this id, unless it is open.
  void open(session_id session);
  void close(session_id session);
  /// Closes the session, and creates the remnants that `guard` asks for. Returns the session that
  /// owns the remnants, or zero if there are none.
  session_id expire(session_id session, const mount_guard& guard);

  /// Makes a node as a plain client does: ephemeral if it has an owner.
  error_code put(const std::string& path, std::string_view data = {}, session_id owner = {});
  /// The same with a sequence number and no data. Returns the path, which is empty after an error.
  std::string put_sequential(const std::string& prefix, session_id owner = {});
  /// Deletes a node of any version, as one transaction.
  error_code erase(std::string_view path);
  /// Sets `now`. Elapsed time moves by the same amount.
  void set_time(wall_time now) noexcept { time_ = now; }
  /// Steps `now` in a transaction of its own. Elapsed time stays as it is.
  void step_calendar(milliseconds by);

  /// Reading the state costs no budget. Restoring a copy of it loses the later transactions.
  [[nodiscard]] const state& contents() const noexcept { return now_; }
  void restore(state earlier) { now_ = std::move(earlier); }

  statistics stats;
  level_status ensemble_level = {program_level};  ///< A test may lower it to `min_level`.

private:
  /// Commits in its destructor, or rolls back if an exception ends its scope.
  class transaction {
  public:
    transaction(memory_tree& tree, const decision_budget& budget);
    transaction(const transaction&) = delete;
    transaction& operator=(const transaction&) = delete;
    ~transaction();

  private:
    memory_tree& tree_;
    const bool nested_;
    const int exceptions_;
  };

  /// Null, with the reason in `why`, if the version is another.
  entry* find(std::string_view path, std::int32_t version, error_code& why);
  [[nodiscard]] std::vector<std::string> list(std::string_view path, std::string_view after,
                                              std::size_t limit) const;
  [[nodiscard]] std::vector<std::string> ephemerals_of(session_id session) const;
  void spend(std::size_t accesses, std::size_t bytes = 0);
  void save_for_rollback(std::string_view path);
  void record_change(std::string_view path, bool deleted);
  void touch_parent(std::string_view path, int more_children);

  state now_;
  std::optional<decision_budget> budget_;  ///< Set while a transaction runs.
  std::size_t accesses_ = 0, bytes_ = 0;   ///< Spent by the running transaction.
  std::vector<std::pair<std::string, std::optional<entry>>> undo_;
  std::vector<change> changes_;
  std::vector<std::string> changed_;
  bool lingers_ = false;
  std::uint64_t next_session_ = 1;
  wall_time time_{1'000'000};
  clock_steps steps_;
};

}  // namespace troupe::testing
