#include "core/release_records.hpp"

#include "core/party.hpp"

namespace locks {
namespace {

constexpr std::size_t claim_id_digits = 32;

/// The record of a request's shared claims has an empty path.
troupe::retry_key record_key(troupe::session_id session, std::string_view id,
                             std::string_view path) {
  return {troupe::retry_scope::session, session.value, stable_hash(std::string{id}.append(path))};
}

}  // namespace

void record_release(troupe::decision_tree& tree, troupe::session_id session, std::string_view id,
                    std::string_view path) {
  if (auto* const store = tree.retries(); store != nullptr && is_native(id))
    store->add({record_key(session, id, path), 0, {}, troupe::blob{std::string_view{}}});
}

bool was_released(troupe::decision_tree& tree, troupe::session_id session, std::string_view id,
                  std::string_view path) {
  auto* const store = tree.retries();
  try {
    return store != nullptr && store->find(record_key(session, id, path)).has_value();
  } catch (const troupe::decision_refused&) {
    return true;  // The store has evicted the record, but still knows that it existed.
  }
}

void record_shared_claims(troupe::decision_tree& tree, troupe::session_id session,
                          std::string_view own, const std::vector<std::string>& ids) {
  auto* const store = tree.retries();
  if (store == nullptr) return;
  std::string joined;
  for (const auto& id : ids)
    joined += id;
  store->add({record_key(session, own, {}), 0, {}, troupe::blob{std::string_view{joined}}});
}

std::vector<std::string> shared_claims(troupe::decision_tree& tree, troupe::session_id session,
                                       std::string_view own) {
  auto* const store = tree.retries();
  std::vector<std::string> ids;
  try {
    const auto record = store != nullptr ? store->find(record_key(session, own, {})) : std::nullopt;
    const auto joined = record ? record->reply.view() : std::string_view{};
    for (std::size_t at = 0; at < joined.size(); at += claim_id_digits)
      ids.emplace_back(joined.substr(at, claim_id_digits));
  } catch (const troupe::decision_refused&) {
    return {};  // The store has evicted the record.
  }
  return ids;
}

refusal released_request() {
  return {refusal_kind::not_held,
          "this request was handled before, and its lock or permits have since been released or "
          "taken away; to acquire again, use a new request id or Idempotency-Key"};
}

}  // namespace locks
