/// Makes a recipe's call safe to retry. The typed SDK uses it for every method.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include <troupe/sdk/recipe.hpp>
#include <troupe/sdk/txn.hpp>

namespace troupe::sdk {

/// One call's entry in the retry store, for one run of its decision. It does nothing for a call
/// without a request id. The arguments must outlive it.
class call_record {
public:
  call_record(decision_tree& tree, std::string_view mount, const recipe_method& method,
              const recipe_call& call);

  /// Returns the first results if the call is a retry.
  /// @throws decision_refused with `key_reused` if the id belongs to another request, and with
  ///         `operation_timeout` if the first results are no longer kept, and with `no_auth` if
  ///         the caller has lost one of the grants that `remember` got. It also throws the
  ///         refusal that `remember_refusal` has stored.
  [[nodiscard]] std::optional<blob> recall();
  /// The grants that the first run of a recalled call has required.
  [[nodiscard]] const std::vector<required_grant>& recalled_grants() const noexcept {
    return recalled_grants_;
  }
  /// Stores the results with the decision. A long field that is a copy from one of `payloads` is
  /// stored as a reference to that znode. It calls `require_unspent`.
  void remember(const blob& results, std::span<const txn::payload> payloads = {},
                std::span<const required_grant> grants = {});

  /// For a run that has changed nothing. If the call `is_repeated`, this keeps its other attempts
  /// from changing anything, from feature level 9 on. They get `results`, if these are small and
  /// the method has `CallOptions`. Otherwise they run again, and find the call `is_spent`.
  void remember_no_effect(const blob& results = {}, std::span<const required_grant> grants = {});
  /// The same for a refusal. A refused decision stores nothing, so the recipe submits a second one,
  /// which calls `recall` and then this function. The call is refused once that has committed.
  void remember_refusal(const decision_refused& refusal);
  /// Whether a repeated call needs that second decision after this error.
  [[nodiscard]] static bool is_final(error_code error, const refusal_facts& about) noexcept;
  /// After `recall`: another attempt was answered without an effect, so this one may have none.
  [[nodiscard]] bool is_spent() const noexcept { return is_spent_; }
  /// @throws decision_refused with `key_reused` if the call `is_spent`.
  void require_unspent() const;

  /// The request id in the call's `CallOptions`, or zero.
  [[nodiscard]] std::uint64_t options_id() const noexcept { return options_id_; }
  /// Whether every member that may receive the retry has `level` or a higher one.
  [[nodiscard]] bool has_level(feature_level level) const { return tree_.has_level(level); }

private:
  [[nodiscard]] std::uint64_t fingerprint() const;
  [[nodiscard]] bool needs_no_effect_record() const;
  void add_no_effect_record(blob answer);
  /// Returns those of `grants` that a retry must have too.
  [[nodiscard]] std::span<const required_grant>
  grants_to_keep(std::span<const required_grant> grants) const;

  decision_tree& tree_;
  retry_access* const store_;  ///< Null on a tree for tests.
  const recipe_method& method_;
  const recipe_call& call_;
  std::optional<retry_key> key_;
  std::uint64_t options_id_ = 0;
  milliseconds wait_{0};  ///< How long the client may wait before it notices a lost answer.
  std::vector<required_grant> recalled_grants_;
  bool is_spent_ = false;
};

}  // namespace troupe::sdk
