#include <algorithm>
#include <memory>
#include <optional>
#include <ostream>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "runtime/program/cli/commands.hpp"
#include "runtime/program/cli/shell/acl_words.hpp"
#include "runtime/program/cli/shell/verbs.hpp"

namespace troupe::cli {
namespace {

struct access_wish {
  std::string path, words;
  std::int32_t version = any_version;
  bool stat = false;
  bool recursive = false;
};

int show_access(const access_wish& wish, workplace& at) {
  const auto answer = at.with.read(get_acl_op{wish.path});
  if (answer.error != error_code::ok) return refused(at, wish.path, answer.error);
  at.show.access(wish.path, answer.acl, wish.stat ? &answer.stat : nullptr);
  return exit_ok;
}

write_result set_one(const access_wish& wish, const std::string& path, workplace& at) {
  return at.with.write(set_acl_op{path, *read_acl(wish.words), wish.version}).front();
}

/// Sets the ACL of `path` and returns its children. They are listed after the change, because a
/// child that a recipe creates until then inherits the old ACL. If the new ACL forbids listing, the
/// list from before the change is returned.
read_result set_and_list(const access_wish& wish, const std::string& path, workplace& at) {
  auto before = at.with.read(get_children_op{path});
  if (before.error != error_code::ok) return before;
  const auto set = set_one(wish, path, at);
  before.error = set.error;
  if (set.error != error_code::ok || set.stat.pzxid == before.stat.pzxid) return before;
  auto after = at.with.read(get_children_op{path});
  return after.error == error_code::no_auth ? before : after;
}

/// Parents before their children.
int set_subtree(const access_wish& wish, workplace& at) {
  std::int64_t changed = 0;
  for (std::vector<std::string> ahead{wish.path}; !ahead.empty();) {
    const auto path = std::move(ahead.back());
    ahead.pop_back();
    const auto children = set_and_list(wish, path, at);
    if (children.error == error_code::no_node && path != wish.path) continue;  // deleted meanwhile
    if (children.error == error_code::no_auth && path != wish.path && private_znodes::is_root(path))
      continue;  // The private znodes of a recipe are closed to all clients.
    if (children.error != error_code::ok) return refused(at, path, children.error);
    ++changed;
    auto names = children.names.to_vector();
    std::sort(names.rbegin(), names.rend());
    for (const auto& name : names)
      ahead.push_back(child_path(path, name));
  }
  at.show.number("changed", changed);
  return exit_ok;
}

int set_access(const access_wish& wish, workplace& at) {
  if (wish.recursive) return set_subtree(wish, at);
  const auto result = set_one(wish, wish.path, at);
  if (result.error != error_code::ok) return refused(at, wish.path, result.error);
  if (wish.stat)
    at.show.facts(wish.path, result.stat);
  else
    at.show.done();
  return exit_ok;
}

}  // namespace

void add_acl(command_spec& command, std::string& words, bool required) {
  command
      .add_option("ACL", words,
                  "SCHEME:ID:PERMISSIONS entries, separated by commas. The permissions are "
                  "letters: (c)reate, (d)elete, (r)ead, (w)rite, (a)dmin")
      ->required(required)
      ->check([](const std::string& text) {
        return read_acl(text)
                   ? std::string{}
                   : formatted("\"{}\" is not a valid ACL; write SCHEME:ID:PERMISSIONS, such as "
                               "world:anyone:r; the permission letters are c, d, r, w and a",
                               text);
      });
}

void add_access_verbs(command_spec& app, const take_job& take) {
  const auto wish = std::make_shared<access_wish>();
  auto& show = *app.add_subcommand("acl", "Show a znode's access control list (ACL)");
  show.alias("getAcl");
  show.example("acl /app");
  show.add_option("PATH", wish->path, "The znode")->required();
  show.add_flag("-s,--stat", wish->stat, "Also show the znode's versions, times and sizes");
  show.callback([take, wish] { take([wish](workplace& at) { return show_access(*wish, at); }); });

  auto& set = *app.add_subcommand("setacl", "Replace a znode's access control list (ACL)");
  set.alias("setAcl");
  set.example("setacl /app auth::cdrwa,world:anyone:r");
  set.add_option("PATH", wish->path, "The znode")->required();
  add_acl(set, wish->words, true);
  set.add_option("-v,--version", wish->version, "Fail unless the ACL has this version");
  auto* const stat =
      set.add_flag("-s,--stat", wish->stat, "Show the znode's versions, times and sizes");
  set.add_flag("-R,--recursive", wish->recursive,
               "Change the subtree, except recipes' private znodes, and print the number of "
               "changed znodes")
      ->excludes(stat);
  set.callback([take, wish] { take([wish](workplace& at) { return set_access(*wish, at); }); });
}

}  // namespace troupe::cli
