#include "core/request_records.hpp"

#include <algorithm>
#include <array>

#include "core/party.hpp"

namespace locks {
namespace {

constexpr std::size_t claim_id_digits = 32;

/// Takes the place of the path in the key of a refusal.
constexpr std::string_view refusal_tag = "refused";
/// A refusal's record is the index of its kind in this array, and then its text.
constexpr std::array passing_kinds{refusal_kind::busy, refusal_kind::timed_out,
                                   refusal_kind::deadlock, refusal_kind::over_limit};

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

bool may_pass(const refusal& error) noexcept {
  return std::ranges::find(passing_kinds, error.kind) != passing_kinds.end();
}

void record_refusal(troupe::decision_tree& tree, troupe::session_id session, std::string_view own,
                    const refusal& error) {
  auto* const store = tree.retries();
  if (store == nullptr || !tree.is_open(session) || recorded_refusal(tree, session, own)) return;
  const auto index = std::ranges::find(passing_kinds, error.kind) - passing_kinds.begin();
  const auto text = static_cast<char>(index) + error.why;
  store->add({record_key(session, own, refusal_tag), 0, {}, troupe::blob{std::string_view{text}}});
}

std::optional<refusal> recorded_refusal(troupe::decision_tree& tree, troupe::session_id session,
                                        std::string_view own) {
  auto* const store = tree.retries();
  if (store == nullptr) return std::nullopt;
  try {
    const auto record = store->find(record_key(session, own, refusal_tag));
    if (!record) return std::nullopt;
    const auto text = record->reply.view();
    return refusal{passing_kinds.at(static_cast<std::uint8_t>(text.at(0))),
                   std::string{text.substr(1)}};
  } catch (const troupe::decision_refused&) {  // The store has evicted the record.
    return refusal{refusal_kind::busy, "this request was refused before; to try again, use a new "
                                       "request id or Idempotency-Key"};
  }
}

refusal nothing_to_take_back() {
  return {refusal_kind::busy, "the client has abandoned this request; to try again, use a new "
                              "request id"};
}

refusal released_request() {
  return {refusal_kind::not_held,
          "this request was handled before, and its lock or permits have since been released or "
          "taken away; to acquire again, use a new request id or Idempotency-Key"};
}

}  // namespace locks
