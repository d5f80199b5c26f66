#include "actors/tree/core/deciding/pending_retries.hpp"

#include <algorithm>

#include <troupe/base/decision.hpp>

namespace troupe::tree {
namespace {

/// The HTTP gateway abandons a call ten seconds after its wait has ended.
constexpr milliseconds forwarding_window{15'000};
/// The formats store a lifetime in 32 bits.
constexpr milliseconds max_retry_lifetime{0xffff'ffff};

}  // namespace

std::optional<retry_record> pending_retries::find(const retry_key& key) {
  if (const auto found = index_.find(request_of(key)); found != index_.end()) return *found->second;
  if (const auto* const found = committed_.retries().find(key)) return found->record;
  if (committed_.retries().was_evicted_without_effect(key))
    return retry_record{.key = key, .has_effect = false, .is_evicted = true};
  if (!committed_.retries().was_evicted(key)) return std::nullopt;
  throw decision_refused{error_code::operation_timeout,
                         "this request, or one with the same idempotency key, has already taken "
                         "effect, but its results are no longer stored; do not repeat it",
                         {.result_gone = true}};
}

void pending_retries::add(retry_record record) {
  const auto scope = record.key.scope;
  record.lifetime += scope == retry_scope::member ? forwarding_window : options_.retry_window;
  // A client may be disconnected for its whole session timeout before it retries.
  const auto* const session = committed_.sessions().find({record.key.account});
  if (scope == retry_scope::session && session != nullptr) record.lifetime += session->timeout;
  record.lifetime = std::clamp(record.lifetime, milliseconds{0}, max_retry_lifetime);
  draft_ = std::make_shared<const retry_record>(std::move(record));
}

void pending_retries::proposed(const txn& decided) {
  const auto* const answer =
      decided.changes.empty() ? nullptr : std::get_if<change::answered>(&decided.changes.back());
  if (answer == nullptr || !answer->retry) return;
  index_[request_of(answer->retry->key)] = answer->retry.get();
  in_flight_.emplace_back(decided.zxid, answer->retry);
}

void pending_retries::applied(zxid at) {
  for (; !in_flight_.empty() && in_flight_.front().first <= at; in_flight_.pop_front())
    index_.erase(request_of(in_flight_.front().second->key));
}

void pending_retries::clear() {
  draft_.reset();
  in_flight_.clear();
  index_.clear();
}

}  // namespace troupe::tree
