#include "runtime/server/offline/revocations.hpp"

#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "actors/tree/core/policy/records.hpp"

namespace troupe::offline {
namespace {

/// A copy of the znode of a user or a role, which outlasts changes of the tree.
struct access_record {
  std::string name, path, text;
  zxid mzxid;
};

std::vector<access_record> access_records(const tree::state& state, std::string_view parent_znode) {
  std::vector<access_record> records;
  const tree::node* const parent = state.find(parent_znode);
  if (parent == nullptr) return records;
  const auto& nodes = state.nodes();
  for (const tree::node* child = nodes.first_child(*parent); child != nullptr;
       child = nodes.next_sibling(*child))
    records.push_back({std::string{child->name()}, nodes.path_of(*child),
                       std::string{nodes.data(*child)}, child->mzxid});
  return records;
}

void rewrite_access_record(tree::state& state, const access_record& record, const std::string& text,
                           wall_time time) {
  const tree::node* znode = state.find(record.path);
  const change::set_data update{record.path, blob{text}, znode->version + 1};
  state.apply(update, state.applied(), time, znode);
}

void delete_access_record(tree::state& state, const access_record& record) {
  tree::acl_pointer unused;
  state.apply(change::delete_node{record.path}, state.applied(), unused);
}

/// Erases the elements that `later` lacks, and returns their number.
template <class T>
std::size_t erase_removed(std::vector<T>& restored, const std::vector<T>& later) {
  return std::erase_if(restored,
                       [&](const T& element) { return !std::ranges::contains(later, element); });
}

/// Limits each grant to what `later` still allows at its path. Returns the number of changed ones.
std::size_t reduce_grants(access_role& restored, const access_role& later) {
  std::size_t changed = 0;
  for (auto& grant : restored.grants) {
    std::int32_t allowed = 0;
    for (const auto& remaining : later.grants)
      if (remaining.path == grant.path || remaining.covers(grant.path))
        allowed |= remaining.permissions;
    if ((grant.permissions & ~allowed) != 0) ++changed;
    grant.permissions &= allowed;
  }
  std::erase_if(restored.grants, [](const access_grant& grant) { return grant.permissions == 0; });
  return changed;
}

/// Returns the later form of each token that still exists, because its life may have been cut.
std::vector<access_token> surviving_tokens(std::span<const access_token> restored,
                                           std::span<const access_token> later) {
  std::vector<access_token> survivors;
  const auto id_of = [](const access_token& token) { return token_id(token.hash); };
  for (const auto& token : restored)
    if (const auto found = std::ranges::find(later, id_of(token), id_of); found != later.end())
      survivors.push_back(*found);
  return survivors;
}

}  // namespace

std::optional<replaced_access> replaced_access::read(const std::string& directory,
                                                     const storage::shared_keys& keys) {
  const auto history = stored_history::open(directory, keys);
  if (!history) return std::nullopt;
  const auto stored = stored_tree::load(*history);
  if (!stored) return std::nullopt;
  const auto& state = stored->state();
  const tree::node* const parent = state.find(tree::users_path);
  if (parent == nullptr) return std::nullopt;
  replaced_access found;
  found.users_czxid_ = parent->czxid;
  found.users_ctime_ms_ = parent->ctime_ms;
  found.last_ = stored->last();
  if (const tree::node* const listed = state.find(restores_path))
    found.restores_ = decode_restores(state.nodes().data(*listed));
  for (const auto& record : access_records(state, tree::users_path))
    found.users_.emplace(record.name, tree::parse_user_record(record.text));
  for (const auto& record : access_records(state, tree::roles_path))
    found.roles_.emplace(record.name, tree::parse_role_record(record.text));
  return found;
}

bool replaced_access::contains(zxid change) const {
  return change.value <= last_.value && std::ranges::none_of(restores_, [&](const auto& listed) {
           return listed.has_lost(change);
         });
}

std::optional<kept_revocations> replaced_access::revoke_in(tree::state& restored,
                                                           wall_time time) const {
  const tree::node* const parent = restored.find(tree::users_path);
  if (parent == nullptr || parent->czxid != users_czxid_ || parent->ctime_ms != users_ctime_ms_)
    return std::nullopt;
  kept_revocations kept;
  revoke_from_users(restored, time, kept);
  revoke_from_roles(restored, time, kept);
  std::ranges::sort(kept.users_without_token);
  return kept;
}

void replaced_access::revoke_from_users(tree::state& restored, wall_time time,
                                        kept_revocations& kept) const {
  for (const auto& record : access_records(restored, tree::users_path)) {
    if (!contains(record.mzxid)) continue;
    const auto saved = tree::parse_user_record(record.text);
    const auto later = users_.find(record.name);
    if (later == users_.end()) {
      ++kept.users;
      kept.tokens += saved.tokens.size();
      delete_access_record(restored, record);
      continue;
    }
    auto user = saved;
    user.tokens = surviving_tokens(saved.tokens, later->second.tokens);
    kept.tokens += saved.tokens.size() - user.tokens.size();
    kept.grants += erase_removed(user.roles, later->second.roles);
    kept.grants += erase_removed(user.identities, later->second.identities);
    if (user.tokens.empty() && !saved.tokens.empty())
      kept.users_without_token.push_back(record.name);
    if (user != saved) rewrite_access_record(restored, record, tree::to_record(user), time);
  }
}

void replaced_access::revoke_from_roles(tree::state& restored, wall_time time,
                                        kept_revocations& kept) const {
  std::set<std::string> assigned;
  for (const auto& record : access_records(restored, tree::users_path)) {
    const auto user = tree::parse_user_record(record.text);
    assigned.insert(user.roles.begin(), user.roles.end());
  }
  const access_role no_grants;
  for (const auto& record : access_records(restored, tree::roles_path)) {
    if (!contains(record.mzxid)) continue;
    auto role = tree::parse_role_record(record.text);
    const auto later = roles_.find(record.name);
    const auto changed = reduce_grants(role, later == roles_.end() ? no_grants : later->second);
    kept.grants += changed;
    if (later == roles_.end() && !assigned.contains(record.name))
      delete_access_record(restored, record);
    else if (changed > 0)
      rewrite_access_record(restored, record, tree::to_record(role), time);
  }
}

}  // namespace troupe::offline
