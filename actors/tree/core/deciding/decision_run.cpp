#include "actors/tree/core/deciding/decision_run.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>

#include "actors/tree/core/deciding/checks.hpp"
#include "actors/tree/core/deciding/mount_guards.hpp"
#include "actors/tree/core/state/access.hpp"

namespace troupe::tree {
namespace {

constexpr std::size_t sample_size = 8;

/// Returns up to `sample_size` children of `path`, sorted. The cost grows with the changes in
/// flight, but not with the number of children.
std::vector<std::string> sample_of_children(const state& committed, const overlay& pending,
                                            std::string_view path) {
  std::vector<std::string> names;
  const auto& nodes = committed.nodes();
  const node* const parent = committed.find(path);
  for (const node* child = parent ? nodes.first_child(*parent) : nullptr;
       child && names.size() < sample_size; child = nodes.next_sibling(*child))
    if (pending.exists(nodes.path_of(*child))) names.emplace_back(child->name());
  if (names.size() < sample_size) names = pending.children_of(path);  // the others are in flight
  names.resize(std::min(names.size(), sample_size));
  std::sort(names.begin(), names.end());
  return names;
}

}  // namespace

std::size_t bytes_of(const create_op& op) noexcept {
  return op.path.size() + op.data.size() + bytes_of(op.acl);
}

void decision_run::spend(std::size_t accesses) {
  accesses_ += accesses;
  if (accesses_ <= options_.decision_accesses) return;
  exceeded_ = true;
  throw decision_over_budget{
      formatted("the request needs more than {} accesses to the tree (option decision_accesses of "
                "tree.znode); split the request, or raise the option",
                options_.decision_accesses)};
}

void decision_run::spend_bytes(std::size_t bytes) {
  bytes_ += bytes;
  if (bytes_ <= most_bytes) return;
  exceeded_ = true;
  throw decision_over_budget{formatted(
      "the request writes more than {} bytes; split it into smaller requests", most_bytes)};
}

std::optional<tree_view::node_facts> decision_run::node(std::string_view path) {
  spend(1);
  return pending_.facts(path, finder_.find(path));
}

std::vector<std::string> decision_run::children(std::string_view path) {
  // Counted before they are gathered, so that the budget also bounds that.
  const auto parent = look(path);
  spend(1 + (parent.exists ? static_cast<std::size_t>(parent.num_children) : 0));
  return pending_.children_of(path);
}

std::vector<std::string> decision_run::sample_children(std::string_view path) {
  spend(1 + sample_size);
  return sample_of_children(committed_, pending_, path);
}

std::vector<std::string> decision_run::children_after(std::string_view path, std::string_view after,
                                                      std::size_t limit) {
  const auto* const parent = finder_.find(path);
  const auto children = static_cast<std::size_t>(pending_.look(path, parent).num_children);
  const auto count = std::min(limit, children);
  spend(1 + count);
  if (parent != nullptr) require_index(*parent);
  return pending_.children_after(path, parent, after, count);
}

/// Handlers already let `decision_over_budget` pass from any call, also those of released plugins.
void decision_run::require_index(const troupe::tree::node& parent) {
  auto wait = committed_.order().request(parent, sortable_names_);
  if (wait.expired() || services_ == nullptr) return;
  const auto* const patient = dynamic_cast<const postponable_decision*>(&services_->running);
  if (patient == nullptr) return;
  patient->postponed(std::move(wait));
  is_postponed_ = exceeded_ = true;
  throw decision_over_budget{"the request runs again when the tree has sorted a znode's children"};
}

acl decision_run::acl_of(std::string_view path) {
  spend(1);
  const auto view = look(path);
  return view.exists ? *view.acl : acl{};
}

bool decision_run::is_open(session_id session) {
  spend(1);
  return pending_.is_open(session);
}

bool decision_run::allows(std::string_view path, std::int32_t wanted, const identities& who) {
  spend(1);
  if (!caller_) caller_ = who;
  const auto view = look(path);
  return view.exists &&
         pending_.access().allows({who, wanted, path}, view.acl, pending_.permissions());
}

bool decision_run::allows_object(std::string_view object, std::string_view node,
                                 std::int32_t wanted, const identities& who) {
  if (!caller_) caller_ = who;
  if (wanted == grant_admin && !object.empty()) asks_for_admin_ = true;
  const auto& access = pending_.access();
  if (node.empty()) return object.empty() || access.allows({who, wanted, object});
  // A list filters its entries by their ACLs alone, which copies nothing.
  constexpr std::size_t acl_checks_per_access = 8;
  if (!object.empty() || acl_checks_++ % acl_checks_per_access == 0) spend(1);
  const auto view = look(node);
  if (!view.exists) return false;
  return object.empty() ? access.passes_acl(*view.acl, wanted, who, pending_.permissions())
                        : access.allows({who, wanted, object}, view.acl, pending_.permissions());
}

template <class Op>
error_code decision_run::draft(Op& op, session_id owner) {
  spend(1);
  check_context in{committed_, options_, pending_, owner, server_itself()};
  in.is_decision = true;
  return check_and_draft(in, op, into_);
}

decision_tree::created decision_run::create(create_op op, session_id owner) {
  spend_bytes(bytes_of(op));
  // The open ACL would open a part of a closed object. Without an ACL, a znode gets its parent's.
  if (op.acl.size() == 1 && allowed_to_anyone(op.acl) == permission_all) op.acl.clear();
  const auto error = draft(op, owner);
  if (error != error_code::ok) return {error, {}};
  return {error, std::get<change::create_node>(into_.back()).path};
}

error_code decision_run::remove(std::string_view path, std::int32_t version) {
  delete_op op{std::string{path}, version};
  spend_bytes(path.size());
  return draft(op, {});
}

error_code decision_run::set_data(std::string_view path, blob data, std::int32_t version) {
  spend_bytes(path.size() + data.size());
  set_data_op op{std::string{path}, std::move(data), version};
  return draft(op, {});
}

bool decision_run::fits_quotas(std::string_view path, std::size_t bytes) const {
  if (committed_.quotas().empty()) return true;
  bool fits = true;
  pending_.for_each_quota(path, {}, [&](const quota_table::entry& quota, bool is_checked) {
    if (!quota.limits.is_enforced(options_.enforce_quota)) return;
    quota_usage more{1, static_cast<std::int64_t>(bytes)};
    if (!quota.limits.is_plain()) more.bytes += state::node_bytes + std::ssize(path);
    for (const auto& sum : pending_.growth().by_quota)
      if (sum.quota->shared == quota.shared) more += sum.more;
    // A quota that stays exceeded has no room, even if the draft frees some of it.
    constexpr quota_usage nothing_free{INT64_MIN, INT64_MIN};
    fits = fits && !(is_checked && find_quota_excess(quota, more, nothing_free));
  });
  return fits;
}

quota_capacity decision_run::quota_at(std::string_view path) {
  quota_capacity found;
  if (committed_.quotas().empty()) return found;
  double max_share = 0;
  pending_.for_each_quota(path, {}, [&](const quota_table::entry& quota, bool is_checked) {
    if (!quota.limits.is_enforced(options_.enforce_quota)) return;
    const auto lowers = [&](std::optional<std::int64_t>& lowest, std::int64_t limit,
                            std::int64_t used) {
      if (!is_checked || limit < 0) return false;
      const auto share = static_cast<double>(used + 1) / (static_cast<double>(limit) + 1);
      if (share > max_share) found.fullest = quota.description();
      max_share = std::max(max_share, share);
      lowest = std::min(limit, lowest.value_or(limit));
      return lowest == limit;
    };
    if (lowers(found.bytes, quota.limits.bytes_hard, quota.shared->usage.bytes))
      found.counts_overhead = !quota.limits.is_plain();
    lowers(found.znodes, quota.limits.count_hard, quota.shared->usage.count);
  });
  return found;
}

bool decision_run::has_room(std::string_view path, std::size_t bytes) {
  if (!fits_quotas(path, bytes)) return false;
  auto growth = pending_.growth();
  growth.add(committed_.mounts().find(path), static_cast<std::int64_t>(bytes));
  return !services_ || !services_->budget.check(growth, size_budget::writer::client);
}

void decision_run::send(const recipe_message& message) {
  const auto* const receiver = services_ ? services_->receivers.at(message.mount) : nullptr;
  if (receiver == nullptr || !receiver->receive(*this, message)) decision_tree::send(message);
}

}  // namespace troupe::tree
