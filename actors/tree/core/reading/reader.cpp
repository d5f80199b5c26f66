#include "actors/tree/core/reading/reader.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/membership.hpp>
#include <troupe/base/znode_path.hpp>

#include "actors/tree/core/state/access.hpp"

namespace troupe::tree {
namespace {

/// A request of a megabyte can name a thousand large nodes many times over. What is asked for
/// behind this much is refused, operation by operation.
constexpr std::size_t most_multi_read_bytes = std::size_t{64} << 20;

/// A list that is longer does not fit into any reply.
constexpr std::uint64_t most_list_bytes = std::uint64_t{1} << 30;

/// A filtered list cannot be made in steps, because its size must be known first. One read filters
/// at most so many children, which takes some milliseconds.
constexpr std::size_t max_filtered_children = 250'000;

/// In one list.
constexpr std::uint32_t most_sessions = 1000;

std::uint64_t size_of(const read_result& one) {
  std::uint64_t bytes = one.data.size() + one.names.bytes().size() + one.names_to_come;
  for (const auto& child : one.items)
    bytes += child.data.size();
  return bytes;
}

read_result failed(error_code error) {
  read_result result;
  result.error = error;
  return result;
}

/// One run of one read.
class reader {
public:
  reader(const state& committed, const blob& members, watch_table& watches, listing_line& listings,
         std::vector<effect::any>& effects, const read_asker& asker)
      : state_(committed), members_(members), watches_(watches), listings_(listings),
        effects_(effects), asker_(asker), access_(committed.access()) {}

  read_result operator()(const exists_op& op) { return stat_at(op, op.watch); }

  read_result operator()(const get_data_op& op) {
    auto result = data_at(op.path);
    if (result.error == error_code::ok && op.watch && !watch(op.path, watch_data))
      result = watch_refusal();
    return result;
  }

  read_result operator()(const get_acl_op& op) {
    const node* which = state_.find(op.path);
    if (!may(op.path, which, permission_read | permission_admin)) return denied(op.path);
    if (!which) return failed(error_code::no_node);
    auto result = described(op.path, *which);
    const acl& list = *state_.acl_of(*which).list;
    const bool shows_hashes = has_grant(op.path, permission_admin) &&
                              access_.passes_acl(list, permission_admin, asker_.who, permissions_);
    result.acl = shows_hashes ? list : masked(list);
    result.kind = which->kind();
    if (which->kind() == node_kind::ttl) result.ttl_ms = which->ttl_ms();
    return result;
  }

  read_result operator()(const get_children_op& op) { return children_at(op, true, op.watch); }

  read_result operator()(const get_all_children_number_op& op) {
    const node* top = state_.find(op.path);
    if (!may(op.path, top, permission_read)) return denied(op.path);
    if (!top) return failed(error_code::no_node);
    read_result result;
    result.number = static_cast<std::int32_t>(state_.nodes().num_descendants(*top));
    return result;
  }

  read_result operator()(const get_ephemerals_op& op) {
    const auto* session = state_.sessions().find(asker_.session);
    if (!session) return {};
    const bool all = op.prefix.find_first_not_of(' ') == std::string::npos;
    auto chosen = session->ephemerals.starting_with(all ? "" : op.prefix);
    if (chosen.path_bytes() > most_list_bytes) return failed(error_code::system_error);
    read_result result;
    if (listings_.takes_at_once(chosen.size(), chosen.path_bytes(), true)) {
      result.names.reserve(chosen.size(), chosen.path_bytes());
      chosen.take_all(result.names);
    } else {
      result.stat.num_children = static_cast<std::int32_t>(chosen.size());
      result.names_to_come = listings_.open(asker_.watcher, std::move(chosen));
    }
    return result;
  }

  read_result operator()(const list_sessions_op& op) {
    const auto& all = state_.sessions().all();
    const auto most = op.limit == 0 ? most_sessions : std::min(op.limit, most_sessions);
    read_result result;
    for (auto one = all.upper_bound(op.after); one != all.end(); ++one) {
      if (result.sessions.size() == most) {
        result.number = 1;
        break;
      }
      const auto& [id, session] = *one;
      if (session.ending()) continue;
      result.sessions.push_back({id, session.timeout,
                                 static_cast<std::uint32_t>(session.ephemerals.size()),
                                 session.newest.server, session.newest.at, session.user});
    }
    return result;
  }

  read_result operator()(const multi_read_op& op) {
    read_result result;
    const auto limit =
        std::clamp<std::uint64_t>(op.max_bytes, most_multi_read_bytes, most_list_bytes);
    std::uint64_t bytes = 0;
    for (const auto& item : op.items) {
      if (bytes > limit) {
        result.items.emplace_back().error = error_code::system_error;
        continue;
      }
      if (const auto* data = std::get_if<get_data_op>(&item))
        result.items.push_back(data_at(data->path));
      else if (const auto* list = std::get_if<get_children_op>(&item))
        result.items.push_back(children_at(*list, false, false));
      else
        result.items.push_back(stat_at(std::get<exists_op>(item), false));
      bytes += size_of(result.items.back());
    }
    return result;
  }

