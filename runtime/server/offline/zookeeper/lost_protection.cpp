#include "runtime/server/offline/zookeeper/lost_protection.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "actors/learner/readers/znodes.hpp"
#include "runtime/server/offline/zookeeper/byte_source.hpp"

namespace troupe::offline::zookeeper {
namespace {

constexpr std::size_t max_listed_subtrees = 20;

constexpr std::array<std::pair<std::int32_t, std::string_view>, 5> permission_words{
    {{permission_read, "read"},
     {permission_write, "write"},
     {permission_create, "create"},
     {permission_delete, "delete"},
     {permission_admin, "admin"}}};

/// A number of znodes, with the path of the first.
struct znode_tally {
  std::string first;
  std::uint64_t count = 0;

  void add(std::string_view path) {
    if (count++ == 0) first = path;
  }
  [[nodiscard]] std::string as_subtree() const {
    if (count == 1) return first;
    return formatted("{} and {}{} below it", first, count - 1, count == 2 ? " znode" : " znodes");
  }
  [[nodiscard]] std::string as_example() const {
    return count == 1 ? first : formatted("{} and {} more", first, count - 1);
  }
};

struct open_subtree {
  znode_tally znodes;
  std::int32_t permissions = 0;  ///< All that at least one of the znodes opens.

  [[nodiscard]] std::string text() const {
    std::vector<std::string_view> words;
    for (const auto& [bit, word] : permission_words)
      if ((permissions & bit) != 0) words.emplace_back(word);
    return formatted("{}: {} for every client", znodes.as_subtree(), joined(words, ", "));
  }
};

/// The permissions that the ACL gives to every client, but the grants do not.
std::int32_t opened_permissions(const acl& list, std::string_view path,
                                const caller_grants& anonymous) {
  auto opened = tree::allowed_to_anyone(list) & permission_all;
  for (const auto& [bit, word] : permission_words)
    if ((opened & bit) != 0 && anonymous.allow(bit, path)) opened &= ~bit;
  return opened;
}

bool is_troupe_user_entry(const acl_entry& entry) { return entry.who.scheme == user_scheme; }

bool names_zookeeper_client(const acl_entry& entry) {
  return entry.permissions != 0 && entry.who.scheme != "world" && !is_troupe_user_entry(entry);
}

bool is_hard_quota(const tree::state& state, std::string_view path, const tree::node& node) {
  const auto place = tree::quota_place_of(path);
  if (!place || place->kind != tree::quota_node::limits) return false;
  const auto limits = tree::parse_quota_limits(state.nodes().data(node));
  return limits.count_hard >= 0 || limits.bytes_hard >= 0;
}

}  // namespace

std::vector<std::string> opened_without_grants(const tree::state& state) {
  TROUPE_CHECK(state.access().mode() == access_mode::on, "only the mode `on` enforces grants");
  const auto anonymous = state.access().policy().grants_of(nullptr);
  std::vector<open_subtree> subtrees;
  znode_tally unlisted, named;
  node_walk walk{state.nodes()};
  while (const auto* const node = walk.next()) {
    const auto& list = *state.acl_of(*node).list;
    const auto path = walk.path();
    if (std::ranges::any_of(list, names_zookeeper_client)) named.add(path);
    const auto opened = opened_permissions(list, path, anonymous);
    if (opened == 0) continue;
    // The root stands alone, because it is nearly always open, and would hide all other names.
    if (subtrees.empty() || subtrees.back().znodes.first == "/" ||
        !is_at_or_below(path, subtrees.back().znodes.first)) {
      if (subtrees.size() == max_listed_subtrees) {
        unlisted.add(path);
        continue;
      }
      subtrees.emplace_back();
    }
    subtrees.back().znodes.add(path);
    subtrees.back().permissions |= opened;
  }
  std::vector<std::string> lines(subtrees.size());
  std::ranges::transform(subtrees, lines.begin(), &open_subtree::text);
  std::ranges::sort(lines);
  if (unlisted.count > 0) lines.push_back(unlisted.as_example() + ": also open to every client");
  if (named.count > 0)
    lines.push_back(named.as_example() + ": the clients that the ACL names need no grant");
  return lines;
}

std::vector<std::string> unsupported_protection(const tree::state& state) {
  znode_tally with_users, quotas;
  bool has_recipe_data = false;
  node_walk walk{state.nodes()};
  while (const auto* const node = walk.next()) {
    const auto path = walk.path();
    if (std::ranges::any_of(*state.acl_of(*node).list, is_troupe_user_entry)) with_users.add(path);
    if (is_hard_quota(state, path, *node)) quotas.add(tree::quota_place_of(path)->subject);
    // An unused recipe has only its mount, and empty znodes below it.
    if (path.starts_with("/troupe/") && parent_path(path) != "/troupe" &&
        !state.nodes().data(*node).empty())
      has_recipe_data = true;
  }
  std::vector<std::string> warnings;
  if (!state.access().policy().users().empty()) {
    warnings.push_back(formatted(
        "ZooKeeper knows neither Troupe's users nor their tokens; give those clients other logins. "
        "The hashes of the tokens stay below {}, where super users and skipACL can read them",
        access_path));
  }
  if (with_users.count > 0) {
    warnings.push_back(formatted("ACL entries with the scheme `user` match no client of ZooKeeper, "
                                 "in {}; replace them with `troupe setacl`, and export again",
                                 with_users.as_example()));
  }
  if (quotas.count > 0) {
    warnings.push_back(formatted("the tree has hard quotas, on {}; ZooKeeper enforces them only "
                                 "from 3.7 on, with enforceQuota=true",
                                 quotas.as_example()));
  }
  if (has_recipe_data) {
    warnings.emplace_back("ZooKeeper runs no recipe, so only ACLs protect the znodes below /troupe "
                          "and the subtrees that locks guard; check those ACLs");
  }
  return warnings;
}

}  // namespace troupe::offline::zookeeper
