/// The multi of the native protocol, done in the prepare stage.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include <troupe/base/txn.hpp>

#include "actors/tree/core/deciding/checks.hpp"
#include "actors/tree/core/deciding/decision_run.hpp"

namespace troupe::tree {

/// Does the steps of one script on behalf of its caller, whose permissions hold. Drafts what
/// passes, appends the changes, and says for each step what its result will be.
class script_run {
public:
  /// Appends to `into`; all must outlive it. Unless it `may_gather`, deleting a subtree is
  /// `throttled`.
  script_run(const check_context& in, std::vector<txn_change>& into, bool may_gather)
      : in_(with(in, passed_)), into_(into), before_(into.size()), may_gather_(may_gather),
        view_(in.committed, in.options, in.pending, into) {}
  script_run(const script_run&) = delete;
  script_run& operator=(const script_run&) = delete;

  /// The first error. Over its budget of accesses it is `limit_exceeded`.
  error_code run(script_op& script);

  /// Whether anything is different afterwards.
  [[nodiscard]] bool changes_something() const;
  /// How much of its budget it has spent.
  [[nodiscard]] std::size_t accesses() const noexcept { return view_.accesses(); }
  /// For the transaction.
  [[nodiscard]] std::vector<change::answered::result>& told() noexcept { return told_; }
  /// The results as far as they are known beforehand: all if nothing is changed; if it is refused,
  /// those up to the step that was, which has the error.
  [[nodiscard]] std::vector<write_result>& results() noexcept { return results_; }

private:
  error_code run(std::vector<script_step>& steps, std::size_t depth);
  error_code step(create_op& op);
  error_code step(delete_op& op);
  error_code step(set_data_op& op);
  error_code step(set_acl_op& op);
  error_code step(check_op& op);
  error_code step(check_absent_op& op);
  error_code step(create_if_absent_op& op);
  error_code step(create_with_parents_op& op);
  error_code step(delete_tree_op& op);
  error_code step(add_op& op);
  error_code step(guard_op& op);
  error_code choose(choose_op& op, std::size_t depth);

  error_code test(const script_step& condition);
  error_code test(const check_op& op);
  error_code test(const check_absent_op& op);
  error_code test(const guard_op& op);
  bool holds(const guard_op& op);
  [[nodiscard]] bool may_read(std::string_view path) {
    view_.spend(1);
    const auto node = in_.pending.look(path);
    return node.exists && may(in_, {in_.who, permission_read, path}, node);
  }
  /// Whether a grant lets the caller know if `path` exists. A denial names `wanted`.
  [[nodiscard]] bool may_see(std::string_view path, std::int32_t wanted) {
    return may(in_, {in_.who, wanted, path, permission_all}, {});
  }

  /// Everything at and below `path`, parents first; `limit_exceeded` if that is more than `most`,
  /// `no_auth` for children that the caller may not list.
  error_code collect(std::string_view path, std::size_t most, std::vector<std::string>& into);
  /// The step is done: its result is that of the newest change.
  error_code done(std::int64_t number = 0);
  /// The step has only looked at this node.
  error_code seen(std::string path);
  /// The step has no change of its own.
  error_code noted(std::int64_t number, std::string path = {});

  static check_context with(check_context in, const std::vector<guard_op>& passed) noexcept {
    in.passed = &passed;
    return in;
  }

  std::vector<guard_op> passed_;
  const check_context in_;
  std::vector<txn_change>& into_;
  const std::size_t before_;  ///< so many changes are not of this script
  const bool may_gather_;
  decision_run view_;
  std::vector<change::answered::result> told_;
  std::vector<write_result> results_;
  write_result refused_;  ///< what is to be told beside the error
};

}  // namespace troupe::tree
