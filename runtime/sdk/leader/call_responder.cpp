#include "runtime/sdk/leader/call_responder.hpp"

#include <algorithm>

namespace troupe::sdk::leader {

void call_responder::answer(std::uint64_t attempt, blob results,
                            std::vector<std::uint64_t> capabilities) {
  auto* const open = calls_.find_attempt(attempt);
  if (open == nullptr) return;
  role::recipe::answered reply{
      open->caller_number, error_code::ok, {}, std::move(results), std::move(capabilities)};
  reply.about.object = std::move(open->object);
  reply.about.needs_admin = open->needs_admin;
  send_(open->from, std::move(reply));
  calls_.end_attempt(attempt);
}

void call_responder::refuse(std::uint64_t attempt, error_code error, std::string reason,
                            refusal_facts about) {
  if (error == error_code::quarantined) quarantined_.add();
  auto* const open = calls_.find_attempt(attempt);
  if (open == nullptr) return;
  if (failed_decision_ && failed_decision_->first == error && about.path.empty() &&
      about.limit == 0)
    about = failed_decision_->second;
  send_refusal(*open, error, std::move(reason), std::move(about));
  calls_.end_attempt(attempt);
}

void call_responder::refuse_all(error_code error, const std::string& reason) {
  for (auto& attempt : calls_.end_all())
    send_refusal(attempt, error, reason, {});
}

void call_responder::send_refusal(call_attempt& attempt, error_code error, std::string reason,
                                  refusal_facts about) {
  if (about.object.empty()) about.object = std::move(attempt.object);
  about.needs_admin = attempt.needs_admin;
  if (attempt.has_effect && may_precede_retry_lookup(error)) {
    error = error_code::operation_timeout;
    reason = "the call may have taken effect before it was ended: " + reason;
  }
  send_(attempt.from,
        {attempt.caller_number, error, std::move(reason), {}, {}, {}, std::move(about)});
}

void call_responder::audit_as(std::uint64_t attempt, std::string object, bool needs_admin) {
  auto* const open = calls_.find_attempt(attempt);
  if (open == nullptr) return;
  open->object = std::move(object);
  open->needs_admin = open->needs_admin || needs_admin;
}

void call_responder::note_effect(std::uint64_t attempt) {
  if (auto* const open = calls_.find_attempt(attempt)) open->has_effect = true;
}

bool call_responder::require_grants(std::uint64_t attempt, std::vector<required_grant> grants) {
  auto* const open = calls_.find_attempt(attempt);
  if (open == nullptr) return false;
  open->grants = std::move(grants);
  open->needs_admin = open->needs_admin || includes_admin(open->grants);
  if (open->object.empty() && !open->grants.empty()) open->object = open->grants.front().path;
  return check_grants(attempt);
}

bool call_responder::check_grants(std::uint64_t attempt, bool may_commit) {
  auto* const open = calls_.find_attempt(attempt);
  if (open == nullptr) return false;
  const auto& caller = open->call.who;
  const bool is_revoked = policy_->is_revoked(caller);
  const auto missing = std::ranges::find_if(open->grants, [&](const required_grant& grant) {
    return !policy_->grants(caller, grant.wanted, grant.path);
  });
  if (!is_revoked && missing == open->grants.end()) return true;
  open->has_effect = open->has_effect || may_commit;
  if (is_revoked) {
    refuse(attempt, error_code::no_auth,
           "the caller's token, user or certificate is no longer valid; log in with valid "
           "credentials");
  } else {
    refuse(attempt, error_code::no_auth, policy_->denial(caller, missing->wanted, missing->path),
           {.object = missing->path});
  }
  return false;
}

std::vector<std::uint64_t> call_responder::set_policy(std::shared_ptr<const access_policy> policy) {
  policy_ = std::move(policy);
  auto numbers = calls_.attempt_numbers();
  std::erase_if(numbers,
                [this](auto number) { return calls_.find_attempt(number)->grants.empty(); });
  return numbers;
}

}  // namespace troupe::sdk::leader
