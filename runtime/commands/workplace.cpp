#include <troupe/commands/workplace.hpp>

#include <algorithm>
#include <ostream>
#include <utility>
#include <vector>

#include <troupe/base/access_policy.hpp>

namespace troupe::cli {
namespace {

/// What an error means to a person, or nothing if its name says it.
const char* meaning(error_code error) noexcept {
  switch (error) {
  case error_code::no_node:
    return "there is no such znode; check the path";
  case error_code::node_exists:
    return "the znode already exists; use another path";
  case error_code::bad_version:
    return "the znode has another version; `stat` shows the current one";
  case error_code::not_empty:
    return "the znode has children; delete them first";
  case error_code::no_auth:
    return "permission denied; compare `whoami` with `acl`, and log in with --auth or `addauth`";
  case error_code::auth_failed:
    return "the server does not accept this identity; check the scheme and the secret";
  case error_code::no_children_for_ephemerals:
    return "an ephemeral znode cannot have children; use a persistent parent";
  case error_code::invalid_acl:
    return "the ACL is empty or invalid; write one such as world:anyone:r";
  case error_code::bad_arguments:
    return "the path or another argument is not valid; look for //, . or .. in the path, or for a "
           "reserved znode such as /zookeeper";
  case error_code::quota_exceeded:
    return "the write exceeds a hard quota, or a size limit for a transaction or a session's "
           "ephemeral znodes; check `quota` and the leader's log";
  case error_code::not_read_only:
    return "the server cannot accept writes now, usually because its disk or the tree is full; "
           "run `troupe doctor`";
  case error_code::no_watcher:
    return "this session has no such watch; check the path and the kind of watch";
  case error_code::session_expired:
    return "the session has expired; connect again";
  case error_code::throttled:
    return "the server is overloaded; try again later";
  case error_code::unimplemented:
    return "the server does not support this request; check the release of all members, and for a "
           "TTL the option `extended_types` of tree.znode";
  case error_code::fenced:
    return "this token does not hold the lock, so nothing was changed; acquire the lock again";
  case error_code::limit_exceeded:
    return "the transaction is too large; split it or, if it touches many znodes, raise "
           "`decision_accesses` of tree.znode";
  default:
    return "the server refused the request; run `troupe doctor`, and see the server's log";
  }
}

/// Somebody who is used to files forgets the slash.
bool is_relative(const std::string& path, error_code error) {
  const bool is_about_path = error == error_code::no_node || error == error_code::bad_arguments;
  return is_about_path && !path.starts_with('/');
}

}  // namespace

int refused(workplace& at, const std::string& path, error_code error, const std::string& meant) {
  auto why = at.with.why_refused();
  if (why.empty()) why = meant;
  if (why.empty()) why = is_relative(path, error) ? "a path must begin with /" : meaning(error);
  at.err << "troupe: " << harmless(path) << (path.empty() ? "" : ": ") << harmless(why) << " ("
         << to_string(error) << ")\n";
  return exit_refused;
}

std::string subject_of(const create_op& op, error_code error) {
  const bool lacks_parent = error == error_code::no_node && op.path.starts_with('/');
  return lacks_parent ? op.path.substr(0, op.path.rfind('/')) : op.path;
}

std::string child_path(const std::string& parent, const std::string& name) {
  return parent == "/" ? "/" + name : parent + "/" + name;
}

int walk(workplace& at, const std::string& path,
         const std::function<int(const std::string&, std::size_t)>& visit, bool skips_private) {
  std::vector<std::pair<std::string, std::size_t>> ahead{{path, 0}};
  while (!ahead.empty()) {
    const auto [here, level] = std::move(ahead.back());
    ahead.pop_back();
    const auto answer = at.with.read(get_children_op{here});
    // What was deleted meanwhile is not there.
    if (answer.error == error_code::no_node && level > 0) continue;
    const bool is_private = level > 0 && here.ends_with("/.sdk");
    if (skips_private && is_private && answer.error == error_code::no_auth) continue;
    if (level > 0 && here == access_path && answer.error == error_code::no_auth) continue;
    if (answer.error != error_code::ok) return refused(at, here, answer.error);
    if (const int code = visit(here, level)) return code;
    auto names = answer.names.to_vector();
    std::sort(names.rbegin(), names.rend());
    for (const auto& name : names)
      ahead.emplace_back(child_path(here, name), level + 1);
  }
  return exit_ok;
}

std::vector<std::string> mounts_of_type(const std::vector<client::mount>& all,
                                        const std::string& type) {
  std::vector<std::string> paths;
  for (const auto& mount : all)
    if (mount.type == type) paths.push_back(mount.path);
  return paths;
}

}  // namespace troupe::cli
