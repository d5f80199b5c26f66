#include "core/invariants.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>

namespace locks {
namespace {

bool is_in_sequence(const std::vector<claim>& queue) {
  return std::is_sorted(queue.begin(), queue.end(), [](const claim& left, const claim& right) {
    return left.parsed.sequence < right.parsed.sequence;
  });
}

bool has_overtaking_holder(const std::vector<claim>& queue) {
  const auto waiter =
      std::find_if(queue.begin(), queue.end(), [](const claim& each) { return !each.holds; });
  return std::any_of(waiter, queue.end(), [&](const claim& later) {
    return later.holds && later.parsed.sequence > waiter->parsed.sequence;
  });
}

/// A writer that also reads has a second claim, with the sequence number of its first.
bool are_compatible(const claim_name& first, const claim_name& later) {
  return later.kind == claim_kind::read &&
         (first.kind == claim_kind::read || first.sequence == later.sequence);
}

bool have_compatible_holders(const std::vector<claim>& queue) {
  return std::all_of(queue.begin() + 1, queue.end(), [&](const claim& later) {
    return !later.holds || are_compatible(queue.front().parsed, later.parsed);
  });
}

bool are_compatible(dialect how, const std::vector<holder>& holders) {
  const auto first = parse_claim(how, holders.front().name);
  return std::all_of(holders.begin() + 1, holders.end(), [&](const holder& later) {
    const auto parsed = parse_claim(how, later.name);
    return first && parsed && are_compatible(*first, *parsed);
  });
}

}  // namespace

void audit_queue(const std::vector<claim>& queue) {
  if (queue.empty()) return;
  TROUPE_AUDIT(is_in_sequence(queue), "a lock's queue is not in the order of its sequence numbers");
  TROUPE_AUDIT(queue.front().holds, "the first claim of a lock does not hold it");
  TROUPE_AUDIT(!has_overtaking_holder(queue), "a claim holds a lock ahead of an earlier waiter");
  TROUPE_AUDIT(have_compatible_holders(queue), "an exclusive claim shares its lock");
}

void audit_holders(dialect how, const std::vector<holder>& holders) {
  TROUPE_AUDIT(holders.empty() || are_compatible(how, holders),
               "an exclusive holder is reported together with another holder");
}

}  // namespace locks
