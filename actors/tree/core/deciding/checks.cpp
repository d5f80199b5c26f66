#include "actors/tree/core/deciding/checks.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/membership.hpp>
#include <troupe/base/quarantine_path.hpp>
#include <troupe/base/restore_info.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "actors/tree/core/state/access.hpp"

namespace troupe::tree {
namespace {

constexpr std::int64_t max_ttl_ms = (std::int64_t{1} << 40) - 1;

error_code check_session(const check_context& in) {
  const bool fine = !in.session || in.pending.is_open(in.session);
  return fine ? error_code::ok : error_code::session_expired;
}

/// The grants at or below a znode that let a client try to create it without a grant for it. An
/// attempt that is bound to fail tells the client whether the ancestors of its znodes exist. A
/// missing ancestor may be shared with other users, so it must be empty, lasting and open.
std::int32_t grants_for_ancestor(const check_context& in, const create_op& op,
                                 std::string_view path, const node_view& parent, const acl& list) {
  if (in.pending.access().mode() == access_mode::off || op.sequential) return 0;
  if (!parent.exists || in.pending.exists(path)) return permission_all;
  const bool lasts = op.kind == node_kind::persistent || op.kind == node_kind::container;
  const bool is_open = (allowed_to_anyone(list) & permission_all) == permission_all;
  return lasts && is_open && op.data.size() == 0 ? permission_create : 0;
}

/// Returns why the caller may not make this change below /zookeeper, whatever the ACL says.
std::optional<std::string> system_denial(const check_context& in, mount_guard::write::kind what,
                                         std::string_view path) {
  const auto& policy = in.pending.access().policy();
  if (path == access_path && what == mount_guard::write::kind::create && in.who != policy_writer())
    return policy.denial(in.who, permission_create, path);
  if (in.who && std::ranges::count(*in.who, "super", &identity::scheme) != 0) return std::nullopt;
  if (path == quarantine_path || path == restores_path) return std::string{};
  if (!is_at_or_below(path, quota_root) || !policy.requires_admin() || policy.is_admin(in.who))
    return std::nullopt;
  return formatted(
      "{} is not an administrator, and only administrators change {}; log in as an administrator",
      policy.describe(in.who), quota_root);
}

void give_acl(const check_context& in, node_view& to, const acl& list) {
  to.give_acl(in.committed.shared(list));
  // The table holds a second reference to each list that it has.
  if (to.own_acl.use_count() == 1)
    in.pending.grow(static_cast<std::int64_t>(in.committed.acls().bytes_to_add(list)));
  in.pending.permissions().forget(*to.acl);
}

/// The recipes of ZooKeeper clients create their znodes with the open ACL, which would leave the
/// messages of a closed queue open to all clients.
bool takes_parent_acl(const check_context& in, std::string_view path, const acl& given,
                      const acl& parent) {
  const auto* const mount = in.committed.mounts().find(path);
  if (mount == nullptr || path == mount->path) return false;
  return in.who != server_itself() && given.size() == 1 &&
         allowed_to_anyone(given) == permission_all && given != parent;
}

/// The rough test of create and delete; what else is wrong with a path shows as a missing parent.
bool has_parent(std::string_view path) noexcept {
  return path.find('/') != std::string_view::npos && path.find('\0') == std::string_view::npos;
}

bool version_fits(std::int32_t wanted, std::int32_t actual) noexcept {
  return wanted == any_version || wanted == actual;
}

/// Versions wrap around, but never become the one that means "any".
std::int32_t next_version(std::int32_t version) noexcept {
  const auto next = static_cast<std::int32_t>(static_cast<std::uint32_t>(version) + 1U);
  return next == any_version ? 0 : next;
}

error_code check_create_mode(const check_context& in, const create_op& op) {
  if (op.kind == node_kind::ttl) {
    if (!in.options.extended_types) return error_code::unimplemented;
    if (op.ttl_ms < 1 || op.ttl_ms > max_ttl_ms) return error_code::bad_arguments;
  } else if (op.ttl_ms >= 0) {
    return error_code::bad_arguments;
  }
  if (const auto error = check_session(in); error != error_code::ok) return error;
  if (op.kind == node_kind::ephemeral && !in.session) return error_code::session_expired;
  return error_code::ok;
}

/// Guards take session zero for the server itself, but an HTTP client needs no session either.
session_id writer_of(const check_context& in) {
  constexpr session_id client_without_session{~std::uint64_t{0}};
  if (in.session || !in.who) return in.session;
  const bool has_address = std::ranges::count(*in.who, "ip", &identity::scheme) > 0;
  return has_address ? client_without_session : session_id{};
}

/// A client that created a recipe's private znode before the recipe did would choose its ACL.
bool may_write_private_znodes(const check_context& in, std::string_view path) {
  const auto* const mount = in.is_decision ? nullptr : in.committed.mounts().find(path);
  if (mount == nullptr || !private_znodes::contains(path) ||
      !is_at_or_below(path, private_znodes::root(mount->path)))
    return true;
  in.pending.note_admin_write();
  return may(in, {in.who, grant_admin, path}, {});
}

/// Guards are asked last, so that they see only what would happen.
error_code ask_guards(const check_context& in, mount_guard::write::kind what, std::string_view path,
                      std::string_view data = {}, const create_op* creation = nullptr,
                      bool compares_version = false) {
  if (path.starts_with("/zookeeper/")) [[unlikely]] {
    if (auto reason = system_denial(in, what, path)) {
      in.pending.denial() = *std::move(reason);
      return error_code::no_auth;
    }
  }
  if (!may_write_private_znodes(in, path)) return error_code::no_auth;
  if (!in.guards) [[likely]]
    return error_code::ok;
  return in.guards->ask({what, path, creation && creation->sequential,
                         creation ? creation->kind : node_kind::persistent, writer_of(in),
                         in.passed, in.who, data, compares_version});
}

bool enforces_quotas(const check_context& in) noexcept {
  return !in.committed.quotas().empty() && !in.ignores_quotas;
}

/// Patterns and groups count what a znode costs against the tree's limit, and not only its data.
quota_usage counted_by(const quota_table::entry& quota, std::string_view path, quota_usage more) {
  if (!quota.limits.is_plain()) more.bytes += more.count * (state::node_bytes + std::ssize(path));
  return more;
}

/// Znodes share their ACLs, so no quota counts them. Instead, a client adds a new list below a
/// pattern or group only while all lists take a small share of the tree's limit. Long lists are
/// refused first, so that they leave room for the usual ones. The last eighth is a reserve for
/// the teams whose own lists are few.
bool has_room_for_acl(const check_context& in, std::string_view path, std::string_view data,
                      const acl& list) {
  if (in.is_decision || !enforces_quotas(in) || in.options.max_bytes == 0) return true;
  const auto& acls = in.committed.acls();
  if (acls.bytes() <= in.options.max_bytes / 8) [[likely]]
    return true;
  constexpr std::uint64_t max_short_acl_bytes = 1024;
  const auto more = acls.bytes_to_add(list);
  if (more == 0 || (more <= max_short_acl_bytes && acls.bytes() <= in.options.max_bytes / 4))
    return true;
  const auto ceiling = in.options.max_bytes / 8 * 3;
  const auto share = (ceiling - std::min(ceiling, acls.bytes())) / 4;
  bool is_limited = false;
  in.pending.for_each_quota(path, data, [&](const quota_table::entry& quota, bool) {
    const auto held = static_cast<std::uint64_t>(quota.shared->acl_bytes) + more;
    is_limited = is_limited || (!quota.limits.is_plain() && quota.limits.is_hard() && held > share);
  });
  return !is_limited;
}

/// Judges a client's write that takes a quota `overshoot` znodes or bytes above its limit. Clients
/// report the end of a task in their inbox, and take a message with a small ephemeral znode.
error_code check_finishes_work(const check_context& in, std::string_view path, bool is_claim,
                               std::int64_t overshoot) {
  const auto part = in.committed.mounts().part_of(path);
  if (part && part.kind->finish_work) return error_code::ok;
  if (!is_claim || !part.in || !part.in->limits.bulk) return error_code::quota_exceeded;
  // Curator's claims can be anywhere, so only their sum can be bounded.
  constexpr std::int64_t max_claim_overshoot = 10'000;
  if (overshoot <= max_claim_overshoot) return error_code::ok;
  // kazoo claims QUEUE/entries/ID with QUEUE/taken/ID, and tries the next message after NONODE.
  const auto claims = parent_path(path);
  if (base_name(claims) != "taken") return error_code::quota_exceeded;
  const auto message = std::string{parent_path(claims)}.append("/entries/").append(base_name(path));
  return in.pending.exists(message) ? error_code::ok : error_code::no_node;
}

bool is_in_marking_mount(const check_context& in, std::string_view path) noexcept {
  const auto* const mount = in.committed.mounts().find(path);
  return mount != nullptr && mount->limits.marks_new_work;
}

/// Returns by how much the earlier writes of this transaction change the quota's usage.
quota_usage drafted_usage(const check_context& in, const quota_table::entry& quota) {
  for (const auto& sum : in.pending.growth().by_quota)
    if (sum.quota->shared == quota.shared) return sum.more;
  return {};
}

quota_usage only_growth(quota_usage change) {
  return {std::max<std::int64_t>(change.count, 0), std::max<std::int64_t>(change.bytes, 0)};
}

/// A recipe that does not mark its new work gets the error of a plain quota from the write itself,
/// and may go on. Parts, patterns and groups judge only the whole decision.
bool fits_plain_quota(const check_context& in, std::string_view path, std::string_view data,
                      quota_usage more) {
  bool fits = true;
  in.pending.for_each_quota(path, data, [&](const quota_table::entry& quota, bool is_checked) {
    if (!is_checked || !quota.limits.is_plain() || !quota.covers(path)) return;
    auto drafted = drafted_usage(in, quota);
    // The write passes if it adds nothing, or no more than the decision has freed.
    const auto free = only_growth(drafted);
    drafted += more;
    fits = fits && !find_quota_excess(quota, drafted, free);
  });
  return fits;
}

/// Hard limits refuse; soft ones only inform. The transactions in flight count, and so does the
/// growth of this one. As in ZooKeeper, a client's deletion makes no room within its own multi.
error_code check_quotas(const check_context& in, std::string_view path, std::string_view data,
                        quota_usage more, node_kind kind = node_kind::persistent) {
  if ((more.count <= 0 && more.bytes <= 0) || !enforces_quotas(in)) return error_code::ok;
  if (in.is_decision) {
    const bool fits = !in.options.enforce_quota || is_in_marking_mount(in, path) ||
                      fits_plain_quota(in, path, data, more);
    return fits ? error_code::ok : error_code::quota_exceeded;
  }
  std::int64_t overshoot = 0;
  quota_excess exceeded;
  in.pending.for_each_quota(path, data, [&](const quota_table::entry& quota, bool is_checked) {
    if (!is_checked || !quota.limits.is_enforced(in.options.enforce_quota)) return;
    const auto earlier = only_growth(drafted_usage(in, quota));
    auto total = counted_by(quota, path, more);
    total += earlier;
    const auto over = find_quota_excess(quota, total, earlier);
    if (!over) return;
    exceeded = *over;
    // Where a claim costs more than its data, the overshoot is measured in empty znodes.
    const auto unit = over->of_bytes && !quota.limits.is_plain() ? state::node_bytes : 1;
    overshoot = std::max(overshoot, (over->size - over->limit + unit - 1) / unit);
  });
  if (overshoot == 0) return error_code::ok;
  constexpr std::int64_t max_claim_bytes = 64;
  const bool is_claim = kind == node_kind::ephemeral && more.bytes <= max_claim_bytes;
  const auto error = check_finishes_work(in, path, is_claim, overshoot);
  if (error == error_code::quota_exceeded)
    in.pending.denial() = exceeded.refusal(in.committed, in.who, in.pending.draft_time()).what();
  return error;
}

void charge_quotas(const check_context& in, std::string_view path, std::string_view data,
                   quota_usage more) {
  if (more == quota_usage{}) return;
  const bool is_marked = in.is_decision && is_in_marking_mount(in, path);
  in.pending.for_each_quota(path, data, [&](const quota_table::entry& quota, bool is_checked) {
    if (quota.limits.is_enforced(in.options.enforce_quota))
      in.pending.growth().add(quota, is_checked, is_marked, counted_by(quota, path, more));
  });
}

/// A quota's node has every server count the subtree, which holds it up. The requests of one moment
/// may have so many nodes counted, or three subtrees of any size.
bool may_be_counted(const check_context& in, std::string_view path) {
  constexpr std::size_t most_nodes = 1'500'000;
  const auto quota = quota_place_of(path);
  const node* top = quota ? in.committed.find(quota->subject) : nullptr;
  if (!top) [[likely]]
    return true;
  const auto nodes = static_cast<std::size_t>(in.committed.nodes().num_descendants(*top));
  return in.pending.add_counted_nodes(std::min(nodes, most_nodes / 3)) < most_nodes;
}

/// Whether `path` is a mount with a child that the caller's lists omit.
bool has_hidden_child(const check_context& in, std::string_view path) {
  const auto hidden = in.committed.mounts().hidden_child_of(path);
  if (hidden.empty()) return false;
  const auto child = in.pending.look(hidden);
  return child.exists && child.acl != nullptr &&
         !in.pending.access().passes_acl(*child.acl, permission_read, in.who,
                                         in.pending.permissions());
}

/// What a change has in a transaction besides its texts, and a little for the time that it takes.
constexpr std::size_t change_bytes = 64;

bool fits_transaction(const check_context& in, std::size_t bytes) {
  return in.pending.add_bytes(change_bytes + bytes) <= in.options.transaction_bytes;
}

/// A burst in flight can overshoot.
bool fits_end_of_session(const check_context& in, std::string_view path) {
  const auto* owner = in.committed.sessions().find(in.session);
  if (!owner) return true;
  const auto& known = owner->ephemerals;
  const auto bytes = known.path_bytes() + path.size() + change_bytes * (known.size() + 1);
  return bytes <= in.options.session_end_bytes;
}

}  // namespace

bool may(const check_context& in, const access_request& request, const node_view& at) {
  const auto& access = in.pending.access();
  if (access.allows(request, at.exists ? at.acl : nullptr, in.pending.permissions())) [[likely]]
    return true;
  in.pending.denial() = access.denial(request);
  return false;
}

bool is_special(std::string_view path) noexcept {
  return path == "/" || path == "/zookeeper" || path == "/zookeeper/quota" ||
         path == "/zookeeper/config";
}

void draft_deletion(overlay& pending, std::string_view path, node_view&& node) {
  draft_deletion(pending, path, std::move(node), pending.look(parent_path(path)));
}

void draft_deletion(overlay& pending, std::string_view path, node_view&& node, node_view&& parent) {
  TROUPE_CHECK(node.exists && parent.exists && parent.num_children > 0,
               "only an existing child is deleted, and its parent counts it");
  pending.note_deletion();
  pending.grow(path,
               -state::node_bytes - static_cast<std::int64_t>(path.size()) - node.data_length);
  --parent.num_children;
  parent.children_at = pending.draft_at().counter();
  node.exists = false;
  node.data = {};
  pending.put_child(parent_path(path), std::move(parent), path, std::move(node));
}

error_code check_and_draft(const check_context& in, create_op& op, std::vector<txn_change>& into) {
  if (const auto error = check_create_mode(in, op); error != error_code::ok) return error;
  if (!has_parent(op.path)) return error_code::bad_arguments;
  // A decision that gives no ACL inherits the parent's. For a client, an empty ACL is invalid.
  const bool inherits = op.acl.empty() && (in.who == server_itself() || in.who == policy_writer());
  auto fixed = fix_up(std::move(op.acl), in.who, in.options.schemes);
  if (!fixed && !inherits) return error_code::invalid_acl;
  auto parent = in.pending.look(parent_path(op.path));
  if (inherits && !parent.exists) return error_code::no_node;
  if (inherits) fixed = in.who == policy_writer() ? policy_acl() : *parent.acl;
  auto path = std::move(op.path);
  const auto prefix_size = path.size();
  if (op.sequential) path += sequence_suffix(parent.children_created);
  const auto or_below = grants_for_ancestor(in, op, path, parent, *fixed);
  if (!may(in, {in.who, permission_create, path, or_below}, parent)) {
    // The number of a sequential znode would tell how many children the parent has had.
    path.resize(prefix_size);
    in.pending.denial() = in.pending.access().denial({in.who, permission_create, path});
    return error_code::no_auth;
  }
  if (!parent.exists) return error_code::no_node;
  if (takes_parent_acl(in, path, *fixed, *parent.acl)) fixed = *parent.acl;
  if (!is_valid_path(path) || base_name(path).size() > node::max_name_size)
    return error_code::bad_arguments;
  if (in.pending.exists(path)) return error_code::node_exists;
  if (parent.kind == node_kind::ephemeral) return error_code::no_children_for_ephemerals;
  const auto length = static_cast<std::int64_t>(op.data.size());
  if (const auto error = check_quotas(in, path, op.data.view(), {1, length}, op.kind);
      error != error_code::ok)
    return error;
  if (!has_room_for_acl(in, path, op.data.view(), *fixed)) return error_code::quota_exceeded;
  if (!may_be_counted(in, path)) return error_code::throttled;
  if (!fits_transaction(in, path.size() + op.data.size() + bytes_of(*fixed)) ||
      (op.kind == node_kind::ephemeral && !fits_end_of_session(in, path)))
    return error_code::limit_exceeded;
  if (const auto error =
          ask_guards(in, mount_guard::write::kind::create, path, op.data.view(), &op);
      error != error_code::ok)
    return error;

  const auto at = in.pending.draft_at().counter();
  parent.children_created =
      static_cast<std::int32_t>(static_cast<std::uint32_t>(parent.children_created) + 1U);
  if (enforces_quotas(in)) charge_quotas(in, path, op.data.view(), {1, length});
  in.pending.grow(path, state::node_bytes + static_cast<std::int64_t>(path.size()) + length);
  ++parent.num_children;
  parent.children_at = at;
  node_view made;
  made.exists = true;
  made.kind = op.kind;
  if (op.kind == node_kind::ephemeral) made.owner = in.session;
  made.data_length = length;
  made.created_at = made.data_at = made.children_at = at;
  made.data = op.data;
  give_acl(in, made, *fixed);
  change::create_node change{{},
                             std::move(op.data),
                             *std::move(fixed),
                             op.kind,
                             op.kind == node_kind::ttl ? op.ttl_ms : -1,
                             made.owner,
                             parent.children_created};
  in.pending.put_child(parent_path(path), std::move(parent), path, std::move(made));
  change.path = std::move(path);
  into.emplace_back(std::move(change));
  return error_code::ok;
}

error_code check_and_draft(const check_context& in, delete_op& op, std::vector<txn_change>& into) {
  if (const auto error = check_session(in); error != error_code::ok) return error;
  if (!has_parent(op.path) || is_special(op.path)) return error_code::bad_arguments;
  auto parent = in.pending.look(parent_path(op.path));
  if (!may(in, {in.who, permission_delete, op.path}, parent)) return error_code::no_auth;
  if (!parent.exists) return error_code::no_node;
  auto node = in.pending.look(op.path);
  if (!node.exists) return error_code::no_node;
  if (!version_fits(op.version, node.version)) return error_code::bad_version;
  // After `not_empty`, a recursive delete would list the children, find none, and retry for ever.
  if (node.num_children == 1 && has_hidden_child(in, op.path)) return error_code::no_auth;
  if (node.num_children > 0) return error_code::not_empty;
  if (const auto error = ask_guards(in, mount_guard::write::kind::remove, op.path);
      error != error_code::ok)
    return error;
  if (enforces_quotas(in)) {
    // Only a part that is named by its data needs them.
    const auto part = in.committed.mounts().part_of(op.path);
    const auto old = part && part.kind->named_by_data && part.top == op.path
                         ? in.pending.facts(op.path, in.committed.find(op.path))
                         : std::nullopt;
    charge_quotas(in, op.path, old ? old->data.view() : "", {-1, -node.data_length});
  }
  draft_deletion(in.pending, op.path, std::move(node), std::move(parent));
  into.emplace_back(change::delete_node{std::move(op.path)});
  return error_code::ok;
}

error_code check_and_draft(const check_context& in, set_data_op& op,
                           std::vector<txn_change>& into) {
  if (const auto error = check_session(in); error != error_code::ok) return error;
  if (!is_valid_path(op.path)) return error_code::bad_arguments;
  auto node = in.pending.look(op.path);
  if (!may(in, {in.who, permission_write, op.path}, node)) return error_code::no_auth;
  if (!node.exists) return error_code::no_node;
  // Only a reconfiguration changes the members.
  if (node.version == config_stat_version && op.path == config_path)
    return error_code::bad_arguments;
  const auto length = static_cast<std::int64_t>(op.data.size());
  const quota_usage more{0, length - node.data_length};
  if (const auto error = check_quotas(in, op.path, op.data.view(), more); error != error_code::ok)
    return error;
  if (!fits_transaction(in, op.path.size() + op.data.size())) return error_code::limit_exceeded;
  if (!version_fits(op.version, node.version)) return error_code::bad_version;
  if (const auto error = ask_guards(in, mount_guard::write::kind::set_data, op.path, op.data.view(),
                                    nullptr, op.version != any_version);
      error != error_code::ok)
    return error;
  node.version = next_version(node.version);
  if (more.bytes != 0 && enforces_quotas(in)) charge_quotas(in, op.path, op.data.view(), more);
  in.pending.grow(op.path, more.bytes);
  node.data_length = length;
  node.data_at = in.pending.draft_at().counter();
  node.data = op.data;
  const auto version = node.version;
  in.pending.put(op.path, std::move(node));
  into.emplace_back(change::set_data{std::move(op.path), std::move(op.data), version});
  return error_code::ok;
}

error_code check_and_draft(const check_context& in, set_acl_op& op, std::vector<txn_change>& into) {
  if (const auto error = check_session(in); error != error_code::ok) return error;
  if (!is_valid_path(op.path)) return error_code::bad_arguments;
  auto fixed = fix_up(std::move(op.acl), in.who, in.options.schemes);
  if (!fixed) return error_code::invalid_acl;
  auto node = in.pending.look(op.path);
  if (!may(in, {in.who, permission_admin, op.path}, node)) return error_code::no_auth;
  if (!node.exists) return error_code::no_node;
  if (!version_fits(op.version, node.aversion)) return error_code::bad_version;
  if (const auto error = ask_guards(in, mount_guard::write::kind::set_acl, op.path);
      error != error_code::ok)
    return error;
  if (!fits_transaction(in, op.path.size() + bytes_of(*fixed))) return error_code::limit_exceeded;
  if (!has_room_for_acl(in, op.path, {}, *fixed)) return error_code::quota_exceeded;
  node.aversion = next_version(node.aversion);
  give_acl(in, node, *fixed);
  into.emplace_back(change::set_acl{op.path, *std::move(fixed), node.aversion});
  in.pending.put(op.path, std::move(node));
  return error_code::ok;
}

error_code check_and_draft(const check_context& in, check_op& op, std::vector<txn_change>& into) {
  if (const auto error = check_session(in); error != error_code::ok) return error;
  if (!is_valid_path(op.path)) return error_code::bad_arguments;
  const auto node = in.pending.look(op.path);
  if (!may(in, {in.who, permission_read, op.path}, node)) return error_code::no_auth;
  if (!node.exists) return error_code::no_node;
  if (!version_fits(op.version, node.version)) return error_code::bad_version;
  into.emplace_back(change::checked{std::move(op.path)});
  return error_code::ok;
}

}  // namespace troupe::tree
