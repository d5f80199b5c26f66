#include <troupe/testing/memory_tree.hpp>

#include <troupe/base/znode_path.hpp>

namespace troupe::testing {

std::optional<tree_view::node_facts> memory_tree::node(std::string_view path) {
  const auto found = now_.nodes.find(path);
  if (found == now_.nodes.end()) return std::nullopt;
  return node_facts{blob{found->second.data}, found->second.stat, found->second.kind};
}

std::vector<std::string> memory_tree::children(std::string_view path) {
  const auto prefix = path == "/" ? std::string{"/"} : std::string{path} + "/";
  std::vector<std::string> names;
  for (auto one = now_.nodes.upper_bound(prefix);
       one != now_.nodes.end() && one->first.starts_with(prefix); ++one)
    if (one->first.find('/', prefix.size()) == std::string::npos)
      names.push_back(one->first.substr(prefix.size()));
  return names;
}

bool memory_tree::allows(std::string_view path, std::int32_t /*wanted*/,
                         const identities& /*who*/) {
  return now_.nodes.contains(path);
}

decision_tree::created memory_tree::create(create_op op, session_id owner) {
  const auto parent = now_.nodes.find(parent_path(op.path));
  if (parent == now_.nodes.end()) return {error_code::no_node, {}};
  if (parent->second.kind == node_kind::ephemeral)
    return {error_code::no_children_for_ephemerals, {}};
  if (op.sequential) op.path += sequence_suffix(parent->second.children_made);
  if (!is_valid_path(op.path)) return {error_code::bad_arguments, {}};
  if (op.kind == node_kind::ephemeral && !is_open(owner)) return {error_code::session_expired, {}};
  entry made;
  made.data = op.data.view();
  made.kind = op.kind;
  made.stat.czxid = made.stat.mzxid = made.stat.pzxid = next_zxid();
  made.stat.ctime_ms = made.stat.mtime_ms = time_.ms;
  made.stat.ephemeral_owner = owner;
  if (!now_.nodes.emplace(op.path, std::move(made)).second) return {error_code::node_exists, {}};
  touch_parent(op.path, 1);
  changed_.push_back(op.path);
  return {error_code::ok, op.path};
}

void memory_tree::touch_parent(std::string_view path, int more_children) {
  auto& parent = now_.nodes.find(parent_path(path))->second;
  if (more_children > 0) ++parent.children_made;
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
  auto why = error_code::ok;
  if (find(path, version, why) == nullptr) return why;
  if (path == "/") return error_code::bad_arguments;
  if (!children(path).empty()) return error_code::not_empty;
  touch_parent(path, -1);
  changed_.emplace_back(path);
  now_.nodes.erase(now_.nodes.find(path));
  return error_code::ok;
}

error_code memory_tree::set_data(std::string_view path, blob data, std::int32_t version) {
  auto why = error_code::ok;
  auto* const one = find(path, version, why);
  if (one == nullptr) return why;
  one->data = data.view();
  ++one->stat.version;
  one->stat.mzxid = next_zxid();
  changed_.emplace_back(path);
  return error_code::ok;
}

session_id memory_tree::open() {
  ++now_.last_zxid;
  now_.sessions.insert(next_session_);
  return {next_session_++};
}

void memory_tree::close(session_id session) {
  run([&](memory_tree& tree) {
    std::vector<std::string> theirs;
    for (const auto& [path, one] : tree.now_.nodes)
      if (one.kind == node_kind::ephemeral && one.stat.ephemeral_owner == session)
        theirs.push_back(path);
    for (const auto& path : theirs)
      tree.remove(path, any_version);
    return tree.now_.sessions.erase(session.value);
  });
}

error_code memory_tree::put(const std::string& path, std::string_view data, session_id owner) {
  return run([&](memory_tree& tree) {
    create_op op;
    op.path = path;
    op.data = blob{data};
    if (owner) op.kind = node_kind::ephemeral;
    return tree.create(std::move(op), owner).error;
  });
}

}  // namespace troupe::testing