  read_result operator()(const set_watches_op& op) {
    // Without a grant the watch is only set. It fires for changes after a later grant.
    for (const auto& path : op.data) {
      const node* which = state_.find(path);
      if (!may_watch(path))
        watch(path, watch_data);
      else if (!which)
        tell(event_kind::node_deleted, path);
      else if (which->mzxid > op.relative)
        tell(event_kind::node_data_changed, path);
      else
        watch(path, watch_data);
    }
    for (const auto& path : op.exist) {
      if (may_watch(path) && state_.find(path))
        tell(event_kind::node_created, path);
      else
        watch(path, watch_data);
    }
    for (const auto& path : op.child) {
      const node* which = state_.find(path);
      if (!may_watch(path))
        watch(path, watch_child);
      else if (!which)
        tell(event_kind::node_deleted, path);
      else if (state_.nodes().pzxid(*which) > op.relative)
        tell(event_kind::node_children_changed, path);
      else
        watch(path, watch_child);
    }
    for (const auto& path : op.persistent)
      watch(path, watch_persistent);
    for (const auto& path : op.persistent_recursive)
      watch(path, watch_recursive);
    return is_refused_ ? watch_refusal() : read_result{};
  }

  read_result operator()(const add_watch_op& op) {
    if (!may_watch(op.path)) return denied(op.path);
    const auto kind = op.mode == watch_mode::persistent ? watch_persistent : watch_recursive;
    return watch(op.path, kind) ? read_result{} : watch_refusal();
  }

  read_result operator()(const check_watches_op& op) {
    // A watch that is gone would tell that the znode has changed.
    if (!has_grant(op.path, permission_read)) return denied(op.path);
    const bool has = watches_.has(asker_.watcher, op.path, op.selector);
    return failed(has ? error_code::ok : error_code::no_watcher);
  }

