/// What a decision is given while it runs.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/decision.hpp>
#include <troupe/base/txn.hpp>

#include "actors/tree/core/deciding/overlay.hpp"
#include "actors/tree/core/deciding/pending_level.hpp"
#include "actors/tree/core/options.hpp"
#include "actors/tree/core/state/node_finder.hpp"

namespace troupe::tree {

class mount_guards;

/// The services of a recipe's decision. Scripts and guards cannot use them.
struct decision_services {
  const mount_guards& receivers;
  const size_budget& budget;
  retry_access& retries;
  const pending_level& level;
  room_access& room;
  const decision& running;
};

/// What a creation adds to a transaction, about: its path, data and access control list.
std::size_t bytes_of(const create_op& op) noexcept;

/// Lets one decision see the tree with everything in flight, and turns what it does into changes of
/// the draft: by the same checks as every write, but as the server itself. Counts what is looked
/// at. Scripts and guards of mounts see the tree by it, too.
class decision_run final : public decision_tree {
public:
  /// Appends to `into`. All must outlive it; the draft belongs to the caller. `committed` must not
  /// change meanwhile.
  decision_run(const state& committed, const tree_options& options, overlay& pending,
               std::vector<txn_change>& into, const decision_services* services = nullptr)
      : committed_(committed), options_(options), pending_(pending), into_(into),
        services_(services), finder_(committed.nodes()) {}

  std::optional<node_facts> node(std::string_view path) override;
  std::vector<std::string> children(std::string_view path) override;
  std::vector<std::string> sample_children(std::string_view path) override;
  std::vector<std::string> children_after(std::string_view path, std::string_view after,
                                          std::size_t limit) override;
  acl acl_of(std::string_view path) override;
  bool is_open(session_id session) override;
  bool allows(std::string_view path, std::int32_t wanted, const identities& who) override;
  bool allows_object(std::string_view object, std::string_view node, std::int32_t wanted,
                     const identities& who) override;
  [[nodiscard]] const access_policy& policy() const override { return pending_.access().policy(); }
  [[nodiscard]] zxid next_zxid() const override { return pending_.draft_at(); }
  [[nodiscard]] wall_time now() const override { return pending_.draft_time(); }
  [[nodiscard]] milliseconds clock_offset(zxid at) const override {
    return pending_.steps().offset(at);
  }

  created create(create_op op, session_id owner) override;
  error_code remove(std::string_view path, std::int32_t version) override;
  error_code set_data(std::string_view path, blob data, std::int32_t version) override;
  void let_linger() noexcept override { lingers_ = true; }
  void send(const recipe_message& message) override;
  void spare_reserve() noexcept override { spares_reserve_ = respects_quotas_ = true; }
  void respect_quotas() noexcept override { respects_quotas_ = true; }
  bool is_quota_full(std::string_view path) override { return !fits_quotas(path, 1); }
  quota_capacity quota_at(std::string_view path) override;
  bool has_room(std::string_view path, std::size_t bytes) override;
  room_access* room() noexcept override { return services_ ? &services_->room : nullptr; }
  retry_access* retries() noexcept override { return services_ ? &services_->retries : nullptr; }
  level_status levels() override {
    if (services_) return services_->level.status();
    return {std::max(committed_.level().current(), min_level)};
  }

  /// Counts accesses; over the budget, throws.
  void spend(std::size_t accesses);
  /// Counts what is to be written, or kept meanwhile; over `most_bytes`, throws. So a transaction
  /// stays far below what a link to another server carries.
  void spend_bytes(std::size_t bytes);
  [[nodiscard]] std::size_t accesses() const noexcept { return accesses_; }
  /// Whether the budget was ever exceeded, whatever became of the exception.
  [[nodiscard]] bool exceeded() const noexcept { return exceeded_; }
  /// Whether the run was stopped to wait for an index. Then it has also `exceeded` its budget.
  [[nodiscard]] bool is_postponed() const noexcept { return is_postponed_; }
  /// The first identities whose permissions the decision has checked. May be null.
  [[nodiscard]] const identities& caller() const noexcept { return caller_; }
  /// Whether the run has checked the grant `admin` on an object.
  [[nodiscard]] bool asks_for_admin() const noexcept { return asks_for_admin_; }
  [[nodiscard]] bool lingers() const noexcept { return lingers_; }
  [[nodiscard]] bool spares_reserve() const noexcept { return spares_reserve_; }
  [[nodiscard]] bool respects_quotas() const noexcept { return respects_quotas_; }

private:
  template <class Op>
  error_code draft(Op& op, session_id owner);
  /// Postpones the decision and throws, if it can wait and `parent` takes too long to sort.
  void require_index(const troupe::tree::node& parent);
  /// Whether the quotas of `path` have room for the draft and one more znode of `bytes`.
  [[nodiscard]] bool fits_quotas(std::string_view path, std::size_t bytes) const;
  node_view look(std::string_view path) { return pending_.look(path, finder_.find(path)); }

  const state& committed_;
  const tree_options& options_;
  overlay& pending_;
  std::vector<txn_change>& into_;
  const decision_services* const services_;  ///< May be null.
  /// Knows only committed nodes, so the draft's own changes cannot make it stale.
  node_finder finder_;
  identities caller_;
  std::size_t accesses_ = 0, bytes_ = 0, acl_checks_ = 0;
  std::size_t sortable_names_ = child_order::names_per_decision;
  bool is_postponed_ = false, asks_for_admin_ = false;
  bool exceeded_ = false, lingers_ = false, spares_reserve_ = false, respects_quotas_ = false;
};

}  // namespace troupe::tree
