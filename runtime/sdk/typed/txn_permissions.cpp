// The permission checks of a handler, and the default for a handler that makes none.
#include <algorithm>
#include <utility>

#include <nlohmann/json.hpp>

#include <troupe/base/delegation.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/txn.hpp>

#include "runtime/sdk/typed/private_znodes.hpp"

namespace troupe::sdk {

std::string_view txn::nearest_existing(std::string_view path) {
  while (path != "/" && !tree_.node(path))
    path = parent_path(path);
  return path;
}

bool txn::allows(const znode& node, permission wanted, const identities& who) {
  if (who == caller_) is_unchecked_ = false;
  if (tree_.allows(node.path(), wanted, who)) return true;
  const auto ancestor = nearest_existing(node.path());
  return ancestor != node.path() && tree_.allows_object(node.path(), ancestor, wanted, who);
}

bool txn::acl_allows(const znode& node, permission wanted, const identities& who) {
  if (tree_.allows_object({}, node.path(), wanted, who)) return true;
  const auto ancestor = nearest_existing(node.path());
  return ancestor != node.path() && tree_.allows_object({}, ancestor, wanted, who);
}

/// An empty `acl_node` asks only for the grant.
void txn::require_object(const znode& object, std::string_view acl_node, std::int32_t wanted) {
  is_unchecked_ = false;
  if (!tree_.allows_object(object.path(), acl_node, wanted, caller_))
    tree_.require(object.path(), acl_node.empty() ? "" : nearest_existing(acl_node), wanted,
                  caller_);
  const bool is_implied = !grants_.empty() && grants_.back().wanted == wanted &&
                          is_at_or_below(object.path(), grants_.back().path);
  if (!is_implied) grants_.push_back({object.path(), wanted});
}

void txn::require(const znode& node, permission wanted) {
  require_object(node, node.path(), wanted);
}

void txn::require_at_parent(const znode& node, permission wanted) {
  require_object(node, parent_path(node.path()), wanted);
}

void txn::require_grant(const znode& node, std::int32_t wanted) {
  require_object(node, {}, wanted);
}

// ---------------------------------------------------------------- stored callers

/// The text is a JSON array of pairs: `[["token","3f9a1c0b7d2e4a68"],["user","ann"]]`.
std::string txn::stored_caller() const {
  auto pairs = nlohmann::json::array();
  if (caller_) {
    for (const auto& [scheme, id] : *caller_)
      if (scheme != delegate_scheme) pairs.push_back(nlohmann::json::array({scheme, id}));
  }
  return pairs.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

identities txn::acting_caller(std::string_view stored) const {
  const auto is_identity = [](const nlohmann::json& pair) {
    return pair.is_array() && pair.size() == 2 && pair[0].is_string() && pair[1].is_string();
  };
  const auto pairs = nlohmann::json::parse(stored, nullptr, false);
  if (!pairs.is_array() || !std::all_of(pairs.begin(), pairs.end(), is_identity)) {
    refuse(error_code::marshalling_error,
           formatted("a stored caller of {} is corrupt; delete the record that has it",
                     mount_.path()));
  }
  std::vector<identity> subjects;
  for (const auto& pair : pairs)
    subjects.push_back({pair[0].get<std::string>(), pair[1].get<std::string>()});
  auto acting = acting_identities(policy(), subjects);
  if (policy().is_revoked(acting)) {
    refuse(error_code::no_auth, formatted("the login of the caller that {} has stored is revoked; "
                                          "repeat its call with a valid login",
                                          mount_.path()));
  }
  return acting;
}

// ---------------------------------------------------------------- lists

/// Asks the policy directly: that costs no access, and the mode `audit-only` logs no hidden name.
bool txn::may_list(const znode& parent, const znode& node) {
  is_unchecked_ = false;
  if (!policy().grants(caller_, permission_read, node.path()) ||
      !acl_allows(node, permission_read, caller_))
    return false;
  if (!listed_parent_ || listed_parent_->first != parent.path())
    listed_parent_.emplace(parent.path(), acl_allows(parent, permission_read, caller_));
  return listed_parent_->second || !acl_allows(node, permission_read, nullptr);
}

void txn::require_list(const znode& parent, std::string_view after) {
  is_unchecked_ = false;
  if (!after.empty()) return;
  if (policy().mode() == access_mode::off ||
      !policy().has_grant_below(caller_, permission_read, parent.path()) ||
      !acl_allows(parent, permission_read, caller_))
    require(parent, permission_read);
}

txn::name_page txn::readable_page(const znode& parent, std::size_t limit, std::string_view after) {
  is_unchecked_ = false;
  for (std::string last{after};;) {
    auto names = children(parent, std::max(limit, limit + 1), last);
    const bool has_more = limit > 0 && names.size() > limit;
    names.resize(std::min(names.size(), limit));
    if (has_more) last = names.back();
    std::erase_if(names, [&](const std::string& name) {
      return name.size() > znode::max_name_bytes || name == private_znodes::root_name ||
             !may_list(parent, parent / name);
    });
    if (names.empty() && has_more) continue;
    if (names.empty()) require_list(parent, after);
    // The cursor is a listed name, so that it reveals no other one.
    auto next = has_more ? names.back() : std::string{};
    return {std::move(names), std::move(next)};
  }
}

// ---------------------------------------------------------------- the default

void txn::note_use(std::string_view path, permission how) {
  if (!is_unchecked_) [[likely]]
    return;
  // No path tells which object a private znode belongs to.
  if (is_at_or_below(path, private_root(false).path())) path = mount_.path();
  if (used_root_.empty()) used_root_ = path;
  while (!is_at_or_below(path, used_root_))
    used_root_.resize(parent_path(used_root_).size());
  used_permissions_ |= how;
}

void txn::require_for_uses() {
  const znode root{used_root_};
  const auto acl_node = policy().mode() == access_mode::on ? root.path() : "";
  if ((used_permissions_ & permission_read) != 0) require_object(root, acl_node, grant_read);
  if ((used_permissions_ & permission_write) != 0) require_object(root, acl_node, grant_write);
}

void txn::run_for_caller(const std::function<void()>& handler, bool writes) {
  is_unchecked_ = policy().mode() != access_mode::off;
  try {
    handler();
  } catch (const decision_refused&) {
    // A refusal can tell as much about the znodes as a result.
    if (is_unchecked_ && !used_root_.empty()) require_for_uses();
    throw;
  }
  if (!is_unchecked_) return;
  if (writes) used_permissions_ |= permission_write;
  if (used_permissions_ == 0) used_permissions_ = permission_read;
  if (used_root_.empty()) used_root_ = mount_.path();
  require_for_uses();
}

}  // namespace troupe::sdk
