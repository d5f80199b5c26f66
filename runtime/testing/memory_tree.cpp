#include <troupe/testing/memory_tree.hpp>

#include <algorithm>
#include <exception>

#include <troupe/base/znode_path.hpp>

namespace troupe::testing {

memory_tree::transaction::transaction(memory_tree& tree, const decision_budget& budget)
    : tree_(tree), nested_(tree.budget_.has_value()), exceptions_(std::uncaught_exceptions()) {
  if (nested_) return;
  tree.budget_ = budget;
  tree.accesses_ = tree.bytes_ = 0;
  tree.lingers_ = false;
  tree.changes_.clear();
  tree.changed_.clear();
}

memory_tree::transaction::~transaction() {
  if (nested_) return;
  if (std::uncaught_exceptions() > exceptions_) {
    for (auto saved = tree_.undo_.rbegin(); saved != tree_.undo_.rend(); ++saved) {
      if (saved->second)
        tree_.now_.nodes[saved->first] = *std::move(saved->second);
      else
        tree_.now_.nodes.erase(saved->first);
    }
    tree_.changes_.clear();
    tree_.changed_.clear();
  }
  if (!tree_.changes_.empty()) ++tree_.now_.last_zxid;
  tree_.undo_.clear();
  tree_.budget_.reset();
}

void memory_tree::spend(std::size_t accesses, std::size_t bytes) {
  if (!budget_) return;
  accesses_ += accesses;
  bytes_ += bytes;
  stats.max_accesses = std::max(stats.max_accesses, accesses_);
  if (accesses_ > budget_->accesses) throw decision_over_budget{"too many accesses to the tree"};
  if (bytes_ > budget_->bytes) throw decision_over_budget{"too many bytes to write"};
}

void memory_tree::save_for_rollback(std::string_view path) {
  if (!budget_) return;
  const auto found = now_.nodes.find(path);
  undo_.emplace_back(path, found == now_.nodes.end() ? std::nullopt : std::optional{found->second});
}

/// Must precede the change itself.
void memory_tree::record_change(std::string_view path, bool deleted) {
  save_for_rollback(path);
  changes_.push_back({deleted, std::string{path}});
  changed_.emplace_back(path);
  ++stats.changes;
}

std::optional<tree_view::node_facts> memory_tree::node(std::string_view path) {
  spend(1);
  const auto found = now_.nodes.find(path);
  if (found == now_.nodes.end()) return std::nullopt;
  return node_facts{found->second.data, found->second.stat, found->second.kind};
}

std::vector<std::string> memory_tree::list(std::string_view path, std::string_view after,
                                           std::size_t limit) const {
  const auto prefix = path == "/" ? std::string{"/"} : std::string{path} + "/";
  std::vector<std::string> names;
  auto next = now_.nodes.upper_bound(prefix + std::string{after});
  while (names.size() < limit && next != now_.nodes.end() && next->first.starts_with(prefix)) {
    const auto slash = next->first.find('/', prefix.size());
    if (slash == std::string::npos)
      names.push_back((next++)->first.substr(prefix.size()));
    else  // Skips the descendants of a child: '0' is the character after '/'.
      next = now_.nodes.lower_bound(next->first.substr(0, slash) + '0');
  }
  return names;
}

std::vector<std::string> memory_tree::children(std::string_view path) {
  auto names = children_after(path, {}, now_.nodes.size());
  stats.names_listed += names.size();
  return names;
}

std::vector<std::string> memory_tree::sample_children(std::string_view path) {
  constexpr std::size_t sample_size = 8;  // As in the server.
  spend(1 + sample_size);
  return list(path, {}, sample_size);
}

std::vector<std::string> memory_tree::children_after(std::string_view path, std::string_view after,
                                                     std::size_t limit) {
  const auto parent = now_.nodes.find(path);
  const auto count = parent == now_.nodes.end() ? 0 : parent->second.stat.num_children;
  spend(1 + std::min(limit, static_cast<std::size_t>(count)));
  return list(path, after, limit);
}

bool memory_tree::is_open(session_id session) {
  spend(1);
  return now_.sessions.contains(session.value);
}

bool memory_tree::allows(std::string_view path, std::int32_t /*wanted*/,
                         const identities& /*who*/) {
  spend(1);
  return now_.nodes.contains(path);
}

decision_tree::created memory_tree::create(create_op op, session_id owner) {
  constexpr std::size_t acl_entry_bytes = 24;  // An estimate for `world:anyone`.
  spend(1, op.path.size() + op.data.size() + op.acl.size() * acl_entry_bytes);
  const auto parent = now_.nodes.find(parent_path(op.path));
  if (parent == now_.nodes.end()) return {error_code::no_node, {}};
  if (parent->second.kind == node_kind::ephemeral)
    return {error_code::no_children_for_ephemerals, {}};
  if (op.sequential) op.path += sequence_suffix(parent->second.children_created);
  if (!is_valid_path(op.path)) return {error_code::bad_arguments, {}};
  if (op.kind == node_kind::ephemeral && !now_.sessions.contains(owner.value))
    return {error_code::session_expired, {}};
  if (now_.nodes.contains(op.path)) return {error_code::node_exists, {}};
  record_change(op.path, false);
  auto& made = now_.nodes[op.path];
  made.data = std::move(op.data);
  made.kind = op.kind;
  made.stat.czxid = made.stat.mzxid = made.stat.pzxid = next_zxid();
  made.stat.ctime_ms = made.stat.mtime_ms = time_.ms;
  made.stat.ephemeral_owner = owner;
  touch_parent(op.path, 1);
  return {error_code::ok, op.path};
}

void memory_tree::touch_parent(std::string_view path, int more_children) {
  save_for_rollback(parent_path(path));
  auto& parent = now_.nodes.find(parent_path(path))->second;
  if (more_children > 0) ++parent.children_created;
  parent.stat.num_children += more_children;
  parent.stat.pzxid = next_zxid();
  ++parent.stat.cversion;
}

memory_tree::entry* memory_tree::find(std::string_view path, std::int32_t version,
                                      error_code& why) {
  const auto found = now_.nodes.find(path);
  if (found == now_.nodes.end())
    why = error_code::no_node;
  else if (version != any_version && version != found->second.stat.version)
    why = error_code::bad_version;
  return why == error_code::ok ? &found->second : nullptr;
}

error_code memory_tree::remove(std::string_view path, std::int32_t version) {
  spend(1, path.size());
  auto why = error_code::ok;
  const auto* const one = find(path, version, why);
  if (one == nullptr) return why;
  if (path == "/") return error_code::bad_arguments;
  if (one->stat.num_children > 0) return error_code::not_empty;
  touch_parent(path, -1);
  record_change(path, true);
  now_.nodes.erase(now_.nodes.find(path));
  return error_code::ok;
}

error_code memory_tree::set_data(std::string_view path, blob data, std::int32_t version) {
  spend(1, path.size() + data.size());
  auto why = error_code::ok;
  auto* const one = find(path, version, why);
  if (one == nullptr) return why;
  record_change(path, false);
  one->data = std::move(data);
  ++one->stat.version;
  one->stat.mzxid = next_zxid();
  one->stat.mtime_ms = time_.ms;
  return error_code::ok;
}

void memory_tree::step_calendar(milliseconds by) {
  steps_.add({next_zxid(), by});
  ++now_.last_zxid;
  time_ += by;
}

session_id memory_tree::open() {
  const session_id session{next_session_};
  open(session);
  return session;
}

void memory_tree::open(session_id session) {
  if (now_.sessions.insert(session.value).second) ++now_.last_zxid;
  next_session_ = std::max(next_session_, session.value + 1);
}

std::vector<std::string> memory_tree::ephemerals_of(session_id session) const {
  std::vector<std::string> paths;
  for (const auto& [path, one] : now_.nodes)
    if (one.kind == node_kind::ephemeral && one.stat.ephemeral_owner == session)
      paths.push_back(path);
  return paths;
}

void memory_tree::close(session_id session) {
  const transaction scope{*this, {}};
  for (const auto& path : ephemerals_of(session))
    remove(path, any_version);
  now_.sessions.erase(session.value);
}

session_id memory_tree::expire(session_id session, const mount_guard& guard) {
  const transaction scope{*this, {}};
  std::vector<std::string> remnants;
  for (const auto& path : ephemerals_of(session))
    if (auto remnant = guard.remains(*this, path)) remnants.push_back(std::move(remnant->path));
  close(session);
  if (remnants.empty()) return {};
  const session_id owner{next_session_++};
  now_.sessions.insert(owner.value);
  for (const auto& path : remnants)
    put(path, {}, owner);
  return owner;
}

error_code memory_tree::put(const std::string& path, std::string_view data, session_id owner) {
  const transaction scope{*this, {}};
  const auto kind = owner ? node_kind::ephemeral : node_kind::persistent;
  return create({path, blob{data}, {}, kind}, owner).error;
}

std::string memory_tree::put_sequential(const std::string& prefix, session_id owner) {
  const transaction scope{*this, {}};
  const auto kind = owner ? node_kind::ephemeral : node_kind::persistent;
  return create({prefix, {}, {}, kind, true}, owner).path;
}

error_code memory_tree::erase(std::string_view path) {
  const transaction scope{*this, {}};
  return remove(path, any_version);
}

}  // namespace troupe::testing
