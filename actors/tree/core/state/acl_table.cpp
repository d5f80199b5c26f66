#include "actors/tree/core/state/acl_table.hpp"

#include <string_view>

#include <troupe/base/check.hpp>

#include "actors/tree/core/state/access.hpp"
#include "actors/tree/core/state/fast_hash.hpp"

namespace troupe::tree {
namespace {

std::uint64_t mix(std::uint64_t seed, std::string_view text) noexcept {
  return fast_hash(text, seed);
}

}  // namespace

std::uint64_t memory_of(const acl& list) noexcept {
  constexpr std::size_t table_entry_bytes = 160;
  return table_entry_bytes + bytes_of(list) + list.size() * sizeof(acl::value_type);
}

std::uint64_t hash_of(const acl& list) noexcept {
  std::uint64_t hash = list.size();
  for (const auto& entry : list) {
    // The bits go in first: two strings hashed in turn cannot be confused with other splits.
    hash = hash * 31 + static_cast<std::uint32_t>(entry.permissions);
    hash = mix(mix(hash, entry.who.scheme), entry.who.id);
  }
  return hash;
}

std::uint32_t acl_table::acquire(const acl& list) {
  const acl_pointer probe{acl_pointer{}, &list};
  if (const auto found = by_content_.find(probe); found != by_content_.end()) {
    ++by_number_.find(found->second)->second.users;
    return found->second;
  }
  do
    ++next_;
  while (by_number_.contains(next_));
  bytes_ += memory_of(list);
  auto kept = std::make_shared<const acl>(list);
  const auto anyone_may =
      is_enforced_ || is_policy_acl(list) ? allowed_to_anyone(list) : permission_all;
  by_number_.emplace(next_, entry{kept, hash_of(list), 1, anyone_may});
  by_content_.emplace(std::move(kept), next_);
  return next_;
}

acl_pointer acl_table::shared(const acl& list) const {
  const auto found = by_content_.find(acl_pointer{acl_pointer{}, &list});
  return found == by_content_.end() ? std::make_shared<const acl>(list) : found->first;
}

void acl_table::release(std::uint32_t number) {
  const auto found = by_number_.find(number);
  TROUPE_CHECK(found != by_number_.end(), "the ACL of every znode is in the ACL table");
  if (--found->second.users != 0) return;
  bytes_ -= memory_of(*found->second.list);
  by_content_.erase(found->second.list);
  by_number_.erase(found);
}

std::uint64_t acl_table::bytes_to_add(const acl& list) const {
  return by_content_.contains(acl_pointer{acl_pointer{}, &list}) ? 0 : memory_of(list);
}

void acl_table::stop_enforcing() {
  is_enforced_ = false;
  for (auto& [number, stored] : by_number_)
    if (!is_policy_acl(*stored.list)) stored.anyone_may = permission_all;
}

void acl_table::clear() {
  bytes_ = 0;
  by_content_.clear();
  by_number_.clear();
}

}  // namespace troupe::tree
