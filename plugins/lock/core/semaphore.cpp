#include "core/semaphore.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/expired_names.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "core/access.hpp"
#include "core/folders.hpp"
#include "core/request_records.hpp"
#include "core/token_floor.hpp"
#include "core/unused_containers.hpp"
#include "core/znode_creation.hpp"

namespace locks {

namespace {

constexpr const char* expired_sizes_suffix = "/.expired";

std::string lease_id(const mount_rules& rules, const permits_ask& ask, std::int32_t number) {
  // Where leases get sequence numbers, those of one request may share their id.
  const bool numbered = layout_of(rules.how, ask.path).sequential;
  return claim_id(ask.who, ask.request, numbered ? 0 : static_cast<std::uint32_t>(number));
}

/// A release records only one of the request's ids.
bool has_released_permits(troupe::decision_tree& tree, const mount_rules& rules,
                          const permits_ask& ask) {
  const auto ids = layout_of(rules.how, ask.path).sequential ? 1 : ask.count;
  for (std::int32_t i = 0; i < ids; ++i)
    if (was_released(tree, ask.who.session, lease_id(rules, ask, i), ask.path)) return true;
  return false;
}

/// Why the caller cannot set the number of permits.
std::optional<refusal> cannot_set(troupe::decision_tree& tree, const mount_rules& rules,
                                  const std::string& path, const troupe::identities& rights) {
  const auto node = tree.node(path);
  if (!node) return site_check{tree, rules, rights}.cannot_use(path);
  demand(tree, path, troupe::permission_write, rights);
  if (node->data.view().empty() || permits_of(tree, path) != 0) return std::nullopt;
  return refusal{
      refusal_kind::wrong_kind,
      troupe::formatted("the data of {} is not a number of permits: use another path", path)};
}

/// Why the caller cannot get permits there. Curator's folder for them comes and goes, so the list
/// of the semaphore's own node counts as well.
std::optional<refusal> cannot_take(site_check& sites, const std::string& path,
                                   const semaphore_layout& where) {
  if (auto wrong = sites.cannot_use(path)) return wrong;
  return where.leases == path ? std::nullopt : sites.cannot_use(where.leases);
}

void set_permits(troupe::decision_tree& tree, const std::string& path, std::int32_t permits) {
  tree.respect_quotas();
  // Not a container: the number must outlast the last holder.
  ensure_path(tree, path, troupe::node_kind::persistent);
  const auto error =
      tree.set_data(path, troupe::blob{std::to_string(permits)}, troupe::any_version);
  if (error != troupe::error_code::ok)
    throw troupe::decision_refused(
        error, troupe::formatted("{} cannot be written: {}; check the quotas on this path", path,
                                 to_string(error)));
}

/// Marks the semaphore and its parents, as far as this decision has created them.
void mark_implicit(troupe::decision_tree& tree, const mount_rules& rules, const std::string& path) {
  for (std::string_view at = path; is_below(rules, at); at = troupe::parent_path(at)) {
    const auto node = tree.node(at).value();
    if (node.stat.czxid != tree.next_zxid()) return;
    set_content(tree, std::string{at}, node.data.view());
  }
}

void keep_semaphore(troupe::decision_tree& tree, const std::string& path) {
  if (const auto node = tree.node(path); node && is_implicit(*node))
    set_content(tree, path, node->data.view());
}

struct remembered_size {
  std::int32_t number = 0;
  bool is_exact = false;
};
using expired_size = std::optional<remembered_size>;

expired_size find_expired_size(troupe::decision_tree& tree, const mount_rules& rules,
                               const std::string& path) {
  const auto record = tree.node(expired_sizes_path(rules));
  const auto found = troupe::expired_names::find_in(record ? record->data.view() : "", path);
  if (!found || !std::in_range<std::int32_t>(found->number)) return std::nullopt;
  return remembered_size{static_cast<std::int32_t>(found->number), found->is_exact};
}

/// The semaphore holds its size again. If a client deletes it later, any size is accepted.
void forget_size(troupe::decision_tree& tree, const mount_rules& rules, const std::string& path) {
  if (const auto size = find_expired_size(tree, rules, path); !size || !size->is_exact) return;
  troupe::expired_names names{tree.node(expired_sizes_path(rules)).value().data.view()};
  names.remove(path);
  set_content(tree, expired_sizes_path(rules), names.encode());
}

/// Returns the size that the semaphore had before it expired, if the call depends on that.
expired_size recall_size(troupe::decision_tree& tree, const mount_rules& rules,
                         const permits_ask& ask) {
  if (permits_of(tree, ask.path) != 0) return std::nullopt;
  auto size = find_expired_size(tree, rules, ask.path);
  if (!size || size->is_exact) return size;
  if (ask.permits != 0) return std::nullopt;
  // The lower bound says nothing about a semaphore that ZooKeeper clients have created.
  if (const auto node = tree.node(ask.path); node && !is_implicit(*node)) return std::nullopt;
  size->number = std::max(size->number, ask.count);
  return size;
}

/// A semaphore stays once a call has relied on its size. A lower bound is not stored, so that the
/// next call with a size can set the true one.
std::optional<refusal> store_size(troupe::decision_tree& tree, const mount_rules& rules,
                                  const permits_ask& ask, const expired_size& recalled) {
  if (recalled && !recalled->is_exact) {
    ensure_path(tree, ask.path, troupe::node_kind::persistent);
    mark_implicit(tree, rules, ask.path);
  } else if (permits_of(tree, ask.path) == 0) {
    if (auto wrong = cannot_set(tree, rules, ask.path, ask.rights)) return wrong;
    set_permits(tree, ask.path, recalled ? recalled->number : ask.permits);
    if (recalled) forget_size(tree, rules, ask.path);
    if (ask.permits != 0) mark_implicit(tree, rules, ask.path);
  } else if (ask.permits == 0) {
    keep_semaphore(tree, ask.path);
  }
  return std::nullopt;
}

/// The permits that count for this call.
answer_or_refusal<std::int32_t> agreed_permits(troupe::decision_tree& tree, const permits_ask& ask,
                                               const expired_size& recalled) {
  const auto has = recalled ? recalled->number : permits_of(tree, ask.path);
  if (has == 0 && ask.permits == 0)
    return refusal{refusal_kind::wrong_permits,
                   ask.path + " has no number of permits yet: pass permits in the call"};
  if (has != 0 && ask.permits != 0 && ask.permits != has)
    return refusal{refusal_kind::wrong_permits,
                   troupe::formatted("{} has {}{}, not {}: resize it, or pass 0 as permits",
                                     ask.path, has, has == 1 ? " permit" : " permits",
                                     ask.permits)};
  const auto permits = has == 0 ? ask.permits : has;
  if (ask.count > permits)
    return refusal{
        refusal_kind::over_limit,
        troupe::formatted(
            "the call requests {} permits of {}, more than the total of {}: request fewer",
            ask.count, ask.path, permits)};
  return permits;
}

struct leases {
  std::vector<std::string> taken;  ///< names, by anybody
  std::vector<std::string> own;    ///< paths of those of one request
  troupe::zxid token;              ///< of these
};

/// Foreign nodes are refused, or they are left out.
answer_or_refusal<leases> read_leases(troupe::decision_tree& tree, const mount_rules& rules,
                                      const permits_ask& ask, bool refuses_foreign) {
  leases all;
  const auto folder = layout_of(rules.how, ask.path).leases;
  std::vector<std::string> ids;
  for (std::int32_t i = 0; i < ask.count; ++i)
    ids.push_back(lease_id(rules, ask, i));
  for (const auto& name : tree.children(folder)) {
    const auto id = parse_lease(rules.how, name);
    if (!id && !refuses_foreign) continue;
    if (!id)
      return refusal{refusal_kind::foreign_node,
                     below(folder, name) +
                         " is not named like a semaphore's permit (option `dialect`): use another "
                         "path, or delete that znode if it is unused"};
    all.taken.push_back(name);
    if (std::find(ids.begin(), ids.end(), *id) == ids.end()) continue;
    const auto node = tree.node(below(folder, name));
    if (!node || node->stat.ephemeral_owner != ask.who.session) continue;
    all.own.push_back(below(folder, name));
    all.token = node->stat.czxid;
  }
  return all;
}

/// One access, however long the line is.
bool is_empty(troupe::tree_view& tree, const std::string& line) {
  const auto node = tree.node(line);
  return !node || node->stat.num_children == 0;
}

permits_taken take(troupe::decision_tree& tree, const mount_rules& rules, const permits_ask& ask,
                   std::int32_t permits) {
  const auto where = layout_of(rules.how, ask.path);
  const auto in_use = ensure_path(tree, where.leases, troupe::node_kind::container);
  TROUPE_CHECK(ask.count <= permits - in_use, "a grant exceeds the permits of a semaphore");
  permits_taken now{true, tree.next_zxid(), {}, {}, 0, {}, true};
  for (std::int32_t i = 0; i < ask.count; ++i)
    now.leases.push_back(
        make_claim(tree, below(where.leases, lease_prefix(rules.how, lease_id(rules, ask, i))),
                   where.sequential, ask.who.session, ask.data));
  return now;
}

}  // namespace

bool is_implicit(const troupe::tree_view::node_facts& node) {
  return node.kind == troupe::node_kind::persistent && node.stat.mzxid == node.stat.czxid &&
         node.stat.version == (node.data.view().empty() ? 1 : 2) && node.stat.aversion == 0;
}

std::string expired_sizes_path(const mount_rules& rules) {
  return rules.path + expired_sizes_suffix;
}

std::optional<refusal> check_not_reserved(const mount_rules& rules, std::string_view path) {
  if (!troupe::is_at_or_below(path.substr(rules.path.size()), expired_sizes_suffix))
    return std::nullopt;
  return refusal{refusal_kind::bad_path,
                 expired_sizes_path(rules) +
                     " is reserved for the sizes of expired semaphores: use another path"};
}

std::int32_t permits_of(troupe::decision_tree& tree, const std::string& path) {
  const auto node = tree.node(path);
  return node ? parse_permits(node->data.view()) : 0;
}

std::int32_t parse_permits(std::string_view text) {
  return std::max(troupe::parse_number<std::int32_t>(text).value_or(0), 0);
}

std::optional<refusal> check(const mount_rules& rules, const permits_ask& ask) {
  if (auto wrong = check_path(rules, ask.path)) return wrong;
  if (auto wrong = check_claimant(ask.who, ask.data)) return wrong;
  if (ask.request == 0)
    return refusal{refusal_kind::bad_request,
                   "a call that takes permits needs a request id: set call.requestId"};
  if (ask.count < 1 || ask.permits < 0)
    return refusal{refusal_kind::bad_request,
                   "count must be at least 1, and permits must not be negative"};
  if (ask.count > rules.max_permits || ask.permits > rules.max_permits)
    return refusal{
        refusal_kind::over_limit,
        troupe::formatted("a semaphore of this mount can have at most {} permits (max_permits)",
                          rules.max_permits)};
  return std::nullopt;
}

answer_or_refusal<permits_taken> acquire_permits(troupe::decision_tree& tree,
                                                 const mount_rules& rules, const permits_ask& ask) {
  if (!tree.is_open(ask.who.session))
    return refusal{refusal_kind::session_lost, "the caller's session has ended: open a new one"};
  if (auto earlier = recorded_refusal(tree, ask.who.session, claim_id(ask.who, ask.request)))
    return *std::move(earlier);
  auto all = read_leases(tree, rules, ask, true);
  if (all && !all.value().own.empty())
    return permits_taken{true, all.value().token, all.value().own, {}, 0, {}};
  if (has_released_permits(tree, rules, ask)) return released_request();
  const auto where = layout_of(rules.how, ask.path);
  const auto& line_path = where.queue;
  const auto line = claims::read(tree, rules.how, line_path, claim_kind::mutex);
  const auto* const own = line ? line.value().find(claim_id(ask.who, ask.request)) : nullptr;
  if (own == nullptr && ask.takes_back) return nothing_to_take_back();
  site_check sites{tree, rules, ask.rights, ask.path};
  if (own == nullptr)
    if (auto wrong = cannot_take(sites, ask.path, where)) return *std::move(wrong);
  if (!all && remove_unused_containers(tree, rules.how, where.leases))
    all = read_leases(tree, rules, ask, true);
  if (!all) return all.error();
  if (!line) return line.error();
  const auto recalled = recall_size(tree, rules, ask);
  const auto permits = agreed_permits(tree, ask, recalled);
  if (!permits) return permits.error();
  const bool first = own != nullptr ? own->holds : line.value().all().empty();
  const auto room = static_cast<std::int64_t>(permits.value()) -
                    static_cast<std::int64_t>(all.value().taken.size());
  const bool free = first && ask.count <= room;
  if (!free && !ask.wait && own == nullptr)
    return refusal{refusal_kind::busy,
                   troupe::formatted("too few permits of {} are free, or other calls wait for "
                                     "them; retry, or let the call wait",
                                     ask.path)};
  if (!free && own == nullptr)
    if (auto wrong = sites.cannot_use(line_path)) return *std::move(wrong);
  if (auto wrong = store_size(tree, rules, ask, recalled)) return *std::move(wrong);
  // A call that already waits is no new work, unless its one znode would become many.
  constexpr std::int32_t max_permits_above_quota = 8;
  if (own == nullptr || (free && ask.count > max_permits_above_quota)) tree.respect_quotas();
  if (free) {
    if (own != nullptr) remove(tree, below(line_path, own->name));
    return take(tree, rules, ask, permits.value());
  }
  if (own != nullptr)
    return permits_taken{
        false, {}, {}, below(line_path, own->name), permits.value(), all.value().taken};
  if (line.value().all().size() >= rules.max_claims)
    return refusal{
        refusal_kind::over_limit,
        troupe::formatted("too many calls wait for permits of {} (max_claims): retry later",
                          ask.path)};
  tree.let_linger();  // until others have given back
  ensure_path(tree, line_path, troupe::node_kind::container);
  const auto prefix = claim_prefix(rules.how, claim_kind::mutex, claim_id(ask.who, ask.request));
  return permits_taken{false,
                       {},
                       {},
                       make_claim(tree, below(line_path, prefix), true, ask.who.session, ask.data),
                       permits.value(),
                       all.value().taken};
}

answer_or_refusal<bool> release_permits(troupe::decision_tree& tree, const mount_rules& rules,
                                        const release_ask& ask) {
  if (auto wrong = check_below(rules, ask.path)) return *std::move(wrong);
  const auto where = layout_of(rules.how, ask.path);
  const auto& folder = where.leases;
  bool found = false;
  for (const auto& name : tree.children(folder)) {
    const auto id = parse_lease(rules.how, name);
    if (!id || !is_native(*id)) continue;
    const auto node = tree.node(below(folder, name));
    if (!node || node->stat.czxid != ask.token || node->stat.ephemeral_owner != ask.session)
      continue;
    remove(tree, below(folder, name));
    if (!std::exchange(found, true)) record_release(tree, ask.session, *id, ask.path);
  }
  if (found && ask.dropped && is_empty(tree, where.queue)) tree.let_linger();
  if (found) return true;
  const auto node = tree.node(folder);
  if (ask.token.value == 0 || (node && ask.token > node->stat.pzxid))
    return refusal{
        refusal_kind::not_held,
        troupe::formatted("no permits of {} are held with token {}: pass the token of the grant",
                          ask.path, ask.token.value)};
  return false;
}

answer_or_refusal<permits_taken> withdraw_permits(troupe::decision_tree& tree,
                                                  const mount_rules& rules, const permits_ask& ask,
                                                  bool even_if_held,
                                                  const std::vector<blocking>& only_if) {
  const auto all = read_leases(tree, rules, ask, false);
  if (!all) return all.error();
  if (!all.value().own.empty() && !even_if_held)
    return permits_taken{true, all.value().token, all.value().own, {}, 0, {}};
  for (const auto& path : all.value().own)
    remove(tree, path);
  if (!all.value().own.empty()) return permits_taken{};  // it left the line when it took them
  const auto line_path = layout_of(rules.how, ask.path).queue;
  const auto line = claims::among_others(tree, rules.how, line_path);
  const auto* const own = line.find(claim_id(ask.who, ask.request));
  if (own == nullptr) return permits_taken{};
  if (!all_so(tree, rules, only_if))
    return permits_taken{false, {}, {}, below(line_path, own->name), 0, {}};
  remove(tree, below(line_path, own->name));
  return permits_taken{};
}

std::optional<refusal> resize(troupe::decision_tree& tree, const mount_rules& rules,
                              const std::string& path, std::int32_t permits,
                              const troupe::identities& rights) {
  if (auto wrong = check_path(rules, path)) return wrong;
  if (permits < 1 || permits > rules.max_permits)
    return refusal{
        refusal_kind::over_limit,
        troupe::formatted("a semaphore of this mount must have 1 to {} permits (max_permits)",
                          rules.max_permits)};
  require_admin(tree, path, rights);
  if (auto wrong = cannot_set(tree, rules, path, rights)) return wrong;
  if (!tree.node(path)) tree.spare_reserve();  // Only a new semaphore is new work.
  set_permits(tree, path, permits);
  forget_size(tree, rules, path);
  return std::nullopt;
}

}  // namespace locks