  read_result operator()(const remove_watches_op& op) {
    const bool removed = watches_.remove(asker_.watcher, op.path, op.selector);
    const bool succeeds = removed || !has_grant(op.path, permission_read);
    return failed(succeeds ? error_code::ok : error_code::no_watcher);
  }

private:
  /// `which` may be null: without a grant, a caller must not learn whether a znode exists.
  [[nodiscard]] bool may(std::string_view path, const node* which, std::int32_t wanted,
                         std::int32_t or_below = 0) const {
    const auto* const entry = which ? &state_.acl_of(*which) : nullptr;
    const acl* list = entry && (entry->anyone_may & wanted) == 0 ? entry->list.get() : nullptr;
    return access_.allows({asker_.who, wanted, path, or_below}, list, permissions_);
  }
  /// For what a request may do without. Unlike `may`, it reports nothing in the mode `audit_only`.
  [[nodiscard]] bool has_grant(std::string_view path, std::int32_t wanted) const {
    return access_.mode() != access_mode::on || access_.allows({asker_.who, wanted, path});
  }
  /// The ACL is checked for each event.
  [[nodiscard]] bool may_watch(std::string_view path) const {
    return access_.allows({asker_.who, permission_read, path}) &&
           !is_at_or_below(path, access_path);
  }
  [[nodiscard]] read_result denied(std::string_view path) const {
    auto result = failed(error_code::no_auth);
    const auto reason = access_.denial({asker_.who, permission_read, path});
    if (!reason.empty()) result.data = blob{std::string_view{reason}};
    return result;
  }
  /// Returns the child of a mount that the caller must not see, or null.
  [[nodiscard]] const node* hidden_child(std::string_view path) const {
    const auto child_path = state_.mounts().hidden_child_of(path);
    const node* child = child_path.empty() ? nullptr : state_.find(child_path);
    if (!child) return nullptr;
    const acl& list = *state_.acl_of(*child).list;
    return access_.passes_acl(list, permission_read, asker_.who, permissions_) ? nullptr : child;
  }
  [[nodiscard]] read_result described(std::string_view path, const node& which) const {
    read_result result;
    result.stat = state_.stat_of(which);
    if (result.stat.num_children > 0 && hidden_child(path)) --result.stat.num_children;
    if (result.stat.data_length == 0 && path == config_path && members_.size() > 0) [[unlikely]] {
      result.stat.data_length = static_cast<std::int32_t>(members_.size());
      result.stat.version = config_stat_version;
    }
    return result;
  }
  [[nodiscard]] read_result stat_at(const exists_op& op, bool watches) {
    if (op.path.find('\0') != std::string::npos) return failed(error_code::bad_arguments);
    const node* which = state_.find(op.path);
    const auto or_below = op.needs_read_grant ? 0 : permission_all;
    if (!may(op.path, which, permission_read, or_below)) return denied(op.path);
    // A watch on a node that is not there waits for its creation.
    if (watches && !watch(op.path, watch_data)) return watch_refusal();
    if (!which) return failed(error_code::no_node);
    return has_grant(op.path, permission_read) ? described(op.path, *which) : read_result{};
  }
  [[nodiscard]] read_result data_at(const std::string& path) const {
    const node* which = state_.find(path);
    if (!may(path, which, permission_read)) return denied(path);
    if (!which) return failed(error_code::no_node);
    auto result = described(path, *which);
    result.data = state_.data_of(*which);
    if (result.data.size() == 0 && result.stat.data_length > 0) result.data = members_;
    return result;
  }
  /// `alone`: it is all that the read asks for.
  [[nodiscard]] read_result children_at(const get_children_op& op, bool alone, bool watches) {
    const auto& path = op.path;
    const node* which = state_.find(path);
    if (!may(path, which, permission_read)) return denied(path);
    if (!which) return failed(error_code::no_node);
    const auto& nodes = state_.nodes();
    if (nodes.name_bytes(*which) > most_list_bytes) return failed(error_code::system_error);
    if (op.filter != child_filter::all || op.details != 0) [[unlikely]]
      return filtered_children(op, *which, watches);
    // A list that is opened sends its chunks, so the refusal must come first.
    if (watches && !watch(path, watch_child)) return watch_refusal();
    auto result = described(path, *which);
    const node* const hidden = hidden_child(path);
    const auto count = static_cast<std::size_t>(result.stat.num_children);
    if (count == 0) return result;
    if (!listings_.takes_at_once(count, nodes.name_bytes(*which), alone)) {
      result.names_to_come = listings_.open(asker_.watcher, *which, hidden);
      return result;
    }
    const node* const first = nodes.first_child(*which);
    // Most names of a large directory have one length.
    if (first) result.names.reserve(count, count * first->name().size());
    for (const node* n = first; n; n = nodes.next_sibling(*n))
      if (n != hidden) result.names.push_back(n->name());
    return result;
  }
  /// The grant for the parent also covers its children, so only their ACLs remain to be checked.
  [[nodiscard]] read_result filtered_children(const get_children_op& op, const node& parent,
                                              bool watches) {
    const auto& nodes = state_.nodes();
    filtered_ += static_cast<std::size_t>(nodes.num_children(parent));
    if (filtered_ > max_filtered_children) return failed(error_code::system_error);
    auto result = described(op.path, parent);
    const node* const hidden = hidden_child(op.path);
    std::size_t data_bytes = 0;
    for (const node* child = nodes.first_child(parent); child; child = nodes.next_sibling(*child)) {
      if (child == hidden) continue;
      const auto& entry = state_.acl_of(*child);
      if ((entry.anyone_may & permission_read) == 0 &&
          !access_.passes_acl(*entry.list, permission_read, asker_.who, permissions_))
        return failed(error_code::no_auth);
      if (op.filter != child_filter::all &&
          (child->kind() == node_kind::ephemeral) != (op.filter == child_filter::ephemeral))
        continue;
      result.names.push_back(child->name());
      if (op.details == 0) continue;
      const auto path = nodes.path_of(*child);
      result.items.push_back(
          (op.details & get_children_op::with_data) != 0 ? data_at(path) : described(path, *child));
      if (result.items.back().error != error_code::ok) return failed(result.items.back().error);
      data_bytes += result.items.back().data.size();
      if (data_bytes > most_multi_read_bytes) return failed(error_code::system_error);
    }
    result.number = op.details;
    if (watches && !watch(op.path, watch_child)) return watch_refusal();
    return result;
  }
  /// After a refusal, set_watches sets no further watch, but still reports the missed changes.
  bool watch(const std::string& path, watch_kind kind) {
    is_refused_ = is_refused_ || !watches_.add(asker_.watcher, path, kind, asker_.who);
    return !is_refused_;
  }
  [[nodiscard]] read_result watch_refusal() const {
    auto result = failed(error_code::quota_exceeded);
    result.data = blob{std::string_view{watches_.budget().refusal_reason()}};
    result.limit = watches_.budget().limit();
    return result;
  }
  void tell(event_kind kind, const std::string& path) {
    effects_.emplace_back(effect::event{kind, path, {}, {asker_.watcher}});
  }

  const state& state_;
  const blob& members_;
  watch_table& watches_;
  listing_line& listings_;
  std::vector<effect::any>& effects_;
  const read_asker& asker_;
  const authorizer& access_;
  mutable known_permissions permissions_;
  std::size_t filtered_ = 0;  ///< The children that this read has filtered.
  bool is_refused_ = false;   ///< The budget has refused a watch of this read.
};

}  // namespace

read_result run_read(const state& committed, const blob& members, watch_table& watches,
                     listing_line& listings, std::vector<effect::any>& effects,
                     const read_asker& asker, const read_op& op) {
  reader here{committed, members, watches, listings, effects, asker};
  // By far the most reads are this one.
  if (const auto* data = std::get_if<get_data_op>(&op)) return here(*data);
  return std::visit(here, op);
}

}  // namespace troupe::tree
