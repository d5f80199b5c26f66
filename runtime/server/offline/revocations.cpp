#include "runtime/server/offline/revocations.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include "actors/tree/core/policy/records.hpp"

namespace troupe::offline {
namespace {

std::vector<const tree::node*> user_znodes(const tree::state& state, const tree::node& parent) {
  std::vector<const tree::node*> users;
  const auto& nodes = state.nodes();
  for (const tree::node* next = nodes.next_in_preorder(parent, &parent); next != nullptr;
       next = nodes.next_in_preorder(*next, &parent))
    if (nodes.child(parent, next->name()) == next) users.push_back(next);
  return users;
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

std::optional<replaced_tokens> replaced_tokens::read(const std::string& directory,
                                                     const storage::shared_keys& keys) {
  const auto history = stored_history::open(directory, keys);
  if (!history) return std::nullopt;
  const auto stored = stored_tree::load(*history);
  if (!stored) return std::nullopt;
  const auto& state = stored->state();
  const tree::node* const parent = state.find(tree::users_path);
  if (parent == nullptr) return std::nullopt;
  replaced_tokens found;
  found.users_czxid_ = parent->czxid;
  found.users_ctime_ms_ = parent->ctime_ms;
  found.last_ = stored->last();
  if (const tree::node* const listed = state.find(restores_path))
    found.restores_ = decode_restores(state.nodes().data(*listed));
  for (const auto* const user : user_znodes(state, *parent))
    found.by_user_.emplace(user->name(), tree::parse_user_record(state.nodes().data(*user)).tokens);
  return found;
}

bool replaced_tokens::contains(zxid change) const {
  return change.value <= last_.value && std::ranges::none_of(restores_, [&](const auto& listed) {
           return listed.has_lost(change);
         });
}

std::optional<kept_revocations> replaced_tokens::revoke_in(tree::state& restored,
                                                           wall_time time) const {
  const tree::node* const parent = restored.find(tree::users_path);
  if (parent == nullptr || parent->czxid != users_czxid_ || parent->ctime_ms != users_ctime_ms_)
    return std::nullopt;
  kept_revocations kept;
  for (const tree::node* znode : user_znodes(restored, *parent)) {
    if (!contains(znode->mzxid)) continue;
    const std::string name{znode->name()};
    auto user = tree::parse_user_record(restored.nodes().data(*znode));
    std::vector<access_token> survivors;
    if (const auto later = by_user_.find(name); later != by_user_.end())
      survivors = surviving_tokens(user.tokens, later->second);
    if (survivors == user.tokens) continue;
    kept.tokens += user.tokens.size() - survivors.size();
    if (survivors.empty()) kept.users_without_token.push_back(name);
    user.tokens = std::move(survivors);
    const change::set_data update{restored.nodes().path_of(*znode), blob{tree::to_record(user)},
                                  znode->version + 1};
    restored.apply(update, restored.applied(), time, znode);
  }
  std::ranges::sort(kept.users_without_token);
  return kept;
}

}  // namespace troupe::offline
