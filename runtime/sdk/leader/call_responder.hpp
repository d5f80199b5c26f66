/// Ends attempts with an answer or an error, and checks their grants.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/access_policy.hpp>

#include "runtime/sdk/leader/call_table.hpp"

namespace troupe::sdk::leader {

/// Owns the access policy. The functions of the same names in `recipe_actor` have the
/// descriptions. A function does nothing for an attempt that has ended.
class call_responder {
public:
  using sender = std::function<void(const role::recipe::caller&, role::recipe::answered&&)>;

  /// `quarantined` counts the refusals with that error.
  call_responder(call_table& calls, counter quarantined, sender send)
      : calls_(calls), quarantined_(std::move(quarantined)), send_(std::move(send)) {}

  void answer(std::uint64_t attempt, blob results, std::vector<std::uint64_t> capabilities = {});
  void refuse(std::uint64_t attempt, error_code error, std::string reason,
              refusal_facts about = {});
  /// Ends every attempt, and wakes no call.
  void refuse_all(error_code error, const std::string& reason);
  void audit_as(std::uint64_t attempt, std::string object, bool needs_admin = false);
  void note_effect(std::uint64_t attempt);
  /// `refuse` with this error takes its details from `about`, until `clear_failed_decision`.
  void note_failed_decision(error_code error, const refusal_facts& about) {
    failed_decision_.emplace(error, about);
  }
  void clear_failed_decision() noexcept { failed_decision_.reset(); }

  /// Both return whether the attempt is still open.
  bool require_grants(std::uint64_t attempt, std::vector<required_grant> grants);
  /// `may_commit`: a decision of the attempt is in progress, so a refusal leaves its outcome open.
  bool check_grants(std::uint64_t attempt, bool may_commit = false);

  [[nodiscard]] const access_policy& policy() const noexcept { return *policy_; }
  /// Returns the attempts that need `check_grants` now. An attempt without grants may be in a
  /// decision, whose outcome must stay its answer.
  [[nodiscard]] std::vector<std::uint64_t> set_policy(std::shared_ptr<const access_policy> policy);

private:
  void send_refusal(call_attempt& attempt, error_code error, std::string reason,
                    refusal_facts about);

  call_table& calls_;
  const counter quarantined_;
  const sender send_;
  std::shared_ptr<const access_policy> policy_ = access_policy::none();
  std::optional<std::pair<error_code, refusal_facts>> failed_decision_;
};

}  // namespace troupe::sdk::leader
