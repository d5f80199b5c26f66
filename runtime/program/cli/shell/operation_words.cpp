#include "runtime/program/cli/shell/operation_words.hpp"

#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "runtime/program/cli/parser.hpp"
#include "runtime/program/cli/plugin_defaults.hpp"
#include "runtime/program/cli/shell/acl_words.hpp"
#include "runtime/program/cli/shell/verbs.hpp"
#include "runtime/program/cli/shell/words.hpp"
#include <troupe/base/text.hpp>
#include <troupe/commands/values.hpp>
#include <troupe/config/diagnostic.hpp>

namespace troupe::cli {
namespace {

const acl open_to_all{{permission_all, {"world", "anyone"}}};

blob data_of(const value_source& source) {
  return source.is_given() ? blob{read_value(source, std::cerr)} : blob{};
}

void add_version(command_spec& command, std::int32_t& version) {
  command.add_option("-v,--version", version, "Fail unless the znode has this version");
}

struct creation {
  std::string path, acl;
  value_source data;
  bool sequential = false, ephemeral = false, container = false;
  std::int64_t ttl_ms = -1;
};

take_item as_steps(const take_script_step& take) {
  return [take](multi_item item) { std::visit([&](auto& op) { take({std::move(op)}); }, item); };
}

void add_create_step(command_spec& app, const take_script_step& take) {
  const auto parents = std::make_shared<bool>(false);
  const auto if_absent = std::make_shared<bool>(false);
  auto& command = add_create(app, [take, parents, if_absent](multi_item item) {
    auto& node = std::get<create_op>(item);
    if (*parents) return take(with_parents(std::move(node)));
    if (*if_absent) return take({create_if_absent_op{std::move(node)}});
    take({std::move(node)});
  });
  command.add_flag("-p,--parents", *parents);
  command.add_flag("--if-absent", *if_absent)
      ->excludes(command.get_option("--parents"))
      ->excludes(command.get_option("--sequential"));
}

void add_check(command_spec& app, const take_script_step& take) {
  const auto wish = std::make_shared<check_op>();
  const auto absent = std::make_shared<bool>(false);
  auto& command = *app.add_subcommand("check");
  command.add_option("PATH", wish->path)->required();
  add_version(command, wish->version);
  command.add_flag("--absent", *absent)->excludes(command.get_option("--version"));
  command.callback([take, wish, absent] {
    take(*absent ? script_step{check_absent_op{wish->path}} : script_step{*wish});
  });
}

guard_op guard_of(const std::string& path, const std::string& token) {
  const std::string plugin = guard_plugin;
  if (path.empty() || token.empty()) {
    const auto hint = formatted("; under `troupe {}` they are in {} and {}, and can be left out",
                                plugin, guard_path_variable, guard_token_variable);
    throw usage_error("guard needs the PATH of a lock and a TOKEN" + (plugin.empty() ? "" : hint));
  }
  const auto number = read_zxid(token);
  if (!number) {
    const auto hint =
        formatted("; write the number that `troupe {}` puts in {}", plugin, guard_token_variable);
    throw usage_error(formatted("{} is not a token{}", config::quoted(token),
                                plugin.empty() ? "; write the lock's fencing token" : hint));
  }
  return {path, *number};
}

void add_guard(command_spec& app, const take_script_step& take) {
  const auto path = std::make_shared<std::string>();
  const auto token = std::make_shared<std::string>();
  auto& command = *app.add_subcommand("guard");
  command.add_option("PATH", *path)->from_variable(guard_path_variable);
  command.add_option("TOKEN", *token)->from_variable(guard_token_variable);
  command.callback([take, path, token] { take({guard_of(*path, *token)}); });
}

/// The parser would read 010 as eight, and too large a number as the largest that there is.
std::int64_t amount_of(const std::string& text) {
  if (const auto amount = parse_number<std::int64_t>(text)) return *amount;
  throw usage_error(config::quoted(text) +
                    " is not an amount; write a signed 64-bit integer, such as 5 or -1");
}

void add_addition(command_spec& app, const take_script_step& take) {
  const auto path = std::make_shared<std::string>();
  const auto amount = std::make_shared<std::string>();
  auto& command = *app.add_subcommand("add");
  command.add_option("PATH", *path)->required();
  command.add_option("AMOUNT", *amount)->required();
  command.callback([take, path, amount] { take({add_op{*path, amount_of(*amount)}}); });
}

void add_delete_tree(command_spec& app, const take_script_step& take) {
  const auto wish = std::make_shared<delete_tree_op>();
  auto& command = *app.add_subcommand("deleteall");
  command.alias("rmr");
  add_subtree_to_delete(command, wish->path);
  command.add_option("--most", wish->most);
  command.callback([take, wish] {
    if (wish->most == 0)
      throw usage_error("deleteall needs a limit on the number of znodes, such as --most 100");
    take({*wish});
  });
}

void add_set_acl(command_spec& app, const take_script_step& take) {
  const auto wish = std::make_shared<set_acl_op>();
  const auto words = std::make_shared<std::string>();
  auto& command = *app.add_subcommand("setacl");
  command.alias("setAcl");
  command.add_option("PATH", wish->path)->required();
  add_acl(command, *words, true);
  add_version(command, wish->version);
  command.callback([take, wish, words] {
    wish->acl = *read_acl(*words);
    take({*wish});
  });
}

}  // namespace

script_step with_parents(create_op node) {
  // The node's own list might not allow anything to be made below its ancestors.
  return {create_with_parents_op{std::move(node), open_to_all}};
}

void add_subtree_to_delete(command_spec& command, std::string& path) {
  // `deleteall /app/$NAME` must not delete /app when the variable is empty.
  const auto check_end = [](const std::string& word) -> std::string {
    if (word.size() < 2 || !word.ends_with('/')) return {};
    return config::quoted(word) + " ends with /, so a name may be missing; remove the slash to "
                                  "delete this whole subtree";
  };
  keep_trailing_slash(
      command.add_option("PATH", path, "The top of the subtree")->required()->check(check_end));
}

command_spec& add_create(command_spec& app, const take_item& take) {
  const auto wish = std::make_shared<creation>();
  auto& command = *app.add_subcommand("create", "Create a znode, and print its path");
  command.example("create -p /app/mode on");
  command.example("create -s /app/event- started");
  keep_trailing_slash(
      command.add_option("PATH", wish->path, "The new znode's path; with -s, its prefix")
          ->required());
  add_value(command, "DATA", wish->data, "The znode's data (default: none)");
  add_acl(command, wish->acl, false);
  command.add_flag("-s,--sequential", wish->sequential, "Append a sequence number to the path");
  auto* const ephemeral =
      command.add_flag("-e,--ephemeral", wish->ephemeral,
                       "Delete the znode when the session ends; useful in the shell");
  auto* const container = command.add_flag("-c,--container", wish->container,
                                           "Delete the znode after its last child is deleted");
  auto* const ttl =
      command
          .add_option("-t,--ttl", wish->ttl_ms,
                      "Delete the znode once it has no children and is unchanged for this long "
                      "(default unit: ms)")
          ->duration_ms(bare_number::whole)
          ->check([](const std::string& ms) { return ms == "0" ? "write at least 1ms" : ""; });
  container->excludes(ephemeral);
  ttl->excludes(ephemeral)->excludes(container);
  command.callback([take, wish] {
    // With --file, the word after the path is the ACL.
    if (auto& word = wish->data.argument; wish->data.file && word && wish->acl.empty() &&
                                          read_acl(*word)) {
      wish->acl = *word;
      word.reset();
    }
    create_op op;
    op.path = wish->sequential ? wish->path : without_trailing_slash(wish->path);
    op.data = data_of(wish->data);
    op.acl = wish->acl.empty() ? open_to_all : *read_acl(wish->acl);
    op.sequential = wish->sequential;
    op.ttl_ms = wish->ttl_ms;
    op.kind = wish->ephemeral     ? node_kind::ephemeral
              : wish->container   ? node_kind::container
              : wish->ttl_ms >= 0 ? node_kind::ttl
                                  : node_kind::persistent;
    take(std::move(op));
  });
  return command;
}

command_spec& add_set(command_spec& app, const take_item& take) {
  const auto wish = std::make_shared<set_data_op>();
  const auto data = std::make_shared<value_source>();
  auto& command = *app.add_subcommand("set", "Replace a znode's data");
  command.example("set /app/mode off");
  command.add_option("PATH", wish->path, "The znode")->required();
  add_value(command, "DATA", *data, "The new data; required without --file");
  add_version(command, wish->version);
  command.callback([take, wish, data] {
    if (!data->is_given())
      throw usage_error("DATA is required; write it after the path, or use --file (- for stdin)");
    wish->data = data_of(*data);
    take(*wish);
  });
  return command;
}

void add_delete(command_spec& app, const take_item& take) {
  const auto wish = std::make_shared<delete_op>();
  auto& command = *app.add_subcommand("delete", "Delete a znode that has no children");
  command.alias("rm");
  command.example("delete /app/mode");
  command.add_option("PATH", wish->path, "The znode")->required();
  add_version(command, wish->version);
  command.callback([take, wish] { take(*wish); });
}

void add_steps(command_spec& app, const take_script_step& take) {
  add_create_step(app, take);
  add_set(app, as_steps(take));
  add_delete(app, as_steps(take));
  add_delete_tree(app, take);
  add_set_acl(app, take);
  add_addition(app, take);
  add_check(app, take);
  add_guard(app, take);
}

}  // namespace troupe::cli
