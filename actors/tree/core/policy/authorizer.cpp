#include "actors/tree/core/policy/authorizer.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "actors/tree/core/policy/records.hpp"

namespace troupe::tree {
namespace {

constexpr unsigned cache_bits = 12;
/// A fork lives for one round trip of the log.
constexpr std::size_t fork_cache_size = 16;
constexpr std::size_t max_seen_findings = 4096, max_fresh_findings = 64;
constexpr std::size_t max_finding_path_bytes = 512;

/// Fibonacci hashing.
std::size_t cache_hash(const identities& caller) noexcept {
  const auto address = static_cast<std::uint64_t>(reinterpret_cast<std::uintptr_t>(caller.get()));
  return address * 0x9e37'79b9'7f4a'7c15 >> (64 - cache_bits);
}

}  // namespace

bool authorizer::passes_grants(const access_request& request) const {
  auto& cached = cache_[cache_hash(request.caller) & cache_mask_];
  if (cached.generation == generation_ && cached.caller == request.caller) {
    const auto* const last = cached.last_used;
    if (last != nullptr ? last->gives(request.wanted) && last->covers(request.path)
                        : cached.grants.is_unrestricted)
      return true;
  }
  return search_grants(request, cached);
}

bool authorizer::search_grants(const access_request& request, cached_caller& cached) const {
  const auto& [caller, wanted, path, or_below] = request;
  if (cached.generation != generation_ || cached.caller != caller)
    cached = {caller, generation_, policy_->grants_of(caller)};
  if (cached.grants.allow(wanted, path, &cached.last_used)) return true;
  if (or_below != 0 &&
      (cached.grants.allow(or_below, path) || cached.grants.allow_below(or_below, path)))
    return true;
  if (mode_ == access_mode::on) return false;
  note_missing_grant(request);
  return true;
}

void authorizer::note_missing_grant(const access_request& request) const {
  auto& [seen, fresh] = *findings_;
  if (fresh.size() == max_fresh_findings) return;
  if (seen.size() == max_seen_findings) seen.clear();
  const auto [finding, is_new] = seen.insert(
      {policy_->describe(request.caller), grant_permissions_text(request.wanted & -request.wanted),
       std::string{utf8_prefix(request.path, max_finding_path_bytes)}});
  if (is_new) fresh.push_back(*finding);
}

bool authorizer::admits(root_requirement required, const acl& root,
                        const identities& caller) const {
  if (policy_->is_admin(caller)) return true;
  // The gateway's server may name administrators that this server does not.
  if (required == root_requirement::none) return mode_ != access_mode::on;
  // An empty list is open.
  return !policy_->requires_admin() && meets(required, enforces_acls_ ? root : acl{}, caller);
}

std::string authorizer::denial(const access_request& request) const {
  if (mode_ != access_mode::on) return {};
  return policy_->denial(request.caller, request.wanted, request.path);
}

authorizer authorizer::fork() const {
  authorizer forked;
  forked.mode_ = mode_;
  forked.enforces_acls_ = enforces_acls_;
  forked.policy_ = policy_;
  forked.cache_.resize(fork_cache_size);
  forked.cache_mask_ = fork_cache_size - 1;
  forked.findings_ = findings_;
  return forked;
}

void authorizer::set_record(std::string_view path, std::optional<std::string_view> data) {
  const std::string name{base_name(path)};
  if (path == access_path) {
    mode_ = data ? parse_mode_record(*data) : access_mode::off;
    edit().set_mode(mode_);
    if (mode_ == access_mode::off || !cache_.empty()) return;
    cache_.resize(std::size_t{1} << cache_bits);
    cache_mask_ = cache_.size() - 1;
  } else if (parent_path(path) == users_path) {
    edit().set_user(name, data ? std::make_shared<access_user>(parse_user_record(*data)) : nullptr);
  } else if (parent_path(path) == roles_path) {
    edit().set_role(name, data ? std::make_shared<access_role>(parse_role_record(*data)) : nullptr);
  }
}

void authorizer::clear_records() {
  edit().clear_records();
  mode_ = access_mode::off;
}

/// A replay of the log shares the policy with no gateway, and so copies nothing.
access_policy& authorizer::edit() {
  ++generation_;
  findings_->seen.clear();
  if (policy_.use_count() > 1) {
    policy_ = std::make_shared<access_policy>(*policy_);
    std::ranges::fill(cache_, cached_caller{});  // Frees the identities of the outdated entries.
  }
  // `use_count` is a relaxed load, so it does not order a gateway's last read before this edit.
  // Dropping a reference does. It acts as an acquire fence that ThreadSanitizer also understands.
  std::shared_ptr<access_policy>{policy_}.reset();
  return *policy_;
}

}  // namespace troupe::tree
